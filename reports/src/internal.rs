//! Items that this crate exposes only for the `ekssim` crate. This module is not part of the public API, and may change
//! in any release.

pub use crate::answer::accident::{ACCIDENT, is_served_by_accident};
pub use crate::answer::alternatives::sweep_table::CHOSEN_ROW_KEY;
pub use crate::answer::alternatives::{
    Choice, Contender, RESIZED, RESIZED_LABEL, SAME_PRICE_FACTOR, UNCHANGED, gain_for_users, is_clearly_worse,
    name_and_target,
};
pub use crate::answer::alternatives::{name_missed_target, short_heading};
pub use crate::answer::leading_outage::leading_outage;
pub use crate::answer::question::NOT_ENOUGH;
pub use crate::answer::requests::requesters;
pub use crate::answer::run::VARIANT_CHANGE_FIELD;
pub use crate::answer::run::remedies::UNPROVEN_FIX;
pub use crate::diagnosis::autoscaler_tags::{MissingTag, missing_tags};
pub use crate::diagnosis::egress::zone_of_shared_nat_gateway;
pub use crate::diagnosis::judge::{Blame, Evidence, Judged, Miss, added_defect, judge, judge_study};
pub use crate::diagnosis::run_warnings::{
    assumed_replicas_warning, is_met_on_average, is_same_warning, is_unfinished_change,
};
pub use crate::diagnosis::scope::{Gap, base_scenario, unevaluated_policies, unjudged_variant_notes};
pub use crate::diagnosis::verdict::judge_deciding;
pub use crate::diagnosis::verdict::limits::{
    decide, is_judged_by_placement, is_limit, judged_metric, reported_metric, test_count,
};
pub use crate::formats::drill_timeline::{Agreement, ComparedMilestone, MedianAndRange};
pub use crate::formats::figures::targets::chart_target;
pub use crate::formats::html::ROW_COMMANDS_KEY;
pub use crate::formats::html::{USER_CHARTS, replay_to_store};
pub use crate::formats::terminal::short_answer::brief_without_footer;
pub use crate::formats::write::{ExclusiveList, FileList, NewFile, OutputDirectory, replace_file, start_of_file};
pub use crate::results::numbers::significant;
pub use crate::results::replay_outage::ReplayOutage;
pub use crate::results::study_result::scorecard::incident_name;
pub use crate::results::summary::shell_quote;

/// The data of an audit.
pub mod audit {
    pub use crate::results::audit::*;
}

/// The figures of a benchmark.
pub mod benchmark {
    pub use crate::results::benchmark::{FigureRow, Figures, Order, Sample};
}

/// The table of causes.
pub mod causes {
    pub use crate::diagnosis::cause::{Area, CAUSES, CauseInfo, RemedyId, Role, Trait};
}

/// The paired runs that order the causes of a miss.
pub mod experiment {
    pub use crate::diagnosis::experiment::{CauseTrial, Effect, Experiment, Suspect, Trigger};
}

/// The answer that each command builds.
pub mod answer {
    pub use crate::answer::judged::{DEPENDS_ON_REPLICAS, Headline, STATE_REPLICAS, preparation};
    pub use crate::answer::requests::TIME_LOST_NOTE;
    pub use crate::answer::study::format_cell;
    pub use crate::answer::{Answer, Entry};
    pub use crate::results::numbers::format_chance;
    pub use crate::results::sentence_format::{capitalized, capitalized_unless_a_name, uncapitalized};
    pub use crate::results::short_answer::{
        Action, NextStep, Place, Problem, ShortAnswer, Table, TableRow, Topic, format_grouped_names, format_names,
    };
    pub use crate::results::study_result::label::Label;
}

use crate::diagnosis::Judgement;
use crate::diagnosis::blast_radius::{self, LimitResults, ServiceResult, ZoneRuns};
use crate::results::Difference;
use sim_eks::Model;
use sim_study::Estimate;

/// Formats the value on which an objective's verdict is based. Unlike [`Judgement::figure`], it omits the confidence
/// interval.
pub fn format_verdict_value(judgement: &Judgement) -> String {
    judgement.value_and_interval().0
}

/// Converts the estimate of a paired difference to a table cell's difference.
pub fn difference_of(estimate: &Estimate) -> Option<Difference> {
    Difference::of(estimate)
}

/// Describes the downtime of each service that was down in any run, also if the scenario has no service limits.
pub fn service_results(model: &Model, zones: &[ZoneRuns<'_>]) -> Vec<ServiceResult> {
    LimitResults::of(model, zones).services
}

/// Returns the fraction of pod placements in which a service's outage occurs.
pub fn chance_of_outage(service: &ServiceResult) -> f64 {
    service.chance()
}

/// Returns whether an outage is long enough to be averaged with a service's longest outage.
pub fn is_comparable_outage(downtime_s: f64, longest_s: f64) -> bool {
    blast_radius::is_comparable_outage(downtime_s, longest_s)
}
pub use crate::answer::headline::limits::until_repair;
pub use crate::answer::requests::comparison::{RequestRows, with_sweep_tables};
