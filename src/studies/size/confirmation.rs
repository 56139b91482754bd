//! Rejects a smaller size at which an audit finds a weakness that the cluster does not have today.

use super::rejection_reason::{Rejection, RejectionReason};
use crate::RunOptions;
use sim_study::StudyError;

/// The most sizes that are audited. After that, the cluster does not shrink.
const AUDITED_SIZES_MAX: usize = 4;

/// Audits the cluster with some `--set` arguments. Returns the name of each deciding weakness, and a clause that states it.
pub(super) type Auditor<'a> = &'a dyn Fn(&[String], &RunOptions<'_>) -> Result<Vec<(String, String)>, StudyError>;

#[derive(Default)]
pub(super) struct Confirmation<'a> {
    auditor: Option<Auditor<'a>>,
    today: Option<Vec<(String, String)>>,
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
        let new = weaknesses.into_iter().find(|(name, _)| self.today.iter().flatten().all(|(old, _)| old != name));
        Ok(new.map(|(name, title)| {
            RejectionReason::new(Rejection::Downtime, format!("adds the weakness {name}")).because(&title)
        }))
    }
}
