//! Tests that every output format gives the same verdict and escapes user-supplied text.

mod caveats;
mod recorded_objects;

use crate::studies::{ZONE_LOSS_SCENARIO, parse_json, zone_loss_dir};
use crate::support::TestDir;
use crate::sweeps::sweep_length;
use serde_json::Value;

/// Runs a study command, such as `sweep` or `size`, and returns its `result.json` after validating it against the
/// schema.
pub fn run_study(dir: &TestDir, line: &str) -> Value {
    let (code, out, err) = dir.run(&format!("{line} --format json"));
    assert_eq!(code, 0, "{line}: {err}");
    parse_and_validate_result(&out)
}

pub fn parse_and_validate_result(text: &str) -> Value {
    let (result, schema) = (parse_json(text), parse_json(reports::RESULT_SCHEMA));
    assert_keys_match_schema(&result, &schema, &schema);
    result
}

/// Asserts that `schema` declares every key of `value`, and that `value` has every required key. Nested values are
/// checked too. `root` is the whole schema, which is needed to resolve `$ref`.
fn assert_keys_match_schema(value: &Value, schema: &Value, root: &Value) {
    let schema = schema["$ref"].as_str().map_or(schema, |to| root.pointer(&to[1..]).expect("a definition"));
    value.as_array().into_iter().flatten().for_each(|item| assert_keys_match_schema(item, &schema["items"], root));
    let (Some(object), Some(known)) = (value.as_object(), schema["properties"].as_object()) else { return };
    for (key, value) in object {
        assert_keys_match_schema(value, known.get(key).unwrap_or_else(|| panic!("the schema lacks {key}")), root);
    }
    for key in schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        assert!(object.contains_key(key), "{key} is missing in {value}");
    }
}

#[test]
#[ignore = "slow"]
fn missed_verdict_and_its_cause_appear_in_every_format() {
    let dir = zone_loss_dir().with_pages();
    dir.run("run hand.toml --set service_limits=false --replications 2 --out out");
    let result = dir.read("out/result.json");
    assert!(parse_and_validate_result(&result)["verdict"] == "missed" && result.len() < 22_000, "{result}");
    for (format, verdict) in [
        ("markdown", r"| workload.recovery \<= 10m | missed | ✗ never |"),
        ("csv", "objective,workload.recovery <= 10m,result,workload.recovery,,,,seconds,<= 10m,missed,"),
        ("junit", r#"<failure type="missed" message="never, target &lt;= 10m">"#),
    ] {
        let (code, out, _) = dir.run(&format!("report out --format {format}"));
        assert!(code == 99 && out.contains(verdict) && out.contains("capacity"), "{out}");
    }
    let page = dir.read("out/report.html");
    let [verdict, why, rest] =
        ["<span class=\"word\">MISSED", "<dt>Why", "<section id=\"cases\""].map(|text| page.find(text));
    assert!(verdict.is_some() && verdict < why && why < rest);
}

#[test]
#[ignore = "slow"]
fn stored_study_renders_again_with_escaped_names() {
    let dir = TestDir::new().with_pages();
    dir.write(
        "hand.toml",
        &ZONE_LOSS_SCENARIO.replace("A zone is lost, and", r"=1+1 | <script>*a*</script> \u001b[31m"),
    );
    dir.run("sweep hand.toml nodes=8,9 --replications 2 --out out");
    dir.run("report out --out again");
    for file in ["result.json", "report.html", "summary.txt", "plots/picture-1.svg"] {
        assert_eq!(dir.read(&format!("again/{file}")), dir.read(&format!("out/{file}")), "{file}");
    }
    // The frame has one script, and the selectors of a sweep another.
    let page = dir.read("out/report.html");
    assert_eq!(page.matches("<script>").count(), 2);
    assert!(!page.contains("<script>*a*"));
    for (format, text) in [("markdown", r"\| \<script\>\*a\*"), ("csv", "\n'=1+1"), ("junit", "&lt;script&gt;")] {
        let out = dir.run(&format!("report out --format {format}")).1;
        assert!(out.contains(text) && !out.contains('\u{1b}'), "{out}");
    }
}

#[test]
#[ignore = "slow"]
fn mutated_result_json_is_rejected_or_rendered_without_a_panic() {
    let original_json =
        run_study(&zone_loss_dir(), "sweep hand.toml nodes=8,9 cluster.version=1.34,1.35 --replications 2");
    let original = reports::StudyResult::from_json(&original_json.to_string()).expect("valid result JSON");
    let mut pointers = vec![String::new()];
    let mut rendered = 0;
    while let Some(pointer) = pointers.pop() {
        let value = original_json.pointer(&pointer).expect("the JSON pointer is valid");
        pointers.extend(value.as_object().into_iter().flatten().map(|(key, _)| format!("{pointer}/{key}")));
        pointers.extend((0..value.as_array().map_or(0, Vec::len).min(2)).map(|at| format!("{pointer}/{at}")));
        for other in ["null", "[]", "-1e308", "\"\"", "0", "1e14"].into_iter().take(sweep_length(3, usize::MAX)) {
            let mut changed = original_json.clone();
            *changed.pointer_mut(&pointer).expect("the JSON pointer is valid") = parse_json(other);
            let Ok(result) = reports::StudyResult::from_json(&changed.to_string()) else { continue };
            let text = result.to_text(reports::Style { colour: false, width: 60 });
            drop((text, result.to_html(), result.to_csv(), result.to_markdown(), result.changes_since(&original)));
            rendered += 1;
        }
    }
    assert!(rendered > 100, "{rendered}");
}

#[test]
fn no_page_leaves_out_only_the_page_and_the_charts_which_report_can_draw_later() {
    let dir = zone_loss_dir().with_pages();
    let has = |file: &str| dir.path().join(file).exists();
    for (command, stored) in [("run hand.toml", "out/record.json"), ("sweep hand.toml nodes=8..10", "out/result.json")]
    {
        let command = format!("{command} --replications 1 --brief --out out");
        dir.run(&command);
        let (data, page) = (dir.read(stored), dir.read("out/report.html"));
        let (_, answer, _) = dir.run(&format!("{command} --no-page"));
        assert!(dir.read(stored) == data, "{command}");
        assert!(!has("out/report.html"), "the earlier page would be stale");
        assert_eq!(std::fs::read_dir(dir.path().join("out/plots")).expect("a directory").count(), 0);
        assert!(answer.contains("Report  out/summary.txt"), "{answer}");
        dir.run("report out");
        assert!(dir.read("out/report.html") == page, "{command}");
    }
}
