//! Sampling a light API load hides no overload. `tests/generated/shortcuts.py` compares more cases with `--exact`.

use crate::support::TestDir;
use serde_json::Value;

/// Returns the share of the requests of the client `sync` that are served, and whether the model allows sampling.
fn served(scenario: &str) -> (f64, bool) {
    let dir = TestDir::new();
    dir.write("in.toml", &format!("{scenario}\ncluster.node_groups = [{{ name = 'general', desired = 3 }}]\n"));
    let (_, out, err) = dir.run("run in.toml --replications 1 --sensitivity off --format json");
    let record: Value = serde_json::from_str(&out).expect(&err);
    let mut metrics = record["findings"]["total"].as_array().expect("a list").iter();
    let metric = metrics.find(|it| it["name"] == "client.sync.availability").expect("the metric");
    (metric["mean"].as_f64().expect("a mean"), out.contains("\"sampling\""))
}

fn client(verb: &str, requests: &str) -> String {
    format!("clients = [{{ class = 'operator', name = 'sync', does = '{verb}', requests = [{{ {requests} }}] }}]\n")
}

#[test]
#[ignore = "slow"]
fn late_client_fills_etcd() {
    let start = "duration = '6m'\nchanges = [{ kind = 'clients.start', client = 'sync', at = '1m' }]";
    assert!(served(&(client("update", "rate = '100/s', object_bytes = 500000") + start)).0 < 0.9);
}

#[test]
#[ignore = "slow"]
fn slow_webhook_overloads_a_light_client() {
    let healthy =
        client("update", "rate = '150/s'") + "duration = '6m'\nwebhooks = [{ name = 'policy', reviews = 'all' }]\n";
    assert_eq!(served(&healthy), (1.0, true));
    assert!(
        served(&(healthy + "faults = [{ kind = 'webhook.slow', webhook = 'policy', by = '8s', at = '2m' }]")).0 < 0.9
    );
}

#[test]
fn sampled_objects_fill_etcd() {
    let settings = "duration = '50m'\nparameters = { etcd.quota_gb = 1, object_bytes.applied = 50000 }";
    let (share, is_sampled) = served(&(client("create", "rate = '10/s'") + settings));
    assert!(is_sampled);
    assert!(share < 0.9, "{share}");
}
