//! The options of the study subcommands.

use super::common::hide_verdict_option;
use super::{CommonArgs, InputPaths, OutputOptions, help, scenario_name_parser};
use crate::studies::{INCIDENTS, ROUTINE_CHANGES};
use clap::{Args, ValueHint};
use scenarios::growth::parse_factor;
use sim_study::years::Rate;
use std::path::PathBuf;

/// `ekssim size`.
#[derive(Args, Debug)]
pub struct Size {
    /// A built-in scenario (see `ekssim scenarios`), a TOML scenario file or an AWS FIS experiment [default: the nodes
    /// must hold the pods when a zone is lost]
    #[arg(value_hint = ValueHint::FilePath, value_parser = scenario_name_parser())]
    pub scenario: Option<String>,

    /// Your files or directories, and other settings to choose. A setting lists its allowed values, as in
    /// network.nat=Single,HighlyAvailable
    #[arg(value_name = "PATH|SETTING=VALUES")]
    pub paths: Vec<String>,

    /// Range of the total node count in the sized groups, such as 6..12 [default: from what the pods need to twice the
    /// current count, multiplied by the growth]
    #[arg(long, value_name = "A..B")]
    pub nodes: Option<String>,

    /// Instance types to choose from, such as m6i.large,m6i.xlarge [default: each group's current type]
    #[arg(long, value_name = "TYPE", value_delimiter = ',')]
    pub types: Vec<String>,

    /// A node group or NodePool to size (repeatable) [default: all]
    #[arg(long = "group", value_name = "NAME")]
    pub groups: Vec<String>,

    /// Accept a size that takes a replicated service completely down, or has all its nodes in one zone
    #[arg(long)]
    pub allow_downtime: bool,

    /// Size as compare and benchmark do: when a zone is lost, nodes may be launched, and every pod must have one within
    /// ten minutes
    #[arg(long)]
    pub allow_launches: bool,

    /// Size for more traffic, such as 4x. Applications get more load and replicas, up to their HPA's maximum
    #[arg(long = "traffic-grows", value_name = "FACTOR", value_parser = parse_factor)]
    pub traffic_growth: Option<f64>,

    /// Size for more load on one workload, such as web=4x (repeatable)
    #[arg(long = "load", value_name = "NAME=FACTOR", value_parser = parse_workload_factor)]
    pub workload_growth: Vec<(String, f64)>,

    /// The input, replication and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// `ekssim headroom`.
#[derive(Args, Debug)]
#[command(mut_args(hide_verdict_option))]
pub struct Headroom {
    /// The input paths.
    #[command(flatten)]
    pub paths: InputPaths,

    /// The growth that the cluster must bear, such as 3x [default: today's peak]
    #[arg(long = "traffic-grows", value_name = "FACTOR", value_parser = parse_factor)]
    pub traffic_growth: Option<f64>,

    /// A sudden rise of the traffic that must keep the targets, such as 2x. A miss gets the cheapest fix
    #[arg(long, value_name = "FACTOR", value_parser = parse_factor)]
    pub step: Option<f64>,

    /// Require the cluster to bear the growth with a zone lost. Otherwise that figure is only shown
    #[arg(long)]
    pub zone_lost: bool,

    /// The input and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

fn parse_workload_factor(text: &str) -> Result<(String, f64), String> {
    let (name, factor) = text.split_once('=').ok_or("expected a workload and a factor, such as web=4x")?;
    Ok((name.trim().to_owned(), parse_factor(factor)?))
}

/// `ekssim sweep`.
#[derive(Args, Debug)]
pub struct Sweep {
    /// A built-in scenario (see `ekssim scenarios`), a TOML scenario file or an AWS FIS experiment
    #[arg(value_hint = ValueHint::FilePath, value_parser = scenario_name_parser())]
    pub scenario: String,

    /// The settings to vary and their values, such as nodes=6..12 or network.nat=Single,HighlyAvailable
    #[arg(value_name = "PATH=VALUES", required = true)]
    pub paths: Vec<String>,

    /// A metric to report in addition to those of the objectives (repeatable)
    #[arg(long = "metric", value_name = "NAME")]
    pub measures: Vec<String>,

    /// The input, replication and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// `ekssim merge`.
#[derive(Args, Debug)]
#[command(arg_required_else_help = true)]
pub struct Merge {
    /// Shard files, or the directory that contains them
    #[arg(value_name = "DIR|FILE", required = true, value_hint = ValueHint::AnyPath)]
    pub shards: Vec<PathBuf>,

    /// Output directory
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    #[arg(help_heading = help::OUTPUT)]
    pub out: Option<PathBuf>,

    /// Do not print progress or the paths of output files
    #[arg(long, short)]
    #[arg(help_heading = help::OUTPUT)]
    pub quiet: bool,

    /// The output options.
    #[command(flatten)]
    pub output_options: OutputOptions,
}

/// `ekssim benchmark`.
#[derive(Args, Debug)]
pub struct Benchmark {
    /// Architectures to compare: eksctl files, scenarios, directories or built-in names [default: all built-in ones]
    #[arg(value_name = "FILE|NAME", value_hint = ValueHint::AnyPath)]
    pub architectures: Vec<PathBuf>,

    /// The suite of scenarios: recovery (1), requests (2) or control-plane (4)
    #[arg(long, value_name = "NAME|N", value_parser = parse_suite, default_value_t = scenarios::SUITE)]
    pub suite: u32,

    /// Your own rate of an incident, per year (zone-outage=0.1) or as EVENTS/YEARS (node-failure=3/2) (repeatable)
    #[arg(long = "rate", value_name = "NAME=RATE", value_parser = parse_incident_rate)]
    pub rates: Vec<(String, Rate)>,

    /// The options that apply to every architecture.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Parses the name or the number of a benchmark suite.
pub(super) fn parse_suite(text: &str) -> Result<u32, &'static str> {
    match text {
        "recovery" => Ok(1),
        "requests" => Ok(2),
        "control-plane" => Ok(4),
        number => number.parse().map_err(|_| "expected recovery, requests, control-plane or the number of a suite"),
    }
}

/// `ekssim audit`.
#[derive(Args, Debug)]
#[command(mut_args(hide_verdict_option))]
pub struct Audit {
    /// The input paths.
    #[command(flatten)]
    pub paths: InputPaths,

    /// The input, replication and output options.
    #[command(flatten)]
    pub common: CommonArgs,

    /// Write the fixes to DIR as diffs and Kustomize patches. Your files are not modified
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub patch: Option<PathBuf>,

    /// Write only the patch of this weakness. NAME can be a kind, and can be a question (repeatable)
    #[arg(long, value_name = "NAME", requires = "patch")]
    pub only: Vec<String>,

    /// Also fail on, and fix, the weaknesses that need two failures or the loss of a whole node group
    #[arg(long)]
    pub fail_on_pairs: bool,

    /// Simulate every incident in every placement. This takes several times as long
    #[arg(long)]
    pub exhaustive: bool,

    /// Report the weaknesses without fixes. That saves the runs that test them
    #[arg(long, conflicts_with = "patch")]
    pub no_fixes: bool,

    /// Accept all current weaknesses in the limits file FILE. Later audits then fail only on new ones
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "patch")]
    pub accept_all: Option<PathBuf>,

    /// Leave accepted weaknesses out of SARIF, because GitHub opens alerts for suppressed results too
    #[arg(long)]
    pub omit_accepted: bool,
}

/// `ekssim availability`.
#[derive(Args, Debug)]
#[command(mut_args(hide_verdict_option))]
pub struct Availability {
    /// The input paths.
    #[command(flatten)]
    pub paths: InputPaths,

    /// Yearly availability target
    #[arg(long = "target", visible_alias = "objective")]
    #[arg(value_name = "PERCENT", default_value = "99.95%", value_parser = parse_availability_target)]
    pub keep: f64,

    /// The metric that defines downtime, such as traffic.availability or workload.web.availability [default:
    /// service.availability, which judges each service and reports the worst]
    #[arg(long = "metric", value_name = "NAME")]
    pub measure: Option<String>,

    /// Number of rollouts per year, each of one workload [default: one a week of each Deployment]
    #[arg(long, value_name = "N", value_parser = parse_yearly_rate)]
    pub rollouts: Option<f64>,

    /// Your own incident rate, per year (zone-outage=0.1) or as EVENTS/YEARS (node-failure=3/2) (repeatable)
    #[arg(long = "rate", value_name = "NAME=RATE", value_parser = parse_incident_rate)]
    pub rates: Vec<(String, Rate)>,

    /// The cluster.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// `ekssim calibrate`.
#[derive(Args, Debug)]
#[command(mut_args(hide_verdict_option))]
pub struct Calibrate {
    /// The drill: an AWS FIS experiment, a built-in scenario or a TOML scenario file
    #[arg(value_hint = ValueHint::FilePath, value_parser = scenario_name_parser())]
    pub scenario: String,

    /// The measured recovery time, such as 7m30s, or another metric, such as nodes.start.p50=95s. Paths here count as
    /// --observed
    #[arg(value_name = "[METRIC=]VALUE")]
    pub measured: Vec<String>,

    /// A file or directory with the drill's events, nodes, pods, scaling activities or probe results (repeatable)
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath)]
    pub observed: Vec<PathBuf>,

    /// When the drill's first fault started, such as 2026-03-01T12:00:00Z [default: from the FIS experiment, or else
    /// estimated from the first sign of the fault]
    #[arg(long, value_name = "TIME", value_parser = parse_fault_time)]
    pub fault_time: Option<i64>,

    /// The input, replication and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Parses a date and time, or a Unix time, into seconds since 1970.
fn parse_fault_time(text: &str) -> Result<i64, String> {
    let unix_time = text.parse::<i64>().ok().filter(|seconds| (1_000_000_000..3_000_000_000).contains(seconds));
    let time = unix_time.or_else(|| scenarios::source::parse_time(text));
    time.ok_or_else(|| "expected a date and time, such as 2026-03-01T12:00:00Z".to_owned())
}

/// Parses a percentage from 50 to 100, and returns it as a fraction.
fn parse_availability_target(text: &str) -> Result<f64, String> {
    let fraction = text.trim().trim_end_matches('%').trim().parse::<f64>().ok().map(|percent| percent / 100.0);
    fraction
        .filter(|fraction| (0.5..=1.0).contains(fraction))
        .ok_or_else(|| "expected a percentage from 50 to 100, such as 99.95%".to_owned())
}

fn parse_yearly_rate(text: &str) -> Result<f64, String> {
    let rate = text.trim().parse::<f64>().ok();
    rate.filter(|rate| (0.0..=1e6).contains(rate))
        .ok_or_else(|| "expected a number per year from 0 to 1000000".to_owned())
}

/// Parses `zone-lost=0.1`, or `zone-lost=4/36` for four events in 36 years.
fn parse_incident_rate(text: &str) -> Result<(String, Rate), String> {
    let expected = "expected a rate per year, such as zone-lost=0.1, or EVENTS/YEARS, such as zone-lost=4/36";
    let (name, rate) = text.split_once('=').ok_or(expected)?;
    // Results keep the names that were released, so the audit's names for the same events are translated.
    let name = match name.trim() {
        "zone-outage" => "zone-lost",
        "node-failure" => "node-lost",
        other => other,
    };
    let known = [&INCIDENTS[..], &ROUTINE_CHANGES].concat();
    if !known.contains(&name) {
        return Err(format!("unknown incident; expected one of {}", known.join(", ")));
    }
    let rate = match rate.split_once('/') {
        Some((events, years)) => {
            let years =
                years.trim().parse::<f64>().ok().filter(|years| (0.001..=1e6).contains(years)).ok_or(expected)?;
            let events = events.trim().parse::<u32>().ok().filter(|events| *events <= 10_000).ok_or(expected)?;
            Rate::Counted { events, years }
        }
        None => Rate::known(parse_yearly_rate(rate).map_err(|_| expected)?),
    };
    Ok((name.to_owned(), rate))
}
