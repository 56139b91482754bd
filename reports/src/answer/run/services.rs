//! What the short answer of a run says about its services, apart from the opening table.

use crate::diagnosis::Report;
use crate::diagnosis::blast_radius::format_outage_duration;
use crate::results::numbers::show;
use crate::results::short_answer::{ShortAnswer, Topic, Weight};
use crate::results::summary::count_with_noun;
use sim_eks::objects::{DowntimeLimit, ServiceLimits};
use sim_eks::record::LimitStatus;
use sim_study::Unit;

/// Returns how many services exceed a limit or, if none does, go down for more than a brief time, and the longest outage.
pub(super) fn count_and_worst(report: &Report) -> (String, String) {
    let (radius, mut outages) = (&report.blast_radius, Vec::new());
    let judged = radius.limits.iter().flat_map(|it| &it.services);
    let is_any_over = judged.clone().any(|it| it.status != LimitStatus::Within);
    for it in judged.filter(|it| !it.is_brief() && (it.status != LimitStatus::Within) == is_any_over) {
        outages.push((&it.name, it.longest_downtime_s.unwrap_or(it.downtime_s), it.has_no_bound()));
    }
    for it in radius.down.iter().chain(&radius.dependencies).filter(|it| radius.limits.is_none() && !it.is_brief()) {
        outages.push((&it.name, it.longest_downtime_s.unwrap_or(it.downtime_s), it.is_unfinished));
    }
    let state = if is_any_over { "over the limit" } else { "down for 30 s or more" };
    let worst = outages.iter().filter(|it| it.1 > 0.0).max_by(|a, b| a.1.total_cmp(&b.1));
    let worst = worst
        .map(|&(name, seconds, has_no_bound)| format!("{name}, {}", format_outage_duration(seconds, has_no_bound)));
    (format!("{} {state}", outages.len()), worst.unwrap_or_default())
}

impl ShortAnswer {
    /// Adds the remark on the limits of the services, and on who set them.
    pub fn add_limits(&mut self, limits: &ServiceLimits) {
        let describe =
            |limit: Option<DowntimeLimit>, default: sim_kernel::SimDuration| match limit.map(DowntimeLimit::duration) {
                None => format!("{} (the default of ekssim)", show(Unit::Seconds, default.as_secs_f64())),
                Some(None) => "any time (set in the input)".to_owned(),
                Some(Some(limit)) => format!("{} (set in the input)", show(Unit::Seconds, limit.as_secs_f64())),
            };
        let own = match limits.namespaces.len() + limits.services.len() {
            0 => String::new(),
            count => format!(
                ". The input has {} for single services or namespaces",
                count_with_noun(count as u64, "setting")
            ),
        };
        let [public, other] = [
            describe(limits.public, ServiceLimits::DEFAULT_PUBLIC),
            describe(limits.other, ServiceLimits::DEFAULT_OTHER),
        ];
        self.add(
            Topic::Limits,
            Weight::Background,
            format!("a public service may be down for {public}, and any other for {other}{own}"),
        );
    }
}
