//! Parses dates and times in the formats of RFC 3339, Grafana, CloudWatch and spreadsheets.

use super::{Decimal, is_digits};

pub(super) const NANOS_PER_SECOND: u64 = 1_000_000_000;
pub(super) const NANOS_PER_DAY: u64 = 86_400 * NANOS_PER_SECOND;
const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];

/// A date and time as written in a cell, before the date is validated or converted to UTC.
#[derive(Clone, Copy)]
pub(super) struct DateTime {
    pub year: u32,
    /// The month and the day. If `is_day_month_order_ambiguous` is set, the two numbers are in the order in which they
    /// were written.
    pub month_and_day: [u32; 2],
    /// Whether either the day or the month may come first, as in `01/02/2026`.
    pub is_day_month_order_ambiguous: bool,
    nanos_of_day: u64,
    /// The UTC offset in seconds, if the text states one.
    pub utc_offset_s: Option<i64>,
}

impl DateTime {
    pub fn parse(text: &str) -> Option<DateTime> {
        // The time begins with the digits before the first colon.
        let (date, time) = match text.find(':') {
            Some(colon) => text.split_at(text[..colon].trim_end_matches(|it: char| it.is_ascii_digit()).len()),
            None => (text, "0:00"),
        };
        let date = match date.strip_suffix(['T', 't']) {
            Some(date) => date,
            None => date.trim_end_matches([' ', ',', '@']),
        };
        let mut parts = date.split(['-', '/', '.', ' ', ',']).filter(|part| !part.is_empty());
        let (first, second, third) = (parts.next()?, parts.next()?, parts.next()?);
        let (year, month, day, is_order_ambiguous) = match (parse_month_name(first), parse_month_name(second)) {
            _ if parts.next().is_some() => return None,
            (None, named) if first.len() == 4 => (first, named.or(parse_small_integer(second))?, third, false),
            (Some(month), _) => (third, month, second, false),
            (_, Some(month)) => (third, month, first, false),
            _ if date.contains('.') => (third, parse_small_integer(second)?, first, false),
            _ => (third, parse_small_integer(first)?, second, true),
        };
        let year = match year.len() {
            2 => 2000 + parse_small_integer(year)?,
            _ => parse_small_integer(year)?,
        };
        let (nanos_of_day, offset_s) = parse_time_of_day(time).filter(|(nanos, _)| *nanos <= NANOS_PER_DAY)?;
        Some(DateTime {
            year,
            month_and_day: [month, parse_small_integer(day)?],
            is_day_month_order_ambiguous: is_order_ambiguous,
            nanos_of_day,
            utc_offset_s: offset_s,
        })
    }

    /// Returns the nanoseconds since 1970, or `None` if the date does not exist. A time without an offset is in UTC.
    pub fn unix_nanos(self, is_day_first: bool) -> Option<u64> {
        let [first, second] = self.month_and_day;
        let (month, day) =
            if self.is_day_month_order_ambiguous && is_day_first { (second, first) } else { (first, second) };
        let years = Some(self.year).filter(|year| (1970..2100).contains(year))? - 1970;
        let lengths = month_lengths(self.year);
        let month = month.checked_sub(1)? as usize;
        if !(1..=*lengths.get(month)?).contains(&day) {
            return None;
        }
        let days = years * 365 + (years + 1) / 4 + lengths[..month].iter().sum::<u32>() + day - 1;
        (u64::from(days) * NANOS_PER_DAY + self.nanos_of_day)
            .checked_add_signed(-self.utc_offset_s.unwrap_or(0) * NANOS_PER_SECOND as i64)
    }
}

/// Parses a date and time such as `2026-03-01T12:00:00Z` into seconds since 1970. The default offset is UTC. Returns
/// `None` for any other text, and for an ambiguous date such as `01/02/2026`.
pub fn parse_time(text: &str) -> Option<i64> {
    let nanos = DateTime::parse(text.trim()).filter(|date| !date.is_day_month_order_ambiguous)?.unix_nanos(false)?;
    Some((nanos / NANOS_PER_SECOND) as i64)
}

/// Formats seconds since 1970 as `2026-03-01 12:00 UTC`. Times outside the years 1970 to 2099 are clamped.
pub fn show_time(seconds: i64) -> String {
    let seconds = seconds.clamp(0, 4_102_444_799) as u32;
    let mut days = seconds / 86_400;
    let mut months = (1970..).flat_map(|year| (1..).zip(month_lengths(year)).map(move |month| (year, month)));
    let found = months.find(|(_, (_, length))| days.checked_sub(*length).map(|rest| days = rest).is_none());
    let (year, (month, _)) = found.unwrap_or_default();
    format!("{year}-{month:02}-{:02} {:02}:{:02} UTC", days + 1, seconds / 3600 % 24, seconds / 60 % 60)
}

/// Returns the number of days in each month of `year`. Every fourth year counts as a leap year, which is correct from
/// 1970 to 2099.
fn month_lengths(year: u32) -> [u32; 12] {
    [31, 28 + u32::from(year.is_multiple_of(4)), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
}

/// Parses `10:00`, `10:00:05.250`, `1:00 PM` or `10:00:00+01:00` into nanoseconds since midnight and the UTC offset in
/// seconds. The hours may exceed 23, as in a spreadsheet's durations.
pub(super) fn parse_time_of_day(text: &str) -> Option<(u64, Option<i64>)> {
    let end = text.find(|letter: char| !letter.is_ascii_digit() && !matches!(letter, ':' | '.' | ','));
    let (clock, rest) = text.split_at(end.unwrap_or(text.len()));
    let mut parts = clock.splitn(3, ':');
    let (hours, minutes) =
        (parse_small_integer(parts.next()?)?, parse_small_integer(parts.next()?).filter(|minutes| *minutes < 60)?);
    let nanos = match parts.next() {
        Some(seconds) => {
            Decimal::read(&seconds.replace(',', "."))?.scaled_floor(9).filter(|nanos| *nanos < 61 * NANOS_PER_SECOND)?
        }
        None => 0,
    };
    let rest = rest.trim_start().to_ascii_uppercase();
    let (hours, zone) = match (rest.strip_prefix("AM"), rest.strip_prefix("PM")) {
        (None, None) => (hours, rest.as_str()),
        _ if hours > 12 => return None,
        (Some(zone), _) => (hours % 12, zone),
        (_, Some(zone)) => (hours % 12 + 12, zone),
    };
    let offset_s = if zone.is_empty() { None } else { Some(parse_utc_offset_s(zone.trim())?) };
    Some((u64::from(hours * 60 + minutes) * 60 * NANOS_PER_SECOND + nanos, offset_s))
}

/// Parses a UTC offset into seconds: `Z`, `UTC`, `+01:00`, `-0800`, `GMT+1` or Go's `+0000 UTC`.
fn parse_utc_offset_s(zone: &str) -> Option<i64> {
    let zone = ["UTC", "GMT", "Z"].iter().find_map(|name| zone.strip_prefix(name)).unwrap_or(zone);
    if zone.is_empty() {
        return Some(0);
    }
    let digits = zone.strip_prefix(['+', '-'])?.split(' ').next()?;
    let (hours, minutes) = match digits.split_once(':') {
        Some(parts) => parts,
        None if digits.len() == 4 => digits.split_at_checked(2)?,
        None => (digits, "0"),
    };
    let (hours, minutes) =
        (parse_small_integer(hours).filter(|hours| *hours < 24)?, parse_small_integer(minutes).filter(|it| *it < 60)?);
    let seconds = i64::from(hours * 3600 + minutes * 60);
    Some(if zone.starts_with('-') { -seconds } else { seconds })
}

fn parse_month_name(text: &str) -> Option<u32> {
    let has_prefix = |name: &&str| name.get(..text.len()).is_some_and(|start| start.eq_ignore_ascii_case(text));
    if text.len() < 3 || is_digits(text) {
        return None;
    }
    MONTHS.iter().position(has_prefix).map(|index| index as u32 + 1)
}

fn parse_small_integer(text: &str) -> Option<u32> {
    if is_digits(text) && text.len() <= 4 { text.parse().ok() } else { None }
}
