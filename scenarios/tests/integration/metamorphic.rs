//! Metamorphic tests. Some input changes, such as renaming a workload, make no difference to Kubernetes. The results
//! before and after such a change must have overlapping confidence intervals.

use super::manifest_helpers::{
    HOSTNAME_LABEL, ZONE_LABEL, ZONE_OUTAGE, container, deployment, load, metric, nodes, run, spread_constraint,
};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use serde_json::{Value, json};

const REPLICATIONS: u32 = 18;
/// The 97.5 % quantile of Student's t with 17 degrees of freedom.
const STUDENT_T_95: f64 = 2.110;
const METRICS: [&str; 3] = ["workload.availability", "workload.recovery", "pods.pending.end"];

/// An application with a sidecar, and with one of four scheduling configurations, numbered 0 to 3.
#[derive(Clone, Debug)]
struct App {
    replicas: u32,
    milli_cpu: u32,
    scheduling_variant: usize,
}

impl App {
    fn deployment(&self, name: &str, app: &str, replicas: u32) -> Value {
        let mut soft = spread_constraint(ZONE_LABEL, app);
        soft["whenUnsatisfiable"] = json!("ScheduleAnyway");
        let anti_affinity = json!([{"topologyKey": HOSTNAME_LABEL, "labelSelector": {"matchLabels": {"app": app}}}]);
        let mut spec = match self.scheduling_variant {
            0 => json!({"topologySpreadConstraints": [spread_constraint(ZONE_LABEL, app)]}),
            1 => json!({"topologySpreadConstraints": [soft]}),
            2 => {
                json!({"topologySpreadConstraints": [spread_constraint(ZONE_LABEL, app)], "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": anti_affinity}}})
            }
            _ => json!({}),
        };
        spec["containers"] = json!([container("app", &format!("{}m", self.milli_cpu)), container("envoy", "50m")]);
        deployment(name, app, replicas, spec)
    }
}

fn any_apps() -> impl Strategy<Value = Vec<App>> {
    let app = |replicas, constraint| {
        (replicas, 100u32..700, constraint).prop_map(|(replicas, milli_cpu, constraint)| App {
            replicas,
            milli_cpu,
            scheduling_variant: constraint,
        })
    };
    // The test also splits the first app into two Deployments, and expects the same results. The scheduler's default
    // topology spread constraints would spread the two ReplicaSets separately, and so change the results. The first app
    // therefore always gets an explicit constraint.
    let others = prop::collection::vec(app(1u32..4, 0usize..4), 2..5);
    (app(2u32..6, 0usize..3), others).prop_map(|(first, others)| [vec![first], others].concat())
}

fn deployments_and_nodes(apps: &[App], prefix: &str) -> Vec<Value> {
    let deployments = apps.iter().enumerate().map(|(index, app)| {
        let name = format!("{prefix}{index}");
        app.deployment(&name, &name, app.replicas)
    });
    deployments.chain(nodes("abcabc")).collect()
}

/// Returns each metric's mean and the half-width of its 95 % confidence interval.
fn confidence_intervals(objects: &[Value]) -> [(f64, f64); 3] {
    let model = load(objects, &format!("duration = \"15m\"\nwarm_up = \"1m\"\n{ZONE_OUTAGE}"));
    let records: Vec<_> = (0..REPLICATIONS).map(|replication| run(&model, replication)).collect();
    METRICS.map(|name| {
        let (values, count) = (records.iter().map(|record| metric(record, name)), f64::from(REPLICATIONS));
        let mean = values.clone().sum::<f64>() / count;
        let variance = values.map(|value| (value - mean).powi(2)).sum::<f64>() / (count - 1.0);
        (mean, STUDENT_T_95 * (variance / count).sqrt())
    })
}

proptest! {
    #![proptest_config(Config { cases: 4, max_shrink_iters: 0, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

    #[test]
    #[ignore = "slow"]
    fn equivalent_inputs_give_overlapping_intervals(
        (apps, shuffled) in any_apps().prop_flat_map(|apps| (Just(apps.clone()), Just(deployments_and_nodes(&apps, "app-")).prop_shuffle())),
    ) {
        let original = deployments_and_nodes(&apps, "app-");
        let mut reversed_containers = original.clone();
        for object in &mut reversed_containers {
            if let Some(Value::Array(containers)) = object.pointer_mut("/spec/template/spec/containers") {
                containers.reverse();
            }
        }
        let with_idle = [vec![deployment("idle", "idle", 0, json!({}))], original.clone()].concat();
        let halves = [("stable", apps[0].replicas - 1), ("canary", 1)].map(|(name, replicas)| apps[0].deployment(name, "app-0", replicas));
        let variants = [
            ("shuffled documents", shuffled),
            ("reversed containers", reversed_containers),
            ("renamed workloads", deployments_and_nodes(&apps, "service-")),
            ("an idle workload", with_idle),
            ("a split Deployment", [&halves[..], &original[1..]].concat()),
        ];
        let expected = confidence_intervals(&original);
        for (change, objects) in variants {
            for ((name, (mean, half)), (other, other_half)) in METRICS.iter().zip(expected).zip(confidence_intervals(&objects)) {
                prop_assert!((mean - other).abs() <= half + other_half, "{change}: {name} {mean} ±{half} became {other} ±{other_half}");
            }
        }
    }
}
