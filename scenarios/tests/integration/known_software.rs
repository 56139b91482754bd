//! Tests the recognition of known software, the PodDisruptionBudgets that operators create, and assumed replica counts.

use crate::manifest_helpers::{load, load_with_sets, metric, nodes, run};
use scenarios::replica_safety::ReplicaSafety;
use serde_json::{Value, json};
use sim_eks::Model;
use sim_eks::objects::{Availability, MoreReplicas, Software};
use sim_eks::plan::{Amount, DisruptionBudget, NoteKind};
use sim_eks::spec::{ServiceGraph, Spec, WorkloadSpec};
use std::sync::Arc;

pub fn object(version: &str, kind: &str, name: &str, spec: Value) -> Value {
    json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec})
}

pub fn workload(kind: &str, name: &str, replicas: u32, containers: Value) -> Value {
    let template = json!({"metadata": {"labels": {"app": name}}, "spec": {"containers": containers}});
    object("apps/v1", kind, name, json!({"replicas": replicas, "template": template}))
}

/// Returns a `containers` list with one container. Each entry of `settings` is an environment variable (`NAME=VALUE`),
/// a port (`:PORT`) or an argument.
pub fn single_container(image: &str, settings: &[&str]) -> Value {
    let (mut env, mut args, mut ports) = (Vec::new(), Vec::new(), Vec::new());
    for setting in settings {
        match (setting.strip_prefix(':'), setting.split_once('=')) {
            (Some(port), _) => ports.push(json!({"containerPort": port.parse::<u16>().expect("a port")})),
            (_, Some((name, value))) if !name.starts_with('-') => env.push(json!({"name": name, "value": value})),
            _ => args.push(*setting),
        }
    }
    json!([{"name": "server", "image": image, "env": env, "args": args, "ports": ports}])
}

pub fn load_with(objects: &[Value], scenario: &str) -> Arc<Model> {
    load(&[nodes("abc"), objects.to_vec()].concat(), &format!("duration = \"10m\"\n{scenario}"))
}

fn load_and_set(objects: &[Value], sets: &[&str]) -> Arc<Model> {
    let sets: Vec<String> = sets.iter().map(|set| format!("deployments.{set}")).collect();
    load_with_sets(&[nodes("abc"), objects.to_vec()].concat(), "duration = \"10m\"\n", &sets)
}

fn index_of(model: &Model, name: &str) -> usize {
    model.deployments.iter().position(|planned| planned.name == name).unwrap_or_else(|| panic!("no workload {name}"))
}

pub fn spec_of<'m>(model: &'m Model, name: &str) -> WorkloadSpec<'m> {
    Spec::of(model).workload(index_of(model, name))
}

fn quorum_of(model: &Model, name: &str) -> Option<(u32, u32)> {
    spec_of(model, name).quorum().map(|quorum| (quorum.needed, quorum.members))
}

fn recognize(kind: &str, image: &str, settings: &[&str]) -> Software {
    let model = load_with(&[workload(kind, "it", 3, single_container(image, settings))], "");
    spec_of(&model, "it").software().clone()
}

#[test]
fn stateful_sets_are_recognized_by_image_command_and_port() {
    use Availability::{AnyReplica, Failover, FixedPrimary, Quorum};
    let cases: [(&str, &[&str], &str, Availability); 13] = [
        ("111122223333.dkr.ecr.eu-west-1.amazonaws.com/quay/coreos/etcd@sha256:0a1b", &[], "etcd", Quorum),
        ("mirror:5000/bitnami-zookeeper:3.9", &[":2181"], "ZooKeeper", Quorum),
        ("example/store:1", &[":2379", ":2380"], "etcd", Quorum),
        ("example/store:1", &["/usr/local/bin/etcd"], "etcd", Quorum),
        ("mongo:7", &["--replSet", "rs0"], "MongoDB", Failover),
        ("postgres:17", &[], "PostgreSQL", FixedPrimary),
        ("ghcr.io/zalando/spilo-17:4", &[], "Patroni", Failover),
        ("redis:7", &["--cluster-enabled", "yes"], "Redis Cluster", Failover),
        ("redis:7", &["--cluster-enabled", "no"], "Redis", FixedPrimary),
        ("nats:2", &["-js"], "NATS JetStream", Quorum),
        ("hashicorp/vault:1.19", &["server"], "Vault", Quorum),
        ("cockroachdb/cockroach:v25", &["start-single-node"], "CockroachDB", AnyReplica),
        ("elasticsearch:8", &["discovery.type=single-node"], "Elasticsearch", AnyReplica),
    ];
    for (image, settings, name, availability) in cases {
        let software = recognize("StatefulSet", image, settings);
        assert_eq!((software.name.as_str(), software.availability), (name, availability), "{image} {settings:?}");
    }
}

#[test]
fn exporters_operators_and_clients_are_not_taken_for_servers() {
    let cases: [(&str, &[&str]); 7] = [
        ("oliver006/redis_exporter:v1", &[]),
        ("provectuslabs/kafka-ui:v0.7", &[]),
        ("quay.io/fluentd_elasticsearch/fluentd-elasticsearch:v4", &[]),
        ("rabbitmqoperator/cluster-operator:2", &[]),
        ("postgres:17", &["sh", "-c", "psql -f report.sql"]),
        ("hashicorp/vault:1.19", &["agent"]),
        ("etcd:v3.6", &["grpc-proxy", "start"]),
    ];
    for (image, settings) in cases {
        assert_eq!(recognize("Deployment", image, settings), Software::default(), "{image}");
    }
}

#[test]
fn more_replicas_depends_on_state_and_leader_election() {
    let cases: [(&str, &[&str], MoreReplicas); 9] = [
        ("apache/kafka:4.1.0", &[":9092"], MoreReplicas::Unsafe),
        ("registry.k8s.io/autoscaling/vpa-updater:1.4", &[], MoreReplicas::Unsafe),
        ("registry.k8s.io/autoscaling/vpa-updater:1.4", &["--leader-elect=true"], MoreReplicas::Safe),
        ("registry.k8s.io/external-dns/external-dns:v0.18", &[], MoreReplicas::Unsafe),
        ("registry.k8s.io/ingress-nginx/controller:v1.12", &[], MoreReplicas::Safe),
        ("ghcr.io/mastodon/mastodon:v4", &["--queue=scheduler"], MoreReplicas::Unsafe),
        ("ghcr.io/mastodon/mastodon:v4", &["--queue=pull"], MoreReplicas::Unknown),
        ("quay.io/strimzi/operator:1.2.0", &["STRIMZI_LEADER_ELECTION_ENABLED=true"], MoreReplicas::Safe),
        ("example/web:1", &[], MoreReplicas::Unknown),
    ];
    for (image, settings, expected) in cases {
        assert_eq!(recognize("Deployment", image, settings).more_replicas, expected, "{image} {settings:?}");
    }
    let broker = |settings: &[&str]| recognize("StatefulSet", "rabbitmq:4", settings).more_replicas;
    assert_eq!((broker(&[":5672"]), broker(&[":5672", ":25672"])), (MoreReplicas::Unsafe, MoreReplicas::Unknown));
    assert!(recognize("Deployment", "example/db:1", &[":5432"]).more_replicas_reason.contains("port"));
    let behind_nginx = json!([{"name": "web", "image": "nginx:1"}, {"name": "php", "image": "example/shop:1"}]);
    let model = load_with(&[workload("Deployment", "web", 1, behind_nginx)], "");
    assert_eq!(spec_of(&model, "web").software().more_replicas, MoreReplicas::Unknown);
}

#[test]
fn only_master_eligible_nodes_of_the_same_cluster_vote() {
    let set = |name: &str, replicas: u32, settings: &[&str]| {
        workload("StatefulSet", name, replicas, single_container("opensearchproject/opensearch:2", settings))
    };
    let sets = [
        set("masters", 3, &["cluster.name=logs", "node.roles=cluster_manager"]),
        set("data", 6, &["cluster.name=logs", "node.roles=data,ingest"]),
        set("other", 5, &["cluster.name=shop"]),
    ];
    let model = load_with(&sets, "");
    assert_eq!(
        ["masters", "data", "other"].map(|name| quorum_of(&model, name)),
        [Some((2, 3)), Some((2, 3)), Some((3, 5))]
    );
}

#[test]
fn redis_fails_over_with_the_quorum_and_timer_of_its_sentinels() {
    let sentinel = single_container("redis:7", &["--sentinel", "REDIS_SENTINEL_DOWN_AFTER_MILLISECONDS=5000"]);
    let sets = [
        workload("StatefulSet", "cache", 2, single_container("redis:7", &[])),
        workload("StatefulSet", "watch", 3, sentinel),
    ];
    let model = load_with(&sets, "");
    let software = spec_of(&model, "cache").software();
    assert_eq!((software.availability, software.failover_time.as_secs_f64()), (Availability::Failover, 10.0));
    assert_eq!(quorum_of(&model, "cache"), Some((2, 3)));
}

#[test]
fn scenario_keys_override_software_recognition() {
    let sets = [workload("StatefulSet", "ledger", 5, single_container("example/ledger:1", &[]))];
    assert_eq!(quorum_of(&load_with(&sets, ""), "ledger"), None);
    let model = load_and_set(&sets, &["ledger.availability=quorum", "ledger.quorum_size=4"]);
    assert_eq!(quorum_of(&model, "ledger"), Some((4, 5)));
}

fn budgets_of(model: &Model, name: &str) -> Vec<(Option<String>, Option<DisruptionBudget>)> {
    let budgets = Spec::of(model).disruption_budgets_of(index_of(model, name));
    budgets.map(|budget| (budget.pdb_object().and_then(|object| object.operator.clone()), budget.limit())).collect()
}

fn max_unavailable_one_budget(operator: &str) -> Vec<(Option<String>, Option<DisruptionBudget>)> {
    vec![(Some(operator.to_owned()), Some(DisruptionBudget::MaxUnavailable(Amount::Pods(1))))]
}

#[test]
fn strimzi_node_pools_share_the_controllers_and_one_budget() {
    let pool = |name: &str, replicas: u32, role: &str| {
        let mut pool =
            object("kafka.strimzi.io/v1", "KafkaNodePool", name, json!({"replicas": replicas, "roles": [role]}));
        pool["metadata"]["labels"] = json!({"strimzi.io/cluster": "bus"});
        pool
    };
    let kafka = object("kafka.strimzi.io/v1", "Kafka", "bus", json!({"kafka": {"version": "4.1.0"}}));
    let model = load_with(&[kafka, pool("control", 3, "controller"), pool("data", 4, "broker")], "");
    assert_eq!(quorum_of(&model, "bus-data"), Some((2, 3)));
    assert_eq!(budgets_of(&model, "bus-data"), max_unavailable_one_budget("Strimzi"));
    assert_eq!(model.objects.disruption_budgets.len(), 1);
}

#[test]
fn cloudnative_pg_has_a_primary_and_exactly_one_budget() {
    let cluster = |spec: Value| object("postgresql.cnpg.io/v1", "Cluster", "db", spec);
    let dumped = |name: &str, role: &str| {
        let selector = json!({"matchLabels": {"cnpg.io/cluster": "db", "cnpg.io/instanceRole": role}});
        let mut budget =
            object("policy/v1", "PodDisruptionBudget", name, json!({"minAvailable": 1, "selector": selector}));
        budget["metadata"]["ownerReferences"] =
            json!([{"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster", "name": "db"}]);
        budget
    };
    let three = cluster(json!({"instances": 3, "failoverDelay": 20}));
    let model = load_with(std::slice::from_ref(&three), "");
    assert_eq!(spec_of(&model, "db").software().failover_time.as_secs_f64(), 30.0);
    assert_eq!(budgets_of(&model, "db"), max_unavailable_one_budget("CloudNativePG"));
    let model = load_with(&[three, dumped("db", "replica"), dumped("db-primary", "primary")], "");
    assert_eq!(budgets_of(&model, "db"), max_unavailable_one_budget("CloudNativePG"));
    let single = load_with(&[cluster(json!({"instances": 1}))], "");
    assert_eq!(budgets_of(&single, "db")[0].1, Some(DisruptionBudget::MinAvailable(Amount::Pods(1))));
    assert_eq!(budgets_of(&load_with(&[cluster(json!({"instances": 2, "enablePDB": false}))], ""), "db"), []);
}

#[test]
fn custom_resources_of_data_stores_get_their_quorum() {
    let node_sets =
        json!([{"name": "main", "count": 3}, {"name": "hot", "count": 2, "config": {"node.roles": ["data"]}}]);
    let pools = json!([{"component": "main", "replicas": 3, "roles": ["cluster_manager"]}, {"component": "hot", "replicas": 2, "roles": ["data"]}]);
    for (version, kind, spec, name) in [
        ("elasticsearch.k8s.elastic.co/v1", "Elasticsearch", json!({"nodeSets": node_sets}), "it-es-hot"),
        ("opensearch.opster.io/v1", "OpenSearchCluster", json!({"nodePools": pools}), "it-hot"),
        ("rabbitmq.com/v1beta1", "RabbitmqCluster", json!({"replicas": 3}), "it-server"),
        ("mongodbcommunity.mongodb.com/v1", "MongoDBCommunity", json!({"members": 3}), "it"),
        ("crdb.cockroachlabs.com/v1alpha1", "CrdbCluster", json!({"nodes": 3}), "it"),
        ("pxc.percona.com/v1", "PerconaXtraDBCluster", json!({"pxc": {"size": 3}}), "it-pxc"),
        ("zookeeper.pravega.io/v1beta1", "ZookeeperCluster", json!({"replicas": 3}), "it"),
        ("minio.min.io/v2", "Tenant", json!({"pools": [{"servers": 3}]}), "it-pool-0"),
    ] {
        assert_eq!(quorum_of(&load_with(&[object(version, kind, "it", spec)], ""), name), Some((2, 3)), "{kind}");
    }
}

#[test]
fn absent_replicas_are_an_assumption_until_something_sets_them() {
    let mut web = workload("Deployment", "web", 1, single_container("example/web:1", &[]));
    web["spec"].as_object_mut().expect("a map").remove("replicas");
    let model = load_with(std::slice::from_ref(&web), "");
    assert!(spec_of(&model, "web").has_assumed_replicas());
    assert!(model.notes.iter().any(|note| note.field == "replicas" && note.text.contains("web")));
    let set = load_and_set(std::slice::from_ref(&web), &["web.replicas=1"]);
    assert!(!spec_of(&set, "web").has_assumed_replicas());
    let target = json!({"scaleTargetRef": {"kind": "Deployment", "name": "web"}, "maxReplicas": 5});
    let scaled = load_with(&[web, object("autoscaling/v2", "HorizontalPodAutoscaler", "web", target)], "");
    assert!(!spec_of(&scaled, "web").has_assumed_replicas());
}

const TRAFFIC: &str = "[[traffic]]\nname = \"web\"\nrate = \"10/s\"\n";

pub fn service(name: &str, extra: Value) -> Value {
    let mut spec = json!({"selector": {"app": name}, "ports": [{"port": 80}]});
    spec.as_object_mut().expect("a map").extend(extra.as_object().expect("a map").clone());
    object("v1", "Service", name, spec)
}

fn web_behind_ingress(class: &str) -> Vec<Value> {
    let backend = json!({"service": {"name": "web", "port": {"number": 80}}});
    let mut ingress = object(
        "networking.k8s.io/v1",
        "Ingress",
        "public",
        json!({"ingressClassName": class, "defaultBackend": backend}),
    );
    ingress["metadata"]["annotations"] = json!({"alb.ingress.kubernetes.io/target-type": "ip"});
    vec![workload("Deployment", "web", 2, single_container("example/web:1", &[":80"])), ingress]
}

#[test]
fn traffic_takes_the_ingress_rather_than_an_internal_load_balancer() {
    let mut internal = service("web", json!({"type": "LoadBalancer"}));
    internal["metadata"]["annotations"] = json!({"service.beta.kubernetes.io/aws-load-balancer-internal": "true"});
    let model = load_with(&[web_behind_ingress("alb"), vec![internal]].concat(), TRAFFIC);
    let names: Vec<&str> = model.traffic.load_balancers.iter().map(|balancer| balancer.name.as_str()).collect();
    assert_eq!(names, ["public"]);
}

#[test]
fn ingress_daemon_set_forwards_requests_from_every_node() {
    let mut edge = workload("DaemonSet", "edge", 1, single_container("traefik:v3.5", &[":80"]));
    edge["spec"].as_object_mut().expect("a map").remove("replicas");
    let others = vec![edge, service("web", json!({})), service("edge", json!({"type": "LoadBalancer"}))];
    let model = load_with(&[web_behind_ingress("traefik"), others].concat(), TRAFFIC);
    let entry = &model.traffic.servers[model.traffic.sources[0].server];
    assert_eq!((entry.name.as_str(), model.deployments[entry.deployment].replicas), ("edge", 3));
    assert_eq!(model.traffic.load_balancers[0].name, "edge");
}

#[test]
fn objects_off_the_simulated_paths_cause_no_warning() {
    let harmless = vec![
        service("web", json!({})),
        workload("StatefulSet", "cache", 1, single_container("example/cache:1", &[])),
        service("cache", json!({"clusterIP": "None", "publishNotReadyAddresses": true})),
        object("postgresql.cnpg.io/v1", "ScheduledBackup", "nightly", json!({"schedule": "0 0 2 * * *"})),
        object("eks.services.k8s.aws/v1alpha1", "AccessEntry", "admins", json!({"name": "admins"})),
        object("jaegertracing.io/v1", "Jaeger", "tracing", json!({"strategy": "allInOne"})),
    ];
    let model = load_with(&[web_behind_ingress("alb"), harmless].concat(), TRAFFIC);
    let warnings =
        model.notes.iter().filter(|note| note.kind == NoteKind::Warning && note.text.contains("not modeled"));
    assert_eq!(warnings.map(|note| note.field.as_str()).collect::<Vec<_>>(), ["Jaeger"]);
}

#[test]
fn snapshot_variables_identify_the_software_without_leaking_user_values() {
    let settings = ["KAFKA_PROCESS_ROLES=broker", "KAFKA_CONTROLLER_QUORUM_VOTERS=1@hidden:9093", "PASSWORD=hidden"];
    let pod = json!({"containers": single_container("apache/kafka:4.1.0", &settings)});
    let variables = scenarios::AddressFinder::default().software_variables("default", &pod);
    let kept: Vec<String> = variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
    assert!(!kept.concat().contains("hidden"), "{kept:?}");
    let kept: Vec<&str> = kept.iter().map(String::as_str).collect();
    assert_eq!(
        recognize("StatefulSet", "apache/kafka:4.1.0", &kept),
        recognize("StatefulSet", "apache/kafka:4.1.0", &settings)
    );
}

pub fn has_warning(model: &Model, text: &str) -> bool {
    model.notes.iter().any(|note| note.kind == NoteKind::Warning && note.text.contains(text))
}

#[test]
fn service_that_selects_the_active_server_makes_its_workload_public() {
    let vault = workload("StatefulSet", "vault", 3, single_container("hashicorp/vault:1.19", &["server"]));
    let selector = json!({"app": "vault", "vault-active": "true"});
    let active = service("active", json!({"type": "LoadBalancer", "selector": selector}));
    let graph = ServiceGraph::of(&load_with(&[vault, active], ""));
    assert!(graph.services()[graph.find("default/vault").expect("the service")].is_public);
}

#[test]
fn vault_without_auto_unseal_causes_a_warning() {
    for (settings, expected) in
        [(&["STORAGE=raft"][..], true), (&["STORAGE=raft", "VAULT_SEAL_TYPE=awskms"][..], false)]
    {
        let model =
            load_with(&[workload("StatefulSet", "vault", 3, single_container("hashicorp/vault:1.19", settings))], "");
        assert_eq!(has_warning(&model, "stays sealed"), expected, "{settings:?}");
    }
}

#[test]
fn derived_budget_keeps_a_drain_from_evicting_every_instance() {
    let drain = r#"changes = [{ kind = "node.drain", node_group = "main", nodes = 3, at = "2m" }]"#;
    for (instances, has_budget) in [(3, true), (1, true), (3, false)] {
        let spec = json!({"instances": instances, "enablePDB": has_budget});
        let model = load_with(&[object("postgresql.cnpg.io/v1", "Cluster", "db", spec)], drain);
        assert_eq!(metric(&run(&model, 0), "workload.db.downtime") == 0.0, has_budget, "{instances} instances");
    }
}

#[test]
fn dumped_budget_without_an_owner_replaces_the_derived_budget() {
    let cluster = object("acid.zalan.do/v1", "postgresql", "db", json!({"numberOfInstances": 2}));
    let selector = json!({"matchLabels": {"application": "spilo", "cluster-name": "db", "spilo-role": "master"}});
    let spec = json!({"minAvailable": 1, "selector": selector});
    let model = load_with(&[cluster, object("policy/v1", "PodDisruptionBudget", "postgres-db-pdb", spec)], "");
    assert_eq!(budgets_of(&model, "db"), [(None, Some(DisruptionBudget::MaxUnavailable(Amount::Pods(1))))]);
}

#[test]
fn scheduling_rules_of_operators_are_applied_or_reported() {
    let zone = json!({"nodeSelector": {"topology.kubernetes.io/zone": "eu-west-1a"}});
    let in_one_zone = json!({"replicas": 3, "override": {"statefulSet": {"spec": {"template": {"spec": zone}}}}});
    let outage = r#"faults = [{ kind = "zone.power_loss", zone = "a", at = "2m", duration = "5m" }]"#;
    for (spec, is_down) in [(json!({"replicas": 3}), false), (in_one_zone, true)] {
        let model = load_with(&[object("rabbitmq.com/v1beta1", "RabbitmqCluster", "mq", spec)], outage);
        assert_eq!(metric(&run(&model, 0), "service.mq-server.downtime") >= 300.0, is_down);
    }
    let spec = json!({"members": 2, "arbiters": 1});
    let model = load_with(&[object("mongodbcommunity.mongodb.com/v1", "MongoDBCommunity", "db", spec)], "");
    assert!(has_warning(&model, "its field arbiters is not simulated"));
}

#[test]
fn ingress_daemon_set_makes_karpenter_launch_no_more_nodes_than_another_daemon_set() {
    let class = json!({"group": "karpenter.k8s.aws", "kind": "EC2NodeClass", "name": "default"});
    let types = json!([{"key": "node.kubernetes.io/instance-type", "operator": "In", "values": ["m6i.xlarge"]}]);
    let spec = json!({"template": {"spec": {"nodeClassRef": class, "requirements": types}}});
    let pool = object("karpenter.sh/v1", "NodePool", "general", spec);
    let in_pool = |kind: &str, name: &str, image: &str| {
        let mut workload = workload(kind, name, 2, single_container(image, &[]));
        workload["spec"]["template"]["spec"]["nodeSelector"] = json!({"karpenter.sh/nodepool": "general"});
        workload
    };
    let node_count = |image: &str| {
        let objects =
            [pool.clone(), in_pool("Deployment", "web", "example/web:1"), in_pool("DaemonSet", "edge", image)];
        metric(&run(&load_with(&objects, ""), 0), "nodes.peak")
    };
    assert_eq!(node_count("traefik:v3.5"), node_count("example/agent:1"));
}

#[test]
fn strimzi_node_pool_inherits_the_template_unless_it_has_one() {
    let in_zone_a = json!({"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["eu-west-1a"]});
    let required = json!({"nodeSelectorTerms": [{"matchExpressions": [in_zone_a]}]});
    let affinity = json!({"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}});
    let kafka = json!({"kafka": {"template": {"pod": {"affinity": affinity}}}});
    let kafka = object("kafka.strimzi.io/v1", "Kafka", "bus", kafka);
    let outage = r#"faults = [{ kind = "zone.power_loss", zone = "a", at = "2m", duration = "5m" }]"#;
    for has_template in [false, true] {
        let spec = json!({"replicas": 3, "roles": ["broker", "controller"]});
        let mut pool = object("kafka.strimzi.io/v1", "KafkaNodePool", "all", spec);
        pool["metadata"]["labels"] = json!({"strimzi.io/cluster": "bus"});
        if has_template {
            pool["spec"]["template"] = json!({"pod": {"terminationGracePeriodSeconds": 60}});
        }
        let record = run(&load_with(&[kafka.clone(), pool], outage), 0);
        assert_eq!(metric(&record, "service.bus-all.downtime") < 300.0, has_template);
    }
}

/// Returns what a Deployment with one replica of `image` may do, with or without a load balancer in front.
fn replica_safety(image: &str, settings: &[&str], is_routed: bool, edit: fn(&mut Value)) -> &'static str {
    let mut deployment = workload("Deployment", "it", 1, single_container(image, settings));
    edit(&mut deployment["spec"]);
    let spec = json!({"type": "LoadBalancer", "selector": {"app": "it"}, "ports": [{"port": 80}]});
    let service = is_routed.then(|| object("v1", "Service", "it", spec));
    let model = load_with(&[vec![deployment], Vec::from_iter(service)].concat(), "");
    match ReplicaSafety::of(&model, &ServiceGraph::of(&model), index_of(&model, "it")) {
        ReplicaSafety::Safe => "safe",
        ReplicaSafety::Unproven => "unproven",
        ReplicaSafety::Unknown(_) | ReplicaSafety::Unlikely(_) => "unknown",
        ReplicaSafety::Unsafe(_) => "unsafe",
    }
}

#[test]
fn more_replicas_need_positive_evidence_that_nothing_outweighs() {
    let plain: fn(&mut Value) = |_| {};
    let recreate: fn(&mut Value) = |spec| spec["strategy"] = json!({"type": "Recreate"});
    let data_mount: fn(&mut Value) = |spec| {
        spec["template"]["spec"]["containers"][0]["volumeMounts"] = json!([{"name": "d", "mountPath": "/data"}]);
        spec["template"]["spec"]["volumes"] = json!([{"name": "d", "emptyDir": {}}]);
    };
    for (image, settings, is_routed, edit, expected) in [
        ("shop", &[][..], true, plain, "unproven"),
        ("shop", &[], false, plain, "unknown"),
        ("nginx", &[], false, plain, "safe"),
        ("shop", &[], true, recreate, "unsafe"),
        ("nginx", &[], true, recreate, "unknown"),
        ("shop", &[], true, data_mount, "unknown"),
        ("nginx", &[], true, data_mount, "unknown"),
        ("shop", &[":9092"], true, plain, "unknown"),
        ("shop", &["--dev"], true, plain, "unknown"),
        ("shop", &["DATABASE_URL=sqlite:///shop.db"], true, plain, "unknown"),
        ("shop", &["NODE_ENV=production"], true, plain, "unproven"),
        ("ghcr.io/dexidp/dex", &[], true, plain, "unknown"),
        ("thanos", &["compact"], true, plain, "unsafe"),
    ] {
        assert_eq!(replica_safety(image, settings, is_routed, edit), expected, "{image} {settings:?} {is_routed}");
    }
}

#[test]
fn claim_that_is_missing_and_that_many_pods_mount_is_no_ebs_volume() {
    let has_zonal_volume = |replicas| {
        let mut app = workload("Deployment", "it", replicas, single_container("shop", &[]));
        app["spec"]["template"]["spec"]["volumes"] =
            json!([{"name": "d", "persistentVolumeClaim": {"claimName": "d"}}]);
        spec_of(&load_with(&[app], ""), "it").has_zonal_volume()
    };
    assert_eq!([1, 2, 3].map(has_zonal_volume), [true, true, false]);
}

#[test]
fn call_to_a_worker_is_no_evidence_for_more_replicas() {
    let calls = ["worker", "cart"].map(|to| format!("[[calls]]\nfrom = 'web'\nto = '{to}'\nguessed = true\n")).concat();
    let workloads =
        ["web", "worker", "cart"].map(|name| workload("Deployment", name, 1, single_container("shop", &[])));
    let model = load_with(&workloads, &calls);
    let is_plain =
        |name| ReplicaSafety::of(&model, &ServiceGraph::of(&model), index_of(&model, name)) == ReplicaSafety::Unproven;
    assert_eq!(["worker", "cart"].map(is_plain), [false, true]);
}

#[test]
fn store_whose_config_map_is_missing_names_its_assumed_settings() {
    let mut kafka = workload(
        "StatefulSet",
        "it",
        3,
        single_container(
            "bitnami/kafka",
            &["KAFKA_CFG_PROCESS_ROLES=broker,controller", "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@a,1@b,2@c"],
        ),
    );
    let pod = &mut kafka["spec"]["template"]["spec"];
    pod["containers"][0]["volumeMounts"] = json!([{"name": "conf", "mountPath": "/conf"}]);
    pod["volumes"] = json!([{"name": "conf", "configMap": {"name": "conf"}}]);
    let config_map =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "conf"}, "data": {"a": "b=c"}});
    let warns = |objects: &[Value]| load_with(objects, "").notes.iter().any(|note| note.text.contains("--config-maps"));
    assert_eq!([warns(&[kafka.clone()]), warns(&[kafka, config_map])], [true, false]);
}
