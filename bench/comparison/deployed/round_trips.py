"""Counts the round trips between nodes that one command needs, without looking inside the servers.

One client sends the command at two different delays. If its median latency grows by twice the added round trip, the
command waits for two round trips in a row. Disk syncs and CPU time are the same at both delays, so they cancel out.
"""
import statistics
import time
from contextlib import closing
from dataclasses import dataclass

from comparison import searches
from comparison.applications.catalog import VALUE
from comparison.deployed import placement
from comparison.deployed.catalog import REDIS
from comparison.deployed.servers import Deployment
from comparison.scenarios import LIMITER

ADDED_MS = 20  # large against the noise, and far too small for a node to consider its peers stalled
WARM_UP_CALLS = 2
CALLS = 7


@dataclass(frozen=True)
class Probe:
    """The `commands` leave in one write. <key> is a key on known replicas, and `before` is not timed.

    <untagged> is a key without the hash tag, and <call> is a number that changes with each call.
    """

    title: str
    commands: tuple[str, ...]
    before: tuple[str, ...] = ()


PROBES = (
    Probe("`GET`", ("GET <key>",), before=(f"SET <key> {VALUE}",)),
    Probe("`SET`", (f"SET <key> {VALUE}",)),
    Probe("`INCR`", ("INCR <key>",)),
    Probe("`LPUSH`", ("LPUSH <key> job",)),
    Probe("Lua limiter", ("EVAL <script> 1 <key> 100",)),
    Probe("`MULTI` with two writes", ("MULTI", "INCR <key>", "PEXPIRE <key> 600000", "EXEC")),
    Probe("`BRPOP` that finds data", ("BRPOP <key> 1",), before=("RPUSH <key>" + " job" * (WARM_UP_CALLS + CALLS),)),
    Probe("Pipeline of four writes to one key", ("INCR <key>",) * 4),
)
Counts = dict[str, dict[str, list[float]]]
"""By server and probe: the round trips from each of the server's entry points."""


def measure(deployments: list[Deployment]) -> Counts:
    counts: Counts = {}
    for deployment in deployments:
        with deployment.turn():
            tag, ports = entry_points(deployment)
            counts[deployment.name] = {probe.title: count(deployment, probe, tag, ports) for probe in PROBES}
    return counts


def entry_points(deployment: Deployment) -> tuple[str, list[int]]:
    """Returns a hash tag, and the ports of its first replica, another replica, and any node that is not a replica.

    For Redis, the ports are those of a client in the primary's zone and of a client in another zone.
    """
    if deployment.name == REDIS:
        return "", deployment.ports[:2]
    chosen = placement.fetch(deployment.ports)[0]
    others = [node for node in range(len(deployment.ports)) if node not in chosen.replicas]
    return chosen.tag, [deployment.ports[node] for node in (*chosen.replicas[:2], *others[:1])]


def count(deployment: Deployment, probe: Probe, tag: str, ports: list[int]) -> list[float]:
    proxy = deployment.proxy
    assert proxy
    usual_ms = proxy.round_trip_ms
    key = f"{{{tag}}}probe:{probe.title}"
    short = [latency_ms(port, probe, f"{key}:short:{port}") for port in ports]
    proxy.set_round_trip(usual_ms + ADDED_MS)
    try:
        long = [latency_ms(port, probe, f"{key}:long:{port}") for port in ports]
    finally:
        proxy.set_round_trip(usual_ms)
    return [max(0, after - before) / ADDED_MS for before, after in zip(short, long)]


def latency_ms(port: int, probe: Probe, key: str) -> float:
    def encoded(line: str, call: int = 0) -> bytes:
        values = {"<key>": key, "<untagged>": key.replace("{", ""), "<script>": LIMITER, "<call>": str(call)}
        return searches.encoded([values.get(word, word) for word in line.split()])

    with closing(searches.Client(port)) as client:
        client.write(map(encoded, probe.before))
        times = []
        for call in range(WARM_UP_CALLS + CALLS):
            commands = [encoded(line, call) for line in probe.commands]
            began = time.perf_counter()
            client.write(commands)
            times.append(time.perf_counter() - began)
    return statistics.median(times[WARM_UP_CALLS:]) * 1e3
