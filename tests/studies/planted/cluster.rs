//! Generates random healthy clusters, and incidents in which those clusters still meet their objectives.

use sim_kernel::Draw;

/// An incident to test a cluster against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Incident {
    /// A network partition cuts off one zone. The scenario is run for each zone in turn.
    ZoneOutage,
    /// A Deployment scales beyond the capacity of the nodes. At the same time, EC2 has no capacity for one instance
    /// type, and an admission webhook is down.
    ScaleOut,
    /// A rolling update under traffic.
    Rollout,
    /// The node group is updated.
    NodeUpgrade,
    /// Steady traffic without a fault.
    SteadyState,
}

/// A cluster with spare capacity, an autoscaler, and services spread over three zones.
#[derive(Debug)]
pub struct Cluster {
    pub instance_types: [&'static str; 2],
    pub vcpus_per_node: u64,
    pub node_count: u64,
    /// The name and replica count of each service. There are at least three services. The first service receives the
    /// traffic and calls the second service.
    pub services: Vec<(&'static str, u64)>,
    /// The CPU request of every pod, in millicores.
    pub pod_request_milli_cpu: u64,
}

/// Returns a random element of `items`.
pub fn pick<T: Copy>(draw: &mut Draw, items: &[T]) -> T {
    items[draw.below(items.len() as u64) as usize]
}

impl Cluster {
    pub fn random(draw: &mut Draw) -> Cluster {
        let (instance_types, vcpus) = pick(
            draw,
            &[(["m5.xlarge", "m6i.xlarge"], 4), (["c5.xlarge", "c6i.xlarge"], 4), (["m6i.2xlarge", "m5.2xlarge"], 8)],
        );
        let nodes = 3 * (draw.below(2) + if vcpus == 4 { 2 } else { 1 });
        let mut names = vec!["billing", "cart", "media", "orders", "search", "users"];
        let mut services = Vec::new();
        for _ in 0..3 + draw.below(3) {
            let name = names.remove(draw.below(names.len() as u64) as usize);
            services.push((name, pick(draw, &[3, 6])));
        }
        let mut cluster =
            Cluster { instance_types, vcpus_per_node: vcpus, node_count: nodes, services, pod_request_milli_cpu: 0 };
        let percent_requested = 30 + draw.below(15);
        cluster.pod_request_milli_cpu = (nodes * vcpus * percent_requested / cluster.pod_count() * 10).min(1500);
        cluster
    }

    pub fn pod_count(&self) -> u64 {
        self.services.iter().map(|(_, replicas)| replicas).sum()
    }

    /// Returns the scenario file for `incident` in this cluster.
    pub fn scenario_toml(&self, incident: Incident) -> String {
        let Cluster { instance_types, node_count: nodes, .. } = self;
        let max = 6 * nodes;
        let deployments: Vec<String> = self.services.iter().map(|service| self.deployment_toml(*service)).collect();
        let (deployments, incident) = (deployments.join("\n"), self.incident_toml(incident));
        format!(
            r#"warm_up = "30s"
network = {{ access = "public-and-private", nat = "HighlyAvailable", extra_cidrs = ["192.168.0.0/16"] }}
autoscaler = {{ kind = "cluster-autoscaler", replicas = 2 }}
{incident}

[cluster]
region = "eu-west-1"
zones = ["a", "b", "c"]

[[cluster.node_groups]]
name = "general"
instance_types = {instance_types:?}
min = {nodes}
desired = {nodes}
max = {max}
private = true

{deployments}"#
        )
    }

    fn deployment_toml(&self, (name, replicas): (&str, u64)) -> String {
        format!(
            r#"[[deployments]]
name = "{name}"
replicas = {replicas}
cpu = "{}m"
memory = "512Mi"
pre_stop = "20s"
ends_after = "1s"
pdb_max_unavailable = "1"
topology_spread = [{{ topology_key = "topology.kubernetes.io/zone", when_unsatisfiable = "ScheduleAnyway" }}]
"#,
            self.pod_request_milli_cpu
        )
    }

    fn incident_toml(&self, incident: Incident) -> String {
        let (front, back, unavailable_type) = (self.services[0].0, self.services[1].0, self.instance_types[0]);
        let replicas = self.node_count * self.vcpus_per_node * 1300 / self.pod_request_milli_cpu;
        let traffic = format!(
            r#"load_balancers = [{{ name = "{front}", readiness_gate = true }}]
calls = [{{ from = "{front}", to = "{back}", timeout = "2s" }}]
traffic = [{{ name = "{front}", rate = "10/s" }}]"#
        );
        match incident {
            Incident::ZoneOutage => r#"duration = "20m"
dependencies = [{ name = "db", type = "rds-multi-az", zone = "b" }]
faults = [{ kind = "zone.cut_off", zone = "every", at = "1m" }]
objectives = { "workload.recovery" = "<= 10m", "workload.downtime" = "<= 2m", "dependency.db.downtime" = "<= 5m" }"#
                .to_owned(),
            Incident::ScaleOut => format!(
                r#"duration = "12m"
webhooks = [{{ name = "policy", failure_policy = "Ignore", timeout = "1s" }}]
faults = [
    {{ kind = "webhook.down", webhook = "policy", at = "1m" }},
    {{ kind = "capacity.shortage", instance_type = "{unavailable_type}", at = "1m" }},
]
changes = [{{ kind = "deployment.scale", deployment = "{front}", replicas = {replicas}, at = "2m" }}]
objectives = {{ "workload.growth" = "<= 6m" }}"#
            ),
            Incident::Rollout => format!(
                r#"duration = "10m"
{traffic}
changes = [{{ kind = "deployment.update", deployment = "{front}", at = "1m" }}]
objectives = {{ "traffic.failed" = "<= 0", "deployments.rollout" = "<= 8m" }}"#
            ),
            Incident::NodeUpgrade => r#"duration = "60m"
changes = [{ kind = "node_group.update", node_group = "general", at = "1m" }]
objectives = { "node_groups.update" = "<= 50m" }"#
                .to_owned(),
            Incident::SteadyState => format!(
                r#"duration = "5m"
{traffic}
clients = [{{ name = "bastion", class = "admin", place = "vpc" }}]

[objectives]
"traffic.availability" = ">= 99.9%"
"traffic.latency.p99" = "<= 800ms"
"workload.availability" = ">= 99.9%"
"api.availability.admin" = ">= 99%""#
            ),
        }
    }
}
