//! Warnings about the input appear next to the verdict in every format.

use crate::studies::{Combination, Observer, StudyDefinition, Sweep};
use crate::tests::support::data;
use crate::{RunOptions, Simulation, StoppingRule, study_model};
use reports::Style;
use sim_eks::Model;
use sim_eks::plan::{Note, NoteKind};

const STYLE: Style = Style { colour: false, width: 500 };

/// Returns a model in which `zone` fails in a cluster with one NAT gateway. Each entry of `warnings` is a field name
/// and a message, and is attached to the model as an input warning.
fn model_with_warnings(zone: &str, warnings: &[(&str, &str)]) -> Model {
    let scenario = Simulation::new(data("causes/nat.toml")).set(format!("faults.0.zone={zone}"));
    let mut model = scenario.load().expect("a valid scenario");
    let note = |(field, text): &(&str, &str)| Note {
        kind: NoteKind::Warning,
        place: "web.yaml:3".to_owned(),
        field: (*field).to_owned(),
        text: (*text).to_owned(),
    };
    model.notes = warnings.iter().map(note).collect();
    model
}

fn single_run_options() -> RunOptions<'static> {
    RunOptions { runs: StoppingRule::Exactly(1), ..RunOptions::default() }
}

#[test]
fn warnings_after_a_met_verdict_are_grouped_and_counted() {
    let warnings =
        [("a", "ignored"), ("b", "ignored"), ("c", "third"), ("d", "fourth"), ("workloads", "none was read")];
    let report = study_model(model_with_warnings("b", &warnings), &single_run_options()).expect("a run");
    let text = report.to_text(STYLE);
    let is_other = |line: &&str| ["but: ", "stages: ", "down: "].iter().any(|label| line.starts_with(label));
    let lines: Vec<&str> = text.lines().skip(1).filter(|line| !is_other(line)).take(6).collect();
    assert!(lines[0].starts_with("MET: ") && lines[0].contains("for example pods only"), "{text}");
    let expected =
        ["workloads: none was read", "a and 1 other: ignored", "c: third"].map(|text| format!("Warning: {text}"));
    assert!(lines[1].starts_with("why: "), "{text}");
    assert_eq!(lines[2..5], expected);
    assert!(lines[5].starts_with("Warning: 1 more warning"), "{text}");
    let result = report.answer();
    let page = report.to_html();
    let opening =
        page.split("<section id=\"verdict\"").nth(1).and_then(|it| it.split("</section>").next()).expect("the answer");
    assert!(opening.to_lowercase().contains("<p class=\"caveat\">a and 1 other: ignored"), "{opening}");
    for format in [result.to_markdown(), result.to_junit(), result.to_json()] {
        assert!(format.contains("Warning: a and 1 other: ignored"), "{format}");
    }
    assert_eq!(result.named["warnings"].as_array().map(Vec::len), Some(warnings.len()));
}

#[test]
fn diagnosis_that_relies_on_an_assumed_nat_gateway_gets_a_caveat() {
    let report =
        study_model(model_with_warnings("a", &[("network.nat", "assumed")]), &single_run_options()).expect("a run");
    let text = report.to_text(STYLE);
    assert!(text.contains("why: if the NAT gateways are as assumed (no file describes them), "), "{text}");
}

#[test]
fn sweep_prints_each_warning_of_its_configurations_once() {
    let combination = |name: &str, warnings: &[(&str, &str)]| Combination {
        name: name.into(),
        settings: vec![("x".into(), name.into())],
        model: model_with_warnings("b", warnings).into(),
    };
    let first = combination("1", &[("a", "0/6 nodes fit")]);
    let second = combination("2", &[("a", "0/7 nodes fit"), ("b", "too small")]);
    let sweep = Sweep { title: "Two".into(), combinations: vec![first, second], measures: Vec::new() };
    let text = sweep.answer(&single_run_options(), Observer::NONE).expect("a study").to_text(STYLE);
    let warnings: Vec<&str> = text.lines().filter(|line| line.starts_with("Warning: ")).collect();
    assert_eq!(warnings, ["Warning: a: 0/6 nodes fit", "Warning: in 1 of 2 configurations, b: too small"]);
}
