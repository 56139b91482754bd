//! The audit section of the HTML report: the matrix of services and incidents, and the weaknesses with their findings,
//! fixes and replays.

mod matrix;
mod overview;

use super::{render_template, replay};
use crate::results::audit::{AuditData, AuditFinding, Harm, Weakness};
use crate::results::numbers::{format_chance, show};
use crate::results::text::harmless;
use serde::Serialize;
use serde_json::json;
use sim_study::{Unit, VerdictStatus};
use std::collections::BTreeMap;

#[derive(Serialize)]
struct AuditSection {
    script: &'static str,
    matrix: matrix::Matrix,
    /// The weaknesses of each cause, the most harmful first.
    causes: Vec<Vec<WeaknessEntry>>,
    /// The HTML of the replay player, which the page's script moves into the weakness that is open.
    replay: String,
}

#[derive(Serialize)]
struct WeaknessEntry {
    number: usize,
    cause: String,
    name: String,
    title: String,
    effect: String,
    source: Option<String>,
    fix: String,
    command: String,
    decides: bool,
    accepted: Option<String>,
    /// The index of the weakness's replay among the player's runs.
    run: Option<usize>,
    findings: Vec<FindingEntry>,
}

#[derive(Serialize)]
struct FindingEntry {
    /// The index in [`AuditData::findings_by_cause`], by which the matrix links to the finding.
    index: usize,
    service: String,
    incidents: String,
    harm: String,
    chance: String,
    explanation: String,
    command: String,
}

/// Returns the HTML of the opening picture, and that of the evidence.
pub(super) fn render_audit(audit: &AuditData, verdict: Option<VerdictStatus>) -> (String, String) {
    let titles: BTreeMap<&str, &str> =
        audit.incidents.iter().map(|incident| (incident.name.as_str(), incident.title.as_str())).collect();
    let mut findings: BTreeMap<&str, Vec<FindingEntry>> = BTreeMap::new();
    for (index, finding) in audit.findings_by_cause().enumerate() {
        findings.entry(&finding.weakness).or_default().push(finding_entry(index, finding, &titles));
    }
    let (mut causes, mut runs) = (Vec::<Vec<WeaknessEntry>>::new(), Vec::new());
    for (weakness, number) in audit.weaknesses.iter().zip(1..) {
        let findings = findings.remove(weakness.name.as_str()).unwrap_or_default();
        let service = findings.first().map(|finding| finding.service.as_str());
        let run = weakness.replay.as_ref().and_then(|stored| replay::stored_run(stored, service));
        let entry = weakness_entry(weakness, number, run.is_some().then_some(runs.len()), findings);
        match causes.iter_mut().find(|it| (&it[0].cause, it[0].decides) == (&entry.cause, entry.decides)) {
            Some(entries) => entries.push(entry),
            None => causes.push(vec![entry]),
        }
        runs.extend(run);
    }
    let matrix = matrix::build_matrix(audit);
    let picture = json!({
        "style": include_str!("../../../templates/audit/style.css"),
        "overview": overview::build_overview(&matrix),
        "verdict": verdict,
        "cause": causes.iter().find(|weaknesses| weaknesses[0].decides),
    });
    let picture = render_template("overview.html", include_str!("../../../templates/audit/overview.html"), &picture);
    let section = AuditSection {
        script: include_str!("../../../templates/audit/script.js"),
        matrix,
        causes,
        replay: replay::render_player(&runs),
    };
    (picture, render_template("section.html", include_str!("../../../templates/audit/section.html"), &section))
}

fn weakness_entry(
    weakness: &Weakness,
    number: usize,
    run: Option<usize>,
    findings: Vec<FindingEntry>,
) -> WeaknessEntry {
    WeaknessEntry {
        number,
        cause: harmless(&weakness.cause),
        name: harmless(&weakness.name),
        title: harmless(&weakness.title),
        effect: harmless(&weakness.effect),
        source: weakness.source.as_deref().map(harmless),
        fix: harmless(&weakness.fix),
        command: harmless(&weakness.command),
        decides: weakness.decides,
        accepted: weakness.accepted.as_deref().map(harmless),
        run,
        findings,
    }
}

fn finding_entry(index: usize, finding: &AuditFinding, titles: &BTreeMap<&str, &str>) -> FindingEntry {
    let title = |name: &String| titles.get(name.as_str()).map_or_else(|| name.replace('-', " "), |it| (*it).to_owned());
    let downtime = show(Unit::Seconds, finding.downtime_s);
    FindingEntry {
        index,
        service: harmless(&finding.service),
        incidents: harmless(&finding.incidents.iter().map(title).collect::<Vec<_>>().join(" + ")),
        harm: match finding.harm {
            Harm::Outage if finding.is_unfinished => format!("still down after {downtime}"),
            Harm::Outage => format!("down for {downtime}"),
            harm => harm.words().1.to_owned(),
        },
        chance: format_chance(finding.chance),
        explanation: harmless(&finding.explanation),
        command: harmless(&finding.command),
    }
}
