//! The verdict of a diff, and the first sentence of its summary.

use super::Diff;
use super::classification::MetricFinding;
use super::cost::REPORTED_DIFFERENCE_MIN_USD;
use super::incident_comparison::IncidentResult;
use super::incidents::IncidentKind;
use reports::Cell;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::quantity::counted;
use sim_study::VerdictStatus;

impl Diff<'_> {
    /// Returns the monthly cost in US dollars before and after the change, if normal operation was simulated. The cost
    /// is zero before a cluster is created and after it is deleted.
    pub(super) fn monthly_costs(&self, rows: &[IncidentResult]) -> Option<[f64; 2]> {
        let usd = rows.first()?.monthly_cost_usd;
        usd.iter().any(Option::is_some).then(|| usd.map(|usd| usd.unwrap_or(0.0)))
    }

    pub(super) fn exceeds_cost_limit(&self, rows: &[IncidentResult]) -> bool {
        self.limits
            .cost
            .zip(self.monthly_costs(rows))
            .is_some_and(|(limit, [before, after])| limit.is_exceeded(before, after))
    }

    /// Returns the diff's verdict. The verdict is missed if there is a regression, a reference is broken, or a limit is exceeded, and
    /// inconclusive if a regression cannot be ruled out. If the change creates the cluster, there is nothing to compare
    /// with, so the result is `None` unless the cost limit is exceeded or its services go unjudged.
    pub(super) fn verdict(&self, rows: &[IncidentResult]) -> Option<VerdictStatus> {
        let has = |finding| rows.iter().any(|row| row.most_severe_finding() == finding);
        if has(MetricFinding::Worse) || self.exceeds_cost_limit(rows) || self.fails_for_removals() {
            Some(VerdictStatus::Missed)
        } else if self.comparison.before().is_none() && self.comparison.after().is_some() {
            let is_open = self.creates_cluster_with_workloads() && !self.unsimulated_changes().is_empty();
            is_open.then_some(VerdictStatus::Open)
        } else if has(MetricFinding::Inconclusive)
            || !self.unsimulated_changes().is_empty()
            || rows.iter().any(IncidentResult::is_mostly_down_before)
        {
            Some(VerdictStatus::Open)
        } else {
            Some(VerdictStatus::Met)
        }
    }

    pub(super) fn headline(&self, rows: &[IncidentResult]) -> String {
        let [before, after] = self.monthly_costs(rows).unwrap_or_default();
        let limit = self.limits.cost.filter(|_| self.exceeds_cost_limit(rows));
        let limit_note = limit.map_or_else(String::new, |limit| format!(" (the limit is {limit})"));
        let usd = |amount: f64| Cell::usd(amount.abs()).text;
        let (broken_count, deletion_count) = (self.comparison.broken_references().len(), self.deletions().count());
        let deletion_clause = (deletion_count > 0)
            .then(|| format!("removes {} whose loss is not checked", counted(deletion_count, "resource")));
        match (self.comparison.before(), self.comparison.after()) {
            (None, Some(_)) => {
                let misses = |row: &IncidentResult| {
                    row.lines.iter().any(|line| line.cells[1].outcome == Some(VerdictStatus::Missed))
                };
                let (missed, all) = self.count_incidents(rows, misses);
                let all = counted(all, "incident");
                format!(
                    "This change creates a cluster that costs {} a month{limit_note} and misses its target in {missed} of {all}, \
                     with no earlier cluster to compare it with",
                    usd(after)
                )
            }
            (Some(_), None) => {
                format!(
                    "This change deletes the cluster, which stops all its services and saves {} a month",
                    usd(before)
                )
            }
            _ if broken_count > 0 => {
                format!("This change breaks {}, so nothing was simulated", counted(broken_count, "reference"))
            }
            _ if rows.iter().all(|row| row.total_runs == 0 && row.lines.is_empty()) => {
                match (deletion_clause, self.unsimulated_changes().len()) {
                    (Some(clause), _) => format!("This change {clause}, and nothing was simulated"),
                    (None, 0) if self.defects.iter().any(|it| it.kind == sim_eks::objects::DefectKind::ThinMargin) => {
                        "This change affects no incident".to_owned()
                    }
                    (None, 0) => {
                        "This change does not affect the model of the cluster, so nothing was simulated".to_owned()
                    }
                    (None, count) => {
                        format!("This change has {} whose effect cannot be simulated", counted(count, "part"))
                    }
                }
            }
            _ => {
                let scope = if self.comparison.changes_dependencies() { " (databases are not priced)" } else { "" };
                let cost = match after - before {
                    _ if is_cost_difference_noise(rows) && limit.is_none() => {
                        Some(format!("has no clear effect on the cost{scope}"))
                    }
                    more if more >= REPORTED_DIFFERENCE_MIN_USD => {
                        Some(format!("costs {} more a month{limit_note}{scope}", usd(more)))
                    }
                    // A broken cluster uses fewer nodes and less traffic. Do not report that as a saving.
                    _ if rows[0].most_severe_finding() <= MetricFinding::Accepted => None,
                    less if less <= -REPORTED_DIFFERENCE_MIN_USD => Some(format!("saves {} a month{scope}", usd(less))),
                    _ => Some(format!("costs the same{scope}")),
                };
                let clauses: Vec<String> = self
                    .presence_clauses()
                    .into_iter()
                    .chain(deletion_clause)
                    .chain(cost)
                    .chain(self.effect_clauses(rows))
                    .collect();
                format!("This change {}", join_with_and(&clauses))
            }
        }
    }

    /// Returns the headline's clauses on how the change affects normal operation and the incidents, and on what happens
    /// while it is applied.
    fn effect_clauses(&self, rows: &[IncidentResult]) -> Vec<String> {
        let count = |finding| self.count_incidents(rows, |row| row.most_severe_finding() == finding);
        let ((worse, all), (better, _)) = (count(MetricFinding::Worse), count(MetricFinding::Better));
        let (inconclusive, slightly) = (count(MetricFinding::Inconclusive).0, count(MetricFinding::SlightlyWorse).0);
        let (total, all) = (all, counted(all, "incident"));
        let mut clauses = Vec::new();
        clauses.extend(match rows[0].most_severe_finding() {
            MetricFinding::Worse | MetricFinding::Accepted => Some("harms normal operation".to_owned()),
            MetricFinding::Inconclusive => Some("may harm normal operation".to_owned()),
            MetricFinding::Better => Some("improves normal operation".to_owned()),
            _ => None,
        });
        let margins = self.incidents.iter().zip(rows).find(|(it, _)| it.kind == IncidentKind::Margins);
        clauses.extend(margins.and_then(|(_, row)| match row.most_severe_finding() {
            MetricFinding::Worse | MetricFinding::Accepted => Some("leaves too little margin".to_owned()),
            MetricFinding::Better => Some("restores a margin".to_owned()),
            _ => None,
        }));
        let counts = [
            (worse, "worse"),
            (count(MetricFinding::Accepted).0, "worse as accepted"),
            (count(MetricFinding::TradeOff).0, "worse as a trade-off"),
            (slightly, "slightly worse"),
            (better, "better"),
        ];
        let mut counts = counts.into_iter().filter(|(count, _)| *count > 0);
        let first = counts.next().map(|(count, how)| format!("{count} of {all} {how}"));
        let changed: Vec<String> =
            first.into_iter().chain(counts.map(|(count, how)| format!("{count} {how}"))).collect();
        match (changed.is_empty(), inconclusive) {
            (true, 0) if total == 0 => clauses.push("affects no incident".to_owned()),
            (true, 0) if total == 1 => clauses.push("does not make the incident worse".to_owned()),
            (true, 0) => clauses.push(format!("makes none of {all} worse")),
            (true, _) => clauses.push(format!("is inconclusive in {inconclusive} of {all}")),
            (false, 0) => clauses.push(format!("makes {}", join_with_and(&changed))),
            (false, _) => clauses.push(format!("makes {} ({inconclusive} inconclusive)", join_with_and(&changed))),
        }
        let transitions =
            self.incidents.iter().zip(rows).filter(|(it, _)| matches!(it.kind, IncidentKind::Transition(_)));
        clauses.extend(match transitions.map(|(_, row)| row.most_severe_finding()).min() {
            Some(MetricFinding::Worse | MetricFinding::Accepted) => {
                Some("causes an outage while it is applied".to_owned())
            }
            Some(MetricFinding::Inconclusive) => Some("may cause an outage while it is applied".to_owned()),
            Some(MetricFinding::DisruptedDuringUpdate) => Some("disrupts services while it is applied".to_owned()),
            _ => None,
        });
        clauses
    }

    /// Returns two counts: the incidents whose result satisfies `predicate`, and all incidents. Normal operation,
    /// transitions and scenarios that do not apply to the cluster are not counted.
    fn count_incidents(&self, rows: &[IncidentResult], predicate: impl Fn(&IncidentResult) -> bool) -> (usize, usize) {
        let all = self.incidents.iter().zip(rows);
        let all = all.filter(|(it, _)| {
            matches!(
                it.kind,
                IncidentKind::Fault
                    | IncidentKind::Derived
                    | IncidentKind::RolloutOfNewServices
                    | IncidentKind::ScaleOut
            ) && it.newest_model().is_some()
        });
        all.fold((0, 0), |(some, all), (_, row)| (some + usize::from(predicate(row)), all + 1))
    }
}

/// Returns whether the monthly costs of normal operation differ, but only by chance.
pub(super) fn is_cost_difference_noise(rows: &[IncidentResult]) -> bool {
    rows.first().is_some_and(|row| row.is_cost_difference_noise)
}

/// Formats items as `a`, `a and b`, or `a, b and c`.
pub(super) fn join_with_and(items: &[String]) -> String {
    short_list(items, usize::MAX, ListStyle::And)
}
