//! The input options of a [`Simulation`], which are those of the command.

use super::Simulation;
use crate::studies::Source;
use reports::results::summary::shell_quote;
use scenarios::environment::Variables;
use scenarios::price_file::{self, CustomPrices};
use scenarios::repository::FolderOptions;
use scenarios::{Extras, Filenames, Imported, InputErrors, InputFiles, TerraformAssignment, TraceRequest};
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;
use std::path::PathBuf;
use std::time::Duration;

#[derive(Clone, Debug, Default)]
pub(super) struct Inputs {
    files: Vec<PathBuf>,
    is_recursive: bool,
    namespace: Option<String>,
    environment: Option<String>,
    excluded: Vec<String>,
    no_render: bool,
    assignments: Vec<TerraformAssignment>,
    cluster: Option<PathBuf>,
    variables: Option<Variables>,
    pods: Option<PathBuf>,
    pods_from: Option<SimDuration>,
    pods_for: Option<SimDuration>,
    prices: Option<PathBuf>,
    no_jitter: bool,
    overrides: Vec<String>,
    pub threads: Option<usize>,
}

impl Simulation {
    /// Adds a file or directory with manifests, `kubectl get` output or an eksctl file, as `-f` does.
    pub fn file(mut self, path: impl Into<PathBuf>) -> Simulation {
        self.inputs.files.push(path.into());
        self
    }

    /// Reads the subdirectories of each directory too, as `-R` does.
    pub fn recursive(mut self) -> Simulation {
        self.inputs.is_recursive = true;
        self
    }

    /// Sets the namespace of the objects that have none, as `--namespace` does.
    pub fn namespace(mut self, name: impl Into<String>) -> Simulation {
        self.inputs.namespace = Some(name.into());
        self
    }

    /// Chooses one of the environments of a directory, as `--env NAME` does. The default is production.
    pub fn environment(mut self, name: impl Into<String>) -> Simulation {
        self.inputs.environment = Some(name.into());
        self
    }

    /// Leaves out the paths that match a pattern such as `docs/`, as `--exclude` does.
    pub fn exclude(mut self, pattern: impl Into<String>) -> Simulation {
        self.inputs.excluded.push(pattern.into());
        self
    }

    /// Runs neither `helm` nor `kubectl`, as with `--no-render`. Otherwise they get a private temporary copy of each
    /// chart or kustomization, which stays behind if a signal kills your program meanwhile.
    pub fn no_render(mut self) -> Simulation {
        self.inputs.no_render = true;
        self
    }

    /// Sets a variable of Terraform source, as `--var` does. The last value applies.
    pub fn var(mut self, name: impl Into<String>, value: impl Into<String>) -> Simulation {
        self.inputs.assignments.push(TerraformAssignment::Value(name.into(), value.into()));
        self
    }

    /// Reads the variables of Terraform source from a tfvars file, as `--var-file` does.
    pub fn var_file(mut self, path: impl Into<PathBuf>) -> Simulation {
        self.inputs.assignments.push(TerraformAssignment::File(path.into()));
        self
    }

    /// Uses the cluster of an eksctl file instead of any other, as `--cluster` does.
    pub fn cluster(mut self, path: impl Into<PathBuf>) -> Simulation {
        self.inputs.cluster = Some(path.into());
        self
    }

    /// Replaces each `$NAME` in an eksctl file with what `lookup` returns. `--env` without a name does so with
    /// `|name| std::env::var(name).ok()`.
    pub fn substitute(mut self, lookup: fn(&str) -> Option<String>) -> Simulation {
        self.inputs.variables = Some(lookup);
        self
    }

    /// Replays a CSV trace of pods, as `--pods` does.
    pub fn pods(mut self, path: impl Into<PathBuf>) -> Simulation {
        self.inputs.pods = Some(path.into());
        self
    }

    /// Starts at this time in the pod trace, as `--pods-from` does.
    pub fn pods_from(mut self, time: Duration) -> Simulation {
        self.inputs.pods_from = Some(simulated(time));
        self
    }

    /// Replays the pod trace for this long, as `--pods-for` does.
    pub fn pods_for(mut self, time: Duration) -> Simulation {
        self.inputs.pods_for = Some(simulated(time));
        self
    }

    /// Reads your own prices from a CSV file, as `--prices` does.
    pub fn prices(mut self, path: impl Into<PathBuf>) -> Simulation {
        self.inputs.prices = Some(path.into());
        self
    }

    /// Uses the median of every distribution, as `--no-jitter` does.
    pub fn no_jitter(mut self) -> Simulation {
        self.inputs.no_jitter = true;
        self
    }

    /// Overrides a scenario key or a parameter, as `--set` does. An example of `setting` is `nodes=9`.
    ///
    /// The command's other options are short forms of settings:
    ///
    /// | Option | Setting |
    /// | --- | --- |
    /// | `--traffic web=200/s` | `traffic.web.rate=200/s` |
    /// | `--fault X`, `--change X`, `--objective X` | `faults+=X`, `changes+=X`, `objectives+=X` |
    /// | `--price-discount X`, `--savings-plan X` | `cost.discount=X`, `cost.savings_plans=X` |
    /// | `--exact` | `exact=true` |
    pub fn set(mut self, setting: impl Into<String>) -> Simulation {
        self.inputs.overrides.push(setting.into());
        self
    }
}

/// Converts a time in a trace. No trace is a century long, and two such times can still be added.
fn simulated(time: Duration) -> SimDuration {
    SimDuration::from_secs_f64(time.as_secs_f64().min(100.0 * 365.0 * 86_400.0))
}

impl Inputs {
    /// Returns `None` if no file was added.
    pub fn files(&self) -> Option<InputFiles<'_>> {
        if self.files.is_empty() {
            return None;
        }
        let names = Filenames { paths: &self.files, recursive: self.is_recursive, variables: self.variables };
        let folders = FolderOptions {
            environment: self.environment.as_deref(),
            excluded: &self.excluded,
            no_render: self.no_render,
            assignments: &self.assignments,
            cluster: self.cluster.as_deref(),
            threads: self.threads,
            command: "",
        };
        Some(InputFiles { names, namespace: self.namespace.as_deref(), folders })
    }

    pub fn import(&self) -> Result<Option<Imported>, InputErrors> {
        self.files().map(|files| files.import()).transpose()
    }

    pub fn read_prices(&self) -> Result<Option<CustomPrices>, InputErrors> {
        self.prices.as_deref().map(price_file::read).transpose()
    }

    pub fn source<'a>(&'a self, imported: Option<&'a Imported>, prices: Option<&'a CustomPrices>) -> Source<'a> {
        let pods = TraceRequest { file: self.pods.as_deref(), from: self.pods_from, length: self.pods_for };
        let extras = Extras { pods, variables: self.variables, imported };
        Source { cluster: self.cluster.as_deref(), extras, sets: &self.overrides, prices, still: self.no_jitter }
    }

    /// Returns the options of the command that reads the same input with further settings, each after a space.
    pub fn to_options(&self, sets: &[String]) -> String {
        let mut text = String::new();
        for path in &self.files {
            text += &format!(" -f {}", shell_quote(&path.to_string_lossy()));
        }
        for (flag, is_set) in [
            (" -R", self.is_recursive),
            (" --no-render", self.no_render),
            (" --no-jitter", self.no_jitter),
            (" --env", self.variables.is_some()),
        ] {
            if is_set {
                text += flag;
            }
        }
        let mut options = vec![
            ("--namespace", self.namespace.clone()),
            ("--environment", self.environment.clone()),
            ("--pods-from", self.pods_from.map(show_duration)),
            ("--pods-for", self.pods_for.map(show_duration)),
        ];
        for (option, path) in [("--cluster", &self.cluster), ("--pods", &self.pods), ("--prices", &self.prices)] {
            options.push((option, path.as_ref().map(|it| it.display().to_string())));
        }
        options.extend(self.excluded.iter().map(|pattern| ("--exclude", Some(pattern.clone()))));
        options
            .extend(self.assignments.iter().map(TerraformAssignment::to_option).map(|(option, it)| (option, Some(it))));
        options.extend(self.overrides.iter().chain(sets).map(|set| ("--set", Some(set.clone()))));
        for (option, value) in options {
            if let Some(value) = value {
                text += &format!(" {option} {}", shell_quote(&value));
            }
        }
        text
    }
}
