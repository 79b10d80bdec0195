"""The `calibration` scenario: fits the simulator's `ProcessorCosts` to the CPU time of real nodes.

The load is that of the simulator's `--capacity`. The nodes and the client share one CPU and take turns on it, so a node
finds work whenever it runs, as a saturated node does. Otherwise the fit would mostly measure sleeping and waking up.
"""
import binascii
import contextlib
import os
import random
import re
import statistics
import time
from collections.abc import Iterator
from typing import Any

from comparison import report
from comparison.contenders import Torc
from comparison.contests import Settings
from comparison.loads import checked, fill
from comparison.processes import Trouble
from comparison.units import READ_BYTES, command, connect

CLUSTER_SIZES = (1, 3, 6)
PIPELINES = (1, 8, 64)
CONNECTIONS = 24
KEYS_PER_NODE = 10_000
COMMANDS_PER_CONNECTION = 8_192
REPLICAS = 3
SET_SHARE, INCR_SHARE = 0.08, 0.02
WARM_UPS_MAX = 8
COSTS = ("socket call", "command", "message")


class Client:
    """Sends prepared commands in pipelines, and counts the lines of the replies."""

    def __init__(self, port: int, commands: list[bytes]) -> None:
        self.commands = commands
        self.next = self.lines = 0
        self.link = connect(port)
        self.link.sendall(command(b"TORC.CONSISTENCY", b"PIPELINE-ORDER", b"key"))
        self.link.recv(READ_BYTES)

    def send(self, pipeline: int) -> None:
        self.next = self.next + pipeline if self.next + 2 * pipeline <= len(self.commands) else 0
        batch = b"".join(self.commands[self.next:self.next + pipeline])
        self.lines = pipeline + batch.count(b"GET")
        self.link.sendall(batch)

    def receive(self) -> None:
        while self.lines > 0:
            received = self.link.recv(READ_BYTES)
            if not received or b"-" in received:
                raise Trouble(f"a command failed: {received[:200]!r}")
            self.lines -= received.count(b"\n")


def slots_of(port: int) -> set[int]:
    """The slots of which a node is the first replica."""
    lines = checked(["redis-cli", "-p", str(port), "CLUSTER", "NODES"]).splitlines()
    own = next(line for line in lines if "myself" in line)
    ranges = (word.split("-") for word in own.split()[8:])
    return {slot for ends in ranges for slot in range(int(ends[0]), int(ends[-1]) + 1)}


def clients_of(port: int, nodes: int, goes_to_owner: bool) -> Iterator[Client]:
    slots = slots_of(port) if goes_to_owner and nodes > 1 else range(16_384)
    draw = random.Random(port)
    strings, counters = (
        [key for key in (pattern % number for number in range(nodes * KEYS_PER_NODE))
         if binascii.crc_hqx(key, 0) % 16_384 in slots] for pattern in (b"key:%06d", b"count:%06d"))

    def draw_command() -> bytes:
        kind = draw.random()
        if kind < INCR_SHARE:
            return command(b"INCR", draw.choice(counters))
        key = draw.choice(strings)
        return command(b"SET", key, b"value") if kind < INCR_SHARE + SET_SHARE else command(b"GET", key)

    for _ in range(CONNECTIONS // nodes):
        yield Client(port, [draw_command() for _ in range(COMMANDS_PER_CONNECTION)])


def socket_calls(cluster: Torc) -> int:
    """A TCP segment is one write and one read. Only one of them is a node's if the other end is a client."""
    with open("/proc/net/netstat") as counters:
        segments = int(dict(zip(next(counters).split(), next(counters).split()))["TCPOrigDataSent"])
    stats = "".join(checked(["redis-cli", "-p", str(port), "INFO", "stats"]) for port in cluster.ports)
    return 2 * segments - sum(map(int, re.findall(r"total_(?:reads|writes)_processed:(\d+)", stats)))


def messages_per_command(nodes: int, goes_to_owner: bool) -> float:
    """A read asks one other replica, a write asks two, and a node that is not a replica asks one more."""
    if nodes == 1:
        return 0
    return 2 * (1 + SET_SHARE + INCR_SHARE + (0 if goes_to_owner else 1 - REPLICAS / nodes))


def run(cluster: Torc, clients: list[Client], pipeline: int, seconds: float) -> tuple[float, float]:
    """Returns the nodes' socket calls and CPU microseconds per command, without the JIT compiler's time."""
    calls, cpu_s, compiler = socket_calls(cluster), cluster.processor_seconds(), cluster.compiler_seconds()
    commands, deadline = 0, time.monotonic() + seconds
    while time.monotonic() < deadline:
        for client in clients:
            client.send(pipeline)
        for client in clients:
            client.receive()
        commands += pipeline * len(clients)
    used_s = cluster.processor_seconds() - cpu_s - cluster.compiler_seconds_since(compiler)
    return (socket_calls(cluster) - calls) / commands, used_s * 1e6 / commands


def measure_loads(cluster: Torc, goes_to_owner: bool, settings: Settings) -> Iterator[dict[str, Any]]:
    nodes = len(cluster.ports)
    clients = [client for port in cluster.ports for client in clients_of(port, nodes, goes_to_owner)]
    for _ in range(WARM_UPS_MAX):
        before = cluster.compiler_seconds(), cluster.processor_seconds()
        run(cluster, clients, PIPELINES[-1], settings.seconds)
        if cluster.is_warm_since(*before):
            break
    for pipeline in PIPELINES:
        calls, micros = zip(*(run(cluster, clients, pipeline, settings.seconds) for _ in range(settings.rounds)))
        yield {"nodes": nodes, "owner": goes_to_owner, "pipeline": pipeline, "micros": statistics.median(micros),
               "counts": [statistics.median(calls), 1, messages_per_command(nodes, goes_to_owner)]}
    for client in clients:
        client.link.close()


def fit(loads: list[dict[str, Any]]) -> list[float]:
    """The non-negative costs with the least squared relative error, by coordinate descent."""
    rows = [[count / load["micros"] for count in load["counts"]] for load in loads]
    costs = [0.0] * len(COSTS)
    for _ in range(1_000):
        for index, cost in enumerate(costs):
            step = sum(row[index] * (1 - predict(costs, row)) for row in rows) / sum(row[index] ** 2 for row in rows)
            costs[index] = max(0.0, cost + step)
    return costs


def predict(costs: list[float], counts: list[float]) -> float:
    return sum(cost * count for cost, count in zip(costs, counts))


@contextlib.contextmanager
def one_cpu() -> Iterator[None]:
    """Child processes inherit both settings. Under SCHED_BATCH, a process that wakes up preempts no other."""
    cpus = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {max(cpus)})
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    try:
        yield
    finally:
        os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
        os.sched_setaffinity(0, cpus)


def measure(settings: Settings) -> dict[str, Any]:
    loads: list[dict[str, Any]] = []
    for nodes in CLUSTER_SIZES:
        cluster = Torc("torc", settings.base_port, settings.torc, ["--durability=os"], nodes)
        try:
            with one_cpu():
                cluster.start()
                fill(cluster.ports[0], b"key:%06d", range(nodes * KEYS_PER_NODE), b"value")
                for goes_to_owner in (True, False) if nodes > REPLICAS else (True,):
                    loads += measure_loads(cluster, goes_to_owner, settings)
        finally:
            cluster.end()
    return {"loads": loads, "costs": fit(loads)}


def print_figures(figures: dict[str, Any]) -> None:
    costs = figures["costs"]
    print("\n### calibration: " + ", ".join(f"{cost:.2f} µs per {name}" for name, cost in zip(COSTS, costs)) + "\n")
    report.print_table(
        ["nodes", "sent to", "pipeline", "socket calls", "messages", "CPU per command, µs", "fitted, µs"],
        [[str(load["nodes"]), "first replica" if load["owner"] else "any node", str(load["pipeline"]),
          f"{load['counts'][0]:.2f}", f"{load['counts'][2]:.1f}", f"{load['micros']:.2f}",
          f"{predict(costs, load['counts']):.2f}"] for load in figures["loads"]])
