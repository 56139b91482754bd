//! The services that go down in a run, as a table of its short answer. Many services with one cause share a row.

use crate::diagnosis::blast_radius::{DownService, ServiceResult, format_outage_duration};
use crate::diagnosis::{Report, Verdict};
use crate::results::VerdictStatus;
use crate::results::numbers::{format_chance, show};
use crate::results::short_answer::{ShortAnswer, Table, TableRow, Topic, Weight, format_grouped_names};
use crate::results::summary::count_with_noun;
use sim_eks::objects::{DowntimeLimit, ServiceLimits};
use sim_eks::record::LimitStatus;
use sim_study::Unit;

/// Up to this many services each get a row.
const SINGLE_ROWS_MAX: usize = 4;
/// The most names in a shared row. A larger group is counted, and its first service is named.
const SHARED_NAMES_MAX: usize = 3;

/// The outage of one service or dependency.
struct Outage {
    name: String,
    is_public: bool,
    /// Whether the outage exceeds a limit, or may do so.
    is_over: bool,
    /// The mean over the runs that have the outage.
    seconds: f64,
    longest_s: f64,
    is_unfinished: bool,
    limit: String,
    chance: f64,
    cause: String,
}

impl Outage {
    fn of_judged(service: &ServiceResult) -> Outage {
        Outage {
            name: if service.is_dependency { format!("dependency {}", service.name) } else { service.name.clone() },
            is_public: service.is_public,
            is_over: service.status != LimitStatus::Within,
            seconds: service.downtime_s,
            longest_s: service.longest_downtime_s.unwrap_or(service.downtime_s),
            is_unfinished: service.has_no_bound(),
            limit: match service.limit_s {
                None => "none".to_owned(),
                Some(limit_s) if service.status == LimitStatus::Within && service.downtime_s > limit_s => {
                    format!("{} (excused)", show(Unit::Seconds, limit_s))
                }
                Some(limit_s) => show(Unit::Seconds, limit_s),
            },
            chance: service.chance(),
            cause: service.cause.clone(),
        }
    }

    fn of_unjudged(service: &DownService) -> Outage {
        Outage {
            name: if service.is_dependency() { format!("dependency {}", service.name) } else { service.name.clone() },
            is_public: false,
            is_over: false,
            seconds: service.downtime_s,
            longest_s: service.longest_downtime_s.unwrap_or(service.downtime_s),
            is_unfinished: service.is_unfinished,
            limit: String::new(),
            chance: service.chance(),
            cause: service.cause_text(false),
        }
    }
}

/// Returns the outages that exceed a limit or, if none does, those that are not brief. The most harmful come first.
fn outages(report: &Report) -> Vec<Outage> {
    let radius = &report.blast_radius;
    let Some(limits) = &radius.limits else {
        let lasting = radius.down.iter().chain(&radius.dependencies).filter(|service| !service.is_brief());
        return lasting.map(Outage::of_unjudged).collect();
    };
    // A partial loss of requests is stated with the objective that it leaves open.
    let is_outage = |it: &&ServiceResult| !it.is_brief() && (it.downtime_s > 0.0 || it.losing_requests_s.is_none());
    let mut all: Vec<Outage> = limits.services.iter().filter(is_outage).map(Outage::of_judged).collect();
    let is_any_over = all.iter().any(|outage| outage.is_over);
    all.retain(|outage| outage.is_over == is_any_over);
    all
}

/// Returns how many services go down, and the longest outage.
pub(super) fn count_and_worst(report: &Report) -> (String, String) {
    let all = outages(report);
    let state = if all.iter().any(|outage| outage.is_over) { "over the limit" } else { "down for 30 s or more" };
    let worst = all.iter().max_by(|a, b| a.longest_s.total_cmp(&b.longest_s));
    let worst = worst.map(|it| format!("{}, {}", it.name, format_outage_duration(it.longest_s, it.is_unfinished)));
    (format!("{} {state}", all.len()), worst.unwrap_or_default())
}

pub(super) fn add_outages(answer: &mut ShortAnswer, report: &Report, verdict: &Verdict) {
    report.objects().service_limits.iter().for_each(|limits| answer.add_limits(limits));
    let all = outages(report);
    // If a limit is exceeded so rarely that the verdict is still MET, a caveat says so.
    if verdict.outcome() == Some(VerdictStatus::Met) && all.iter().any(|outage| outage.is_over) {
        return;
    }
    let mut groups: Vec<Vec<&Outage>> = Vec::new();
    for outage in &all {
        let key = |it: &Outage| (it.is_public, it.limit.clone(), it.cause.clone());
        match groups.iter_mut().find(|group| all.len() > SINGLE_ROWS_MAX && key(group[0]) == key(outage)) {
            Some(group) => group.push(outage),
            None => groups.push(vec![outage]),
        }
    }
    let namespace = shared_namespace(&all);
    let rows = groups.iter().enumerate().map(|(index, group)| row(index, group, namespace)).collect();
    let heading = namespace.map_or_else(|| "service".to_owned(), |namespace| format!("service in {namespace}"));
    answer.add_table(Table::new("service", &[&heading, "down for", "limit", "placements", "cause"], 1..4, rows));
}

/// Returns the namespace of the first service, if most services share it.
fn shared_namespace(all: &[Outage]) -> Option<&str> {
    let (namespace, _) = all.first()?.name.split_once('/')?;
    let sharing = all.iter().filter(|it| it.name.split_once('/').is_some_and(|(own, _)| own == namespace)).count();
    // A DaemonSet has no namespace in its name, and would seem to be in this one.
    let is_clear = all.iter().all(|outage| outage.name.contains(['/', ' ']));
    (sharing > 1 && 2 * sharing > all.len() && is_clear).then_some(namespace)
}

fn row(index: usize, group: &[&Outage], namespace: Option<&str>) -> TableRow {
    let name = |outage: &&Outage| {
        let rest = namespace.and_then(|namespace| outage.name.strip_prefix(namespace)?.strip_prefix('/'));
        rest.unwrap_or(&outage.name).to_owned()
    };
    let (first, names): (_, Vec<String>) = (group[0], group.iter().map(name).collect());
    let name = match (names.len(), first.is_public) {
        (..=SHARED_NAMES_MAX, true) => format!("{} (public)", format_grouped_names(&names)),
        (..=SHARED_NAMES_MAX, false) => format_grouped_names(&names),
        (count, true) => format!("{count} public services, such as {}", names[0]),
        (count, false) => format!("{count} services, such as {}", names[0]),
    };
    let highest = |value: fn(&Outage) -> f64| group.iter().map(|outage| value(outage)).fold(0.0, f64::max);
    let time = match (group.len(), group.iter().any(|outage| outage.is_unfinished)) {
        (1, is_unfinished) | (_, is_unfinished @ true) => format_outage_duration(first.seconds, is_unfinished),
        _ => format!("<= {}", show(Unit::Seconds, highest(|it| it.longest_s))),
    };
    let chance = match highest(|it| it.chance) {
        chance if group.iter().all(|it| format_chance(it.chance) == format_chance(chance)) => format_chance(chance),
        chance => format!("<= {:.0} %", 100.0 * chance),
    };
    let cells = vec![name, time, first.limit.clone(), chance, first.cause.clone()];
    let weight = match (index, first.is_over) {
        (0, _) | (1, true) => Weight::Essential,
        (..3, _) | (_, true) => Weight::Important,
        _ => Weight::Useful,
    };
    TableRow { folded: group.len() - 1, ..TableRow::new(None, weight, cells) }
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
