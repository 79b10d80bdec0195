"""The `nodes` scenario: how much more ten simulated nodes handle than three.

The simulator runs in virtual time, so the figures do not depend on the machine. Each round uses another seed.
"""
import os
import statistics
import subprocess

from comparison import contenders, goals, report
from comparison.contests import Settings
from comparison.processes import Trouble
from comparison.scenarios import NODES

PROJECT = "sim/Torc.Simulator"
SIMULATOR = os.path.join(contenders.ROOT, PROJECT, "bin/Release/net10.0/Torc.Simulator.dll")
SMALL, LARGE = 3, 10
LOAD = f"{LARGE} against {SMALL}"
ROUND_MAX_S = 300


def measure(settings: Settings) -> list[dict[str, float]]:
    """Returns the medians of the simulator's columns, for the small and for the large cluster."""
    contenders.check_built(SIMULATOR, PROJECT)
    command = ["dotnet", SIMULATOR, "--capacity", f"{SMALL},{LARGE}", "--seeds", f"1..{settings.rounds}"]
    try:
        ended = subprocess.run(command, capture_output=True, text=True, timeout=ROUND_MAX_S * settings.rounds)
    except subprocess.TimeoutExpired as expired:
        raise Trouble(f"the simulator did not finish within {expired.timeout:.0f} s") from expired
    if ended.returncode != 0:
        raise Trouble(f"the simulator exited with status {ended.returncode}:\n{ended.stdout}{ended.stderr}")
    columns, *lines = (line.split() for line in ended.stdout.splitlines())
    rows = [dict(zip(columns, map(float, line))) for line in lines]
    return [
        {column: statistics.median(row[column] for row in rows if row["nodes"] == size)
         for column in columns if column != "seed"}
        for size in (SMALL, LARGE)]


def print_figures(clusters: list[dict[str, float]]) -> None:
    goal, = goals.goals_of(NODES, LOAD)
    print(f"\n### {NODES}: the request rate of simulated clusters within the same p99 latency\n")
    report.print_table(
        ["nodes", "requests/s", "ratio", "CPU, mean", "CPU, busiest", "socket calls per request", "required, target"],
        [[f"{one['nodes']:.0f}", f"{one['requests/s']:.0f}", f"**{one['ratio']:.2f}**", f"{one['cpu-mean']:.0%}",
          f"{one['cpu-max']:.0%}", f"{one['socket-calls']:.2f}",
          f"{goal.bound:g}, {goal.aim:g}: {goal.verdict(one['ratio'])}" if one["nodes"] == LARGE else ""]
         for one in clusters])
