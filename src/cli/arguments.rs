//! The command line: subcommands, options and their help texts.

mod command_list;
mod common;
mod diff;
mod environment;
mod help;
mod init;
mod inputs;
mod output_options;
mod paths;
mod short_help;
mod snapshot;
mod studies;
mod terraform_variables;

pub use common::{CommonArgs, Format, MergedShards};
pub use diff::Diff;
pub use environment::with_environment_option;
pub use init::Init;
pub use inputs::{EXACT_OVERRIDE, InputFiles, Inputs, ScenarioArgs};
pub use output_options::OutputOptions;
pub use paths::{InputPaths, ScenarioOrPaths, has_subdirectories, is_input_path};
pub use snapshot::{Snapshot, parse_aws_name};
pub use studies::{Audit, Availability, Benchmark, Calibrate, Headroom, Merge, Size, Sweep};

use crate::cli::exit::Failure;
use clap::builder::{OsStringValueParser, TypedValueParser};
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum, ValueHint};
use clap_complete::Shell;
use scenarios::environment::Variables;
use std::path::PathBuf;

/// Simulate Amazon EKS for capacity planning, architecture what-if studies and benchmark reports
///
/// Rehearse a zone outage, an API endpoint change or a scale-out on your manifests, eksctl file or Terraform source, and
/// get latency and availability, the cost, the cause and the fix. It runs offline and needs no AWS account. The same input and seed give the same result on every
/// machine.
#[derive(Debug, Parser)]
#[command(name = "ekssim", bin_name = "ekssim", version = crate::PROGRAM.trim_start_matches("ekssim "), styles = help::STYLES)]
#[command(after_help = help::EXAMPLES, max_term_width = 100)]
pub struct Arguments {
    /// The subcommand.
    #[command(subcommand)]
    pub command: Command,

    /// When to use color: auto (respects NO_COLOR), always or never
    #[arg(long, global = true, value_name = "WHEN", default_value = "auto")]
    #[arg(hide_possible_values = true, hide_default_value = true)]
    pub color: Color,
}

impl Arguments {
    /// Parses the command line. Exits after printing the help, the version or a usage error.
    pub fn parse_or_exit() -> Arguments {
        // clap has one layout for both kinds of help. The choice does not affect parsing.
        let program = match std::env::args_os().any(|word| word == "--help" || word == "help") {
            true => command_list::with_all_commands(Arguments::command()),
            false => command_list::with_main_commands(short_help::shortened(Arguments::command())),
        };
        let matches = program.try_get_matches_from(with_environment_option(std::env::args_os().collect()));
        let arguments = matches.and_then(|mut matches| Arguments::from_arg_matches_mut(&mut matches));
        arguments.unwrap_or_else(|error| with_input_hint(error).exit())
    }
}

/// Suggests `-f` if the error is about a stray word, as in `ekssim create prod/`, and the subcommand has that option.
fn with_input_hint(mut error: clap::Error) -> clap::Error {
    let program = Arguments::command();
    let subcommand = std::env::args_os().skip(1).find_map(|word| program.find_subcommand(word));
    if error.kind() == ErrorKind::UnknownArgument
        && subcommand.is_some_and(|it| it.get_arguments().any(|option| option.get_short() == Some('f')))
        && let Some(ContextValue::String(word)) = error.get(ContextKind::InvalidArg)
        && !word.starts_with('-')
    {
        let path = crate::cli::shell::join_quoted([&*reports::harmless(word)]);
        let tip = format!("each input file or directory needs its own option: -f {path}");
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

/// The values of `--color`.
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
    #[command(after_help = help::RUN_EXAMPLES)]
    Run(Run),
    /// Write a design file for an idea, or the environments of a repository
    #[command(after_help = help::INIT_HELP)]
    Init(Init),
    /// Validate your files, and list warnings, defaults and omissions
    #[command(after_help = help::CHECK_HELP)]
    Check(Check),
    /// Convert your files into a scenario that you can edit
    #[command(after_help = help::IMPORT_HELP)]
    Import(Import),
    /// Save a running cluster, with read-only kubectl and aws calls
    #[command(after_help = help::SNAPSHOT_HELP)]
    Snapshot(Snapshot),
    /// Trace network paths, and show how to open the closed ones
    #[command(after_help = help::PATHS_HELP)]
    Paths(Paths),
    /// Simulate `eksctl create cluster`, and time each step
    #[command(after_help = help::CREATE_HELP)]
    Create(Create),
    /// Show every resolved setting, with its source and confidence
    #[command(after_help = help::SHOW_HELP)]
    Show(Show),
    /// List the built-in scenarios, or print one
    Scenarios(Scenarios),
    /// Explain a term, weakness, incident, key, parameter or metric
    Explain(Explain),
    /// Render the report of an earlier run without simulating again
    Report(Report),
    /// Find what can take each service down, and how to prevent it
    #[command(after_help = help::AUDIT_HELP)]
    Audit(Audit),
    /// Find changes that fix a missed objective, and what they cost
    #[command(after_help = help::ADVISE_HELP)]
    Advise(Advise),
    /// Find what breaks first as you grow, and the control plane tier
    #[command(after_help = help::HEADROOM_HELP)]
    Headroom(Headroom),
    /// Find the cheapest nodes that meet every objective
    #[command(after_help = help::SIZE_HELP)]
    Size(Size),
    /// Vary settings, and find where the verdict changes
    #[command(after_help = help::SWEEP_HELP)]
    Sweep(Sweep),
    /// Compare cluster architectures on a fixed suite of scenarios
    #[command(after_help = help::BENCHMARK_HELP)]
    Benchmark(Benchmark),
    /// Check a Terraform plan or changed files for regressions
    #[command(after_help = help::DIFF_HELP)]
    Diff(Diff),
    /// Estimate yearly downtime, and the chance of meeting a target
    #[command(after_help = help::AVAILABILITY_HELP)]
    Availability(Availability),
    /// Compare a real drill with the simulation, stage by stage
    #[command(after_help = help::CALIBRATE_HELP)]
    Calibrate(Calibrate),
    /// Combine the output of --shard runs into one result
    #[command(after_help = help::MERGE_HELP)]
    Merge(Merge),
    /// Compare a scenario with alternatives, or compare earlier results
    #[command(after_help = help::COMPARE_HELP)]
    Compare(Compare),
    /// Print the JSON schema of scenario files or of result.json
    Schema {
        /// File type
        #[arg(default_value = "scenario")]
        of: SchemaKind,
    },
    /// Print a page of the reference in Markdown
    Reference {
        /// Reference page
        page: ReferencePage,
    },
    /// Print a shell completion script
    Completions {
        /// Shell to generate completions for
        shell: Shell,
    },
}

/// A kind of file that has a JSON schema.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum SchemaKind {
    /// A scenario file
    Scenario,
    /// The result.json of a run or a study
    Result,
}

/// A page of the reference.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum ReferencePage {
    /// Every key of a scenario file
    Scenario,
    /// Every parameter of the model, with its default and its source
    Parameters,
    /// Every metric that a run reports
    Metrics,
    /// Every kind of weakness, with its usual fix
    Weaknesses,
    /// Every incident of an audit, with the command that simulates it
    Incidents,
}

impl Command {
    /// Returns the random seed, if the command has one.
    pub fn seed(&mut self) -> Option<u64> {
        match self {
            Command::Paths(paths) => Some(paths.seed),
            Command::Create(create) => Some(create.seed),
            other => other.common_args_mut().map(|common| common.seed),
        }
    }

    /// Checks the output options before anything runs. `report` and `merge` check the format once they know the study.
    ///
    /// # Errors
    /// If the options conflict, or the command cannot print the format.
    pub fn validate_output_options(&mut self) -> Result<(), Failure> {
        match self {
            Command::Report(Report { printing, .. }) | Command::Merge(Merge { output_options: printing, .. }) => {
                printing.validate()
            }
            Command::Audit(Audit { common, .. }) => common.printing.validate(),
            other => other
                .common_args_mut()
                .map_or(Ok(()), |common| common.printing.validate().and_then(|()| common.printing.reject_sarif())),
        }
    }

    /// Returns the common options, if the command is a run or a study.
    pub fn common_args_mut(&mut self) -> Option<&mut CommonArgs> {
        match self {
            Command::Run(Run { common, .. })
            | Command::Advise(Advise { common, .. })
            | Command::Audit(Audit { common, .. })
            | Command::Compare(Compare { common, .. })
            | Command::Headroom(Headroom { common, .. })
            | Command::Size(Size { common, .. })
            | Command::Sweep(Sweep { common, .. })
            | Command::Benchmark(Benchmark { common, .. })
            | Command::Diff(Diff { common, .. })
            | Command::Availability(Availability { common, .. })
            | Command::Calibrate(Calibrate { common, .. }) => Some(common),
            _ => None,
        }
    }
}

/// `ekssim import`.
#[derive(Args, Debug)]
#[command(arg_required_else_help = true)]
pub struct Import {
    /// A directory with your files, or an AWS FIS experiment, whose actions become the scenario's faults
    #[arg(value_hint = ValueHint::AnyPath, value_parser = scenario_name_parser(), required_unless_present = "filenames")]
    pub experiment: Option<String>,

    /// Skip an action or map a target of the experiment, such as fis.skip=NAME (repeatable)
    #[arg(long = "set", value_name = "PATH=VALUE", requires = "experiment")]
    #[arg(help_heading = help::INPUT)]
    pub sets: Vec<String>,

    /// The input files.
    #[command(flatten)]
    pub input_files: InputFiles,

    /// Without a name, substitute environment variables ($NAME, ${NAME}) in the eksctl file, like envsubst
    #[arg(long)]
    #[arg(help_heading = help::INPUT)]
    pub env: bool,
}

/// `ekssim run`.
#[derive(Args, Debug)]
pub struct Run {
    /// A built-in scenario (see `ekssim scenarios`), a TOML scenario file or an AWS FIS experiment
    #[arg(value_hint = ValueHint::FilePath, value_parser = scenario_name_parser())]
    pub scenario: String,

    /// The input paths.
    #[command(flatten)]
    pub paths: InputPaths,

    /// The input, replication and output options.
    #[command(flatten)]
    pub common: CommonArgs,

    /// Test whether the verdict depends on an assumed value
    #[arg(long, value_name = "HOW", default_value = "auto")]
    pub sensitivity: Sensitivity,

    /// The hidden options for testing the simulator.
    #[command(flatten)]
    pub debug: DebugOptions,
}

/// The scope of the sensitivity analysis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Sensitivity {
    /// Test the few assumptions that are related to the cause, adding at most 50 % to the work
    Auto,
    /// Test every assumption at both ends of its range, and add a table and a tornado chart
    Full,
    /// Do not test assumptions
    Off,
}

/// Hidden options for testing the simulator. They change how a run is executed, and must not change its timeline.
#[derive(Args, Clone, Debug)]
pub struct DebugOptions {
    /// `off` measures nothing; the digest must stay the same.
    #[arg(long, value_name = "ON|OFF", default_value = "on", hide = true)]
    pub probes: Switch,

    /// Handle equal times in random order; the facts must stay the same.
    #[arg(long, hide = true)]
    pub shuffle_ties: bool,

    /// Schedule timers that are elided; the facts must stay the same.
    #[arg(long, value_name = "TIMER", value_delimiter = ',', hide = true)]
    pub explicit: Vec<Timer>,
}

/// The value of an on/off option.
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
    /// The scenario and the input paths.
    #[command(flatten)]
    pub subject: ScenarioOrPaths,

    /// The input to check, with or without a scenario.
    #[command(flatten)]
    pub inputs: Inputs,

    /// Simulate the healthy cluster at the measured load, and compare each service with its measurements
    #[arg(long)]
    pub fit: bool,

    /// Exit with code 99 if there are warnings
    #[arg(long)]
    pub strict: bool,

    /// List every default, everything that is not modeled, and with --fit every service
    #[arg(long)]
    pub verbose: bool,

    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub format: CheckFormat,
}

/// The output format of `ekssim check`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum CheckFormat {
    /// The findings by importance
    Text,
    /// Every note, and the comparison of --fit
    Json,
    /// The shell commands that fetch missing charts and modules
    Commands,
}

/// `ekssim show`.
#[derive(Args, Debug)]
pub struct Show {
    /// The scenario and the input paths.
    #[command(flatten)]
    pub subject: ScenarioOrPaths,

    /// The input files and settings.
    #[command(flatten)]
    pub inputs: Inputs,
}

/// `ekssim paths`.
#[derive(Args, Debug)]
pub struct Paths {
    /// The scenario and the input paths.
    #[command(flatten)]
    pub subject: ScenarioOrPaths,

    /// The input files and settings.
    #[command(flatten)]
    pub inputs: Inputs,

    /// Time in the run, such as 9m30s or end (repeatable) [default: just before the first fault or change]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub at: Vec<String>,

    /// Random seed. The paths are those of the first replication
    #[arg(long, value_name = "N", default_value_t = 1, allow_negative_numbers = true, value_parser = parse_seed)]
    pub seed: u64,

    /// Show only flows whose source contains NAME: a client, a node group, nodes, pods or control plane
    #[arg(long, value_name = "NAME")]
    pub from: Option<String>,

    /// Show only closed (unreachable) flows
    #[arg(long)]
    pub closed: bool,

    /// Variant of the scenario to use [default: the base scenario]
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,

    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "table")]
    pub format: TableOrJson,
}

/// The output format of `ekssim paths` and `ekssim create`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum TableOrJson {
    /// A table that fits the terminal
    Table,
    /// JSON with every field
    Json,
}

/// `ekssim create`.
#[derive(Args, Debug)]
pub struct Create {
    /// The eksctl ClusterConfig file
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, required_unless_present = "filenames")]
    #[arg(help_heading = help::INPUT)]
    pub cluster: Option<PathBuf>,

    /// The files that describe the cluster to create.
    #[command(flatten)]
    pub input_files: InputFiles,

    /// Without a name, substitute environment variables ($NAME, ${NAME}) in the eksctl file, like envsubst
    #[arg(long)]
    #[arg(help_heading = help::INPUT)]
    pub env: bool,

    /// Inject a fault during creation, such as capacity.shortage,at=5m,duration=20m (repeatable)
    #[arg(long = "fault", value_name = "KIND[,KEY=VALUE...]")]
    pub faults: Vec<String>,

    /// Set a parameter (repeatable, the last value wins). `ekssim explain creation` lists the parameters
    #[arg(long = "set", value_name = "PATH=VALUE")]
    pub sets: Vec<String>,

    /// Use the median of every distribution and disable jitter, so that you can check times by hand
    #[arg(long = "no-jitter")]
    pub no_jitter: bool,

    /// Simulate every request step by step, without the fast paths for steady state. This takes longer
    #[arg(long)]
    pub exact: bool,

    /// Random seed
    #[arg(long, value_name = "N", default_value_t = 1, allow_negative_numbers = true, value_parser = parse_seed)]
    pub seed: u64,

    /// Number of independent runs
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub replications: u32,

    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "table")]
    pub format: TableOrJson,
}

/// `ekssim scenarios`.
#[derive(Args, Debug)]
pub struct Scenarios {
    /// Print this scenario's file, as a starting point for your own
    pub name: Option<String>,
}

/// `ekssim explain`.
#[derive(Args, Debug)]
pub struct Explain {
    /// A term (OPEN), a weakness (single-replica:shop/payments), an incident (subnet-cut), a key (nodes), a parameter
    /// (etcd.election_timeout) or a metric (workload.recovery). `terms`, `weaknesses`, `incidents` or a group (etcd)
    /// gives a list. Other words (database) are searched for in all descriptions [default: list the groups]
    #[arg(value_name = "NAME")]
    pub words: Vec<String>,
}

/// `ekssim report`.
#[derive(Args, Debug)]
pub struct Report {
    /// The output directory of a run or a study, or its record.json or result.json
    #[arg(value_name = "DIR|FILE", value_hint = ValueHint::AnyPath)]
    pub record: PathBuf,

    /// Output directory [default: the directory of the record]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    #[arg(help_heading = help::OUTPUT)]
    pub out: Option<PathBuf>,

    /// The output options.
    #[command(flatten)]
    pub printing: OutputOptions,
}

/// `ekssim compare`.
#[derive(Args, Debug)]
pub struct Compare {
    /// The baseline: the output directory of a run, or a scenario to run
    #[arg(value_name = "DIR|SCENARIO", value_hint = ValueHint::AnyPath)]
    pub first: PathBuf,

    /// The alternatives: output directories, scenarios, or eksctl files to run the first scenario on. A design, manifests
    /// or their directory are your cluster
    #[arg(value_name = "DIR|SCENARIO", value_hint = ValueHint::AnyPath)]
    pub others: Vec<PathBuf>,

    /// Add an alternative: an architecture such as fargate, or a setting (repeatable)
    ///
    /// The architectures are fargate, karpenter, auto-mode, node-groups, spot, two-zones, three-zones, single-nat, public,
    /// public-and-private and private. Each transforms your cluster and resizes it, and `resized` does only that. Commas
    /// combine names, and then settings: karpenter,spot,deployments.web.replicas=6
    #[arg(long = "try", value_name = "NAME|PATH=VALUE")]
    pub alternative_settings: Vec<String>,

    /// Also compare the alternatives with each other
    #[arg(long)]
    pub pairs: bool,

    /// The input, replication and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// `ekssim advise`.
#[derive(Args, Debug)]
pub struct Advise {
    /// The scenario and the input paths.
    #[command(flatten)]
    pub subject: ScenarioOrPaths,

    /// The input, replication and output options.
    #[command(flatten)]
    pub common: CommonArgs,

    /// Write the fixes to DIR as diffs and Kustomize patches. Your files are not modified
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub patch: Option<PathBuf>,

    /// Write only the patch of this weakness. NAME can be a kind, and can be a question (repeatable)
    #[arg(long, value_name = "NAME", requires = "patch")]
    pub only: Vec<String>,
}

/// Returns a function that reads environment variables, or `None` if `--env` is not set.
pub fn env_lookup(env: bool) -> Option<Variables> {
    env.then_some(|name| std::env::var(name).ok())
}

fn parse_seed(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("expected an integer from 0 to {}", u64::MAX))
}

/// Returns a parser for a scenario name. The name appears in reports, so it must be valid UTF-8.
fn scenario_name_parser() -> impl TypedValueParser<Value = String> {
    let error = |_| "the scenario's file name must be valid UTF-8; rename the file or link to it".to_owned();
    OsStringValueParser::new().try_map(move |name| name.into_string().map_err(error))
}

/// Parses a percentage with an optional `%`. A value below 1 needs the `%`, because 0.15 could mean 15 %.
fn parse_percent(text: &str) -> Result<String, String> {
    let without_percent_sign = text.trim().strip_suffix('%');
    let percent: Option<f64> = without_percent_sign.unwrap_or(text).trim().parse().ok();
    let is_unambiguous = |percent: &f64| without_percent_sign.is_some() || *percent >= 1.0 || *percent == 0.0;
    let percent = percent.filter(|percent| (0.0..=100.0).contains(percent) && is_unambiguous(percent));
    percent
        .map(|percent| format!("{percent}%"))
        .ok_or_else(|| "expected a percentage from 0 to 100, such as 15%".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_definition_is_valid() {
        Arguments::command().debug_assert();
    }
}
