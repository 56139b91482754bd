//! The options that say which plan is meant.

use super::{named, percent};
use clap::{Args, ValueHint};
use scenarios::environment::Variables;
use scenarios::{Filenames, Imported, InputErrors, import};
use sim_eks::prices::SavingsPlans;
use sim_eks::quantity::parse_duration;
use sim_kernel::SimDuration;
use std::path::PathBuf;

/// Which plan is meant: a scenario, a cluster under it, and values that differ.
#[derive(Args, Clone, Debug, Default)]
pub struct Question {
    /// A built-in scenario, as `ekssim scenarios` lists them, or a TOML file
    #[arg(value_hint = ValueHint::FilePath, value_parser = named())]
    pub scenario: String,

    /// What the scenario is asked about.
    #[command(flatten)]
    pub inputs: Inputs,
}

/// A cluster, what runs on it, and values that differ from the scenario's.
#[derive(Args, Clone, Debug, Default)]
pub struct Inputs {
    /// What people have.
    #[command(flatten)]
    pub given: Given,

    /// An eksctl ClusterConfig to use in place of the scenario's cluster
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub cluster: Option<PathBuf>,

    /// Fill in $NAME and ${NAME} in the eksctl file from the environment, as envsubst does
    #[arg(long)]
    pub env: bool,

    /// A pod trace as CSV (arrival_s, cpu_milli, memory_mib, duration_s) to run on the cluster
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub pods: Option<PathBuf>,

    /// The time of the pod trace at which the run begins, such as 3d; pods that run then are there from the start
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub pods_from: Option<SimDuration>,

    /// How long pods of the trace arrive [default: to the end of the run]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub pods_for: Option<SimDuration>,

    /// Send requests to a Service or a Deployment, such as web=200/s; may be repeated
    #[arg(long, value_name = "NAME=RATE", value_parser = traffic)]
    pub traffic: Vec<String>,

    /// What happens in addition to the scenario's own steps, and what must hold.
    #[command(flatten)]
    pub additions: Additions,

    /// Prices of your own as CSV (instance_type, usd_per_hour); services by their parameter, such as nat_gateway_hour
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub prices: Option<PathBuf>,

    /// What an agreement takes off the On-Demand price of instances, such as 15%
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    pub price_discount: Option<String>,

    /// Share of the On-Demand instances under a Savings Plan, such as compute-1y=60%; also compute-3y, instance-1y, instance-3y
    #[arg(long = "savings-plan", value_name = "PLAN=SHARE", value_parser = savings_plan)]
    pub savings_plans: Vec<String>,

    /// Set a parameter, or a key of the scenario such as nodes, network.nat or deployments.web.replicas; may be repeated,
    /// the last one counts
    #[arg(long = "set", value_name = "PATH=VALUE")]
    pub sets: Vec<String>,

    /// Replace every law by its median and leave out jitter, so that times can be checked by hand
    #[arg(long)]
    pub still: bool,
}

impl Inputs {
    /// Everything that the flags set, as `--set` has it.
    pub fn all_sets(&self) -> Vec<String> {
        [self.sets_of_flags(), self.additions.sets(), self.sets.clone()].concat()
    }

    /// What the flags for prices and traffic set, as `--set` has them.
    pub fn sets_of_flags(&self) -> Vec<String> {
        let discount = self.price_discount.iter().map(|percent| format!("cost.discount={percent}"));
        let plans =
            (!self.savings_plans.is_empty()).then(|| format!("cost.savings_plans={}", self.savings_plans.join(", ")));
        discount.chain(plans).chain(self.traffic.iter().cloned()).collect()
    }
}

/// Faults, changes and objectives that are added to the scenario.
#[derive(Args, Clone, Debug, Default)]
pub struct Additions {
    /// Add a fault, such as zone.cut_off,zone=b,lasts=10m; may be repeated. `ekssim reference scenario` lists kinds and keys
    #[arg(long = "fault", value_name = "KIND[,KEY=VALUE...]")]
    pub faults: Vec<String>,

    /// Add a change, such as deployment.scale,name=web,replicas=20; may be repeated
    #[arg(long = "change", value_name = "KIND[,KEY=VALUE...]")]
    pub changes: Vec<String>,

    /// Add an objective, such as 'workload.downtime<=30s'; may be repeated. `ekssim reference measures` lists the metrics
    #[arg(long = "objective", value_name = "METRIC<=VALUE")]
    pub objectives: Vec<String>,
}

impl Additions {
    /// Each flag with the key of the scenario that it adds to, and its value.
    fn each(&self) -> impl Iterator<Item = (&'static str, &'static str, &str)> {
        let lists = [
            ("--fault", "faults", &self.faults),
            ("--change", "changes", &self.changes),
            ("--objective", "objectives", &self.objectives),
        ];
        lists.into_iter().flat_map(|(flag, key, values)| values.iter().map(move |value| (flag, key, value.as_str())))
    }

    /// The flags as `--set` has them.
    pub fn sets(&self) -> Vec<String> {
        self.each().map(|(_, key, value)| format!("{key}+={value}")).collect()
    }

    /// The flags as they are typed.
    pub fn words(&self) -> impl Iterator<Item = &str> {
        self.each().flat_map(|(flag, _, value)| [flag, value])
    }
}

/// What people have, and what a scenario is to be asked about.
#[derive(Args, Clone, Debug, Default)]
pub struct Given {
    /// What you have: manifests, the output of kubectl, helm or `aws eks`, an eksctl file, a scenario, a folder of them, or
    /// - for the standard input; may be repeated
    #[arg(long = "filename", short = 'f', value_name = "FILE|DIR|-", value_hint = ValueHint::AnyPath)]
    pub filenames: Vec<PathBuf>,

    /// Read the folders in a folder of -f, too
    #[arg(long, short = 'R', requires = "filenames")]
    pub recursive: bool,
}

impl Given {
    /// Whether some of it comes from the standard input, which can be read only once.
    pub fn reads_stdin(&self) -> bool {
        self.filenames.iter().any(|name| name.as_os_str() == "-")
    }

    /// Reads it, if there is any.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn read(&self, variables: Option<Variables>) -> Result<Option<Imported>, InputErrors> {
        let filenames = Filenames { paths: &self.filenames, recursive: self.recursive, variables };
        (!self.filenames.is_empty()).then(|| import(&filenames)).transpose()
    }
}

fn savings_plan(text: &str) -> Result<String, String> {
    text.parse::<SavingsPlans>().map(|_| text.to_owned())
}

/// `web=200/s` as `--set` has it.
pub(super) fn traffic(text: &str) -> Result<String, &'static str> {
    match text.split_once('=').map(|(name, rate)| (name.trim(), rate.trim())) {
        None | Some(("", _) | (_, "")) => Err("a Service or a Deployment and its requests, such as web=200/s"),
        Some((name, rate)) if name.contains('.') => Ok(format!("traffic.{name:?}.rate={rate}")),
        Some((name, rate)) => Ok(format!("traffic.{name}.rate={rate}")),
    }
}
