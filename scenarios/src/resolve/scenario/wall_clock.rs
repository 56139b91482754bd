//! Converts simulated time to a date and time of day. The cron schedules of CronJobs and NodePool disruption budgets
//! need this conversion.

use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::quantity::Date;

/// The default start date of a run, which is a Monday. A `start_time` without a date, such as `Sat 14:30`, falls in the
/// week that begins on this date.
const DEFAULT_START_DATE: Date = Date::new(2024, 1, 1);
const MINUTES_PER_DAY: i64 = 1_440;
const WEEKDAY_NAMES: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/// The time at which a run starts, in UTC.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct WallClock {
    /// The start of the run, in minutes since 0:00 on [`DEFAULT_START_DATE`].
    start_minute: i64,
    /// The text of the scenario's `start_time` key, if the key is set.
    start_time_text: Option<String>,
}

/// A date and time, split into the five fields of a cron schedule.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct CalendarTime {
    pub minute: u32,
    pub hour: u32,
    pub day: u32,
    pub month: u32,
    /// The day of the week, from 0 (Sunday) to 6.
    pub week_day: u32,
}

impl WallClock {
    /// Reads the scenario's `start_time`.
    pub fn read(file: &Fields, errors: &mut Errors) -> WallClock {
        let Some(text) = file.text("start_time") else { return WallClock::default() };
        WallClock::parse(text).unwrap_or_else(|| {
            let expected = r#"a time in UTC such as "14:30", "Sat 14:30" or "2026-11-20 14:30""#;
            errors.add(
                file.line_of("start_time"),
                "start_time",
                format!("expected {expected}, found {}", quoted(text)),
            );
            WallClock::default()
        })
    }

    /// Parses a start time such as `14:30`, `Sat 14:30` or `2026-11-20 14:30`.
    pub fn parse(text: &str) -> Option<WallClock> {
        let (day, time) = text.split_once(' ').unwrap_or((WEEKDAY_NAMES[0], text));
        let day = day.to_ascii_lowercase();
        let days = match WEEKDAY_NAMES.iter().position(|name| day == *name || day == name[..3]) {
            Some(index) => index as i64,
            None => day.parse::<Date>().ok()?.days_since(DEFAULT_START_DATE),
        };
        let (hour, minute) = time.split_once(':')?;
        let below = |text: &str, limit: u8| text.parse::<u8>().ok().filter(|number| *number < limit).map(i64::from);
        let start = days * MINUTES_PER_DAY + below(hour, 24)? * 60 + below(minute, 60)?;
        Some(WallClock { start_minute: start, start_time_text: Some(text.to_owned()) })
    }

    /// Returns whether the default start time is used, because the scenario does not set `start_time`.
    pub fn has_default_start(&self) -> bool {
        self.start_time_text.is_none()
    }

    /// Formats the start time for use in a message, such as `Sat 14:30 UTC`.
    pub fn format_start_time(&self) -> String {
        self.start_time_text
            .as_ref()
            .map_or_else(|| "0:00 on Monday, January 1".to_owned(), |text| format!("{text} UTC"))
    }

    /// Returns the date and time at `minute` minutes after the start of the run. A negative `minute` is before the
    /// start.
    pub fn calendar_time_at(&self, minute: i64) -> CalendarTime {
        let since_epoch = self.start_minute + minute;
        let (days, of_day) = (since_epoch.div_euclid(MINUTES_PER_DAY), since_epoch.rem_euclid(MINUTES_PER_DAY) as u32);
        let (month, day) = month_and_day(days);
        CalendarTime { minute: of_day % 60, hour: of_day / 60, day, month, week_day: (days + 1).rem_euclid(7) as u32 }
    }
}

/// Returns the month and the day of the month for the date that is `days` days after [`DEFAULT_START_DATE`].
///
/// The calculation uses the 400-year cycle of the Gregorian calendar. Years are counted from March 1, which makes a
/// leap day the last day of a year.
fn month_and_day(days: i64) -> (u32, u32) {
    let of_cycle = (days + DEFAULT_START_DATE.days_since(Date::new(2000, 3, 1))).rem_euclid(146_097);
    let year = (of_cycle - of_cycle / 1_460 + of_cycle / 36_524 - of_cycle / 146_096) / 365;
    let of_year = of_cycle - (365 * year + year / 4 - year / 100);
    let since_march = (5 * of_year + 2) / 153;
    (((since_march + 2) % 12 + 1) as u32, (of_year - (153 * since_march + 2) / 5 + 1) as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wall_clock_gives_the_date_and_time_relative_to_a_valid_start_time() {
        let at = |start: &str, minute: i64| {
            let time = WallClock::parse(start).expect(start).calendar_time_at(minute);
            [time.month, time.day, time.week_day, time.hour, time.minute]
        };
        assert_eq!(at("0:00", -1), [12, 31, 0, 23, 59]);
        assert_eq!(at("Sat 14:30", 45), [1, 6, 6, 15, 15]);
        assert_eq!(at("2026-11-20 23:59", 1), [11, 21, 6, 0, 0]);
        assert_eq!(at("2028-02-28 23:00", 60), [2, 29, 2, 0, 0]);
        for wrong in ["noon", "24:00", "Sat", "Someday 9:00", "2026-02-30 9:00"] {
            assert_eq!(WallClock::parse(wrong), None, "{wrong}");
        }
    }
}
