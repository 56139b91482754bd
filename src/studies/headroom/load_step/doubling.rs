//! The time that the cluster needs to serve twice the traffic, and where that time goes.

use super::SteppedCluster;
use reports::show_value;
use scenarios::growth::GrowingWorkloads;
use serde_json::{Map, Value, json};
use sim_eks::Model;
use sim_eks::plan::workloads_with_full_name;
use sim_eks::record::{DetailedRecord, EventKind};
use sim_kernel::{SimDuration, SimTime};
use sim_study::{StudyError, Unit};

const FACTOR: f64 = 2.0;

pub(in crate::studies::headroom) struct Doubling {
    /// The name and the seconds of each stage; empty if no pod is added, and `None` if the run ends first.
    stages: Option<Vec<(&'static str, f64)>>,
    needs_fix: bool,
}

impl Doubling {
    pub(super) fn measure(cluster: &SteppedCluster<'_>, needs_fix: bool) -> Result<Doubling, StudyError> {
        let mut model = cluster.model_with_step(FACTOR);
        cluster.cluster.growing.stop_at_needed_replicas(&mut model, FACTOR);
        let trial = cluster.run(model, 1)?;
        let (model, hpas) = (&trial.model, trial.model.pod_autoscalers());
        // An HPA that has begun to add pods must have added all of them.
        let is_unfinished = |index: usize| {
            let metric = format!("workload.{}.replicas.peak", model.workload_name(index));
            let peak = reports::Cell::measured(&trial.findings, &metric).value.unwrap_or(0.0) as u32;
            peak > model.deployments[index].replicas && hpas[index].as_ref().is_some_and(|hpa| peak < hpa.max_replicas)
        };
        let record =
            trial.records.first().filter(|_| !cluster.cluster.autoscaled_servers().into_iter().any(is_unfinished));
        Ok(Doubling { stages: record.and_then(|record| stages(model, record)), needs_fix })
    }

    pub fn total_s(&self) -> Option<f64> {
        Some(self.stages.as_ref()?.iter().fold(0.0, |sum, (_, seconds)| sum + seconds))
    }

    pub(super) fn describe(&self) -> String {
        let subject = if self.needs_fix { "With the fix, a doubling" } else { "A doubling" };
        let Some((stages, total_s)) = self.stages.as_ref().zip(self.total_s()) else {
            return format!("{subject} needs over 10m");
        };
        if stages.is_empty() {
            return format!("{subject} adds no pod");
        }
        let stages = stages.iter().filter(|(_, seconds)| *seconds > 0.0);
        let stages =
            Vec::from_iter(stages.map(|(name, seconds)| format!("{name} {}", show_value(Unit::Seconds, *seconds))));
        format!("{subject} needs about {}: {}", show_value(Unit::Seconds, total_s), stages.join(", "))
    }

    pub(super) fn to_json(&self) -> Value {
        let stages = self.stages.iter().flatten().map(|(name, seconds)| ((*name).to_owned(), json!(seconds)));
        json!({ "seconds": self.total_s(), "stages": Map::from_iter(stages), "needs_fix": self.needs_fix })
    }
}

/// Follows the pod for which the longest scale-out waited. The time that it does not explain is the HPA's: its rate
/// limits, and the further rounds that it needs because busy pods hide the demand.
fn stages(model: &Model, record: &DetailedRecord) -> Option<Vec<(&'static str, f64)>> {
    let step = GrowingWorkloads::step_time(model);
    let events = |kind| record.timeline.iter().filter(move |event| event.is(kind) && event.last >= step);
    let decided = events(EventKind::DeploymentAutoscaled).map(|event| event.first.max(step)).min();
    let Some((decided, pod)) = decided.zip(record.last_pods.get("workload.growth")) else { return Some(Vec::new()) };
    let (created, starts, runs, serves) = (pod.created?, pod.starts?, pod.runs?, pod.serves?);
    // The pods of the initial state have no cause.
    let last =
        |kind| events(kind).filter(|event| event.cause.is_some()).map(|event| event.last).fold(serves, SimTime::max);
    let (all_serve, all_healthy) = (last(EventKind::TrafficEndpointAdded), last(EventKind::TrafficHealthy));
    let workload = workloads_with_full_name(model, &pod.workload).next()?;
    let is_on_fargate = model.cluster.fargate_profile_of(&model.deployments[workload]).is_some();
    let scaled = model.traffic.servers.iter().filter(|server| server.deployment == workload);
    let warm_up = scaled.filter_map(|server| model.objects.traffic.servers.get(&server.name)?.warm_up);
    let stages = [
        ("metrics", decided.saturating_since(step)),
        ("HPA", created.saturating_since(decided) + all_serve.saturating_since(serves)),
        (if is_on_fargate { "micro-VM" } else { "node" }, starts.saturating_since(created)),
        ("image", pod.images),
        ("start", runs.saturating_since(starts + pod.images)),
        ("load balancer", serves.saturating_since(runs) + all_healthy.saturating_since(all_serve)),
        ("warm-up", warm_up.map(|it| it.duration).max().unwrap_or(SimDuration::ZERO)),
    ];
    Some(stages.map(|(name, time)| (name, time.as_secs_f64().round())).into())
}
