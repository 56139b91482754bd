//! The EKS version calendar: 14 months of standard support, 12 months of paid extended support, then a forced upgrade.

use super::KubernetesVersion;
use crate::quantity::Date;

/// The start and end dates of a version's extended support.
struct ExtendedSupportPeriod {
    minor: u32,
    start_date: Date,
    end_date: Date,
}

const fn extended_support(minor: u32, extended_from: Date, ends: Date) -> ExtendedSupportPeriod {
    ExtendedSupportPeriod { minor, start_date: extended_from, end_date: ends }
}

/// The extended support dates of each Kubernetes version. Billing starts at the beginning of the day (UTC).
///
/// Source: awsdocs/amazon-eks-user-guide, versioning/kubernetes-versions, release calendar of October 2026.
static RELEASE_CALENDAR: [ExtendedSupportPeriod; 9] = [
    extended_support(29, Date::new(2025, 3, 23), Date::new(2026, 3, 23)),
    extended_support(30, Date::new(2025, 7, 23), Date::new(2026, 7, 23)),
    extended_support(31, Date::new(2025, 11, 26), Date::new(2026, 11, 26)),
    extended_support(32, Date::new(2026, 3, 23), Date::new(2027, 3, 23)),
    extended_support(33, Date::new(2026, 7, 29), Date::new(2027, 7, 29)),
    extended_support(34, Date::new(2026, 12, 2), Date::new(2027, 12, 2)),
    extended_support(35, Date::new(2027, 3, 27), Date::new(2028, 3, 27)),
    extended_support(36, Date::new(2027, 8, 2), Date::new(2028, 8, 2)),
    extended_support(37, Date::new(2027, 12, 1), Date::new(2028, 12, 1)),
];

/// The EKS support status of a Kubernetes version on a given date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    /// Standard support. Holds the date on which standard support ends.
    Standard(Date),
    /// Extended support, which costs extra. Holds the date on which extended support ends.
    Extended(Date),
    /// Support has ended, so EKS forces an upgrade. Holds the date on which support ended, or `None` if the version is
    /// older than the built-in release calendar.
    Ended(Option<Date>),
    /// The version is newer than the built-in release calendar, and is assumed to be in standard support.
    Unknown,
}

impl Support {
    /// Returns the support status of `version` on `day`.
    pub fn of(version: KubernetesVersion, day: Date) -> Self {
        let Some(period) = RELEASE_CALENDAR.iter().find(|period| period.minor == version.minor) else {
            return if version.minor < RELEASE_CALENDAR[0].minor { Support::Ended(None) } else { Support::Unknown };
        };
        match day {
            day if day < period.start_date => Support::Standard(period.start_date),
            day if day < period.end_date => Support::Extended(period.end_date),
            _ => Support::Ended(Some(period.end_date)),
        }
    }

    /// Returns the date from which EKS forces an upgrade. This is the end of extended support if `extended` is true,
    /// and the end of standard support otherwise. Returns `None` if the release calendar does not list the version.
    pub(crate) fn forced_from(version: KubernetesVersion, extended: bool) -> Option<Date> {
        let period = RELEASE_CALENDAR.iter().find(|period| period.minor == version.minor)?;
        Some(if extended { period.end_date } else { period.start_date })
    }

    /// Whether the extended support surcharge applies. The surcharge continues after support has ended, until the
    /// cluster is upgraded.
    pub fn is_extended(self) -> bool {
        matches!(self, Support::Extended(_) | Support::Ended(_))
    }

    /// Returns a warning about the version's support status, or `None` if the status is [`Support::Standard`].
    pub fn warning(self, version: KubernetesVersion, day: Date) -> Option<String> {
        let name = format!("Kubernetes {}.{}", version.major, version.minor);
        match self {
            Support::Standard(_) => None,
            Support::Extended(ends) => Some(format!(
                "{name} is in extended support on {day}, which costs more per hour. EKS upgrades it \
                 automatically from {ends}"
            )),
            Support::Ended(ends) => {
                let since = ends.map_or_else(String::new, |ends| format!(" (since {ends})"));
                Some(format!(
                    "{name} is past the end of extended support on {day}{since}. EKS can upgrade it \
                     automatically at any time, without notice. Until then, it is simulated and billed as \
                     in extended support"
                ))
            }
            Support::Unknown => Some(format!(
                "{name} is newer than this release's version calendar and is billed as in standard support"
            )),
        }
    }

    /// Returns a warning about the forced upgrade if standard support has ended by `day`. Use this function for a
    /// cluster whose upgrade policy disables extended support.
    pub fn warning_without_extended(version: KubernetesVersion, day: Date) -> Option<String> {
        let from = Self::forced_from(version, false).filter(|from| *from <= day)?;
        let name = format!("Kubernetes {}.{}", version.major, version.minor);
        Some(format!(
            "{name} reached the end of standard support on {from}, and the upgrade policy disables extended \
             support, so EKS upgrades the control plane automatically"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_moves_from_standard_to_extended_to_unsupported() {
        let support =
            |minor, day: &str| Support::of(KubernetesVersion { major: 1, minor }, day.parse().expect("a day"));
        assert_eq!(support(34, "2026-12-01"), Support::Standard(Date::new(2026, 12, 2)));
        assert_eq!(support(34, "2026-12-02"), Support::Extended(Date::new(2027, 12, 2)));
        assert_eq!(support(34, "2027-12-02"), Support::Ended(Some(Date::new(2027, 12, 2))));
        assert_eq!((support(21, "2026-11-20"), support(38, "2026-11-20")), (Support::Ended(None), Support::Unknown));
        assert_eq!(support(37, "2026-12-18"), Support::Standard(Date::new(2027, 12, 1)), "the newest EKS version");
        assert!(support(33, "2026-11-20").is_extended() && !support(34, "2026-11-20").is_extended());
    }

    #[test]
    fn disabling_extended_support_forces_upgrade_a_year_earlier() {
        let version = KubernetesVersion { major: 1, minor: 32 };
        let days = [true, false].map(|extended| Support::forced_from(version, extended).expect("in the calendar"));
        assert_eq!(days, [Date::new(2027, 3, 23), Date::new(2026, 3, 23)]);
        assert_eq!(days[0].days_since(days[1]), 365);
        let warned = |day| Support::warning_without_extended(version, day).is_some();
        assert!(!warned(Date::new(2026, 3, 22)) && warned(Date::new(2026, 3, 23)));
        assert_eq!(Date::new(2028, 3, 1).days_since(Date::new(2028, 2, 28)), 2, "a leap year");
        assert_eq!(Date::new(2026, 12, 31).days_since(Date::new(2027, 1, 1)), -1);
    }

    #[test]
    fn extended_support_lasts_twelve_months_for_every_version() {
        for period in &RELEASE_CALENDAR {
            let Date { year, month, day } = period.start_date;
            assert_eq!(period.end_date, Date::new(year + 1, month, day), "1.{}", period.minor);
        }
        assert!(
            RELEASE_CALENDAR
                .windows(2)
                .all(|pair| pair[0].minor + 1 == pair[1].minor && pair[0].end_date < pair[1].end_date)
        );
    }
}
