//! Parses the IDs, times and sampling probabilities of spans, in the various formats that trace exporters use.

use super::json::{JsonReader, Result};
use base64::prelude::{BASE64_STANDARD, Engine};

/// Reads a trace ID. Returns 0 for an empty string or `null`.
pub(super) fn read_trace_id(json: &mut JsonReader<'_>) -> Result<u128> {
    json.parse_scalar("an id of 16 bytes in hexadecimal or base64", parse_id)
}

/// Reads a span ID. Returns 0 for an empty string or `null`.
pub(super) fn read_span_id(json: &mut JsonReader<'_>) -> Result<u64> {
    json.parse_scalar("an id of 8 bytes in hexadecimal or base64", |text| parse_id(text)?.try_into().ok())
}

/// Parses a trace or span ID in hexadecimal or base64. OTLP specifies hexadecimal, and Jaeger writes hexadecimal
/// without leading zeros. Tempo follows Protobuf's generic JSON mapping, which uses base64.
fn parse_id(text: &str) -> Option<u128> {
    if text.is_empty() {
        return Some(0);
    }
    if text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return u128::from_str_radix(text, 16).ok();
    }
    let digits = text.trim_end_matches('=').as_bytes();
    let bytes = match digits.len() {
        11 => 8,
        22 => 16,
        _ => return None,
    };
    // Convert the URL-safe base64 alphabet to the standard one. Pad with `A` (zero bits) instead of `=`, because the
    // decoder would reject non-zero trailing bits before a `=`.
    let mut padded = [b'A'; 24];
    for (standard, digit) in padded.iter_mut().zip(digits) {
        *standard = match digit {
            b'-' => b'+',
            b'_' => b'/',
            _ => *digit,
        };
    }
    let mut decoded = [0; 18];
    BASE64_STANDARD.decode_slice(padded, &mut decoded).ok()?;
    Some(u128::from_be_bytes(*decoded.first_chunk()?) >> (8 * (16 - bytes)))
}

/// Parses a time and converts it to nanoseconds. `unit_nanos` is the length of the input's unit. Integers are converted
/// exactly. Floats are accepted too, because older versions of jq write timestamps such as `1.66e+18`.
pub(super) fn parse_nanos(text: &str, unit_nanos: u64) -> Option<u64> {
    if let Ok(count) = text.parse::<u64>() {
        return count.checked_mul(unit_nanos);
    }
    let nanos = text.parse::<f64>().ok()? * unit_nanos as f64;
    (0.0..u64::MAX as f64).contains(&nanos).then_some(nanos as u64)
}

/// Parses the sampling probability in a W3C `tracestate`: OpenTelemetry's rejection threshold `ot=th:HEX`, or the older
/// `ot=p:EXPONENT`. See <https://opentelemetry.io/docs/specs/otel/trace/tracestate-probability-sampling/>.
pub(super) fn parse_sampling_probability(state: &str) -> Option<f64> {
    const THRESHOLD_DIGITS: usize = 14;
    let entry = state.split(',').find_map(|entry| entry.trim().strip_prefix("ot="))?;
    let value = |key: &str| entry.split(';').find_map(|pair| pair.strip_prefix(key));
    if let Some(digits) = value("th:") {
        let omitted_zeros = THRESHOLD_DIGITS.checked_sub(digits.len())?;
        let threshold = u64::from_str_radix(digits, 16).ok()? << (4 * omitted_zeros);
        let all = 1u64 << (4 * THRESHOLD_DIGITS);
        return Some((all - threshold) as f64 / all as f64);
    }
    let exponent = value("p:")?.parse::<u32>().ok().filter(|exponent| *exponent < 63)?;
    Some(1.0 / (1u64 << exponent) as f64)
}
