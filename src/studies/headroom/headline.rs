//! The verdict of `headroom`, in one sentence: the growth, its limit, the price of the next step, and the conditions.

use super::Headroom;
use super::fix::Fix;
use super::output::{Findings, format_days, format_factor, format_reach};
use super::unknowns::GrowthRange;
use super::zone_lost::ZoneLost;
use crate::studies::shared::limits::control_plane::{ETCD_DAYS_MIN, EtcdOutlook};
use crate::studies::shared::limits::limit::Limit;
use sim_study::VerdictStatus;

/// A growth below this is shown as 1x.
const BARELY_GROWN: f64 = 1.01;

/// `condition` is the clause on the first unknown that could change the figure.
pub(super) fn conclusion(
    study: &Headroom<'_>,
    Findings { limits, fix, zone_lost, .. }: Findings<'_>,
    etcd: EtcdOutlook,
    condition: Option<&str>,
    range: Option<&GrowthRange>,
) -> (VerdictStatus, String) {
    let required = study.required_growth;
    let is_missed = study.nearest(limits).is_some_and(|limit| limit.is_known() && limit.breaks_within(required));
    if let EtcdOutlook::FullInDays(days) = etcd
        && days < ETCD_DAYS_MIN
        && !is_missed
    {
        let text = format!("etcd is full in {} at its present growth, and all writes then fail", format_days(days));
        return (VerdictStatus::Missed, text);
    }
    if !limits.iter().any(Limit::is_judged) {
        if let Some(capacity) = study.capacity() {
            return (
                VerdictStatus::Open,
                format!("{}. Without an application, no growth was judged", capacity.describe()),
            );
        }
        let text = "No limit could be judged without your cluster and workloads, or the output of ekssim snapshot";
        return (VerdictStatus::Open, text.to_owned());
    }
    let lacks_pods = "but without your cluster and workloads, nodes and pods were not judged";
    let condition = condition.or((!study.has_own_pods()).then_some(lacks_pods)).filter(|_| !is_missed);
    let verdict = match () {
        () if is_missed => VerdictStatus::Missed,
        () if condition.is_some() || limits.iter().any(|limit| limit.breaks_within(required)) => VerdictStatus::Open,
        () => VerdictStatus::Met,
    };
    match range.filter(|_| !is_missed) {
        Some(range) => (verdict, sentence_of_range(study, limits, range, zone_lost)),
        None => (verdict, sentence(study, limits, fix, condition, zone_lost)),
    }
}

fn sentence_of_range(
    study: &Headroom<'_>,
    limits: &[Limit],
    range: &GrowthRange,
    zone_lost: Option<&ZoneLost>,
) -> String {
    let high = range.high.map_or_else(|| format!("over {}", format_factor(study.horizon())), format_reach);
    let GrowthRange { unknown, how_to_narrow, .. } = range;
    let earlier = earlier_limit(study, limits, range.low).map(|clause| format!(". But {clause}")).unwrap_or_default();
    let (low, how) = (format_reach(range.low), how(study));
    // Without a limit of its own, a lost zone has the same range.
    let zone_lost =
        zone_lost.filter(|it| it.needs_more_than_capacity() || it.breaks_at().is_some_and(|at| Some(at) != range.high));
    let zone = zone_lost.map(|it| format!(", {}", it.describe(study, limits.first()))).unwrap_or_default();
    // That figure is for the high end of the range.
    let zone = zone.strip_prefix(", and ").map_or(zone.clone(), |rest| format!(", and at most {rest}"));
    let lost = zone_lost.map(ZoneLost::describe_lost_workloads).unwrap_or_default();
    format!(
        "The cluster can grow {low} to {high}{how}{zone}. That range depends on {unknown}. {how_to_narrow}{lost}{earlier}"
    )
}

/// Returns the clause on an assumed limit that may come before `reach`.
fn earlier_limit(study: &Headroom<'_>, limits: &[Limit], reach: f64) -> Option<String> {
    let first = limits.first()?;
    let growth = first.breaks_at.filter(|at| *at < reach)?;
    let when = if growth <= 1.0 { "today".to_owned() } else { format!("at {}", format_reach(growth)) };
    Some(match study.unmeasured_hpa(first) {
        Some(name) if growth < BARELY_GROWN => format!(
            "the HPA of {name} may be at its maximum already, and its maxReplicas would then have to rise first"
        ),
        Some(name) => format!("the HPA of {name} may reach its maximum {when}"),
        None => format!("an assumed limit may be reached {when} ({})", first.today.name),
    })
}

/// Says whether the figure needs replicas that nothing would add.
fn how(study: &Headroom<'_>) -> &'static str {
    if study.cluster.multiplied_workloads().is_empty() { " as it is configured" } else { " if you add replicas" }
}

fn sentence(
    study: &Headroom<'_>,
    limits: &[Limit],
    mut fix: Option<&Fix>,
    condition: Option<&str>,
    zone_lost: Option<&ZoneLost>,
) -> String {
    let mut leading = study.nearest(limits);
    // A cluster that runs is unlikely to be beyond a limit, so an assumed one gives no figure.
    if leading.is_some_and(|it| !it.is_known() && it.breaks_within(1.0)) && study.has_own_pods() {
        (leading, fix) = (limits.iter().find(|it| it.is_known() && it.breaks_at.is_some()), None);
    }
    let reach = leading.and_then(|limit| limit.breaks_at).unwrap_or(f64::INFINITY);
    let mut clauses = vec![figure(study, leading, reach)];
    // A cluster that is beyond a limit with all its zones needs no second figure.
    let zone_lost = zone_lost.filter(|_| reach > 1.0);
    clauses.extend(zone_lost.map(|it| it.describe(study, leading)));
    let lost = zone_lost.map(ZoneLost::describe_lost_workloads).unwrap_or_default();
    let earlier = earlier_limit(study, limits, reach);
    // An optional next step would hide the limit that may come first.
    let is_needed = reach <= study.required_growth;
    let priced = fix.filter(|it| reach > 1.0 && it.added_usd_a_month.is_some());
    clauses.extend(
        priced.filter(|_| is_needed).map(|it| format!("and needs {} to reach {}x", it.with_price(), it.growth)),
    );
    clauses.extend(condition.map(str::to_owned));
    let further = match (earlier, priced.filter(|_| !is_needed)) {
        (Some(clause), _) => format!(". But {clause}"),
        (None, Some(fix)) => {
            format!(". With {}, it could grow {}x while no zone is lost", fix.with_price(), fix.growth)
        }
        (None, None) => String::new(),
    };
    clauses.join(", ") + &lost + &further
}

fn figure(study: &Headroom<'_>, limit: Option<&Limit>, reach: f64) -> String {
    let (required, horizon) = (study.required_growth, format_factor(study.horizon()));
    match limit {
        None if !study.has_own_pods() => format!("The control plane holds until its load has grown {horizon}"),
        None => format!("No known limit breaks before the cluster has grown {horizon}{}", how(study)),
        Some(limit) if reach <= 1.0 => {
            let verb = if limit.is_known() { "is broken" } else { "may be reached" };
            format!("A limit {verb} today: {} ({})", limit.today.name, limit.today.effect)
        }
        Some(limit) => {
            let assumed = if limit.is_known() { "" } else { " on assumed values" };
            let short = if reach <= required { format!(", not {required}x") } else { String::new() };
            format!(
                "The cluster can grow {}{}{assumed}{short} (limit: {})",
                format_reach(reach),
                how(study),
                limit.today.name
            )
        }
    }
}
