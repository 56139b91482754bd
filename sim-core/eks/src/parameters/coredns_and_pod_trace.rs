//! Parameters of CoreDNS, and of the API client that replays a pod trace.

use super::*;

parameter_groups! {
    /// The API client that replays a pod trace (a recorded list of pod creations).
    pod_trace: PodTraceParameters {
        retry_backoff: SimDuration = "1s", "1ms..1h", Inferred, "assumed: a common retry setting of batch clients", "Minimum delay before the trace's client retries a failed request. The maximum is twice this value.";
    }

    /// CoreDNS and the pods' DNS queries.
    coredns: CorednsParameters {
        names_per_second: f64 = "1", "0..100000", Inferred, "assumed: a service that reuses its connections; others resolve names hundreds of times as often", "Number of names that each Ready pod resolves per second.";
        external_share: f64 = "0.2", "0..1", Inferred, "assumed: one name in five; not measured", "Fraction of the resolved names that are outside the cluster.";
        search_queries: u64 = "4", "0..32", Documented, "aws/aws-eks-best-practices latest/bpg/scalability/cluster-services.adoc: ndots 5 and the search path of EKS", "Number of additional lookups along the search path for an external name.";
        both_families: bool = "true", "", Documented, "https://man7.org/linux/man-pages/man5/resolv.conf.5.html: A and AAAA are both queried", "Whether each lookup sends both an A and an AAAA query.";
        upstream_queries: u64 = "2", "1..32", Inferred, "assumed: the name itself and the one with the region's compute.internal; CoreDNS answers the others from the cluster's domain", "Number of lookups per external name that CoreDNS forwards to the VPC resolver.";
        cache_hits: f64 = "0.9", "0..1", Inferred, "assumed: names that are resolved again within the 30 s cache TTL of CoreDNS", "Fraction of the forwarded lookups that CoreDNS serves from its cache.";
        core_rate: f64 = "17000", "1..10000000", Measured, "coredns/deployment kubernetes/Scaling_CoreDNS.md: 33,669 per second on two vCPUs", "Queries per second that CoreDNS serves per vCPU.";
        cores: f64 = "2", "0.01..128", Measured, "coredns/deployment kubernetes/Scaling_CoreDNS.md: 1.9 of two vCPUs; its pods have no CPU limit", "Number of vCPUs that a CoreDNS replica can use.";
        resolver_packets: u64 = "1024", "1..1000000", Documented, "https://docs.aws.amazon.com/whitepapers/latest/hybrid-cloud-dns-options-for-vpc/constraints.html: 1,024 packets per second per network interface", "Packets per second that the VPC resolver accepts from each network interface. It drops the rest.";
        client_timeout: SimDuration = "5s", "100ms..1m", Documented, "https://man7.org/linux/man-pages/man5/resolv.conf.5.html: timeout", "How long a pod waits for a DNS response before it retries.";
        client_attempts: u64 = "2", "1..10", Documented, "https://man7.org/linux/man-pages/man5/resolv.conf.5.html: attempts", "Total number of attempts for each DNS query of a pod.";
        call_search_queries: u64 = "0", "0..32", Inferred, "assumed: services call each other by short names, which the first search domain completes", "Number of additional lookups along the search path for each new connection within the cluster. Use 4 for fully qualified names with ndots 5. It applies only with traffic.";
        node_cache_hits: f64 = "0", "0..1", Inferred, "assumed: no NodeLocal DNSCache, which EKS does not install", "Fraction of the DNS queries that a node-local cache serves instead of CoreDNS.";
        memory_limit_mib: f64 = "170", "1..1000000", Documented, "coredns/deployment kubernetes/coredns.yaml.sed: the container's limit", "Memory limit of a CoreDNS replica, in MiB. Above it, the replica is OOM-killed. It applies only with traffic.";
        base_memory_mib: f64 = "47", "0..1000000", Measured, "coredns/deployment kubernetes/Scaling_CoreDNS.md: 49.1 MB, and 0.86 MB more for each 1,000 pods", "Memory use of a CoreDNS replica without a backlog of queries, in MiB. It applies only with traffic.";
        query_memory_kib: f64 = "2", "0..1000", Inferred, "coredns/coredns plugin/forward/README.md: about 2 kB for each concurrent query, used for all queries", "Memory that an unanswered query holds until its client times out, in KiB. It applies only with traffic.";
        record_lifetime: SimDuration = "0s", "0s..31d", Inferred, "assumed: CoreDNS answers from its informer's cache for as long as it runs", "Time without the API server over which the cluster's DNS records expire. 0s means that they never do. It applies only with traffic.";
    }
}
