"""Compares two builds of Torc, and reports whether they differ by more than the measurement noise.

Three servers run at once: this build, and two instances of the other build. They take turns under each load, in an
order that rotates from round to round. The difference between the two instances of the other build is the noise."""
import math
import os
import statistics
import subprocess
import tempfile
import time
from dataclasses import dataclass
from typing import Any

from comparison import contests, scenarios
from comparison.contenders import ROOT, Contender, Torc
from comparison.loads import Load
from comparison.processes import Trouble

DLL = "src/Torc.Server/bin/Release/net10.0/torc.dll"
NAMES = ("this", "other", "other again")
FIGURES = {"rate": "rate", "cpu_us": "CPU µs", "p99_ms": "p99"}
BUILD_TIMEOUT_S = 900
PORTS_EACH = 20

SETUPS: dict[str, tuple[tuple[str, ...], int, str]] = {
    "memory": (("--storage=memory",), 1, "redis-benchmark"),
    "everysec": (("--durability=everysec",), 1, "redis-benchmark"),
    "always": (("--durability=always",), 1, "redis-benchmark"),
    "quorum": (("--durability=os",), 3, "torc-bench"),
    "large": (("--durability=everysec",), 1, "large"),
}
"""The node options, node count and load generator of each scenario that can compare builds."""


@dataclass(frozen=True)
class Difference:
    """One metric under one load, per round. `ratios` compares the builds, and `noise` the other build with itself."""

    load: str
    figure: str
    ratios: list[float]
    noise: list[float]

    @property
    def median(self) -> float:
        return statistics.median(self.ratios)

    @property
    def noise_factor(self) -> float:
        """The largest factor between the two instances of the same build in any round."""
        return math.exp(max(abs(math.log(ratio)) for ratio in self.noise))

    @property
    def verdict(self) -> str:
        if 1 / self.noise_factor <= self.median <= self.noise_factor:
            return "no difference"
        return "better" if (self.median > 1) == (self.figure == "rate") else "WORSE"


def find_build(named: str) -> str:
    """Returns the program for `--against`, which is a path or a commit. A commit is built in a temporary directory."""
    if os.path.isdir(named):
        named = os.path.join(named, DLL)
    if os.path.exists(named):
        return os.path.abspath(named)
    commit = subprocess.run(
        ["git", "-C", ROOT, "rev-parse", "--verify", "--quiet", f"{named}^{{commit}}"], capture_output=True, text=True).stdout.strip()
    if not commit:
        raise Trouble(f"--against {named} is neither a torc.dll, an executable, a built tree nor a commit")
    tree = os.path.join(tempfile.gettempdir(), f"torc-build-{commit[:12]}")
    program = os.path.join(tree, DLL)
    if not os.path.exists(program):
        contests.tell(f"building {named} in {tree}")
        os.makedirs(tree, exist_ok=True)
        archive = subprocess.run(["git", "-C", ROOT, "archive", commit], capture_output=True, check=True).stdout
        subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
        built = subprocess.run(
            ["dotnet", "build", "-c", "Release", "src/Torc.Server"], cwd=tree, capture_output=True, text=True, timeout=BUILD_TIMEOUT_S)
        if built.returncode != 0:
            raise Trouble(f"{named} does not build:\n{built.stdout[-3000:]}")
    return program


def hold(name: str, other: str, settings: contests.Settings, large_commands: list[str],
         depths: list[int] | None = None) -> list[Difference]:
    """Runs one scenario on both builds, and returns the difference for each load and metric."""
    options, nodes, tool = SETUPS[name]
    if name == scenarios.LARGE:
        loads = list(map(scenarios.large_load, large_commands))
    else:
        loads = [Load(command, pipeline, tool) for pipeline in (1, 16, 64) for command in ("set", "get")]
    loads = [load for load in loads if not depths or load.pipeline in depths]
    if not loads:
        raise Trouble(f"{name} has no load with the depths that --pipeline names")
    contest = contests.Contest(f"{name}, builds", "", None, None, tuple(loads))
    contenders: list[Contender] = []
    try:
        for number, (title, program) in enumerate(zip(NAMES, (settings.torc, other, other))):
            contenders.append(Torc(title, settings.base_port + PORTS_EACH * number, program, options, nodes))
            contenders[-1].start()
        requests = {contender.name: contests.prepare(contender, contest, settings) for contender in contenders}
        samples: dict[Load, list[dict[str, contests.Sample]]] = {load: [] for load in loads}
        for number in range(settings.rounds):
            for load in loads:
                if time.monotonic() > settings.deadline:
                    break
                samples[load].append(measure_round(number, load, contenders, requests, settings))
    finally:
        for contender in contenders:
            contender.end()
    return [difference(load, figure, rounds) for load, rounds in samples.items() if rounds for figure in FIGURES]


def measure_round(
        number: int, load: Load, contenders: list[Contender], requests: dict[str, Any],
        settings: contests.Settings) -> dict[str, contests.Sample]:
    turn = number % len(contenders)
    order = contenders[turn:] + contenders[:turn]
    found = {contender.name: contests.measure(load, contender, requests[contender.name][load], settings) for contender in order}
    contests.tell(f"round {number + 1}: {load.name}: " + ", ".join(f"{name} {found[name].rate:,.0f}/s" for name in NAMES))
    return found


def difference(load: Load, figure: str, rounds: list[dict[str, contests.Sample]]) -> Difference:
    def ratios(name: str) -> list[float]:
        pairs = [(getattr(samples[name], figure), getattr(samples[NAMES[1]], figure)) for samples in rounds]
        return [first / second for first, second in pairs if first > 0 and second > 0] or [1.0]

    return Difference(load.name, figure, ratios(NAMES[0]), ratios(NAMES[2]))


def print_differences(name: str, differences: list[Difference]) -> None:
    print(f"\n### {name}: this build against the other build, and the other build against itself\n")
    print("| load | figure | this / other | other / itself | other / itself, worst round | |")
    print("| --- | --- | ---: | ---: | ---: | --- |")
    for each in differences:
        noise = f"{statistics.median(each.noise):.3f} | {each.noise_factor:.3f}"
        print(f"| {each.load} | {FIGURES[each.figure]} | {each.median:.3f} | {noise} | {each.verdict} |")
