//! The words and headings of the first screens.

use super::entry::COLUMNS;
use crate::cli::terminal::wrap_words;

/// The names that each entry explains, the main one first, and its text.
const TERMS: &[(&str, &str)] = &[
    (
        "MET, pass",
        "No objective or limit is missed in what was simulated. `Judged` says what was not. The exit code is 0.",
    ),
    ("MISSED, miss", "An objective or a limit is missed, or the cluster has a defect already. The exit code is 99."),
    (
        "OPEN, inconclusive, too close to call, undecided",
        "Neither MET nor MISSED is shown. If the answer names missing or assumed input, add it: `ekssim check` \
         lists what was read. If it is inconclusive, raise --replications. If the run ends first, lengthen it \
         with --set duration=TIME. Where MISSED exits with 99, OPEN does too, unless you pass --allow-open. \
         Only --fail-on-open makes it fail the other commands.",
    ),
    (
        "UNKNOWN",
        "The scenario does not apply to the cluster, or no run gave the metric a value. It has the exit code of OPEN.",
    ),
    ("verdict, result", "MET, MISSED, OPEN or UNKNOWN. In a table, ✗ marks a missed value and ? an open one."),
    (
        "placement, pod placement, chance, chance of a long outage",
        "Where the pods and volumes happen to be when an incident starts. \"42 % of pod placements\" means that in \
         42 of 100, the incident does this harm if it hits the worst zone or node. It says nothing about how often \
         the incident happens, or hits that zone. result.json calls this share `chance`. Only in `ekssim \
         availability` is a chance about a year: that of meeting the target.",
    ),
    (
        "trigger, paired run",
        "A fault, a planned change or a rise in traffic. After a miss, `ekssim run` repeats a run without each trigger, \
         with the same random numbers, and says how much harm is left. Such two runs are a pair.",
    ),
    (
        "limit",
        "How long a service may be down: 1m if it is public, and otherwise 10m. A managed database's documented \
         failover time does not count against these defaults. Set your own with --set \
         service_limits.public=5m, or under [service_limits] in a TOML file beside your manifests. In `ekssim \
         headroom`, a limit is a resource that runs out.",
    ),
    (
        "objective, target",
        "A metric with the target that it must meet, such as workload.recovery <= 10m. Add one with --objective.",
    ),
    (
        "accept, accepted, acceptance",
        "To keep a known miss or a gap from failing the command. An OPEN answer prints the name of each gap, for \
         [service_limits.accepted] in a limits file. For `audit`, --accept-all limits.toml lists today's \
         weaknesses in that file. For `diff`, pass --accept NAME. For `headroom`, lower --traffic-grows. For a \
         scenario, relax the target, as with --set 'objectives.workload.recovery=<=30m' or --set \
         service_limits.other=30m.",
    ),
    ("service", "The pods of one application, or a dependency."),
    ("public, public service", "A service that a load balancer, an Ingress or a route leads to."),
    ("dependency, dependencies", "A database or another service outside the cluster."),
    (
        "down, time down, downtime, down for, outage, pause",
        "A service is down while it does not work: it lacks pods, a quorum, a primary or a service that it needs, \
         or its requests fail. A pause is downtime within the limit.",
    ),
    (
        "recovery time, recovery, restoring all replicas, replicas back after",
        "The time until every lost replica is back. A service can work much earlier.",
    ),
    ("incident", "A failure or a routine operation that is simulated. `ekssim explain incidents` lists them."),
    (
        "weakness, problem, cause, main cause",
        "The setting or circumstance behind a harm. `ekssim explain weaknesses` lists the kinds.",
    ),
    ("defect", "Harm that the input shows before any incident, such as a service without a Ready pod."),
    (
        "regression, worse, before",
        "A metric that a change makes significantly worse: it misses a target that was met, or worsens by more \
         than --threshold.",
    ),
    (
        "scenario, fault",
        "A question for the simulator: faults (injected failures), planned changes and objectives. `ekssim \
         scenarios` lists the built-in ones.",
    ),
    ("metric", "A value that each run measures. `ekssim reference metrics` lists them."),
    (
        "run, replication, seed",
        "One simulation with its own pod placement and random delays. --seed determines them, and --replications \
         sets the number of runs.",
    ),
    ("today, as it is", "The cluster as your input describes it, without any suggested change."),
    (
        "alternative, choice, variant, architecture, candidate",
        "A changed copy of the cluster or the scenario, simulated with the same random numbers as the others.",
    ),
    ("size", "The number and the instance type of the nodes."),
    (
        "headroom, growth, used, breaks at, what happens",
        "How far the applications' load and replicas can grow, with your settings unchanged. `used` is the share \
         of a limit that is taken today, and `breaks at` the growth that it bears.",
    ),
    ("pod churn, churn", "The rate at which pods are created and deleted."),
    (
        "monthly cost, a month",
        "The simulated AWS bill of the cluster before any fault, at list prices unless you give your own.",
    ),
    (
        "impaired",
        "In a benchmark, the time spent recovering, scaling out or rolling out, or with the API down or slow.",
    ),
    (
        "unsure",
        "The runs cannot tell whether this value meets its target. More --replications can, unless a warning gives another reason.",
    ),
    (
        "p99, p99 before, p99 during, p99 after",
        "The value that 99 % of the samples do not exceed. It is n/a if over 1 % of the requests fail.",
    ),
    (
        "patch, manual step",
        "The fixes as files, which --patch DIR writes. A manual step is a fix that no diff can make.",
    ),
    (
        "served, requests served",
        "The share of the requests that were due and were served. One that a blocked client never sent was not served.",
    ),
    (
        "slow, time slow",
        "The time in which a client's p99 was over its target, or else over three times its p99 before and 250 ms. It includes the time down, in which 75 % of its requests were not served.",
    ),
    (
        "time lost, lost",
        "The share of the requests that failed, summed over time: a third of them for 60 s is 20 s. A service's default limit applies to it, and service_limits.time_lost sets your own.",
    ),
    (
        "in runs",
        "The share of the runs that a row describes, if the others have little or no harm. For a service, each pod placement counts with its worst zone.",
    ),
    ("etcd", "The database of the control plane. It takes writes while it has a leader and a quorum of its members."),
    (
        "Why, Pods, Today, Also, note, Services, Trigger",
        "The part of an answer that gives the incident, the causes and their consequences. Several causes are numbered.",
    ),
    (
        "Do, Fix, Change, Left",
        "The part of an answer that gives the remedy for each cause, with its price, its drawback and what it leaves. \
         For an OPEN verdict, it gives the step that would decide it.",
    ),
    (
        "Judged, Input, Tested, Scope, not covered",
        "The part of an answer that gives the limits and targets, the input, whatever could change the verdict, and \
         what a MET says nothing about.",
    ),
    (
        "trial, After, with the changes, retest, second audit, quick trial",
        "The simulated result with all changes. A retest has few runs, and the next audit confirms it. `ekssim advise` does so for a quick trial.",
    ),
    ("question, Option", "A change that helps, but that only you can tell is safe. --patch DIR --only NAME writes it."),
    ("Rarer, pair", "Harm that needs two failures, or the loss of a node group. It decides only with --fail-on-pairs."),
    ("Broken", "An object that is still needed after a change, but is gone."),
    ("Removed", "An object that a change deletes, and whose loss is not simulated."),
    ("Requests", "The success rate and the latency of the requests to your applications."),
    (
        "API, admin request",
        "The success rate and the latency of the Kubernetes API. Admin requests are those of kubectl.",
    ),
    ("Tier", "The capacity of the EKS control plane: Standard, or a provisioned tier."),
    ("Load", "The traffic or the API load that was judged."),
    ("Margin", "The spare part of a resource, such as memory below a container's limit."),
    ("caveat, But", "Something that the verdict leaves out, and that may matter to you."),
    ("Check", "A value that can decide the verdict, and that you should verify or measure."),
    ("Warning", "A problem in the input or in the runs. `ekssim check` lists those of the input."),
    (
        "Assumed, assumption, trust",
        "A value that neither your input nor a published source gives. `Judged` names one that changes the verdict, \
         and the page says how many were varied without changing it.",
    ),
    ("Next", "The command to paste next."),
    ("Report, more", "The HTML page with all details. --verbose prints what the screen leaves out."),
];

pub(super) fn names() -> impl Iterator<Item = &'static str> {
    TERMS.iter().flat_map(|(names, _)| names.split(", "))
}

/// Returns the main name and the meaning of each term.
pub(super) fn meanings() -> Vec<(&'static str, &'static str)> {
    TERMS.iter().map(|(names, meaning)| (names.split_once(", ").map_or(*names, |(main, _)| main), *meaning)).collect()
}

pub(super) fn list() -> String {
    let main_names = TERMS.iter().filter_map(|(names, _)| names.split(", ").next());
    wrap_words(&Vec::from_iter(main_names).join(", "), COLUMNS).join("\n") + "\n"
}

/// Describes a term in any case, singular or plural.
pub(super) fn describe(term: &str) -> Option<String> {
    let stem = |name: &str| name.to_lowercase().replace('-', " ").trim_end_matches('s').to_owned();
    let (names, text) = TERMS.iter().find(|(names, _)| names.split(", ").any(|name| stem(name) == stem(term)))?;
    Some(format!("{names} (a term)\n  {}\n", wrap_words(text, COLUMNS - 2).join("\n  ")))
}
