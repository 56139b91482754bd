"""Metrics with known rates for every source that `ekssim snapshot --prometheus` reads, in the OpenMetrics format.

They include what real servers have and what must not be counted: a second replica of Prometheus, a second scrape job,
pod totals, both ends of a call, health checks, and other clusters.
"""

from collections.abc import Callable

END = 1_767_225_600
HOUR = 3600
WEEK = 7 * 24 * HOUR
# The cluster "week" has five minutes of ten times its usual load, which end at this time.
SPIKE_END = END - 3 * 24 * HOUR - 1500


class Cluster:
    """The series of one cluster, which all have its label."""

    def __init__(self, name: str, seconds: int = HOUR, interval: int = 60, replicas: str = "a") -> None:
        self.name, self.replicas = name, replicas
        self.times = range(END - seconds - 600, END + 1, interval)
        self.lines: list[str] = []

    def series(self, metric: str, labels: dict[str, str], value: Callable[[int], float]) -> None:
        for replica in self.replicas:
            every = {**labels, "cluster": self.name, "prometheus_replica": replica}
            name = metric + "{" + ",".join(f'{key}="{text}"' for key, text in every.items()) + "}"
            self.lines += [f"{name} {value(time)} {time}" for time in self.times]

    def gauge(self, metric: str, value: float, **labels: str) -> None:
        self.series(metric, labels, lambda _: value)

    def counter(self, metric: str, rate: float, **labels: str) -> None:
        self.series(metric, labels, lambda time: rate * (time - END + 2 * WEEK))

    def histogram(self, metric: str, rate: float, mean: float, **labels: str) -> None:
        """Half of the requests take at most the mean, and nine in ten at most twice the mean."""
        self.counter(f"{metric}_count", rate, **labels)
        self.counter(f"{metric}_sum", rate * mean, **labels)
        for bound, fraction in [(str(mean), 0.5), (str(2 * mean), 0.9), ("+Inf", 1)]:
            self.counter(f"{metric}_bucket", rate * fraction, **labels, le=bound)

    def pod(self, name: str, cores: dict[str, float]) -> None:
        """Each container has a working set of 100 MB."""
        for container, used in {**cores, "POD": 0.5, "": sum(cores.values())}.items():
            labels = {"namespace": "shop", "pod": name, "container": container}
            self.counter("container_cpu_usage_seconds_total", used, **labels)
            self.gauge("container_memory_working_set_bytes", 1e8, **labels)

    def owner(self, pod: str, kind: str, name: str) -> None:
        # As kube-state-metrics appears without honor_labels.
        own = {"namespace": "monitoring", "pod": "exporter", "exported_namespace": "shop"}
        self.gauge("kube_pod_owner", 1, **own, exported_pod=pod, owner_kind=kind, owner_name=name)


def add_workloads(prod: Cluster) -> None:
    # Only their owners tell that these two belong to web.
    for number, pod in enumerate(["first", "second"], 1):
        prod.pod(pod, {"app": 0.2, "proxy": 0.05})
        prod.owner(pod, "ReplicaSet", "web-blue")
        labels = {"namespace": "shop", "pod": pod}
        prod.counter("container_cpu_cfs_periods_total", 10, **labels, container="app")
        prod.counter("container_cpu_cfs_throttled_periods_total", 2, **labels, container="app")
        prod.gauge("kube_pod_status_scheduled_time", END - 1800, **labels)
        prod.gauge("kube_pod_status_ready_time", END - 1800 + 20 * number, **labels)
    owner = {"owner_kind": "Deployment", "owner_name": "web"}
    prod.gauge("kube_replicaset_owner", 1, namespace="shop", replicaset="web-blue", **owner)
    prod.pod("db-0", {"db": 1})
    prod.owner("db-0", "StatefulSet", "db")
    prod.gauge("kube_pod_status_scheduled_time", END - WEEK, namespace="shop", pod="db-0")
    prod.gauge("kube_pod_status_ready_time", END - WEEK + 90, namespace="shop", pod="db-0")
    prod.pod("report-29453760-x7k2p", {"job": 0.3})
    prod.owner("report-29453760-x7k2p", "Job", "report-29453760")
    prod.pod("orphan-5f6585d649-fnmft", {"app": 0.1})


def add_meshes(prod: Cluster) -> None:
    for caller, callee, rate, mean in [("gateway", "web", 100, 40), ("web", "cart", 250, 8)]:
        ends = {"source_workload": caller, "destination_workload": callee}
        ends |= {f"{end}_namespace": "shop" for end in ends}
        for reporter, delay in [("source", 2), ("destination", 0)]:
            labels = {**ends, "reporter": reporter}
            prod.histogram("istio_request_duration_milliseconds", rate, mean + delay, **labels)
            # Two pods, each scraped by two jobs on two ports.
            for host in ["10.0.0.1", "10.0.0.2"]:
                for job, port in [("pods", 15020), ("envoy", 15090)]:
                    for code, fraction in [("200", 0.49), ("503", 0.01)]:
                        scrape = {"job": job, "instance": f"{host}:{port}", "response_code": code}
                        prod.counter("istio_requests_total", rate * fraction, **labels, **scrape)
    inbound = {"direction": "inbound", "namespace": "vote", "deployment": "ballot"}
    outbound = {**inbound, "direction": "outbound", "dst_namespace": "vote", "dst_statefulset": "tally"}
    for labels, rate, mean in [(inbound, 20, 30), (outbound, 40, 5)]:
        prod.counter("response_total", rate * 0.9, **labels, classification="success")
        prod.counter("response_total", rate * 0.1, **labels, classification="failure")
        prod.histogram("response_latency_ms", rate, mean, **labels)
    prod.counter("response_total", 1, **inbound, target_port="4191", classification="success")


def add_other_requests(prod: Cluster) -> None:
    ingress = {"namespace": "ingress", "service": "metrics", "ingress": "blog"}
    ingress |= {"exported_namespace": "blog", "exported_service": "pages"}
    prod.counter("nginx_ingress_controller_requests", 57, **ingress, status="200")
    prod.counter("nginx_ingress_controller_requests", 3, **ingress, status="502")
    prod.histogram("nginx_ingress_controller_response_duration_seconds", 60, 0.25, **ingress)
    add_spans(prod, "traces_span_metrics_calls_total", "traces_span_metrics_duration_milliseconds", 50, "service_name")
    call = {"client": "search", "server": "index", "connection_type": "database"}
    prod.counter("traces_service_graph_request_total", 90, **call)
    prod.counter("traces_service_graph_request_failed_total", 9, **call)
    prod.histogram("traces_service_graph_request_client_seconds", 90, 0.012, **call)
    prod.histogram("traces_service_graph_request_server_seconds", 90, 0.01, **call)
    for instance in ["10.0.1.1:443", "10.0.2.1:443"]:
        labels = {"instance": instance, "verb": "LIST", "resource": "pods", "scope": "cluster"}
        prod.counter("apiserver_request_total", 4, **labels, code="200")
        prod.histogram("apiserver_request_duration_seconds", 4, 0.3, **labels)


def add_applications(prod: Cluster) -> None:
    """Each application has 20 requests a second, of which a tenth fail, and health checks."""
    collector = {"namespace": "monitoring", "pod": "collector-0", "job": "collector"}
    pod = {"namespace": "shop", "pod": "cart-5f6585d649-fnmft", "job": "monitoring/pods"}
    for metric, mean, status, route, labels in [
        ("http_server_request_duration_seconds", 0.05, "http_response_status_code", "http_route", {"job": "a/pay"}),
        ("http_server_duration_milliseconds", 50, "http_status_code", "http_route", collector | {"exported_job": "ad"}),
        ("http_server_requests_seconds", 0.05, "status", "uri", pod),
        ("http_request_duration_seconds", 0.05, "code", "handler", pod),
    ]:
        for rate, code, path in [(18, "200", "/items"), (2, "503", "/items"), (5, "200", "/actuator/health/liveness")]:
            prod.histogram(metric, rate, mean, **labels, **{status: code, route: path})
            if route == "handler":
                prod.counter("http_requests_total", rate, **labels, **{status: code, route: path})


def add_spans(cluster: Cluster, counter: str, histogram: str, mean: float, name_label: str) -> None:
    """The service search has 30 requests a second, of which a tenth fail."""
    server = {name_label: "search", "span_kind": "SPAN_KIND_SERVER", "span_name": "GET /delivery"}
    cluster.counter(counter, 27, **server, status_code="STATUS_CODE_UNSET")
    cluster.counter(counter, 3, **server, status_code="STATUS_CODE_ERROR")
    cluster.counter(counter, 90, **{**server, "span_kind": "SPAN_KIND_CLIENT"})
    cluster.counter(counter, 5, **{**server, "span_name": "GET /healthz"})
    cluster.histogram(histogram, 30, mean, **server)


def week_with_spike() -> Cluster:
    week = Cluster("week", seconds=WEEK)
    labels = {"namespace": "shop", "pod": "web-0", "container": "app"}

    def seconds_used(time: int) -> float:
        return time - END + 2 * WEEK + 9 * min(max(time - SPIKE_END + 300, 0), 300)

    week.series("container_cpu_usage_seconds_total", labels, seconds_used)
    return week


def openmetrics() -> str:
    prod = Cluster("prod", replicas="ab")
    add_workloads(prod)
    add_meshes(prod)
    add_other_requests(prod)
    add_applications(prod)
    # No kube-state-metrics, rare scrapes, and the old span metrics processor.
    old = Cluster("old", interval=300)
    for pod in ["web-5f6585d649-fnmft", "web-cf787dd48-vpjrd", "db-0", "aws-node-x7k2p", "lone-shell"]:
        old.pod(pod, {"app": 0.25})
    add_spans(old, "calls_total", "latency", 50, "service_name")
    tempo, seconds = Cluster("tempo"), Cluster("seconds")
    add_spans(tempo, "traces_spanmetrics_calls_total", "traces_spanmetrics_latency", 0.05, "service")
    add_spans(seconds, "my_calls_total", "my_duration_seconds", 0.05, "service_name")
    clusters = [prod, old, tempo, seconds, week_with_spike()]
    return "\n".join([line for cluster in clusters for line in cluster.lines] + ["# EOF\n"])
