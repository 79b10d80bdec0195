"""What a hash of ten million fields and a string of 512 MB take, and what they do to a client that reads another key meanwhile.

That client sends a GET each millisecond. A latency counts from when its GET was due, so a pause counts for all that it holds up.
"""
import os
import signal
import subprocess
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from multiprocessing import Pipe, Process
from multiprocessing.connection import Connection
from typing import Any

from comparison import elements, joins
from comparison.contenders import torc_command
from comparison.contests import tell
from comparison.processes import Trouble, ask
from comparison.scenarios import torc
from comparison.units import command, connect

FIELDS = 10_000_000
STRING_BYTES = 512 << 20
PROBE_S = 0.001
REST_S = 12
SWEPT_S = 8  # the parts of a deleted value go within that
STEP_S_MAX = 300
HASH = elements.KINDS[0]
LAST_FIELD = f"HGET large {elements.name(FIELDS - 1).decode()}"


@dataclass
class Step:
    """How long something took, the latencies of the other client meanwhile, and the most memory that the first node had."""

    what: str
    seconds: float
    p99_ms: float
    longest_ms: float
    peak_mb: float


def measure(settings: Any) -> list[Step]:
    steps = []
    for part in (one_node, three_nodes, moving):
        for step in part(settings):
            tell(f"giants: {step}")
            steps.append(step)
    return steps


def one_node(settings: Any) -> Iterator[Step]:
    with running(settings, nodes=1) as cluster:
        port, node = cluster.ports[0], cluster.processes[0]
        yield watch("hash is filled", cluster, lambda: elements.fill(port, HASH, range(FIELDS)))
        time.sleep(REST_S)
        node.end(signal.SIGKILL)
        node.start()
        node.wait_until(lambda: ask(port, "EXISTS large").startswith(b":1"), "answering")
        watch("warming up", cluster, lambda: time.sleep(REST_S))
        yield watch("nothing", cluster, lambda: time.sleep(SWEPT_S))
        yield watch("hash is read from disk", cluster, lambda: expect(port, LAST_FIELD, elements.value(FIELDS - 1)))
        yield watch("hash is deleted", cluster, lambda: expect(port, "DEL large", b":1", then_s=SWEPT_S))


def three_nodes(settings: Any) -> Iterator[Step]:
    value = os.urandom(STRING_BYTES)
    with running(settings, nodes=3) as cluster:
        yield watch("three nodes: nothing", cluster, lambda: time.sleep(SWEPT_S))
        yield watch("three nodes: SET of 512 MB", cluster, lambda: write(cluster.ports[0], value))
        time.sleep(REST_S)
        yield watch("three nodes: GET of it", cluster, lambda: read(cluster.ports[0], value))


def moving(settings: Any) -> Iterator[Step]:
    """A second node joins and gets a copy of everything."""
    for what, fill in (("hash", lambda port: elements.fill(port, HASH, range(FIELDS))), ("as many plain keys", fill_plain)):
        with running(settings, nodes=1) as cluster:
            joiner = joins.new_node(cluster, settings)
            try:
                fill(cluster.ports[0])
                joiner.start()
                time.sleep(REST_S)
                yield watch(f"a second node joins: {what}", cluster, lambda: join(cluster.ports[0], settings))
            finally:
                joiner.end()


def join(port: int, settings: Any) -> None:
    ran = subprocess.run(
        [*torc_command(settings.torc), "join", "--at", f"127.0.0.1:{port}"], capture_output=True, text=True, timeout=STEP_S_MAX)
    if ran.returncode != 0:
        raise Trouble(f"torc join failed:\n{ran.stdout}{ran.stderr}")


def fill_plain(port: int) -> None:
    with connect(port) as connection:
        for first in range(0, FIELDS, elements.BATCH):
            pairs = elements.pairs(range(first, first + elements.BATCH), elements.name, elements.value)
            elements.exchange(connection, command(b"MSET", *pairs), 1)


def write(port: int, value: bytes) -> None:
    with connect(port) as connection:
        connection.settimeout(STEP_S_MAX)
        connection.sendall(b"*3\r\n$3\r\nSET\r\n$4\r\nlong\r\n$%d\r\n" % len(value))
        connection.sendall(value)
        elements.exchange(connection, b"\r\n", 1)


def read(port: int, value: bytes) -> None:
    with connect(port) as connection, connection.makefile("rb") as replies:
        connection.sendall(command(b"GET", b"long"))
        if (line := replies.readline()) != b"$%d\r\n" % len(value):
            raise Trouble(f"GET answered {line[:200]!r}")
        checksum = 0
        for _ in range(len(value) >> 20):
            checksum = zlib.crc32(replies.read(1 << 20), checksum)
        if checksum != zlib.crc32(value):
            raise Trouble("GET answered another value")


def expect(port: int, question: str, answer: bytes, then_s: float = 0) -> None:
    if answer not in (reply := ask(port, question)):
        raise Trouble(f"{question} answered {reply[:200]!r}")
    time.sleep(then_s)


@contextmanager
def running(settings: Any, nodes: int) -> Iterator[Any]:
    cluster = torc("torc everysec", "--durability=everysec", "--replication-factor=3", nodes=nodes)(settings.base_port, settings.torc)
    try:
        cluster.start()
        expect(cluster.ports[0], "SET other value", b"+OK")
        yield cluster
    finally:
        cluster.end()


def watch(what: str, cluster: Any, work: Callable[[], None]) -> Step:
    facts = f"/proc/{cluster.processes[0].process.pid}"
    with open(f"{facts}/clear_refs", "w") as counters:
        counters.write("5")  # the peak of resident memory begins anew
    here, there = Pipe()
    Process(target=probe, args=(cluster.ports[0], there), daemon=True).start()
    there.close()
    began = time.monotonic()
    work()
    seconds = time.monotonic() - began
    here.send(None)
    latencies = sorted(here.recv())
    with open(f"{facts}/status", "rb") as status:
        peak_kb = elements.number_in(status.read(), rb"VmHWM:\s*(\d+)")
    return Step(what, seconds, 1_000 * latencies[len(latencies) * 99 // 100], 1_000 * latencies[-1], peak_kb / 1024)


def probe(port: int, results: Connection) -> None:
    latencies: list[float] = []
    with connect(port) as connection:
        began = time.monotonic()
        while not results.poll(PROBE_S) and time.monotonic() - began < STEP_S_MAX:
            due = range(len(latencies), int((time.monotonic() - began) / PROBE_S))
            sent = time.monotonic()
            elements.exchange(connection, command(b"GET", b"other") * len(due), 2 * len(due))
            waited = time.monotonic() - sent
            latencies += [waited + (due.stop - 1 - number) * PROBE_S for number in due]
    results.send(latencies)


def print_steps(steps: list[Step]) -> None:
    print("\n| meanwhile | seconds | p99 of another key, ms | longest, ms | peak memory, MB |\n| --- | ---: | ---: | ---: | ---: |")
    for step in steps:
        print(f"| {step.what} | {step.seconds:.1f} | {step.p99_ms:.1f} | {step.longest_ms:.0f} | {step.peak_mb:.0f} |")
