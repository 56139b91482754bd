//! Kubernetes timestamps, such as `2026-05-01T10:00:00Z`.

use sim_eks::quantity::Date;

/// Returns the seconds from `from` to `to`, or `None` if `to` is earlier or either is invalid.
pub(super) fn seconds_between(from: &str, to: &str) -> Option<u64> {
    u64::try_from(epoch_seconds(to)? - epoch_seconds(from)?).ok()
}

/// Returns the seconds since 1970.
pub(crate) fn epoch_seconds(text: &str) -> Option<i64> {
    let (day, seconds) = parse_timestamp(text)?;
    Some(day.days_since("1970-01-01".parse().ok()?) * 86_400 + seconds)
}

/// Parses a timestamp into its date and the seconds since midnight. The API server writes all times in UTC.
fn parse_timestamp(text: &str) -> Option<(Date, i64)> {
    let (day, time) = text.trim_end_matches('Z').split_once('T')?;
    let mut parts = time.split([':', '.']).map(|part| part.parse::<u8>().ok().map(i64::from));
    let mut next = || parts.next().flatten();
    Some((day.parse().ok()?, next()? * 3_600 + next()? * 60 + next()?))
}

#[cfg(test)]
mod tests {
    use super::seconds_between;

    #[test]
    fn elapsed_seconds_are_counted_across_midnight_and_are_never_negative() {
        for (from, to, seconds) in [
            ("2026-05-01T10:00:00Z", "2026-05-01T10:01:30Z", Some(90)),
            ("2026-12-31T23:59:59Z", "2027-01-01T00:00:01.250000Z", Some(2)),
            ("2026-05-01T10:00:00Z", "2026-05-01T09:00:00Z", None),
            ("yesterday", "2026-05-01T09:00:00Z", None),
        ] {
            assert_eq!(seconds_between(from, to), seconds, "{from} {to}");
        }
    }
}
