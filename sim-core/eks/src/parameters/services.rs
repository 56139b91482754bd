//! What runs on the nodes for everybody else: CoreDNS; pods of a trace.

use super::*;

groups! {
    /// The client that submits the pods of a trace.
    pod_trace: PodTraceParameters {
        retry_backoff: SimDuration = "1s", "1ms..1h", Inferred, "assumed: a common retry setting of batch clients", "Pause of the client before it repeats a failed request, at least; at most twice as long.";
    }

    /// CoreDNS, and the names that pods ask it for.
    coredns: CorednsParameters {
        names_per_second: f64 = "1", "0..100000", Inferred, "assumed: a service that keeps its connections; chatty ones ask hundreds of times as often", "Names that each ready pod asks for in a second.";
        external_share: f64 = "0.2", "0..1", Inferred, "assumed: one name in five; not measured", "Share of the names that lie outside the cluster.";
        search_queries: u64 = "4", "0..32", Documented, "aws/aws-eks-best-practices latest/bpg/scalability/cluster-services.adoc: ndots 5 and the search path of EKS", "Further look-ups along the search path for a name outside the cluster.";
        both_families: bool = "true", "", Documented, "https://man7.org/linux/man-pages/man5/resolv.conf.5.html: A and AAAA are asked for", "Whether every look-up is two queries, for IPv4 and IPv6.";
        upstream_queries: u64 = "2", "1..32", Inferred, "assumed: the name itself and the one with the region's compute.internal; CoreDNS answers the others from the cluster's domain", "Look-ups for a name outside the cluster that CoreDNS hands on to the VPC's resolver.";
        cache_hits: f64 = "0.9", "0..1", Inferred, "assumed: names that are asked for again within the 30 s for which CoreDNS remembers them", "Share of those that CoreDNS answers from its cache.";
        core_rate: f64 = "17000", "1..10000000", Measured, "coredns/deployment kubernetes/Scaling_CoreDNS.md: 33,669 a second on two vCPUs", "Queries that CoreDNS answers in a second with a vCPU of its own.";
        cores: f64 = "2", "0.01..128", Measured, "coredns/deployment kubernetes/Scaling_CoreDNS.md: 1.9 of two vCPUs; its pods have no CPU limit", "vCPUs that a replica of CoreDNS gets when it needs them.";
        resolver_packets: u64 = "1024", "1..1000000", Documented, "https://docs.aws.amazon.com/whitepapers/latest/hybrid-cloud-dns-options-for-vpc/constraints.html: 1,024 packets a second for each network interface", "Packets that the VPC's resolver takes from a network interface in a second; it drops others.";
        client_timeout: SimDuration = "5s", "100ms..1m", Documented, "https://man7.org/linux/man-pages/man5/resolv.conf.5.html: timeout", "How long a pod waits for the answer to a query before it asks again.";
        client_attempts: u64 = "2", "1..10", Documented, "https://man7.org/linux/man-pages/man5/resolv.conf.5.html: attempts", "How often a pod asks in all.";
        call_search_queries: u64 = "0", "0..32", Inferred, "assumed: services call each other by short names, which the first search domain completes", "With traffic: further look-ups along the search path for each new connection in the cluster; 4 for a full name under ndots 5.";
        node_cache_hits: f64 = "0", "0..1", Inferred, "assumed: no NodeLocal DNSCache, which EKS does not install", "With traffic: share of the queries of requests that a cache on the node keeps from CoreDNS.";
        memory_limit_mib: f64 = "170", "1..1000000", Documented, "coredns/deployment kubernetes/coredns.yaml.sed: the container's limit", "With traffic: memory of a replica beyond which it is killed, MiB.";
        base_memory_mib: f64 = "47", "0..1000000", Measured, "coredns/deployment kubernetes/Scaling_CoreDNS.md: 49.1 MB, and 0.86 MB more for each 1,000 pods", "With traffic: memory of a replica that keeps up with its queries, MiB.";
        query_memory_kib: f64 = "2", "0..1000", Inferred, "coredns/coredns plugin/forward/README.md: about 2 kB for each concurrent query, taken for all queries", "With traffic: memory that an unanswered query holds until its client's time-out, KiB.";
        record_lifetime: SimDuration = "0s", "0s..31d", Inferred, "assumed: CoreDNS answers from its informer's cache for as long as it runs", "With traffic: time without the API server over which the records of the cluster's DNS expire; 0s for never.";
    }
}
