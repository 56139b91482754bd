//! The page and the SARIF log of an audit.

use reports::results::audit::{
    AuditData, AuditFinding, AuditedIncident, AuditedService, Harm, OutageWithinLimit, Weakness,
};
use reports::{StudyResult, WriteOptions};
use serde_json::{Value, json};

/// Returns an audit of `count` services with a rollout each. The last service has a finding, the one before it has a
/// finding that needs two failures, and the first has an outage within its limit.
fn audit(count: usize) -> AuditData {
    let name = |index: usize| format!("s{index}");
    let incident = |name: String| AuditedIncident { title: format!("a {name}"), name, runs: 3 };
    let rollouts = (0..count).map(|index| format!("rollout:s{index}"));
    let weakness = |cause: &str, source: &str, decides| Weakness {
        name: format!("{cause}:web"),
        cause: cause.to_owned(),
        title: "web has one replica".to_owned(),
        effect: "It goes down".to_owned(),
        source: Some(source.to_owned()),
        command: "ekssim run node-failure".to_owned(),
        fix: "Run 2 replicas".to_owned(),
        is_fixed: true,
        decides,
        ..Weakness::default()
    };
    let finding = |index, incidents: &[&str], weakness: &str| AuditFinding {
        service: name(index),
        incidents: incidents.iter().map(|incident| (*incident).to_owned()).collect(),
        downtime_s: 340.0,
        weakness: weakness.to_owned(),
        ..AuditFinding::default()
    };
    AuditData {
        omits_accepted: false,
        services: (0..count).map(|it| AuditedService { name: name(it), is_public: false, limit_s: 60.0 }).collect(),
        incidents: std::iter::once("zone-outage".to_owned()).chain(rollouts).map(incident).collect(),
        weaknesses: vec![weakness("single-replica", "./my apps/web.yaml:12", true), weakness("full", "/c.yaml", false)],
        findings: vec![
            finding(count - 1, &["rollout:s1"], "single-replica:web"),
            finding(count - 2, &["zone-outage", "no-new-nodes"], "full:web"),
        ],
        within_limit: vec![OutageWithinLimit {
            limit_s: None,
            service: name(0),
            incident: "zone-outage".to_owned(),
            downtime_s: 45.0,
        }],
        not_covered: vec!["Jobs".to_owned()],
    }
}

fn result_of(audit: &AuditData) -> StudyResult {
    let named = [(AuditData::KEY.to_owned(), json!(audit))].into();
    StudyResult { program: "ekssim 0.2.0".to_owned(), study: AuditData::KEY.to_owned(), named, ..Default::default() }
}

fn sarif_results(audit: &AuditData) -> Value {
    serde_json::from_str::<Value>(&result_of(audit).to_sarif().unwrap()).unwrap()["runs"][0]["results"].take()
}

fn matrix_rows(page: &str) -> Vec<&str> {
    let (_, rest) = page.split_once("<div class=\"matrix").expect("a matrix");
    let table = rest.lines().take_while(|line| !line.starts_with("</table>"));
    table.filter(|line| line.starts_with("<tr data-service")).collect()
}

#[test]
fn sarif_has_a_result_for_each_weakness_at_its_line() {
    let results = sarif_results(&audit(4));
    let location = |index: usize| &results[index]["locations"][0]["physicalLocation"];
    assert_eq!(*location(0), json!({"artifactLocation": {"uri": "my%20apps/web.yaml"}, "region": {"startLine": 12}}));
    assert_eq!(*location(1), json!({"artifactLocation": {"uri": "file:///c.yaml"}, "region": {"startLine": 1}}));
    assert_eq!([&results[0]["level"], &results[1]["level"]], ["error", "warning"]);
    assert_eq!(
        results[0]["message"]["text"],
        "web has one replica. It goes down.\nFix: Run 2 replicas.\nReproduce: ekssim run node-failure"
    );
    assert_eq!(StudyResult::default().to_sarif(), None);
}

#[test]
fn sarif_fingerprint_survives_a_moved_line_and_other_figures() {
    let mut changed = audit(4);
    changed.weaknesses[0].source = Some("web.yaml:40".to_owned());
    changed.weaknesses[0].effect = "It is down for 9m".to_owned();
    let [before, after] = [audit(4), changed].map(|audit| sarif_results(&audit));
    assert_eq!(before[0]["partialFingerprints"], after[0]["partialFingerprints"]);
    assert_ne!(before[0]["partialFingerprints"], before[1]["partialFingerprints"]);
}

#[test]
fn sarif_suppresses_an_accepted_weakness_and_locates_one_without_a_source() {
    let mut audit = audit(4);
    (audit.weaknesses[1].accepted, audit.weaknesses[1].source) = (Some("see [this](x) {0}".to_owned()), None);
    let results = sarif_results(&audit);
    assert_eq!(results[0]["suppressions"], json!([]));
    assert_eq!(results[1]["suppressions"][0]["justification"], "see [this](x) {0}");
    assert!(results[1]["message"]["text"].as_str().unwrap().ends_with("Accepted: see [this] (x) {{0}}"));
    assert_eq!(results[1]["locations"][0]["physicalLocation"]["artifactLocation"]["uri"], "unknown-file");
}

#[test]
fn audit_directory_has_the_sarif_log_and_can_be_replaced() {
    let directory = tempfile::tempdir().unwrap();
    let (out, result) = (directory.path().join("out"), result_of(&audit(4)));
    result.write_with_result(&result.to_json(), &out, WriteOptions::default()).unwrap();
    assert_eq!(std::fs::read_to_string(out.join("results.sarif")).ok(), result.to_sarif());
    let empty = StudyResult::default();
    empty.write_with_result(&empty.to_json(), &out, WriteOptions::default()).unwrap();
    assert!(!out.join("results.sarif").exists());
}

#[test]
fn matrix_lists_findings_first_and_stays_small_with_1000_services() {
    let page = result_of(&audit(1000)).to_html();
    let rows = matrix_rows(&page);
    assert_eq!(rows.len(), 1000);
    assert!(
        rows[0].contains("s999") && rows[0].contains("<td></td><td class=\"decides\"><a href=\"#finding-0\">5m40s")
    );
    assert!(rows[1].contains("s998") && rows[1].contains("<td></td><td></td><td class=\"listed\">"));
    assert!(rows[2].contains(">s0<") && rows[2].contains("<td class=\"within-limit\">45"));
    assert!(page.contains(">any rollout<") && page.contains(">zone outage + no new nodes<"));
    assert!(page.len() < 250_000, "{} bytes", page.len());
}

#[test]
fn opening_matrix_accounts_for_every_service_in_a_few_rows() {
    let mut audit = audit(140);
    let first = audit.findings[0].clone();
    let like = |service: &AuditedService| AuditFinding { service: service.name.clone(), ..first.clone() };
    audit.findings = audit.services.iter().take(31).map(like).collect();
    audit.services[30].is_public = true;
    let page = result_of(&audit).to_html();
    let rows = Vec::from_iter(page.lines().filter_map(|line| line.split_once("data-services=\"")?.1.split_once('"')));
    assert_eq!(Vec::from_iter(rows.iter().map(|(count, _)| *count)), ["1", "1", "1", "1", "1", "26", "109"]);
    assert!(rows[0].1.contains(">s30<"), "the public service comes first: {rows:?}");
    assert_eq!(rows.iter().filter(|(_, row)| row.contains("class=\"missed\"")).count(), 6);
}

#[test]
fn matrix_has_a_row_for_a_blocking_workload_without_a_limit() {
    let mut audit = audit(4);
    (audit.findings[0].service, audit.findings[0].harm) = ("batch".to_owned(), Harm::BlockedOperation);
    let page = result_of(&audit).to_html();
    let first = matrix_rows(&page)[0];
    assert!(first.contains(">batch<") && first.contains(">blocks<"), "{first}");
}

#[test]
fn audit_page_shows_markup_as_text_and_skips_a_damaged_replay() {
    let mut audit = audit(4);
    let markup = || "\"><img src=x>".to_owned();
    (audit.services[0].name, audit.incidents[0].title, audit.not_covered[0]) = (markup(), markup(), markup());
    let (weakness, finding) = (&mut audit.weaknesses[0], &mut audit.findings[0]);
    (weakness.title, weakness.fix, weakness.accepted) = (markup(), markup(), Some(markup()));
    (finding.explanation, finding.command, finding.incidents) = (markup(), markup(), vec![markup()]);
    weakness.replay = Some(json!({"replay": 1}));
    let page = result_of(&audit).to_html();
    assert!(page.contains("&lt;img") && !page.contains("<img"));
    assert!(!page.contains("id=\"replay\""));
}
