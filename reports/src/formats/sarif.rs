//! Renders an audit as SARIF 2.1.0, with one result for each weakness. GitHub code scanning shows each result at the
//! source line that it refers to.

use crate::results::StudyResult;
use crate::results::audit::{AuditData, Weakness};
use crate::results::study_result::label::Label;
use crate::results::text::harmless;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const SCHEMA_URI: &str = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json";
/// The location of a weakness that is in no input file. GitHub rejects a log that has a result without a location.
const UNKNOWN_FILE: &str = "unknown-file";
/// The name of standard input in a source position.
const STANDARD_INPUT: &str = "stdin";

impl StudyResult {
    /// Renders the weaknesses of an audit as a SARIF 2.1.0 log. Returns `None` if the result is not an audit's.
    pub fn to_sarif(&self) -> Option<String> {
        let audit = AuditData::of(self)?;
        let is_listed = |weakness: &&Weakness| !audit.omits_accepted || weakness.accepted.is_none();
        let weaknesses: Vec<&Weakness> = audit.weaknesses.iter().filter(is_listed).collect();
        let shares_line =
            |one: &Weakness| audit.weaknesses.iter().filter(|it| it.source == one.source).nth(1).is_some();
        let causes: BTreeSet<&str> = weaknesses.iter().map(|weakness| weakness.cause.as_str()).collect();
        let gaps = audit.not_covered.iter().map(|gap| format!("Not covered: {gap}."));
        let sentences =
            self.sentences.iter().filter(|it| !audit.omits_accepted || Label::of(it) != Some(Label::Accepted));
        let notifications: Vec<Value> = (sentences.map(|sentence| sentence.told()).chain(gaps))
            .map(|text| json!({"level": "note", "message": message(&[text])}))
            .collect();
        let log = json!({
            "$schema": SCHEMA_URI,
            "version": "2.1.0",
            "runs": [{
                "tool": {"driver": {
                    "name": "ekssim",
                    "version": self.program.trim_start_matches("ekssim "),
                    "rules": causes.into_iter().map(rule).collect::<Vec<_>>(),
                }},
                "invocations": [{
                    "commandLine": self.command,
                    "executionSuccessful": true,
                    "toolExecutionNotifications": notifications,
                }],
                "results": weaknesses.iter().map(|it| result(it, shares_line(it))).collect::<Vec<_>>(),
            }],
        });
        Some(format!("{log:#}\n"))
    }
}

fn rule(cause: &str) -> Value {
    let title = format!("Availability weakness: {}", cause.replace('-', " "));
    let help = "A simulated incident harms a service because of this weakness. \
                The message has the fix, and the command that reproduces the incident.";
    json!({
        "id": cause,
        "shortDescription": message(&[title]),
        "fullDescription": {"text": help},
        "help": {"text": help},
        "properties": {"tags": ["reliability"]},
    })
}

/// `shares_line` tells whether another weakness has the same source, as all do in a file of one line.
fn result(weakness: &Weakness, shares_line: bool) -> Value {
    let mut lines = vec![
        format!("{}. {}.", weakness.title, weakness.effect),
        format!("Fix: {}.", weakness.fix),
        format!("Reproduce: {}", weakness.command),
    ];
    lines.extend(weakness.accepted.iter().map(|reason| format!("Accepted: {reason}")));
    let suppressions: Vec<Value> = (weakness.accepted.iter())
        .map(|reason| json!({"kind": "external", "status": "accepted", "justification": harmless(reason)}))
        .collect();
    let (file, line) = split_source(weakness.source.as_deref().unwrap_or(UNKNOWN_FILE));
    let mut fingerprints = json!({"weakness/v1": weakness.name});
    // GitHub identifies a result only by a hash of its source line, which it must be able to read.
    if line.is_none() || shares_line || file == STANDARD_INPUT {
        fingerprints["primaryLocationLineHash"] = json!(weakness.name);
    }
    json!({
        "ruleId": weakness.cause,
        "level": if weakness.decides { "error" } else { "warning" },
        "message": message(&lines),
        "locations": [{"physicalLocation": {
            "artifactLocation": {"uri": file_uri(file)},
            "region": {"startLine": line.unwrap_or(1)},
        }}],
        "partialFingerprints": fingerprints,
        "suppressions": suppressions,
        "properties": {"weakness": weakness.name, "command": weakness.command},
    })
}

/// Returns a message in which nothing is read as a placeholder (section 3.11.5 of the standard) or a link (3.11.6).
fn message(lines: &[String]) -> Value {
    let lines: Vec<String> = lines.iter().map(|line| harmless(line)).collect();
    json!({"text": lines.join("\n").replace('{', "{{").replace('}', "}}").replace("](", "] (")})
}

/// Splits `FILE:LINE` or `FILE`.
fn split_source(source: &str) -> (&str, Option<u32>) {
    match source.rsplit_once(':').map(|(file, line)| (file, line.parse::<u32>())) {
        Some((file, Ok(line))) => (file, Some(line).filter(|line| *line > 0)),
        _ => (source, None),
    }
}

/// Converts a path to a URI reference. A relative path stays relative, and an absolute one becomes a `file:` URI.
fn file_uri(path: &str) -> String {
    let mut uri = String::from(if path.starts_with('/') { "file://" } else { "" });
    for byte in path.trim_start_matches("./").bytes() {
        if byte.is_ascii_alphanumeric() || b"/-._~".contains(&byte) {
            uri.push(char::from(byte));
        } else {
            uri.push_str(&format!("%{byte:02X}"));
        }
    }
    uri
}
