//! The options that `run` and every study share: replications, output directory and format.

use super::{Inputs, OutputOptions, ScenarioArgs, help, parse_percent, parse_seed};
use crate::cli::exit::Failure;
use crate::runs::{Header, Shard};
use crate::{StoppingRule, Store};
use clap::{Arg, Args, ValueEnum, ValueHint};
use std::path::PathBuf;

/// The input, replication and output options.
#[derive(Args, Debug)]
pub struct CommonArgs {
    /// The input files and settings.
    #[command(flatten)]
    pub inputs: Inputs,

    /// Random seed
    #[arg(long, value_name = "N", default_value_t = 1, allow_negative_numbers = true, value_parser = parse_seed)]
    #[arg(help_heading = help::RUNS)]
    pub seed: u64,

    /// Exact number of independent runs of each configuration [default: as many as the objectives need]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    #[arg(help_heading = help::RUNS)]
    pub replications: Option<u32>,

    /// Maximum number of runs to decide the objectives [default: 8 times the scenario's number; 288 for size; 18 for
    /// benchmark, and 36 for its suite 3]
    #[arg(long, value_name = "N", conflicts_with = "replications", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    #[arg(help_heading = help::RUNS)]
    pub max_replications: Option<u32>,

    /// Run until the confidence interval of each objective's metric is within this percentage of its mean, such as 2%
    #[arg(long, value_name = "PERCENT", conflicts_with = "replications", value_parser = parse_precision)]
    #[arg(help_heading = help::RUNS)]
    pub precision: Option<f64>,

    /// Run only shard I of N, such as 3/16, and save it in --out for `ekssim merge`
    #[arg(long, value_name = "I/N")]
    #[arg(help_heading = help::RUNS)]
    pub shard: Option<Shard>,

    /// Number of threads, which does not affect the result [default: one per core]
    #[arg(long, value_name = "N", value_parser = parse_thread_count)]
    #[arg(help_heading = help::RUNS)]
    pub threads: Option<usize>,

    /// Output directory [default: a subdirectory of ekssim-out]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    #[arg(help_heading = help::OUTPUT)]
    pub out: Option<PathBuf>,

    /// Do not print progress, the paths of output files, or the short summary that ends a log
    #[arg(long, short)]
    #[arg(help_heading = help::OUTPUT)]
    pub quiet: bool,

    /// Print the time, runs and simulated requests of each phase to stderr. `run` adds its memory and digests.
    #[arg(long, hide = true)]
    pub stats: bool,

    /// The output options.
    #[command(flatten)]
    pub printing: OutputOptions,

    /// The results of the shards, which are set only when `ekssim merge` replays this command.
    #[arg(skip)]
    pub merged_shards: Option<MergedShards>,
}

/// The merged shards of one study.
#[derive(Debug)]
pub struct MergedShards {
    /// The header that identifies the study.
    pub header: Header,
    /// The runs of all shards.
    pub store: Store,
}

/// The output format of a run or study.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// A summary for the terminal
    Text,
    /// The summary and its tables, for a pull request or a wiki
    #[value(alias = "md")]
    Markdown,
    /// One row per value
    Csv,
    /// The record.json of a run, or the result.json of a study
    Json,
    /// One test case per verdict
    Junit,
    /// The weaknesses of an audit, for code scanning
    Sarif,
}

impl CommonArgs {
    /// Returns the arguments for running `scenario` with these input files and settings.
    pub fn with_scenario(&self, scenario: &str) -> ScenarioArgs {
        ScenarioArgs { scenario: scenario.to_owned(), inputs: self.inputs.clone() }
    }

    /// Returns the options for runs that no signal handler or progress bar follows.
    pub fn run_options(&self) -> crate::RunOptions<'static> {
        crate::RunOptions {
            seed: self.seed,
            runs: self.replication_rule().unwrap_or_default(),
            threads: self.threads,
            ..Default::default()
        }
    }

    /// Returns the rule for how many replications to run, if the user specified one.
    pub fn replication_rule(&self) -> Option<StoppingRule> {
        let limit = self.max_replications;
        match (self.replications, self.precision) {
            (Some(count), _) => Some(StoppingRule::Exactly(count)),
            (None, Some(share)) => Some(StoppingRule::UntilPrecise { share, limit }),
            (None, None) => limit.map(|_| StoppingRule::UntilDecided { limit }),
        }
    }

    /// Rejects `--objective`, `--precision` and `--max-replications`. A study that evaluates no objectives calls this
    /// method.
    ///
    /// # Errors
    /// Returns a usage error if one of these options is set.
    pub fn reject_verdict_options(&self, study: &str) -> Result<(), Failure> {
        if !self.inputs.additions.objectives.is_empty() {
            return Err(Failure::Usage(format!("{study} does not evaluate objectives, so --objective has no effect")));
        }
        match self.replication_rule() {
            None | Some(StoppingRule::Exactly(_)) => Ok(()),
            Some(_) => Err(Failure::Usage(format!(
                "{study} does not support --precision or --max-replications; use --replications"
            ))),
        }
    }
}

/// Hides `option` from a command's help if [`CommonArgs::reject_verdict_options`] rejects that option.
pub(super) fn hide_verdict_option(option: Arg) -> Arg {
    match option.get_id().as_str() {
        "objectives" | "precision" | "max_replications" => option.hide(true),
        _ => option,
    }
}

/// Parses a percentage as a fraction.
fn parse_precision(text: &str) -> Result<f64, String> {
    let share = parse_percent(text)?.trim_end_matches('%').trim().parse::<f64>().map(|percent| percent / 100.0);
    share.ok().filter(|share| *share > 0.0).ok_or_else(|| "expected a percentage above 0, such as 2%".to_owned())
}

fn parse_thread_count(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(threads @ 1..=1024) => Ok(threads),
        _ => Err("expected an integer from 1 to 1024".to_owned()),
    }
}
