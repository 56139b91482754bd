//! Clients that try another address hide no harm.

use crate::support::TestDir;

/// Runs the loss of a zone that has an address of the load balancer, but no pod. Returns the output as one line.
fn lose_address(arguments: &str) -> (i32, String) {
    let dir = TestDir::new();
    dir.write(
        "in.toml",
        "duration = '6m'\nwarm_up = '30s'\ndeployments = [{ name = 'web', replicas = 4 }]\n\
         cluster.node_groups = [{ name = 'main', desired = 4, zones = ['a', 'b'] }]\n\
         traffic = [{ name = 'web', rate = '10/s', connections = 'per-request' }]\n\
         faults = [{ kind = 'zone.power_loss', zone = 'c', at = '1m' }]\n",
    );
    let (code, out, _) = dir.run(&format!("run in.toml {arguments}"));
    (code, Vec::from_iter(out.split_whitespace()).join(" "))
}

#[test]
fn verdict_names_the_clients_that_would_fail() {
    let (code, out) = lose_address("");
    assert_eq!(code, 0, "{out}");
    assert!(out.contains("dial mode is one-address (assumed: sequential), the verdict is MISSED"), "{out}");
    assert_eq!(lose_address("--set client_dial=one-address --replications 2").0, 99);
}

#[test]
fn dead_address_is_the_cause_of_slow_requests() {
    let (code, out) = lose_address("--objective traffic.latency.p99<=1s --replications 4");
    assert_eq!(code, 99, "{out}");
    assert!(out.contains("the address of ALB web in the failed zone"), "{out}");
}
