//! The texts below the options. A paragraph is one line, which clap wraps to the terminal.

use clap::builder::styling::{AnsiColor, Styles};

pub const STYLES: Styles = Styles::styled()
    .header(AnsiColor::Green.on_default().bold())
    .usage(AnsiColor::Green.on_default().bold())
    .literal(AnsiColor::Cyan.on_default().bold())
    .placeholder(AnsiColor::Cyan.on_default())
    .error(AnsiColor::Red.on_default().bold())
    .valid(AnsiColor::Cyan.on_default().bold())
    .invalid(AnsiColor::Yellow.on_default());

/// A heading as clap styles its own; clap takes the colour out where none is wanted.
macro_rules! heading {
    ($text:literal) => {
        concat!("\u{1b}[1m\u{1b}[32m", $text, "\u{1b}[0m\n")
    };
}

pub const EXAMPLES: &str = concat!(
    heading!("Examples:"),
    "  ekssim scenarios                              the questions that are built in
  ekssim run az-failure                         a zone goes dark: who notices, for how long
  ekssim run az-failure --cluster my.yaml       the same on your own eksctl file
  ekssim run az-failure --replications 200      case by case, with confidence intervals
  ekssim size az-failure --nodes 4..9           the cheapest cluster that survives it
  ekssim benchmark --suite 2 a.yaml karpenter   a scorecard over eight incidents
  ekssim paths az-failure                       who reaches whom in the VPC, and why not
  ekssim explain node_lifecycle.grace_period    where a figure comes from, how sure it is

",
    heading!("Exit codes:"),
    "  0 fine   1 the program or the system failed   2 bad usage or input
  70 a mistake of the simulator: please report it   99 an objective was missed   130, 143 interrupted"
);

pub const RUN_EXAMPLES: &str = concat!(
    heading!("Examples:"),
    "  ekssim run az-failure
  ekssim run steady-state -f manifests/ --traffic web=200/s
  ekssim run steady-state --fault zone.cut_off,lasts=10m --objective 'workload.downtime<=30s'
  ekssim run rollout -f manifests/ --sensitivity full
  ekssim run my-question.toml --seed 7 --out results/seven
  ekssim run az-failure --set node_lifecycle.grace_period=40s --set connection.read_idle=10s
  ekssim run az-failure --set placement.etcd_leader_zone=a --still
  ekssim run az-failure --replications 100 --quiet --format json | jq .findings.total

",
    heading!("Output:"),
    "  A summary on the terminal; report.html, result.json, record.json, the plots and run.log in the directory \
of --out, which is written aside and put in place at the end. record.json depends on plan, \
seed and program version only: not on the machine, not on --threads.
  The exit code is 99 if an objective of the scenario was missed; one that stays open ends with 0.

",
    heading!("Replications:"),
    "  An objective is met or missed when a confidence interval says so; it is wrong in 5 of 100 close calls.
  The runs are looked at after `replications` of the scenario (at least 18), then after twice as many, \
and so on, up to 8 times as many. Each variant is run as often.
  A scenario without objectives, or with 500 nodes, 10,000 pods or 10 million requests, is run as often as it says."
);

pub const IMPORT_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim import -f cluster.yaml -f manifests/ > shop.toml
  kubectl get nodes,all,pdb,pvc,pv,sc,ingress -A -o json | ekssim import -f - > shop.toml
  ekssim run az-failure -f shop.toml

",
    heading!("Output:"),
    "  The scenario goes to stdout, ready to be edited; what was read, assumed and left out goes to stderr."
);

pub const SNAPSHOT_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim snapshot -o prod/                      the cluster of the current context
  ekssim snapshot --context staging --dry-run   only print the commands
  ekssim run az-failure -f prod/

",
    heading!("Output:"),
    "  One JSON file for each resource type, with only the fields that the simulator reads. Secrets are never requested. \
What cannot be collected is noted, and runs on the folder warn of it."
);

pub const PATHS_HELP: &str = concat!(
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

pub const CREATE_HELP: &str = concat!(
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

pub const COMPARE_HELP: &str = concat!(
    heading!("Example:"),
    "  ekssim compare single-nat-zone-loss --try network.nat=HighlyAvailable --try nodes=9
  ekssim compare today.toml tomorrow.toml -f manifests/
  ekssim compare az-failure -f today.yaml private.yaml two-zones.yaml --pairs

  ekssim run az-failure --out now
  ekssim run az-failure --set node_lifecycle.grace_period=20s --out sooner
  ekssim compare now sooner"
);

pub const ADVISE_HELP: &str = concat!(
    heading!("Example:"),
    "  ekssim advise az-failure -f cluster.yaml -f manifests/

",
    heading!("Search:"),
    "  It applies the best change for the diagnosed cause, diagnoses again, and repeats until the objectives are met or \
nothing helps. It then drops the changes that were not needed and confirms the others with another seed. Make all of them \
together. Services that go down get advice even if every objective is met."
);

pub const SWEEP_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim sweep az-failure nodes=3..12
  ekssim sweep az-failure nodes=4..8 network.nat=Single,HighlyAvailable
  ekssim sweep scale-out-10x cluster_autoscaler.scan_interval=10s..60s:10s --measure nodes.peak

",
    heading!("Values:"),
    "  A..B with both ends, A..B:STEP, or a list: a,b,c. What --set can set can be varied. Of several paths each combination is run; \
the workloads stay as they are where only the cluster changes."
);

pub const BENCHMARK_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim benchmark --suite 2                           the architectures that are built in
  ekssim benchmark --suite 2 today.yaml tomorrow.yaml -f manifests/ --traffic frontend=50/s
  ekssim benchmark --suite 2 today.yaml three-zones karpenter --format markdown

",
    heading!("Built in:"),
    "  two-zones, three-zones, single-nat, private, karpenter, auto-mode, fargate, spot,
  karpenter-spot.
  Each question is a scenario: `ekssim run suite-2/zone-lost -f today.yaml`.
  `ekssim compare DIR DIR` shows what changed between two scorecards."
);

pub const AVAILABILITY_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim availability -f cluster.yaml -f manifests/
  ekssim availability -f shop.toml --keep 99.99% --rollouts 50 --rate zone-lost=0.2

",
    heading!("Incidents:"),
    "  zone-lost, two-zones-lost, zone-cut-off, no-new-nodes, node-lost, rollout. All but the last are scenarios: `ekssim run incidents/zone-lost`."
);

pub const CALIBRATE_HELP: &str = concat!(
    heading!("Example:"),
    "  ekssim calibrate az-failure -f shop.toml 7m30s
  ekssim calibrate my-drill.toml nodes.start.p50=95s

",
    heading!("Answer:"),
    "  Parameters whose defaults are measured elsewhere or inferred, and the value of each that alone would give what was \
measured. Nothing is changed: take over a --set where you know it to be true."
);

pub const SIZE_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim size az-failure -f cluster.yaml -f manifests/
  ekssim size az-failure -f cluster.yaml -f manifests/ --nodes 6..12 --types m6i.large,m6i.xlarge
  ekssim size az-failure -f shop.toml --traffic-grows 4x
  ekssim size az-failure -f shop.toml network.nat=Single,HighlyAvailable

",
    heading!("Answer:"),
    "  The cheapest size that meets every objective of the scenario and keeps replicated services up, the nodes that it runs, \
the resource that limits it, and the lines to change. It is the right candidate in at least 95 of 100 cases; one that is too \
close to call is named.
  If no size helps, as with an EBS volume in the failed zone, it gives the cause and the size that capacity needs.
  The exit code is 99 if every candidate misses."
);
