"""The `overload` scenario: three nodes under more SETs than they can serve, and a tenant beside a flood.

The clients send prepared batches and only count the replies, so that they leave the CPUs to the nodes. The loads
alternate in rounds and are compared by their medians, because compaction starts late and then comes in bursts.
"""
import itertools
import selectors
import statistics
import time
from dataclasses import dataclass
from typing import Any

from comparison import report
from comparison.contenders import Torc
from comparison.contests import Settings
from comparison.processes import Trouble, ask
from comparison.units import READ_BYTES, command, connect

NODES = 3
ROUNDS = 3
KEYS = 600_000
VALUE = b"v" * 100
PEAK_SHAPES = ((48, 16), (48, 64), (48, 256))  # connections, commands per batch
FLOOD_CONNECTIONS = 600
TENANT_RATE = 300
SHARE_REQUIRED = 0.8
POLL_S = 0.005
POLLED_CLIENTS = 30
BATCHES_PER_SEND_MAX = 8
WARM_UPS_MAX = 5


@dataclass(frozen=True)
class Shape:
    """With a `rate`, batches are due at that rate regardless of replies. Otherwise each follows the last reply."""

    connections: int
    batch: int
    rate: float = 0
    user: bytes = b"default"


class Client:
    def __init__(self, port: int, number: int, shape: Shape) -> None:
        self.shape = shape
        self.link = connect(port)
        self.link.sendall(command(b"AUTH", shape.user, b"any"))
        if (reply := self.link.recv(READ_BYTES)) != b"+OK\r\n":
            raise Trouble(f"AUTH failed: {reply!r}")
        self.link.setblocking(False)
        keys = KEYS // shape.connections if shape.batch > 1 else TENANT_RATE
        template = command(b"SET", b"bulk:#######" if shape.batch > 1 else b"shop:#######", VALUE)
        template = template.replace(b"#######", b"%07d")
        self.batches = itertools.cycle([
            b"".join(template % key for key in range(first, first + shape.batch))
            for first in range(number * keys, (number + 1) * keys - shape.batch + 1, shape.batch)])
        self.phase = number / shape.connections
        self.unsent = memoryview(b"")
        self.sent = self.answered = self.succeeded = 0
        self.partial = b""

    def send(self, elapsed_s: float) -> None:
        shape = self.shape
        due = elapsed_s * shape.rate / shape.connections - self.phase * shape.batch if shape.rate else self.answered
        while self.unsent or self.sent <= due:
            if not self.unsent:
                count = min(1 + int(due - self.sent) // shape.batch, BATCHES_PER_SEND_MAX)
                self.unsent = memoryview(b"".join(itertools.islice(self.batches, count)))
                self.sent += count * shape.batch
            try:
                self.unsent = self.unsent[self.link.send(self.unsent):]
            except BlockingIOError:
                return

    def receive(self) -> None:
        received = self.link.recv(READ_BYTES)
        if not received:
            raise Trouble("a node closed a connection")
        lines, end, self.partial = (self.partial + received).rpartition(b"\n")
        self.answered += lines.count(b"\n") + len(end)
        self.succeeded += lines.count(b"+OK\r")


def drive(clients: list[Client], started: float, until_s: float) -> None:
    """Serves a client when it has replies, and otherwise in turns, because most sockets of a flood are full."""
    turns = itertools.cycle(clients)
    polled_s = 0.0
    with selectors.DefaultSelector() as selector:
        for client in clients:
            selector.register(client.link, selectors.EVENT_READ, client)
        while (elapsed_s := time.monotonic() - started) < until_s:
            if elapsed_s - polled_s >= POLL_S:
                polled_s = elapsed_s
                for client in itertools.islice(turns, POLLED_CLIENTS):
                    client.send(elapsed_s)
            for key, _ in selector.select(POLL_S):
                key.data.receive()
                key.data.send(elapsed_s)


def run(cluster: Torc, filling_s: float, seconds: float, shapes: dict[str, Shape]) -> list[dict[str, Any]]:
    """Runs the shapes together. Rates leave out a first part in which the queues fill, but errors include it."""
    groups = {name: [Client(cluster.ports[number % NODES], number, shape) for number in range(shape.connections)]
              for name, shape in shapes.items()}
    clients = [client for group in groups.values() for client in group]
    try:
        started = time.monotonic()
        drive(clients, started, filling_s)
        before = {client: client.succeeded for client in clients}
        measured_from, cpu_before = time.monotonic(), cluster.processor_seconds()
        generator_before = time.process_time()
        drive(clients, started, measured_from - started + seconds)
        generator_s = time.process_time() - generator_before
        measured_s = time.monotonic() - measured_from
        nodes_s = cluster.processor_seconds() - cpu_before
        for port in cluster.ports:
            ask(port, "CLIENT KILL TYPE normal")  # a node would still run the backlog of a closed connection
    finally:
        for client in clients:
            client.link.close()
    for process in cluster.processes:
        process.wait_until(lambda: b"connected_clients:1\r" in ask(process.port, "INFO clients"), "closing connections")
    millions = max(1, sum(client.succeeded - before[client] for client in clients)) / 1e6
    costs = {"cpus": nodes_s / measured_s, "node_us": nodes_s / millions, "generator_us": generator_s / millions}
    return [{"load": name, "rate": sum(client.succeeded - before[client] for client in group) / measured_s,
             "errors": sum(client.answered - client.succeeded for client in group), **costs}
            for name, group in groups.items()]


def warm_up(cluster: Torc, seconds: float) -> None:
    for _ in range(WARM_UPS_MAX):
        before = cluster.compiler_seconds(), cluster.processor_seconds()
        run(cluster, 0, 3 * seconds, {"bulk loads": Shape(*PEAK_SHAPES[1]), "short pipelines": Shape(6, 4)})
        if cluster.is_warm_since(*before):
            return


def require(port: int, line: str) -> None:
    if (reply := ask(port, line)) != b"+OK\r\n":
        raise Trouble(f"{line} failed: {reply!r}")


def flood(cluster: Torc, seconds: float, peak: float, name: str, limit: int) -> list[dict[str, Any]]:
    require(cluster.ports[0], f"ACL SETUSER flood on nopass ~* +set commands-per-second={limit}")
    return run(cluster, seconds, 2 * seconds, {
        f"three times the peak, {name}": Shape(FLOOD_CONNECTIONS, 100, 3 * peak, b"flood"),
        f"a user at {TENANT_RATE}/s beside the flood with {name}": Shape(30, 1, TENANT_RATE, b"shop")})


def summarize(runs: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Returns one row for each load, with the medians of its runs and the sum of their errors."""
    rows = []
    for load in dict.fromkeys(row["load"] for row in runs):
        same = [row for row in runs if row["load"] == load]
        medians = {name: statistics.median(row[name] for row in same)
                   for name in ("rate", "cpus", "node_us", "generator_us")}
        rows.append({"load": load, "rates": [row["rate"] for row in same],
                     "errors": sum(row["errors"] for row in same), **medians})
    return rows


def peak_of(runs: list[dict[str, Any]]) -> float:
    return float(max(row["rate"] for row in summarize(runs)))


def measure(settings: Settings) -> dict[str, Any]:
    cluster = Torc("torc", settings.base_port, settings.torc, ["--durability=os"], nodes=NODES)
    seconds = settings.seconds
    deep, deep_name = Shape(FLOOD_CONNECTIONS, 1_000), f"{FLOOD_CONNECTIONS} pipelines of 1,000"
    try:
        cluster.start()
        require(cluster.ports[0], f"ACL SETUSER shop on nopass ~* +set commands-per-second={TENANT_RATE}")
        warm_up(cluster, seconds)
        normal: list[dict[str, Any]] = []
        overloaded: list[dict[str, Any]] = []
        # All loads run equally long, because a shorter one would leave more of its compaction to the next.
        for _ in range(settings.rounds):
            for connections, batch in PEAK_SHAPES:
                shapes = {f"{connections} pipelines of {batch}": Shape(connections, batch)}
                normal += run(cluster, seconds, 2 * seconds, shapes)
            overloaded += flood(cluster, seconds, peak_of(normal), "no limit", 0)
            overloaded += run(cluster, seconds, 2 * seconds, {deep_name: deep})
        peak = peak_of(normal)
        overloaded += flood(cluster, seconds, peak, "a limit of 20%", max(1, round(peak / NODES / 5)))
        for port in cluster.ports:
            require(port, "CONFIG SET pipelined-commands-max 0")
        overloaded += run(cluster, seconds, seconds, {f"{deep_name}, no admission control": deep})
        return {"peak": peak, "loads": summarize(normal + overloaded)}
    finally:
        cluster.end()


def print_figures(figures: dict[str, Any]) -> None:
    print(f"\n### overload: SETs on three nodes, which must keep {SHARE_REQUIRED:.0%} of their peak rate\n")
    report.print_table(
        ["load", "successful/s", "range", "of the peak", "errors", "CPUs of the nodes",
         "CPU µs per SET: nodes / generator"],
        [[row["load"], f"{row['rate']:,.0f}", f"{min(row['rates']):,.0f}–{max(row['rates']):,.0f}",
          f"{row['rate'] / figures['peak']:.0%}", f"{row['errors']:,}", f"{row['cpus']:.2f}",
          f"{row['node_us']:.1f} / {row['generator_us']:.1f}"] for row in figures["loads"]])
