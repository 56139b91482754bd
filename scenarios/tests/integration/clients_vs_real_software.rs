//! Compares application clients with the real ones that `tests/real-software/measure_clients.py` has recorded.

use crate::manifest_helpers::{load, metric, run};
use serde::Deserialize;

const RECORDING: &str = include_str!("../../../tests/real-software/clients_measured.json");
/// The default of `app_client.timeout`. A request that takes longer has failed.
const TIMEOUT_S: f64 = 30.0;
/// The simulated round trips and service time, or the start of a real client.
const OVERHEAD_S: f64 = 0.25;

#[derive(Deserialize)]
struct Recording {
    cases: Vec<Case>,
}

#[derive(Debug, Deserialize)]
struct Case {
    client: String,
    connection: String,
    fault: String,
    served: Vec<bool>,
    seconds: Vec<f64>,
}

fn cases() -> Vec<Case> {
    serde_json::from_str::<Recording>(RECORDING).expect("JSON").cases
}

impl Case {
    fn measured(&self) -> f64 {
        let mean = self.seconds.iter().sum::<f64>() / self.seconds.len() as f64;
        if self.served.contains(&false) { TIMEOUT_S } else { mean.min(TIMEOUT_S) }
    }

    /// Returns the latency of the requests that meet the bad addresses first. Each address of the NLB has one pod.
    fn simulated(&self, dial: &str) -> f64 {
        let faults = match self.fault.as_str() {
            "refuses" => "{ kind = 'pod.crash_loop', deployment = 'web', zone = 'a', at = '20s' }",
            "silent" => "{ kind = 'zone.power_loss', zone = 'a', at = '20s' }",
            _ => {
                "{ kind = 'zone.power_loss', zone = 'a', at = '20s' }, { kind = 'zone.power_loss', zone = 'b', at = '20s' }"
            }
        };
        let connections = if self.connection == "open" { "pooled" } else { "per-request" };
        let scenario = format!(
            "duration = '55s'\nwarm_up = '15s'\nclient_dial = '{dial}'\nfaults = [{faults}]\n\
             cluster = {{ zones = ['a', 'b', 'c'], node_groups = [{{ name = 'main', desired = 3 }}] }}\n\
             deployments = [{{ name = 'web', replicas = 3, service_time = '1ms' }}]\n\
             load_balancers = [{{ name = 'web', type = 'nlb' }}]\n\
             traffic = [{{ name = 'web', rate = '20/s', connections = '{connections}' }}]"
        );
        metric(&run(&load(&[], &scenario), 0), "traffic.latency.p99.pooled").min(TIMEOUT_S)
    }
}

#[test]
fn default_client_agrees_with_go_and_happy_eyeballs_with_node() {
    for (client, dial) in [("go", "sequential"), ("node", "happy-eyeballs")] {
        let cases = Vec::from_iter(cases().into_iter().filter(|case| case.client == client));
        assert_eq!(cases.len(), 5);
        for case in cases {
            let (model, real) = (case.simulated(dial), case.measured());
            assert!((model - real).abs() <= OVERHEAD_S.max(0.03 * real), "{model} for {case:?}");
        }
    }
}

#[test]
fn tested_range_covers_every_client() {
    let ends = scenarios::assumptions::find("client_dial").expect("the assumption").ends;
    for case in cases() {
        let range = case.simulated(ends[0].value) - OVERHEAD_S..=case.simulated(ends[1].value);
        assert!(range.contains(&case.measured()), "{range:?} for {case:?}");
    }
}
