//! The misconfigurations that the tests inject. Each one makes a healthy cluster miss an objective in a particular
//! incident.

use super::cluster::{Cluster, Incident};
use reports::diagnosis::Cause;

/// A misconfiguration of a cluster.
pub struct Defect {
    pub name: &'static str,
    pub incident: Incident,
    /// The part of the configuration that the defect changes. Two defects in the same area would mask or contradict
    /// each other, so a test case has at most one per area.
    pub config_area: &'static str,
    /// The causes that count as a correct diagnosis.
    pub accepted_causes: &'static [Cause],
    /// Returns the `--set` arguments that inject the defect. The second argument names a service that receives traffic.
    pub injection_settings: fn(&Cluster, &str) -> Vec<String>,
}

fn deployment_settings(service: &str, settings: &[&str]) -> Vec<String> {
    settings.iter().map(|setting| format!("deployments.{service}.{setting}")).collect()
}

fn to_strings(settings: &[&str]) -> Vec<String> {
    settings.iter().map(|setting| (*setting).to_owned()).collect()
}

pub const DEFECTS: &[Defect] = &[
    Defect {
        name: "a single replica",
        incident: Incident::ZoneOutage,
        config_area: "placement",
        accepted_causes: &[Cause::SingleReplica],
        injection_settings: |_, service| deployment_settings(service, &["replicas=1"]),
    },
    Defect {
        name: "a node selector for one zone",
        incident: Incident::ZoneOutage,
        config_area: "placement",
        accepted_causes: &[Cause::NodeSelector, Cause::ReplicasInOneZone],
        injection_settings: |_, service| {
            deployment_settings(
                service,
                &[r#"node_selector={ "topology.kubernetes.io/zone" = "eu-west-1c" }"#, "cpu=100m"],
            )
        },
    },
    Defect {
        name: "a required spread over three zones",
        incident: Incident::ZoneOutage,
        config_area: "placement",
        accepted_causes: &[Cause::TopologySpread],
        injection_settings: |_, service| {
            deployment_settings(
                service,
                &["topology_spread.0.when_unsatisfiable=DoNotSchedule", "topology_spread.0.min_domains=3"],
            )
        },
    },
    Defect {
        name: "a long toleration",
        incident: Incident::ZoneOutage,
        config_area: "toleration",
        accepted_causes: &[Cause::Toleration],
        injection_settings: |_, service| deployment_settings(service, &["evicted_after=15m"]),
    },
    Defect {
        name: "one NAT gateway before a public endpoint",
        incident: Incident::ZoneOutage,
        config_area: "network",
        accepted_causes: &[Cause::SingleNatGateway, Cause::EndpointAccess],
        injection_settings: |_, _| to_strings(&["network.nat=Single", "network.access=public"]),
    },
    Defect {
        name: "a database without a standby",
        incident: Incident::ZoneOutage,
        config_area: "database",
        accepted_causes: &[Cause::DependencyOutage],
        injection_settings: |_, _| to_strings(&["dependencies.db.type=rds"]),
    },
    Defect {
        name: "a low node group maximum",
        incident: Incident::ScaleOut,
        config_area: "autoscaler",
        accepted_causes: &[Cause::NodeGroupMaximum],
        injection_settings: |cluster, _| vec![format!("cluster.node_groups.general.max={}", cluster.node_count + 1)],
    },
    Defect {
        name: "a low NodePool limit",
        incident: Incident::ScaleOut,
        config_area: "autoscaler",
        accepted_causes: &[Cause::NodeGroupMaximum],
        injection_settings: |_, _| {
            to_strings(&["autoscaler.kind=karpenter", r#"node_pools=[{ name = "apps", cpu_limit = 4 }]"#])
        },
    },
    Defect {
        name: "no node autoscaler",
        incident: Incident::ScaleOut,
        config_area: "autoscaler",
        accepted_causes: &[Cause::NoSpareCapacity],
        injection_settings: |_, _| to_strings(&["autoscaler=null"]),
    },
    Defect {
        name: "a single instance type",
        incident: Incident::ScaleOut,
        config_area: "autoscaler",
        accepted_causes: &[Cause::InstanceCapacity],
        injection_settings: |cluster, _| {
            vec![format!("cluster.node_groups.general.instance_types={:?}", &cluster.instance_types[..1])]
        },
    },
    Defect {
        name: "a low pod quota",
        incident: Incident::ScaleOut,
        config_area: "quota",
        accepted_causes: &[Cause::ResourceQuota],
        injection_settings: |cluster, _| {
            vec![format!(r#"resource_quotas=[{{ name = "team", pods = {} }}]"#, cluster.pod_count() + 2)]
        },
    },
    Defect {
        name: "a webhook that fails closed",
        incident: Incident::ScaleOut,
        config_area: "webhook",
        accepted_causes: &[Cause::AdmissionWebhook],
        injection_settings: |_, _| to_strings(&["webhooks.policy.failure_policy=Fail"]),
    },
    Defect {
        name: "small subnets",
        incident: Incident::ScaleOut,
        config_area: "network",
        accepted_causes: &[Cause::IpAddresses],
        injection_settings: |_, _| to_strings(&["network.cidr=192.168.0.0/24"]),
    },
    Defect {
        name: "a missing VPC endpoint",
        incident: Incident::ScaleOut,
        config_area: "network",
        accepted_causes: &[Cause::MissingVpcEndpoint],
        injection_settings: |_, _| {
            to_strings(&[
                "network.nat=Disable",
                r#"network.vpc_endpoints=["ec2", "ecr.dkr", "s3", "sts", "autoscaling"]"#,
            ])
        },
    },
    Defect {
        name: "no preStop hook",
        incident: Incident::Rollout,
        config_area: "shutdown",
        accepted_causes: &[Cause::PreStop],
        injection_settings: |cluster, _| deployment_settings(cluster.services[0].0, &["pre_stop=null"]),
    },
    Defect {
        name: "the Recreate strategy",
        incident: Incident::Rollout,
        config_area: "strategy",
        accepted_causes: &[Cause::RolloutStrategy],
        injection_settings: |cluster, _| deployment_settings(cluster.services[0].0, &["strategy=Recreate"]),
    },
    Defect {
        name: "a liveness probe that kills a slow start",
        incident: Incident::Rollout,
        config_area: "probes",
        accepted_causes: &[Cause::LivenessProbe],
        injection_settings: |cluster, _| {
            deployment_settings(cluster.services[0].0, &["answers_after=45s", r#"liveness_probe={ period = "10s" }"#])
        },
    },
    Defect {
        name: "a disruption budget that allows nothing",
        incident: Incident::NodeUpgrade,
        config_area: "budget",
        accepted_causes: &[Cause::DisruptionBudget],
        injection_settings: |_, service| deployment_settings(service, &["pdb_max_unavailable=0"]),
    },
    Defect {
        name: "a low CPU limit",
        incident: Incident::SteadyState,
        config_area: "load",
        accepted_causes: &[Cause::CpuLimit],
        injection_settings: |_, service| {
            deployment_settings(service, &["cpu=50m", "cpu_limit=50m", "cpu_per_request=50ms", "service_time=55ms"])
        },
    },
    Defect {
        name: "gRPC calls without balancing",
        incident: Incident::SteadyState,
        config_area: "load",
        accepted_causes: &[Cause::PinnedConnections],
        injection_settings: |cluster, _| {
            let front = deployment_settings(cluster.services[0].0, &["replicas=2"]);
            let back = deployment_settings(
                cluster.services[1].0,
                &["replicas=12", "cpu=100m", "workers=1", "service_time=210ms"],
            );
            [front, back, to_strings(&["calls.0.connections=multiplexed"])].concat()
        },
    },
    Defect {
        name: "too few replicas",
        incident: Incident::SteadyState,
        config_area: "load",
        accepted_causes: &[Cause::TooFewReplicas],
        injection_settings: |_, service| {
            deployment_settings(service, &["replicas=2", "cpu=100m", "workers=1", "service_time=210ms"])
        },
    },
    Defect {
        name: "a low HPA maximum",
        incident: Incident::SteadyState,
        config_area: "load",
        accepted_causes: &[Cause::HpaMaximum],
        injection_settings: |_, service| {
            let autoscaler = deployment_settings(service, &["replicas=2", "hpa_min=2", "hpa_max=2", "hpa_target=50%"]);
            [
                autoscaler,
                deployment_settings(service, &["cpu=500m", "workers=1", "cpu_per_request=200ms", "service_time=210ms"]),
            ]
            .concat()
        },
    },
    Defect {
        name: "a low CPU request beside a busy neighbour",
        incident: Incident::SteadyState,
        config_area: "load",
        accepted_causes: &[Cause::NodeCpu],
        injection_settings: |cluster, service| {
            let replicas = format!("replicas={}", cluster.node_count);
            let neighbour =
                deployment_settings(cluster.services[2].0, &[&replicas, "host_skew=1", "cpu=1", "load=200"]);
            [neighbour, deployment_settings(service, &["cpu=10m", "cpu_per_request=80ms", "service_time=85ms"])]
                .concat()
        },
    },
    Defect {
        name: "a low memory limit",
        incident: Incident::SteadyState,
        config_area: "load",
        accepted_causes: &[Cause::MemoryLimit],
        injection_settings: |_, service| {
            let growth = format!(r#"deployment = "{service}", per_minute = "200Mi", up_to = "800Mi", at = "40s""#);
            [
                deployment_settings(service, &["memory_limit=512Mi"]),
                vec![format!(r#"faults=[{{ kind = "workload.leak", {growth} }}]"#)],
            ]
            .concat()
        },
    },
    Defect {
        name: "a low memory request",
        incident: Incident::SteadyState,
        config_area: "load",
        accepted_causes: &[Cause::MemoryRequest],
        injection_settings: |cluster, _| {
            let replicas = format!("replicas={}", cluster.node_count * cluster.vcpus_per_node);
            deployment_settings(cluster.services[2].0, &[&replicas, "cpu=10m", "memory=64Mi", "memory_used=5Gi"])
        },
    },
    Defect {
        name: "no security group rule for the bastion host",
        incident: Incident::SteadyState,
        config_area: "network",
        accepted_causes: &[Cause::SecurityGroup],
        injection_settings: |_, _| to_strings(&["network.extra_cidrs=null"]),
    },
];
