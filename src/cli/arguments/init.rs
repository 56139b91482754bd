//! The options of `ekssim init`. Loading the design validates their values.

use clap::{Args, Command, FromArgMatches, ValueHint, value_parser};
use std::path::{Path, PathBuf};

/// `ekssim init`.
#[derive(Args, Clone, Debug, PartialEq)]
pub struct Init {
    /// The directory, or the TOML file of a design
    #[arg(value_name = "FILE|DIR", default_value = ".", value_hint = ValueHint::AnyPath)]
    pub path: PathBuf,

    /// AWS Region
    #[arg(long, value_name = "NAME", default_value = "eu-west-1")]
    pub region: String,

    /// Number of Availability Zones [default: 3, if the Region has them]
    #[arg(long, value_name = "N")]
    pub zones: Option<u64>,

    /// Number of nodes [default: enough for the replicas with a zone lost]
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..=100_000))]
    pub nodes: Option<u64>,

    /// Instance type of the nodes [default: the smallest m6i that holds three replicas]
    #[arg(long, value_name = "TYPE", aliases = ["node-type", "type"])]
    pub instance_type: Option<String>,

    /// Name of the public service
    #[arg(long, value_name = "NAME", default_value = "web", value_parser = parse_name)]
    pub name: String,

    /// Number of pods [default: two in each zone, or enough for the rate with a zone lost]
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..=100_000))]
    pub replicas: Option<u64>,

    /// CPU request of a pod
    #[arg(long, value_name = "CPU", default_value = "500m")]
    pub cpu: String,

    /// Memory request of a pod
    #[arg(long, value_name = "SIZE", default_value = "1Gi")]
    pub memory: String,

    /// Requests to the service
    #[arg(long, value_name = "RATE", default_value = "50/s", alias = "rps")]
    pub rate: String,

    /// Time that a pod spends on a request, such as 20ms [default: lognormal(median 10ms, p99 50ms)]
    #[arg(long, value_name = "TIME")]
    pub service_time: Option<String>,

    /// CPU time of a request [default: 2ms]
    #[arg(long, value_name = "TIME")]
    pub cpu_per_request: Option<String>,

    /// Latency target in normal operation
    #[arg(long, value_name = "TIME", default_value = "250ms")]
    pub p99: String,

    /// Target for successful requests in normal operation
    #[arg(long, value_name = "PERCENT", default_value = "99.9%")]
    pub availability: String,

    /// Time for which one incident may take the service down [default: 1m, or as long as a database fails over]
    #[arg(long, value_name = "TIME")]
    pub downtime: Option<String>,

    /// Failed share of requests, summed over time, that one incident may cost [default: as --downtime]
    #[arg(long, value_name = "TIME")]
    pub time_lost: Option<String>,
}

impl Init {
    /// The default name of the file.
    pub const FILE: &str = "design.toml";

    /// Returns the directory, unless an option or the name of a file asks for a design.
    pub fn bare_directory(&self) -> Option<&Path> {
        let matches = Init::augment_args(Command::new("init")).get_matches_from(["init"]);
        let defaults = Init { path: self.path.clone(), ..Init::from_arg_matches(&matches).ok()? };
        (*self == defaults && self.path.is_dir()).then_some(&self.path)
    }
}

fn parse_name(text: &str) -> Result<String, &'static str> {
    if text.starts_with(char::is_alphabetic) && scenarios::repository::check_namespace(text).is_ok() {
        return Ok(text.to_owned());
    }
    Err("expected a name of lowercase letters, digits and hyphens, such as api")
}
