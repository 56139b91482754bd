//! Tells what some fixes do to each weakness: what is gone, what remains, and what was hidden behind it.

use super::confirmation::Confirmation;
use super::findings::Finding;
use super::survey::Survey;
use super::weaknesses::{Weakness, expected_harm_s};
use crate::studies::shared::cluster_incidents::Scope;
use crate::studies::shared::fixes::objections::SMALLER_HARM_FRACTION;
use crate::studies::shared::root_cause::WeaknessId;
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::FixEffect;
use reports::results::numbers::format_chance;
use reports::show_value;
use sim_study::Unit;

impl Confirmation {
    /// Returns what the fixes do to a weakness of the survey `before`. It is removed only if its cause is gone too.
    pub fn effect_on(&self, weakness: &Weakness, before: &Survey) -> FixEffect {
        let left = self.findings_left(weakness, before);
        let is_edited =
            self.tested.iter().any(|fix| fix.addresses(&weakness.id, &weakness.main().context.cause_objects));
        let harm_before: f64 = weakness.primary_findings().map(expected_harm_s).sum();
        let is_smaller = left.iter().map(|it| expected_harm_s(it)).sum::<f64>() < SMALLER_HARM_FRACTION * harm_before;
        match (left.is_empty(), is_edited) {
            _ if self.leaves_quorum_exposed(weakness, before) => FixEffect::Unchanged,
            (true, true) => FixEffect::Removed,
            // A defect needs no run, so its absence is certain.
            (true, false) if weakness.id.kind.is_observed() => FixEffect::Removed,
            // Rare harm is absent from most audits anyway.
            (true, false) if weakness.main().is_confirmed => FixEffect::Masked,
            (false, true) if is_smaller => FixEffect::Improved,
            _ => FixEffect::Unchanged,
        }
    }

    /// Returns the findings in which the services of a weakness still suffer the same harm in the same incident, even if
    /// the diagnosed cause has changed. Harm that belongs to another weakness of `before` is left out. So is a failover
    /// that is not triggered, which no change can remove and which is a weakness of its own.
    pub fn findings_left(&self, weakness: &Weakness, before: &Survey) -> Vec<&Finding> {
        let is_another = |id: &WeaknessId| {
            let has_id = |finding: &Finding| finding.decides() && finding.impact.cause.id == *id;
            before.findings.iter().any(has_id) && !weakness.findings.iter().any(has_id)
        };
        let mut left = Vec::new();
        for new in
            self.survey.findings.iter().chain(self.survey.dropped.iter().filter(|_| weakness.stays_within_limits))
        {
            let (id, case) = (&new.impact.cause.id, self.survey.case_of(new));
            let is_same_harm = |old: &Finding| {
                (&old.impact.root, old.impact.harm) == (&new.impact.root, new.impact.harm)
                    && before.case_of(old).is_same_as(case)
            };
            let takes_its_place = || {
                new.is_likely()
                    && id.kind != Cause::FailoverTrigger
                    && weakness.primary_findings().any(is_same_harm)
                    && !is_another(id)
            };
            if *id == weakness.id || takes_its_place() {
                left.push(new);
            }
        }
        left
    }

    /// Returns whether the weakness is a service's own in a zone failure, and its quorum stays in too few zones.
    fn leaves_quorum_exposed(&self, weakness: &Weakness, before: &Survey) -> bool {
        let objects = &weakness.main().context.root_objects;
        weakness.main().impact.is_caused_by_root()
            && weakness.primary_findings().any(|finding| before.case_of(finding).first.scope == Scope::Zone)
            && self.exposed_quorums.iter().any(|it| objects.contains(&Subject::Workload(it.clone())))
    }

    /// Returns a clause on what the fixes leave of a weakness, or on what it hid. Returns `None` if it is simply gone.
    pub fn describe_rest(&self, weakness: &Weakness, before: &Survey) -> Option<String> {
        if self.leaves_quorum_exposed(weakness, before) {
            return Some(format!("the quorum of {} needs nodes in a third zone", weakness.main().impact.root));
        }
        let is_own = |finding: &Finding| finding.impact.cause.id == weakness.id;
        let worst = self
            .findings_left(weakness, before)
            .into_iter()
            .max_by_key(|it| (is_own(it), expected_harm_s(it) as u64))?;
        let chance = if worst.chance < 1.0 {
            format!(" ({} of pod placements)", format_chance(worst.chance))
        } else {
            String::new()
        };
        let harm = format!("{} in {}{chance}", worst.impact.describe(), self.survey.case_of(worst).title());
        Some(match is_own(worst) {
            true => format!("some harm remains: {harm}"),
            false => format!("with that change, another weakness shows: {harm}, because {}", worst.impact.cause.text),
        })
    }

    /// Describes the effect on a weakness whose own fix was tested.
    pub fn describe_effect(&self, weakness: &Weakness, before: &Survey) -> String {
        if let Some(rest) = self.describe_rest(weakness, before) {
            let remains = self.remaining.iter().any(|it| it.id == weakness.id);
            return if remains { rest } else { format!("its cause is gone, but {rest}") };
        }
        if let Some(lesser) = self.remaining.iter().find(|it| it.id == weakness.id).map(Weakness::main) {
            return format!(
                "only lesser harm remains: {} in {}",
                lesser.impact.describe(),
                self.survey.case_of(lesser).title()
            );
        }
        let (main, mut longest_s) = (&weakness.main().impact, 0.0_f64);
        for (run, outcome) in &self.survey.runs {
            if weakness.primary_findings().any(|it| before.case_of(it).is_same_as(&self.survey.cluster.cases[run.case]))
            {
                let own =
                    outcome.outages_within_limit.iter().filter(|it| it.service == main.service && it.root == main.root);
                longest_s = own.fold(longest_s, |longest, outage| longest.max(outage.downtime_s));
            }
        }
        let is_other = |it: &&Weakness| it.decides && it.services().contains(&main.service.as_str());
        match self.remaining.iter().find(is_other).filter(|_| weakness.decides) {
            Some(other) => format!("gone, but {} still suffers from {}", main.service, other.id.name()),
            None if longest_s < 1.0 => "gone".to_owned(),
            None => format!(
                "gone: {} stays within its limit, and is down for up to {}",
                main.service,
                show_value(Unit::Seconds, longest_s.round())
            ),
        }
    }
}
