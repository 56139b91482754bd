//! The help texts that follow the options. Each paragraph is one line, which clap wraps to the terminal width.

use clap::builder::styling::{AnsiColor, Styles};

pub const STYLES: Styles = Styles::styled()
    .header(AnsiColor::Green.on_default().bold())
    .usage(AnsiColor::Green.on_default().bold())
    .literal(AnsiColor::Cyan.on_default().bold())
    .placeholder(AnsiColor::Cyan.on_default())
    .error(AnsiColor::Red.on_default().bold())
    .valid(AnsiColor::Cyan.on_default().bold())
    .invalid(AnsiColor::Yellow.on_default());

/// Styles a heading like clap's own. clap strips the color if it is disabled.
macro_rules! heading {
    ($text:literal) => {
        concat!("\u{1b}[1m\u{1b}[32m", $text, "\u{1b}[0m\n")
    };
}

// The headings under which related options are listed.
pub const INPUT: &str = "Input options";
pub const SCENARIO: &str = "Scenario options";
pub const PRICES: &str = "Price options";
pub const RUNS: &str = "Replication options";
pub const OUTPUT: &str = "Output options";

pub const OPTIONAL_SCENARIO: &str = "A built-in scenario or a scenario file. With your own files, you can leave it out";

pub const FIRST_EXAMPLES: &str = concat!(
    heading!("Examples:"),
    "  ekssim run zone-outage    lose an Availability Zone of an example cluster
  ekssim init               describe your own cluster in design.toml
  ekssim audit .            find what can take down the cluster in this folder

`ekssim COMMAND -h` says what a command does, and has its main options."
);

pub const INIT_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim init
  ekssim init api.toml --zones 2 --replicas 12 --rate 300/s --p99 200ms

In a repository, and without options, it writes ekssim-environments.toml, which states what each environment is made of.
Otherwise it writes a design. Every study takes that file, or its directory, as your cluster. No file is overwritten."
);

pub const SHOW_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim show .                in the scenario steady-state
  ekssim show zone-outage ."
);

pub const EXAMPLES: &str = concat!(
    heading!("Examples:"),
    "  ekssim init                                  describe a cluster in design.toml
  ekssim size design.toml                      plan its capacity
  ekssim run zone-outage design.toml           ask what happens if a zone fails
  ekssim benchmark design.toml fargate         write a report that compares architectures
  ekssim explain single-replica                what a word in a result means

",
    heading!("With your own cluster:"),
    "  -f takes manifests, kubectl output, an eksctl file, or a directory of them.

  ekssim snapshot -o prod/                     save the cluster (read-only)
  ekssim check -f prod/                        see what was read and assumed
  ekssim audit -f prod/                        find what can take it down
  ekssim run zone-outage -f prod/              lose an Availability Zone
  ekssim run private-endpoint-switch -f prod/  make the API endpoint private
  ekssim run scale-out-10x -f prod/            scale out tenfold
  ekssim diff plan.json -f prod/               check a Terraform plan

",
    heading!("Exit codes:"),
    "  0 success   1 system error   2 invalid usage or input   70 internal error (please report it)
  99 MISSED, or a gate is OPEN   130, 143 interrupted"
);

pub const RUN_EXAMPLES: &str = concat!(
    heading!("Examples:"),
    "  ekssim run zone-outage .
  ekssim run steady-state -f manifests/ --traffic web=200/s
  ekssim run steady-state --fault zone.cut_off,duration=10m --objective 'service.downtime<=30s'
  ekssim run rollout -f manifests/ --sensitivity full
  ekssim run my-scenario.toml --seed 7 --out results/seven
  ekssim run zone-outage --set node_lifecycle.grace_period=40s --set connection.read_idle=10s
  ekssim run zone-outage --set placement.etcd_leader_zone=a --no-jitter
  ekssim run zone-outage --replications 100 --quiet --format json | jq .findings.total

",
    heading!("Output:"),
    "  The summary goes to stdout. report.html, result.json, record.json, the charts and run.log go to the --out \
directory, which is only updated when the run is complete. record.json depends only on the input, the seed and the ekssim \
version, not on the machine or --threads.
  The exit code is 99 if an objective is missed, or if the verdict is OPEN or UNKNOWN without --allow-open.

",
    heading!("Replications:"),
    "  An objective is met or missed when its confidence interval is entirely on one side of the target. In borderline \
cases, 5 in 100 verdicts are wrong.
  The objectives are evaluated after the scenario's `replications` (at least 18). While any is inconclusive, the number \
doubles, up to 8 times the first number. Every variant gets the same number of runs.
  A scenario with at least 500 nodes, 10,000 pods or 10 million requests runs exactly its `replications`, or 6 to 18 \
if it states none."
);

pub const CHECK_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim check .
  ekssim check zone-outage -f prod/ --verbose
  ekssim check -f prod/ --fit
  ekssim check my-scenario.toml --strict"
);

pub const IMPORT_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim import -f cluster.yaml -f manifests/ > shop.toml
  kubectl get nodes,all,pdb,pvc,pv,sc,ingress -A -o json | ekssim import -f - > shop.toml
  ekssim run zone-outage -f shop.toml

",
    heading!("Output:"),
    "  The scenario goes to stdout. Notes on what was read, assumed and ignored go to stderr."
);

pub const SNAPSHOT_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim snapshot -o prod/                      save the cluster of the current context
  ekssim snapshot --context staging --dry-run   only print the commands
  ekssim snapshot --prometheus URL -o prod/     add the measured load of the last 7 days
  ekssim run zone-outage -f prod/

",
    heading!("Output:"),
    "  One JSON file per resource type, with only the fields that the simulator reads. Secrets are never requested. \
Anything that cannot be collected is recorded, and runs that use the snapshot show a warning."
);

pub const PATHS_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim paths .                                           in steady state
  ekssim paths private-endpoint-switch                     before the first change
  ekssim paths my.toml --cluster my.yaml --at 9m --at end  before and after
  ekssim paths my.toml --at end --closed                   closed flows and how to open them
  ekssim paths my.toml --from admin --format json

",
    heading!("Table:"),
    "  Flows that differ only in zone, node group or AWS service share a row. Each row shows how many of the \
destination's published addresses accept a connection, the path to the first of them, and its mean round-trip time without \
queueing. Faults and changes at exactly the time of --at have already happened.

",
    heading!("JSON:"),
    "  schema (1), scenario, cluster, seed, replication, case, moments[]: at_s, endpoint_access {public, \
private, public_access_cidrs[]}, paths[]: flow (endpoint, service, kubelet, webhook, aws, pods, ssh), \
from, to, nodes {group, zone} or null, family (IPv4, IPv6), open, addresses {published, answering} \
or null, way[] {name, address, zone}, decided_by, opened_by (empty if open), round_trip_s or null.
  Every flow has its own entry, and the order is always the same."
);

pub const CREATE_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim create --cluster my.yaml                       a timeline and the resulting resources
  ekssim create --cluster my.yaml --replications 100    the range of creation times
  ekssim create --cluster my.yaml --format json | jq '.creations[0].tasks[].what'

",
    heading!("Table:"),
    "  Each eksctl task has a row, followed by what AWS does during the task. eksctl polls for progress, so a task ends \
later than the operation that it waits for. After a failure, later tasks do not start, and the resources that exist by then \
are listed.
  The exit code is 99 if a creation fails.

",
    heading!("JSON:"),
    "  schema (1), cluster, region, seed, creations[]: replication, ready, ended_s, failure, tasks[] {what, state, \
begun_s, ended_s, why, phases[] {what, begun_s, ended_s}}, listing {nodes[], daemon_sets[], pods[], services[]}."
);

pub const COMPARE_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim compare single-nat-zone-loss --try network.nat=HighlyAvailable --try nodes=9
  ekssim compare today.toml tomorrow.toml -f manifests/
  ekssim compare zone-outage -f today.yaml private.yaml two-zones.yaml --pairs

  ekssim run zone-outage --out before
  ekssim run zone-outage --set node_lifecycle.grace_period=20s --out after
  ekssim compare before after"
);

pub const MERGE_HELP: &str = concat!(
    heading!("Example:"),
    "  ekssim sweep zone-outage nodes=3..12 --shard 1/2 --out shards/
  ekssim sweep zone-outage nodes=3..12 --shard 2/2 --out shards/
  ekssim merge shards/

",
    heading!("Result:"),
    "  The result is the same as that of a single process. The study's input files must be unchanged."
);

pub const AUDIT_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim audit .
  ekssim audit . --patch fix/
  ekssim audit -f cluster.yaml -f manifests/

",
    heading!("Incidents:"),
    "  The audit derives failures and routine operations from your cluster, and simulates them alone and in pairs. It \
simulates 18 placements of the pods, or as many as --replications says, and any other that exposes a service. A weakness gives exit code 99, and so does OPEN \
without --allow-open."
);

pub const ADVISE_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim advise .                          for the scenario zone-outage
  ekssim advise rollout . --patch fix/

",
    heading!("Search:"),
    "  The search applies the best change for the diagnosed cause and repeats until the objectives are met or nothing \
helps. It then drops unnecessary changes and confirms the rest with a different seed. Apply all the recommended changes \
together. Services that go down get advice even if every objective is met."
);

pub const SWEEP_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim sweep zone-outage nodes=3..12
  ekssim sweep zone-outage nodes=4..8 network.nat=Single,HighlyAvailable
  ekssim sweep scale-out-10x cluster_autoscaler.scan_interval=10s..60s:10s --metric nodes.peak

",
    heading!("Values:"),
    "  Use an inclusive range (A..B or A..B:STEP) or a list (a,b,c). Any path that --set accepts can be varied. With \
several paths, every combination is run. Changing the cluster does not resize the workloads."
);

pub const BENCHMARK_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim benchmark --suite requests                    all built-in architectures
  ekssim benchmark --suite 2 today.yaml tomorrow.yaml -f manifests/ --traffic frontend=50/s
  ekssim benchmark --suite 2 today.yaml three-zones karpenter --format markdown
  ekssim benchmark --rate two-zones-lost=0.01          with your own yearly rate of an incident
  ekssim benchmark --suite control-plane               where each control plane tier breaks
  ekssim run suite-2/zone-lost -f today.yaml           one scenario of a suite
  ekssim compare DIR DIR                               what changed between two scorecards

",
    heading!("Built-in architectures:"),
    "  two-zones, three-zones, single-nat, private, karpenter, auto-mode, fargate, spot, karpenter-spot"
);

pub const AVAILABILITY_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim availability -f cluster.yaml -f manifests/
  ekssim availability -f shop.toml --target 99.99% --rollouts 50 --rate zone-outage=0.2

",
    heading!("Incidents:"),
    "  zone-outage, two-zones-lost, zone-cut-off, no-new-nodes and node-failure. The routine changes are \
node-upgrade, node-expiry, spot-interruption and rollout. `ekssim explain NAME` describes each. JSON and CSV call a zone outage zone-lost and a node failure node-lost, and --rate takes those too."
);

pub const CALIBRATE_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim calibrate experiment.json -f prod/ --observed drill/
  ekssim calibrate zone-outage -f prod/ --observed drill/ --fault-time 2026-03-01T12:00:00Z
  ekssim calibrate zone-outage -f shop.toml 7m30s
  ekssim calibrate my-drill.toml nodes.start.p50=95s

",
    heading!("Result:"),
    "  With --observed, the predicted and observed milestones, the first that differs, and the --set that reproduces \
its stage. With one value, the parameters that would each reproduce it. Nothing is changed. Use a suggested --set only \
if you know that it is true for your cluster."
);

pub const HEADROOM_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim headroom .
  ekssim headroom -f prod/ --traffic-grows 3x
  ekssim headroom -f cluster.yaml -f manifests/ -f audit.log.gz

",
    heading!("Result:"),
    "  Each limit with its use, the growth at which it breaks, and what users then see. The API load comes from a snapshot, \
scrapes of /metrics, Prometheus or an audit log.
  The exit code is 99 if a limit breaks at today's peak or within --traffic-grows, or if etcd is full within 30 days. \
OPEN gives 99 too, without --allow-open."
);

pub const SIZE_HELP: &str = concat!(
    heading!("Examples:"),
    "  ekssim size .
  ekssim size zone-outage . --traffic-grows 2x
  ekssim size zone-outage -f cluster.yaml -f manifests/ --nodes 6..12 --types m6i.large,m6i.xlarge
  ekssim size zone-outage -f shop.toml network.nat=Single,HighlyAvailable

",
    heading!("Result:"),
    "  The cheapest size that meets every objective and keeps replicated services up, with its node count, the limiting \
resource, and the lines to change. The right candidate is chosen in at least 95 of 100 cases, and inconclusive candidates \
are listed.
  If no size helps, for example because an EBS volume is in the failed zone, the result gives the cause and the size that \
has enough capacity.
  The exit code is 99 if every candidate misses, or if the verdict is OPEN without --allow-open."
);

pub const DIFF_HELP: &str = concat!(
    heading!("Examples:"),
    "  terraform show -json plan.out | ekssim diff - -f prod/ --format markdown
  ekssim diff old/cluster.yaml new/cluster.yaml -f manifests/ --max-cost-increase 10%
  ekssim diff --before eks-old.yaml --before old/ --after eks.yaml --after manifests/
  ekssim diff plan.json -f prod/ --scenario zone-outage --scenario drill.toml --threshold 25%

",
    heading!("Result:"),
    "  The change in monthly cost, and the incidents that get worse or better, each with the responsible change. Both sides \
run with the same random numbers. A change that does not affect the model, such as one of tags, is not simulated.
  The exit code is 99 for a regression: a significant difference that misses a target which was met, or that worsens a \
metric by more than --threshold. A target that was already missed is no regression. A new service must keep its limits. OPEN \
gives 99 too, without --allow-open."
);
