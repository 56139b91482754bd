"""Runs nginx_cases.json against a real nginx on loopback, and prints nginx_measured.json. It takes seven minutes.

nginx has the retry and timeout settings of ingress-nginx. Backends 0 to 2 run and are listed at the start.
"""

import asyncio
import json
import resource
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import TypedDict

from load import Figures, send

HERE = Path(__file__).parent
CONFIGURATION = """
daemon off;
pid nginx.pid;
error_log error.log crit;
events {{ worker_connections 16384; }}
http {{
    access_log off;
    upstream backends {{ {servers} keepalive 320; keepalive_timeout 60s; keepalive_requests 10000; }}
    server {{
        listen 127.0.0.1:{port};
        location / {{
            proxy_pass http://backends;
            proxy_http_version 1.1;
            proxy_set_header Connection "";
            proxy_connect_timeout 5s;
            proxy_read_timeout 60s;
            proxy_send_timeout 60s;
            proxy_next_upstream error timeout;
            proxy_next_upstream_tries {tries};
        }}
    }}
}}
"""


class Case(TypedDict):
    name: str
    seconds: int
    rate: int
    service_ms: int
    tries: int
    method: str
    client_timeout: int
    events: list[tuple[int, str, int]]


class Stack:
    """nginx and its backends."""

    def __init__(self, case: Case, directory: Path) -> None:
        self.case, self.directory = case, directory
        listeners = [socket.create_server(("127.0.0.1", 0)) for _ in range(7)]
        self.port, *self.ports = [listener.getsockname()[1] for listener in listeners]
        for listener in listeners:
            listener.close()
        self.listed = {0, 1, 2}
        self.backends = {number: self.start(number) for number in self.listed}
        self.configure()
        self.nginx = subprocess.Popen(["nginx", "-p", directory, "-c", "nginx.conf", "-e", "error.log"])

    def start(self, number: int) -> subprocess.Popen[bytes]:
        arguments = [str(self.ports[number]), str(self.case["service_ms"])]
        return subprocess.Popen([sys.executable, HERE / "backend.py", *arguments])

    def configure(self) -> None:
        # ingress-nginx has no passive health checks.
        servers = " ".join(f"server 127.0.0.1:{self.ports[number]} max_fails=0;" for number in sorted(self.listed))
        text = CONFIGURATION.format(servers=servers, port=self.port, tries=self.case["tries"])
        (self.directory / "nginx.conf").write_text(text)

    def apply(self, action: str, number: int) -> None:
        signals = {"kill": signal.SIGKILL, "freeze": signal.SIGSTOP, "resume": signal.SIGCONT}
        if action in signals:
            self.backends[number].send_signal(signals[action])
        elif action == "start":
            self.backends[number] = self.start(number)
        else:
            self.listed = self.listed | {number} if action == "list" else self.listed - {number}
            self.configure()
            self.nginx.send_signal(signal.SIGHUP)

    def stop(self) -> None:
        self.nginx.terminate()
        for backend in self.backends.values():
            backend.kill()
        for process in [self.nginx, *self.backends.values()]:
            process.wait()


async def run(case: Case, stack: Stack) -> Figures:
    for second, action, number in case["events"]:
        asyncio.get_running_loop().call_later(second, stack.apply, action, number)
    times = [(index + 0.5) / case["rate"] for index in range(case["seconds"] * case["rate"])]
    return await send(stack.port, times, case["seconds"], case["client_timeout"], case["method"])


def measure(case: Case) -> Figures:
    with tempfile.TemporaryDirectory() as directory:
        stack = Stack(case, Path(directory))
        try:
            time.sleep(2)
            return asyncio.run(run(case, stack))
        finally:
            stack.stop()


if __name__ == "__main__":
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    cases: list[Case] = json.loads((HERE / "nginx_cases.json").read_text())
    print(json.dumps({case["name"]: measure(case) for case in cases}, indent=2))
