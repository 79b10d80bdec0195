"""The limits for steady loads, and the tables that compare runs with them. A per-node figure is the worst node's."""
import math
import statistics
from collections.abc import Iterator
from dataclasses import dataclass

from comparison import report
from comparison.steady import growth
from comparison.steady.catalog import Limiter
from comparison.steady.runs import OTHER, PERIODS, THIS, WARM_UP_SHARE, Run
from comparison.steady.samples import Sample, highest

MB = 1e6
TARGET, MET, UNRESOLVED, MISSED = "target", "met", "unresolved", "MISSED"
NO_GROWTH_BYTES = 0.5  # per item, which rounds to none
FIRST_STEADY_PERIOD = round(WARM_UP_SHARE * PERIODS)
GROWING = {"memory": "memory", "disk": "disk", "live_bytes": "live records"}


@dataclass(frozen=True)
class Figure:
    """A value that must be at most `required`, or at least that if `is_minimum` is set."""

    name: str
    value: float
    required: float
    target: float
    is_minimum: bool = False
    is_noise: bool = False
    note: str = ""

    @property
    def verdict(self) -> str:
        sign = -1 if self.is_minimum else 1
        if sign * round(self.value, 2) <= sign * self.target:
            return TARGET
        if sign * self.value <= sign * self.required:
            return MET
        return UNRESOLVED if self.is_noise else MISSED


def is_complete(run: Run) -> bool:
    return len(run["periods"]) == PERIODS


def steady_samples(run: Run) -> list[Sample]:
    return [sample for sample in run["samples"] if sample["period"] >= FIRST_STEADY_PERIOD]


def peak(run: Run, figure: str) -> float:
    """Includes the moment after the initial data was loaded."""
    return max(highest(sample, figure) for sample in [{"nodes": run["after_fill"]}, *run["samples"]])


def cpu_us(run: Run) -> float:
    """The CPU time of all nodes together for each item, after the warm-up."""
    first, *_, last = steady_samples(run)
    seconds = sum(after["cpu_s"] - before["cpu_s"] for before, after in zip(first["nodes"], last["nodes"]) if after)
    return float(seconds * 1e6 / max(1, last["items"] - first["items"]))


def mean_rate(run: Run) -> float:
    return statistics.fmean(period["rate"] for period in run["periods"][FIRST_STEADY_PERIOD:])


def growth_figures(run: Run) -> Iterator[Figure]:
    steady = steady_samples(run)
    early, late = steady[:len(steady) // 2], steady[len(steady) // 2:]
    for figure, name in GROWING.items():
        estimates = (growth.estimate(early, late, node, figure, run["segment_bytes"])
                     for node in range(len(steady[0]["nodes"])))
        worst = max(filter(None, estimates), key=lambda each: (each.is_too_high, each.per_item))
        yield Figure(f"growth of {name}, bytes per item", worst.per_item, growth.BYTES_PER_ITEM_MAX, NO_GROWTH_BYTES,
                     is_noise=not worst.is_too_high,
                     note=f"{worst.size_bytes / MB:+.1f} MB, noise {worst.noise_bytes / MB:.0f} MB")


def size_figures(run: Run) -> Iterator[Figure]:
    disk = peak(run, "disk") / MB
    data = run["data_bytes"] / MB
    if run["load"] == Limiter.name:
        yield Figure("peak memory, MB", peak(run, "memory_peak") / MB, 400, 200)
    if data:
        yield Figure("peak disk, MB", disk, 2.5 * data + 1000, 1.5 * data + 1000, note=f"{data:.0f} MB of data")
    elif run["load"] == Limiter.name:
        yield Figure("peak disk, MB", disk, 550, 200)


def dbsize_ratio(run: Run) -> float:
    """The highest ratio in any period after the warm-up. The ballast is left out, because it would hide any excess."""
    ratios = []
    for number in range(FIRST_STEADY_PERIOD, PERIODS):
        sizes = [sample["dbsize"] - run["ballast_keys"] for sample in run["samples"]
                 if sample["period"] == number and sample["dbsize"] is not None]
        ratios.append(statistics.fmean(sizes or [math.inf]) / max(1, run["periods"][number]["live_keys"]))
    return float(max(ratios))


def figures_of(run: Run, runs: list[Run]) -> Iterator[Figure]:
    yield Figure("errors after the warm-up", sum(sample["failed"] for sample in steady_samples(run)), 0, 0,
                 note=f"{run['failed']:,} in all, the first: {run['first_error'][:80]}" if run["failed"] else "")
    yield Figure("throughput / offered rate", mean_rate(run) / run["rate"], 0.95, 1, is_minimum=True)
    yield from growth_figures(run)
    yield from size_figures(run)
    yield Figure("DBSIZE / live keys", dbsize_ratio(run), 1.5, 1.1)
    if events := run.get("events"):
        yield Figure("p99 delay of expired events, s", events["p99_s"], 1, 0.2,
                     note=f"{events['missing']:,} of {events['expected']:,} missing")
    second, last = run["periods"][1], run["periods"][-1]
    yield Figure("throughput, last tenth / second", last["rate"] / max(1, second["rate"]), 0.9, 1, is_minimum=True)
    yield Figure("p99, last tenth / second", (last["p99_ms"] or math.inf) / (second["p99_ms"] or math.inf), 1.5, 1,
                 note=f"{last['p99_ms']} and {second['p99_ms']} ms")
    for other in runs:
        if other["server"] == OTHER and all(other[name] == run[name] for name in ("load", "condition", "rate")):
            yield Figure("CPU per item / other build", cpu_us(run) / cpu_us(other), 1.2, 1,
                         note=f"{cpu_us(run):.1f} and {cpu_us(other):.1f} µs")


def summary_row(run: Run) -> list[str]:
    def seconds(name: str) -> str:
        return f"{run[name]:.2f}" if name in run else "–"

    steady = steady_samples(run)
    sizes = [sample["dbsize"] for sample in steady if sample["dbsize"] is not None]
    return [
        run["title"], f"{run['seconds'] / 60:.3g}", f"{mean_rate(run):,.0f}", str(run["periods"][-1]["p99_ms"]),
        f"{peak(run, 'memory_peak') / MB:,.0f}", f"{peak(run, 'disk') / MB:,.0f}",
        f"{statistics.fmean(sizes or [math.nan]):,.0f}", f"{peak(run, 'tombstones'):,.0f}", f"{cpu_us(run):,.1f}",
        f"{cpu_us(run) * mean_rate(run) / 1e6:.2f}", seconds("keys_s"), seconds("restart_s"), seconds("return_s"),
        str(run["at_once"]), f"{run['machine_busy']:.0%}"]


def print_tables(runs: list[Run]) -> None:
    complete = list(filter(is_complete, runs))
    print("\n### steady: memory, disk and tombstones are the peaks of the worst node\n")
    report.print_table(
        ["run", "minutes", "items/s", "last p99 ms", "memory MB", "disk MB", "mean DBSIZE", "tombstones", "CPU µs/item",
         "cores", "KEYS s", "restart s", "return s", "runs at once", "machine busy"], map(summary_row, complete))
    for run in complete:
        if run["server"] == THIS:
            print(f"\n### {run['title']}\n")
            report.print_table(["figure", "measured", "required", "target", "verdict", "note"], [
                [figure.name, f"{figure.value:,.2f}", f"{figure.required:g}", f"{figure.target:g}", figure.verdict,
                 figure.note] for figure in figures_of(run, complete)])


def failures(runs: list[Run]) -> dict[str, str]:
    """The runs that broke off, lost data or missed a required figure, each with the reasons."""
    complete = list(filter(is_complete, runs))
    found = {}
    for run in runs:
        judged = figures_of(run, complete) if run["server"] == THIS and is_complete(run) else ()
        if reasons := run["problems"] + [f"missed {figure.name}" for figure in judged if figure.verdict == MISSED]:
            found[run["title"]] = "; ".join(reasons)
    return found
