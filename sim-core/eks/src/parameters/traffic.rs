//! The requests of applications: servers, clients and load balancers.

use super::*;

groups! {
    /// Pods that serve requests, where their Deployment does not say.
    server: ServerParameters {
        workers: u64 = "32", "1..10000", Inferred, "assumed: a modest thread pool; no manifest tells it", "Requests that a pod works on at once.";
        queue: u64 = "511", "0..100000", Inferred, "https://nodejs.org/api/net.html: the default listen backlog, taken as the number of requests that may wait", "Requests that may wait for a worker in a pod; it rejects any more.";
        service_time: Law = "lognormal(median 10ms, p95 40ms)", "1us..1h", Inferred, "assumed: a simple web handler; no manifest tells it", "A request's own time in a pod, without waiting and calls.";
        cpu_per_request: SimDuration = "200us", "0s..1h", Inferred, "assumed: a light handler, so that a guess alone does not throttle small pods", "Mean CPU time of a request, as part of its service time.";
        request_bytes: u64 = "10000", "0..1000000000", Inferred, "assumed: a small page or JSON document", "Bytes of a request and its response together.";
        credentials_timeout: SimDuration = "60s", "100ms..1h", Documented, "boto/botocore botocore/endpoint.py: DEFAULT_TIMEOUT; other SDKs differ", "How long a starting pod waits for AWS credentials.";
        credentials_retry: SimDuration = "10s", "100ms..1h", Inferred, "assumed: the program keeps trying and does not exit", "Pause before a starting pod asks for AWS credentials again.";
        sync_period: SimDuration = "1s", "100ms..10s", Inferred, "assumed: short beside the periods of probes and health checks", "The resolution of probes, readiness gates and CPU metrics, and of what traffic learns about nodes and CoreDNS. Faults and changes of pods act at once.";
    }

    /// Clients of applications, where their traffic or call does not say.
    app_client: AppClientParameters {
        clients: u64 = "100", "1..1000000", Inferred, "assumed: enough clients to spread over zones and pods", "Clients that share the rate of open-loop traffic, each with its own connections and DNS cache.";
        round_trip: SimDuration = "20ms", "0s..10s", Inferred, "assumed: users on the same continent", "Round trip between a client and a load balancer.";
        timeout: SimDuration = "30s", "1ms..1h", Inferred, "assumed: a user's patience; many HTTP libraries have no time-out", "How long a client waits for each try.";
        call_timeout: SimDuration = "10s", "1ms..1h", Inferred, "assumed: shorter than the time-out of the caller's own client", "How long a pod waits for each try of a call to another service.";
        connect_timeout: SimDuration = "30s", "1ms..1h", Documented, "golang/go src/net/http/transport.go: DefaultTransport", "How long a client waits for a connection.";
        idle_connections: u64 = "2", "1..10000", Documented, "golang/go src/net/http/transport.go: DefaultMaxIdleConnsPerHost", "Idle connections that a client keeps in its pool.";
        idle_timeout: SimDuration = "90s", "1ms..1d", Documented, "golang/go src/net/http/transport.go: IdleConnTimeout", "How long a client keeps an idle connection.";
        connection_age: SimDuration = "60s", "1ms..31d", Inferred, "assumed: users come and go", "How long the clients of traffic reuse a connection. Pods that call other services have no such limit.";
        dead_after: SimDuration = "924s", "1s..1d", Documented, "https://docs.kernel.org/networking/ip-sysctl.html: tcp_retries2; keep-alive pings shorten it", "How long an HTTP/2 or gRPC client keeps a connection to a silent peer.";
        dns_cache: SimDuration = "0s", "0s..31d", Inferred, "assumed: clients obey the TTL; some JVMs cache for ever", "How long a client keeps a load balancer's addresses beyond their TTL.";
        retries: u64 = "0", "0..100", Inferred, "assumed: no retries, so that every failure shows", "Tries after the first.";
        backoff: SimDuration = "100ms", "0s..1h", Inferred, "assumed: a common setting of retry libraries", "Pause before the first retry; it doubles with each further one.";
        backoff_max: SimDuration = "10s", "0s..1h", Inferred, "assumed: a common setting of retry libraries", "Longest pause before a retry.";
        jitter: f64 = "1", "0..1", Inferred, "assumed: full jitter", "Share of each pause before a retry that is random.";
        retry_burst: f64 = "10", "1..1000000", Documented, "grpc/proposal A6-client-retries.md: maxTokens of its example", "Retries that a retry budget allows at once.";
        quiet_time: SimDuration = "15s", "1s..1h", Inferred, "assumed: longer than the gaps within one burst of errors", "Time without a failed request after which a burst of errors counts as over.";
    }

    /// Application Load Balancers of Ingresses.
    alb: AlbParameters {
        check_interval: SimDuration = "15s", "1s..5m", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/ingress/model_builder.go", "Time between two health checks of a target.";
        check_timeout: SimDuration = "5s", "1s..2m", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/ingress/model_builder.go", "How long a health check waits.";
        healthy_threshold: u64 = "2", "1..10", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/ingress/model_builder.go", "Consecutive passed checks that make a target healthy.";
        unhealthy_threshold: u64 = "2", "1..10", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/ingress/model_builder.go", "Consecutive failed checks that make a target unhealthy.";
        cross_zone: bool = "true", "", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/userguide/how-elastic-load-balancing-works.html", "Whether each node of the load balancer sends to targets in all zones.";
        idle_timeout: SimDuration = "60s", "1s..6000s", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/application/application-load-balancers.html", "How long the load balancer keeps a silent connection.";
        registration_time: Law = "uniform(1s, 15s)", "0s..1h", Inferred, "kubernetes-sigs/aws-load-balancer-controller issue 1834: a new target gets traffic within one check interval", "Time from a target's registration to the first health check, which makes it healthy if it passes. Unless it is set, its upper end is the target group's check interval.";
        deregistration_time: Law = "uniform(1s, 10s)", "0s..1h", Measured, "aws/containers-roadmap issue 708: errors for 3 to 5 s; kubernetes-sigs/aws-load-balancer-controller issue 1719: about 10 s", "Time from a target's deregistration to the last new request or connection that it gets. This is not the deregistration delay.";
        ejection_time: Law = "0s", "0s..1h", Inferred, "assumed: each node of an ALB acts on its own checks at once", "Time from the check that marks a target unhealthy to the last new request or connection that it gets.";
        deregistration_delay: SimDuration = "300s", "0s..1h", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/application/load-balancer-target-groups.html", "How long requests in flight may take after their target's deregistration.";
    }

    /// Network Load Balancers of Services.
    service_nlb: ServiceNlbParameters {
        check_interval: SimDuration = "10s", "1s..5m", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/service/model_builder.go", "Time between two health checks of a target.";
        check_timeout: SimDuration = "10s", "1s..2m", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/service/model_builder.go", "How long a health check waits.";
        healthy_threshold: u64 = "3", "1..10", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/service/model_builder.go", "Consecutive passed checks that make a target healthy.";
        unhealthy_threshold: u64 = "3", "1..10", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/service/model_builder.go", "Consecutive failed checks that make a target unhealthy.";
        cross_zone: bool = "false", "", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/userguide/how-elastic-load-balancing-works.html", "Whether each node of the load balancer sends to targets in all zones.";
        idle_timeout: SimDuration = "350s", "1s..6000s", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/network/network-load-balancers.html", "How long the load balancer keeps a silent connection.";
        registration_time: Law = "lognormal(median 60s, p95 120s)", "0s..1h", Measured, "kubernetes-sigs/aws-load-balancer-controller issue 1834: about 60 s until a target is healthy, since September 2024", "Time from a target's registration to the first health check, which makes it healthy if it passes.";
        deregistration_time: Law = "uniform(100s, 140s)", "0s..1h", Measured, "kubernetes-sigs/aws-load-balancer-controller issue 2366: about 2 min whatever the deregistration delay; not measured again since September 2024", "Time from a target's deregistration to the last new request or connection that it gets. This is not the deregistration delay.";
        ejection_time: Law = "uniform(30s, 40s)", "0s..1h", Measured, "aws/containers-roadmap issue 470", "Time from the check that marks a target unhealthy to the last new request or connection that it gets.";
        local_check_timeout: SimDuration = "6s", "1s..2m", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/service/model_builder.go", "How long a health check waits with externalTrafficPolicy Local.";
        local_threshold: u64 = "2", "1..10", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/service/model_builder.go", "Both thresholds of health checks with externalTrafficPolicy Local.";
        in_tree_check_interval: SimDuration = "30s", "1s..5m", Documented, "kubernetes/cloud-provider-aws pkg/providers/v1/aws_loadbalancer.go", "Time between two health checks of an NLB that the cloud controller manager manages.";
    }

    /// Classic Load Balancers of Services.
    classic_lb: ClassicLbParameters {
        check_interval: SimDuration = "10s", "1s..5m", Documented, "kubernetes/cloud-provider-aws pkg/providers/v1/aws_loadbalancer.go", "Time between two health checks of a target.";
        check_timeout: SimDuration = "5s", "1s..2m", Documented, "kubernetes/cloud-provider-aws pkg/providers/v1/aws_loadbalancer.go", "How long a health check waits.";
        healthy_threshold: u64 = "2", "1..10", Documented, "kubernetes/cloud-provider-aws pkg/providers/v1/aws_loadbalancer.go", "Consecutive passed checks that make a target healthy.";
        unhealthy_threshold: u64 = "6", "1..10", Documented, "kubernetes/cloud-provider-aws pkg/providers/v1/aws_loadbalancer.go", "Consecutive failed checks that make a target unhealthy.";
        cross_zone: bool = "false", "", Documented, "kubernetes/cloud-provider-aws pkg/providers/v1/aws.go", "Whether each node of the load balancer sends to targets in all zones.";
        idle_timeout: SimDuration = "60s", "1s..6000s", Documented, "kubernetes/cloud-provider-aws pkg/providers/v1/aws.go", "How long the load balancer keeps a silent connection.";
        registration_time: Law = "uniform(1s, 10s)", "0s..1h", Inferred, "assumed: within one check interval, as on an ALB", "Time from a target's registration to the first health check, which makes it healthy if it passes. Unless it is set, its upper end is the check interval.";
        deregistration_time: Law = "uniform(1s, 10s)", "0s..1h", Inferred, "assumed: as on an ALB", "Time from a target's deregistration to the last new request or connection that it gets. This is not the deregistration delay.";
        ejection_time: Law = "0s", "0s..1h", Inferred, "assumed: as on an ALB", "Time from the check that marks a target unhealthy to the last new request or connection that it gets.";
        deregistration_delay: SimDuration = "0s", "0s..1h", Documented, "kubernetes/cloud-provider-aws pkg/providers/v1/aws.go: connection draining is off", "How long connections may stay after their target's deregistration.";
    }

    /// What all load balancers of applications have in common.
    elb: ElbParameters {
        connect_timeout: SimDuration = "10s", "100ms..10m", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/application/load-balancer-troubleshooting.html: HTTP 504", "How long a layer 7 load balancer waits for a connection to a target.";
        zone_detection: Law = "uniform(60s, 180s)", "0s..1h", Inferred, "assumed: 1 to 3 min; AWS does not publish it", "Time from the loss or return of a load balancer's node in a zone to the change in DNS.";
        dns_ttl: SimDuration = "60s", "1s..1d", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/userguide/how-elastic-load-balancing-works.html", "TTL of a load balancer's name.";
        zonal_shift: bool = "true", "", Inferred, "assumed: zonal shift is enabled on the load balancers too", "Whether a zonal shift of the cluster also shifts its load balancers.";
        free_addresses: u64 = "8", "0..1000", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/application/application-load-balancers.html: eight free addresses in each subnet", "Free addresses that an ALB or a Classic Load Balancer with a given capacity needs in each zone to grow.";
        growth: f64 = "1.5", "1..100", Inferred, "assumed: 50 % in 5 min, as AWS advised for Classic Load Balancers; nothing newer is published", "Factor by which a load balancer with a given capacity outgrows its traffic in each period.";
        growth_period: SimDuration = "5m", "1s..1d", Inferred, "assumed: 50 % in 5 min, as AWS advised for Classic Load Balancers; nothing newer is published", "The period in which a load balancer with a given capacity grows once.";
    }

    /// The controller that registers and deregisters targets.
    lb_controller: LbControllerParameters {
        reconcile_time: Law = "uniform(0.3s, 2s)", "0s..1h", Inferred, "assumed: two to four calls of the ELB API", "Time that one reconcile of a target group takes.";
        workers: u64 = "3", "1..1000", Documented, "kubernetes-sigs/aws-load-balancer-controller docs/deploy/configurations.md: targetgroupbinding-max-concurrent-reconciles", "Target groups that it reconciles at once.";
        qps: f64 = "4", "0.001..100000", Documented, "kubernetes-sigs/aws-load-balancer-controller docs/deploy/configurations.md: the default throttle", "RegisterTargets and DeregisterTargets calls a second.";
        burst: u64 = "20", "1..100000", Documented, "kubernetes-sigs/aws-load-balancer-controller docs/deploy/configurations.md: the default throttle", "RegisterTargets and DeregisterTargets calls at once.";
        targets_per_call: u64 = "200", "1..10000", Documented, "kubernetes-sigs/aws-load-balancer-controller pkg/targetgroupbinding/targets_manager.go", "Targets in one call.";
        gate_period: SimDuration = "15s", "1s..1h", Documented, "kubernetes-sigs/aws-load-balancer-controller docs/deploy/configurations.md: targetgroupbinding-requeue-duration", "How often it asks whether a pod with a readiness gate is a healthy target.";
    }
}
