//! The terminal sections on service outages and workload recovery times.

use super::{Style, TerminalBuffer};
use crate::diagnosis::{Report, blast_radius};
use crate::formats::table::Tone;
use crate::results::RunResults;
use crate::results::numbers::show_estimate;
use crate::results::text::{width, wrap};
use sim_kernel::CompactSort;
use sim_study::Estimate;

/// The maximum number of lines for workload recovery times. The HTML report has all of them.
const RECOVERY_LINES_MAX: usize = 6;

impl TerminalBuffer {
    /// Writes the rows of the public services, if there are several. The sentences above it have only the first.
    pub(super) fn write_public_services(&mut self, report: &Report) {
        let Some(mut table) = crate::answer::requests::public_services(report).filter(|it| it.rows.len() > 1) else {
            return;
        };
        let others = table.rows.len().saturating_sub(sim_eks::record::WORKLOADS_TOLD);
        table.rows.truncate(sim_eks::record::WORKLOADS_TOLD);
        for line in super::short_answer::table::lines(&table, self.style) {
            self.text.push_str(&format!("{line}\n"));
        }
        if others > 0 {
            self.write_line(Tone::Dim, &format!("  {others} more are in the report."));
        }
        self.write_newline();
    }

    /// Writes the services and dependencies that go down.
    pub(super) fn write_blast_radius(&mut self, report: &Report) {
        let mut table = report.blast_radius.text_table(true);
        if table.rows.is_empty() {
            return;
        }
        let unlimited = Style { colour: false, width: usize::MAX };
        let is_too_wide = table.to_table().lines(unlimited).iter().any(|line| width(line) > self.style.width);
        // If the table is too wide, print each cause below its row instead of in a narrow column.
        let mut causes = vec![String::new()];
        if is_too_wide && table.headings.pop_if(|(heading, _)| heading == blast_radius::CAUSE_HEADING).is_some() {
            causes.extend(table.rows.iter_mut().filter_map(Vec::pop));
        }
        for (index, lines) in table.to_table().rows(self.style).iter().enumerate() {
            lines.iter().for_each(|line| self.text.push_str(&format!("{line}\n")));
            let Some(cause) = causes.get(index).filter(|cause| !cause.is_empty()) else { continue };
            if causes.get(index + 1) != Some(cause) {
                let sharing = causes[..=index].iter().rev().take_while(|other| *other == cause).count();
                let prefix = if sharing > 1 { format!("cause of these {sharing}") } else { "cause".to_owned() };
                let lines = wrap(&format!("{prefix}: {cause}"), self.style.width - 4);
                lines.iter().for_each(|line| self.write_line(Tone::Plain, &format!("    {line}")));
            }
        }
        self.write_newline();
    }

    /// Writes each workload's recovery time, the slowest first.
    pub(super) fn write_recovery_times(&mut self, results: &RunResults) {
        let name =
            |estimate: &Estimate| Some(estimate.name.strip_prefix("workload.")?.strip_suffix(".recovery")?.to_owned());
        let named = results.findings.total.iter().filter_map(|estimate| Some((name(estimate)?, estimate)));
        let (mut affected, unaffected): (Vec<_>, Vec<_>) =
            named.partition(|(_, estimate)| estimate.mean.is_some_and(|mean| mean > 0.0));
        if affected.len() + unaffected.len() < 2 || affected.is_empty() {
            return;
        }
        affected.compact_sort_by(|(_, a), (_, b)| b.mean.unwrap_or(0.0).total_cmp(&a.mean.unwrap_or(0.0)));
        let recovery_times = affected.iter().map(|(name, estimate)| format!("{name} {}", show_estimate(estimate)));
        let mut text = format!("Recovery time by workload: {}", recovery_times.collect::<Vec<_>>().join(", "));
        if !unaffected.is_empty() {
            let names = unaffected.into_iter().map(|(name, _)| name).collect::<Vec<_>>().join(", ");
            text.push_str(&format!(". No replica lost: {names}"));
        }
        self.write_wrapped(Tone::Plain, &text, RECOVERY_LINES_MAX);
        self.write_newline();
    }
}
