"""Tests `ekssim snapshot --prometheus` against a real Prometheus on 127.0.0.1, with TLS and a path prefix.

Usage: real_prometheus.py EKSSIM, with prometheus, promtool and openssl on the path.
"""

import json
import math
import re
import ssl
import sys
import tempfile
import urllib.request
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from known_metrics import END, SPIKE_END, WEEK, openmetrics
from real_tools import Sandbox, expect, free_port


class Server:
    """Prometheus with the known metrics, and so low a limit on samples that queries must be split."""

    def __init__(self, sandbox: Sandbox, ekssim: str) -> None:
        self.sandbox, self.ekssim = sandbox, ekssim
        work, port = sandbox.work, free_port()
        self.url = f"https://127.0.0.1:{port}/prom"
        (work / "metrics").write_text(openmetrics())
        sandbox.run(*["promtool", "tsdb", "create-blocks-from", "--max-block-duration=1000h", "openmetrics", "metrics"])
        new_key = ["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        sandbox.run(*new_key, "-subj", "/CN=test authority", "-keyout", "ca.key", "-out", "ca.pem")
        sandbox.run(
            *new_key,
            *["-subj", "/CN=prometheus", "-keyout", "key.pem", "-out", "cert.pem", "-CA", "ca.pem", "-CAkey", "ca.key"],
            *["-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"],
        )
        (work / "web.yml").write_text("tls_server_config: {cert_file: cert.pem, key_file: key.pem}\n")
        sandbox.serve(
            *["prometheus", "--config.file=empty", "--storage.tsdb.path=data", "--query.max-samples=1000"],
            *[f"--web.listen-address=127.0.0.1:{port}", f"--web.external-url={self.url}", "--web.config.file=web.yml"],
        )
        sandbox.wait_for("prometheus", lambda: "Ready" in self.page("/-/ready"))

    def page(self, path: str) -> str:
        context = ssl.create_default_context(cafile=self.sandbox.work / "ca.pem")
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)
        )
        try:
            with opener.open(self.url + path, timeout=60) as response:
                return str(response.read().decode())
        except OSError:
            return ""

    def failure(self, url: str, *options: str) -> tuple[int, str]:
        words = ["snapshot", "--prometheus", url, "-o", "failed", "--window", "1h", "--end", str(END), *options]
        done = self.sandbox.run(self.ekssim, *words, check=False)
        expect(not (self.sandbox.work / "failed").exists(), "a failed snapshot left a directory")
        return done.returncode, done.stderr

    def snapshot(self, cluster: str, window: str = "1h") -> "Saved":
        words = ["snapshot", "--prometheus", self.url, "--ca-file", "ca.pem", "-o", cluster, "--window", window]
        done = self.sandbox.run(self.ekssim, *words, "--end", "2026-01-01T00:00:00Z", "-l", f"cluster={cluster}")
        saved = Saved(json.loads((self.sandbox.work / cluster / "prometheus.json").read_text()), done.stderr)
        expect(not any("error" in query for query in saved.file["queries"]), done.stderr)
        self.sandbox.run(self.ekssim, "import", "-f", cluster)
        return saved


class Saved:
    """A saved file, and the notes of the command that wrote it."""

    def __init__(self, file: dict[str, Any], notes: str) -> None:
        self.file, self.notes = file, notes

    def query(self, source: str, measure: str) -> dict[str, Any]:
        found = [query for query in self.file["queries"] if (query["source"], query["measure"]) == (source, measure)]
        expect(len(found) == 1, f"{len(found)} queries of {source} {measure}\n{self.notes}")
        return dict(found[0])

    def rows(self, source: str, measure: str) -> dict[str, dict[str, Any]]:
        fields = ["from", "namespace", "name", "detail"]
        result = self.query(source, measure)["result"]
        return {"/".join(row[field] for field in fields if field in row): row for row in result}

    def has(self, source: str, measure: str, expected: dict[str, float]) -> None:
        found = {name: row["mean"] for name, row in self.rows(source, measure).items()}
        is_equal = found.keys() == expected.keys() and all(close(found[name], expected[name]) for name in found)
        expect(is_equal, f"{source} {measure}: expected {expected}, found {found}")

    def has_requests(self, source: str, expected: dict[str, tuple[float, float]], failing: float) -> None:
        """Checks the rate and the mean latency in seconds of each name, and the fraction that fails."""
        self.has(source, "requests", {name: rate for name, (rate, _) in expected.items()})
        self.has(source, "errors", {name: rate * failing for name, (rate, _) in expected.items()})
        unit = self.query(source, "latencyBuckets")["secondsPerUnit"]
        for name, (_, seconds) in expected.items():
            total, count, row = (self.rows(source, f"latency{part}")[name] for part in ["Sum", "Count", "Buckets"])
            expect(close(total["mean"] / count["mean"] * unit, seconds), (source, name, total, count))
            pairs = [[float(number) for number in pair.split(":")] for pair in row["buckets"].split()]
            found = [(round(bound * unit / seconds, 3), round(rate / count["mean"], 3)) for bound, rate in pairs]
            expect(found == [(1, 0.5), (2, 0.9), (math.inf, 1)], (source, name, row))


def close(found: float, expected: float) -> bool:
    return math.isclose(found, expected, rel_tol=1e-3)


def check_workloads(prod: Saved) -> None:
    prod.has("cadvisor", "cpu", {"shop/web": 0.5, "shop/db": 1, "shop/report": 0.3, "shop/orphan": 0.1})
    prod.has("cadvisor", "pods", {"shop/web": 2, "shop/db": 1, "shop/report": 1, "shop/orphan": 1})
    prod.has("cadvisor", "memory", {"shop/web": 2e8, "shop/db": 1e8, "shop/report": 1e8, "shop/orphan": 1e8})
    prod.has("cadvisor", "throttling", {"shop/web": 0.2})
    expect(close(prod.rows("cadvisor", "containerCpu")["shop/web/proxy"]["mean"], 0.1), "the CPU use of the sidecar")
    prod.has(
        "kube-state-metrics", "owners", {"shop/web/Deployment": 2, "shop/db/StatefulSet": 1, "shop/report/CronJob": 1}
    )
    startup = prod.rows("kube-state-metrics", "startup")
    expect({name: row["values"] for name, row in startup.items()} == {"shop/web": "20 40"}, startup)


def check_requests(prod: Saved) -> None:
    prod.has_requests("istio", {"shop/web": (100, 0.04), "shop/cart": (250, 0.008)}, 0.02)
    prod.has_requests("istio-edges", {"gateway/shop/web": (100, 0.042), "web/shop/cart": (250, 0.01)}, 0.02)
    prod.has_requests("linkerd", {"vote/ballot": (20, 0.03)}, 0.1)
    prod.has_requests("linkerd-edges", {"ballot/vote/tally": (40, 0.005)}, 0.1)
    prod.has_requests("ingress-nginx", {"blog/pages": (60, 0.25)}, 0.05)
    prod.has_requests("span-metrics", {"search": (30, 0.05)}, 0.1)
    prod.has_requests("service-graph", {"index": (90, 0.01)}, 0.1)
    prod.has_requests("service-graph-edges", {"search/index/database": (90, 0.012)}, 0.1)
    prod.has_requests("http-otel", {"pay": (20, 0.05)}, 0.1)
    prod.has_requests("http-otel-legacy", {"ad": (20, 0.05)}, 0.1)
    for source in ["http-micrometer", "http-counter", "http-histogram"]:
        prod.has_requests(source, {"shop/cart": (20, 0.05)}, 0.1)
    prod.has("api-server", "requests", {"pods/LIST": 8})
    sums, counts = (prod.rows("api-server", measure)["pods/LIST"]["mean"] for measure in ["latencySum", "latencyCount"])
    expect(close(sums / counts, 0.3), "the latency of the API server")
    expect(prod.file["warnings"] == [], prod.file["warnings"])


def check_other_setups(server: Server) -> None:
    old = server.snapshot("old", "30m")
    old.has("cadvisor", "cpu", {"shop/web": 0.5, "shop/db": 0.25, "shop/aws-node": 0.25, "shop/lone-shell": 0.25})
    for note in ['inferred from pod names: kube_pod_owner{cluster="old"}', "no data for Linkerd", "scrapes are rare"]:
        expect(note in old.notes, f"{note} is missing in\n{old.notes}")
    for saved in [old, server.snapshot("tempo"), server.snapshot("seconds")]:
        saved.has_requests("span-metrics", {"search": (30, 0.05)}, 0.1)


def check_week(server: Server) -> None:
    week = server.snapshot("week", "10d")
    window, cpu = week.file["window"], week.rows("cadvisor", "cpu")["shop/web"]
    expect(window["peakAt"] == SPIKE_END and abs(window["end"] - window["start"] - WEEK) <= 900, window)
    expect(close(cpu["peak"], 10) and close(cpu["atPeak"], 10) and close(cpu["mean"], 1 + 9 * 300 / WEEK), cpu)
    expect(len(cpu["values"].split()) <= 168 and "of the 10d window" in week.file["warnings"][0], week.notes)


def check_failures(server: Server) -> None:
    trusted = ["--ca-file", "ca.pem"]
    for url, options, code, message in [
        (server.url, [], 1, "pass --ca-file"),
        (server.url.replace("https", "http"), [], 1, "Use https://"),
        (server.url.removesuffix("/prom"), trusted, 1, "no Prometheus API (HTTP 404)"),
        (server.url, trusted, 2, 'has the values "old", "prod", "week"'),
        (server.url, [*trusted, "-l", "cluster=none"], 1, "no query found data"),
    ]:
        found = server.failure(url, *options)
        expect(found[0] == code and message in found[1], f"expected {message}, found {found}")


def main() -> None:
    with tempfile.TemporaryDirectory() as work, ExitStack() as cleanup:
        server = Server(Sandbox(Path(work), Path("/usr/local/bin"), cleanup), str(Path(sys.argv[1]).resolve()))
        prod = server.snapshot("prod")
        check_workloads(prod)
        check_requests(prod)
        check_other_setups(server)
        check_week(server)
        check_failures(server)
        refusals = re.search(r'prometheus_http_requests_total\{code="422".*', server.page("/metrics"))
        expect(refusals is not None, "no query exceeded the limit on samples, so splitting was not tested")
    print("snapshot --prometheus gives the known values")


if __name__ == "__main__":
    main()
