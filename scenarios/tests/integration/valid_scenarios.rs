//! Tests that load valid scenarios and check the resulting `Plan`.

use crate::load;
use scenarios::{Request, library};
use sim_eks::Plan;
use sim_eks::plan::{
    AutoscalerKind, Change, Consolidation, Expander, ExternalClient, Note, NoteKind, Operator, PlannedWorkload,
    PodMemory, PodStart, PodTerm, Registry, SYSTEM_CLUSTER_CRITICAL, Selection, Topology, WebhookFailureMode,
    WebhookRules, WorkloadCall, ZoneId,
};
use sim_eks::quantity::parse_duration;
use std::collections::BTreeMap;

fn load_request(scenario: &str) -> Request<'_> {
    Request { scenario, cluster: None, sets: &[], still: false }
}

fn load_plan(scenario: &str) -> Plan {
    load(&load_request(scenario)).unwrap_or_else(|errors| panic!("{errors}"))
}

#[test]
fn every_built_in_scenario_has_a_header_comment_and_loads() {
    for built_in in library() {
        let plan = load_plan(built_in.name);
        assert!(built_in.text.starts_with("# "), "{}", built_in.name);
        assert_eq!((plan.title.as_str(), plan.question.as_str()), (built_in.title, built_in.question));
        assert_eq!(plan.scenario, built_in.name);
        let needs_no_step = ["end-of-support", "steady-state"].contains(&built_in.name);
        assert!(
            !plan.steps.is_empty() || plan.has_traffic() || plan.creation.is_some() || needs_no_step,
            "{}",
            built_in.name
        );
        assert!(!plan.objectives.is_empty());
        assert!((2..=18).contains(&plan.replications), "{}: it must run in seconds", built_in.name);
        // Some warnings are expected: Kubernetes versions enter extended support over time, and some scenarios
        // deliberately have small subnets or a strict PodDisruptionBudget.
        let is_expected = |note: &&Note| match built_in.name {
            "ip-exhaustion" | "balancer-without-addresses" => note.text.contains("addresses"),
            "asg-rebalance" | "nodegroup-upgrade" => note.text.contains("PodDisruptionBudget"),
            // These scenarios use features that a `Model` can represent but a `Plan` cannot. `load` returns a `Plan`,
            // so it warns about those features.
            "rollout-behind-nginx" | "zone-loss-with-database" | "noisy-neighbour" | "fargate-outage" => {
                note.field == "objects"
            }
            _ => false,
        };
        let mut warnings = plan.notes.iter().filter(|note| note.kind == NoteKind::Warning && !is_expected(note));
        assert!(
            warnings.all(|note| note.field == "version" && note.text.contains("extended support")),
            "{:?}",
            plan.notes
        );
    }
}

#[test]
fn az_failure_loses_the_first_zone_for_half_an_hour() {
    let plan = load_plan("az-failure");
    let duration = Some(parse_duration("30m").unwrap());
    assert_eq!(plan.steps[0].change, Change::ZonePowerLoss { zone: ZoneId(0), lasts: duration });
    assert_eq!(plan.steps[0].at.as_nanos(), parse_duration("10m").unwrap().as_nanos());
    assert_eq!(plan.cluster.nodes(), 6);
    let pods: Vec<_> = plan.deployments.iter().map(|each| (each.name.as_str(), each.replicas)).collect();
    assert_eq!(pods, [("service-1", 15), ("service-2", 15), ("service-3", 15), ("service-4", 15), ("coredns", 2)]);
}

#[test]
fn memory_leak_usage_and_limit_are_read() {
    let plan = load_plan("memory-leak");
    assert_eq!(plan.steps[0].change, Change::LeakMemory { deployment: 0, mib_per_minute: 100, up_to_mib: None });
    assert_eq!(plan.deployments[1].control.memory, PodMemory { used_mib: Some(512), limit_mib: None });
    let limited = &plan.variants[0].plan.deployments[0];
    assert_eq!(limited.control.memory, PodMemory { used_mib: None, limit_mib: Some(1024) });
}

fn test_data_path(name: &str) -> String {
    format!("{}/data/{name}", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn every_scenario_file_key_is_read() {
    let plan = load_plan(&test_data_path("everything.toml"));
    let zones: Vec<&str> = plan.cluster.zones.iter().map(|zone| zone.name.as_str()).collect();
    assert_eq!(zones, ["us-east-1a", "us-east-1b", "us-east-1c", "us-east-1d"]);
    let [general, graphics] = &plan.cluster.node_groups[..] else { panic!("two groups") };
    assert!(
        !general.managed
            && !general.preferred().spot
            && general.zones.len() == 4
            && general.preferred().usd_per_hour.known("us-east-1") == Some(0.096)
    );
    assert_eq!(
        (graphics.min, graphics.desired, graphics.max, graphics.zones.as_slice()),
        (0, 2, 4, &[ZoneId(1), ZoneId(2)][..])
    );
    assert!(
        graphics.managed
            && graphics.preferred().spot
            && graphics.taints.len() == 2
            && graphics.labels["example.com/tier"] == "high"
    );
    assert!(plan.cluster.zonal_shift && general.stays_uneven && graphics.auto_repair);
    assert!(!general.auto_repair && !graphics.stays_uneven);
    let [web, render, store, coredns, report, cleanup_jobs @ .., scaler] = &plan.deployments[..] else {
        panic!("workloads")
    };
    let autoscaler = plan.autoscaler.as_ref().expect("an autoscaler");
    let kind = AutoscalerKind::ClusterAutoscaler { expander: Expander::Priority, priorities: vec![0, 7] };
    assert_eq!((autoscaler.deployment, &autoscaler.kind, scaler.replicas), (Some(8), &kind, 2));
    assert_eq!((scaler.requests.milli_cpu, scaler.requests.memory_mib), (200, 700));
    assert_eq!(scaler.node_selector["example.com/tier"], "high");
    assert_eq!((store.control.volume_gib, store.control.is_parallel), (Some(20), true));
    let job = report.control.job.as_ref().expect("it is a Job");
    assert_eq!((job.completions, job.parallelism, job.backoff_limit, job.failures), (6, 2, 3, 0.05));
    assert_eq!((report.control.placing.gpus, report.control.placing.node_affinity.len()), (1, 1));
    assert_eq!(report.control.start.image.registry, Registry::Internet);
    let created = |job: &PlannedWorkload| job.control.job.as_ref().map(|job| job.created.as_nanos() / 60_000_000_000);
    assert_eq!(cleanup_jobs.iter().map(created).collect::<Vec<_>>(), [Some(0), Some(25), Some(50)]);
    assert_eq!(cleanup_jobs[2].name, "clean-up-3");
    assert_eq!(web.control.evicted_after, Some(parse_duration("30s").unwrap()));
    assert_eq!((web.control.max_surge, web.control.max_unavailable), (Some(4), Some(1)));
    assert_eq!(
        (web.namespace.as_str(), web.replicas, web.requests.milli_cpu, web.requests.memory_mib),
        ("shop", 12, 250, 256)
    );
    assert_eq!((render.requests.milli_cpu, render.requests.memory_mib, render.tolerations.len()), (1500, 2048, 3));
    assert!(web.spread_zones && coredns.name == "coredns");
    let at: Vec<u64> = plan.steps.iter().map(|step| step.at.as_nanos() / 60_000_000_000).collect();
    assert_eq!(at[..16], [5, 10, 20, 30, 40, 45, 47, 50, 55, 56, 56, 56, 57, 58, 58, 58]);
    assert_eq!(at[16..], [59; 23]);
    assert!(web.control.priority == 1_000 && web.control.never_preempts);
    assert!(render.control.priority == 0 && coredns.control.priority == SYSTEM_CLUSTER_CRITICAL);
    let constraints = &web.control.placing;
    let operators: Vec<_> = constraints.node_affinity.iter().map(|requirement| requirement.operator).collect();
    assert_eq!(operators, [Operator::In, Operator::Gt]);
    assert_eq!((constraints.preferred_nodes[0].0, constraints.preferred_nodes[0].1.operator), (50, Operator::Exists));
    let required = PodTerm { to: 1, topology: Topology::Zone, anti: false, weight: None };
    let preferred = PodTerm { to: 0, topology: Topology::Host, anti: true, weight: Some(100) };
    assert_eq!(constraints.pod_terms, [required, preferred]);
    assert_eq!((constraints.host_skew, constraints.gated_for), (Some(2), Some(parse_duration("1m").unwrap())));
    let constraints = &render.control.placing;
    assert_eq!((constraints.gpus, constraints.zone_skew, graphics.preferred().gpus), (1, Some(3), 4));
    let agent = &plan.cluster.daemon_sets[2];
    assert_eq!((agent.name.as_str(), agent.requests.milli_cpu, agent.requests.memory_mib), ("agent", 30, 40));
    assert!(
        agent.priority == SYSTEM_CLUSTER_CRITICAL
            && agent.host_network
            && agent.tolerations.len() == 1
            && agent.node_selector.len() == 1
            && agent.node_affinity.len() == 1
    );
    assert_eq!(agent.created, Some(sim_kernel::SimTime::ZERO + parse_duration("15m").unwrap()));
    let policy_webhook = &plan.webhooks[0];
    assert!(
        policy_webhook.rules == WebhookRules::All
            && policy_webhook.deployment == Some(0)
            && policy_webhook.exempts_itself
    );
    assert!(policy_webhook.ignores_failure && policy_webhook.timeout == parse_duration("5s").unwrap());
    let (webhook, failure_mode) = (0, WebhookFailureMode::Refuses);
    assert_eq!(plan.steps[8].change, Change::WebhookTrouble { webhook, trouble: failure_mode, lasts: None });
    assert_eq!(plan.steps[7].change, Change::RestartWorkload { workload: 0 });
    let [metrics, collector, operator] = &plan.workloads[..] else { panic!("agents twice and an operator") };
    let selection = Selection { namespace: Some("kube-system".to_owned()), labels: BTreeMap::new(), own_node: true };
    assert_eq!((collector.does, &collector.selection), (WorkloadCall::List, &selection));
    let interval = parse_duration("10m").unwrap();
    assert!(metrics.replicas.is_none() && metrics.system && metrics.back_off && metrics.interval == interval);
    assert_eq!((metrics.does, metrics.workers, metrics.qps, metrics.burst), (WorkloadCall::Watch, 1, 5, 10));
    assert_eq!((operator.name.as_str(), operator.replicas, operator.does), ("operator", Some(2), WorkloadCall::Apply));
    assert_eq!((operator.workers, operator.qps, operator.burst, operator.back_off), (3, 50, 100, false));
    assert_eq!(plan.steps[2].change, Change::ScaleDeployment { deployment: 0, replicas: 24 });
    assert!(matches!(plan.steps[4].change, Change::EtcdMemberLoss { zone: None, lasts: Some(_) }));
    assert!(matches!(plan.steps[17].change, Change::ShiftCluster { zone: ZoneId(1), lasts: Some(_) }));
    let thresholds: Vec<_> = plan.objectives.iter().map(|each| (each.measure.as_str(), each.threshold)).collect();
    let expected = [("api.availability", 0.9995), ("api.latency.p99.admin", 1.0), ("nodes.not_ready_falsely", 5.0)];
    assert_eq!(thresholds[..3], expected);
    assert_eq!(thresholds[3], ("service.over_limit", 0.0));
}

#[test]
fn pod_lifecycle_settings_reach_the_plan() {
    let plan = load_plan(&test_data_path("everything.toml"));
    let (web, render) = (&plan.deployments[0].control.start, &plan.deployments[1].control.start);
    assert_eq!((web.image.name.as_deref(), web.image.size_mib), (Some("shop/web"), Some(1024)));
    assert_eq!((web.image.registry, web.image.always), (Registry::Public, true));
    let [first, second] = &web.init_containers[..] else { panic!("two init containers") };
    assert!(first.image.is_none() && first.runs == parse_duration("30s").unwrap());
    assert_eq!(second.image.as_ref().and_then(|image| image.size_mib), Some(200));
    // The app becomes ready after 25 s. Readiness probes start at 5 s and repeat every 7 s, so the probe at 26 s is the
    // first to pass.
    assert_eq!(web.readiness.map(|probe| probe.passes_after()), Some(parse_duration("26s").unwrap()));
    assert_eq!(web.stop.takes(parse_duration("30s").unwrap()), parse_duration("18s").unwrap());
    let stop = sim_eks::plan::PodStop { ends_after: parse_duration("5s").ok(), ..Default::default() };
    assert_eq!(*render, PodStart { stop, ..PodStart::default() });
    assert_eq!(plan.cluster.daemon_sets[2].start.image.size_mib, Some(90));
}

#[test]
fn network_settings_reach_the_plan() {
    let plan = load_plan(&test_data_path("everything.toml"));
    let vpc = &plan.cluster.network;
    assert_eq!((vpc.cidr.to_string(), vpc.service_cidr.to_string()), ("10.20.0.0/16".into(), "172.20.0.0/16".into()));
    assert_eq!(vpc.access.to_string(), "public and private (public from 198.51.100.0/24, 203.0.113.7/32)");
    assert_eq!((vpc.nat_gateways.len(), vpc.vpc_endpoints.len(), vpc.connected.len()), (4, 2, 1));
    let small_subnet = vpc.subnets.iter().find(|subnet| subnet.name == "private-us-east-1a").expect("the name exists");
    assert_eq!((small_subnet.usable(), small_subnet.routes.len()), (12, 2));
    let inbound = |name: &str| {
        let group = vpc.group(name).expect("the name exists");
        vpc.security_groups[group].inbound.iter().map(|rule| vpc.describe_rule(group, rule, true)).collect::<Vec<_>>()
    };
    let rules = [
        "port 443 from nodegroup-general-SG",
        "port 443 from 172.31.0.0/16",
        "port 443 from bastion",
        "ports 1025 to 65535 from operators-sg",
    ];
    let rules = rules.map(|rule| format!("security group ControlPlaneSecurityGroup allows {rule}"));
    assert_eq!(inbound("ControlPlaneSecurityGroup"), rules);
    assert!(inbound("operators-sg").is_empty());
    let [general, graphics] = &plan.cluster.node_groups[..] else { panic!("two groups") };
    let names = |subnets: &[usize]| subnets.iter().map(|at| vpc.subnets[*at].name.clone()).collect::<Vec<_>>();
    assert_eq!(names(&graphics.subnets), ["private-us-east-1b", "private-us-east-1c"]);
    assert!(names(&general.subnets).iter().all(|name| name.starts_with("public")));
    assert_eq!(graphics.security_groups, [0, vpc.group("bastion").expect("the name exists")]);
    assert_eq!(plan.clients[2].class, ExternalClient::Exec);
    let places: Vec<String> = plan.clients.iter().map(|client| vpc.describe_place(&client.place)).collect();
    assert_eq!(
        places,
        [
            "on a host in private-us-east-1c, 10.20.223.254, security groups operators-sg",
            "on a host in public-us-east-1a, 10.20.0.200, security groups bastion",
            "in office, 172.31.0.10",
            "on the internet, 203.0.113.7",
        ]
    );
}

#[test]
fn network_changes_are_read() {
    let plan = load_plan(&test_data_path("everything.toml"));
    let descriptions: Vec<String> = plan.steps[9..17].iter().map(|step| plan.describe(&step.change)).collect();
    assert_eq!(
        descriptions,
        [
            "the NAT gateway in us-east-1b drops all traffic for 1m",
            "the EKS network interfaces in us-east-1a drop all traffic for 1m",
            "the VPC endpoint for ec2 stops responding for 1m",
            "endpoint access changes to private",
            "endpoint access changes to public (public from 203.0.113.0/24)",
            "security group ControlPlaneSecurityGroup allows port 443 from 172.31.5.4/32",
            "security group ControlPlaneSecurityGroup no longer allows port 443 from bastion",
            "jump deletes the cluster",
        ]
    );
    let warned = plan.notes.iter().any(|note| note.field == "changes[3].public_access_cidrs");
    assert!(warned, "ranges without public access: {:?}", plan.notes);
}

#[test]
fn variant_may_override_the_network() {
    let plan = load_plan(&test_data_path("everything.toml"));
    let [private, quick] = &plan.variants[..] else { panic!("two variants") };
    assert!(quick.plan.cluster == plan.cluster && private.plan.parameters == plan.parameters);
    let other = plan.variant(private).cluster.network;
    assert_eq!((other.access.name(), other.nat_gateways.len()), ("private", 0));
    assert_eq!((&other.subnets.len(), &other.security_groups), (&8, &plan.cluster.network.security_groups));
    let differences = plan.cluster.network.differences(&other);
    let expected = [
        "endpoint access: public and private (public from 198.51.100.0/24, 203.0.113.7/32) -> private",
        "NAT gateways: 4 -> none",
        "VPC endpoints: ec2, s3 -> none",
    ];
    assert_eq!(differences, expected);
    assert_ne!(plan.hash(), plan.variant(private).hash());
    let shown = scenarios::show_model(&plan.clone().into());
    for part in
        expected.into_iter().chain(["dns.ttl = 5s", "in office, 172.31.0.10", "10.20.96.0/19", "443 from bastion"])
    {
        assert!(shown.contains(part), "{part}\n{shown}");
    }
}

#[test]
fn variant_may_override_cluster_workloads_and_faults() {
    let file = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("another-cluster.toml");
    let text = r#"
        duration = "10m"
        base = "three zones"
        [cluster]
        version = "1.35"
        zones = ["a", "b", "c"]
        [[cluster.node_groups]]
        name = "general"
        desired = 6
        [[deployments]]
        name = "web"
        replicas = 4
        [[faults]]
        kind = "zone.power_loss"
        zone = "b"
        at = "3m"
        [[variants]]
        name = "two zones, scaled"
        cluster = { zones = ["a", "b"], node_groups = [{ name = "general", desired = 6, max = 9 }] }
        autoscaler = { kind = "cluster-autoscaler" }
        [[variants]]
        name = "nothing fails"
        faults = []
        deployments = [{ name = "web", replicas = 8 }, { name = "shop" }]
    "#;
    std::fs::write(&file, text).expect("the scratch folder");
    let plan = load(&load_request(file.to_str().expect("UTF-8"))).unwrap_or_else(|errors| panic!("{errors}"));
    let differences = |at: usize| plan.differences(&plan.variants[at].plan);
    assert_eq!(
        differences(0),
        [
            "zones: a, b, c -> a, b",
            "node group general: 6 nodes (6 to 6) of m5.large, On-Demand, in a, b, c -> 6 nodes (6 to 9) of m5.large, On-Demand, in a, b",
            "kube-system/cluster-autoscaler: none -> 1 pod",
            "Cluster Autoscaler: none -> yes",
        ]
    );
    assert_eq!(
        differences(1),
        [
            "default/web: 4 pods -> 8 pods",
            "zone eu-west-1b loses power permanently at 3m: yes -> none",
            "default/shop: none -> 1 pod",
        ]
    );
    let mut cluster = load_request(file.to_str().expect("UTF-8"));
    let eksctl_file = test_data_path("eksctl/03-two-nodegroups.yaml");
    cluster.cluster = Some(std::path::Path::new(&eksctl_file));
    let plan = load(&cluster).unwrap_or_else(|errors| panic!("{errors}"));
    let names: Vec<&str> = plan.variants.iter().map(|variant| variant.name.as_str()).collect();
    assert_eq!(names, ["nothing fails"], "--cluster skips variants that change the cluster");
    assert!(plan.notes.iter().any(|note| note.text.starts_with("the variant \"two zones, scaled\" is skipped")));
}

#[test]
fn fault_is_valid_if_its_target_exists_only_in_a_variant() {
    let file = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("in-a-variant.toml");
    let text = |network: &str| {
        format!(
            "duration = \"10m\"\n[cluster]\n[network]\nnat = \"Disable\"\n{network}\n[[faults]]\nkind = \"nat.loss\"\nat = \"2m\"\n[[changes]]\nkind = \"endpoint.access\"\naccess = \"public\"\nat = \"3m\"\n"
        )
    };
    let read = |network: &str| {
        std::fs::write(&file, text(network)).expect("the scratch folder");
        load(&load_request(file.to_str().expect("UTF-8")))
    };
    let error = read("").expect_err("no NAT gateway").to_string();
    assert!(error.contains("faults[0].zone: the VPC has no NAT gateway"), "{error}");
    let plan =
        read("[[variants]]\nname = \"out\"\nnetwork = { nat = \"Single\" }").expect("the variant has a NAT gateway");
    assert!(matches!(plan.steps[0].change, Change::NatLoss { zone: None, lasts: None }));
    let warned = plan.notes.iter().any(|note| note.text.starts_with("EKS rejects an update that changes nothing"));
    assert!(warned, "access is already public: {:?}", plan.notes);
}

#[test]
fn network_table_overrides_the_eksctl_network() {
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR"));
    let file = folder.join("over-a-file.toml");
    let text =
        "duration = \"10m\"\n[network]\ncidr = \"10.0.0.0/16\"\naccess = \"private\"\nnat = \"HighlyAvailable\"\n";
    std::fs::write(&file, text).expect("the scratch folder");
    let cluster = test_data_path("eksctl/03-two-nodegroups.yaml");
    let request =
        Request { cluster: Some(std::path::Path::new(&cluster)), ..load_request(file.to_str().expect("UTF-8")) };
    let plan = load(&request).unwrap_or_else(|errors| panic!("{errors}"));
    let vpc = &plan.cluster.network;
    assert_eq!(
        (vpc.access.name(), vpc.nat_gateways.len(), vpc.cidr.to_string().as_str()),
        ("private", 3, "192.168.0.0/16")
    );
    let warned = |note: &&sim_eks::plan::Note| note.kind == NoteKind::Warning && note.field == "network.cidr";
    assert_eq!(plan.notes.iter().filter(warned).count(), 1);
}

/// Returns the line number of `dns.ttl` in `everything.toml`.
fn dns_ttl_line_number() -> usize {
    let text = std::fs::read_to_string(test_data_path("everything.toml")).expect("a test file");
    text.lines().position(|line| line.starts_with("ttl = \"30s\"")).expect("it is set") + 1
}

#[test]
fn parameter_precedence_is_set_flag_then_file_then_kubernetes_version_then_default() {
    let file = test_data_path("everything.toml");
    let sets = ["etcd.election_timeout=3s".to_owned()];
    let plan = load(&Request { sets: &sets, ..load_request(&file) }).unwrap_or_else(|errors| panic!("{errors}"));
    let origins: Vec<_> =
        plan.settings.iter().map(|each| (each.path.as_str(), each.value.as_str(), each.origin.as_str())).collect();
    assert!(origins.contains(&("etcd.election_timeout", "3s", "--set")), "{origins:?}");
    assert!(
        origins.contains(&("dns.ttl", "30s", &*format!("everything.toml:{}", dns_ttl_line_number()))),
        "{origins:?}"
    );
    assert!(origins.contains(&("node_lifecycle.grace_period", "40s", "Kubernetes 1.29")), "{origins:?}");
    let sets = ["node_lifecycle.grace_period=65s".to_owned()];
    let plan = load(&Request { sets: &sets, ..load_request(&file) }).unwrap_or_else(|errors| panic!("{errors}"));
    assert_eq!(plan.parameters.get("node_lifecycle.grace_period").as_deref(), Some("1m5s"));
    assert!(plan.settings.iter().all(|setting| setting.origin != "Kubernetes 1.29"));
}

#[test]
fn no_jitter_option_removes_all_randomness() {
    let plan = load(&Request { still: true, ..load_request("az-failure") }).unwrap_or_else(|errors| panic!("{errors}"));
    assert_eq!(plan.parameters.get("network.jitter").as_deref(), Some("0"));
    assert_eq!(plan.parameters.get("network.rtt_between_zones").as_deref(), Some("1.015ms"));
    assert!(plan.notes.iter().any(|note| note.place == "--no-jitter"));
}

#[test]
fn show_lists_every_parameter_and_applied_default() {
    let text = scenarios::show_model(&load_plan(&test_data_path("everything.toml")).into());
    for declared in sim_eks::DECLARATIONS {
        assert!(text.contains(declared.path) && text.contains(declared.source), "{}", declared.path);
    }
    for part in [
        &format!("everything.toml:{}; default 60s", dns_ttl_line_number()),
        "zone us-east-1b loses power for 15m",
        "shop/web",
        "kube-system/coredns with 2",
    ] {
        assert!(text.contains(part), "{part}\n{text}");
    }
}

#[test]
fn explain_shows_a_parameter_value_range_and_source() {
    let text = scenarios::explain("etcd.election_timeout", None).expect("a parameter");
    for part in ["1s (default)", "10ms to 50s", "documented", "etcd-io/website"] {
        assert!(text.contains(part), "{part}\n{text}");
    }
    assert!(scenarios::explain("dns", None).expect("a group").contains("dns.ttl"));
    assert!(scenarios::explain("", None).expect("all groups").contains("leader_election"));
    let error = scenarios::explain("dns.tll", None).expect_err("misspelt").to_string();
    assert!(error.contains("did you mean dns.ttl"), "{error}");
}

/// Writes a one-hour scenario to a file and loads it.
fn load_one_hour_scenario(name: &str, text: &str) -> Plan {
    let file = format!("{}/{name}.toml", env!("CARGO_TARGET_TMPDIR"));
    std::fs::write(&file, format!("duration = \"1h\"\n{text}")).expect("the scratch folder");
    load_plan(&file)
}

/// Returns each Deployment's name and replicas.
fn replicas_by_name(plan: &Plan) -> Vec<(&str, u32)> {
    plan.deployments.iter().map(|each| (each.name.as_str(), each.replicas)).collect()
}

const APP_AND_COREDNS: &str = r#"
[cluster]
node_groups = [{ name = "workers", instance_type = "m5.xlarge", desired = 9 }]

[[deployments]]
name = "app"
replicas = 90
pdb_min_available = "50%"

[[deployments]]
name = "coredns"
namespace = "kube-system"
replicas = 2
memory = "70Mi"
"#;

#[test]
fn variant_changes_one_deployment_and_keeps_the_others() {
    let variant = "[[variants]]\nname = \"six\"\ndeployments = [{ name = \"coredns\", replicas = 6 }]\n";
    let plan = load_one_hour_scenario("six-names", &format!("base = \"two\"\n{APP_AND_COREDNS}{variant}"));
    let six = &plan.variants[0].plan;
    assert_eq!(
        (replicas_by_name(&plan), replicas_by_name(six)),
        (vec![("app", 90), ("coredns", 2)], vec![("app", 90), ("coredns", 6)])
    );
    assert_eq!(six.deployments[1].requests, plan.deployments[1].requests);
    assert!(plan.notes.iter().all(|note| note.kind != NoteKind::Warning), "{:?}", plan.notes);
}

#[test]
fn deployments_dropped_by_a_variant_get_a_warning() {
    for (deployment, kept, text) in [
        ("{ name = \"small\", replicas = 9 }", "small", "\"other\" drops app, coredns from the scenario; list"),
        // This variant is valid only if its list replaces the scenario's: merging the lists by name would give `app`
        // both `pdb_min_available` and `pdb_max_unavailable`.
        (
            "{ name = \"app\", replicas = 9, pdb_max_unavailable = \"1\" }",
            "app",
            "replace the scenario's lists because merging them fails",
        ),
    ] {
        let variant = format!("[[variants]]\nname = \"other\"\ndeployments = [{deployment}]\n");
        let plan = load_one_hour_scenario(
            &format!("leaves-out-{kept}"),
            &format!("base = \"all\"\n{APP_AND_COREDNS}{variant}"),
        );
        assert_eq!(replicas_by_name(&plan.variants[0].plan), [(kept, 9), ("coredns", 2)]);
        let warnings: Vec<_> = plan.notes.iter().filter(|note| note.kind == NoteKind::Warning).collect();
        assert!(
            matches!(&warnings[..], [note] if note.text.contains(text) && note.place.contains(".toml:")),
            "{warnings:?}"
        );
    }
}

#[test]
fn cluster_file_path_is_relative_to_the_scenario() {
    let folder = env!("CARGO_TARGET_TMPDIR");
    std::fs::copy(test_data_path("eksctl/03-two-nodegroups.yaml"), format!("{folder}/two.yaml"))
        .expect("the scratch folder");
    let file = format!("{folder}/two.toml");
    std::fs::write(&file, "duration = \"20m\"\ncluster = \"two.yaml\"\n").expect("the scratch folder");
    let plan = load_plan(&file);
    assert_eq!((plan.scenario.as_str(), plan.title.as_str(), plan.cluster.nodes()), ("two", "two", 14));
    assert_eq!((plan.warm_up, plan.replications, plan.clients.len()), (parse_duration("2m").unwrap(), 1, 2));
    let other = test_data_path("eksctl/01-simple-cluster.yaml");
    let plan = load(&Request { cluster: Some(other.as_ref()), ..load_request(&file) })
        .expect("--cluster replaces the cluster");
    assert_eq!(plan.cluster.nodes(), 1);
}

#[test]
fn fargate_profiles_select_by_namespace_and_labels_in_private_subnets() {
    let plan = load_plan(&test_data_path("everything.toml"));
    let profile = &plan.cluster.fargate_profiles[0];
    assert!(profile.subnets.iter().all(|subnet| !plan.cluster.network.subnets[*subnet].public));
    assert_eq!((profile.name.as_str(), profile.zones.len(), profile.selectors.len()), ("batch", 2, 2));
    let mut web = plan.deployments[0].clone();
    assert_eq!(plan.cluster.fargate_profile_of(&web), None);
    web.control.labels.insert("on".to_owned(), "fargate".to_owned());
    assert_eq!(plan.cluster.fargate_profile_of(&web), Some(0));
    web.namespace = "batch-7".to_owned();
    web.control.labels.clear();
    assert_eq!(plan.cluster.fargate_profile_of(&web), Some(0));
}

/// Saves a copy of a built-in scenario in which `from` is replaced by `to`, and returns the copy's path.
fn write_modified_scenario(scenario: &str, name: &str, from: &str, to: &str) -> String {
    let built_in = library().iter().find(|built_in| built_in.name == scenario).expect("a built-in scenario");
    assert!(built_in.text.contains(from), "{from}");
    let file = format!("{}/{name}.toml", env!("CARGO_TARGET_TMPDIR"));
    std::fs::write(&file, built_in.text.replacen(from, to, 1)).expect("the scratch folder");
    file
}

#[test]
fn autoscaler_is_rejected_if_the_scenario_creates_the_cluster() {
    let replacement = "created = true\nautoscaler = { kind = \"cluster-autoscaler\" }";
    let file = write_modified_scenario("create-managed", "too-early", "created = true", replacement);
    let errors = load(&load_request(&file)).expect_err("an autoscaler conflicts with created").to_string();
    assert!(errors.contains("autoscaler: cannot be set together with created = true"), "{errors}");
}

/// If the eksctl file enables Auto Mode, the cluster gets NodePools even though the scenario defines no autoscaler.
#[test]
fn auto_mode_in_an_eksctl_file_adds_its_node_pools() {
    let file = test_data_path("eksctl/own/auto-mode.yaml");
    let plan = load(&Request { cluster: Some(file.as_ref()), ..load_request("az-failure") }).expect("a scenario");
    assert!(plan.has_auto_mode());
    let pools = plan.cluster.node_groups.iter().filter(|group| group.pool.is_some());
    let offerings = pools.clone().flat_map(|pool| &pool.offerings);
    assert!(offerings.clone().count() > 100 && offerings.clone().all(|offering| offering.vcpu() >= 2));
    let is_private = |subnet: &usize| !plan.cluster.network.subnets[*subnet].public;
    assert!(pools.clone().all(|pool| pool.subnets.iter().all(is_private)));
    let pools: Vec<&str> = plan.cluster.node_groups.iter().map(|group| group.name.as_str()).collect();
    assert_eq!(pools, ["general-purpose", "system"]);
    assert!(plan.cluster.node_groups.iter().all(|group| group.pool.is_some()));
}

/// A scenario's autoscaler is ignored if the cluster from `--cluster` already has an autoscaler.
#[test]
fn eksctl_cluster_keeps_its_own_autoscaler() {
    for (file, scaler) in
        [("eksctl/own/auto-mode.yaml", "EKS Auto Mode"), ("eksctl/29-cluster-with-karpenter.yaml", "Karpenter")]
    {
        let file = test_data_path(file);
        let load_scenario =
            |scenario| load(&Request { cluster: Some(file.as_ref()), ..load_request(scenario) }).expect("a scenario");
        let plan = load_scenario("scale-out-10x");
        assert_eq!(plan.has_auto_mode(), scaler == "EKS Auto Mode");
        assert!(plan.autoscaler.as_ref().is_some_and(|autoscaler| autoscaler.kind == AutoscalerKind::Karpenter));
        assert!(plan.cluster.node_groups.iter().any(|group| group.pool.is_some()), "a NodePool launches nodes");
        let expected =
            format!("your cluster's nodes are scaled by {scaler}, so the scenario's Cluster Autoscaler is ignored");
        assert!(
            plan.notes.iter().any(|note| note.kind == NoteKind::Warning && note.text == expected),
            "{:#?}",
            plan.notes
        );
        assert!(
            !load_scenario("az-failure").notes.iter().any(|note| note.text.contains("is ignored")),
            "the scenario has no autoscaler"
        );
    }
}

#[test]
fn every_key_of_node_pools_and_capacity_buffers_is_read_and_shown() {
    let plan = load_plan(&test_data_path("karpenter.toml"));
    let pool = plan.cluster.node_groups[1].pool.as_ref().expect("a NodePool");
    assert_eq!((pool.consolidation, pool.weight, pool.cpu_limit), (Consolidation::Balanced, 10, Some(200)));
    let [buffer] = &plan.capacity_buffers[..] else { panic!("one buffer") };
    assert_eq!((buffer.replicas, buffer.percentage, buffer.deployment), (Some(2), Some(30), 0));
    assert_eq!((buffer.cpu_limit, buffer.memory_limit), (Some(4000), Some(16_384)));
    let text = scenarios::show_model(&plan.clone().into());
    for part in ["consolidation Balanced", "2 or 30 % of the web pods, up to 4 CPUs and 16384 MiB"] {
        assert!(text.contains(part), "{part}\n{text}");
    }
}

/// Source: awsdocs/amazon-eks-user-guide, automode/auto-change.adoc, October 1, 2026.
#[test]
fn auto_mode_node_pools_use_balanced_consolidation_from_1_37() {
    let policies = |version: &str, kind: &str| {
        let file = std::env::temp_dir().join(format!("ekssim-{}-{kind}-{version}.toml", std::process::id()));
        let text = format!(
            "duration = \"10m\"\n[cluster]\nversion = \"{version}\"\n[autoscaler]\nkind = \"{kind}\"\n[[node_pools]]\nname = \"own\"\n[[node_pools]]\nname = \"older\"\nconsolidation = \"when-empty-or-underutilized\"\n"
        );
        std::fs::write(&file, text).expect("a temporary folder");
        let plan = load_plan(&file.to_string_lossy());
        std::fs::remove_file(&file).expect("the file exists");
        let pools = plan.cluster.node_groups.iter().filter_map(|group| group.pool.clone());
        pools.map(|pool| pool.consolidation).collect::<Vec<_>>()
    };
    let (underutilized, balanced) = (Consolidation::WhenEmptyOrUnderutilized, Consolidation::Balanced);
    assert_eq!(policies("1.36", "auto-mode"), [underutilized; 4]);
    assert_eq!(policies("1.37", "auto-mode"), [balanced, underutilized, balanced, balanced]);
    assert_eq!(policies("1.37", "karpenter"), [underutilized; 2]);
}
