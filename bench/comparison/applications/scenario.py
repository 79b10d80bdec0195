"""Runs the loads and reports them. Each load is warmed up, and then measured on Torc and Redis in alternation.

The loads of one setup share their servers, because new nodes would have to compile the same code again for each load.
A load that receives an error reply, even during the warm-up, fails whatever its rate is.
"""
import argparse
import math
import re
import shutil
import statistics
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import asdict, dataclass, field
from typing import Any

from comparison import goals, machine, report
from comparison.applications import clients
from comparison.applications.catalog import LOADS, SETUPS, BullMq, Load, Setup
from comparison.contenders import Contender, Redis, Torc
from comparison.contests import FIGURES, Sample, Settings, tell
from comparison.processes import Trouble
from comparison.scenarios import APPLICATIONS

REDIS_VERSION = "8.8"
INSTALL = (f"run `micromamba create -p DIR -c conda-forge redis-server={REDIS_VERSION}`, "
           "and pass --redis-server DIR/bin/redis-server")
WARM_UP_STEP_S = 2
WARM_UP_MAX_S = 60
REDIS_WARM_UP_S = 0.5
BULLMQ_WARM_UP_S = 4
CATCH_UP_MAX_MS = 10_000
BUSY_SAMPLE_S = 0.1
PORTS_EACH = 20


@dataclass
class Result:
    """A round has a sample of every server. Ratios compare Torc with `other`, and `contest` selects their goals."""

    load: str
    other: str = "redis"
    contest: str = APPLICATIONS
    rounds: list[dict[str, Sample]] = field(default_factory=list)
    failure: str = ""
    is_warm: bool = False

    @property
    def sides(self) -> tuple[str, str]:
        return "torc", self.other

    def median(self, side: str, figure: str) -> float:
        return float(statistics.median([getattr(pair[side], figure) for pair in self.rounds] or [math.nan]))

    def ratios(self, figure: str) -> list[float]:
        pairs = ([getattr(pair[side], figure) for side in self.sides] for pair in self.rounds)
        return [torc / other for torc, other in pairs if other > 0] or [math.nan]

    def ratio(self, figure: str) -> float:
        return statistics.median(self.ratios(figure))

    def verdicts(self) -> list[dict[str, Any]]:
        return [{**asdict(goal), "verdict": "FAILED" if self.failure else goal.verdict(self.ratio(goal.figure))}
                for goal in goals.goals_of(self.contest, self.load)]


def add_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group(
        "options of the applications scenario",
        "--setting, --redis-server and --warm-up also apply to strings and deployed")
    group.add_argument("--load", action="extend", nargs="+", metavar="NAME",
                       help=f"run only these loads: {', '.join(LOADS)}")
    group.add_argument("--setting", action="append", default=[], metavar="NAME=VALUE",
                       help="an extra setting for every Torc node, such as shards=4; can be repeated")
    group.add_argument("--redis-server", default="redis-server", metavar="PATH",
                       help=f"the Redis {REDIS_VERSION} executable (default: redis-server on the PATH)")
    group.add_argument("--entry-nodes", type=int, choices=(1, 2, 3), default=3,
                       help="the number of Torc nodes that the clients are spread over (default 3)")
    group.add_argument("--warm-up", type=float, metavar="S",
                       help="the longest warm-up of a load; it ends earlier once the JIT compiler is idle "
                            f"(default {WARM_UP_MAX_S}, but see deployed)")


def measure(options: argparse.Namespace, settings: Settings, quiet: bool) -> dict[str, Any]:
    names = options.load or list(LOADS)
    versions = {"Redis": redis_version(options.redis_server)}
    if any(isinstance(LOADS[name], BullMq) for name in names):
        versions["BullMQ"] = clients.bullmq_version()
    figures = {}
    for setup in SETUPS:
        chosen = [load for load in setup.loads if load.name in names]
        if not chosen:
            continue
        results = list(measure_setup(setup, chosen, options, settings))
        figures.update({result.load: result_json(result) for result in results})
        if not quiet:
            print(f"\n### {APPLICATIONS}: {setup.title}\n")
            print(", ".join([*map(" ".join, versions.items()), *options.setting]) +
                  f"; clients on {min(setup.nodes, options.entry_nodes)} of {setup.nodes} Torc nodes; "
                  "pairs are Torc / Redis\n")
            print_results(results)
    return {"versions": versions, "loads": figures}


def redis_version(program: str) -> str:
    return server_version(program, r"v=(\S+)", "Redis", REDIS_VERSION, INSTALL)


def server_version(program: str, pattern: str, name: str, expected: str, install: str) -> str:
    """Finds the version in the output of --version, and warns if the goals refer to another version."""
    if not shutil.which(program):
        raise Trouble(f"{program} is missing: {install}")
    output = subprocess.run([program, "--version"], capture_output=True, text=True)
    found = re.search(pattern, output.stdout + output.stderr)
    version = found[1] if found else "unknown"
    if not version.startswith(f"{expected}."):
        tell(f"!!! the goals refer to {name} {expected}, but {program} has version {version}: {install}")
    return version


def measure_setup(setup: Setup, loads: list[Load], options: argparse.Namespace, settings: Settings) -> Iterator[Result]:
    torc_options = [f"--durability={setup.durability}", *(f"--{setting}" for setting in options.setting)]
    servers = [
        Torc("torc", settings.base_port, settings.torc, torc_options, setup.nodes),
        Redis("redis", settings.base_port + PORTS_EACH, setup.durability, setup.nodes - 1,
              executable=options.redis_server)]
    return measure_loads(loads, servers, options, settings)


def measure_loads(loads: Sequence[Load], servers: list[Contender], options: argparse.Namespace,
                  settings: Settings) -> Iterator[Result]:
    """Starts the servers, and ends them after the last load."""
    try:
        for server in servers:
            server.start()
        for load in loads:
            result = Result(load.name)
            try:
                measure_load(load, servers, options, settings, result)
            except (Trouble, OSError) as trouble:
                result.failure = result.failure or str(trouble)
            yield result
    finally:
        for server in servers:
            server.end()


def measure_load(load: Load, servers: list[Contender], options: argparse.Namespace, settings: Settings,
                 result: Result) -> None:
    if time.monotonic() > settings.deadline:
        raise Trouble("the time is up (--minutes)")
    with ExitStack() as stack:
        sides = []
        are_warm = []
        for server in servers:
            is_redis = isinstance(server, Redis)
            client = stack.enter_context(clients.open_client(load, server.ports[:options.entry_nodes], is_redis))
            if isinstance(load, BullMq):
                client(BULLMQ_WARM_UP_S)
            if is_redis:
                note_errors(server, client(REDIS_WARM_UP_S), result)
            else:
                seconds_max = WARM_UP_MAX_S if options.warm_up is None else options.warm_up
                are_warm.append(warm_up(server, client, seconds_max, result))
            sides.append((server, client))
        result.is_warm = all(are_warm)
        for number in range(settings.rounds):
            pair = {server.name: take_sample(server, client, settings, result) for server, client in sides}
            result.rounds.append(pair)
            tell(f"{load.name} round {number + 1}: " + ", ".join(
                f"{side} {sample.rate:,.0f}/s [{sample.cpu_us:.2f} µs]" for side, sample in pair.items()))
            if time.monotonic() > settings.deadline:
                break


def warm_up(server: Contender, client: clients.Client, seconds_max: float, result: Result) -> bool:
    """Applies the load until the JIT compiler is idle, and returns whether that happened within `seconds_max`.

    No fixed time fits: the JIT compiler needs half a minute on new, busy nodes, and seconds for a similar load.
    """
    began = time.monotonic()
    is_warm = False
    while not is_warm and time.monotonic() - began < seconds_max:
        compiler_before = server.compiler_seconds()
        before = server.processor_seconds()
        note_errors(server, client(WARM_UP_STEP_S), result)
        is_warm = server.is_warm_since(compiler_before, before)
    tell(f"{result.load}: the warm-up of {server.name} took {time.monotonic() - began:.0f} s")
    return is_warm


def take_sample(server: Contender, client: clients.Client, settings: Settings, result: Result) -> Sample:
    busy = machine.wait_until_quiet(settings.wait_s) if settings.wait_s > 0 else machine.busy_share(BUSY_SAMPLE_S)
    before = server.processor_seconds()
    run = client(settings.seconds)
    if isinstance(server, Redis):
        wait_for_replicas(server)
    used = server.processor_seconds() - before
    note_errors(server, run, result)
    scale = 1e6 / run.operations if run.operations else math.nan
    return Sample(run.operations / run.seconds, run.p50_ms, run.p99_ms, used * scale, run.client_seconds * scale,
                  run.errors, busy)


def wait_for_replicas(server: Redis) -> None:
    """The work that lagging replicas still have to do counts as CPU time, but does not lower the rate."""
    replicas = len(server.processes) - 1
    clients.execute(server.ports[0], ["INCR", "rounds"], ["WAIT", str(replicas), str(CATCH_UP_MAX_MS)])


def note_errors(server: Contender, run: clients.Run, result: Result) -> None:
    if run.errors and not result.failure:
        result.failure = (f"{server.name} answered {run.errors:,} of {run.errors + run.operations:,} commands "
                          f"in one run with an error, such as: {run.first_error}")


def result_json(result: Result) -> dict[str, Any]:
    return {
        **asdict(result),
        "medians": {side: {figure: result.median(side, figure) for figure in FIGURES} for side in result.sides},
        "pairedRatios": {figure: result.ratio(figure) for figure in FIGURES},
        "goals": result.verdicts(),
    }


def print_results(results: list[Result]) -> None:
    report.print_table(
        ["load", "ops/s", "rate ratio (range)", "CPU µs/op", "CPU ratio", "p50 ms", "p99 ms", "client µs/op",
         "client busy", "busy before", "required, target"],
        [result_row(result) for result in results])


def result_row(result: Result) -> list[str]:
    def both(figure: str, places: int) -> str:
        return " / ".join(report.taken(result.median(side, figure), places) for side in result.sides)

    def client_busy(side: str) -> str:
        """The client has one thread, so near 100% the client limits the rate."""
        share = result.median(side, "client_cpu_us") * result.median(side, "rate") / 1e6
        return f"{share:.0%}" if share > 0 else "–"

    ratios = result.ratios("rate")
    busy = max((sample.busy_before for pair in result.rounds for sample in pair.values()), default=0)
    return [
        result.load + (" (FAILED)" if result.failure else "" if result.is_warm else " (not warm)"), both("rate", 0),
        f"**{result.ratio('rate'):.3f}** ({min(ratios):.3f}–{max(ratios):.3f})",
        both("cpu_us", 2), report.taken(result.ratio("cpu_us"), 2), both("p50_ms", 2), both("p99_ms", 2),
        both("client_cpu_us", 2), " / ".join(map(client_busy, result.sides)),
        f"{busy:.0%}" + (" (not quiet)" if busy > machine.BUSY_MAX else ""),
        ", ".join("{bound:g}, {aim:g}: {verdict}".format(**goal) for goal in result.verdicts())]
