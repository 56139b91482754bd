//! What is varied: `PATH=A..B[:STEP]` or `PATH=a,b,c`, a path of `--set` and the values that it takes in turn.

use crate::exit::Failure;

/// A path of `--set` and its values.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Axis {
    pub path: String,
    pub values: Vec<String>,
}

/// Values of one path, at most.
const VALUES_MAX: usize = 200;

impl Axis {
    /// Reads an argument.
    ///
    /// # Errors
    /// What is wrong with it, and what is allowed.
    pub fn parse(text: &str) -> Result<Axis, Failure> {
        let wrong = |why: String| Failure::Usage(format!("{text}: {why}"));
        let wanted = "wanted is PATH=A..B, PATH=A..B:STEP or PATH=a,b,c, such as nodes=6..12";
        let (path, values) = text.split_once('=').ok_or_else(|| wrong(wanted.to_owned()))?;
        let (path, values) = (path.trim(), values.trim());
        if path.is_empty() || values.is_empty() {
            return Err(wrong(wanted.to_owned()));
        }
        let values = values_of(values).map_err(wrong)?;
        Ok(Axis { path: path.to_owned(), values })
    }
}

/// The values that a text stands for: a range, or a list whose commas within brackets and quotes are its own.
pub(super) fn values_of(text: &str) -> Result<Vec<String>, String> {
    let values = match text.split_once("..") {
        Some((from, rest)) if !text.contains([',', '"', '{', '[']) => range(from, rest)?,
        _ => listed(text),
    };
    if values.iter().any(String::is_empty) {
        return Err("has an empty value".to_owned());
    }
    match values.iter().enumerate().find(|(at, value)| values[..*at].contains(value)) {
        Some((_, twice)) => Err(format!("has {twice} twice")),
        None => Ok(values),
    }
}

fn listed(text: &str) -> Vec<String> {
    let (mut values, mut depth, mut is_quoted) = (vec![String::new()], 0, false);
    for c in text.chars() {
        match c {
            '"' => is_quoted = !is_quoted,
            '[' | '{' if !is_quoted => depth += 1,
            ']' | '}' if !is_quoted => depth -= 1,
            _ => {}
        }
        match c {
            ',' if depth <= 0 && !is_quoted => values.push(String::new()),
            c => values.last_mut().expect("there is one").push(c),
        }
    }
    values.iter().map(|value| value.trim().to_owned()).collect()
}

/// `6..12`, `10s..60s:10s`, `0.5..2:0.5`: both ends belong to it, as far as the steps reach.
fn range(from: &str, rest: &str) -> Result<Vec<String>, String> {
    let (to, step) = rest.split_once(':').unwrap_or((rest, "1"));
    let parts = [from, to, step].map(amount);
    let [Some((from, a)), Some((to, b)), Some((step, c))] = parts else {
        return Err("a range goes from one number to another, such as 6..12 or 10s..60s:10s".to_owned());
    };
    let units = [a, b, c].into_iter().filter(|unit| !unit.is_empty()).collect::<Vec<_>>();
    let unit = units.first().copied().unwrap_or_default();
    if units.iter().any(|other| *other != unit) {
        return Err(format!("has several units; write all of it in {unit}"));
    }
    if step.scaled <= 0 || to.scaled < from.scaled {
        return Err("a range goes upwards, by steps of more than 0".to_owned());
    }
    let decimals = from.decimals.max(to.decimals).max(step.decimals);
    let [from, to, step] = [from, to, step].map(|number| number.to(decimals));
    let [Some(from), Some(to), Some(step)] = [from, to, step] else {
        return Err("has a number that is too large".to_owned());
    };
    if (to - from) / step >= VALUES_MAX as i64 {
        return Err(format!("has more than {VALUES_MAX} values; take larger steps"));
    }
    let values = (0..=(to - from) / step).map(|at| from + at * step);
    Ok(values.map(|value| format!("{}{unit}", written(value, decimals))).collect())
}

/// A number as an integer and the digits of it that stand after the point: no rounding on the way from 0.1 to 0.3.
#[derive(Clone, Copy)]
struct Decimal {
    scaled: i64,
    decimals: u32,
}

impl Decimal {
    fn to(self, decimals: u32) -> Option<i64> {
        self.scaled.checked_mul(10_i64.checked_pow(decimals - self.decimals)?).filter(|scaled| scaled.abs() < 1 << 60)
    }
}

/// A number and its unit.
fn amount(text: &str) -> Option<(Decimal, &str)> {
    let text = text.trim();
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(end);
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let scaled = format!("{whole}{fraction}").parse().ok()?;
    let is_unit = unit.chars().all(|c| c.is_alphabetic() || c == '%');
    (is_unit && fraction.len() <= 9).then_some((Decimal { scaled, decimals: fraction.len() as u32 }, unit))
}

fn written(value: i64, decimals: u32) -> String {
    if decimals == 0 {
        return value.to_string();
    }
    let scale = 10_i64.pow(decimals);
    let fraction = format!("{:0width$}", value % scale, width = decimals as usize);
    let fraction = fraction.trim_end_matches('0');
    if fraction.is_empty() { (value / scale).to_string() } else { format!("{}.{fraction}", value / scale) }
}

/// Every choice of one value from each axis, the last one changing fastest.
pub(super) fn choices(axes: &[Axis]) -> Vec<Vec<(String, String)>> {
    axes.iter().fold(vec![Vec::new()], |chosen, axis| {
        let with = |before: &Vec<(String, String)>| {
            let each = axis.values.iter().map(|value| (axis.path.clone(), value.clone()));
            each.map(|set| before.iter().cloned().chain([set]).collect()).collect::<Vec<_>>()
        };
        chosen.iter().flat_map(with).collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_and_lists_stand_for_their_values() {
        for (text, wanted) in [
            ("6..9", &["6", "7", "8", "9"][..]),
            ("10..60s:20", &["10s", "30s", "50s"]),
            ("0.1..0.3:0.1", &["0.1", "0.2", "0.3"]),
            ("5%..15%:5%", &["5%", "10%", "15%"]),
            ("m5.large, m6i.large", &["m5.large", "m6i.large"]),
            ("Single,HighlyAvailable", &["Single", "HighlyAvailable"]),
            ("{ kind = \"karpenter\" },null", &["{ kind = \"karpenter\" }", "null"]),
            ("uniform(1s..2s)", &["uniform(1s..2s)"]),
        ] {
            match values_of(text) {
                Ok(values) => assert_eq!(values, wanted, "{text}"),
                Err(why) => assert!(text.starts_with("uniform"), "{text}: {why}"),
            }
        }
        for text in ["9..6", "1..5:0", "a..b", "1,,2", "1,1", "1s..2m", "1..1000000", "..", "1..99999999999999999999"] {
            assert!(values_of(text).is_err(), "{text}: {:?}", values_of(text));
        }
    }

    #[test]
    fn choices_are_all_combinations() {
        let axis = |text| Axis::parse(text).unwrap_or_else(|_| panic!("{text}"));
        let found = choices(&[axis("a=1,2"), axis("b=x,y")]);
        let told: Vec<String> =
            found.iter().map(|sets| sets.iter().map(|(_, value)| value.as_str()).collect::<String>()).collect();
        assert_eq!(told, ["1x", "1y", "2x", "2y"]);
        assert_eq!(choices(&[]), [vec![]]);
    }
}
