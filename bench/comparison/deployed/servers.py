"""Torc and Redis as the scenario runs them. Each has its own proxy, so the proxy's CPU time belongs to one server.

A cluster is suspended except during its own turn, because the timers and heartbeats of four idle clusters would take a
large part of two cores. Starting a new cluster for every round would instead repeat its warm-up.
"""
import glob
import os
import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass

from comparison import searches
from comparison.contenders import Contender, Redis, Torc, torc_command
from comparison.contests import Settings
from comparison.deployed.catalog import CONFIGURATIONS, DEV, REDIS
from comparison.deployed.network import DelayProxy
from comparison.processes import Process, compiler_seconds_of, processor_seconds_of

PORTS_EACH = 30
PROXY_OFFSET = 20
# Nodes treat a suspension as an outage. When they resume, they avoid each other for 300 ms, and compare all partitions
# for about a second. They compare them again after six seconds, so a much longer wait would put that inside the round.
SETTLE_S = 1.25


@dataclass
class Deployment:
    """Clients are spread over `ports` in rotation."""

    server: Contender
    ports: list[int]
    proxy: DelayProxy | None = None
    has_local_reads: bool = False

    @property
    def name(self) -> str:
        return str(self.server.name)

    @contextmanager
    def turn(self) -> Iterator[None]:
        """Resumes a suspended cluster, and suspends it again afterward."""
        if self.name not in CONFIGURATIONS:
            yield
            return
        self.send_signal(signal.SIGCONT)
        try:
            self.server.wait_until_ready()
            time.sleep(SETTLE_S)
            yield
        finally:
            self.send_signal(signal.SIGSTOP)

    def set_local_reads(self, is_on: bool) -> None:
        if self.name in CONFIGURATIONS and is_on != self.has_local_reads:
            with closing(searches.Client(self.ports[0])) as client:
                client.call("TORC.CLUSTER", "DATABASE", "0", "LOCAL-READS", "on" if is_on else "off")
            self.has_local_reads = is_on
            time.sleep(SETTLE_S)

    def send_signal(self, number: int) -> None:
        for node in self.server.processes:
            node.process.send_signal(number)


class Dev(Torc):
    """`torc dev` runs its node as a child process, which exits when its parent does."""

    def __init__(self, base_port: int, torc: str, options: list[str]) -> None:
        super().__init__(DEV, base_port, torc, options, nodes=0)
        self.processes.append(Process(
            [*torc_command(torc), "dev", "--nodes=1", f"--port={base_port}", f"--peer-port={base_port + 1}",
             f"--http-port={base_port + 2}", "--sql-port=0", f"--data={os.path.join(self.directory, 'data')}",
             *options], base_port))

    def node_ids(self) -> list[int]:
        ids: list[int] = []
        for path in glob.glob(f"/proc/{self.processes[0].process.pid}/task/*/children"):
            with open(path) as children:
                ids += map(int, children.read().split())
        return ids

    def processor_seconds(self) -> float:
        return sum(map(processor_seconds_of, self.node_ids()))

    def compiler_seconds(self) -> dict[str, float]:
        return {thread: used for node in self.node_ids() for thread, used in compiler_seconds_of(node).items()}


def start_cluster(stack: ExitStack, name: str, options: list[str], round_trip_ms: float,
                  settings: Settings) -> Deployment:
    """Nodes advertise the proxy's ports as their peer ports. Clients connect to the nodes without a delay."""
    configuration = CONFIGURATIONS[name]
    base_port = settings.base_port + PORTS_EACH * (1 + list(CONFIGURATIONS).index(name))
    advertised = [base_port + PROXY_OFFSET + node for node in range(configuration.nodes)]
    cluster = Torc(name, base_port, settings.torc, [f"--shards={configuration.shards}", "--cluster-port=off", *options],
                   configuration.nodes, advertised)
    stack.callback(cluster.end)
    proxy = DelayProxy({listen: port + 1 for listen, port in zip(advertised, cluster.ports)}, round_trip_ms)
    stack.callback(proxy.close)
    cluster.start()
    deployment = Deployment(cluster, cluster.ports, proxy)
    deployment.send_signal(signal.SIGSTOP)
    return deployment


def start_redis(stack: ExitStack, executable: str, round_trip_ms: float, settings: Settings) -> Deployment:
    """The primary is in one of three zones, so its replicas and two thirds of its clients are behind the delay."""
    direct = settings.base_port
    delayed = direct + PROXY_OFFSET
    redis = Redis(REDIS, direct, "always", replicas=2, executable=executable, replication_port=delayed)
    stack.callback(redis.end)
    proxy = DelayProxy({delayed: direct}, round_trip_ms)
    stack.callback(proxy.close)
    redis.start()
    return Deployment(redis, [direct, delayed, delayed], proxy)


def start_single_nodes(stack: ExitStack, executable: str, options: list[str], settings: Settings) -> list[Deployment]:
    """One Redis and `torc dev --nodes 1`, as a newcomer would compare them."""
    servers = [
        Redis(REDIS, settings.base_port, "everysec", executable=executable),
        Dev(settings.base_port + PORTS_EACH, settings.torc, ["--durability=everysec", "--cluster-port=off", *options])]
    for server in servers:
        stack.callback(server.end)
    for server in servers:
        server.start()
    return [Deployment(server, server.ports) for server in servers]
