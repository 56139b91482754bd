//! Tests that the timeline of a zone outage in `docs/model/overview.md` shows the times of the run that the page names.

use crate::support::TestDir;
use serde_json::Value;

const PAGE: &str = include_str!("../../docs/model/overview.md");
const PICTURE: &str = include_str!("../../docs/model/pictures/zone-outage-timeline.svg");
const COMMAND: &str =
    "run zone-outage --set faults.0.zone=a --traffic service-1=20/s --replications 1 --sensitivity off";

/// Returns the value of the attribute `name` in `element`.
fn attribute<'a>(element: &'a str, name: &str) -> &'a str {
    let value = element.split(&format!(" {name}=\"")).nth(1).and_then(|rest| rest.split('"').next());
    value.unwrap_or_else(|| panic!("no attribute {name} in {element}"))
}

/// Returns the time, in nanoseconds, of the event that `reference` names. For example, `node/tainted 0 last` is the
/// last occurrence of the first event whose kind is `node/tainted`.
fn time_of(timeline: &[Value], reference: &str) -> u64 {
    let words: Vec<&str> = reference.split(' ').collect();
    let (kind, index, occurrence) = (words[0], words[1].parse::<usize>().expect("an index"), words[2]);
    let event = timeline.iter().filter(|event| event["kind"] == kind).nth(index);
    event.and_then(|event| event[occurrence].as_u64()).unwrap_or_else(|| panic!("the run has no event {reference}"))
}

/// Returns the time from the start of the outage to the event that `reference` names, rounded to seconds.
fn seconds_until(timeline: &[Value], reference: &str) -> u64 {
    (time_of(timeline, reference) - time_of(timeline, "zone/dark 0 first") + 500_000_000) / 1_000_000_000
}

fn minutes_and_seconds(seconds: u64) -> String {
    format!("{}:{:02}", seconds / 60, seconds % 60)
}

#[test]
#[ignore = "slow"]
fn overview_timeline_shows_the_times_of_a_real_run() {
    assert!(PAGE.contains(&format!("ekssim {COMMAND}")), "the page does not name the command");
    let dir = TestDir::new().with_pages();
    let (code, _, err) = dir.run(&format!("{COMMAND} --out out"));
    assert_eq!(code, 0, "{err}");
    let record: Value = serde_json::from_str(&dir.read("out/record.json")).expect("JSON");
    let timeline = record["records"][0]["timeline"].as_array().expect("a timeline");

    // Each bar is on one line, and its label is on the next. One unit of `x` is one second.
    let lines: Vec<&str> = PICTURE.lines().collect();
    let mut bars = 0;
    let mut problems = Vec::new();
    for pair in lines.windows(2).filter(|pair| pair[0].contains(" data-from=\"")) {
        let (bar, label) = (pair[0], pair[1]);
        let from = seconds_until(timeline, attribute(bar, "data-from"));
        let to = seconds_until(timeline, attribute(bar, "data-to"));
        let position = format!(" x=\"{from}\" width=\"{}\"", to.saturating_sub(from));
        let times = format!(">{} to {}<", minutes_and_seconds(from), minutes_and_seconds(to));
        if !bar.contains(&position) || !label.contains(&times) {
            problems.push(format!("{bar}\n{label}\n    expected{position} and {times}"));
        }
        bars += 1;
    }
    assert_eq!(bars, 11);
    assert!(problems.is_empty(), "zone-outage-timeline.svg is out of date:\n{}", problems.join("\n"));
}
