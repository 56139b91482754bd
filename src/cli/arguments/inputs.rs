//! The options that select the scenario, the input files and the settings.

use super::terraform_variables::TerraformVariables;
use super::{help, parse_percent};
use clap::{Args, ValueHint};
use scenarios::environment::Variables;
use scenarios::repository::FolderOptions;
use scenarios::{Filenames, Imported, InputErrors};
use sim_eks::prices::SavingsPlans;
use sim_eks::quantity::parse_duration;
use sim_kernel::SimDuration;
use std::path::PathBuf;

/// A scenario with its input files and settings.
#[derive(Clone, Debug, Default)]
pub struct ScenarioArgs {
    /// The name of a built-in scenario, or the path of a scenario file or an AWS FIS experiment.
    pub scenario: String,
    /// The input files and settings.
    pub inputs: Inputs,
}

/// The cluster, its workloads, and the overrides of the scenario's settings.
#[derive(Args, Clone, Debug, Default)]
pub struct Inputs {
    /// The input files.
    #[command(flatten)]
    pub input_files: InputFiles,

    /// An eksctl ClusterConfig to use instead of the scenario's cluster
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = help::INPUT)]
    pub cluster: Option<PathBuf>,

    /// Without a name, substitute environment variables ($NAME, ${NAME}) in the eksctl file, like envsubst
    #[arg(long)]
    #[arg(help_heading = help::INPUT)]
    pub env: bool,

    /// Replay a CSV trace of pods (arrival_s, cpu_milli, memory_mib, duration_s)
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = help::INPUT)]
    pub pods: Option<PathBuf>,

    /// Start at this time in the pod trace, such as 3d. Pods that are running then exist from the start
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    #[arg(help_heading = help::INPUT)]
    pub pods_from: Option<SimDuration>,

    /// Replay the pod trace for this long [default: until the end of the run]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    #[arg(help_heading = help::INPUT)]
    pub pods_for: Option<SimDuration>,

    /// Send requests to a Service or a Deployment, such as web=200/s (repeatable)
    #[arg(long, value_name = "NAME=RATE", value_parser = parse_traffic)]
    #[arg(help_heading = help::SCENARIO)]
    pub traffic: Vec<String>,

    /// The additional faults, changes and objectives.
    #[command(flatten)]
    pub additions: ScenarioAdditions,

    /// Your own prices as CSV (instance_type, usd_per_hour). For other services, use the parameter name, such as
    /// nat_gateway_hour
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = help::PRICES)]
    pub prices: Option<PathBuf>,

    /// Your negotiated discount on On-Demand instance prices, such as 15%
    #[arg(long, value_name = "PERCENT", value_parser = parse_percent)]
    #[arg(help_heading = help::PRICES)]
    pub price_discount: Option<String>,

    /// Savings Plan coverage of On-Demand instances, such as compute-1y=60%. Other plans: compute-3y, instance-1y,
    /// instance-3y
    #[arg(long = "savings-plan", value_name = "PLAN=PERCENT", value_parser = parse_savings_plan)]
    #[arg(help_heading = help::PRICES)]
    pub savings_plans: Vec<String>,

    /// Set a parameter or a scenario key, such as nodes, network.nat or deployments.web.replicas. The last value
    /// wins (repeatable)
    #[arg(long = "set", value_name = "PATH=VALUE")]
    #[arg(help_heading = help::SCENARIO)]
    pub sets: Vec<String>,

    /// Use the median of every distribution and disable jitter, so that you can check times by hand
    #[arg(long = "no-jitter")]
    #[arg(help_heading = help::SCENARIO)]
    pub no_jitter: bool,

    /// Simulate every request step by step, without the fast paths for steady state. This takes longer
    #[arg(long)]
    #[arg(help_heading = help::SCENARIO)]
    pub exact: bool,
}

/// The `--set` argument that has the same effect as `--exact`.
pub const EXACT_OVERRIDE: &str = "exact=true";

impl Inputs {
    /// Returns all overrides as `PATH=VALUE`. They come from `--set` and from the flags that are shorthands for
    /// `--set`, such as `--traffic` and `--fault`.
    pub fn all_overrides(&self) -> Vec<String> {
        [self.shorthand_overrides(), self.additions.to_overrides(), self.sets.clone()].concat()
    }

    /// Returns the settings of `--exact` and of the price and traffic flags, in `--set` syntax.
    pub fn shorthand_overrides(&self) -> Vec<String> {
        let discount = self.price_discount.iter().map(|percent| format!("cost.discount={percent}"));
        let plans =
            (!self.savings_plans.is_empty()).then(|| format!("cost.savings_plans={}", self.savings_plans.join(", ")));
        let exact = self.exact.then(|| EXACT_OVERRIDE.to_owned());
        discount.chain(plans).chain(self.traffic.iter().cloned()).chain(exact).collect()
    }
}

/// Faults, changes and objectives that are added to the scenario.
#[derive(Args, Clone, Debug, Default)]
pub struct ScenarioAdditions {
    /// Inject a fault, such as zone.cut_off,zone=b,duration=10m (repeatable). See `ekssim reference scenario`
    #[arg(long = "fault", value_name = "KIND[,KEY=VALUE...]")]
    #[arg(help_heading = help::SCENARIO)]
    pub faults: Vec<String>,

    /// Add a change, such as deployment.scale,name=web,replicas=20 (repeatable)
    #[arg(long = "change", value_name = "KIND[,KEY=VALUE...]")]
    #[arg(help_heading = help::SCENARIO)]
    pub changes: Vec<String>,

    /// Add an objective, such as 'service.downtime<=30s' (repeatable). See `ekssim reference metrics`
    #[arg(long = "objective", value_name = "METRIC<=VALUE")]
    #[arg(help_heading = help::SCENARIO)]
    pub objectives: Vec<String>,
}

impl ScenarioAdditions {
    /// Returns a tuple for each `--fault`, `--change` and `--objective`. The tuple holds the flag, the scenario key
    /// whose list the value is appended to, and the value, such as `("--fault", "faults", "zone.cut_off")`.
    fn flag_entries(&self) -> impl Iterator<Item = (&'static str, &'static str, &str)> {
        let lists = [
            ("--fault", "faults", &self.faults),
            ("--change", "changes", &self.changes),
            ("--objective", "objectives", &self.objectives),
        ];
        lists.into_iter().flat_map(|(flag, key, values)| values.iter().map(move |value| (flag, key, value.as_str())))
    }

    /// Returns the flags in `--set` syntax.
    pub fn to_overrides(&self) -> Vec<String> {
        self.flag_entries().map(|(_, key, value)| format!("{key}+={value}")).collect()
    }

    /// Returns the flags as command-line arguments.
    pub fn to_args(&self) -> impl Iterator<Item = &str> {
        self.flag_entries().flat_map(|(flag, _, value)| [flag, value])
    }
}

/// The user's input files.
#[derive(Args, Clone, Debug, Default)]
pub struct InputFiles {
    /// A file or directory with your cluster or workloads. It takes manifests, output of kubectl, helm or the AWS CLI,
    /// Terraform source, plans or states, an eksctl file, metrics, traces, a scenario, or - for standard input.
    /// Subdirectories need -R (repeatable)
    #[arg(long = "filename", short = 'f', value_name = "FILE|DIR|-", value_hint = ValueHint::AnyPath)]
    #[arg(help_heading = help::INPUT)]
    pub filenames: Vec<PathBuf>,

    /// Read the directories in -f recursively
    #[arg(long, short = 'R', overrides_with = "recursive")]
    #[arg(help_heading = help::INPUT)]
    pub recursive: bool,

    /// The namespace of objects that have none, as in the output of helm template [default: default]
    #[arg(long, short = 'n', value_name = "NAME", value_parser = parse_namespace)]
    #[arg(help_heading = help::INPUT)]
    pub namespace: Option<String>,

    /// The environment to read, if a directory has several. You can write --env NAME [default: production]
    #[arg(long, value_name = "NAME", hide_short_help = true)]
    #[arg(help_heading = help::INPUT)]
    pub environment: Option<String>,

    /// Leave out the paths that match this pattern, as a line of .ekssimignore does (repeatable)
    #[arg(long = "exclude", value_name = "PATTERN", hide_short_help = true)]
    #[arg(help_heading = help::INPUT)]
    pub excluded: Vec<String>,

    /// Do not run helm or kubectl on the charts and kustomizations of a directory
    #[arg(long, hide_short_help = true)]
    #[arg(help_heading = help::INPUT)]
    pub no_render: bool,

    /// `--var` and `--var-file`.
    #[command(flatten)]
    pub terraform_variables: TerraformVariables,

    /// How many of the first `filenames` a suggested command names without `-f`. They imply `recursive`.
    #[arg(skip)]
    pub positional_count: usize,

    /// The command's `--cluster` and `--threads`.
    #[arg(skip)]
    pub cluster_option: Option<PathBuf>,
    #[arg(skip)]
    pub threads_option: Option<usize>,
}

impl InputFiles {
    /// Returns whether any input comes from stdin, which can be read only once.
    pub fn reads_stdin(&self) -> bool {
        self.filenames.iter().any(|name| name.as_os_str() == "-")
    }

    /// Imports the files, if there are any.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn import(&self, variables: Option<Variables>) -> Result<Option<Imported>, InputErrors> {
        (!self.filenames.is_empty()).then(|| self.with_variables(variables).import()).transpose()
    }

    /// Returns the files with all options for reading them.
    pub fn with_variables(&self, variables: Option<Variables>) -> scenarios::InputFiles<'_> {
        let names = Filenames { paths: &self.filenames, recursive: self.recursive, variables };
        let folders = FolderOptions {
            environment: self.environment.as_deref(),
            excluded: &self.excluded,
            no_render: self.no_render,
            assignments: &self.terraform_variables.0,
            cluster: self.cluster_option.as_deref(),
            threads: self.threads_option,
            command: &super::environment::COMMAND_WITHOUT_NAME,
        };
        scenarios::InputFiles { names, namespace: self.namespace.as_deref(), folders }
    }
}

fn parse_namespace(text: &str) -> Result<String, &'static str> {
    scenarios::repository::check_namespace(text).map(|()| text.to_owned())
}

fn parse_savings_plan(text: &str) -> Result<String, String> {
    text.parse::<SavingsPlans>().map(|_| text.to_owned())
}

/// Converts `web=200/s` to `--set` syntax.
pub(super) fn parse_traffic(text: &str) -> Result<String, &'static str> {
    match text.split_once('=').map(|(name, rate)| (name.trim(), rate.trim())) {
        None | Some(("", _) | (_, "")) => Err("expected a Service or Deployment and a rate, such as web=200/s"),
        Some((name, rate)) if name.contains('.') => Ok(format!("traffic.{name:?}.rate={rate}")),
        Some((name, rate)) => Ok(format!("traffic.{name}.rate={rate}")),
    }
}
