//! The options of `ekssim snapshot`.

use clap::{Args, ValueHint};
use sim_eks::quantity::parse_duration;
use std::path::PathBuf;

/// `ekssim snapshot`.
#[derive(Args, Debug)]
pub struct Snapshot {
    /// Output directory. An earlier snapshot in it is replaced, and other files are kept
    #[arg(short, long, value_name = "DIR", value_hint = ValueHint::DirPath, required_unless_present = "dry_run")]
    pub out: Option<PathBuf>,

    /// The kubectl context [default: the current context]
    #[arg(long, value_name = "NAME")]
    pub context: Option<String>,

    /// The kubeconfig file [default: the one that kubectl uses]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub kubeconfig: Option<String>,

    /// The name of the EKS cluster [default: from the context]
    #[arg(long, visible_alias = "cluster-name", value_name = "NAME", value_parser = parse_aws_name)]
    pub cluster: Option<String>,

    /// The AWS region [default: from the context, or the AWS CLI's default]
    #[arg(long, value_name = "REGION", value_parser = parse_aws_name)]
    pub region: Option<String>,

    /// The AWS CLI profile [default: from the context, or the AWS CLI's default]
    #[arg(long, value_name = "NAME")]
    pub profile: Option<String>,

    /// Also search all ConfigMaps for the addresses that pods call, and for the replication settings of databases and
    /// brokers. No other ConfigMap data is saved
    #[arg(long)]
    pub config_maps: bool,

    /// Timeout of each call, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 120, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub timeout: u64,

    /// How long to measure the load of the API servers, in seconds. 0 skips that
    #[arg(long, value_name = "SECONDS", default_value_t = 30, value_parser = clap::value_parser!(u64).range(0..=86_400))]
    pub measure_seconds: u64,

    /// Print the commands or queries without running them
    #[arg(long)]
    pub dry_run: bool,

    #[command(flatten)]
    pub prometheus: Prometheus,
}

/// The options of `ekssim snapshot --prometheus`. The URL and the headers can hold secrets, so they are validated
/// later: clap would print an invalid value.
#[derive(Args, Debug)]
#[command(next_help_heading = "Measured load")]
pub struct Prometheus {
    /// Save CPU and memory use, request rates and latency from this Prometheus server, instead of the cluster's objects
    #[arg(
        id = "prometheus",
        long,
        value_name = "URL",
        value_hint = ValueHint::Url,
        conflicts_with_all = ["context", "kubeconfig", "cluster", "region", "profile", "config_maps"]
    )]
    pub url: Option<String>,

    /// The length of the measured period, from 5m to 31d [default: 7d]
    #[arg(long, value_name = "DURATION", requires = "prometheus", value_parser = parse_window)]
    window: Option<i64>,

    /// The end of that period, as 2026-03-01T12:00:00Z or in seconds since 1970 [default: now]
    #[arg(long, value_name = "TIME", requires = "prometheus", value_parser = parse_end_time)]
    pub end: Option<i64>,

    /// Label matchers for every query, such as cluster="prod". Can be repeated
    #[arg(short = 'l', long = "selector", value_name = "MATCHERS", requires = "prometheus")]
    pub selectors: Vec<String>,

    /// An HTTP header as 'Name: value', or @FILE with one on each line. Can be repeated. EKSSIM_PROMETHEUS_HEADERS can hold
    /// such lines too
    #[arg(short = 'H', long = "header", value_name = "HEADER", requires = "prometheus")]
    pub headers: Vec<String>,

    /// Trust the certificate authorities in this PEM file instead of the system's
    #[arg(long, value_name = "FILE", requires = "prometheus", value_hint = ValueHint::FilePath)]
    pub ca_file: Option<PathBuf>,
}

const SECONDS_PER_DAY: i64 = 86_400;

impl Prometheus {
    /// Returns the length of the measured period (`--window`), in seconds.
    pub fn window(&self) -> i64 {
        self.window.unwrap_or(7 * SECONDS_PER_DAY)
    }
}

fn parse_window(text: &str) -> Result<i64, String> {
    // PromQL durations can be in weeks, which `parse_duration` does not accept.
    let (text, factor) = text.strip_suffix('w').map_or((text.to_owned(), 1), |weeks| (format!("{weeks}d"), 7));
    let seconds = parse_duration(&text).map(|duration| (duration.as_nanos() / 1_000_000_000) as i64 * factor);
    let seconds = seconds.ok().filter(|seconds| (300..=31 * SECONDS_PER_DAY).contains(seconds));
    seconds.ok_or_else(|| "expected a duration from 5m to 31d, such as 1h or 7d".to_owned())
}

fn parse_end_time(text: &str) -> Result<i64, String> {
    // Accept only the years 2001 to 2099. This range also catches two common mistakes: a timestamp in milliseconds, and
    // a date such as 20260301, which would be read as seconds.
    let seconds = text.parse().ok().or_else(|| scenarios::source::parse_time(text));
    let seconds = seconds.filter(|seconds| (1_000_000_000..4_102_444_800).contains(seconds));
    seconds.ok_or_else(|| "expected a time such as 2026-03-01T12:00:00Z, or seconds since 1970".to_owned())
}

/// Validates an AWS name or ID. The AWS CLI could interpret an unchecked value as an option, a file or a URL.
///
/// # Errors
/// If the text does not start with a letter or digit, or contains anything but letters, digits, `-` and `_`.
pub fn parse_aws_name(text: &str) -> Result<String, String> {
    let has_valid_start = text.starts_with(|first: char| first.is_ascii_alphanumeric());
    match has_valid_start && text.chars().all(|it| it.is_ascii_alphanumeric() || matches!(it, '-' | '_')) {
        true => Ok(text.to_owned()),
        false => Err("expected letters, digits, hyphens and underscores, starting with a letter or digit".to_owned()),
    }
}
