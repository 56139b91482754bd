//! Parses and formats Kubernetes CPU and memory quantities, such as `500m`, `0.5` and `2Gi`, using exact integers.

use std::str::FromStr;

const MIB: u128 = 1 << 20;

/// The unit suffixes with their multipliers. Each multiplier is scaled by 1,000, which makes the multiplier of `m`
/// (0.001) an integer.
const SUFFIXES: [(&str, u128); 14] = [
    ("", 1_000),
    ("m", 1),
    ("k", 1_000_000),
    ("M", 1_000_000_000),
    ("G", 1_000_000_000_000),
    ("T", 1_000_000_000_000_000),
    ("P", 1_000_000_000_000_000_000),
    ("E", 1_000_000_000_000_000_000_000),
    ("Ki", 1_000 << 10),
    ("Mi", 1_000 << 20),
    ("Gi", 1_000 << 30),
    ("Ti", 1_000 << 40),
    ("Pi", 1_000 << 50),
    ("Ei", 1_000 << 60),
];

/// Parses a CPU quantity into millicores: `250m`, `0.5`, `2`.
///
/// # Errors
/// Returns a description of the valid formats if the text is not a valid CPU quantity.
pub(crate) fn parse_cpu(text: &str) -> Result<u64, String> {
    let allowed = "a CPU quantity such as 250m, 0.5 or 2 (precision 1m)";
    let (amount, exact) = parse_milli_units(text).ok_or(allowed)?;
    let milli = u64::try_from(amount).ok().filter(|_| exact).ok_or(allowed)?;
    Ok(milli)
}

/// Parses a memory quantity into MiB, rounded up: `256Mi`, `2Gi`, `1500M`, or a number of bytes.
///
/// # Errors
/// Returns a description of the valid formats if the text is not a valid memory quantity.
pub(crate) fn parse_memory(text: &str) -> Result<u64, String> {
    let (amount, _) = parse_milli_units(text).ok_or("a memory quantity such as 256Mi, 2Gi or 1500M")?;
    u64::try_from(amount.div_ceil(1_000 * MIB)).map_err(|_| "less than 16 exbibytes".to_owned())
}

/// Formats millicores as a Kubernetes quantity such as `250m` or `2`. `parse_cpu` parses the result to the same
/// value.
pub fn show_cpu(milli_cpu: u64) -> String {
    if milli_cpu.is_multiple_of(1_000) { (milli_cpu / 1_000).to_string() } else { format!("{milli_cpu}m") }
}

/// Formats MiB as a Kubernetes quantity such as `256Mi` or `2Gi`. `parse_memory` parses the result to the same value.
pub fn show_memory(memory_mib: u64) -> String {
    if memory_mib > 0 && memory_mib.is_multiple_of(1_024) {
        format!("{}Gi", memory_mib / 1_024)
    } else {
        format!("{memory_mib}Mi")
    }
}

/// Parses a quantity into thousandths of its base unit (a core or a byte), rounded up. The boolean is true if no
/// rounding was needed. Returns `None` if the text is invalid or overflows 128 bits.
pub(crate) fn parse_milli_units(text: &str) -> Option<(u128, bool)> {
    let text = text.trim();
    let text = text.strip_prefix('+').unwrap_or(text);
    let digits = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, suffix) = text.split_at(digits);
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.is_empty() && fraction.is_empty() || fraction.len() > 18 {
        return None;
    }
    let (scale, divisor) = match decimal_exponent(suffix) {
        Some(power @ 0..=18) => (1_000 * 10u128.pow(power as u32), 1),
        Some(power @ -18..0) => (1_000, 10u128.pow(power.unsigned_abs())),
        Some(_) => return None,
        None => (SUFFIXES.iter().find(|(name, _)| *name == suffix)?.1, 1),
    };
    let unit = 10u128.pow(fraction.len() as u32);
    let whole = if whole.is_empty() { 0 } else { u128::from_str(whole).ok()? };
    let fraction = if fraction.is_empty() { 0 } else { u128::from_str(fraction).ok()? };
    let scaled = whole.checked_mul(unit)?.checked_add(fraction)?.checked_mul(scale)?;
    let denominator = unit.checked_mul(divisor)?;
    Some((scaled.div_ceil(denominator), scaled.is_multiple_of(denominator)))
}

/// Returns the power of ten for an exponent suffix such as `e3` or `E-2`. Also accepts `n` (nano) and `u` (micro),
/// which metrics-server uses.
fn decimal_exponent(suffix: &str) -> Option<i32> {
    match suffix {
        "n" => Some(-9),
        "u" => Some(-6),
        _ => suffix.strip_prefix(['e', 'E'])?.parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn kubernetes_quantities_are_parsed() {
        for (text, milli) in [
            ("250m", 250),
            ("0.5", 500),
            ("+500m", 500),
            ("2", 2_000),
            (".1", 100),
            ("1e1", 10_000),
            ("1.5e-1", 150),
            ("1k", 1_000_000),
            ("250000000n", 250),
            ("3000u", 3),
        ] {
            assert_eq!(parse_cpu(text), Ok(milli), "{text}");
        }
        for (text, mib) in [("256Mi", 256), ("2Gi", 2_048), ("1G", 954), ("134217728", 128), ("1.5Gi", 1_536), ("0", 0)]
        {
            assert_eq!(parse_memory(text), Ok(mib), "{text}");
        }
        for wrong in
            ["", "m", "1.2.3", "-1", "0.5m", "0.0001", "1 core", "1e99", "340282366920938463463374607431768211456"]
        {
            assert!(parse_cpu(wrong).is_err(), "{wrong}");
        }
        for wrong in ["", "Mi", "1mb", "2gi", "1e40", "many"] {
            assert!(parse_memory(wrong).is_err(), "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn formatted_quantities_round_trip(amount in 0u64..1 << 40) {
            prop_assert_eq!(parse_cpu(&show_cpu(amount)), Ok(amount));
            prop_assert_eq!(parse_memory(&show_memory(amount)), Ok(amount));
        }

        #[test]
        fn equivalent_spellings_parse_equally(cores in 0u64..1_000_000, gib in 0u64..1_000_000) {
            prop_assert_eq!(parse_cpu(&format!("{cores}")), parse_cpu(&format!("{}m", cores * 1_000)));
            prop_assert_eq!(parse_cpu(&format!("{cores}e3")), parse_cpu(&format!("{cores}k")));
            prop_assert_eq!(parse_memory(&format!("{gib}Gi")), parse_memory(&format!("{}Ki", gib << 20)));
        }

        #[test]
        fn parsing_never_panics(text in "\\PC{0,40}") {
            let _ = (parse_cpu(&text), parse_memory(&text));
        }
    }
}
