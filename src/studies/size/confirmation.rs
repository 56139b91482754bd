//! Rejects a size at which an audit finds a weakness that the cluster does not have today, or a much
//! longer outage from one that it has.

use super::rejection_reason::{Rejection, RejectionReason};
use crate::RunOptions;
use sim_study::StudyError;

/// The most sizes that are audited. After that, the cluster does not shrink.
const AUDITED_SIZES_MAX: usize = 4;

/// The ratio and the seconds by which an outage must grow to count as worse. Less can be chance. Both are assumptions.
const WORSE_OUTAGE: (f64, f64) = (2.0, 600.0);

/// What the confirmation needs to know of a weakness that decides an audit.
pub struct DecidingWeakness {
    pub name: String,
    pub title: String,
    pub downtime_s: f64,
}

/// Audits the cluster with some `--set` arguments.
pub(super) type Auditor<'a> = &'a dyn Fn(&[String], &RunOptions<'_>) -> Result<Vec<DecidingWeakness>, StudyError>;

#[derive(Default)]
pub(super) struct Confirmation<'a> {
    auditor: Option<Auditor<'a>>,
    today: Option<Vec<DecidingWeakness>>,
    audited_sizes: usize,
}

impl<'a> Confirmation<'a> {
    pub fn new(auditor: Option<Auditor<'a>>) -> Self {
        Confirmation { auditor, ..Confirmation::default() }
    }

    /// Returns why the size that `sets` give must not be recommended.
    pub fn objection(
        &mut self,
        sets: &[String],
        options: &RunOptions<'_>,
    ) -> Result<Option<RejectionReason>, StudyError> {
        let Some(audit) = self.auditor else { return Ok(None) };
        if self.audited_sizes == AUDITED_SIZES_MAX {
            let text =
                format!("not audited, because {AUDITED_SIZES_MAX} smaller sizes add a weakness; test it with --nodes");
            return Ok(Some(RejectionReason::new(Rejection::Other, text)));
        }
        self.audited_sizes += 1;
        let weaknesses = audit(sets, options)?;
        if !weaknesses.is_empty() && self.today.is_none() {
            self.today = Some(audit(&[], options)?);
        }
        let (ratio, seconds) = WORSE_OUTAGE;
        for new in weaknesses {
            let verb = match self.today.iter().flatten().find(|old| old.name == new.name) {
                None => "adds",
                Some(old) if new.downtime_s > (old.downtime_s * ratio).max(old.downtime_s + seconds) => "worsens",
                Some(_) => continue,
            };
            let text = format!("{verb} the weakness {}", new.name);
            let reason = RejectionReason::new(Rejection::Downtime, text).because(&new.title);
            return Ok(Some(RejectionReason { brief: format!("{verb} a weakness: {}", new.title), ..reason }));
        }
        Ok(None)
    }
}
