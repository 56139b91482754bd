//! EKS's own defaults and refusals, and the harms that count in every run.

use super::conditions::reasons;
use super::diagnostics::{BASE, healthy_cluster, input, run, stored, verdict};
use crate::short_summary::words;
use crate::support::{TestDir, data};

const AUDIT: &str = "audit --no-fixes --replications 1 -f cluster.yaml -f web.yaml";

#[test]
#[ignore = "slow"]
fn walkthroughs_of_the_user_guide_have_nothing_broken() {
    let dir = TestDir::new();
    for name in ["fargate", "private", "auto-mode", "managed-nodes"] {
        dir.write("it.yaml", &std::fs::read_to_string(data(&format!("walkthroughs/{name}.yaml"))).unwrap());
        assert_eq!(reasons(&dir, "it.yaml"), [""; 0], "{name}");
        assert_eq!(verdict(&dir, &run("-f it.yaml")), "met", "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn pods_spread_over_zone_ids() {
    let dir = healthy_cluster();
    dir.write("web.yaml", &input("web").replace("topology.kubernetes.io/zone", "topology.k8s.aws/zone-id"));
    assert_eq!(verdict(&dir, AUDIT), "met");
    dir.write(
        "web.yaml",
        &input("web").replace("containers:", "nodeSelector: {topology.k8s.aws/zone-id: use1-az2}\n      containers:"),
    );
    assert_eq!(verdict(&dir, &run(BASE)), "open");
}

#[test]
#[ignore = "slow"]
fn upgrade_needs_free_addresses_in_each_zone() {
    let dir = healthy_cluster();
    for (free, expected) in [(1, "missed"), (50, "met")] {
        let subnet = |(zone, block, free)| {
            format!(
                "[[network.subnets]]\nname = '{zone}'\nzone = 'us-east-1{zone}'\ncidr = '10.0.{block}.0/24'\navailable_addresses = {free}\nnode_addresses = 100\n"
            )
        };
        dir.write("subnets.toml", &[('a', 0, free), ('b', 1, 50), ('c', 2, 50)].map(subnet).concat());
        assert_eq!(verdict(&dir, &run(&format!("{BASE} -f subnets.toml --change control_plane.upgrade"))), expected);
    }
}

#[test]
#[ignore = "slow"]
fn upgrade_cannot_skip_a_version() {
    let dir = healthy_cluster();
    dir.write("old.yaml", &input("cluster").replace("1.35", "1.33"));
    assert_eq!(verdict(&dir, "diff old.yaml cluster.yaml -f web.yaml --replications 1"), "missed");
}

#[test]
#[ignore = "slow"]
fn pod_that_tolerates_every_taint_is_named() {
    let dir = healthy_cluster();
    for (toleration, is_named) in [("operator: Exists", true), ("operator: Exists, key: team", false)] {
        dir.write(
            "web.yaml",
            &input("web").replace("containers:", &format!("tolerations: [{{{toleration}}}]\n      containers:")),
        );
        assert_eq!(stored(&dir, AUDIT, "result.json").to_string().contains("tolerates-cordon"), is_named);
    }
}

#[test]
#[ignore = "slow"]
fn autoshift_is_assumed_unless_it_is_observed_or_stated() {
    let dir = healthy_cluster();
    dir.write("cluster.yaml", &(input("cluster") + "zonalShiftConfig: {enabled: true}\n"));
    dir.write("arc.json", r#"{"items": [{"arn": "arn:aws:eks:us-east-1:111122223333:cluster/demo", "zonalAutoshiftStatus": "DISABLED"}]}"#);
    for (more, is_assumed, is_on) in
        [("", true, true), ("--set zonal_shift.autoshift=true", false, true), ("-f arc.json", false, false)]
    {
        let record = stored(&dir, &run(&format!("{BASE} {more}")), "record.json");
        assert_eq!(record["plan"]["notes"].to_string().contains("its own setting in ARC"), is_assumed, "{more}");
        assert_eq!(!record["plan"]["settings"].to_string().contains("autoshift"), is_on, "{more}");
    }
}

#[test]
#[ignore = "slow"]
fn cron_job_that_fits_no_node_is_missed_whenever_it_is_due() {
    let dir = healthy_cluster();
    for schedule in ["*/10 * * * *", "0 3 29 2 *"] {
        for (cpu, expected) in [(8, "missed"), (1, "met")] {
            dir.write(
                "job.toml",
                &format!("[[jobs]]\nname = 'report'\nschedule = '{schedule}'\nrun_time = '1m'\ncpu = '{cpu}'\n"),
            );
            assert_eq!(verdict(&dir, &format!("{AUDIT} -f job.toml")), expected, "{schedule}");
            let diff = "diff --before web.yaml --after web.yaml --after job.toml -f cluster.yaml --replications 1";
            assert_eq!(verdict(&dir, diff), expected, "{schedule}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn lockout_counts_without_a_change_of_access() {
    let dir = healthy_cluster();
    dir.write(
        "client.toml",
        "network.extra_cidrs = ['192.168.0.0/16']\nclients = [{ name = 'tool', class = 'admin', place = 'vpc' }]\n",
    );
    for (share, expected) in [(1, "missed"), (0, "met")] {
        let arguments = format!(
            "{BASE} -f client.toml --change control_plane.upgrade --set dns.stuck_share={share} --set duration=90m"
        );
        assert_eq!(verdict(&dir, &run(&arguments)), expected);
    }
}

#[test]
fn closed_flow_is_unjudged_if_a_group_may_have_more_rules() {
    let dir = healthy_cluster();
    let closed = input("broken/closed-port").replace("<<tcp|\"-1\">>", "tcp");
    dir.write("it.yaml", &(closed + "      - {IpProtocol: '-1', PrefixListIds: [{PrefixListId: pl-1}]}\n"));
    assert_eq!(reasons(&dir, &format!("{BASE} -f it.yaml")), ["doubtful-flow"]);
}

#[test]
fn managed_group_needs_public_addresses_even_with_endpoints() {
    let dir = healthy_cluster();
    let endpoint = "---\nVpcEndpoints: [{VpcEndpointId: vpce-1, ServiceName: com.amazonaws.us-east-1.ecr.dkr}]\n";
    dir.write("it.yaml", &(input("broken/nodes-cannot-join").replace("<<false|true>>", "false") + endpoint));
    assert_eq!(reasons(&dir, &format!("{BASE} -f it.yaml")), ["nodes-cannot-join"]);
}

#[test]
fn running_nodes_may_have_a_way_that_the_input_lacks() {
    let dir = healthy_cluster();
    let labels = "node.kubernetes.io/instance-type: m6i.xlarge, topology.kubernetes.io/zone: us-east-1a, eks.amazonaws.com/nodegroup: general";
    let node = format!("---\n{{apiVersion: v1, kind: Node, metadata: {{name: a, labels: {{{labels}}}}}}}\n");
    dir.write("it.yaml", &(input("broken/no-route").replace("<<blackhole|active>>", "blackhole") + &node));
    assert_eq!(reasons(&dir, &format!("{BASE} -f it.yaml")), ["doubtful-flow"]);
}

#[test]
#[ignore = "slow"]
fn fix_that_opens_a_flow_removes_its_defect() {
    let dir = healthy_cluster();
    let arguments = "--set network.nat=Disable --set network.vpc_endpoints=ecr.api,ecr.dkr,s3 --replications 1";
    let (_, screen, _) = dir.run(&format!("audit {BASE} {arguments} --brief --out out"));
    assert!(words(&screen).contains("a retest finds no weakness that fails the audit"), "{screen}");
    assert!(!screen.contains("still there"), "{screen}");
}

#[test]
fn default_node_pool_has_the_security_groups_of_the_first_nodes() {
    let dir = healthy_cluster();
    let network = r#"
        [autoscaler]
        kind = "karpenter"

        [[network.security_groups]]
        name = "nodes"
        node_groups = ["general"]
        inbound = ["all from nodes", "10250 from eks-cluster-sg"]

        [[network.security_groups]]
        name = "eks-cluster-sg"
        inbound = ["all from eks-cluster-sg", "443 from nodes"]
    "#;
    dir.write("it.toml", network);
    let found = reasons(&dir, &format!("{BASE} -f it.toml"));
    assert!(found.is_empty(), "{found:?}");
    dir.write("it.toml", &network.replace(", \"443 from nodes\"", ""));
    let found = reasons(&dir, &format!("{BASE} -f it.toml"));
    assert_eq!(found, ["closed-port"]);
}
