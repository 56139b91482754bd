//! Every study has the verdicts and figures of `run`. `tests/generated/rows.py` tries each kind of defect in each.

use super::{TestDir, Value, deployment, dir_with, json, node, pod, result_of};

const CLUSTER: &str = "duration = '12m'\nwarm_up = '1m'\nreplications = 6\n\
    cluster.node_groups = [{ name = 'general', desired = 3, private = true }]\n\
    network = { nat = 'HighlyAvailable', access = 'public-and-private' }\n\
    deployments = [{ name = 'web', replicas = 3, zone_skew = 1 }]\n";
const TRAFFIC: &str = "traffic = [{ name = 'web', rate = '5/s' }]\n";
const RUN: &str = "run own.toml --sensitivity off --replications 6";

fn scenario(parts: &[&str]) -> TestDir {
    let dir = TestDir::new();
    dir.write("own.toml", &(CLUSTER.to_owned() + &parts.concat()));
    dir
}

fn headline(result: &Value) -> &str {
    result["short_answer"]["conclusion"][0].as_str().expect("a headline")
}

#[test]
#[ignore = "slow"]
fn lockout_misses_an_own_scenario_unless_an_objective_intends_it() {
    let switch = "changes = [{ kind = 'endpoint.access', access = 'private', at = '2m' }]\n";
    let dir = scenario(&[TRAFFIC, switch, "clients = [{ class = 'ci', name = 'hosted' }]\n"]);
    for (arguments, verdict) in [
        ("", "missed"),
        ("--set changes=[] --set network.access=private", "missed"),
        ("--objective client.hosted.availability>=1%", "missed"),
        ("--objective client.hosted.availability<=90%", "met"),
        ("--objective api.locked_out<=1", "met"),
        ("--set changes.0.access=public", "met"),
        ("--set clients=null", "open"),
    ] {
        assert_eq!(result_of(&dir, &format!("{RUN} {arguments}"))["verdict"], verdict, "{arguments}");
    }
    assert!(dir.run(&format!("{RUN} --format junit")).1.contains("<failure"));
    for values in ["nodes=3,4", "changes.0.access=public,private"] {
        assert_eq!(dir.run(&format!("sweep own.toml {values} --replications 4 --fail-on-open")).0, 99);
    }
}

#[test]
#[ignore = "slow"]
fn harm_without_an_objective_is_in_the_headline_and_decides_between_equal_prices() {
    let slow = "faults = [{ kind = 'zone.impair', zone = 'a', latency = '200ms', at = '2m', duration = '8m' }]\n";
    let dir = scenario(&[TRAFFIC, slow]);
    assert!(headline(&result_of(&dir, RUN)).starts_with("Some requests to default/web are slow"));
    assert!(!headline(&result_of(&dir, &format!("{RUN} --set faults=[]"))).contains("slow"));
    // With an objective, the harm is no caveat on the verdict, and is stated once.
    let judged = result_of(&dir, &format!("{RUN} --objective traffic.time_slow<=10m"));
    assert!(!judged["answer"][0]["text"].to_string().contains("but"), "{}", judged["answer"]);
    assert_eq!(headline(&judged).matches("web are slow").count(), 1, "{}", headline(&judged));
    let compare = "compare own.toml --replications 6 --try";
    assert_eq!(result_of(&dir, &format!("{compare} faults.0.duration=1m"))["recommended"], "faults.0.duration=1m");
    assert_eq!(result_of(&dir, &format!("{compare} faults.0.duration=475s"))["recommended"], "as it is");
    let sized = result_of(&dir, "size own.toml --replications 6 --nodes 3 faults.0.duration=8m,90s");
    assert!(sized["best"]["set"].to_string().contains("duration=90s"), "{}", headline(&sized));
}

#[test]
#[ignore = "slow"]
fn diff_compares_api_clients_and_time_slow_without_an_objective() {
    let deployer = "clients = [{ class = 'operator', name = 'deployer', does = 'apply', interval = '1s' }]\n";
    for (load, fault) in
        [(deployer, "'etcd.slow_disk', member = 'leader', fsync"), (TRAFFIC, "'zone.impair', zone = 'a', latency")]
    {
        let faults = |time| format!("faults = [{{ kind = {fault} = '{time}', at = '3m', duration = '5m' }}]\n");
        let dir = scenario(&[load, &faults("2ms")]);
        for (time, verdict) in [("3ms", "met"), ("600ms", "missed")] {
            dir.write("after.toml", &[CLUSTER, load, &faults(time)].concat());
            assert_eq!(result_of(&dir, "diff own.toml after.toml --replications 6")["verdict"], verdict, "{fault}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn each_figure_comes_from_its_own_worst_zone() {
    let dir = TestDir::new();
    dir.write(
        "in.toml",
        "cluster.region = 'us-east-1'\ncluster.zones = ['a', 'b', 'c', 'd']\nnetwork.nat = 'HighlyAvailable'\n\
         cluster.node_groups = [{ name = 'general', desired = 4 }]\n\
         deployments = [{ name = 'web', replicas = 2, node_selector = { 'topology.kubernetes.io/zone' = 'us-east-1d' } }]\n",
    );
    let run = result_of(&dir, "run zone-outage -f in.toml --sensitivity off --replications 3");
    assert_eq!(run["zone"], "us-east-1d");
    assert_ne!(run["short_answer"]["tables"][0]["rows"][0]["cells"][3], "0 s", "the API's time slow");
    let headroom = result_of(&dir, "headroom -f in.toml --traffic web=5/s --set replications=1");
    let chart = headroom["pictures"].as_array().and_then(|all| all.last()).expect("the chart of availability");
    assert!(chart["curves"][1]["dots"][0]["y"].as_f64().is_some_and(|served| served < 0.2), "{chart}");
}

#[test]
#[ignore = "slow"]
fn pending_pods_of_a_dump_fail_no_larger_size_unless_nodes_cannot_help() {
    for (message, verdict) in [("3 Insufficient cpu", "met"), ("persistentvolumeclaim not found", "missed")] {
        let condition =
            json!({ "type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message });
        let mut objects = vec![deployment(), node(0), node(1), node(2)];
        for number in 0..3 {
            objects.push(pod(number, json!({ "phase": "Pending", "conditions": [condition] })));
            objects[4 + number]["spec"]["nodeName"] = Value::Null;
        }
        let (dir, input) = (dir_with(&objects), "steady-state -f in.json --replications 4");
        let swept = result_of(&dir, &format!("sweep {input} nodes=3,6"));
        assert_eq!([&swept["rows"][0]["verdict"], &swept["rows"][1]["verdict"]], ["missed", verdict]);
        assert_eq!(result_of(&dir, &format!("size {input}"))["verdict"], verdict);
    }
}
