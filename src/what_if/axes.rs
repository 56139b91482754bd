//! The axes of a sweep: a `--set` path and its values, written as `PATH=A..B[:STEP]` or `PATH=a,b,c`.

use crate::SimulationError;
use crate::studies::{Combination, Completeness, Source, Sweep};
use sim_eks::plan::WorkloadCall;
use sim_eks::quantity::{parse_duration, show_duration};
use sim_kernel::SimDuration;
use std::sync::Arc;

/// One dimension of a sweep: a `--set` path and the values to try for it.
#[derive(Clone, Debug, PartialEq)]
pub struct Axis {
    /// The path, as for `--set`.
    pub path: String,
    /// The values, in order.
    pub values: Vec<String>,
}

/// The maximum number of values on one axis.
const VALUES_MAX: usize = 200;
/// The maximum number of combinations of values over all axes.
const COMBINATIONS_MAX: usize = 1_000;

impl Axis {
    /// Parses a `PATH=VALUES` argument.
    ///
    /// # Errors
    /// If the argument is malformed. The message states the expected syntax.
    pub fn parse(text: &str) -> Result<Axis, SimulationError> {
        let invalid = |reason: String| SimulationError::Question(format!("{text}: {reason}"));
        let expected = "expected PATH=A..B, PATH=A..B:STEP or PATH=a,b,c, such as nodes=6..12";
        let (path, values) = text.split_once('=').ok_or_else(|| invalid(expected.to_owned()))?;
        let (path, values) = (path.trim(), values.trim());
        if path.is_empty() || values.is_empty() {
            return Err(invalid(expected.to_owned()));
        }
        let values = parse_values(values).map_err(invalid)?;
        Ok(Axis { path: path.to_owned(), values })
    }

    /// Parses the values of the command-line option `option`, which is a shorthand for the `--set` path `path`. For
    /// example, `--nodes 6..12` is the axis `nodes=6..12`.
    pub fn parse_option(option: &str, path: &str, text: &str) -> Result<Axis, SimulationError> {
        let values =
            parse_values(text).map_err(|reason| SimulationError::Question(format!("{option} {text}: {reason}")))?;
        Ok(Axis { path: path.to_owned(), values })
    }
}

/// Expands a range, or splits a list at the commas outside brackets and quotes.
fn parse_values(text: &str) -> Result<Vec<String>, String> {
    let values = match text.split_once("..") {
        Some((from, rest)) if !text.contains([',', '"', '{', '[', '(']) => expand_range(from, rest)?,
        _ => split_list(text),
    };
    if values.len() > VALUES_MAX {
        return Err(format!("expected at most {VALUES_MAX} values"));
    }
    if values.iter().any(String::is_empty) {
        return Err("a value is empty".to_owned());
    }
    match values.iter().enumerate().find(|(at, value)| values[..*at].contains(value)) {
        Some((_, duplicate)) => Err(format!("the value {duplicate} appears twice")),
        None => Ok(values),
    }
}

fn split_list(text: &str) -> Vec<String> {
    let (mut values, mut depth, mut is_quoted) = (vec![String::new()], 0, false);
    for c in text.chars() {
        match c {
            '"' => is_quoted = !is_quoted,
            '[' | '{' | '(' if !is_quoted => depth += 1,
            ']' | '}' | ')' if !is_quoted => depth -= 1,
            _ => {}
        }
        match c {
            ',' if depth <= 0 && !is_quoted => values.push(String::new()),
            c => values.last_mut().expect("the list starts with one value").push(c),
        }
    }
    values.iter().map(|value| value.trim().to_owned()).collect()
}

/// Expands an inclusive range such as `6..12`, `10s..60s:10s` or `0.5..2:0.5`.
fn expand_range(from: &str, rest: &str) -> Result<Vec<String>, String> {
    let (to, step) = rest.split_once(':').unwrap_or((rest, "1"));
    expand_numeric_range(from, to, step)
        .or_else(|problem| expand_duration_range([from, to, step]).unwrap_or(Err(problem)))
}

/// Expands a range of durations such as `30s..5m:30s`. Returns `None` unless all three parts are durations.
fn expand_duration_range(parts: [&str; 3]) -> Option<Result<Vec<String>, String>> {
    let [from, to, step] = parts.map(|part| Some(parse_duration(part.trim()).ok()?.as_nanos().to_string()));
    let format_nanos = |nanos: String| show_duration(SimDuration::from_nanos(nanos.parse().expect("a whole number")));
    Some(expand_numeric_range(&from?, &to?, &step?).map(|all| all.into_iter().map(format_nanos).collect()))
}

/// Expands a range whose start, end and step have the same unit or no unit.
fn expand_numeric_range(from: &str, to: &str, step: &str) -> Result<Vec<String>, String> {
    let parts = [from, to, step].map(parse_quantity);
    let [Some((from, a)), Some((to, b)), Some((step, c))] = parts else {
        return Err("expected a range of numbers, such as 6..12 or 10s..60s:10s".to_owned());
    };
    let units = [a, b, c].into_iter().filter(|unit| !unit.is_empty()).collect::<Vec<_>>();
    let unit = units.first().copied().unwrap_or_default();
    if units.iter().any(|other| *other != unit) {
        return Err(format!(
            "the range mixes units. Use {unit} throughout, or add a step to a range of durations, as in 30s..5m:30s"
        ));
    }
    if step.mantissa <= 0 || to.mantissa < from.mantissa {
        return Err("expected an ascending range with a step greater than 0".to_owned());
    }
    let decimals = from.decimal_places.max(to.decimal_places).max(step.decimal_places);
    let [from, to, step] = [from, to, step].map(|number| number.mantissa_with_places(decimals));
    let [Some(from), Some(to), Some(step)] = [from, to, step] else {
        return Err("a number is too large".to_owned());
    };
    if (to - from) / step >= VALUES_MAX as i64 {
        return Err(format!("expected at most {VALUES_MAX} values. Use a larger step"));
    }
    let values = (0..=(to - from) / step).map(|at| from + at * step);
    Ok(values.map(|value| format!("{}{unit}", format_decimal(value, decimals))).collect())
}

/// A fixed-point number, which avoids rounding errors when stepping from 0.1 to 0.3.
#[derive(Clone, Copy)]
struct Decimal {
    mantissa: i64,
    decimal_places: u32,
}

impl Decimal {
    /// Returns the number multiplied by 10 to the power of `decimals`, or `None` if the product is too large.
    fn mantissa_with_places(self, decimals: u32) -> Option<i64> {
        self.mantissa
            .checked_mul(10_i64.checked_pow(decimals - self.decimal_places)?)
            .filter(|scaled| scaled.abs() < 1 << 60)
    }
}

/// Parses a number and its unit.
fn parse_quantity(text: &str) -> Option<(Decimal, &str)> {
    let text = text.trim();
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(end);
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let scaled = format!("{whole}{fraction}").parse().ok()?;
    let is_unit = unit.chars().all(|c| c.is_alphabetic() || c == '%' || c == '/');
    (is_unit && fraction.len() <= 9)
        .then_some((Decimal { mantissa: scaled, decimal_places: fraction.len() as u32 }, unit))
}

fn format_decimal(value: i64, decimals: u32) -> String {
    if decimals == 0 {
        return value.to_string();
    }
    let scale = 10_i64.pow(decimals);
    let fraction = format!("{:0width$}", value % scale, width = decimals as usize);
    let fraction = fraction.trim_end_matches('0');
    if fraction.is_empty() { (value / scale).to_string() } else { format!("{}.{fraction}", value / scale) }
}

/// Returns the Cartesian product of the axes. The last axis changes fastest.
pub fn combinations(axes: &[Axis]) -> Result<Vec<Vec<(String, String)>>, SimulationError> {
    if let Some(at) = (0..axes.len()).find(|at| axes[..*at].iter().any(|other| other.path == axes[*at].path)) {
        return Err(SimulationError::Question(format!("{}: specified more than once", axes[at].path)));
    }
    let count = axes.iter().fold(1_usize, |count, axis| count.saturating_mul(axis.values.len()));
    if count > COMBINATIONS_MAX {
        return Err(SimulationError::Question(format!(
            "expected at most {COMBINATIONS_MAX} combinations, found {count}"
        )));
    }
    Ok(axes.iter().fold(vec![Vec::new()], |prefixes, axis| {
        let extend_combination = |prefix: &Vec<(String, String)>| {
            let settings = axis.values.iter().map(|value| (axis.path.clone(), value.clone()));
            settings.map(|set| prefix.iter().cloned().chain([set]).collect()).collect::<Vec<_>>()
        };
        prefixes.iter().flat_map(extend_combination).collect()
    }))
}

/// Formats settings in `--set` syntax.
fn format_overrides(settings: &[(String, String)]) -> Vec<String> {
    settings.iter().map(|(path, value)| format!("{path}={value}")).collect()
}

/// Returns the sweep over `axes`, each a `PATH=VALUES`.
///
/// # Errors
/// If an axis or the input is invalid.
pub fn sweep(
    source: Source<'_>,
    scenario: &str,
    axes: &[String],
    metrics: &[String],
) -> Result<Sweep, SimulationError> {
    let axes = axes.iter().map(|path| Axis::parse(path)).collect::<Result<Vec<_>, _>>()?;
    let all = combinations(&axes)?;
    let sets =
        super::with_equal_durations(source, scenario, &Vec::from_iter(all.iter().map(|it| format_overrides(it))))?;
    let (source, mut cases) = (Source { sets: &sets, ..source }, Vec::new());
    // The input may be valid only with a value of an axis.
    let today = source.model_variation(scenario, &[]).ok().map(|model| (Completeness::of(&source, &model), model));
    for settings in all {
        let sets = format_overrides(&settings);
        let mut model = source.model_variation(scenario, &sets)?;
        let doubt = today.as_ref().and_then(|(completeness, today)| completeness.doubt_of_unread_pods(today, &model));
        model.objects.defects.extend(doubt);
        cases.push(Combination { name: sets.join(" "), settings, model: Arc::new(model) });
    }
    check_same_objective_metrics(cases.iter())?;
    let last = &cases.last().expect("every axis has a value").model;
    // A sweep over a client's settings shows how much of its load is served.
    let swept_clients = last.workloads.iter().filter(|client| client.does != WorkloadCall::Watch);
    let swept_clients = swept_clients.filter(|_| axes.iter().any(|axis| axis.path.starts_with("clients")));
    let rates =
        swept_clients.take(1).flat_map(|client| ["offered", "rate"].map(|it| format!("client.{}.{it}", client.name)));
    let measures = metrics.iter().cloned().chain(rates.filter(|it| !metrics.contains(it))).collect();
    Ok(Sweep { title: last.title.clone(), measures, combinations: cases })
}

/// Rejects a sweep unless the objectives of all its combinations use the same metrics. The result table has one set of
/// metric columns for all combinations.
fn check_same_objective_metrics<'c>(mut all: impl Iterator<Item = &'c Combination>) -> Result<(), SimulationError> {
    let metrics =
        |combination: &'c Combination| combination.model.objectives.iter().map(|objective| &objective.measure);
    let Some(first) = all.next() else { return Ok(()) };
    match all.find(|other| metrics(other).ne(metrics(first))) {
        Some(other) => Err(SimulationError::Question(format!(
            "{}: its objectives use different metrics than those of {}",
            other.name, first.name
        ))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_and_lists_expand_to_their_values() {
        for (text, expected) in [
            ("6..9", &["6", "7", "8", "9"][..]),
            ("10..60s:20", &["10s", "30s", "50s"]),
            ("0.1..0.3:0.1", &["0.1", "0.2", "0.3"]),
            ("5%..15%:5%", &["5%", "10%", "15%"]),
            ("m5.large, m6i.large", &["m5.large", "m6i.large"]),
            ("Single,HighlyAvailable", &["Single", "HighlyAvailable"]),
            ("{ kind = \"karpenter\" },null", &["{ kind = \"karpenter\" }", "null"]),
            ("uniform(1s, 2s),3s", &["uniform(1s, 2s)", "3s"]),
            ("30s..1m30s:30s", &["30s", "1m", "1m30s"]),
            ("100/s..300/s:100", &["100/s", "200/s", "300/s"]),
        ] {
            assert_eq!(parse_values(text).expect(text), expected, "{text}");
        }
        for text in ["9..6", "1..5:0", "a..b", "1,,2", "1,1", "1s..2m", "1..1000000", "..", "1..99999999999999999999"] {
            assert!(parse_values(text).is_err(), "{text}: {:?}", parse_values(text));
        }
    }

    #[test]
    fn combinations_are_the_cartesian_product() {
        let axis = |text| Axis::parse(text).unwrap_or_else(|_| panic!("{text}"));
        let found = combinations(&[axis("a=1,2"), axis("b=x,y")]).expect("four");
        let labels: Vec<String> =
            found.iter().map(|sets| sets.iter().map(|(_, value)| value.as_str()).collect::<String>()).collect();
        assert_eq!(labels, ["1x", "1y", "2x", "2y"]);
    }

    #[test]
    fn random_text_is_rejected_or_expands_within_the_limit() {
        const PARTS: [&str; 16] =
            ["..", "..", ":", ",", "0", "1", "25", ".5", "9223372036854775807", "s", "m", "(", "]", "\"", "é", " "];
        for case in 0..50_000 {
            let mut draw = sim_kernel::RunKey::new(1, case).draw(sim_kernel::StreamId::new("axis"), 0, 0);
            let text: String = (0..draw.below(9)).map(|_| PARTS[draw.below(16) as usize]).collect();
            if let Ok(values) = parse_values(&text) {
                assert!((1..=VALUES_MAX).contains(&values.len()) && !values.contains(&String::new()), "{text}");
            }
        }
    }
}
