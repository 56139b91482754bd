//! Input paths without `-f`, as in `ekssim audit .`, and how they differ from the name of a scenario.

use super::{
    Advise, Audit, Availability, Check, Command, Compare, Headroom, Import, InputFiles, Inputs, Paths, Run, Show, Size,
    Sweep, env_lookup, help,
};
use crate::cli::exit::Failure;
use clap::{Args, ValueHint};
use scenarios::find_built_in;
use scenarios::fis::is_experiment_file;
use scenarios::repository::settings_files::TomlKind;
use std::path::{Path, PathBuf};

/// The scenario of a study whose command line names only a cluster.
const DEFAULT_SCENARIO: &str = "zone-outage";

/// The input paths that follow a command or its scenario. [`Command::resolve_paths`] moves them to the input files.
#[derive(Args, Debug)]
pub struct InputPaths {
    /// Your cluster and workloads: files, or directories to read recursively
    #[arg(value_name = "PATH", value_hint = ValueHint::AnyPath)]
    input_paths: Vec<PathBuf>,
}

/// A scenario, input paths, or both.
#[derive(Args, Debug)]
pub struct ScenarioOrPaths {
    #[arg(help = help::OPTIONAL_SCENARIO, required_unless_present_any = ["filenames", "cluster"])]
    #[arg(value_hint = ValueHint::AnyPath, value_parser = super::scenario_name_parser())]
    pub scenario: Option<String>,

    #[command(flatten)]
    paths: InputPaths,
}

impl ScenarioOrPaths {
    fn take_paths(&mut self, is_input: impl Fn(&str) -> bool) -> Vec<PathBuf> {
        let first = self.scenario.take_if(|word| is_input(word)).map(PathBuf::from);
        first.into_iter().chain(self.paths.input_paths.drain(..)).collect()
    }
}

/// Returns whether a word in the place of a scenario is a path that cannot be one.
pub fn is_input_path(word: &str) -> bool {
    let path = Path::new(word);
    let is_toml = path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"));
    let is_input = || word == "-" || path.is_dir() || path.is_file() && !is_experiment_file(path);
    find_built_in(word).is_none() && !is_toml && is_input()
}

fn is_design(path: impl AsRef<Path>) -> bool {
    TomlKind::of_file(path.as_ref()) == Some(TomlKind::Design)
}

/// `has_env` is the value of `--env`.
fn is_eksctl_yaml(path: &Path, has_env: bool) -> bool {
    let is_yaml = path.extension().is_some_and(|it| it.eq_ignore_ascii_case("yaml") || it.eq_ignore_ascii_case("yml"));
    if !is_yaml || !path.is_file() {
        return false;
    }
    match (InputFiles { filenames: vec![path.to_owned()], ..InputFiles::default() }).import(env_lookup(has_env)) {
        Ok(imported) => imported.is_some_and(|it| it.eksctl_path().is_some()),
        // An alternative is read for its ClusterConfig alone, so an error in another document does not matter.
        Err(_) => {
            scenarios::source::read(path, 4, "an eksctl file").is_ok_and(|text| text.contains("eksctl.io/v1alpha5"))
        }
    }
}

impl Compare {
    /// Removes the arguments that describe the user's cluster. Scenarios, eksctl files and results are alternatives.
    fn take_paths(&mut self) -> Result<Vec<PathBuf>, Failure> {
        let is_input = |path: &Path| {
            let mut names = ["record.json", "result.json"].iter();
            path.to_str().is_some_and(is_input_path)
                && !names.any(|name| path.ends_with(name) || path.join(name).exists())
        };
        let has_tries = !self.alternative_settings.is_empty();
        if has_tries && is_input(&self.first) || is_design(&self.first) {
            self.others.insert(0, std::mem::replace(&mut self.first, DEFAULT_SCENARIO.into()));
        }
        let first = self.first.to_string_lossy();
        if self.first.is_dir() || is_input_path(&first) {
            return Ok(Vec::new());
        }
        // A scenario without faults can be either. It is the input if nothing else is, for an incident.
        let lacks_input = has_tries
            && self.common.inputs.cluster.is_none()
            && self.common.inputs.input_files.filenames.is_empty()
            && self.others.len() == 1
            && find_built_in(&first).is_some_and(|it| it.name != "steady-state");
        let paths = Vec::from_iter(self.others.extract_if(.., |path| match TomlKind::of_file(path) {
            Some(TomlKind::Design | TomlKind::Settings) => true,
            Some(TomlKind::IdleScenario) => lacks_input,
            Some(TomlKind::Scenario) => false,
            None => is_input(path) && !is_eksctl_yaml(path, self.common.inputs.env),
        }));
        let all = paths.iter().chain(&self.common.inputs.input_files.filenames);
        if let [one, other, ..] = Vec::from_iter(all.filter(|path| is_design(path)))[..]
            && paths.contains(one)
        {
            let both = crate::cli::shell::join_quoted([&*one.to_string_lossy(), &*other.to_string_lossy()]);
            return Err(Failure::Usage(format!(
                "compare takes one design, and --try changes it. For two, use: ekssim benchmark {both}"
            )));
        }
        Ok(paths)
    }
}

impl Command {
    /// Adds the positional paths to the input files.
    ///
    /// # Errors
    /// If a directory of `-f` would be read recursively with them.
    pub fn resolve_paths(&mut self) -> Result<(), Failure> {
        self.copy_options_for_reading();
        let is_input = |word: &str| is_input_path(word) || is_design(word);
        let (paths, inputs) = match self {
            Command::Run(Run { scenario, .. })
                if is_input(scenario) && (Path::new(scenario).is_dir() || is_design(&*scenario)) =>
            {
                let path = crate::cli::shell::join_quoted([scenario.as_str()]);
                let found = if is_design(&*scenario) { "a design, which has no duration" } else { "a directory" };
                return Err(Failure::Usage(format!(
                    "{scenario}: expected a scenario, found {found}; name one first, as in: ekssim run zone-outage {path}"
                )));
            }
            Command::Import(Import { experiment, input_files, sets, .. }) if sets.is_empty() => {
                let directory = experiment.take_if(|word| Path::new(word).is_dir());
                return input_files.prepend(Vec::from_iter(directory.map(PathBuf::from)));
            }
            Command::Sweep(Sweep { scenario, paths: words, common, .. })
                if words.iter().any(|word| word.contains('=')) =>
            {
                if is_input(scenario) {
                    words.insert(0, std::mem::replace(scenario, DEFAULT_SCENARIO.to_owned()));
                }
                let paths =
                    words.extract_if(.., |word| !word.contains('=') && (is_input(word) || Path::new(word).is_file()));
                (paths.map(PathBuf::from).collect(), &mut common.inputs)
            }
            Command::Compare(compare) => (compare.take_paths()?, &mut compare.common.inputs),
            Command::Audit(Audit { paths, common, .. })
            | Command::Availability(Availability { paths, common, .. })
            | Command::Headroom(Headroom { paths, common, .. })
            | Command::Run(Run { paths, common, .. }) => (std::mem::take(&mut paths.input_paths), &mut common.inputs),
            Command::Advise(Advise { subject, common, .. }) => (subject.take_paths(is_input), &mut common.inputs),
            // `check` also has a mode for a file with nothing but an eksctl ClusterConfig.
            Command::Check(Check { subject: ScenarioOrPaths { scenario: Some(only), paths }, inputs, .. })
                if Path::new(only).is_file()
                    && !is_design(&*only)
                    && paths.input_paths.is_empty()
                    && inputs.input_files.filenames.is_empty() =>
            {
                return Ok(());
            }
            Command::Check(Check { subject, inputs, .. })
            | Command::Paths(Paths { subject, inputs, .. })
            | Command::Show(Show { subject, inputs }) => (subject.take_paths(is_input), inputs),
            Command::Size(Size { scenario, paths: words, common, .. }) => {
                let is_setting = |word: &str| word.contains('=') && !Path::new(word).exists();
                words.splice(..0, scenario.take_if(|word| is_input(word) || is_setting(word)));
                let paths = words.extract_if(.., |word| *word == "-" || Path::new(word).exists());
                (paths.map(PathBuf::from).collect(), &mut common.inputs)
            }
            _ => return Ok(()),
        };
        inputs.input_files.prepend(paths)
    }

    fn copy_options_for_reading(&mut self) {
        let threads = self.common_args_mut().and_then(|common| common.threads);
        if let Command::Create(create) = self {
            create.input_files.cluster_option.clone_from(&create.cluster);
        } else if let Some(inputs) = self.inputs_mut() {
            (inputs.input_files.cluster_option, inputs.input_files.threads_option) = (inputs.cluster.clone(), threads);
        }
    }

    fn inputs_mut(&mut self) -> Option<&mut Inputs> {
        match self {
            Command::Check(Check { inputs, .. })
            | Command::Paths(Paths { inputs, .. })
            | Command::Show(Show { inputs, .. }) => Some(inputs),
            study => study.common_args_mut().map(|common| &mut common.inputs),
        }
    }
}

impl InputFiles {
    fn prepend(&mut self, paths: Vec<PathBuf>) -> Result<(), Failure> {
        if !self.recursive && paths.iter().any(|path| path.is_dir()) {
            if let Some(flat) = self.filenames.iter().find(|path| has_subdirectories(path)) {
                let problem = "only -f would skip its subdirectories. Pass every directory with -f, or none";
                return Err(Failure::Usage(format!("-f {}: {problem}", flat.display())));
            }
            self.recursive = true;
            let is_plain = |word: &str| is_input_path(word) && !word.starts_with('-');
            if paths.iter().all(|path| path.to_str().is_some_and(is_plain)) {
                self.positional_count = paths.len();
            }
        }
        self.filenames.splice(..0, paths);
        Ok(())
    }
}

/// Returns whether `path` is a directory that contains another.
pub fn has_subdirectories(path: &Path) -> bool {
    path.read_dir().is_ok_and(|entries| entries.flatten().any(|entry| entry.path().is_dir()))
}
