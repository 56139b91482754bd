//! Clients that try another address hide no harm.

use crate::support::TestDir;

/// `in.toml` loses a zone that has an address of the load balancer, but no pod. Returns the output as one line.
fn lose_address(command: &str) -> (i32, String) {
    let dir = TestDir::new();
    dir.write(
        "in.toml",
        "duration = '6m'\nwarm_up = '30s'\ndeployments = [{ name = 'web', replicas = 4 }]\n\
         cluster.node_groups = [{ name = 'main', desired = 4, zones = ['a', 'b'] }]\n\
         traffic = [{ name = 'web', rate = '10/s', connections = 'per-request' }]\n\
         faults = [{ kind = 'zone.power_loss', zone = 'c', at = '1m' }]\n",
    );
    dir.write("go.toml", "client_dial = 'sequential'\n");
    dir.write("one.toml", "client_dial = 'one-address'\n");
    dir.write("variant.toml", &(dir.read("in.toml") + "variants = [{ name = 'simple', client_dial = 'one-address' }]"));
    let (code, out, _) = dir.run(command);
    (code, Vec::from_iter(out.split_whitespace()).join(" "))
}

#[test]
#[ignore = "slow"]
fn verdict_names_the_clients_that_would_fail() {
    let (code, out) = lose_address("run in.toml");
    assert_eq!(code, 0, "{out}");
    assert!(out.contains("dial mode is one-address (assumed: sequential), the verdict is MISSED"), "{out}");
}

#[test]
#[ignore = "slow"]
fn dial_mode_is_read_wherever_it_is_stated() {
    for command in [
        "run in.toml --set client_dial=one-address",
        "run in.toml -f one.toml",
        "diff go.toml one.toml --scenario in.toml",
    ] {
        let (code, out) = lose_address(&format!("{command} --replications 4"));
        assert_eq!(code, 99, "{command}: {out}");
    }
    assert!(lose_address("import -f one.toml").1.contains("one-address"));
    let (_, out) = lose_address("run variant.toml --replications 4 --brief");
    assert!(out.contains("missed simple"), "{out}");
}

#[test]
#[ignore = "slow"]
fn dead_address_is_the_cause_of_slow_requests() {
    let (code, out) = lose_address("run in.toml --objective traffic.latency.p99<=1s --replications 4");
    assert_eq!(code, 99, "{out}");
    assert!(out.contains("the address of ALB web in the failed zone"), "{out}");
}
