//! Tests that the HTML report is complete and self-contained, and that it escapes all names from the input.

use crate::common;

use crate::common::html;
use reports::RunResults;
use sim_eks::record::{TimelineEvent, Weight};
use sim_kernel::SimTime;

#[test]
fn sections_appear_in_order() {
    let page = html(&common::synthetic_results(8));
    let sections = [
        "verdict",
        "cases",
        "clients",
        "measures",
        "time",
        "timeline",
        "requests",
        "assumed",
        "filled",
        "not-modelled",
    ];
    let positions: Vec<_> = sections.iter().map(|id| page.find(&format!("<section id=\"{id}\""))).collect();
    assert!(positions.iter().all(Option::is_some), "{positions:?}");
    assert!(positions.is_sorted(), "{positions:?}");
    for expected in ["44.4 %", "ekssim run az-failure --seed 1 --replications 8 --set dns.ttl=30s", "iam.withOIDC", "±"]
    {
        assert!(page.contains(expected), "{expected}");
    }
}

#[test]
fn page_loads_no_external_resources() {
    // Links to sources are allowed, because they load nothing until they are clicked.
    let page = html(&common::synthetic_results(8)).replace("<a href=\"https:", "<a href=\"");
    for loads in ["http://", "https://", "src=", "@import", "url(", "<link", "fetch(", "XMLHttpRequest"] {
        assert!(!page.contains(loads), "{loads}");
    }
}

#[test]
fn source_citations_are_rendered_as_links() {
    let page = html(&common::synthetic_results(8));
    let kubelet = "https://github.com/kubernetes/kubernetes/blob/HEAD/pkg/kubelet/kubelet.go";
    let link = format!("<a href=\"{kubelet}\" rel=\"noreferrer\">kubernetes/kubernetes pkg/kubelet/kubelet.go</a>");
    assert!(page.contains(&link));
}

#[test]
fn page_lists_behaviors_of_an_old_kubernetes_version() {
    let mut results = common::synthetic_results(8);
    results.plan.cluster.version.minor = 30;
    let page = html(&results);
    assert!(
        page.contains("<h3>Kubernetes 1.30</h3>")
            && page.contains("<li>a node without heartbeats is marked NotReady after 40 s")
    );
    results.plan.cluster.version.minor = 99;
    assert!(!html(&results).contains("<h3>Kubernetes 1.99</h3>"));
}

#[test]
fn unmodeled_features_that_affect_the_run_are_listed_first() {
    let page = html(&common::synthetic_results(8));
    let [matters, others, fargate] =
        ["application requests", "more that do not affect this run", "On Fargate: "].map(|text| page.find(text));
    assert!(matters.is_some() && matters < others && others < fargate, "{matters:?} {others:?} {fargate:?}");
}

#[test]
fn hostile_names_are_escaped() {
    let hostile = "</script><script>alert(1)</script>\"'&\u{0}\u{202e}<b>東京";
    let mut results = common::synthetic_results(8);
    let plan = &mut results.plan;
    for field in [&mut plan.title, &mut plan.question, &mut plan.scenario, &mut plan.cluster.name] {
        *field = hostile.into();
    }
    plan.cluster.zones[0].name = hostile.into();
    plan.notes[0].text = hostile.into();
    plan.settings[0].origin = hostile.into();
    plan.objectives[0].text = hostile.into();
    results.command = hostile.into();
    for record in &mut results.records {
        record.timeline[0].text = hostile.into();
        record.clients[0].class = hostile.into();
        record.clients[0].verbs[0].failed[0].0 = hostile.into();
        for series in &mut record.series {
            series.name = format!("{}.{hostile}", series.name);
        }
    }
    for estimate in &mut results.findings.total {
        estimate.name = format!("{}.{hostile}", estimate.name);
        estimate.definition = hostile.into();
    }
    for case in &mut results.findings.cases {
        case.case.label = hostile.into();
    }
    let page = html(&results);
    assert!(!page.contains("<script>alert") && !page.contains("<b>"), "markup got through");
    assert_eq!(page.matches("<script").count(), 2);
    assert_eq!(page.matches("</script>").count(), 2);
    assert!(!page.contains(['\u{0}', '\u{202e}']));
    assert!(page.contains("東京"));
}

#[test]
fn single_replication_is_marked_as_having_no_interval() {
    let page = html(&common::synthetic_results(1));
    assert!(page.contains("n=1: no interval"));
    assert!(page.contains("Cases with a total probability of 55.6 % occurred in no replication"));
}

#[test]
fn long_timeline_keeps_milestones_and_counts_omitted_events() {
    let mut results = common::synthetic_results(8);
    for record in &mut results.records {
        let milestone = TimelineEvent {
            id: 1_999,
            weight: Weight::Turn,
            text: "the last turn".into(),
            ..record.timeline[0].clone()
        };
        record.timeline = (0..1_999).map(|id| minor_event(id, &milestone)).chain([milestone.clone()]).collect();
    }
    let page = html(&results);
    assert_eq!(page.matches("class=\"what\"").count(), 2_000);
    assert_eq!(page.matches("the last turn").count(), 3);
    assert!(page.contains(" less important events."));
}

fn minor_event(id: u32, template: &TimelineEvent) -> TimelineEvent {
    TimelineEvent {
        id,
        cause: id.checked_sub(1),
        first: SimTime::ZERO,
        weight: Weight::Detail,
        text: "detail".into(),
        ..template.clone()
    }
}

#[test]
fn report_without_results_or_objectives_says_no_objectives_were_set() {
    let mut results: RunResults = common::synthetic_results(1);
    results.findings.total.clear();
    results.findings.cases.clear();
    results.findings.bands.clear();
    results.records.clear();
    results.plan.steps.clear();
    results.plan.objectives.clear();
    results.plan.notes.clear();
    assert!(html(&results).contains("No objectives were set"));
}

#[test]
fn html_report_is_deterministic() {
    assert_eq!(html(&common::synthetic_results(8)), html(&common::synthetic_results(8)));
}
