//! The uncertain model parameters. Among parameters with the same `Mechanism`, those that most often change a verdict
//! come first.

use super::{Assumption, AssumptionKind, Mechanism, bound_with_unknown_effect, optimistic_bound, pessimistic_bound};
use sim_eks::Model;
use sim_eks::plan::Connection;
use sim_eks::plan::traffic::{Demand, LoadBalancer, LoadBalancerKind, TargetType};
use sim_eks::spec::Spec;

const HOW_TO_MEASURE_DEREGISTRATION: &str = "delete a pod under load and time its last new request in its access log";
const HOW_TO_MEASURE_REGISTRATION: &str =
    "time a new target from initial to healthy with aws elbv2 describe-target-health";
const ASK_AWS_SUPPORT: &str = "ask AWS Support, because customers cannot measure it";
const NOT_PUBLISHED_BY_AWS: &str = "assumed: AWS does not publish it";

pub(super) static UNCERTAIN_PARAMETERS: &[Assumption] = &[
    Assumption {
        key: "service_nlb.deregistration_time",
        title: "the NLB's deregistration time",
        mechanism: Mechanism::Deregistration,
        ends: &[optimistic_bound("10s"), pessimistic_bound("3m")],
        source: "kubernetes-sigs/cluster-api-provider-aws issue 6254: about 10 s in 2026; kubernetes-sigs/aws-load-balancer-controller issue 2366: about 2 min in 2022, with ip targets; the upper end is assumed",
        look_up: HOW_TO_MEASURE_DEREGISTRATION,
        kind: AssumptionKind::Parameter(has_nlb),
    },
    Assumption {
        key: "alb.deregistration_time",
        title: "the ALB's deregistration time",
        mechanism: Mechanism::Deregistration,
        ends: &[optimistic_bound("1s"), pessimistic_bound("25s")],
        source: "aws/containers-roadmap issue 708: errors for 3 to 5 s; kubernetes-sigs/aws-load-balancer-controller issue 1064: a preStop sleep of 5 s was too short, and 25 s was enough; the lower end is assumed",
        look_up: HOW_TO_MEASURE_DEREGISTRATION,
        kind: AssumptionKind::Parameter(has_alb),
    },
    Assumption {
        key: "classic_lb.deregistration_time",
        title: "the Classic Load Balancer's deregistration time",
        mechanism: Mechanism::Deregistration,
        ends: &[optimistic_bound("1s"), pessimistic_bound("25s")],
        source: "assumed: as on an ALB",
        look_up: HOW_TO_MEASURE_DEREGISTRATION,
        kind: AssumptionKind::Parameter(has_classic_load_balancer),
    },
    Assumption {
        key: "pod.endpoint_propagation",
        title: "kube-proxy's delay",
        mechanism: Mechanism::Deregistration,
        ends: &[optimistic_bound("0.5s"), pessimistic_bound("10s")],
        source: "aws/aws-eks-best-practices latest/bpg/scalability/cluster-services.adoc: up to 10 s in large clusters; the lower end is assumed",
        look_up: "read kube-proxy's metric kubeproxy_network_programming_duration_seconds",
        kind: AssumptionKind::Parameter(uses_kube_proxy),
    },
    Assumption {
        key: "lb_controller.reconcile_time",
        title: "the load balancer controller's delay",
        mechanism: Mechanism::Registration,
        ends: &[optimistic_bound("0.3s"), pessimistic_bound("10s")],
        source: "assumed: from two fast ELB API calls to throttled calls",
        look_up: "read the controller's metric controller_runtime_reconcile_time_seconds",
        kind: AssumptionKind::Parameter(has_load_balancer),
    },
    Assumption {
        key: "service_nlb.registration_time",
        title: "the NLB's registration time",
        mechanism: Mechanism::Registration,
        ends: &[optimistic_bound("20s"), pessimistic_bound("3m")],
        source: "kubernetes-sigs/aws-load-balancer-controller issue 1834: about 60 s since September 2024, and minutes before; the lower end is assumed",
        look_up: HOW_TO_MEASURE_REGISTRATION,
        kind: AssumptionKind::Parameter(|model| has_nlb(model) || has_ip_targets(model, LoadBalancerKind::Nlb)),
    },
    Assumption {
        key: "alb.registration_time",
        title: "the ALB's registration time",
        mechanism: Mechanism::Registration,
        ends: &[optimistic_bound("1s"), pessimistic_bound("30s")],
        source: "kubernetes-sigs/aws-load-balancer-controller issue 1834: from no delay to one health check interval; \
             the upper end is assumed",
        look_up: HOW_TO_MEASURE_REGISTRATION,
        kind: AssumptionKind::Parameter(|model| has_alb(model) || has_ip_targets(model, LoadBalancerKind::Alb)),
    },
    Assumption {
        key: "classic_lb.registration_time",
        title: "the Classic Load Balancer's registration time",
        mechanism: Mechanism::Registration,
        ends: &[optimistic_bound("1s"), pessimistic_bound("30s")],
        source: "assumed: as on an ALB",
        look_up: "time a new instance until it is InService with aws elb describe-instance-health",
        kind: AssumptionKind::Parameter(has_classic_load_balancer),
    },
    Assumption {
        key: "service_nlb.ejection_time",
        title: "the NLB's delay after a failed health check",
        mechanism: Mechanism::Ejection,
        ends: &[optimistic_bound("0s"), pessimistic_bound("60s")],
        source: "aws/containers-roadmap issue 470: 30 to 40 s, although the documentation mentions no delay; the upper \
             end is assumed",
        look_up: "make a pod fail its health check under load and time its last new connection",
        kind: AssumptionKind::Parameter(has_nlb),
    },
    Assumption {
        key: "elb.zone_detection",
        title: "the load balancer's zone detection time",
        mechanism: Mechanism::ZoneInDns,
        ends: &[optimistic_bound("60s"), pessimistic_bound("3m")],
        source: NOT_PUBLISHED_BY_AWS,
        look_up: "run the AZ power interruption scenario of AWS FIS and watch the load balancer's name with dig",
        kind: AssumptionKind::Parameter(has_load_balancer),
    },
    Assumption {
        key: "app_client.clients",
        title: "the number of clients",
        mechanism: Mechanism::ClientConnections,
        ends: &[bound_with_unknown_effect("10"), bound_with_unknown_effect("2000")],
        source: "assumed: from a few calling services to a public site",
        look_up: "read the load balancer's CloudWatch metric ActiveConnectionCount or ActiveFlowCount",
        kind: AssumptionKind::Parameter(has_assumed_client_count),
    },
    Assumption {
        key: "app_client.dns_cache",
        title: "the clients' DNS caching",
        mechanism: Mechanism::ZoneInDns,
        ends: &[pessimistic_bound("5m")],
        source: "https://docs.aws.amazon.com/sdk-for-java/latest/developer-guide/jvm-ttl-dns.html: some JVMs cache an \
             address until they restart; 5 min is assumed",
        look_up: "check the clients' DNS settings, such as networkaddress.cache.ttl in a JVM",
        kind: AssumptionKind::Parameter(has_load_balancer),
    },
    Assumption {
        key: "server.cpu_per_request",
        title: "the CPU time per request",
        mechanism: Mechanism::RequestCost,
        ends: &[optimistic_bound("50us"), pessimistic_bound("5ms")],
        source: "assumed: from a static file to a page that an interpreted language renders",
        look_up: "divide the pods' CPU usage (kubectl top pods) by their request rate",
        kind: AssumptionKind::Parameter(|model| {
            model.traffic.servers.iter().any(|server| server.cpu_per_request.is_none())
        }),
    },
    Assumption {
        key: "server.service_time",
        title: "the service time",
        mechanism: Mechanism::RequestCost,
        ends: &[
            optimistic_bound("lognormal(median 2ms, p95 8ms)"),
            pessimistic_bound("lognormal(median 100ms, p95 400ms)"),
        ],
        source: "assumed: from a cache hit to a handler with several queries",
        look_up: "read the service's latency histogram, or the ALB's CloudWatch metric TargetResponseTime",
        kind: AssumptionKind::Parameter(|model| {
            model.traffic.servers.iter().any(|server| server.service_time.is_none())
        }),
    },
    Assumption {
        key: "server.workers",
        title: "the workers per pod",
        mechanism: Mechanism::RequestCost,
        ends: &[pessimistic_bound("4"), optimistic_bound("200")],
        source: "assumed: from a few worker processes to a large thread pool",
        look_up: "read the worker or thread count in the server's configuration",
        kind: AssumptionKind::Parameter(|model| model.traffic.servers.iter().any(|server| server.workers.is_none())),
    },
    Assumption {
        key: "server.queue",
        title: "the queue of a pod",
        mechanism: Mechanism::RequestQueue,
        ends: &[bound_with_unknown_effect("20"), bound_with_unknown_effect("4096")],
        source: "assumed: from a server that sheds load early to Linux's net.core.somaxconn",
        look_up: "read the listen backlog and the request queue in the server's configuration",
        kind: AssumptionKind::Parameter(|model| model.traffic.servers.iter().any(|server| server.queue.is_none())),
    },
    Assumption {
        key: "app_client.timeout",
        title: "the clients' timeout",
        mechanism: Mechanism::RequestCost,
        ends: &[bound_with_unknown_effect("5s"), bound_with_unknown_effect("60s")],
        source: "assumed: from a short client timeout to the idle timeout of an ALB",
        look_up: "read the request timeout in the clients' configuration",
        kind: AssumptionKind::Parameter(|model| {
            model.traffic.sources.iter().any(|source| source.client.timeout.is_none())
        }),
    },
    Assumption {
        key: "image.size_mib",
        title: "the image size",
        mechanism: Mechanism::ImagePull,
        ends: &[optimistic_bound("20"), pessimistic_bound("1000")],
        source: "assumed: from a static binary to a full language runtime with its libraries",
        look_up: "read imageSizeInBytes from aws ecr describe-images, or .status.images of a node",
        kind: AssumptionKind::Parameter(|model| {
            model.deployments.iter().any(|workload| workload.control.start.image.size_mib.is_none())
        }),
    },
    Assumption {
        key: "volumes.detach_time",
        title: "the time to detach a volume",
        mechanism: Mechanism::Volumes,
        ends: &[optimistic_bound("2s"), pessimistic_bound("60s")],
        source: "kubernetes-sigs/aws-ebs-csi-driver issue 861: about a minute for a pod that moves to another node; the lower end is assumed",
        look_up: "read the metric csi_sidecar_operations_seconds of the EBS CSI driver's attacher",
        kind: AssumptionKind::Parameter(has_volumes),
    },
    Assumption {
        key: "volumes.attach_time",
        title: "the time to attach a volume",
        mechanism: Mechanism::Volumes,
        ends: &[optimistic_bound("2s"), pessimistic_bound("20s")],
        source: "kubernetes/kubernetes issue 62119: 15 to 17 s from scheduled to mounted; the lower end is assumed",
        look_up: "time a pod from Scheduled to SuccessfulAttachVolume in kubectl get events",
        kind: AssumptionKind::Parameter(has_volumes),
    },
    Assumption {
        key: "node_group.impaired_detection",
        title: "the time to replace a failed instance",
        mechanism: Mechanism::NodeReplacement,
        ends: &[optimistic_bound("2m"), pessimistic_bound("20m")],
        source: "https://docs.aws.amazon.com/autoscaling/ec2/userguide/ec2-auto-scaling-health-checks.html: status \
             checks run every minute, and how many must fail is not published; the range is assumed",
        look_up: "compare a past instance failure with aws autoscaling describe-scaling-activities",
        kind: AssumptionKind::Parameter(has_auto_scaling_groups),
    },
    Assumption {
        key: "karpenter.status_check_failure",
        title: "the time until EC2 reports a failed instance",
        mechanism: Mechanism::NodeReplacement,
        ends: &[optimistic_bound("1m"), pessimistic_bound("10m")],
        source: "https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/monitoring-system-instance-status-check.html: status checks run every minute; the upper end is assumed",
        look_up: "compare a past instance failure with its CloudWatch metric StatusCheckFailed",
        kind: AssumptionKind::Parameter(has_karpenter),
    },
    Assumption {
        key: "node_group.boot_time",
        title: "the node boot time",
        mechanism: Mechanism::NodeLaunch,
        ends: &[optimistic_bound("20s"), pessimistic_bound("3m")],
        source: "awslabs/node-latency-for-k8s README.md: about 20 s with a tuned image; the upper end, for long user data, is assumed",
        look_up: "compare a node's creationTimestamp with LaunchTime in aws ec2 describe-instances",
        kind: AssumptionKind::Parameter(has_node_groups),
    },
    Assumption {
        key: "fargate.boot_time",
        title: "the boot time of a Fargate node",
        mechanism: Mechanism::NodeLaunch,
        ends: &[optimistic_bound("10s"), pessimistic_bound("60s")],
        source: "aws/containers-roadmap issue 649: nodes after 30 to 45 s, of which fargate.placement_time is 22 s; the \
             range is assumed",
        look_up: "time a Fargate pod from its creation to Scheduled in kubectl get events",
        kind: AssumptionKind::Parameter(|model| !model.cluster.fargate_profiles.is_empty()),
    },
    Assumption {
        key: "nat.reroute_time",
        title: "the NAT gateway's failover time",
        mechanism: Mechanism::Egress,
        ends: &[optimistic_bound("60s"), pessimistic_bound("10m")],
        source: NOT_PUBLISHED_BY_AWS,
        look_up: "run the AZ power interruption scenario of AWS FIS and time outbound connections",
        kind: AssumptionKind::Parameter(|model| model.cluster.network.regional_nat),
    },
    Assumption {
        key: "zonal_shift.detection",
        title: "the time until a zonal autoshift",
        mechanism: Mechanism::ZonalShift,
        ends: &[optimistic_bound("2m"), pessimistic_bound("15m")],
        source: "https://docs.aws.amazon.com/fis/latest/userguide/az-availability-scenario.html: AWS's own scenario \
             shifts after 5 min; the range is assumed",
        look_up: "compare the start times of aws arc-zonal-shift list-autoshifts with past incidents",
        kind: AssumptionKind::Parameter(|model| model.cluster.zonal_shift),
    },
    Assumption {
        key: "nlb.address_check",
        title: "the API endpoint's zone detection time",
        mechanism: Mechanism::ApiFailover,
        ends: &[optimistic_bound("10s"), pessimistic_bound("2m")],
        source: NOT_PUBLISHED_BY_AWS,
        look_up: ASK_AWS_SUPPORT,
        kind: AssumptionKind::Parameter(|model| model.cluster.network.access.public),
    },
    Assumption {
        key: "nlb.routing_lag",
        title: "the API endpoint's routing delay",
        mechanism: Mechanism::ApiFailover,
        ends: &[optimistic_bound("0s"), pessimistic_bound("60s")],
        source: "aws/containers-roadmap issue 470: 30 to 40 s, although the documentation mentions no delay; the upper \
             end is assumed",
        look_up: ASK_AWS_SUPPORT,
        kind: AssumptionKind::Parameter(|model| model.cluster.network.access.public),
    },
    Assumption {
        key: "network.rtt_internet",
        title: "the distance of API clients on the internet",
        mechanism: Mechanism::ApiClientDistance,
        ends: &[optimistic_bound("4ms"), pessimistic_bound("60ms")],
        source: "assumed: from the same city to the other side of a continent",
        look_up: "time a connection to the API endpoint with curl -w %{time_connect}",
        kind: AssumptionKind::Parameter(|model| !model.clients.is_empty()),
    },
    Assumption {
        key: "network.rtt_direct_connect",
        title: "the distance of API clients behind Direct Connect",
        mechanism: Mechanism::ApiClientDistance,
        ends: &[optimistic_bound("2ms"), pessimistic_bound("15ms")],
        source: "assumed: from the same city to the other side of a country",
        look_up: "time a connection to the API endpoint with curl -w %{time_connect}",
        kind: AssumptionKind::Parameter(|model| has_connected_network(model, Connection::DirectConnect)),
    },
    Assumption {
        key: "network.rtt_peering",
        title: "the distance of API clients in a peered VPC",
        mechanism: Mechanism::ApiClientDistance,
        ends: &[optimistic_bound("0.2ms"), pessimistic_bound("1.6ms")],
        source: "assumed: from the same zone to a distant zone of the Region",
        look_up: "time a connection to the API endpoint with curl -w %{time_connect}",
        kind: AssumptionKind::Parameter(|model| has_connected_network(model, Connection::Peering)),
    },
    Assumption {
        key: "endpoint.update_replaces_servers",
        title: "the claim that kubelets move to the new endpoint by themselves",
        mechanism: Mechanism::EndpointSwitch,
        ends: &[bound_with_unknown_effect("true")],
        source: NOT_PUBLISHED_BY_AWS,
        look_up: "run ss -tnp on a node after the update, and see which address the kubelet uses",
        kind: AssumptionKind::Parameter(|model| Spec::of(model).steps().any(|step| step.changes_endpoint_access())),
    },
    Assumption {
        key: "endpoint.interface_reaction",
        title: "the private endpoint's failover time",
        mechanism: Mechanism::ApiFailover,
        ends: &[optimistic_bound("30s"), pessimistic_bound("10m")],
        source: NOT_PUBLISHED_BY_AWS,
        look_up: ASK_AWS_SUPPORT,
        kind: AssumptionKind::Parameter(|model| model.cluster.network.access.private),
    },
    Assumption {
        key: "control_plane.launch_time",
        title: "the time to replace an API server",
        mechanism: Mechanism::ApiFailover,
        ends: &[optimistic_bound("2m"), pessimistic_bound("15m")],
        source: NOT_PUBLISHED_BY_AWS,
        look_up: "watch kubectl get endpoints kubernetes during a control plane update",
        kind: AssumptionKind::Parameter(|_| true),
    },
    Assumption {
        key: "api_server.cores",
        title: "the CPU cores of an API server",
        mechanism: Mechanism::ApiCapacity,
        ends: &[pessimistic_bound("2"), optimistic_bound("16")],
        source: "assumed: AWS does not publish the sizes of its standard control plane",
        look_up: "read go_sched_gomaxprocs_threads in kubectl get --raw /metrics",
        kind: AssumptionKind::Parameter(|_| true),
    },
    Assumption {
        key: "controllers.qps",
        title: "the controllers' rate limit",
        mechanism: Mechanism::ApiCapacity,
        ends: &[optimistic_bound("100")],
        source: "assumed: EKS may raise upstream's default as it scales a standard control plane; AWS does not publish it",
        look_up: "scale a Deployment by 1,000 replicas and time their creation",
        kind: AssumptionKind::Parameter(is_standard_tier),
    },
    Assumption {
        key: "scheduler.qps",
        title: "the scheduler's rate limit",
        mechanism: Mechanism::ApiCapacity,
        ends: &[optimistic_bound("100")],
        source: "assumed: EKS may raise upstream's default as it scales a standard control plane; AWS does not publish it",
        look_up: "read the CloudWatch metric scheduler_schedule_attempts_SCHEDULED during a large scale-out",
        kind: AssumptionKind::Parameter(is_standard_tier),
    },
    Assumption {
        key: "etcd.fsync",
        title: "etcd's disk latency",
        mechanism: Mechanism::ApiCapacity,
        ends: &[
            optimistic_bound("lognormal(median 0.3ms, p95 0.45ms)"),
            pessimistic_bound("lognormal(median 2ms, p95 8ms)"),
        ],
        source: "assumed: from an io2 volume to a busy gp2 volume; AWS does not publish which one EKS uses",
        look_up: "read etcd_request_duration_seconds for writes in kubectl get --raw /metrics, which is an upper bound",
        kind: AssumptionKind::Parameter(|_| true),
    },
    Assumption {
        key: "scaling.delay",
        title: "the time until EKS scales the control plane",
        mechanism: Mechanism::ApiCapacity,
        ends: &[optimistic_bound("5m"), pessimistic_bound("30m")],
        source: "aws/aws-eks-best-practices latest/bpg/scalability/control-plane.adoc: minutes; the range is assumed",
        look_up: "watch kubectl get endpoints kubernetes during a load test",
        kind: AssumptionKind::Parameter(|_| true),
    },
    Assumption {
        key: "control_plane.upgrade_time",
        title: "the duration of a control plane upgrade",
        mechanism: Mechanism::ControlPlaneMaintenance,
        ends: &[optimistic_bound("8m"), pessimistic_bound("25m")],
        source: "eksctl-io/eksctl issue 2096: 24 min in 2020; eksctl-io/eksctl issue 7976: 563 s in 2024; the lower end is assumed",
        look_up: "time your last upgrade with aws eks describe-update",
        kind: AssumptionKind::Parameter(|_| true),
    },
    Assumption {
        key: "etcd.repair_delay",
        title: "the time until AWS repairs a full etcd database",
        mechanism: Mechanism::EtcdRepair,
        ends: &[optimistic_bound("10m"), pessimistic_bound("2h")],
        source: NOT_PUBLISHED_BY_AWS,
        look_up: ASK_AWS_SUPPORT,
        kind: AssumptionKind::Parameter(|_| true),
    },
];

fn is_standard_tier(model: &Model) -> bool {
    model.parameters.control_plane.tier == sim_eks::quantity::Tier::Standard
}

fn has_load_balancer(model: &Model) -> bool {
    !model.traffic.load_balancers.is_empty()
}

fn has_load_balancer_kind(model: &Model, kinds: &[LoadBalancerKind]) -> bool {
    model.traffic.load_balancers.iter().any(|balancer| kinds.contains(&balancer.kind))
}

/// Returns whether a load balancer of this kind has pods as its targets, with or without simulated traffic.
fn has_ip_targets(model: &Model, kind: LoadBalancerKind) -> bool {
    let settings = model.objects.service_map.entry_points.iter().filter_map(|entry| entry.load_balancer);
    settings.map(LoadBalancer::from).any(|balancer| balancer.kind == kind && balancer.targets() == TargetType::Ip)
}

fn has_connected_network(model: &Model, kind: Connection) -> bool {
    model.cluster.network.connected.iter().any(|network| network.kind == kind)
}

fn has_alb(model: &Model) -> bool {
    has_load_balancer_kind(model, &[LoadBalancerKind::Alb])
}

fn has_nlb(model: &Model) -> bool {
    has_load_balancer_kind(model, &[LoadBalancerKind::Nlb, LoadBalancerKind::NlbInTree])
}

fn has_classic_load_balancer(model: &Model) -> bool {
    has_load_balancer_kind(model, &[LoadBalancerKind::Classic, LoadBalancerKind::ClassicHttp])
}

fn uses_kube_proxy(model: &Model) -> bool {
    let traffic = &model.traffic;
    traffic.calls().next().is_some()
        || traffic.sources.iter().any(|source| source.load_balancer.is_none())
        || traffic.load_balancers.iter().any(|balancer| balancer.targets() != TargetType::Ip)
}

fn has_assumed_client_count(model: &Model) -> bool {
    model.traffic.sources.iter().any(|source| matches!(source.demand, Demand::Open { clients: None, .. }))
}

fn has_volumes(model: &Model) -> bool {
    Spec::of(model).workloads().any(|workload| workload.has_zonal_volume())
}

fn has_node_groups(model: &Model) -> bool {
    !model.cluster.node_groups.is_empty()
}

pub(super) fn has_auto_scaling_groups(model: &Model) -> bool {
    model.cluster.node_groups.iter().any(|group| group.pool.is_none())
}

fn has_karpenter(model: &Model) -> bool {
    model.cluster.node_groups.iter().any(|group| group.pool.is_some())
}
