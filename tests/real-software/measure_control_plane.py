"""Kills and freezes parts of a real control plane on loopback, and logs every request of a client.

    client -> kubectl proxy -> HAProxy -> two kube-apiservers -> three etcd members

It needs Linux, PyYAML and HAProxy, and takes about 30 minutes. Predict first, with the scenarios in control-plane/:

    micromamba create -y -p /tmp/cp -c conda-forge kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16
    python3 tests/real-software/predict_control_plane.py target/release/ekssim
    TMPDIR=/dev/shm PATH=/tmp/cp/bin:$PATH python3 tests/real-software/measure_control_plane.py [CASE...]

Each repetition has a new cluster. In control-plane/CASE.json.gz, request i was due at i / rate seconds, and its latency
counts from then. kubectl proxy supplies client-go's connection handling, and reports a lost connection as status 500.
"""

import argparse
import asyncio
import csv
import gzip
import json
import re
import secrets
import signal
import socket
import sys
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple, cast

from stores.common import HOST, Installation, Member, Settings, kill, request, run, send, wait_until
from stores.etcd import Etcd

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "kubernetes"))
from control_plane import ControlPlane

RECORDINGS = Path(__file__).resolve().parent / "control-plane"
CASES = [f"{action}-{part}" for part in ("api-server", "etcd-leader", "etcd-quorum") for action in ("kill", "freeze")]
VERSION_FLAGS = {"etcd": "--version", "kube-apiserver": "--version", "kubectl": "version --client", "haproxy": "-v"}
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
REPETITIONS, CLUSTERS_AT_A_TIME = 5, 2
RATE, SECONDS, FAULT_AT, FAULT_SECONDS = 20, 85, 5, 60
CHECK_INTERVAL, CHECK_TIMEOUT, CHECK_THRESHOLD = 10, 5, 2
ETCD: Settings = {"heartbeat-interval": 100, "election-timeout": 1000, "pre-vote": "true"}
# Clusters start in turn, because a start takes much CPU.
STARTING = threading.Lock()

Record = dict[str, Any]


class Response(NamedTuple):
    status: int
    latency_ms: int
    error: str


def haproxy_configuration(balancer: Member, servers: list[Member], cert: Path) -> str:
    """Picks a healthy server at random, or any if none is healthy. It neither retries nor closes connections."""
    targets = [f"server {server.name} {HOST}:{server.port}" for server in servers]
    check = f"check check-ssl ca-file {cert} inter {CHECK_INTERVAL}s fall {CHECK_THRESHOLD} rise {CHECK_THRESHOLD}"
    return f"""
global
    maxconn 400
    stats socket {HOST}:{balancer.second_port} level user
defaults
    mode tcp
    balance random(1)
    retries 0
    timeout connect 30s
    timeout client 350s
    timeout server 350s
    timeout check {CHECK_TIMEOUT}s
frontend api
    bind {HOST}:{balancer.port}
    use_backend any if {{ nbsrv(healthy) eq 0 }}
    default_backend healthy
backend healthy
    option httpchk GET /readyz
    {targets[0]} {check}
    {targets[1]} {check}
backend any
    {targets[0]}
    {targets[1]}
"""


class Cluster(ControlPlane):
    """A replicated control plane without controllers. Its programs come from PATH."""

    def __init__(self, work: Path) -> None:
        super().__init__(Path(), work)
        self.etcd = Etcd(Installation("etcd", Etcd, ETCD, ["primary", "replica", "replica"]), work)
        self.servers = [Member(work / f"server{index}") for index in range(2)]
        self.balancer, self.proxy = Member(work / "haproxy"), Member(work / "proxy")
        self.port, self.client_token = self.servers[0].port, secrets.token_hex(16)
        (work / "kube-apiserver.log").symlink_to(self.servers[0].directory / "log")

    def spawn(self, name: str, *flags: str) -> None:
        if name == "etcd":
            self.etcd.start()
            wait_until(self.etcd.roles)
        elif name == "kube-apiserver":
            with open(self.work / "tokens", "a") as tokens:
                tokens.write(f"{self.client_token},system:serviceaccount:default:probe,2,system:serviceaccounts\n")
            replaced = ("--etcd-servers", "--secure-port", "--authorization-mode")
            for server in self.servers:
                server.start(
                    name,
                    *(flag for flag in flags if not flag.startswith(replaced)),
                    "--etcd-servers=" + ",".join(f"http://{HOST}:{member.port}" for member in self.etcd.members),
                    f"--secure-port={server.port}",
                    # AlwaysAllow would turn off the anonymous access that the health checks use.
                    "--authorization-mode=RBAC",
                )

    def start(self) -> None:
        super().start()
        self.kubectl_create("role", "probe", "--verb=create", "--resource=configmaps")
        self.kubectl_create("rolebinding", "probe", "--role=probe", "--serviceaccount=default:probe")
        configuration = self.work / "haproxy.cfg"
        configuration.write_text(haproxy_configuration(self.balancer, self.servers, self.cert))
        self.balancer.start("haproxy", "-db", "-f", configuration)
        self.proxy.start(
            "kubectl",
            "proxy",
            f"--kubeconfig={self.kubeconfig}",
            f"--server=https://{HOST}:{self.balancer.port}",
            f"--token={self.client_token}",
            f"--address={HOST}",
            f"--port={self.proxy.port}",
        )
        wait_until(lambda: request(self.proxy.port, "/version"))
        # A server is UP before its first check, and stays DOWN until it has passed enough of them.
        wait_until(
            lambda: {(row["status"], row["check_status"]) for row in self.server_statistics()} == {("UP", "L7OK")}
        )

    def stop(self) -> None:
        kill([self.proxy, self.balancer, *self.servers, *self.etcd.members])

    def kubectl_create(self, *arguments: str) -> None:
        run("kubectl", f"--kubeconfig={self.kubeconfig}", f"--cache-dir={self.work}/cache", "create", *arguments)

    def server_statistics(self) -> list[dict[str, str]]:
        """HAProxy's row for each API server."""
        with socket.create_connection((HOST, self.balancer.second_port)) as connection:
            connection.sendall(b"show stat healthy 4 -1\n")
            return list(csv.DictReader(connection.makefile()))

    def victims(self, part: str) -> list[Member]:
        """The client's API server, the etcd leader, or the leader and a follower."""
        connections = [int(row["scur"]) for row in self.server_statistics()]
        roles = self.etcd.roles()
        if sum(connections) != 1 or roles is None:
            raise RuntimeError(f"unhealthy before the fault: connections {connections}, etcd {roles}")
        if part == "api-server":
            return [self.servers[connections.index(1)]]
        leader, follower = (self.etcd.members[roles.index(role)] for role in ("primary", "replica"))
        return [leader] if part == "etcd-leader" else [leader, follower]


async def sleep_until(moment: float) -> None:
    await asyncio.sleep(moment - time.monotonic())


async def create(port: int, index: int, due: float) -> Response:
    """Creates a ConfigMap when the request is due, without a timeout or a retry."""
    await sleep_until(due)
    body = json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"probe-{index}"}})
    reader, writer = await asyncio.open_connection(HOST, port)
    writer.write(
        f"POST {CONFIG_MAPS} HTTP/1.0\r\nHost: {HOST}\r\nConnection: close\r\n"
        f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
    )
    head, _, text = (await reader.read()).decode().partition("\r\n\r\n")
    writer.close()
    status = int(head.split()[1]) if head else 0
    message = json.loads(text).get("message", "") if text.startswith("{") else text
    error = re.sub(r"127\.0\.0\.1:\d+", "ADDRESS", f"{status} {message}".strip())
    return Response(status, round(1000 * (time.monotonic() - due)), error)


async def inject(action: str, victims: list[Member], start: float) -> None:
    processes = [victim.processes[0] for victim in victims]
    await sleep_until(start)
    if action == "kill":
        await asyncio.to_thread(kill, victims)
        await sleep_until(start + FAULT_SECONDS)
        for victim, process in zip(victims, processes):
            victim.start(*cast(tuple[str, ...], process.args))
    else:
        send([process.pid for process in processes], signal.SIGSTOP)
        await sleep_until(start + FAULT_SECONDS)
        send([process.pid for process in processes], signal.SIGCONT)


async def send_load(cluster: Cluster, case: str) -> list[Response]:
    action, part = case.split("-", 1)
    victims, start = cluster.victims(part), time.monotonic() + 0.5
    requests = asyncio.gather(*(create(cluster.proxy.port, i, start + i / RATE) for i in range(RATE * SECONDS)))
    await inject(action, victims, start + FAULT_AT)
    return await asyncio.wait_for(requests, SECONDS + 60)


def measure(case: str, repetition: int) -> Record:
    with tempfile.TemporaryDirectory(prefix="control-plane-") as directory:
        cluster = Cluster(Path(directory))
        try:
            with STARTING:
                cluster.start()
            # The repetitions spread the fault evenly over the period of the health checks.
            time.sleep(CHECK_INTERVAL * repetition / REPETITIONS)
            responses = asyncio.run(send_load(cluster, case))
        finally:
            cluster.stop()
    sys.stderr.write(f"{case} {repetition + 1} of {REPETITIONS}\n")
    return {
        "errors": Counter(response.error for response in responses if response.status != 201),
        "status": [response.status for response in responses],
        "latency_ms": [response.latency_ms for response in responses],
    }


def setup() -> Record:
    versions = {name: re.findall(r"\d+\.[\d.]+", run(name, *flags.split()))[0] for name, flags in VERSION_FLAGS.items()}
    return {
        "versions": versions,
        "rate": RATE,
        "seconds": SECONDS,
        "fault": {"at": FAULT_AT, "seconds": FAULT_SECONDS},
        "health_check": {"interval": CHECK_INTERVAL, "timeout": CHECK_TIMEOUT, "threshold": CHECK_THRESHOLD},
        "etcd": ETCD,
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", default=CASES, help=", ".join(CASES))
    cases = parser.parse_args().cases
    if unknown := [case for case in cases if case not in CASES]:
        parser.error(f"no case {unknown[0]}. There are: {', '.join(CASES)}")
    header, pool = setup(), ThreadPoolExecutor(CLUSTERS_AT_A_TIME)
    try:
        pending = {case: [pool.submit(measure, case, index) for index in range(REPETITIONS)] for case in cases}
        for case, logs in pending.items():
            text = json.dumps(header | {"repetitions": [log.result() for log in logs]}, separators=(",", ":"))
            (RECORDINGS / f"{case}.json.gz").write_bytes(gzip.compress(text.encode(), mtime=0))
    finally:
        pool.shutdown(cancel_futures=True)


if __name__ == "__main__":
    main()
