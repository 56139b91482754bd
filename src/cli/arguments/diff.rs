//! The options of `ekssim diff`.

use super::{CommonArgs, help, scenario_name_parser};
use crate::studies::CostLimit;
use clap::{Arg, Args, ValueHint};
use std::path::PathBuf;

/// `ekssim diff`.
#[derive(Args, Debug)]
#[command(arg_required_else_help = true, mut_args(adapt_common_option))]
pub struct Diff {
    /// A Terraform plan as JSON (- for standard input), or the old and the new version of any file or directory that -f
    /// takes
    #[arg(value_name = "PLAN | OLD NEW", value_hint = ValueHint::AnyPath, num_args = 1..=2, action = clap::ArgAction::Set)]
    #[arg(required_unless_present_any = ["before", "after"], conflicts_with_all = ["before", "after"])]
    pub sides: Vec<PathBuf>,

    /// A file or directory of the cluster before the change (repeatable)
    #[arg(long, value_name = "FILE|DIR", value_hint = ValueHint::AnyPath, requires = "after")]
    #[arg(help_heading = help::INPUT)]
    pub before: Vec<PathBuf>,

    /// A file or directory of the cluster after the change (repeatable)
    #[arg(long, value_name = "FILE|DIR", value_hint = ValueHint::AnyPath, requires = "before")]
    #[arg(help_heading = help::INPUT)]
    pub after: Vec<PathBuf>,

    /// Run this built-in scenario or scenario file instead of the audit's incidents (repeatable)
    #[arg(long = "scenario", value_name = "NAME|FILE", value_hint = ValueHint::FilePath, value_parser = scenario_name_parser())]
    #[arg(help_heading = help::SCENARIO)]
    pub scenarios: Vec<String>,

    /// Also run this suite of scenarios, as for benchmark
    #[arg(long, value_name = "NAME|N", value_parser = super::studies::parse_suite)]
    #[arg(help_heading = help::SCENARIO)]
    pub suite: Option<u32>,

    /// Run every incident and compare every service, whatever the change can reach
    #[arg(long, hide_short_help = true, help_heading = help::SCENARIO)]
    pub exhaustive: bool,

    /// How much a metric may worsen, such as the failed requests or a downtime [default: 50%]
    #[arg(long, value_name = "PERCENT", value_parser = parse_threshold, allow_hyphen_values = true)]
    pub threshold: Option<f64>,

    /// Also fail if the monthly cost rises by more than this, such as 200 (USD) or 10%
    #[arg(long, value_name = "USD|PERCENT", allow_hyphen_values = true)]
    pub max_cost_increase: Option<CostLimit>,

    /// Also fail if the change deletes or replaces something whose loss is not simulated
    #[arg(long)]
    pub fail_on_deletion: bool,

    /// Accept a broken reference, a change that is not simulated or a regression, named as in the result, such as
    /// 'Service shop/cart' or regression:zone-outage:shop/cart (repeatable)
    #[arg(long, value_name = "NAME")]
    pub accept: Vec<String>,

    /// The options that apply to both sides.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Adapts a common option to `diff`. Hides the option if `diff` rejects it, and changes its help text if `diff` treats
/// it differently.
fn adapt_common_option(option: Arg) -> Arg {
    match option.get_id().as_str() {
        "precision" | "cluster" => option.hide(true),
        "max_replications" => option.help("Maximum number of runs of each side for an inconclusive row [default: 72]"),
        "replications" => option.help("Exact number of runs of each side [default: 18, more for an inconclusive row]"),
        "filenames" => option.help("Files that both sides share, such as your manifests or a snapshot (repeatable)"),
        "recursive" => option.help("Read the directories of -f recursively, as those of both sides always are"),
        _ => option,
    }
}

/// Parses a percentage as a fraction. A value below 1 needs the `%` sign, because 0.5 could mean 50 %.
fn parse_threshold(text: &str) -> Result<f64, &'static str> {
    let without_percent_sign = text.trim().strip_suffix('%');
    let percent = without_percent_sign.unwrap_or(text).trim().parse::<f64>().ok();
    let percent = percent.filter(|percent| without_percent_sign.is_some() || *percent >= 1.0 || *percent == 0.0);
    let fraction = percent.filter(|percent| (0.0..=1e9).contains(percent)).map(|percent| percent / 100.0);
    fraction.ok_or("expected a percentage of 0 or more, such as 25%")
}
