//! Snapshots of the timelines of built-in scenarios, with each event's time and cause.
//!
//! After a model change, `INSTA_UPDATE=always cargo test --workspace --test integration timelines` updates the
//! snapshots. Review the diff before committing it.

use scenarios::{Extras, Request, load_model};
use sim_eks::record::{TimelineEvent, Weight};
use sim_eks::{Record, Run};
use sim_kernel::SimTime;
use sim_study::ReplicableModel;
use std::fmt::Write;
use std::sync::Arc;

/// The scenarios to test. They cover zone and leader failures, updates, scaling, API access, memory, and cluster
/// creation.
const SCENARIOS: [&str; 12] = [
    "az-failure",
    "apiserver-crash",
    "control-plane-upgrade",
    "create-managed",
    "etcd-leader-loss",
    "memory-leak",
    "nodegroup-upgrade",
    "private-endpoint-lockout",
    "scale-out-10x",
    "scale-out-karpenter",
    "spot-reclaim-wave",
    "stateful-zone-loss",
];

#[test]
fn built_in_scenario_timelines_match_snapshots() {
    for scenario in SCENARIOS {
        let request = Request { scenario, cluster: None, sets: &[], still: false };
        let plan = Arc::new(
            load_model(&request, Extras::default()).unwrap_or_else(|errors| panic!("{scenario}: {errors}")).plan,
        );
        let mut run = Run::start(&plan, 1, 0);
        run.run_until(plan.end()).expect("time advances");
        let record = run.finish();
        insta::assert_snapshot!(scenario, format_timeline_for_snapshot(&record));
    }
}

/// Formats the timeline with one line for each event, which gives the event's kind, cause and count. Minor events
/// (`Weight::Detail`) are omitted.
fn format_timeline_for_snapshot(record: &Record) -> String {
    let placement = &record.placement;
    let mut text = format!(
        "API servers in {}; etcd leader in {}; controllers' leader in {}\n",
        placement.api_servers.join(", "),
        placement.etcd_leader,
        placement.controllers
    );
    for event in record.timeline.iter().filter(|event| event.weight >= Weight::Step) {
        let cause = event.cause.map_or_else(String::new, |cause| format!("<- {cause}"));
        writeln!(text, "{:>4} {cause:<7} {}  {}  [{}]", event.id, format_time(event), event.text, event.kind)
            .expect("writing to a String cannot fail");
    }
    text
}

/// Formats an event's time as `0:10:00.000`. For a repeated event, the time of the last occurrence and the number of
/// occurrences are added.
fn format_time(event: &TimelineEvent) -> String {
    let clock = |time: SimTime| {
        let ms = time.as_nanos() / 1_000_000;
        format!("{}:{:02}:{:02}.{:03}", ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60, ms % 1000)
    };
    match event.count {
        1 => clock(event.first),
        count => format!("{} to {}, {count} times", clock(event.first), clock(event.last)),
    }
}
