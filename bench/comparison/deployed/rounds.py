"""Warms up one load on every server, and then measures the servers in turn, round by round.

All servers stay up, so one sample of Redis serves every configuration of Torc in that round. A server that gives
a wrong reply or loses a job, even during the warm-up, fails the load and sits out its remaining rounds.
"""
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import groupby

from comparison import searches
from comparison.applications import clients, scenario
from comparison.applications.catalog import MANY_KEYS, Commands
from comparison.contenders import Redis
from comparison.contests import Settings, tell
from comparison.deployed import placement
from comparison.deployed.catalog import REDIS, REDIS_WAITAOF, WORKERS, Load, with_waitaof
from comparison.deployed.network import Totals
from comparison.deployed.results import Sample, Series
from comparison.deployed.servers import Deployment
from comparison.processes import Trouble

WARM_UP_STEP_S = 1.5
GRANTS_SETTLE_S = 15


@dataclass
class Side:
    """One series of a deployment, with the client that produces it."""

    deployment: Deployment
    series: Series
    client: clients.Client
    connections: int = 0  # of a load of commands

    def run(self, seconds: float) -> clients.Run:
        run = self.client(seconds)
        if run.errors:
            raise Trouble(run.first_error)
        return run

    def rate(self, run: clients.Run, seconds: float) -> float:
        """Each connection's last reply arrives after the round, and with WAITAOF sometimes much later.

        Those replies and that time do not count. A queue's last jobs do, because it also had to add them.
        """
        return (run.operations - self.connections) / seconds if self.connections else run.operations / run.seconds


def measure(load: Load, deployments: list[Deployment], tags: int, warm_up_max_s: float,
            settings: Settings) -> list[Series]:
    sides: list[Side] = []
    with ExitStack() as stack:
        open_sides = (partial(command_sides, stack, load.commands, load.writes) if load.commands
                      else partial(queue_sides, stack.enter_context(closing(clients.JobRunner())), load, tags))
        for deployment in deployments:
            with deployment.turn():
                deployment.set_local_reads(load.has_local_reads)
                for side in open_sides(deployment):
                    sides.append(side)
                    with failing(load, side.series):
                        warm_up(load, side, warm_up_max_s)
        for number in range(settings.rounds):
            for deployment, own_sides in groupby(working(sides), lambda side: side.deployment):
                with deployment.turn():
                    for side in own_sides:
                        with failing(load, side.series):
                            side.series.samples.append(take_sample(side, settings.seconds))
            tell(f"{load.name} round {number + 1}: " + ", ".join(
                f"{side.series.server} {side.series.samples[-1].rate:,.0f}/s" for side in working(sides)))
    return [side.series for side in sides]


def working(sides: list[Side]) -> list[Side]:
    return [side for side in sides if not side.series.failure]


@contextmanager
def failing(load: Load, series: Series) -> Iterator[None]:
    try:
        yield
    except (Trouble, OSError) as trouble:
        series.failure = str(trouble)
        tell(f"!!! {load.name} failed on {series.server}: {trouble}")


def command_sides(stack: ExitStack, commands: Commands, writes: bool, deployment: Deployment) -> Iterator[Side]:
    variants = {deployment.name: commands}
    if deployment.name == REDIS and writes:
        variants[REDIS_WAITAOF] = with_waitaof(commands)
    for name, sent in variants.items():
        client = stack.enter_context(clients.command_client(sent, deployment.ports, is_redis=False))
        yield Side(deployment, Series(name), client, sent.clients - sent.writers)


def queue_sides(runner: clients.JobRunner, load: Load, tags: int, deployment: Deployment) -> Iterator[Side]:
    if load.is_tagged and deployment.name != REDIS:
        chosen = placement.spread(placement.fetch(deployment.ports), tags)
    else:
        chosen = [placement.Placement("tag" if load.is_tagged else "", ())]
    for each in chosen:
        client = runner.queue(deployment.ports, WORKERS, each.tag)
        yield Side(deployment, Series(deployment.name, list(each.replicas)), client)


def warm_up(load: Load, side: Side, seconds_max: float) -> None:
    """Redis comes first, so for BullMQ its warm-up is also that of Node.js."""
    server = side.deployment.server
    if isinstance(server, Redis):
        side.run(scenario.REDIS_WARM_UP_S if load.commands else min(seconds_max, scenario.BULLMQ_WARM_UP_S))
        return
    began = time.monotonic()
    if load.has_local_reads:
        acquire_grants(side)
    is_warm = False
    while not is_warm and time.monotonic() - began < seconds_max:
        before = server.compiler_seconds(), server.processor_seconds()
        side.run(WARM_UP_STEP_S)
        is_warm = server.is_warm_since(*before)
    tell(f"{load.name}: the warm-up of {server.name} took {time.monotonic() - began:.0f} s")


def acquire_grants(side: Side) -> None:
    """Reads every key on every node, and then lets the load's writes revoke their share of the grants."""
    for port in side.deployment.ports:
        with closing(searches.Client(port)) as client:
            client.write(searches.encoded(["GET", f"key:{number:012d}"]) for number in range(MANY_KEYS))
    side.run(GRANTS_SETTLE_S)


def take_sample(side: Side, seconds: float) -> Sample:
    server, proxy = side.deployment.server, side.deployment.proxy
    compiler_before = server.compiler_seconds()
    proxy_before = proxy.totals() if proxy else Totals()
    before = server.processor_seconds()
    run = side.run(seconds)
    if isinstance(server, Redis):
        scenario.wait_for_replicas(server)
    used = server.processor_seconds() - before
    proxy_after = proxy.totals() if proxy else Totals()
    return Sample(
        rate=side.rate(run, seconds), p50_ms=run.p50_ms, p99_ms=run.p99_ms, cpu_us=used * 1e6 / run.operations,
        proxy_cpu_us=(proxy_after.cpu_us - proxy_before.cpu_us) / run.operations,
        client_share=run.client_seconds / run.seconds,
        compiler_share=server.compiler_seconds_since(compiler_before) / run.seconds,
        held_ms=2 * (proxy_after.held_us - proxy_before.held_us) / max(1, proxy_after.reads - proxy_before.reads) / 1e3)
