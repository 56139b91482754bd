//! Thin margins of the cluster's limits, and causes that name the blocker.

use super::harms::says;
use super::public_paths::AUDIT;
use super::*;

const HEADROOM: &str = "headroom --set replications=1 -f in.json -f cluster.yaml";

#[test]
#[ignore = "slow"]
fn nearly_full_etcd_is_open_and_names_its_largest_resource() {
    let dir = dir_with(&[deployment()]);
    for (bytes, verdict) in [(7.9e9, "open"), (4e9, "met")] {
        let objects =
            "apiserver_storage_objects{resource=\"reports\"} 900000\napiserver_storage_objects{resource=\"pods\"} 9";
        dir.write("api.prom", &format!("apiserver_request_total{{code=\"200\",verb=\"GET\"}} 1\n{objects}\napiserver_storage_size_bytes {bytes}\n"));
        for command in [HEADROOM, AUDIT] {
            let result = result_of(&dir, &format!("{command} -f api.prom"));
            assert_eq!(result["verdict"], verdict, "{command}");
            assert!(verdict == "met" || says(&result, "reports, with 900000 objects"), "{command}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn full_etcd_is_the_cause_of_a_slow_recovery_with_its_writer() {
    let dir = dir_with(&[deployment()]);
    let largest =
        "largest_resource = 'reports', largest_resource_objects = 9, largest_resource_writer = 'policy/scanner'";
    dir.write("etcd.toml", &format!("measured_api = {{ etcd_bytes = 8500000000, {largest} }}"));
    let result =
        result_of(&dir, "run zone-outage --replications 2 --sensitivity off -f in.json -f cluster.yaml -f etcd.toml");
    assert_eq!(result["verdict"], "missed");
    assert!(says(&result, "which policy/scanner writes"), "{}", result["short_answer"]);
}

#[test]
#[ignore = "slow"]
fn nearly_full_subnet_is_missed_unless_its_free_addresses_are_plenty() {
    let dir = dir_with(&[deployment()]);
    for (prefix, available, is_thin) in [(24, 7, true), (24, 120, false), (18, 700, false)] {
        let subnets = [("a", 0), ("b", 64), ("c", 128)].map(|(zone, first)| {
            format!("{{ name = '{zone}', zone = '{zone}', cidr = '192.168.{first}.0/{prefix}', public = true, available_addresses = {available}, node_addresses = 100 }}")
        });
        let group = "cluster.node_groups = [{ name = 'general', desired = 3, private = false }]";
        dir.write("cluster.toml", &format!("{group}\nnetwork.subnets = [{}]", subnets.join(", ")));
        for command in [HEADROOM, AUDIT] {
            let found = defects(&result_of(&dir, &command.replace("cluster.yaml", "cluster.toml")));
            assert_eq!(found.contains(&"thin-margin:a missed".to_owned()), is_thin, "{command} {available}: {found:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn measured_servfail_decides_from_one_percent() {
    let scrape = |answered: u32, failed: u32| {
        let count = |code, count| format!("coredns_dns_responses_total{{rcode=\"{code}\"}} {count}\n");
        format!("{}{}process_start_time_seconds 1700000000\n", count("NOERROR", answered), count("SERVFAIL", failed))
    };
    for (failed, severity) in [(900, "missed"), (9, "named")] {
        let dir = dir_with(&[deployment()]);
        dir.write("dns.prom", &(scrape(100, 1) + &scrape(10_000, failed)));
        assert_eq!(
            defects_in(&dir, "-f in.json -f cluster.yaml -f dns.prom"),
            [format!("dns-failures:kube-system/coredns {severity}")]
        );
    }
}

#[test]
#[ignore = "slow"]
fn rejections_are_blamed_on_the_client_of_their_priority_level() {
    let dir = TestDir::new();
    dir.write(
        "agents.toml",
        "duration = '8m'\nreplications = 3\ndeployments = [{ name = 'apps', replicas = 3000 }]\n\
         cluster = { version = '1.33', node_groups = [{ name = 'general', desired = 1100 }] }\n\
         clients = [{ class = 'agents', name = 'logs', does = 'list', own_node = true, back_off = false }]\n\
         faults = [{ kind = 'etcd.member_loss', zone = 'a', at = '3m' }]\n\
         changes = [{ kind = 'clients.restart', client = 'logs', at = '3m' }]\nobjectives = { 'api.rejected' = '<= 0' }\n\
         parameters = { placement.etcd_leader_zone = 'a', vpc_cni.warm_ip_target = 2 }",
    );
    let result = result_of(&dir, "run agents.toml --sensitivity off");
    assert!(says(&result, "that logs sends"), "{}", result["short_answer"]);
}

#[test]
#[ignore = "slow"]
fn launches_in_a_failed_zone_are_blamed_unless_a_required_spread_forces_them() {
    for (rule, expected) in [
        ("ScheduleAnyway", ["NodePool apps keeps asking the failed zone", "enable zonal autoshift"]),
        ("DoNotSchedule", ["DoNotSchedule) still counts", "ScheduleAnyway for spread"]),
    ] {
        let dir = TestDir::new();
        let cluster = "network.nat = 'HighlyAvailable'\nautoscaler.kind = 'karpenter'\n\
            cluster.node_groups = [{ name = 'system', desired = 3 }]\n\
            [[node_pools]]\nname = 'apps'\nlabels.team = 'a'\n\
            requirements = ['karpenter.sh/capacity-type in spot,on-demand', 'kubernetes.io/arch in amd64,arm64']\n\
            [[deployments]]\nname = 'spread'\nreplicas = 12\ncpu = '500m'\nnode_selector.team = 'a'\n\
            topology_spread = [{ topology_key = 'topology.kubernetes.io/zone', when_unsatisfiable = 'RULE' }]\n\
            [[deployments]]\nname = 'web'\nreplicas = 12\ncpu = '1'\nnode_selector.team = 'a'";
        dir.write("cluster.toml", &cluster.replace("RULE", rule));
        let result = result_of(&dir, "run zone-outage -f cluster.toml --replications 6 --sensitivity off");
        assert!(expected.iter().all(|text| says(&result, text)), "{}", result["short_answer"]);
    }
}
