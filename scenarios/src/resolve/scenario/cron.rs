//! Parses and evaluates the five-field cron schedules of CronJobs and NodePool disruption budgets.

use super::wall_clock::{CalendarTime, WallClock};
use sim_kernel::duration_text::parse_compact_duration;
use sim_kernel::{SimDuration, SimTime};
use std::ops::{Range, RangeInclusive};

/// A cron schedule. The methods count time in minutes since the start of the run. A `TZ=` or `CRON_TZ=` prefix in the
/// schedule is ignored.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct CronSchedule {
    /// The matching values for each cron field: minute, hour, day of the month, month and day of the week.
    allowed_values: [Vec<u32>; 5],
    /// Whether neither the day-of-month field nor the day-of-week field is a wildcard. As in cron, such a schedule
    /// fires on every day that matches at least one of the two fields.
    matches_either_day_field: bool,
    /// The interval of an `@every` schedule in minutes, rounded up. For such a schedule, the lists in `allowed_values`
    /// are empty.
    interval_minutes: Option<u64>,
}

const FIELD_BOUNDS: [RangeInclusive<u32>; 5] = [0..=59, 0..=23, 1..=31, 1..=12, 0..=7];
/// The maximum number of minutes for which a schedule stays active after it fires: one leap year. See
/// [`CronSchedule::active_periods`].
const ACTIVE_PERIOD_MINUTES_MAX: u64 = 366 * 1_440;
const MONTHS: [&str; 12] = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const WEEKDAYS: [&str; 7] = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

impl CronSchedule {
    /// Parses `*/15 * * * *`, `@hourly` or `@every 10m`. Returns `None` if the schedule is invalid.
    pub fn parse(text: &str) -> Option<CronSchedule> {
        if let Some(interval) = text.trim().strip_prefix("@every ") {
            let minutes = parse_compact_duration(interval)?.as_nanos().div_ceil(SimDuration::from_mins(1).as_nanos());
            return Some(CronSchedule {
                allowed_values: Default::default(),
                matches_either_day_field: false,
                interval_minutes: Some(minutes.max(1)),
            });
        }
        let text = match text.trim() {
            "@hourly" => "0 * * * *",
            "@daily" | "@midnight" => "0 0 * * *",
            "@weekly" => "0 0 * * 0",
            "@monthly" => "0 0 1 * *",
            "@yearly" | "@annually" => "0 0 1 1 *",
            text => text,
        };
        let words: Vec<&str> = text.split_whitespace().filter(|word| !word.contains("TZ=")).collect();
        let [_, _, day, _, week_day] = words[..] else { return None };
        let mut fields = FIELD_BOUNDS.map(|_| Vec::new());
        for (index, word) in words.iter().enumerate() {
            for part in word.split(',') {
                fields[index].extend(expand_field_part(part, index)?);
            }
        }
        let is_restricted = |word: &str| !word.starts_with(['*', '?']);
        Some(CronSchedule {
            allowed_values: fields,
            matches_either_day_field: is_restricted(day) && is_restricted(week_day),
            interval_minutes: None,
        })
    }

    /// Whether the schedule fires at this minute of the run.
    fn matches(&self, clock: &WallClock, minute: i64) -> bool {
        if let Some(interval) = self.interval_minutes {
            return minute.unsigned_abs().is_multiple_of(interval);
        }
        let CalendarTime { minute, hour, day, month, week_day } = clock.calendar_time_at(minute);
        let has = |field: usize, value: u32| self.allowed_values[field].contains(&value);
        let (matches_month_day, matches_week_day) = (has(2, day), has(4, week_day) || week_day == 0 && has(4, 7));
        let is_day = if self.matches_either_day_field {
            matches_month_day || matches_week_day
        } else {
            matches_month_day && matches_week_day
        };
        is_day && has(3, month) && has(0, minute) && has(1, hour)
    }

    /// Returns the minutes of the run at which the schedule fires, from minute 0 up to but excluding `minutes`.
    pub fn firing_minutes(&self, clock: &WallClock, minutes: u32) -> impl Iterator<Item = u32> {
        (0..minutes).filter(move |minute| self.matches(clock, i64::from(*minute)))
    }

    /// Returns the time ranges in which the schedule is active, for a run that ends at `end`.
    ///
    /// Each firing starts a range that lasts for `length`, and overlapping ranges are merged. A range that starts
    /// before the run is included if it lasts into the run.
    pub fn active_periods(&self, clock: &WallClock, length: SimDuration, end: SimTime) -> Vec<Range<SimTime>> {
        let minute = SimDuration::from_mins(1).as_nanos();
        let length = length.as_nanos().div_ceil(minute).min(ACTIVE_PERIOD_MINUTES_MAX) as i64;
        let earlier = (1 - length..0).rev().find(|time| self.matches(clock, *time));
        let during = self.firing_minutes(clock, end.as_nanos().div_ceil(minute) as u32).map(i64::from);
        let at = |time: i64| SimTime::from_nanos(time.max(0) as u64 * minute);
        let mut periods: Vec<Range<SimTime>> = Vec::new();
        for time in earlier.into_iter().chain(during).filter(|_| length > 0) {
            match periods.last_mut().filter(|last| last.end >= at(time)) {
                Some(last) => last.end = at(time + length),
                None => periods.push(at(time)..at(time + length)),
            }
        }
        periods
    }
}

/// Returns the values that one comma-separated part of a cron field matches, such as `5`, `1-5`, `*/15`, `10-20/2` or
/// `mon`.
fn expand_field_part(part: &str, field: usize) -> Option<impl Iterator<Item = u32> + use<>> {
    let (range, step) = part.split_once('/').map_or((part, None), |(range, step)| (range, Some(step)));
    let step = step.map_or(Some(1), |step| step.parse::<usize>().ok().filter(|step| *step > 0))?;
    let (low, high) = FIELD_BOUNDS[field].clone().into_inner();
    let (first, last) = match range.split_once('-') {
        _ if matches!(range, "*" | "?") => (low, high),
        Some((first, last)) => (parse_field_value(first, field)?, parse_field_value(last, field)?),
        // A single value with a step starts a range that ends at the field's maximum. For minutes, `5/15` means
        // `5-59/15`.
        None if part.contains('/') => (parse_field_value(range, field)?, high),
        None => (parse_field_value(range, field)?, parse_field_value(range, field)?),
    };
    (first <= last).then(|| (first..=last).step_by(step))
}

fn parse_field_value(word: &str, field: usize) -> Option<u32> {
    let word = word.to_ascii_lowercase();
    let named =
        |names: &[&str], first: u32| names.iter().position(|name| *name == word).map(|index| index as u32 + first);
    let named = match field {
        3 => named(&MONTHS, 1),
        4 => named(&WEEKDAYS, 0),
        _ => None,
    };
    named.or_else(|| word.parse().ok()).filter(|number| FIELD_BOUNDS[field].contains(number))
}

#[cfg(test)]
mod tests {
    use super::{CronSchedule, WallClock};

    #[test]
    fn schedules_fire_at_the_same_minutes_as_cron() {
        const DAY: u32 = 1_440;
        for (text, minutes, times) in [
            ("*/15 * * * *", 60, vec![0, 15, 30, 45]),
            ("5/20 0 * * *", DAY, vec![5, 25, 45]),
            ("@every 1h30m", 200, vec![0, 90, 180]),
            ("@hourly", 180, vec![0, 60, 120]),
            ("30 2 * * *", 2 * DAY, vec![150, DAY + 150]),
            ("0 9-17/4 * * mon-fri", DAY, vec![540, 780, 1_020]),
            ("0 0 * * 7", 14 * DAY, vec![6 * DAY, 13 * DAY]),
            ("0 0 * * SUN", 7 * DAY, vec![6 * DAY]),
            ("0 0 3 * sun", 8 * DAY, vec![2 * DAY, 6 * DAY]),
            ("0 0 3 2 *", 31 * DAY, vec![]),
            ("TZ=UTC 1,2 0 1 1 *", 31 * DAY, vec![1, 2]),
        ] {
            let schedule = CronSchedule::parse(text).expect(text);
            assert_eq!(schedule.firing_minutes(&WallClock::default(), minutes).collect::<Vec<_>>(), times, "{text}");
        }
        for wrong in ["", "often", "* * * *", "60 * * * *", "5-1 * * * *", "*/0 * * * *", "@reboot", "* * * * * *"] {
            assert_eq!(CronSchedule::parse(wrong), None, "{wrong}");
        }
    }
}
