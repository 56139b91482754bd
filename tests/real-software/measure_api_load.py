"""Checks `ekssim headroom` against a real kube-apiserver and etcd on loopback, for three mixes of requests.

For each mix, it records two scrapes and the audit log of a light load, and writes down what ekssim predicts from them.
Only then does it measure the time until etcd is full, and the load at the first 429. Run it on an idle machine.
"""

import argparse
import asyncio
import gzip
import json
import random
import re
import ssl
import subprocess
import sys
import tempfile
import time
from collections import Counter, deque
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "kubernetes"))
from control_plane import ControlPlane

HERE = Path(__file__).resolve().parent
RECORDINGS = HERE / "api-load"
SERVICE_ACCOUNT_TOKEN = "load-generator"
COLLECTION = "/api/v1/namespaces/default/configmaps"
LISTED = "/api/v1/namespaces/kube-public/secrets"
LISTED_OBJECTS = 100
LIGHT_SECONDS = 15
# The load rises slowly, because a priority level borrows seats only every 10 s.
STEP_SECONDS = 6
STEP_FACTOR = 1.12
# More than the 300 requests that the queues of one flow hold.
CONNECTIONS = 360
# One machine: no zones between the servers, and an etcd that is too old to serve consistent lists from the cache.
LOOPBACK = [
    "network.rtt_in_zone=40us",
    "network.rtt_between_zones=40us",
    "api_server.lists_from_cache=false",
    "object_bytes.other=0",
]
READ_METRICS = re.compile(
    r"apiserver_(request_total|request_duration_seconds_(sum|count)|response_sizes_(sum|count)|storage_|resource_"
    r"|cache_list_returned|watch_events_|watch_cache_events_rec|flowcontrol_(nominal|dispatched|read_vs_write.*_count))"
    r"|go_sched_gomax|kubernetes_build|process_"
)


@dataclass(frozen=True)
class Mix:
    """The light load, in requests per second by verb, and the quota that it fills."""

    name: str
    rates: dict[str, float]
    object_bytes: int
    quota_bytes: int


MIXES = [
    Mix("reads", {"get": 80, "create": 20}, 8_000, 12_000_000),
    Mix("writes", {"create": 20, "update": 20, "patch": 20}, 10_000, 36_000_000),
    Mix("lists", {"list": 20, "get": 20, "create": 10}, 16_000, 10_000_000),
]


class SmallControlPlane(ControlPlane):
    """An API server with three seats and an audit log, on an etcd with a quota that writes to its disk."""

    quota_bytes = 1 << 31

    def spawn(self, name: str, *flags: str) -> None:
        if name == "etcd":
            synced = [flag for flag in flags if flag != "--unsafe-no-fsync"]
            super().spawn(name, *synced, f"--quota-backend-bytes={self.quota_bytes}")
        elif name == "kube-apiserver":
            with open(self.work / "tokens", "a") as tokens:
                tokens.write(f"{SERVICE_ACCOUNT_TOKEN},system:serviceaccount:default:load,2,system:serviceaccounts\n")
            policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}]}
            (self.work / "policy.json").write_text(json.dumps(policy))
            audit = [f"--audit-policy-file={self.work}/policy.json", f"--audit-log-path={self.work}/audit.log"]
            super().spawn(name, *flags, *audit, "--max-requests-inflight=2", "--max-mutating-requests-inflight=1")


class Load:
    """Sends requests at random times, without waiting for earlier responses."""

    def __init__(self, server: ControlPlane, mix: Mix) -> None:
        self.server, self.mix, self.random = server, mix, random.Random(1)
        # Connections take turns, because the server closes those that stay unused.
        self.idle: deque[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = deque()
        self.sent: Counter[str] = Counter()
        self.first_seen: dict[int, float] = {}
        self.tasks: set[asyncio.Task[None]] = set()

    async def connect(self, count: int) -> None:
        context = ssl.create_default_context(cafile=self.server.cert)
        for _ in range(count):
            self.idle.append(await asyncio.open_connection("127.0.0.1", self.server.port, ssl=context))

    def request(self, verb: str) -> bytes:
        number = self.sent.total()
        name, data = f"object-{number % 200}", {"text": f"{number:08}" * (self.mix.object_bytes // 8)}
        method, path, body = {
            "get": ("GET", f"{COLLECTION}/{name}", None),
            "list": ("GET", LISTED, None),
            "create": ("POST", COLLECTION, {"metadata": {"name": f"new-{number}"}, "data": data}),
            "update": ("PUT", f"{COLLECTION}/{name}", {"metadata": {"name": name}, "data": data}),
            "patch": ("PATCH", f"{COLLECTION}/{name}", {"data": data}),
        }[verb]
        kind = "application/merge-patch+json" if verb == "patch" else "application/json"
        content = json.dumps(body) if body else ""
        head = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {SERVICE_ACCOUNT_TOKEN}\r\n"
        return f"{head}Content-Type: {kind}\r\nContent-Length: {len(content)}\r\n\r\n{content}".encode()

    async def send(self, request: bytes) -> None:
        if not self.idle:
            await self.connect(1)
        reader, writer = self.idle.popleft()
        writer.write(request)
        head = await reader.readuntil(b"\r\n\r\n")
        if length := re.search(rb"Content-Length: (\d+)", head):
            await reader.readexactly(int(length[1]))
        else:
            while size := int(await reader.readline(), 16):
                await reader.readexactly(size + 2)
            await reader.readline()
        self.first_seen.setdefault(int(head.split()[1]), time.time())
        self.idle.append((reader, writer))

    async def warm_up(self, seconds: float) -> None:
        """Reads until the priority level has taken back the seats that it lent while it was idle."""
        end = time.time() + seconds
        while time.time() < end:
            await asyncio.gather(*(self.send(self.request("get")) for _ in range(4)))
            await asyncio.sleep(0.05)
        self.first_seen.clear()

    async def run(self, factor: float, seconds: float, until_status: int = 0) -> None:
        verbs, rates = list(self.mix.rates), list(self.mix.rates.values())
        due = time.time()
        end = due + seconds
        while due < end and until_status not in self.first_seen:
            due += self.random.expovariate(factor * sum(rates))
            if due > time.time():
                await asyncio.sleep(due - time.time())
            verb = self.random.choices(verbs, rates)[0]
            self.sent[verb] += 1
            task = asyncio.create_task(self.send(self.request(verb)))
            self.tasks.add(task)
            task.add_done_callback(self.tasks.discard)


def start(programs: Path, work: Path, mix: Mix, quota_bytes: int) -> SmallControlPlane:
    work.mkdir()
    server = SmallControlPlane(programs, work)
    server.quota_bytes = quota_bytes
    try:
        server.start()
        for number in range(200):
            data = {"text": "x" * mix.object_bytes}
            server.require("POST", COLLECTION, {"metadata": {"name": f"object-{number}"}, "data": data})
        for number in range(LISTED_OBJECTS):
            server.require("POST", LISTED, {"metadata": {"name": f"s{number}"}, "stringData": {"text": "x" * 500}})
    except BaseException:
        server.stop()
        raise
    return server


def scrape(server: ControlPlane) -> str:
    lines = server.kubectl("get", "--raw", "/metrics").decode().splitlines(keepends=True)
    return "".join(line for line in lines if READ_METRICS.match(line) and "_bucket" not in line.split("{")[0])


def predict(program: Path, mix: Mix) -> dict[str, float]:
    sets = [*LOOPBACK, "api_server.count=1", f"etcd.quota_gb={mix.quota_bytes / 1e9}"]
    settings = [word for it in sets for word in ("--set", it)]
    files = ["-f", RECORDINGS / f"{mix.name}.prom.gz", "-f", RECORDINGS / f"{mix.name}.log.gz"]
    with tempfile.TemporaryDirectory() as out:
        command = [program, "headroom", *files, *settings, "--traffic-grows", "100x", "--quiet", "--out", out]
        subprocess.run([str(word) for word in command], capture_output=True, check=False)
        result = json.loads(Path(out, "result.json").read_text())["headroom"]
    growth = min(it["breaks_at"] for it in result["limits"] if it["kind"].startswith("api-") and it["breaks_at"])
    return {"growth_at_429": round(growth, 2), "seconds_until_full": round(result["etcd_days"] * 86_400, 1)}


async def record_light_load_and_fill(server: ControlPlane, mix: Mix, program: Path, result: dict[str, Any]) -> None:
    load, log = Load(server, mix), server.work / "audit.log"
    await load.connect(20)
    # The API server counts its objects once a minute.
    await load.warm_up(70)
    first, offset, began, sent = scrape(server), log.stat().st_size, time.time(), load.sent.copy()
    await load.run(1, LIGHT_SECONDS)
    seconds = time.time() - began
    await asyncio.gather(*load.tasks)
    events, second = log.read_bytes()[offset:], scrape(server)
    (RECORDINGS / f"{mix.name}.prom.gz").write_bytes(gzip.compress((first + second).encode(), mtime=0))
    (RECORDINGS / f"{mix.name}.log.gz").write_bytes(gzip.compress(events, mtime=0))
    result["sent_per_second"] = {verb: round(count / seconds, 2) for verb, count in (load.sent - sent).items()}
    result["predicted"] = predict(program, mix)
    print(mix.name, "predicted", result["predicted"], flush=True)
    began = time.time()
    await load.run(1, 240, until_status=500)
    result["measured"] = {"seconds_until_full": round(load.first_seen[500] - began, 1)}


async def find_first_429(server: ControlPlane, mix: Mix) -> float:
    load, factor = Load(server, mix), 2.0
    await load.connect(CONNECTIONS)
    await load.warm_up(12)
    await load.run(factor, 10, until_status=429)
    while 429 not in load.first_seen:
        factor *= STEP_FACTOR
        await load.run(factor, STEP_SECONDS, until_status=429)
    return round(factor, 2)


def measure(program: Path, programs: Path, mix: Mix) -> dict[str, Any]:
    result: dict[str, Any] = {"mix": mix.name, "quota_bytes": mix.quota_bytes, "settings": LOOPBACK}
    with tempfile.TemporaryDirectory() as directory:
        server = start(programs, Path(directory, "light"), mix, mix.quota_bytes)
        try:
            asyncio.run(record_light_load_and_fill(server, mix, program, result))
        finally:
            server.stop()
        server = start(programs, Path(directory, "ramp"), mix, 1 << 31)
        try:
            result["measured"]["growth_at_429"] = asyncio.run(find_first_429(server, mix))
        finally:
            server.stop()
    print(mix.name, "measured", result["measured"], flush=True)
    return result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="ekssim")
    parser.add_argument("kubernetes", type=Path, help="a directory with etcd, kube-apiserver and kubectl")
    arguments = parser.parse_args()
    RECORDINGS.mkdir(exist_ok=True)
    results = [measure(arguments.program.resolve(), arguments.kubernetes, mix) for mix in MIXES]
    (RECORDINGS / "measured.json").write_text(json.dumps(results, indent=2) + "\n")


if __name__ == "__main__":
    main()
