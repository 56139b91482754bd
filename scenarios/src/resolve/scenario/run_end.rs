//! Checks the times in a scenario against the end of the run.
//!
//! A scenario file that puts something after its own `duration` contradicts itself. But a study or `--set` may choose
//! another duration, and the user's files run in scenarios of any length. Those files are not refused for it.

use super::DURATION_MAX;
use crate::tables::fields::{Errors, Fields};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

/// The duration of a run, and where it comes from.
#[derive(Clone, Copy)]
pub(crate) struct RunEnd {
    pub duration: SimDuration,
    is_from_scenario_file: bool,
}

impl RunEnd {
    pub fn new(file: &Fields, duration: SimDuration) -> RunEnd {
        RunEnd { duration, is_from_scenario_file: file.line_of("duration").file == 0 }
    }

    /// Returns the limit for the time under `key`.
    pub fn limit_for(self, fields: &Fields, key: &str) -> SimDuration {
        if self.is_from_scenario_file && fields.line_of(key).file == 0 { self.duration } else { DURATION_MAX }
    }

    /// Checks the key `created`. If it is valid but the run ends first, returns a warning that ends with `consequence`.
    pub fn check_creation(self, fields: &Fields, consequence: &str, errors: &mut Errors) -> Option<Diagnostic> {
        const KEY: &str = "created";
        let at = *fields.duration(KEY).filter(|at| **at >= self.duration)?;
        if at >= self.limit_for(fields, KEY) {
            let (at, end) = (show_duration(at), show_duration(self.duration));
            errors.add(
                fields.line_of(KEY),
                fields.key_path(KEY),
                format!("{at} must be before the end of the run at {end}"),
            );
            return None;
        }
        Some(self.describe_late(DiagnosticKind::RunSetup, fields, KEY, consequence, errors))
    }

    /// Says that the run ends before the time under `key`.
    pub fn describe_late(
        self,
        kind: DiagnosticKind,
        fields: &Fields,
        key: &str,
        consequence: &str,
        errors: &Errors,
    ) -> Diagnostic {
        let at = show_duration(fields.duration(key).copied().unwrap_or_default());
        let text = format!("this study's run ends before {at}, so {consequence}");
        Diagnostic::new(kind, errors.format_position(fields.line_of(key)), fields.key_path(key), text)
    }
}
