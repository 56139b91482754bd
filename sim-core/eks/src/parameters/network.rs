//! The network between clients and API servers: zones, DNS, the endpoint, its load balancer and connections.

use super::*;

parameter_groups! {
    /// The zones of the control plane components. They are random in each replication unless the user sets them.
    placement: PlacementParameters {
        api_server_zones: Placement = "drawn", "", Inferred, "aws/aws-eks-best-practices latest/bpg/reliability/controlplane.adoc: at least two API servers in at least two of three zones; which ones is not published", "Zones that have an API server and an NLB node: `drawn` to vary them by replication, or a list such as `a,b` or `first,second`.";
        etcd_leader_zone: Placement = "drawn", "", Inferred, "assumed: any of the three members may lead", "Zone of the etcd leader at the start of the run: `drawn` to vary it by replication, or one zone.";
        controllers_zone: Placement = "drawn", "", Inferred, "aws/aws-eks-best-practices latest/bpg/reliability/controlplane.adoc: scheduler and controller managers run on the API server instances, with one leader; which one is not published", "Zone of the instance whose controller managers and scheduler hold the leader Leases at the start of the run: `drawn` to vary it by replication, or one of `placement.api_server_zones`.";
    }

    /// Latency of the network.
    network: NetworkParameters {
        rtt_in_zone: Distribution = "lognormal(median 0.2ms, p95 0.35ms)", "0s..1s", Inferred, "assumed: between 0.08 and 0.25 ms, as single pings inside a zone have shown; no larger measurement is published", "Round-trip time within a zone. It is drawn once per zone.";
        rtt_between_zones: Distribution = "lognormal(median 1.015ms, p95 1.6ms)", "0s..1s", Measured, "richardimaoka/aws-ping README.md: 47 pairs of zones, June 2019", "Round-trip time between two zones. It is drawn once per pair and stays the same during a run.";
        regional_distances: bool = "true", "", Measured, "richardimaoka/aws-ping README.md: 47 pairs of zones in 15 regions, June 2019", "Whether to use the measured round-trip times between zones in regions that have measurements. The zone letters are shuffled for each replication. If you set `rtt_between_zones`, it applies to every pair instead.";
        rtt_internet: Distribution = "15ms", "0s..10s", Inferred, "assumed: an office in the same country", "Round-trip time from an administrator or CI system on the internet to the region. A distribution is drawn once per client.";
        rtt_direct_connect: Distribution = "5ms", "0s..10s", Inferred, "assumed: a leased line to a data center in the same country; not measured", "Round-trip time from a client behind AWS Direct Connect to the region. A distribution is drawn once per client.";
        rtt_peering: Distribution = "1.015ms", "0s..10s", Inferred, "assumed: another VPC in the region has the same latency as another zone", "Round-trip time from a client in a peered VPC to the cluster's VPC. A distribution is drawn once per client.";
        loopback: Distribution = "uniform(20us, 60us)", "0s..1s", Inferred, "assumed: a system call and a wake-up at each end; not measured", "One-way latency between a control plane component and the API server on the same instance.";
        jitter: f64 = "0.1", "0..1", Measured, "richardimaoka/aws-ping README.md: about +-10 % within each of 47 pairs of zones, June 2019", "Maximum deviation of a message's latency from the mean of its zone pair, as a fraction of that mean.";
        rto_min: SimDuration = "200ms", "1ms..10s", Documented, "torvalds/linux include/net/tcp.h: TCP_RTO_MIN; https://www.rfc-editor.org/rfc/rfc6298 recommends 1 s, which is not used in data centers", "Time beyond one round trip that TCP waits before its first retransmission. The timeout doubles with each retransmission.";
        tcp_give_up: SimDuration = "924s", "1s..1d", Documented, "torvalds/linux Documentation/networking/ip-sysctl.rst: tcp_retries2 = 15, 924.6 s at least", "How long TCP retransmits unacknowledged data before it aborts the connection.";
        rto_max: SimDuration = "120s", "1s..1h", Documented, "torvalds/linux include/net/tcp.h: TCP_RTO_MAX", "Maximum TCP retransmission timeout.";
    }

    /// DNS resolution of the API endpoint.
    dns: DnsParameters {
        ttl: SimDuration = "60s", "0s..1d", Documented, "aws/aws-eks-best-practices latest/bpg/reliability/controlplane.adoc", "TTL of the API endpoint's DNS record.";
        retry: SimDuration = "5s", "100ms..1m", Documented, "https://man7.org/linux/man-pages/man5/resolv.conf.5.html: a resolver waits 5 s for a response before it retries", "Initial timeout before a resolver retries a lost DNS query. It doubles with each retry.";
        stuck_share: f64 = "0", "0..1", Inferred, "assumed: each kubectl command is a new process, which resolves the name again; only some long-running JVMs never do", "Fraction of the clients outside the cluster (administrators, CI systems and bastion hosts) that cache the API endpoint's addresses forever.";
        lookup_time: Distribution = "uniform(0.5ms, 2ms)", "0s..30s", Inferred, "assumed: one round trip to a resolver in the zone plus its processing time", "Latency of a DNS lookup.";
    }

    /// The API endpoint: its access modes, and the interfaces that EKS owns in the cluster's subnets.
    endpoint: EndpointParameters {
        update_time: Distribution = "uniform(1m, 10m)", "0s..1d", Measured, "aws-quickstart/quickstart-amazon-eks-cluster-resource-provider issue 29: about 5 min; eksctl-io/eksctl issues 3735 and 4545: more than 3.5 min; https://github.com/Euthal02/SemArb5_GameLobby_Improvement: 81 and 292 s in 2024", "Duration of an update of the cluster's endpoint access.";
        update_replaces_servers: bool = "false", "", Inferred, "https://github.com/seongtaekkim/seongtaekkim.github.io/blob/c419023b7b4b0057a0451d3f6f659fcc6f53048d/docs/eks-hands-on/part01/eks.md: on EKS 1.31, kubelets used the private endpoint only after a restart; this single report is assumed to be typical", "Whether an endpoint access update replaces the API servers one by one, so that kubelets move to the new endpoint by themselves. Otherwise their connections stay open, unless the update locks them out.";
        interface_reaction: Distribution = "uniform(60s, 300s)", "0s..1d", Inferred, "assumed: within minutes; not published", "Time from the failure of a cross-account ENI, or of its API server, until its address is removed from the private DNS record.";
        interface_naming: Distribution = "uniform(5s, 30s)", "0s..1h", Inferred, "assumed: as for the load balancer's addresses; not published", "Time until the private DNS record includes a new or recovered cross-account ENI, or drops one that is removed gracefully.";
        lease_ttl: SimDuration = "15s", "1s..1h", Documented, "kubernetes/kubernetes pkg/controlplane: DefaultEndpointReconcilerTTL; whether EKS uses it unchanged is not published", "Time from a failed API server's last lease renewal until it is removed from the endpoints of the `kubernetes` Service.";
        lease_renewal: SimDuration = "10s", "1s..1h", Documented, "kubernetes/kubernetes pkg/controlplane: DefaultEndpointReconcilerInterval", "Interval at which an API server renews its lease on the endpoints of the `kubernetes` Service.";
        behind_balancer: bool = "false", "", Inferred, "assumed: one API server behind each ENI; the actual design is not published", "Whether a cross-account ENI leads to any API server that the load balancer considers healthy, instead of to a single one.";
        addresses_for_update: u64 = "5", "0..100", Documented, "awsdocs/amazon-eks-user-guide latest/ug/clusters/update-cluster.adoc: up to five free addresses in the cluster's subnets", "Number of free IP addresses in the cluster subnets that EKS requires for an update.";
    }

    /// The Network Load Balancer in front of the API servers.
    nlb: NlbParameters {
        cross_zone: bool = "false", "", Inferred, "awsdocs/elb-network-load-balancers-user-guide doc_source/network-load-balancers.md: disabled by default; the EKS setting is not published", "Whether cross-zone load balancing is enabled. Otherwise each NLB node uses only the API servers in its own zone.";
        added_latency: Distribution = "uniform(0.05ms, 0.3ms)", "0s..1s", Inferred, "assumed: well below a millisecond; not measured", "Latency that the NLB adds in each direction.";
        check_readyz: bool = "true", "", Inferred, "awsdocs/elb-network-load-balancers-user-guide doc_source/target-group-health-checks.md allows TCP connects and HTTPS requests; openshift/installer docs/dev/kube-apiserver-health-check.md uses /readyz; the EKS setting is not published", "Whether the health check requests the API server's `/readyz`, which also checks etcd. Otherwise it only opens a TCP connection.";
        interval_from_end: bool = "false", "", Inferred, "assumed: from the start, as in most health checkers; with true, the checks of an unresponsive target are a timeout plus an interval apart; not documented", "Whether the health check interval is measured from the end of the previous check instead of from its start.";
        health_check_interval: SimDuration = "30s", "1s..300s", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/APIReference/API_CreateTargetGroup.html", "Interval between each NLB node's health checks of a target.";
        health_check_timeout: SimDuration = "10s", "1s..120s", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/APIReference/API_CreateTargetGroup.html", "Timeout of a health check.";
        unhealthy_threshold: u64 = "2", "1..10", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/APIReference/API_CreateTargetGroup.html", "Number of consecutive failed health checks that mark a target unhealthy.";
        healthy_threshold: u64 = "5", "1..10", Documented, "https://docs.aws.amazon.com/elasticloadbalancing/latest/APIReference/API_CreateTargetGroup.html", "Number of consecutive successful health checks that mark a target healthy again.";
        routing_lag: Distribution = "uniform(30s, 40s)", "0s..10m", Measured, "aws/containers-roadmap issue 470: 30 to 40 s in 2023; 0 according to the documentation", "Time from marking a target unhealthy until it stops receiving new connections.";
        reset_unhealthy_flows: bool = "true", "", Documented, "awsdocs/elb-network-load-balancers-user-guide doc_source/target-group-health.md: connection termination for unhealthy targets", "Whether the connections to a target are reset as soon as it becomes unhealthy.";
        registration: Distribution = "uniform(20s, 60s)", "0s..1h", Measured, "kubernetes-sigs/aws-load-balancer-controller issues 1786, 1834, 4180: about 120 s in 2019, minutes in 2021, about 60 s with the checks in 2025", "Time from the registration of a target until its first health check.";
        deregistration_lag: Distribution = "10s", "0s..1h", Measured, "kubernetes-sigs/cluster-api-provider-aws issue 6254: about 10 s in 2026; about 120 s in 2022 and 2023 (aws-load-balancer-controller issue 2366)", "Time from the deregistration of a target until it stops receiving new connections.";
        deregistration_delay: SimDuration = "300s", "0s..1h", Documented, "awsdocs/elb-network-load-balancers-user-guide doc_source/load-balancer-target-groups.md", "How long the existing connections of a deregistered target can continue.";
        deregistration_terminates: bool = "false", "", Documented, "awsdocs/elb-network-load-balancers-user-guide doc_source/load-balancer-target-groups.md: disabled by default", "Whether the remaining connections of a deregistered target are reset at the end of the deregistration delay.";
        idle_timeout: SimDuration = "350s", "60s..6000s", Documented, "awsdocs/elb-network-load-balancers-user-guide doc_source/network-load-balancers.md: connection idle timeout", "Idle time after which the NLB stops tracking a connection. The next packet on it gets a TCP reset.";
        address_check: Distribution = "uniform(20s, 40s)", "0s..1h", Inferred, "assumed: a check of a zonal address every 10 to 30 s, of which 2 to 3 must fail; not published", "Time from the failure of an NLB node until AWS decides to remove its address from DNS.";
        publication: Distribution = "uniform(5s, 30s)", "0s..1h", Inferred, "assumed: within a minute; not published", "Time from the decision to add or remove a zonal address until DNS reflects it.";
    }

    /// Connections of HTTP/2 clients.
    connection: ConnectionParameters {
        read_idle: SimDuration = "30s", "1s..1h", Documented, "kubernetes/kubernetes issue 121793", "Idle time after which an HTTP/2 client sends a ping.";
        ping_timeout: SimDuration = "15s", "100ms..1h", Documented, "kubernetes/kubernetes issue 121793", "How long an HTTP/2 client waits for the response to a ping before it closes the connection.";
        dial_timeout: SimDuration = "30s", "100ms..1h", Inferred, "kubernetes/client-go transport/cache.go: the dialer; the time is split over the remaining addresses (golang/go src/net/dial.go)", "Timeout of a connection attempt, over all addresses.";
        syn_retry: SimDuration = "1s", "1ms..1m", Documented, "https://www.rfc-editor.org/rfc/rfc6298: the first retransmission comes after 1 s, and the timeout then doubles", "Time until the first retransmission of an unanswered SYN.";
        tls_round_trips: u64 = "1", "0..4", Inferred, "https://www.rfc-editor.org/rfc/rfc8446: TLS 1.3 needs one round trip, 1.2 two", "Number of round trips of the TLS handshake, after the TCP handshake.";
        tls_timeout: SimDuration = "10s", "100ms..1h", Inferred, "kubernetes/client-go transport/cache.go: TLSHandshakeTimeout", "Timeout of the TLS handshake.";
        goaway_chance: f64 = "0", "0..0.02", Documented, "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-apiserver/: --goaway-chance is 0, at most 0.02; 0.001 is recommended", "Probability that a response to a kubelet carries an HTTP/2 GOAWAY, which makes it reconnect.";
        tls_cpu: Distribution = "uniform(1ms, 2ms)", "0s..1s", Inferred, "assumed: one signature and key agreement on a core of the server; not measured", "CPU time of an API server for a TLS handshake.";
    }
}
