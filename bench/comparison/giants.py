"""The `giants` scenario: the cost of a ten-million-field hash and a 512 MB string, and their effect on other clients.

A probe client reads another key every millisecond. Latency is measured from the time at which each GET was due, so a
pause counts for every request that it delays."""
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
READY = "ready"
SETTLE_S = 12
CLEANUP_S = 8  # the chunks of a deleted value are removed within this time
STEP_S_MAX = 300
HASH = elements.KINDS[0]
LAST_FIELD = f"HGET large {elements.name(FIELDS - 1).decode()}"


@dataclass
class Step:
    """The duration of a step, the probe client's latencies during it, and the first node's peak memory."""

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
        time.sleep(SETTLE_S)
        node.end(signal.SIGKILL)
        node.start()
        node.wait_until(lambda: ask(port, "EXISTS large").startswith(b":1"), "answering")
        watch("warming up", cluster, lambda: time.sleep(SETTLE_S))
        yield watch("idle", cluster, lambda: time.sleep(CLEANUP_S))
        yield watch("hash is read from disk", cluster, lambda: expect(port, LAST_FIELD, elements.value(FIELDS - 1)))
        yield watch("hash is deleted", cluster, lambda: expect(port, "DEL large", b":1", pause_s=CLEANUP_S))


def three_nodes(settings: Any) -> Iterator[Step]:
    value = os.urandom(STRING_BYTES)
    with running(settings, nodes=3) as cluster:
        yield watch("three nodes: idle", cluster, lambda: time.sleep(CLEANUP_S))
        yield watch("three nodes: SET of 512 MB", cluster, lambda: write(cluster.ports[0], value))
        time.sleep(SETTLE_S)
        yield watch("three nodes: GET of it", cluster, lambda: read(cluster.ports[0], value))


def moving(settings: Any) -> Iterator[Step]:
    """A second node joins, and receives a replica of every key."""
    for what, fill in (("hash", lambda port: elements.fill(port, HASH, range(FIELDS))), ("as many plain keys", fill_plain)):
        with running(settings, nodes=1) as cluster:
            joiner = joins.new_node(cluster, settings)
            try:
                fill(cluster.ports[0])
                joiner.start()
                time.sleep(SETTLE_S)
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
            raise Trouble("GET returned a wrong value")


def expect(port: int, request: str, expected: bytes, pause_s: float = 0) -> None:
    if expected not in (reply := ask(port, request)):
        raise Trouble(f"{request} answered {reply[:200]!r}")
    time.sleep(pause_s)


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
    proc = f"/proc/{cluster.processes[0].process.pid}"
    with open(f"{proc}/clear_refs", "w") as counters:
        counters.write("5")  # resets the peak resident memory
    parent, child = Pipe()
    Process(target=probe, args=(cluster.ports[0], child), daemon=True).start()
    child.close()
    parent.recv()  # a short step could otherwise end before the probe has connected
    began = time.monotonic()
    work()
    seconds = time.monotonic() - began
    parent.send(None)
    latencies = sorted(parent.recv())
    with open(f"{proc}/status", "rb") as status:
        peak_kb = elements.number_in(status.read(), rb"VmHWM:\s*(\d+)")
    return Step(what, seconds, 1_000 * latencies[len(latencies) * 99 // 100], 1_000 * latencies[-1], peak_kb / 1024)


def probe(port: int, results: Connection) -> None:
    latencies: list[float] = []
    with connect(port) as connection:
        results.send(READY)
        began = time.monotonic()
        ended = False
        while not ended:
            ended = results.poll(PROBE_S if latencies else 0) or time.monotonic() - began >= STEP_S_MAX
            due = range(len(latencies), 1 + int((time.monotonic() - began) / PROBE_S))
            sent = time.monotonic()
            elements.exchange(connection, command(b"GET", b"other") * len(due), 2 * len(due))
            waited = time.monotonic() - sent
            latencies += [waited + (due.stop - 1 - number) * PROBE_S for number in due]
    results.send(latencies)


def print_steps(steps: list[Step]) -> None:
    print("\n| step | seconds | p99 of another key, ms | longest, ms | peak memory, MB |\n| --- | ---: | ---: | ---: | ---: |")
    for step in steps:
        print(f"| {step.what} | {step.seconds:.1f} | {step.p99_ms:.1f} | {step.longest_ms:.0f} | {step.peak_mb:.0f} |")
