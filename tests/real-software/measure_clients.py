"""Records what real HTTP clients do when the first of a host name's three addresses is silent or refuses.

It writes clients_measured.json, needs Linux with user namespaces, and takes about 6 minutes. curl, node, kubectl,
chromium, ip and unshare must be on PATH:

    python3 tests/real-software/measure_clients.py [CLIENT CONNECTION FAULT]

Arguments such as 'go new silent' print one trial of that case and write nothing.

A trial is one GET over plain HTTP/1.1, on loopback in its own namespaces, with its own DNS server. A silent address
drops every packet. One that refuses has closed its sockets, as the kernel does when a process dies. For an open
connection, an earlier GET succeeds before the fault. A packet capture confirms which addresses the client tried.
The Go client is `kubectl proxy`, which uses http.DefaultTransport for plain HTTP.

A request that is not served after exactly `wait_s` seconds was still waiting. Standard error shows the clients' errors.
"""

import ctypes
import json
import os
import queue
import re
import socket
import struct
import subprocess
import sys
import tempfile
import time
from concurrent.futures import Future, ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import DatagramRequestHandler, UDPServer
from threading import Thread
from typing import IO, Any

MEASURED = Path(__file__).parent / "clients_measured.json"
CLIENTS = ["curl", "curl-30s", "node", "go", "chromium"]
CASES = [("open", "silent"), ("new", "two-silent"), ("new", "silent"), ("new", "refuses"), ("open", "refuses")]
REPETITIONS = 3
WAIT_SECONDS = 330
STARTUP_SECONDS = 120
# Between the fault and the request. Node closes a connection that has been idle for 4 s.
PAUSE_SECONDS = 0.5

HOST = "service.test"
# Their common prefixes with 127.0.0.1 are equally long, so resolvers keep this order (RFC 6724, rule 9).
ADDRESSES = ["127.0.0.4", "127.0.0.5", "127.0.0.6"]
PORT = 8080
CONTROL_PORT = 8081
PROXY_PORT = 8082
SERVICE = f"http://{HOST}:{PORT}"
CONTROL = f"http://127.0.0.1:{CONTROL_PORT}"

DNS_RESPONSE = 0x8180
DNS_TTL_SECONDS = 60
SO_ATTACH_FILTER = 26
BPF_RET = 0x06
TCP_SYN = 0x02
TCP_PSH = 0x08

Record = dict[str, Any]


class Dns(DatagramRequestHandler):
    """Has A records for HOST, and no others (RFC 1035). Chromium would take only one address from a hosts file."""

    def handle(self) -> None:
        header, rest = self.rfile.read(12), self.rfile.read()
        question = rest[: rest.index(0) + 5]
        name = b"".join(bytes([len(label)]) + label.encode() for label in f"{HOST}.".split("."))
        type_and_class = struct.pack("!HH", 1, 1)
        addresses = ADDRESSES if question == name + type_and_class else []
        self.wfile.write(header[:2] + struct.pack("!5H", DNS_RESPONSE, 1, len(addresses), 0, 0) + question)
        for address in addresses:
            self.wfile.write(question + struct.pack("!IH", DNS_TTL_SECONDS, 4) + socket.inet_aton(address))


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "Server"

    def do_GET(self) -> None:
        body = self.server.answer(self.path).encode()
        self.send_response_only(200)
        self.send_header("Content-Type", "text/html")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Access-Control-Allow-Origin", "*")
        self.end_headers()
        self.wfile.write(body)


class Server(ThreadingHTTPServer):
    """Answers every GET, and keeps its connections open."""

    def __init__(self, address: str, port: int) -> None:
        super().__init__((address, port), Handler)
        self.connections: list[socket.socket] = []
        Thread(target=self.serve_forever, daemon=True).start()

    def get_request(self) -> tuple[socket.socket, Any]:
        connection, peer = super().get_request()
        self.connections.append(connection)
        return connection, peer

    def answer(self, path: str) -> str:
        return ""

    def fall_silent(self) -> None:
        """Attaches a socket filter that drops each packet before TCP can acknowledge it."""
        drop = ctypes.create_string_buffer(struct.pack("HBBI", BPF_RET, 0, 0, 0))
        for each in [self.socket, *self.connections]:
            each.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(drop)))

    def refuse(self) -> None:
        self.shutdown()
        self.socket.close()
        for connection in self.connections:
            connection.shutdown(socket.SHUT_RDWR)


class Control(Server):
    """Serves the browser's page. A GET of /fault starts the fault and the clock, so a client's startup is not timed."""

    def __init__(self, connection: str, fault: str) -> None:
        self.page = f'<script type="module">{fetch_script(connection)}</script>'
        self.fault = fault
        servers = [Server(address, PORT) for address in ADDRESSES]
        self.victims = servers[: 2 if fault == "two-silent" else 1]
        self.started: Future[float] = Future()
        super().__init__("127.0.0.1", CONTROL_PORT)

    def answer(self, path: str) -> str:
        if path != "/fault":
            return self.page
        for victim in self.victims:
            if self.fault == "refuses":
                victim.refuse()
            else:
                victim.fall_silent()
        time.sleep(PAUSE_SECONDS)
        self.started.set_result(time.monotonic())
        return ""


def urls(service: str, connection: str) -> list[str]:
    earlier = [f"{service}/earlier"] if connection == "open" else []
    return [*earlier, f"{CONTROL}/fault", f"{service}/measured"]


def fetch_script(connection: str) -> str:
    outcome = "await fetch(url).then(response => response.status, error => error.cause?.code ?? error)"
    return f"for (const url of {json.dumps(urls(SERVICE, connection))}) console.error(url + ' -> ' + {outcome})"


def start_client(client: str, connection: str) -> IO[str]:
    """Starts a client that gets each URL in turn. Returns its standard error, with a line 'URL -> STATUS' for each."""
    curl = ["curl", "--silent", "--write-out", "%{stderr}%{url} -> %{http_code} %{errormsg}\n"]
    if client == "go":
        command = ["kubectl", "proxy", f"--server={SERVICE}", f"--port={PROXY_PORT}"]
        proxy = subprocess.Popen(command, stdout=subprocess.PIPE)
        if not proxy.stdout or not proxy.stdout.readline():
            raise RuntimeError("kubectl proxy did not start.")
    # The sandbox does not start as root, which the user is in the namespace.
    browser = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking"]
    commands = {
        "curl": [*curl, *urls(SERVICE, connection)],
        "curl-30s": [*curl, "--max-time", "30", *urls(SERVICE, connection)],
        "node": ["node", "--input-type=module", "--eval", fetch_script(connection)],
        "go": [*curl, *urls(f"http://127.0.0.1:{PROXY_PORT}", connection)],
        "chromium": ["chromium", *browser, "--enable-logging=stderr", CONTROL],
    }
    process = subprocess.Popen(commands[client], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
    assert process.stderr
    return process.stderr


def read_outcome(output: IO[str], outcomes: queue.Queue[tuple[float, str]]) -> None:
    for line in output:
        if match := re.search(r'/measured -> ([^"]+)', line):
            outcomes.put((time.monotonic(), match[1].strip()))
    outcomes.put((time.monotonic(), ""))


def capture(packets: socket.socket, steps: list[str]) -> None:
    """Appends each connection attempt and request to `steps`, without retransmissions."""
    seen = set()
    while True:
        packet = packets.recv(128)
        address = socket.inet_ntoa(packet[16:20])
        source_port, port, sequence, flags = struct.unpack_from("!HHI5xB", packet, (packet[0] & 0x0F) * 4)
        if port == PORT and flags & (TCP_SYN | TCP_PSH) and (source_port, sequence) not in seen:
            seen.add((source_port, sequence))
            steps.append(f"{'SYN' if flags & TCP_SYN else 'GET'} {address}")


def check_steps(steps: list[str], connection: str, fault: str) -> None:
    """Rejects a trial in which the client did not meet the fault."""
    first, second, _ = ADDRESSES
    if connection == "new" and f"GET {first}" in steps:
        raise RuntimeError(f"The client connected before the fault, as some wrappers of kubectl do: {steps}")
    expected = [f"SYN {first}"]
    if connection == "open":
        expected += [f"GET {first}"] * (2 if fault == "silent" else 1)
    if steps[: len(expected)] != expected or (fault == "two-silent" and f"SYN {second}" not in steps):
        raise RuntimeError(f"The client avoided the fault: {steps}")


def run(*command: str, env: dict[str, str] | None = None) -> str:
    return subprocess.run(command, env=env, check=True, stdout=subprocess.PIPE, text=True).stdout


def observe(client: str, connection: str, fault: str) -> Record:
    """Runs a trial as the first process of its namespaces, whose exit ends all the others."""
    run("ip", "link", "set", "lo", "up")
    for name, text in {"hosts": "127.0.0.1 localhost\n", "resolv.conf": "nameserver 127.0.0.1\n"}.items():
        (Path.home() / name).write_text(text)
        run("mount", "--bind", str(Path.home() / name), f"/etc/{name}")
    Thread(target=UDPServer(("127.0.0.1", 53), Dns).serve_forever, daemon=True).start()
    steps: list[str] = []
    packets = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP)
    Thread(target=capture, args=(packets, steps), daemon=True).start()
    control = Control(connection, fault)
    outcomes: queue.Queue[tuple[float, str]] = queue.Queue()
    Thread(target=read_outcome, args=(start_client(client, connection), outcomes), daemon=True).start()
    start = control.started.result(STARTUP_SECONDS)
    try:
        end, outcome = outcomes.get(timeout=WAIT_SECONDS)
    except queue.Empty:
        end, outcome = start + WAIT_SECONDS, "still waiting"
    if not outcome:
        raise RuntimeError(f"{client} exited without an outcome.")
    time.sleep(PAUSE_SECONDS)  # The capture may lag behind the client.
    check_steps(steps, connection, fault)
    return {"served": outcome == "200", "seconds": round(end - start, 2), "outcome": outcome, "steps": steps}


def measure(*case: str) -> Record:
    unshare = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
    with tempfile.TemporaryDirectory(prefix="clients-") as home:
        # No proxy setting, kubeconfig or profile of the user applies.
        env = {"PATH": os.environ["PATH"], "HOME": home, "TMPDIR": home}
        trial = json.loads(run(*unshare, sys.executable, __file__, "--observe", *case, env=env))
    sys.stderr.write(f"{' '.join(case)} {trial}\n")
    return trial


def versions() -> dict[str, str]:
    kubectl = json.loads(run("kubectl", "version", "--client", "--output=json"))["clientVersion"]
    texts = {
        **{program: run(program, "--version") for program in ["curl", "node", "chromium"]},
        "undici": run("node", "--print", "process.versions.undici"),
        "go": kubectl["goVersion"],
        "kubectl": kubectl["gitVersion"],
        "linux": os.uname().release,
    }
    return {name: re.findall(r"\d+\.[\d.]+", text)[0] for name, text in texts.items()}


def record() -> None:
    header = f'  "versions": {json.dumps(versions())},\n  "wait_s": {WAIT_SECONDS},\n'
    pending: dict[tuple[str, str, str], list[Future[Record]]] = {
        (client, *case): [] for case in CASES for client in CLIENTS
    }
    with ThreadPoolExecutor(len(pending) * REPETITIONS) as pool:
        for case, trials in pending.items():
            for _ in range(REPETITIONS):
                trials.append(pool.submit(measure, *case))
                # Clients that start together would compete for the CPU.
                time.sleep(8 if case[0] == "chromium" else 1.5)
    lines = []
    for (client, connection, fault), trials in sorted(pending.items()):
        results = {field: [trial.result()[field] for trial in trials] for field in ["served", "seconds"]}
        lines.append("    " + json.dumps({"client": client, "connection": connection, "fault": fault, **results}))
    cases = ",\n".join(lines)
    MEASURED.write_text(f'{{\n{header}  "cases": [\n{cases}\n  ]\n}}\n')


def main(arguments: list[str]) -> None:
    match arguments:
        case []:
            record()
        case [client, connection, fault] if client in CLIENTS and (connection, fault) in CASES:
            measure(client, connection, fault)
        case ["--observe", client, connection, fault] if os.getpid() == 1:
            print(json.dumps(observe(client, connection, fault)))
        case _:
            sys.exit(f"Give no arguments, or one of the clients {CLIENTS} and one of the cases {CASES}.")


if __name__ == "__main__":
    main(sys.argv[1:])
