"""The `sites` scenario: the latency of a lone client in each deployment that spans data centers.

Only the links between sites are delayed. That delay is far longer than a disk sync, so the median latency divided by
the delay shows how often a command crosses between sites.
"""
import time
from contextlib import ExitStack, closing
from dataclasses import dataclass

from comparison import machine, report, searches
from comparison.contenders import Torc
from comparison.contests import Settings, tell
from comparison.deployed import placement, round_trips
from comparison.deployed.network import DelayProxy
from comparison.deployed.round_trips import Probe
from comparison.deployed.servers import PROXY_OFFSET
from comparison.scenarios import SITES

ROUND_TRIP_MS = 60
ENTRY_NODES_PER_SITE = 2
WARM_UP_S = 20
OPTIONS = ("--shards=2", "--partitions=64", "--cluster-port=off")
PROBES = (
    *round_trips.PROBES[:3],
    Probe("`HSET`", ("HSET <key> field <call>",)),
    *round_trips.PROBES[3:],
    Probe("`MULTI` without a hash tag", ("MULTI", "DECR <key>", "INCR <untagged>", "EXEC")),
)
Figures = dict[str, dict[str, list[float]]]
"""By layout and probe: the median latency in milliseconds at each entry node."""


@dataclass(frozen=True)
class Layout:
    """Each site has as many nodes as replicas."""

    replicas: dict[str, int]
    policy: str | None = None

    @property
    def site_of_node(self) -> list[str]:
        return [site for site, count in self.replicas.items() for _ in range(count)]


LAYOUTS = {
    "2+2+1": Layout({"east": 2, "west": 2, "third": 1}),
    "1+1+1": Layout({"east": 1, "west": 1, "third": 1}),
    "active-active": Layout({"east": 3, "west": 3}, "active-active"),
    "failover": Layout({"east": 3, "west": 3}),
}


def measure(settings: Settings, names: list[str] | None) -> Figures:
    figures: Figures = {}
    for name in names or LAYOUTS:
        machine.wait_until_quiet(settings.wait_s)
        with ExitStack() as stack:
            ports = start(stack, LAYOUTS[name], settings)
            warm_up(ports[0])
            chosen = placement.fetch(ports)[0]
            entry_ports = [ports[node] for node in entry_nodes(LAYOUTS[name], chosen.replicas)]
            figures[name] = {
                probe.title: [round_trips.latency_ms(port, probe, f"{{{chosen.tag}}}{probe.title}:{port}")
                              for port in entry_ports]
                for probe in PROBES}
        tell(f"{name} is done")
    return figures


def warm_up(port: int) -> None:
    """Writes until the cluster is in a steady state. Updates take more round trips for 16 seconds after a replica has
    started, and for a while after slow syncs."""
    deadline = time.monotonic() + WARM_UP_S
    with closing(searches.Client(port)) as client:
        while (now := time.monotonic()) < deadline:
            client.call("INCR", f"warm-up:{now}")


def entry_nodes(layout: Layout, replicas: tuple[int, ...]) -> list[int]:
    """The key's first replica in each site, and another node of that site if there is one."""
    by_site = ([node for node in replicas if layout.site_of_node[node] == site] for site in layout.replicas)
    return [node for nodes in by_site for node in nodes[:ENTRY_NODES_PER_SITE]]


def start(stack: ExitStack, layout: Layout, settings: Settings) -> list[int]:
    """Returns the nodes' client ports."""
    sites = layout.site_of_node
    advertised = [settings.base_port + PROXY_OFFSET + node for node in range(len(sites))]
    factor = ",".join(f"{site}:{count}" for site, count in layout.replicas.items())
    cluster = Torc(SITES, settings.base_port, settings.torc, [f"--replication-factor={factor}", *OPTIONS],
                   len(sites), advertised)
    stack.callback(cluster.end)
    routes = {listen: port + 1 for listen, port in zip(advertised, cluster.ports)}
    proxy = stack.enter_context(closing(DelayProxy(routes, ROUND_TRIP_MS, dict(zip(advertised, sites)))))
    for node, site in zip(cluster.processes, sites):
        node.arguments.append(f"--dc={site}")
        node.start()
        proxy.request(f"place {node.process.pid} {site}")
    cluster.wait_until_ready()
    if layout.policy:
        with closing(searches.Client(cluster.ports[0])) as client:
            client.call("TORC.CLUSTER", "POLICY", "0", layout.policy)
    cluster.wait_until_writable()
    return list(cluster.ports)


def cell(latencies_ms: list[float]) -> str:
    best, worst = (f"{each / ROUND_TRIP_MS:.1f}" for each in (min(latencies_ms), max(latencies_ms)))
    return best if best == worst else f"{best}–{worst}"


def print_figures(figures: Figures) -> None:
    print(f"\n### {SITES}: latency in round trips of {ROUND_TRIP_MS} ms, from the best to the worst node\n")
    report.print_table(
        ["Request", *figures],
        [[probe.title, *(cell(layout[probe.title]) for layout in figures.values())] for probe in PROBES])
