"""An HTTP server on loopback with one worker, a queue of 20, and 20 ms of CPU time for each request: cpu_server.py PORT."""

import contextlib
import hashlib
import queue
import socket
import sys
import threading
import time

CPU_SECONDS = 0.02
BLOCK = bytes(65536)  # hashing a block of this size releases the interpreter's lock


def answer(connection: socket.socket, status: str) -> None:
    with contextlib.suppress(OSError), connection:
        connection.recv(4096)
        connection.sendall(f"HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n".encode())


def work(waiting: queue.Queue[socket.socket]) -> None:
    while True:
        connection = waiting.get()
        until = time.thread_time() + CPU_SECONDS
        while time.thread_time() < until:
            hashlib.sha256(BLOCK)
        answer(connection, "200 OK")


def main(port: int) -> None:
    waiting: queue.Queue[socket.socket] = queue.Queue(maxsize=20)
    threading.Thread(target=work, args=[waiting], daemon=True).start()
    listener = socket.create_server(("127.0.0.1", port))
    while True:
        connection, _ = listener.accept()
        try:
            waiting.put_nowait(connection)
        except queue.Full:
            answer(connection, "503 Service Unavailable")


if __name__ == "__main__":
    main(int(sys.argv[1]))
