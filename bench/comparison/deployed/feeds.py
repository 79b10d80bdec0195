"""The `feed` scenario: what a change feed costs in a deployed cluster, and how soon its consumer sees a write.

One cluster has a feed with new values. The baseline is a second cluster without a feed, which can be another build.
The rate of covered writes includes the time until the consumer has the last entry, so a backlog cannot raise it.
"""
import argparse
import statistics
import time
from contextlib import ExitStack, closing
from dataclasses import asdict, dataclass, replace
from typing import Any

from comparison import builds, goals, machine, report, searches
from comparison.applications import clients
from comparison.applications.catalog import VALUE, Commands
from comparison.contests import Settings, tell
from comparison.deployed import rounds, servers
from comparison.deployed.catalog import CONFIGURATIONS, LOADS as DEPLOYED_LOADS, Load, unpipelined
from comparison.deployed.feed_consumer import Consumer
from comparison.deployed.results import Series
from comparison.deployed.scenario import FIRST_WARM_UP_MAX_S
from comparison.processes import Trouble
from comparison.scenarios import FEED

PREFIX = "fed:"
STREAM = "__feed__:bench:0"
DEFAULT_CONFIGURATIONS = ("3x1", "3x4")
BASELINE, UNCOVERED, COVERED, PACED = "baseline", "uncovered", "covered", "half rate"
LOADS = {
    "get": DEPLOYED_LOADS["get"],
    "set": DEPLOYED_LOADS["set"],
    # The value varies, because a write that changes nothing need not appear in the feed.
    "hset": Load("hset", "`HSET`", unpipelined(f"HSET hash:<n> field <n><n>{VALUE[24:]}", r":[01]\r\n")),
}
Figures = dict[str, dict[str, list[dict[str, float]]]]
"""By load and configuration, and then by series: the sample of each round."""


@dataclass
class CoveredClient:
    """Writes covered keys while the consumer reads. The p99 of its runs is the consumer's delay."""

    write: clients.PacedClient
    consumer: Consumer
    full_rate: float = 0

    def at_full_rate(self, seconds: float) -> clients.Run:
        run = self.run(seconds, 0)
        self.full_rate = run.operations / run.seconds
        return run

    def at_half_rate(self, seconds: float) -> clients.Run:
        return self.run(seconds, self.full_rate / 2)

    def run(self, seconds: float, rate: float) -> clients.Run:
        self.consumer.begin()
        began = time.time()
        run = self.write(seconds, rate)
        if run.errors:
            return run
        last_arrival, p99_ms = self.consumer.finish(run.operations)
        return replace(run, seconds=max(run.seconds, last_arrival - began), p99_ms=p99_ms)


def covered(commands: Commands) -> Commands:
    return replace(commands, commands=tuple(line.replace(" ", f" {PREFIX}", 1) for line in commands.commands))


def measure(options: argparse.Namespace, settings: Settings) -> Figures:
    other = replace(settings, torc=builds.find_build(options.against) if options.against else settings.torc,
                    base_port=settings.base_port + servers.PORTS_EACH * len(CONFIGURATIONS))
    torc_options = [f"--{setting}" for setting in options.setting]
    warm_up_max_s = FIRST_WARM_UP_MAX_S if options.warm_up is None else options.warm_up
    figures: Figures = {}
    for name in options.configuration or DEFAULT_CONFIGURATIONS:
        machine.wait_until_quiet(settings.wait_s)
        with ExitStack() as stack:
            baseline, cluster = (servers.start_cluster(stack, name, torc_options, options.round_trip_ms, each)
                                 for each in (other, settings))
            with cluster.turn(), closing(searches.Client(cluster.ports[0])) as client:
                client.call("TORC.FEED", "CREATE", "bench", "PREFIX", PREFIX, "VALUES", "new")
                consumer = stack.enter_context(closing(Consumer(cluster.ports[0], STREAM)))
            for load in map(LOADS.__getitem__, options.load or LOADS):
                if time.monotonic() > settings.deadline:
                    raise Trouble(f"the time is up (--minutes) before {load.name}")
                with ExitStack() as connections:
                    sides = open_sides(connections, load, baseline, cluster, consumer)
                    run_rounds(load, sides, warm_up_max_s, settings)
                figures[f"{load.title}, {name}"] = {
                    side.series.server: [asdict(sample) for sample in side.series.samples] for side in sides}
    return figures


def open_sides(stack: ExitStack, load: Load, baseline: servers.Deployment, cluster: servers.Deployment,
               consumer: Consumer) -> list[rounds.Side]:
    def connect(deployment: servers.Deployment, commands: Commands) -> clients.PacedClient:
        with deployment.turn():
            return stack.enter_context(clients.command_client(commands, deployment.ports, is_redis=False))

    assert load.commands
    sides = [rounds.Side(baseline, Series(BASELINE), connect(baseline, load.commands)),
             rounds.Side(cluster, Series(UNCOVERED), connect(cluster, load.commands))]
    if load.writes:
        client = CoveredClient(connect(cluster, covered(load.commands)), consumer)
        sides += [rounds.Side(cluster, Series(COVERED), client.at_full_rate),
                  rounds.Side(cluster, Series(PACED), client.at_half_rate)]
    return sides


def run_rounds(load: Load, sides: list[rounds.Side], warm_up_max_s: float, settings: Settings) -> None:
    for side in sides:
        if side.series.server != PACED:
            with side.deployment.turn():
                rounds.warm_up(load, side, warm_up_max_s)
    for number in range(settings.rounds):
        for side in sides:
            with side.deployment.turn():
                side.series.samples.append(rounds.take_sample(side, settings.seconds))
        tell(f"{load.name} round {number + 1}: " + ", ".join(
            f"{side.series.server} {side.series.samples[-1].rate:,.0f}/s" for side in sides))


def judged(series: str, values: list[float], digits: int) -> str:
    goal, = goals.goals_of(FEED, series)
    median = statistics.median(values)
    return f"**{median:.{digits}f}** ({min(values):.{digits}f}–{max(values):.{digits}f}) {goal.verdict(median)}"


def goal_cells(samples: dict[str, Any]) -> list[str]:
    def ratio(series: str, other: str) -> str:
        return judged(series, [own["rate"] / theirs["rate"] for own, theirs in zip(samples[series], samples[other])], 2)

    if COVERED not in samples:
        return [ratio(UNCOVERED, BASELINE), "–", "–"]
    delays = [sample["p99_ms"] for sample in samples[PACED]]
    return [ratio(UNCOVERED, BASELINE), ratio(COVERED, UNCOVERED), judged(PACED, delays, 0)]


def cost_cell(samples: list[dict[str, float]]) -> str:
    rate, cpu_us = (statistics.median(sample[figure] for sample in samples) for figure in ("rate", "cpu_us"))
    return f"{rate:,.0f}, {cpu_us:.0f} µs"


def print_figures(figures: Figures) -> None:
    print(f"\n### {FEED}: the median and range of the rounds\n")
    report.print_table(
        ["Load", "Uncovered / baseline", "Covered / uncovered", "p99 to the consumer at half rate, ms"],
        [[title, *goal_cells(samples)] for title, samples in figures.items()])
    print(f"\n### {FEED}: commands per second, and the nodes' CPU time per command\n")
    names = (BASELINE, UNCOVERED, COVERED, PACED)
    report.print_table(
        ["Load", *map(str.capitalize, names)],
        [[title, *(cost_cell(samples[name]) if name in samples else "–" for name in names)]
         for title, samples in figures.items()])
