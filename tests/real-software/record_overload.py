"""Records scrapes and the audit log of a real kube-apiserver on loopback, with too few seats and with enough.

The load is the same in both: a service account sends bursts of writes, streams lists and holds watches. It also causes
the harmless errors of every cluster: 404, 409, and evictions that a PodDisruptionBudget refuses with 429.
"""

import argparse
import gzip
import http.client
import json
import re
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "kubernetes"))
from control_plane import ControlPlane

RECORDINGS = Path(__file__).resolve().parent / "api-overload"
TOKEN = "importer"
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
PODS = "/api/v1/namespaces/default/pods"
LEVEL = "/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations/workload-low"
STREAMED_LIST = "/api/v1/namespaces/default/secrets?watch=true&sendInitialEvents=true&allowWatchBookmarks=true"
BURSTS, BURST_SIZE, WATCHERS = 10, 40, 8
KEPT_METRICS = re.compile(
    r"apiserver_(request_(total|sli_duration_seconds|duration_seconds_(sum|count))|response_sizes_(sum|count)"
    r"|storage_(objects|size)|resource_|watch_events_(total|sizes_(sum|count))|watch_cache_events_rec|longrunning"
    r"|watch_list_duration_seconds_count|flowcontrol_(nominal|dispatched|rejected|read_vs_write.*_count))"
    r"|go_sched_gomax|kubernetes_build|process_"
)


class AuditedServer(ControlPlane):
    """An API server with an audit log, and without controllers."""

    seats = 600

    def spawn(self, name: str, *flags: str) -> None:
        if name == "etcd":
            super().spawn(name, *(flag for flag in flags if flag != "--unsafe-no-fsync"))
        elif name == "kube-apiserver":
            with open(self.work / "tokens", "a") as tokens:
                tokens.write(f"{TOKEN},system:serviceaccount:batch:importer,2,system:serviceaccounts\n")
            policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}]}
            (self.work / "policy.json").write_text(json.dumps(policy))
            audit = [f"--audit-policy-file={self.work}/policy.json", f"--audit-log-path={self.work}/audit.log"]
            seats = [f"--max-requests-inflight={self.seats - 1}", "--max-mutating-requests-inflight=1"]
            super().spawn(name, *flags, *audit, *seats, "--feature-gates=WatchList=true")


def send(connection: http.client.HTTPSConnection, method: str, path: str, body: Any = None) -> int:
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
    connection.request(method, path, json.dumps(body) if body else None, headers)
    response = connection.getresponse()
    response.read()
    return response.status


def prepare(server: ControlPlane) -> None:
    """Shortens the queues of service accounts, and adds a pod that no eviction may remove."""
    queuing = {"queues": 4, "handSize": 2, "queueLengthLimit": 3}
    annotations = {"apf.kubernetes.io/autoupdate-spec": "false"}
    limited = {"lendablePercent": 0, "limitResponse": {"type": "Queue", "queuing": queuing}}
    server.require("PATCH", LEVEL, {"metadata": {"annotations": annotations}, "spec": {"limited": limited}})
    metadata = {"name": "kept", "labels": {"app": "kept"}}
    server.require("POST", PODS, {"metadata": metadata, "spec": {"containers": [{"name": "a", "image": "a"}]}})
    ready = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    server.require("PATCH", f"{PODS}/kept/status", {"status": ready})
    budget = {"minAvailable": 1, "selector": {"matchLabels": {"app": "kept"}}}
    server.create({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata, "spec": budget})
    server.require("POST", CONFIG_MAPS, {"metadata": {"name": "taken"}})


def send_load(server: ControlPlane) -> dict[str, dict[int, int]]:
    connections = [server.connect() for _ in range(BURST_SIZE)]
    for connection in connections:
        connection.connect()
    writes: Counter[int] = Counter()
    others: Counter[int] = Counter()
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "kept"}}
    with ThreadPoolExecutor(BURST_SIZE) as pool:
        for burst in range(BURSTS):
            bodies = [{"metadata": {"name": f"item-{burst}-{number}"}} for number in range(BURST_SIZE)]
            writes.update(pool.map(lambda each, body: send(each, "POST", CONFIG_MAPS, body), connections, bodies))
            others[send(connections[0], "GET", f"{CONFIG_MAPS}/absent")] += 1
            others[send(connections[0], "POST", CONFIG_MAPS, {"metadata": {"name": "taken"}})] += 1
            others[send(connections[0], "POST", f"{PODS}/kept/eviction", eviction)] += 1
            send(connections[0], "GET", f"{STREAMED_LIST}&resourceVersionMatch=NotOlderThan&timeoutSeconds=1")
    return {"writes": dict(writes), "others": dict(others)}


def scrape(server: ControlPlane) -> str:
    lines = server.kubectl("get", "--raw", "/metrics").decode().splitlines(keepends=True)
    return "".join(line for line in lines if KEPT_METRICS.match(line))


def record(programs: Path, name: str, seats: int) -> None:
    with tempfile.TemporaryDirectory() as directory:
        server, log = AuditedServer(programs, Path(directory)), Path(directory, "audit.log")
        server.seats = seats
        try:
            server.start()
            prepare(server)
            watches = [server.watch(CONFIG_MAPS) for _ in range(WATCHERS)]
            # The API server adjusts the seats of its priority levels every 10 s.
            time.sleep(15)
            first, offset = scrape(server), log.stat().st_size
            codes = send_load(server)
            events, second = log.read_bytes()[offset:], scrape(server)
            del watches
        finally:
            server.stop()
    stem = f"{server.version[1:].rsplit('.', 1)[0]}-{name}"
    (RECORDINGS / f"{stem}.prom.gz").write_bytes(gzip.compress((first + second).encode(), mtime=0))
    (RECORDINGS / f"{stem}.log.gz").write_bytes(gzip.compress(events, mtime=0))
    (RECORDINGS / f"{stem}.json").write_text(json.dumps({"version": server.version, **codes}) + "\n")
    print(stem, codes, flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kubernetes", type=Path, help="a directory with etcd, kube-apiserver and kubectl")
    programs = parser.parse_args().kubernetes
    RECORDINGS.mkdir(exist_ok=True)
    record(programs, "few-seats", 2)
    record(programs, "enough-seats", 600)


if __name__ == "__main__":
    main()
