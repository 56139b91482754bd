//! What can be typed: subcommands, options, and the help that teaches them.

mod studies;

use clap::builder::styling::{AnsiColor, Styles};
use clap::builder::{OsStringValueParser, TypedValueParser};
use clap::{Args, Parser, Subcommand, ValueEnum, ValueHint};
use clap_complete::Shell;
use scenarios::environment::Variables;
use scenarios::{Filenames, Imported, InputErrors, import};
use sim_eks::prices::SavingsPlans;
use sim_eks::quantity::parse_duration;
use sim_kernel::SimDuration;
use std::path::PathBuf;
pub use studies::{Availability, Benchmark, Calibrate, Merge, Sharing, Size, Sweep};

const STYLES: Styles = Styles::styled()
    .header(AnsiColor::Green.on_default().bold())
    .usage(AnsiColor::Green.on_default().bold())
    .literal(AnsiColor::Cyan.on_default().bold())
    .placeholder(AnsiColor::Cyan.on_default())
    .error(AnsiColor::Red.on_default().bold())
    .valid(AnsiColor::Cyan.on_default().bold())
    .invalid(AnsiColor::Yellow.on_default());

// Texts below the options: a paragraph is one line, which clap wraps to the terminal.

/// A heading as clap styles its own; clap takes the colour out where none is wanted.
macro_rules! heading {
    ($text:literal) => {
        concat!("\u{1b}[1m\u{1b}[32m", $text, "\u{1b}[0m\n")
    };
}

const EXAMPLES: &str = concat!(
    heading!("Examples:"),
    "  ekssim scenarios                              the questions that are built in
  ekssim run az-failure                         a zone goes dark: who notices, for how long
  ekssim run az-failure --cluster my.yaml       the same on your own eksctl file
  ekssim run az-failure --replications 200      case by case, with confidence intervals
  ekssim paths az-failure                       who reaches whom in the VPC, and why not
  ekssim explain node_lifecycle.grace_period    where a figure comes from, how sure it is

",
    heading!("Exit codes:"),
    "  0 fine   1 the program or the system failed   2 bad usage or input
  70 a mistake of the simulator: please report it   99 an objective was missed   130, 143 interrupted"
);

const RUN_EXAMPLES: &str = concat!(
    heading!("Examples:"),
    "  ekssim run az-failure
  ekssim run my-question.toml --seed 7 --out results/seven
  ekssim run az-failure --set node_lifecycle.grace_period=40s --set connection.read_idle=10s
  ekssim run az-failure --set placement.etcd_leader_zone=a --still
  ekssim run az-failure --replications 100 --quiet --format json | jq .findings.total

",
    heading!("Output:"),
    "  A summary on the terminal; report.html, record.json, the plots and run.log in the directory \
of --out, which is written aside and put in place at the end. record.json depends on plan, \
seed and program version only: not on the machine, not on --threads.
  The exit code is 99 if an objective of the scenario was missed; one that stays open ends with 0.

",
    heading!("Replications:"),
    "  An objective is met or missed when a confidence interval says so; it is wrong in 5 of 100 close calls.
  The runs are looked at after `replications` of the scenario (at least 18), then after twice as many, \
and so on, up to 8 times as many. Each variant is run as often.
  A scenario without objectives, or with 500 nodes or 10,000 pods, is run as often as it says."
);

const IMPORT_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim import -f cluster.yaml -f manifests/ > shop.toml
  kubectl get nodes,deploy,sts,ds,jobs,hpa,pdb -A -o json | ekssim import -f - > shop.toml
  ekssim run az-failure -f shop.toml

",
    heading!("Output:"),
    "  The scenario goes to stdout, ready to be edited; what was read, assumed and left out goes to stderr."
);

const PATHS_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim paths private-endpoint-switch                    before the first step
  ekssim paths my.toml --cluster my.yaml --at 9m --at end  before and after
  ekssim paths my.toml --at end --closed                   what is closed, and what would open it
  ekssim paths my.toml --from admin --format json

",
    heading!("Table:"),
    "  Flows that differ in the zone, the node group or the AWS service only share a row. Answer: how many \
of the published addresses would take a connection. The way of the first one that does is shown; \
the round trip is its mean, with nothing queued. Steps at the very moment of --at have happened.

",
    heading!("JSON:"),
    "  schema (1), scenario, cluster, seed, replication, case, moments[]: at_s, endpoint_access {public, \
private, public_access_cidrs[]}, paths[]: flow (endpoint, service, kubelet, webhook, aws, pods, ssh), \
from, to, nodes {group, zone} or null, family (IPv4, IPv6), open, addresses {published, answering} \
or null, way[] {name, address, zone}, decided_by, opened_by (empty where open), round_trip_s or null.
  One entry for each flow, none merged, always in the same order."
);

const CREATE_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim create --cluster my.yaml                       a timeline, and what stands afterwards
  ekssim create --cluster my.yaml --replications 100    how long it takes, at best and at worst
  ekssim create --cluster my.yaml --format json | jq '.creations[0].tasks[].what'

",
    heading!("Table:"),
    "  A row for each task of eksctl, and below it what happens at the provider meanwhile. eksctl asks now and \
then how far it is, so a task ends later than what it waits for. After a failure the tasks that come later \
do not begin; what stands then is listed all the same.
  The exit code is 99 if a creation fails.

",
    heading!("JSON:"),
    "  schema (1), cluster, region, seed, creations[]: replication, ready, ended_s, failure, tasks[] {what, state, \
begun_s, ended_s, why, phases[] {what, begun_s, ended_s}}, listing {nodes[], daemon_sets[], pods[], services[]}."
);

const COMPARE_HELP: &str = concat!(
    heading!("Example:"),
    "  ekssim compare single-nat-zone-loss --try network.nat=HighlyAvailable --try nodes=9
  ekssim compare today.toml tomorrow.toml -f manifests/

  ekssim run az-failure --out now
  ekssim run az-failure --set node_lifecycle.grace_period=20s --out sooner
  ekssim compare now sooner"
);

const ADVISE_HELP: &str = concat!(
    heading!("Example:"),
    "  ekssim advise az-failure -f cluster.yaml -f manifests/

",
    heading!("Table:"),
    "  Each row is the scenario with one change, run with the same draws. What surely helps is listed: what meets the \
most objectives first, then what improves them most for each dollar of a month. Changes that do not help are named."
);

const SWEEP_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim sweep az-failure nodes=3..12
  ekssim sweep az-failure nodes=4..8 network.nat=Single,HighlyAvailable
  ekssim sweep scale-out-10x cluster_autoscaler.scan_interval=10s..60s:10s --measure nodes.peak

",
    heading!("Values:"),
    "  A..B with both ends, A..B:STEP, or a list: a,b,c. What --set can set can be varied. Of several paths each combination is run; \
the workloads stay as they are where only the cluster changes."
);

const BENCHMARK_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim benchmark                                     the architectures that are built in
  ekssim benchmark today.yaml tomorrow.yaml -f manifests/
  ekssim benchmark today.yaml three-zones karpenter --format markdown

",
    heading!("Built in:"),
    "  two-zones, three-zones, single-nat, private, karpenter, auto-mode, fargate.
  Each question is a scenario: `ekssim run suite-1/zone-lost`."
);

const AVAILABILITY_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim availability -f cluster.yaml -f manifests/
  ekssim availability -f shop.toml --keep 99.99% --rollouts 50 --rate zone-lost=0.2

",
    heading!("Incidents:"),
    "  zone-lost, two-zones-lost, zone-cut-off, no-new-nodes, node-lost, rollout. Each is a scenario: `ekssim run incidents/zone-lost`."
);

const CALIBRATE_HELP: &str = concat!(
    heading!("Example:"),
    "  ekssim calibrate az-failure -f shop.toml workload.recovery=7m30s

",
    heading!("Answer:"),
    "  Parameters whose defaults are measured elsewhere or inferred, and the value of each that alone would give what was \
measured. Nothing is changed: take over a --set where you know it to be true."
);

const SIZE_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim size az-failure -f cluster.yaml -f manifests/ --nodes 6..12 --types m6i.large,m6i.xlarge
  ekssim size az-failure -f shop.toml --traffic-grows 4x
  ekssim size az-failure -f shop.toml network.nat=Single,HighlyAvailable

",
    heading!("Answer:"),
    "  The cheapest candidate that meets every objective of the scenario, and those on both sides of it. It is the right one \
in at least 95 of 100 cases; a candidate that is too close to call is named."
);

/// Simulates an Amazon EKS cluster: what a lost zone or a slow etcd does to latency and availability
///
/// A scenario and an eksctl file go in, a report comes out; there is no need of an AWS account. The same input and
/// seed give the same result on every machine.
#[derive(Debug, Parser)]
#[command(name = "ekssim", version, styles = STYLES, after_help = EXAMPLES, max_term_width = 100)]
pub struct Arguments {
    /// What to do.
    #[command(subcommand)]
    pub command: Command,

    /// When to use colour: auto (obeys NO_COLOR), always or never
    #[arg(long, global = true, value_name = "WHEN", default_value = "auto")]
    #[arg(hide_possible_values = true, hide_default_value = true)]
    pub color: Color,
}

/// When to use colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Color {
    /// If the output is a terminal and the environment does not object.
    Auto,
    /// Always.
    Always,
    /// Never.
    Never,
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a scenario and report what happened
    #[command(after_help = RUN_EXAMPLES)]
    Run(Run),
    /// Check a scenario or an eksctl file, and name everything that is wrong with it
    Check(Check),
    /// Write the scenario that stands for your cluster and what runs on it: manifests, kubectl's output, an eksctl file
    #[command(after_help = IMPORT_HELP)]
    Import(Import),
    /// Show who reaches whom, hop by hop, and what would open what is closed
    #[command(after_help = PATHS_HELP)]
    Paths(Paths),
    /// Create the cluster of an eksctl file, as `eksctl create cluster` does, and show what takes the time
    #[command(after_help = CREATE_HELP)]
    Create(Create),
    /// Show the resolved plan: every value, who set it, its source and confidence
    Show(Show),
    /// List the built-in scenarios and the questions that they answer, or print one
    Scenarios(Scenarios),
    /// Explain a parameter: value, unit, range, source, confidence, what it governs
    Explain(Explain),
    /// Render the report again from a stored record, without a new run
    Report(Report),
    /// Try one change at a time to a scenario, and rank what helps by what it costs
    #[command(after_help = ADVISE_HELP)]
    Advise(Advise),
    /// Find the cheapest configuration that meets every objective: how many nodes, of which type
    #[command(after_help = SIZE_HELP)]
    Size(Size),
    /// Run a scenario with a range of values of one thing or several, and name where it tips over
    #[command(after_help = SWEEP_HELP)]
    Sweep(Sweep),
    /// Ask several architectures the twelve questions of a fixed suite, side by side
    #[command(after_help = BENCHMARK_HELP)]
    Benchmark(Benchmark),
    /// Work out how much of a year a cluster loses, the chance to keep an objective, and what costs most of it
    #[command(after_help = AVAILABILITY_HELP)]
    Availability(Availability),
    /// Compare what a drill has measured with the model, and name uncertain parameters that would explain the difference
    #[command(after_help = CALIBRATE_HELP)]
    Calibrate(Calibrate),
    /// Put the shards of a study together, which --shard has run: the result is that of one process
    Merge(Merge),
    /// Compare stored results, or a scenario with alternatives to it: what differs, and what that changes
    #[command(after_help = COMPARE_HELP)]
    Compare(Compare),
    /// Print the JSON schema of scenario files, for editors
    Schema,
    /// Print a page of the reference: the keys of a scenario, the parameters or the measures
    Reference {
        /// The page
        page: ReferencePage,
    },
    /// Print the completions of a shell
    Completions {
        /// The shell
        shell: Shell,
    },
}

/// A page of the reference.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum ReferencePage {
    /// Every key of a scenario file
    Scenario,
    /// Every parameter of the model, with its default and its source
    Parameters,
    /// Everything that a run measures
    Measures,
}

impl Command {
    /// The seed, of a command that draws.
    pub fn seed(&self) -> Option<u64> {
        match self {
            Command::Run(run) => Some(run.seed),
            Command::Paths(paths) => Some(paths.seed),
            Command::Create(create) => Some(create.seed),
            _ => None,
        }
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
    /// Reads it, if there is any.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn read(&self, variables: Option<Variables>) -> Result<Option<Imported>, InputErrors> {
        let filenames = Filenames { paths: &self.filenames, recursive: self.recursive, variables };
        (!self.filenames.is_empty()).then(|| import(&filenames)).transpose()
    }
}

/// `ekssim import`.
#[derive(Args, Debug)]
#[command(arg_required_else_help = true)]
pub struct Import {
    /// What is read.
    #[command(flatten)]
    pub given: Given,

    /// Fill in $NAME and ${NAME} in the eksctl file from the environment, as envsubst does
    #[arg(long)]
    pub env: bool,
}

/// Which plan is meant: a scenario, a cluster under it, and values that differ.
#[derive(Args, Clone, Debug, Default)]
pub struct Question {
    /// A built-in scenario, as `ekssim scenarios` lists them, or a TOML file
    #[arg(value_hint = ValueHint::FilePath, value_parser = named())]
    pub scenario: String,

    /// What the scenario is asked about.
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

impl Question {
    /// The parameters that flags of their own set, as `--set` has them.
    pub fn sets_of_flags(&self) -> Vec<String> {
        let discount = self.price_discount.iter().map(|percent| format!("cost.discount={percent}"));
        let plans =
            (!self.savings_plans.is_empty()).then(|| format!("cost.savings_plans={}", self.savings_plans.join(", ")));
        discount.chain(plans).collect()
    }
}

/// `ekssim run`.
#[derive(Args, Debug)]
pub struct Run {
    /// The plan.
    #[command(flatten)]
    pub question: Question,

    /// Seed of everything that is drawn
    #[arg(long, value_name = "N", default_value_t = 1, allow_negative_numbers = true, value_parser = seed)]
    pub seed: u64,

    /// Number of independent runs, whether they decide the objectives or not [default: until they are decided, see below]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub replications: Option<u32>,

    /// Most runs to decide the objectives [default: 8 times what the scenario says]
    #[arg(long, value_name = "N", conflicts_with = "replications", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub max_replications: Option<u32>,

    /// Run until the measures of the objectives are known to within so much of their means, such as 2%
    #[arg(long, value_name = "PERCENT", conflicts_with = "replications", value_parser = precision)]
    pub precision: Option<f64>,

    /// How it is carried out.
    #[command(flatten)]
    pub sharing: Sharing,

    /// Directory for the files [default: ekssim-out/SCENARIO-SEED, and a sign of what is set in another way]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub out: Option<PathBuf>,

    /// Print neither progress nor where the files are
    #[arg(long, short)]
    pub quiet: bool,

    /// What to print
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub format: Format,

    /// For those who check the simulator.
    #[command(flatten)]
    pub checking: Checking,
}

/// What `run` and `report` print.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// A summary that fits a screen
    Text,
    /// The content of record.json
    Json,
}

/// Ways to carry out one and the same run; none may change a fact. They are for those who check the simulator, and
/// so are not in the help.
#[derive(Args, Clone, Debug)]
pub struct Checking {
    /// `off` measures nothing; the digest must stay the same.
    #[arg(long, value_name = "ON|OFF", default_value = "on", hide = true)]
    pub probes: Switch,

    /// Handle equal times in random order; the facts must stay the same.
    #[arg(long, hide = true)]
    pub shuffle_ties: bool,

    /// Schedule timers that are elided; the facts must stay the same.
    #[arg(long, value_name = "TIMER", value_delimiter = ',', hide = true)]
    pub explicit: Vec<Timer>,

    /// Print wall time, memory and digests to stderr.
    #[arg(long, hide = true)]
    pub stats: bool,
}

/// On or off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Switch {
    /// On.
    On,
    /// Off.
    Off,
}

/// Timers that are not scheduled while they would change nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Timer {
    /// Raft heartbeats between healthy members.
    Heartbeats,
    /// HTTP/2 read-idle timers on healthy paths.
    ReadIdle,
}

/// `ekssim check`.
#[derive(Args, Debug)]
pub struct Check {
    /// A built-in scenario, a TOML scenario, or an eksctl file (.yaml, .yml)
    #[arg(value_hint = ValueHint::FilePath, value_parser = named(), required_unless_present = "filenames")]
    pub input: Option<String>,

    /// What is checked, alone or under the scenario.
    #[command(flatten)]
    pub given: Given,

    /// An eksctl ClusterConfig to check under the scenario
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub cluster: Option<PathBuf>,

    /// Fill in $NAME and ${NAME} in the eksctl file from the environment, as envsubst does
    #[arg(long)]
    pub env: bool,
}

/// `ekssim show`.
#[derive(Args, Debug)]
pub struct Show {
    /// The plan.
    #[command(flatten)]
    pub question: Question,
}

/// `ekssim paths`.
#[derive(Args, Debug)]
pub struct Paths {
    /// The plan.
    #[command(flatten)]
    pub question: Question,

    /// A moment of the run, such as 9m30s, or end; may be repeated [default: just before the first step]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub at: Vec<String>,

    /// Seed of everything that is drawn; it is the run's first replication
    #[arg(long, value_name = "N", default_value_t = 1, allow_negative_numbers = true, value_parser = seed)]
    pub seed: u64,

    /// Only flows from those whose name has this in it: a client, a node group, nodes, pods, control plane
    #[arg(long, value_name = "NAME")]
    pub from: Option<String>,

    /// Only flows that are closed
    #[arg(long)]
    pub closed: bool,

    /// The variant of the scenario that is meant [default: the scenario itself]
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,

    /// What to print
    #[arg(long, value_name = "FORMAT", default_value = "table")]
    pub format: PathsFormat,
}

/// What `paths` and `create` print.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum PathsFormat {
    /// A table that fits the terminal
    Table,
    /// Everything, with every field
    Json,
}

/// `ekssim create`.
#[derive(Args, Debug)]
pub struct Create {
    /// The eksctl ClusterConfig
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, required_unless_present = "filenames")]
    pub cluster: Option<PathBuf>,

    /// What is created.
    #[command(flatten)]
    pub given: Given,

    /// Fill in $NAME and ${NAME} in the eksctl file from the environment, as envsubst does
    #[arg(long)]
    pub env: bool,

    /// Set a parameter; may be repeated, the last one counts. `ekssim explain creation` lists those of a creation
    #[arg(long = "set", value_name = "PATH=VALUE")]
    pub sets: Vec<String>,

    /// Replace every law by its median and leave out jitter, so that times can be checked by hand
    #[arg(long)]
    pub still: bool,

    /// Seed of everything that is drawn
    #[arg(long, value_name = "N", default_value_t = 1, allow_negative_numbers = true, value_parser = seed)]
    pub seed: u64,

    /// Number of independent creations
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub replications: u32,

    /// What to print
    #[arg(long, value_name = "FORMAT", default_value = "table")]
    pub format: PathsFormat,
}

/// `ekssim scenarios`.
#[derive(Args, Debug)]
pub struct Scenarios {
    /// Print this one's file, to start your own from
    pub name: Option<String>,
}

/// `ekssim explain`.
#[derive(Args, Debug)]
pub struct Explain {
    /// A parameter, such as etcd.election_timeout, or a group of them, such as etcd [default: the groups]
    pub name: Option<String>,
}

/// `ekssim report`.
#[derive(Args, Debug)]
pub struct Report {
    /// The directory of a run, or its record.json
    #[arg(value_name = "DIR|FILE", value_hint = ValueHint::AnyPath)]
    pub record: PathBuf,

    /// Directory for the files [default: where the record lies]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub out: Option<PathBuf>,

    /// What to print
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub format: Format,
}

/// `ekssim compare`.
#[derive(Args, Debug)]
pub struct Compare {
    /// The directory of a run that the others are compared with, or a scenario to run
    #[arg(value_name = "DIR|SCENARIO", value_hint = ValueHint::AnyPath)]
    pub first: PathBuf,

    /// The directories of the other runs, or other scenarios
    #[arg(value_name = "DIR|SCENARIO", value_hint = ValueHint::AnyPath)]
    pub others: Vec<PathBuf>,

    /// Run the scenario with this changed, too; may be repeated, one alternative each
    #[arg(long = "try", value_name = "PATH=VALUE")]
    pub tries: Vec<String>,

    /// What the scenarios are asked about.
    #[command(flatten)]
    pub asked: Asked,
}

/// What scenarios are asked about, and how often.
#[derive(Args, Clone, Debug)]
pub struct Asked {
    /// What you have.
    #[command(flatten)]
    pub given: Given,

    /// An eksctl ClusterConfig to use in place of the scenario's cluster
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub cluster: Option<PathBuf>,

    /// Fill in $NAME and ${NAME} in the eksctl file from the environment, as envsubst does
    #[arg(long)]
    pub env: bool,

    /// Set a parameter or a key of the scenario everywhere; may be repeated
    #[arg(long = "set", value_name = "PATH=VALUE")]
    pub sets: Vec<String>,

    /// Seed of everything that is drawn
    #[arg(long, value_name = "N", default_value_t = 1, allow_negative_numbers = true, value_parser = seed)]
    pub seed: u64,

    /// Number of runs of each alternative [default: what the scenario says]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub replications: Option<u32>,

    /// What to print
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub format: Format,

    /// Directory for the files: a page with a control for what was varied, the table, result.json
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub out: Option<PathBuf>,

    /// How it is carried out.
    #[command(flatten)]
    pub sharing: Sharing,
}

impl Asked {
    /// The question with a scenario.
    pub fn of(&self, scenario: &str) -> Question {
        let Asked { given, cluster, env, sets, .. } = self.clone();
        Question { scenario: scenario.to_owned(), given, cluster, env, sets, ..Question::default() }
    }
}

/// `ekssim advise`.
#[derive(Args, Debug)]
pub struct Advise {
    /// A built-in scenario, as `ekssim scenarios` lists them, or a TOML file
    #[arg(value_hint = ValueHint::FilePath, value_parser = named())]
    pub scenario: String,

    /// What the scenario is asked about.
    #[command(flatten)]
    pub asked: Asked,
}

/// Where `--env` takes the values of variables from.
pub fn variables(env: bool) -> Option<Variables> {
    env.then_some(|name| std::env::var(name).ok())
}

fn seed(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("a seed is a whole number from 0 to {}", u64::MAX))
}

/// The name of a scenario, which stands in the reports too: so it has to be a text.
fn named() -> impl TypedValueParser<Value = String> {
    let refusal = |_| "the name of a scenario's file has to be in UTF-8; rename it, or make a link to it".to_owned();
    OsStringValueParser::new().try_map(move |name| name.into_string().map_err(refusal))
}

/// A percentage with its sign or without. One below 1 needs the sign: 0.15 may be meant for 15 %.
fn percent(text: &str) -> Result<String, String> {
    let signed = text.trim().strip_suffix('%');
    let percent: Option<f64> = signed.unwrap_or(text).trim().parse().ok();
    let is_clear = |percent: &f64| signed.is_some() || *percent >= 1.0 || *percent == 0.0;
    let percent = percent.filter(|percent| (0.0..=100.0).contains(percent) && is_clear(percent));
    percent.map(|percent| format!("{percent}%")).ok_or_else(|| "a percentage from 0 to 100, such as 15%".to_owned())
}

fn savings_plan(text: &str) -> Result<String, String> {
    text.parse::<SavingsPlans>().map(|_| text.to_owned())
}

/// A percentage as a share.
fn precision(text: &str) -> Result<f64, String> {
    let share = percent(text)?.trim_end_matches('%').trim().parse::<f64>().map(|percent| percent / 100.0);
    share.ok().filter(|share| *share > 0.0).ok_or_else(|| "a precision is more than 0%, such as 2%".to_owned())
}

fn threads(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(threads @ 1..=1024) => Ok(threads),
        _ => Err("threads are a whole number from 1 to 1024".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn the_command_line_holds_together() {
        Arguments::command().debug_assert();
    }
}
