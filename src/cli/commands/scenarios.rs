//! `ekssim scenarios [NAME]`: lists or prints the built-in scenarios.

use crate::cli::arguments::Scenarios;
use crate::cli::exit::{Completion, Failure};
use crate::cli::terminal;
use ::scenarios::find_built_in;
use ::scenarios::hints::scenario_hint;

/// The headings of the list, each with the names of its scenarios.
const GROUPS: [(&str, &str); 10] = [
    (
        "Start with these",
        "zone-outage private-endpoint-switch scale-out-10x three-ways-to-scale rollout nodegroup-upgrade \
         control-plane-upgrade spot-reclaim-wave etcd-quorum-loss fargate-outage",
    ),
    (
        "A zone fails",
        "two-zones-lost grey-zone zone-return two-or-three-zones zone-loss-no-capacity zone-loss-at-peak \
         zonal-shift-drill stateful-zone-loss healers-in-the-dead-zone asg-rebalance",
    ),
    (
        "What users see",
        "steady-state rollout-by-preStop rollout-behind-nginx zone-loss-behind-alb zone-loss-with-database \
         noisy-neighbour node-update-with-traffic retry-storm cold-scale-out cross-zone-bill stale-targets \
         flapping-health-checks botched-node-rollover dns-outage dns-overload dns-needs-the-api \
         balancer-without-addresses",
    ),
    (
        "Network and access to the API",
        "private-endpoint-lockout public-cidr-mistake endpoint-modes single-nat-zone-loss nat-loss-private-cluster \
         eni-zone-loss bastion-private ip-exhaustion",
    ),
    ("Capacity and scaling", "scale-out-karpenter scale-out-fargate capacity-buffer"),
    ("Images and memory", "image-pull-storm registry-throttle memory-leak"),
    ("Upgrades and replacements", "upgrade-meets-fault end-of-support karpenter-drift"),
    (
        "The control plane fails",
        "apiserver-crash api-away etcd-leader-loss etcd-slow-disk etcd-full sts-outage webhook-down",
    ),
    ("The API is overloaded", "list-storm operator-hot-loop tier-choice"),
    ("Creating a cluster", "create-managed create-fargate"),
];

/// Lists the built-in scenarios by subject. Given a name, prints that scenario's TOML file instead.
///
/// # Errors
/// If the name is unknown, or stdout cannot be written.
pub fn scenarios(arguments: &Scenarios) -> Result<Completion, Failure> {
    let text = match &arguments.name {
        None => format_scenario_list(),
        Some(name) => text_of(name)?.to_owned(),
    };
    terminal::print(&text)?;
    Ok(Completion::Success)
}

fn listed_names() -> impl Iterator<Item = &'static str> {
    GROUPS.iter().flat_map(|(_, names)| names.split(' '))
}

/// Scripts take the first word of each unindented line as a name. So headings are indented, and no line is empty.
fn format_scenario_list() -> String {
    let width = listed_names().map(str::len).max().unwrap_or(0);
    let mut list = String::new();
    for (heading, names) in GROUPS {
        list += &format!("  \u{1b}[1m\u{1b}[32m-- {heading} --\u{1b}[0m\n");
        for scenario in names.split(' ').filter_map(find_built_in) {
            list += &format!("\u{1b}[1m{:width$}\u{1b}[0m  {}\n", scenario.name, scenario.title);
        }
    }
    list + "  `ekssim scenarios NAME` prints a scenario with its question.\n"
}

fn text_of(name: &str) -> Result<&'static str, Failure> {
    find_built_in(name).map(|scenario| scenario.text).ok_or_else(|| {
        let hint = scenario_hint(name, &[]);
        Failure::Usage(format!("{name}: no such built-in scenario{hint}. Run `ekssim scenarios` to list them"))
    })
}
