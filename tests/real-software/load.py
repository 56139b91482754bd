"""An open-loop HTTP client for servers on loopback, and the figures that are compared with the simulator."""

import asyncio
import time
from typing import TypedDict


class Figures(TypedDict):
    """Failed requests, answers a second, and the 95th percentile of the answers' latency."""

    failed: int
    throughput: float
    p95_ms: float


async def status_of(port: int, method: str) -> bytes:
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        writer.write(f"{method} / HTTP/1.1\r\nHost: test\r\nContent-Length: 0\r\nConnection: close\r\n\r\n".encode())
        return (await reader.readline())[9:12]
    finally:
        writer.close()


async def request(port: int, method: str, timeout: float) -> float | None:
    """The latency of one request on a new connection, or None if it fails."""
    sent = time.monotonic()
    try:
        status = await asyncio.wait_for(status_of(port, method), timeout)
    except (OSError, asyncio.TimeoutError):
        return None
    return time.monotonic() - sent if status == b"200" else None


async def send(port: int, times: list[float], seconds: float, timeout: float, method: str = "GET") -> Figures:
    """Sends a request at each of these times from now, and waits for all of them."""
    start = time.monotonic()
    requests = []
    for at in times:
        await asyncio.sleep(start + at - time.monotonic())
        requests.append(asyncio.create_task(request(port, method, timeout)))
    latencies = sorted(latency for latency in await asyncio.gather(*requests) if latency is not None)
    return {
        "failed": len(times) - len(latencies),
        "throughput": round(len(latencies) / seconds, 1),
        "p95_ms": round(1000 * latencies[int(0.95 * len(latencies))], 1),
    }
