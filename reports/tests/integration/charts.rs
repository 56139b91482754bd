//! Tests of charts with edge-case data. Any output of the model must produce an image.

use reports::chart::{Band, Chart, Figure, Line, Mark, MarkKind, png, svg};
use sim_study::Unit;

fn chart(unit: Unit, log: bool, values: Vec<Option<f64>>) -> Chart {
    Chart {
        title: "kubelet".into(),
        unit,
        log,
        end_s: values.len() as f64 * 10.0,
        lines: vec![Line { label: "p99".into(), window_s: 10.0, values, band: None }],
        marks: vec![],
    }
}

fn assert_renders_to_svg(chart: Chart) -> String {
    let figure = Figure { name: "x".into(), title: "X".into(), charts: vec![chart] };
    let image = png(&figure).expect("a PNG image");
    assert_eq!(&image[1..4], b"PNG");
    let text = svg(&figure);
    assert!(!text.contains("NaN") && !text.contains("inf"), "{text}");
    assert!(text.matches("<text").count() == text.matches("</text>").count());
    text
}

/// Returns the SVG markup of a text element with exactly this content.
fn text_element(text: &str) -> String {
    format!(">\n{text}\n</text>")
}

#[test]
#[ignore = "slow"]
fn edge_case_values_still_render() {
    let edge_cases: [Vec<Option<f64>>; 8] = [
        vec![],
        vec![None; 5],
        vec![Some(0.0); 5],
        vec![Some(1.0); 5],
        vec![Some(f64::NAN), Some(f64::INFINITY), Some(-1.0), None],
        vec![Some(1e-300), Some(1e300)],
        vec![Some(0.999_999), Some(1.0)],
        vec![None, Some(3.0), None],
    ];
    for values in edge_cases {
        for unit in [Unit::Share, Unit::Seconds, Unit::Count, Unit::PerSecond, Unit::Usd] {
            for log in [false, true] {
                assert_renders_to_svg(chart(unit, log, values.clone()));
            }
        }
    }
}

#[test]
fn axes_have_round_ticks_with_units() {
    let latency = assert_renders_to_svg(chart(Unit::Seconds, true, vec![Some(0.004), Some(12.0), Some(0.03)]));
    for tick in ["10 ms", "100 ms", "1 s", "10 s"] {
        assert!(latency.contains(&text_element(tick)), "{tick}: {latency}");
    }
    let percentage = assert_renders_to_svg(chart(Unit::Share, false, vec![Some(1.0), Some(0.31)]));
    assert!(percentage.contains(&text_element("0 %")) && percentage.contains(&text_element("100 %")));
    let nearly = assert_renders_to_svg(chart(Unit::Share, false, vec![Some(1.0), Some(0.9991)]));
    assert!(nearly.contains(&text_element("100.00 %")) && nearly.contains(&text_element("99.90 %")), "{nearly}");
    let hour = assert_renders_to_svg(chart(Unit::Count, false, vec![Some(3.0); 360]));
    assert!(hour.contains(&text_element("60 min")), "{hour}");
}

#[test]
fn confidence_band_outside_0_to_100_percent_does_not_stretch_the_axis() {
    let mut availability = chart(Unit::Share, false, vec![Some(0.9), Some(0.5)]);
    availability.lines[0].band = Some(Band { low: vec![Some(0.7), Some(-0.2)], high: vec![Some(1.1), Some(1.2)] });
    let text = assert_renders_to_svg(availability);
    assert!(text.contains(&text_element("100 %")) && !text.contains(&text_element("150 %")));
}

#[test]
fn lines_have_distinct_dashes_and_labels() {
    let mut two = chart(Unit::Seconds, true, vec![Some(0.004), Some(0.005)]);
    two.lines.push(Line { label: "p50".into(), values: vec![Some(0.002); 2], ..two.lines[0].clone() });
    let text = assert_renders_to_svg(two);
    assert!(text.contains("stroke-dasharray=\"12 6\""));
    assert!(text.contains(&text_element("p50")) && text.contains(&text_element("p99")));
}

#[test]
fn many_fault_markers_with_long_labels_do_not_overlap() {
    let mut crowded = chart(Unit::Count, false, vec![Some(3.0); 100]);
    crowded.marks = (0..9)
        .map(|n| Mark {
            from_s: 100.0 + f64::from(n),
            to_s: 200.0,
            label: format!("fault {n} <of> a \"very\" long description ").repeat(6),
            kind: MarkKind::Fault,
        })
        .collect();
    let text = assert_renders_to_svg(crowded);
    assert_eq!(text.matches("\nfault 0 ").count(), 1);
    assert!(!text.contains("\nfault 8 "), "three rows at most");
    assert!(text.contains('…') && !text.contains("<of>"), "{text}");
}
