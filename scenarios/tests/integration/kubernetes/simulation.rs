//! Simulates a differential test case, and extracts the values that are compared with real Kubernetes. The case's
//! objects are imported as with `ekssim -f`.

use super::case::{Case, expect_str};
use scenarios::{Extras, Filenames, Imported, Request};
use serde_json::{Value, json};
use sim_eks::{Record, Run};
use sim_study::ReplicableModel;
use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;
use tempfile::TempDir;

/// Simulation parameters that match the real test cluster: nodes are not replaced, pods start quickly, and a Ready pod
/// receives traffic immediately.
const PARAMETERS: &str = r#"[parameters]
node_group.replace_instances = false
pod.readiness_delay = "0s"
pod.endpoint_propagation = "0s"
image.size_mib = 1
"#;
const REPLICATIONS: u32 = 3;
/// The time allowed for a rollout, in seconds.
const ROLLOUT_TIMEOUT_SECONDS: u32 = 300;
const ZONES: [char; 3] = ['a', 'b', 'c'];

/// The part of a run that is measured.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum MeasuredPeriod {
    WholeRun,
    EndOfRun,
    /// The end of the run, after an extra fault has stopped the nodes of the given zone. The drop in Ready pods shows
    /// how many pods ran in that zone.
    AfterZoneFailure(char),
}

pub struct Simulation<'a> {
    case: &'a Case,
    directory: TempDir,
    imported: Imported,
    /// The desired replicas of each workload after the last step.
    replicas: BTreeMap<&'a str, f64>,
    /// The steps of the case, as `[[faults]]` and `[[changes]]` tables in TOML.
    steps_toml: String,
    /// The time in seconds at which the last step has finished.
    end_seconds: u32,
    has_load_step: bool,
    records: BTreeMap<MeasuredPeriod, Vec<Record>>,
}

impl<'a> Simulation<'a> {
    pub fn new(case: &'a Case) -> Result<Self, String> {
        let (objects, steps) = case.objects_and_steps();
        let directory = tempfile::tempdir().expect("a directory");
        let paths = [directory.path().join("objects.json")];
        fs::write(&paths[0], objects).expect("a file");
        let filenames = Filenames { paths: &paths, ..Filenames::default() };
        let imported = scenarios::import(&filenames).map_err(|errors| errors.to_string())?;
        let workloads = case.manifests.iter().filter(|it| it["kind"] == "Deployment" || it["kind"] == "StatefulSet");
        let replicas =
            workloads.map(|it| (expect_str(&it["metadata"]["name"]), expect_number(&it["spec"]["replicas"]))).collect();
        let mut simulation = Simulation {
            case,
            directory,
            imported,
            replicas,
            steps_toml: String::new(),
            end_seconds: 30,
            has_load_step: steps.iter().any(|step| step[0] == "load" || step[0] == "rate"),
            records: BTreeMap::new(),
        };
        steps.iter().for_each(|step| simulation.add_step(step));
        Ok(simulation)
    }

    /// Adds a step of the test case to the scenario. Extends the run by enough time for the cluster to settle after the
    /// step.
    fn add_step(&mut self, step: &'a Value) {
        let (subject, argument) = (&step[1], &step[2]);
        let (list, kind, keys, seconds) = match expect_str(&step[0]) {
            "wait" => {
                self.end_seconds += expect_number(subject) as u32;
                return;
            }
            "rate" => {
                let keys = format!("rate = \"1/s\"\nshape = \"ramp\"\npeak = \"{argument}/s\"\nover = \"1s\"");
                self.steps_toml += &format!("[[traffic]]\nname = {subject}\nat = \"{}s\"\n{keys}\n", self.end_seconds);
                // The recorded adapter reports the rate at once, and ekssim averages it over two minutes.
                self.end_seconds += 120;
                return;
            }
            "scale" => {
                self.replicas.insert(expect_str(subject), expect_number(argument));
                ("changes", "deployment.scale", format!("deployment = {subject}\nreplicas = {argument}"), 60)
            }
            "update" => {
                for name in &step.as_array().expect("a step is a list")[1..] {
                    let keys = format!("deployment = {name}");
                    self.steps_toml += &step_table("changes", "deployment.update", self.end_seconds, &keys);
                }
                self.end_seconds += ROLLOUT_TIMEOUT_SECONDS;
                return;
            }
            "load" => ("changes", "workload.load", format!("deployment = {subject}\ncpu = \"{argument}m\""), 90),
            "drain" => {
                let nodes = self.case.node_zone_letters(expect_str(subject)).len();
                ("changes", "node.drain", format!("node_group = {subject}\nnodes = {nodes}"), 180)
            }
            "stop_zone" => ("faults", "node.stop", format!("zone = {subject}"), 10),
            "crash" => ("faults", "pod.crash_loop", format!("deployment = {subject}"), 30),
            "taint" => {
                let taint = format!("{}:{}", expect_str(argument), expect_str(&step[3]));
                ("faults", "node.taint", format!("node_group = {subject}\ntaint = \"{taint}\""), 10)
            }
            _ => panic!("no such step: {step}"),
        };
        self.steps_toml += &step_table(list, kind, self.end_seconds, &keys);
        self.end_seconds += seconds;
    }

    fn scenario(&self, period: MeasuredPeriod) -> String {
        let warm_up = if period == MeasuredPeriod::WholeRun { 0 } else { self.end_seconds + 2 };
        let mut scenario = format!("duration = \"{}s\"\nwarm_up = \"{warm_up}s\"\n", self.end_seconds + 4);
        scenario += PARAMETERS;
        scenario += &self.steps_toml;
        if let MeasuredPeriod::AfterZoneFailure(zone) = period {
            scenario += &step_table("faults", "node.stop", self.end_seconds, &format!("zone = \"{zone}\""));
        }
        // The metric `workload.NAME.serving` is collected only if an objective refers to it. Add an objective that
        // always passes.
        scenario += "[objectives]\n";
        for name in self.case.compared_keys().filter_map(|key| key.strip_prefix("least.")) {
            scenario += &format!("\"workload.{name}.serving\" = \">= 0%\"\n");
        }
        scenario
    }

    fn run(&self, period: MeasuredPeriod) -> Result<Vec<Record>, String> {
        let path = self.directory.path().join("case.toml");
        fs::write(&path, self.scenario(period)).expect("a file");
        let request = Request { scenario: path.to_str().expect("UTF-8"), cluster: None, sets: &[], still: false };
        let extras = Extras { imported: Some(&self.imported), ..Extras::default() };
        // The recordings' stand-in kubelet keeps each deleted pod for its whole grace period.
        let model = scenarios::load_model(&request, extras).map_err(|errors| errors.to_string())?;
        let model = Arc::new(crate::manifest_helpers::with_slow_exits(model));
        let mut records = Vec::new();
        for replication in 0..REPLICATIONS {
            let mut run = Run::of_model(&model, 1, replication);
            run.run_until(model.end()).map_err(|stuck| stuck.to_string())?;
            records.push(run.finish());
        }
        Ok(records)
    }

    fn records(&mut self, period: MeasuredPeriod) -> Result<&[Record], String> {
        if !self.records.contains_key(&period) {
            self.records.insert(period, self.run(period)?);
        }
        Ok(&self.records[&period])
    }

    /// Returns a metric's value in each replication. Replications in which the metric has no value are skipped.
    fn metric_values(&mut self, period: MeasuredPeriod, metric: &str) -> Result<Vec<f64>, String> {
        let mut samples = Vec::new();
        for record in self.records(period)? {
            let entry = record.measures.iter().find(|entry| entry.name == metric);
            samples.extend(entry.ok_or_else(|| format!("the record has no metric {metric}"))?.value);
        }
        Ok(samples)
    }

    fn metric_mean(&mut self, period: MeasuredPeriod, metric: &str) -> Result<f64, String> {
        let samples = self.metric_values(period, metric)?;
        Ok(samples.iter().sum::<f64>() / samples.len().max(1) as f64)
    }

    fn ready_pods(&mut self, period: MeasuredPeriod, name: &str) -> Result<f64, String> {
        Ok(self.metric_mean(period, &format!("workload.{name}.availability"))? * self.replicas[name])
    }

    /// Returns the total number of Ready pods at the end of the first replication. Cases with an HPA need this, because
    /// their replica count is not known in advance.
    fn total_ready_pods(&mut self) -> Result<f64, String> {
        let series =
            self.records(MeasuredPeriod::WholeRun)?[0].series.iter().find(|series| series.name == "pods.serving");
        series.and_then(|series| *series.values.last()?).ok_or_else(|| "pods.serving has no last value".to_owned())
    }

    fn ready_pods_by_zone(&mut self, name: &str) -> Result<Vec<i64>, String> {
        let mut counts = Vec::new();
        for zone in ZONES {
            let period = if self.case.has_zone(zone) {
                MeasuredPeriod::AfterZoneFailure(zone)
            } else {
                MeasuredPeriod::EndOfRun
            };
            counts.push(
                (self.ready_pods(MeasuredPeriod::EndOfRun, name)? - self.ready_pods(period, name)?).round() as i64
            );
        }
        Ok(counts)
    }

    fn mean_single_zone_workload_count(&mut self) -> Result<f64, String> {
        let (case, mut total) = (self.case, 0);
        for name in self.replicas.clone().into_keys() {
            for zone in ZONES.into_iter().filter(|zone| case.has_zone(*zone)) {
                let samples = self
                    .metric_values(MeasuredPeriod::AfterZoneFailure(zone), &format!("workload.{name}.availability"))?;
                total += samples.iter().filter(|availability| **availability == 0.0).count();
            }
        }
        Ok(total as f64 / f64::from(REPLICATIONS))
    }

    /// Returns the simulated value for a key in the case's `compare` list, as the rounded mean over the replications.
    pub fn simulated_value(&mut self, key: &str) -> Result<Value, String> {
        let value = match key.split_once('.').unwrap_or((key, "")) {
            ("zones", name) => return Ok(json!(self.ready_pods_by_zone(name)?)),
            ("ready", name) if self.has_load_step => {
                let mut others = 0.0;
                for other in self.replicas.clone().into_keys().filter(|other| *other != name) {
                    others += self.ready_pods(MeasuredPeriod::EndOfRun, other)?;
                }
                self.total_ready_pods()? - others
            }
            ("ready", name) => self.ready_pods(MeasuredPeriod::EndOfRun, name)?,
            ("least", name) => {
                self.metric_mean(MeasuredPeriod::WholeRun, &format!("workload.{name}.serving"))? * self.replicas[name]
            }
            ("one_zone", _) => self.mean_single_zone_workload_count()?,
            ("rolled_out", _) => {
                let seconds = self.metric_mean(MeasuredPeriod::WholeRun, "deployments.rollout")?;
                f64::from(0.0 < seconds && seconds < f64::from(ROLLOUT_TIMEOUT_SECONDS))
            }
            ("rollout_s", _) => self.metric_mean(MeasuredPeriod::WholeRun, "deployments.rollout")?,
            ("pending", _) => self.metric_mean(MeasuredPeriod::WholeRun, "pods.pending.end")?,
            ("created", _) => self.metric_mean(MeasuredPeriod::WholeRun, "pods.recreated")?,
            ("drained", _) => self.metric_mean(MeasuredPeriod::WholeRun, "nodes.drained")?,
            ("preempted", _) => self.metric_mean(MeasuredPeriod::WholeRun, "pods.preempted")?,
            _ => panic!("no such value: {key}"),
        };
        Ok(json!(value.round() as i64))
    }
}

fn expect_number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("expected a number, found {value}"))
}

fn step_table(list: &str, kind: &str, at: u32, keys: &str) -> String {
    format!("[[{list}]]\nkind = \"{kind}\"\nat = \"{at}s\"\n{keys}\n")
}
