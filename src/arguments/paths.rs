//! Input paths without `-f`, as in `ekssim audit .`, and how they differ from the name of a scenario.

use super::{
    Advise, Audit, Availability, Check, Command, Compare, Headroom, Import, InputFiles, Paths, Run, Show, Size, Sweep,
    help,
};
use crate::exit::Failure;
use clap::{Args, ValueHint};
use scenarios::internal::{find_built_in, is_experiment_file};
use std::path::{Path, PathBuf};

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
    fn take_paths(&mut self) -> Vec<PathBuf> {
        let first = self.scenario.take_if(|word| is_input_path(word)).map(PathBuf::from);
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

impl Command {
    /// Adds the positional paths to the input files.
    ///
    /// # Errors
    /// If a directory of `-f` would be read recursively with them.
    pub fn resolve_paths(&mut self) -> Result<(), Failure> {
        self.note_cluster_option();
        let (paths, inputs) = match self {
            Command::Run(Run { scenario, .. }) if is_input_path(scenario) && Path::new(scenario).is_dir() => {
                let path = crate::shell::join_quoted([scenario.as_str()]);
                return Err(Failure::Usage(format!(
                    "{scenario}: expected a scenario, found a directory; name one first, as in: ekssim run zone-outage {path}"
                )));
            }
            Command::Import(Import { experiment, input_files, sets, .. }) if sets.is_empty() => {
                let directory = experiment.take_if(|word| Path::new(word).is_dir());
                return input_files.prepend(Vec::from_iter(directory.map(PathBuf::from)));
            }
            Command::Sweep(Sweep { paths: words, common, .. }) if words.iter().any(|word| word.contains('=')) => {
                let paths = words.extract_if(.., |word| !word.contains('=') && is_input_path(word));
                (paths.map(PathBuf::from).collect(), &mut common.inputs)
            }
            Command::Compare(Compare { first, others, common, .. }) if !first.is_dir() => {
                let is_input = |path: &mut PathBuf| {
                    let is_result = ["record.json", "result.json"].iter().any(|name| path.join(name).exists());
                    path.is_dir() && !is_result && path.to_str().is_some_and(is_input_path)
                };
                (others.extract_if(.., is_input).collect(), &mut common.inputs)
            }
            Command::Audit(Audit { paths, common, .. })
            | Command::Availability(Availability { paths, common, .. })
            | Command::Headroom(Headroom { paths, common, .. })
            | Command::Run(Run { paths, common, .. }) => (std::mem::take(&mut paths.input_paths), &mut common.inputs),
            Command::Advise(Advise { subject, common, .. }) => (subject.take_paths(), &mut common.inputs),
            // `check` also has a mode for a file with nothing but an eksctl ClusterConfig.
            Command::Check(Check { subject: ScenarioOrPaths { scenario: Some(only), paths }, inputs, .. })
                if Path::new(only).is_file()
                    && paths.input_paths.is_empty()
                    && inputs.input_files.filenames.is_empty() =>
            {
                return Ok(());
            }
            Command::Check(Check { subject, inputs, .. })
            | Command::Paths(Paths { subject, inputs, .. })
            | Command::Show(Show { subject, inputs }) => (subject.take_paths(), inputs),
            Command::Size(Size { scenario, paths: words, common, .. }) => {
                let is_setting = |word: &str| word.contains('=') && !Path::new(word).exists();
                words.splice(..0, scenario.take_if(|word| is_input_path(word) || is_setting(word)));
                let paths = words.extract_if(.., |word| *word == "-" || Path::new(word).exists());
                (paths.map(PathBuf::from).collect(), &mut common.inputs)
            }
            _ => return Ok(()),
        };
        inputs.input_files.prepend(paths)
    }

    fn note_cluster_option(&mut self) {
        let (cluster, files) = match self {
            Command::Create(create) => (&create.cluster, &mut create.input_files),
            Command::Check(Check { inputs, .. })
            | Command::Paths(Paths { inputs, .. })
            | Command::Show(Show { inputs, .. }) => (&inputs.cluster, &mut inputs.input_files),
            study => {
                let Some(common) = study.common_args_mut() else { return };
                (&common.inputs.cluster, &mut common.inputs.input_files)
            }
        };
        files.has_cluster = cluster.is_some();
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

fn has_subdirectories(path: &Path) -> bool {
    path.read_dir().is_ok_and(|entries| entries.flatten().any(|entry| entry.path().is_dir()))
}
