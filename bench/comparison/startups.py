"""The `startup` scenario: how soon three new nodes answer, and how fast they are in their first seconds.

Every round starts new nodes, and compares their first SET commands with the same load on the same nodes once the JIT
compiler is idle. The load has few enough keys that the growth of the data set does not matter.
"""
import os
import statistics
import time
from dataclasses import asdict, dataclass, fields

from comparison import goals, machine, report
from comparison.applications import clients, scenario
from comparison.applications.catalog import MANY_KEYS, VALUE, Commands
from comparison.contenders import Contender, Torc
from comparison.contests import Settings, tell
from comparison.processes import Trouble
from comparison.scenarios import STARTUP

NODES = 3
LOAD = Commands("set", (f"SET key:<n> {VALUE}",), MANY_KEYS)
FIRST_S = 3
WARM_UP_MIN_S = 12  # The JIT compiler also pauses before it reaches the methods that run once per batch.
WARM_UP_MAX_S = 60
MEGABYTE = 1 << 20


@dataclass
class Round:
    first_reply_s: float
    first_write_s: float
    idle_mb: float
    first_rate: float
    warm_rate: float
    first_cpu_us: float
    warm_cpu_us: float
    ratio: float


def measure(settings: Settings) -> dict[str, float]:
    rounds: list[Round] = []
    while len(rounds) < settings.rounds and not (rounds and time.monotonic() > settings.deadline):
        rounds.append(measure_round(settings))
        tell(f"{STARTUP} round {len(rounds)}: " + ", ".join(
            f"{name} {figure:,.2f}" for name, figure in asdict(rounds[-1]).items()))
    medians = {field.name: statistics.median(getattr(one, field.name) for one in rounds) for field in fields(Round)}
    return {**medians, "size_mb": size_of(settings.torc) / MEGABYTE}


def measure_round(settings: Settings) -> Round:
    if settings.wait_s > 0:
        machine.wait_until_quiet(settings.wait_s)
    cluster = Torc("torc", settings.base_port, settings.torc, ["--durability=everysec"], NODES)
    try:
        began = time.monotonic()
        Contender.start(cluster)  # returns with the first reply
        first_reply_s = time.monotonic() - began
        cluster.wait_until_writable()
        first_write_s = time.monotonic() - began
        idle_mb = cluster.resident_bytes() / NODES / MEGABYTE
        with clients.open_client(LOAD, cluster.ports, is_redis=False) as client:
            first_rate, first_cpu_us = take_sample(cluster, client)
            warm_up = scenario.Result(STARTUP)
            scenario.note_errors(cluster, client(WARM_UP_MIN_S), warm_up)
            is_warm = scenario.warm_up(cluster, client, WARM_UP_MAX_S, warm_up)
            if warm_up.failure or not is_warm:
                raise Trouble(warm_up.failure or f"the JIT compiler was still busy after {WARM_UP_MAX_S} s")
            warm_rate, warm_cpu_us = take_sample(cluster, client)
        return Round(first_reply_s, first_write_s, idle_mb, first_rate, warm_rate, first_cpu_us, warm_cpu_us,
                     first_rate / warm_rate)
    finally:
        cluster.end()


def take_sample(cluster: Torc, client: clients.Client) -> tuple[float, float]:
    """Returns the rate, and the CPU time per command in microseconds."""
    before = cluster.processor_seconds()
    run = client(FIRST_S)
    if run.errors:
        raise Trouble(f"{run.errors:,} commands were answered with an error, such as: {run.first_error}")
    return run.operations / run.seconds, (cluster.processor_seconds() - before) * 1e6 / run.operations


def size_of(torc: str) -> int:
    """A torc.dll, or the launcher next to one, needs its whole directory. Any other program is a single file."""
    if not torc.endswith(".dll") and not os.path.exists(f"{torc}.dll"):
        return os.path.getsize(torc)
    walk = os.walk(os.path.dirname(os.path.abspath(torc)))
    return sum(os.path.getsize(os.path.join(directory, name)) for directory, _, names in walk for name in names)


def print_figures(figures: dict[str, float]) -> None:
    goal, = goals.goals_of(STARTUP, LOAD.name)
    print(f"\n### {STARTUP}: SET on {NODES} new nodes in their first {FIRST_S} s, and when they are warm\n")
    report.print_table(
        ["first, ops/s [µs]", "warm, ops/s [µs]", "ratio", "all nodes answer after", "accept writes after",
         "idle memory of a node", "program size", "required, target"],
        [["{first_rate:,.0f} [{first_cpu_us:.1f}]".format(**figures),
          "{warm_rate:,.0f} [{warm_cpu_us:.1f}]".format(**figures), f"**{figures['ratio']:.2f}**",
          f"{figures['first_reply_s']:.1f} s", f"{figures['first_write_s']:.1f} s", f"{figures['idle_mb']:.0f} MB",
          f"{figures['size_mb']:.0f} MB", f"{goal.bound:g}, {goal.aim:g}: {goal.verdict(figures['ratio'])}"]])
