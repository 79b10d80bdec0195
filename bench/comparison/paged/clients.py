"""Unpipelined clients that choose elements at random, and check every reply.

redis-benchmark is not used because it ignores replies, has only one range for all its random numbers, and cannot send
incompressible members.
"""
import itertools
import random
import select
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass

from comparison.applications.clients import Run, receive
from comparison.paged.catalog import Data, Request
from comparison.processes import Trouble
from comparison.units import TIMEOUT_S, connect

CLIENTS = 8
DRAWS = 16


@dataclass(slots=True)
class Client:
    link: socket.socket
    request: Request = (b"", b"", 0)
    received: bytes = b""
    sent_at: float = 0

    def send(self, request: Request) -> None:
        self.request = request
        self.received = b""
        self.sent_at = time.perf_counter()
        self.link.sendall(request[0])


def random_requests(data: Data, make: Callable[[int, int], Request]) -> Iterator[Request]:
    """Prepares a few requests at a time, which is cheaper than one by one and too brief to show in the p99."""
    keys = range(data.keys)
    elements = range(data.elements)
    return itertools.chain.from_iterable(
        list(map(make, random.choices(keys, k=DRAWS), random.choices(elements, k=DRAWS))) for _ in itertools.count())


def is_answered(request: Request, received: bytes) -> bool:
    """Returns False while the reply is incomplete, and raises if it is wrong."""
    sent, start, length = request
    if received.startswith(start) and not received.startswith(b"$-1"):
        return len(received) >= length and received.endswith(b"\r\n")
    if start.startswith(received):
        return False
    raise Trouble(f"{sent[:70]!r} was answered with {received[:200]!r} instead of {start!r}")


def run(port: int, requests: Iterator[Request], seconds: float, clients: int = CLIENTS) -> Run:
    """Each client sends at least one request, and waits for its last reply."""
    latencies = []
    with ExitStack() as stack, select.epoll() as poller:
        links = [stack.enter_context(connect(port)) for _ in range(clients)]
        active = {link.fileno(): Client(link) for link in links}
        processor_before = time.process_time()
        began = time.perf_counter()
        for descriptor, client in active.items():
            client.link.settimeout(None)  # A timeout costs a poll before each call, and epoll already bounds the wait.
            poller.register(descriptor, select.EPOLLIN)
            client.send(next(requests))
        while active:
            ready = poller.poll(TIMEOUT_S, clients)
            if not ready:
                raise Trouble(f"{len(active)} clients received no reply for {TIMEOUT_S} s")
            for descriptor, _ in ready:
                client = active[descriptor]
                client.received += receive(client.link)
                if not is_answered(client.request, client.received):
                    continue
                now = time.perf_counter()
                latencies.append(now - client.sent_at)
                if now - began < seconds:
                    client.send(next(requests))
                else:
                    poller.unregister(descriptor)
                    del active[descriptor]
        elapsed = time.perf_counter() - began
        client_seconds = time.process_time() - processor_before
    latencies.sort()
    count = len(latencies)
    return Run(count, elapsed, client_seconds, latencies[count // 2] * 1e3, latencies[count * 99 // 100] * 1e3)
