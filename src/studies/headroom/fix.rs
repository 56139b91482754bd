//! The changes that let the cluster grow further. They are judged as the cluster itself is, and every limit that they
//! meet on the way adds a step. The growth that a fix promises is one at which no judged limit broke.

mod step;

use super::cluster::GrowingCluster;
use super::{Headroom, confirmation, full_zone, round_factor_down};
use crate::runs::Runner;
use crate::studies::shared::limits::ThinMargin;
use crate::studies::shared::limits::limit::{Kind, Limit};
use crate::studies::shared::limits::tiers::{self, TierReach, tier_name};
use serde_json::{Value, json};
use sim_eks::Model;
use sim_study::StudyError;
use step::Step;

/// The most growth factors that are aimed for, each lower than the last.
const TARGETS_MAX: usize = 3;
/// The most times that steps are added for one target.
const ROUNDS_MAX: usize = 8;
/// The least ratio by which a fix must raise the growth.
const GAIN_MIN: f64 = 1.05;

#[derive(Clone)]
pub(super) struct Fix {
    /// An imperative in lower case, without a final period.
    pub text: String,
    /// A noun phrase, such as `more replicas and nodes`.
    pub brief: String,
    /// The `--set` arguments that apply it; empty if a step has none.
    pub sets: Vec<String>,
    /// The growth that the cluster then bears.
    pub growth: f64,
    /// What the cluster costs more than today at that growth, without the cost of requests.
    pub added_usd_a_month: Option<f64>,
}

/// The search for the fix of the limit that breaks at `today`.
struct Search<'s> {
    study: &'s Headroom<'s>,
    limits: &'s [Limit],
    tiers: &'s [TierReach],
    runner: &'s Runner<'s>,
    today: f64,
}

/// The steps that reach a target with the monthly cost there, or the growth at which a limit breaks that no step moves.
type Attempt = Result<(Vec<Step>, Option<f64>), f64>;

/// Returns the fix for `nearest`, which is one of `limits`.
pub(super) fn find(
    study: &Headroom<'_>,
    nearest: &Limit,
    limits: &[Limit],
    tiers: &[TierReach],
    usd_today: Option<f64>,
    runner: &Runner<'_>,
) -> Result<Option<Fix>, StudyError> {
    let Some(today) = nearest.breaks_at else { return Ok(None) };
    let search = Search { study, limits, tiers, runner, today };
    // Twice the growth is enough, unless a certain one is asked for and missed.
    let is_asked_for = today <= study.required_growth && study.required_growth > 1.0;
    let mut target =
        if is_asked_for { study.required_growth } else { round_factor_down(study.horizon().min(2.0 * today)) };
    for _ in 0..TARGETS_MAX {
        target = match search.attempt(target)? {
            Ok((steps, usd)) => {
                let added_usd = usd.zip(usd_today).map(|(grown, today)| (grown - today).round().max(0.0));
                return Ok((!steps.is_empty()).then(|| Fix::of(steps, target, added_usd)));
            }
            Err(growth) if growth > today * GAIN_MIN * GAIN_MIN => round_factor_down(growth / GAIN_MIN),
            // The steps themselves may have broken that limit.
            Err(growth) if growth < today / GAIN_MIN || today <= 1.0 => round_factor_down((today * target).sqrt()),
            Err(_) => break,
        };
        if target < today * GAIN_MIN {
            break;
        }
    }
    Ok(None)
}

impl Fix {
    /// Returns the brief name with the price, if that is known.
    pub fn with_price(&self) -> String {
        match self.added_usd_a_month {
            None => self.brief.clone(),
            Some(..1.0) => format!("{} at no cost", self.brief),
            Some(usd) => format!("{} for {} a month more", self.brief, reports::Cell::usd(usd).text),
        }
    }

    pub fn to_json(&self) -> Value {
        json!({ "name": self.text, "set": self.sets, "growth": self.growth, "added_usd_a_month": self.added_usd_a_month })
    }

    fn of(mut steps: Vec<Step>, growth: f64, added_usd_a_month: Option<f64>) -> Fix {
        // A quota must be raised before the nodes that need it.
        steps.sort_by_key(|step| !matches!(step.kind, Kind::Platform(_) | Kind::Ec2Quota));
        let has_settings = steps.iter().all(|step| step.subnet_prefix.is_none());
        let sets = steps.iter().flat_map(|step| step.sets.clone()).filter(|_| has_settings).collect();
        let (mut clauses, brief) = (Vec::new(), brief_name(&steps));
        while let Some(kind) = steps.first().map(|step| step.kind.name()) {
            let alike: Vec<String> = steps.extract_if(.., |step| step.kind.name() == kind).map(|it| it.text).collect();
            match &alike[..] {
                [first, others @ ..] if others.len() > 1 => {
                    clauses.push(format!("{first} (the report has {} more such changes)", others.len()))
                }
                _ => clauses.extend(alike),
            }
        }
        let last = clauses.pop().unwrap_or_default();
        let text = if clauses.is_empty() { last } else { format!("{}, and {last}", clauses.join(", ")) };
        Fix { text, brief, sets, growth, added_usd_a_month }
    }
}

fn brief_name(steps: &[Step]) -> String {
    let (mut more, mut has_others) = (Vec::new(), false);
    for step in steps {
        let sets_replicas = step.sets.iter().any(|set| set.contains(".replicas="));
        match step.kind {
            Kind::Hpa(_) => more.push("replicas"),
            Kind::ServiceLoad(_) | Kind::CoreDns if sets_replicas => more.push("replicas"),
            Kind::NodeGroup(_) | Kind::NodePool(..) | Kind::AllNodes => more.push("nodes"),
            Kind::Subnet => more.push("IP addresses"),
            Kind::Platform(_) | Kind::Ec2Quota | Kind::FargateVcpus | Kind::Quota(..) => more.push("quota"),
            _ => has_others = true,
        }
    }
    more.sort_by(|a, b| b.cmp(a));
    more.dedup();
    if has_others || more.len() > 2 { "a fix".to_owned() } else { format!("more {}", more.join(" and ")) }
}

impl Search<'_> {
    fn attempt(&self, target: f64) -> Result<Attempt, StudyError> {
        let (mut steps, mut changed, mut limits) = (Vec::new(), None, self.limits.to_vec());
        let mut usd = None;
        for _ in 0..ROUNDS_MAX {
            let cluster = changed.as_ref().unwrap_or(&self.study.cluster);
            let (usage, before) = (cluster.usage_at(target), steps.clone());
            let obstacles: Vec<&Limit> =
                limits.iter().filter(|it| self.is_obstacle(it, &cluster.model, target)).collect();
            let Some(nearest) = obstacles.first().map(|limit| limit.breaks_at.unwrap_or(1.0)) else {
                return Ok(Ok((steps, usd)));
            };
            let mut immovable = None;
            for limit in obstacles {
                let added = match limit.index {
                    _ if !limit.is_judged() => None,
                    _ if limit.today.kind.depends_on_tier() => {
                        self.higher_tier(limit, &cluster.model, target).map(|it| vec![it])
                    }
                    Some(index) => step::for_limit(cluster, limit, &usage[index], target),
                    None => step::for_limit(cluster, limit, &limit.today, target),
                };
                immovable = immovable.or(limit.breaks_at.filter(|_| added.is_none()));
                added.into_iter().flatten().for_each(|step| add(&mut steps, step));
            }
            // The other steps may move a limit that has none of its own, so it counts only once they are exhausted.
            let Some(cluster) = self.apply(&steps).filter(|_| steps != before) else {
                return Ok(Err(immovable.unwrap_or(nearest)));
            };
            (limits, usd) = self.judge(&cluster, target)?;
            changed = Some(cluster);
        }
        Ok(Err(limits.iter().find_map(|limit| limit.breaks_at).unwrap_or(1.0)))
    }

    /// Returns whether a limit breaks within `target`, or has too thin a margin. A doubt that comes before the limit to
    /// fix, and that no step removes, is reported on its own.
    fn is_obstacle(&self, limit: &Limit, model: &Model, target: f64) -> bool {
        let is_earlier_doubt = |old: &Limit| {
            let has_no_step = !old.is_judged() || !old.is_known() && old.today.kind.depends_on_tier();
            old.today.name == limit.today.name && has_no_step && old.breaks_at.is_some_and(|at| at < self.today)
        };
        let is_thin = limit.today.observed.is_none() && ThinMargin::of(&limit.today, model).is_some();
        (limit.breaks_within(target) || is_thin) && !self.limits.iter().any(is_earlier_doubt)
    }

    /// Returns the limits up to `target`, and the monthly cost there. Runs are needed only once the arithmetic finds no obstacle.
    fn judge(&self, cluster: &GrowingCluster, target: f64) -> Result<(Vec<Limit>, Option<f64>), StudyError> {
        let (size_at, has_pods) = (|growth| cluster.size_at(growth), self.study.has_own_pods());
        let horizon = target * confirmation::CHANCE_MARGIN * GAIN_MIN;
        let mut limits = if has_pods { cluster.estimate_limits(horizon) } else { Vec::new() };
        full_zone::keep_margin(cluster, &mut limits, [1.0, target]);
        let mut usd = None;
        if limits.iter().all(|limit| !self.is_obstacle(limit, &cluster.model, target)) {
            let load = self.study.load_of(cluster, &size_at, [target; 2]);
            let mut tier = [TierReach::estimate(&load, cluster.model.parameters.control_plane.tier)];
            tiers::simulate(&load, &mut tier, self.runner)?;
            if has_pods && tier[0].limits.iter().all(|limit| !self.is_obstacle(limit, &cluster.model, target)) {
                confirmation::correct(cluster, &mut limits, [1.0, horizon], self.runner)?;
                // Fewer pods can pack worse than more, so the promised growth needs runs of its own.
                if limits.iter().all(|limit| !self.is_obstacle(limit, &cluster.model, target)) {
                    let samples = confirmation::correct(cluster, &mut limits, [target; 2], self.runner)?;
                    usd = samples.iter().find(|it| it.growth == target).and_then(|it| it.usd_a_month);
                }
            }
            limits.append(&mut tier[0].limits);
            Limit::sort(&mut limits);
        }
        Ok((limits, usd))
    }

    /// Returns the move to the cheapest tier that reaches `target`, or else to the one that reaches furthest. An assumed
    /// limit sells no tier, and nor does one that only an optional fix of another limit meets.
    fn higher_tier(&self, limit: &Limit, model: &Model, target: f64) -> Option<Step> {
        let is_needed = limit.breaks_within(self.today.max(self.study.required_growth));
        let own = model.parameters.control_plane.tier;
        (limit.is_known() && (is_needed || own != self.study.tier())).then_some(())?;
        let higher = || (0..).zip(self.tiers).filter(|(_, it)| it.tier > own);
        let furthest = higher().map(|(_, it)| it.reach()).fold(0.0, f64::max);
        let (amount, it) = higher().find(|(_, it)| it.reach() > target || it.reach() >= furthest)?;
        let (text, sets) =
            (format!("move to the tier {}", tier_name(it.tier)), vec![format!("control_plane.tier={}", it.tier)]);
        Some(Step { kind: Kind::ApiCpu, object: String::new(), amount, text, sets, subnet_prefix: None })
    }

    /// Returns the cluster after `steps`, or `None` if its input rejects them.
    fn apply(&self, steps: &[Step]) -> Option<GrowingCluster> {
        let sets: Vec<String> = steps.iter().flat_map(|step| &step.sets).cloned().collect();
        let mut model = self.study.source.model(Headroom::SCENARIO, &sets).ok()?;
        if let Some(prefix) = steps.iter().find_map(|step| step.subnet_prefix) {
            for subnet in &mut model.plan.cluster.network.subnets {
                subnet.cidr = format!("{}/{prefix}", subnet.cidr.addr()).parse().ok()?;
                subnet.free = Some(subnet.size());
            }
            model.objects.measured.available_addresses.clear();
        }
        Some(self.study.cluster.after_fix(model))
    }
}

fn add(steps: &mut Vec<Step>, step: Step) {
    match steps.iter_mut().find(|other| (other.kind, &other.object) == (step.kind, &step.object)) {
        Some(other) if other.amount < step.amount => *other = step,
        Some(_) => {}
        None => steps.push(step),
    }
}
