"""What the paged scenario measures, and its tables."""
import math
import statistics
from dataclasses import dataclass, field

from comparison import goals, machine, report
from comparison.contests import Sample
from comparison.paged.catalog import STRINGS
from comparison.scenarios import PAGED

TORC = "torc"
KVROCKS = "kvrocks"
READS = "reads"
WRITES = "writes"
MB = 1 << 20


@dataclass
class Restart:
    """The seconds count from the start of the process. The peak includes a round of reads."""

    first_reply_s: float
    first_element_s: float
    peak_bytes: int


@dataclass
class Figures:
    """One server under one load. A figure that was not measured is 0."""

    samples: dict[str, list[Sample]] = field(default_factory=lambda: {READS: [], WRITES: []})
    loading_s: float = 0
    loading_cpu_us: float = 0
    loading_peak_bytes: int = 0
    peak_bytes: int = 0
    loaded_disk_bytes: int = 0
    disk_bytes: int = 0
    restart: Restart | None = None
    failure: str = ""

    def median(self, operation: str, figure: str) -> float:
        return float(statistics.median([getattr(sample, figure) for sample in self.samples[operation]] or [math.nan]))


Results = dict[str, dict[str, Figures]]
"""By load and server."""


def against_strings(results: Results, load: str, operation: str) -> float:
    if load == STRINGS or STRINGS not in results:
        return math.nan
    return results[load][TORC].median(operation, "rate") / results[STRINGS][TORC].median(operation, "rate")


def against_kvrocks(servers: dict[str, Figures], operation: str) -> float:
    """The median of the ratios within each round."""
    pairs = zip(servers[TORC].samples[operation], servers.get(KVROCKS, Figures()).samples[operation])
    return statistics.median([torc.rate / kvrocks.rate for torc, kvrocks in pairs] or [math.nan])


def judged(figure: float, measure: str) -> str:
    verdicts = [f" ({goal.verdict(figure)})" for goal in goals.goals_of(PAGED, measure) if figure > 0]
    return report.taken(figure, 3 if figure < 0.1 else 2) + "".join(verdicts)


def title(load: str, servers: dict[str, Figures]) -> str:
    return load + "".join(f" ({name} FAILED)" for name, figures in servers.items() if figures.failure)


def rate_row(results: Results, load: str, operation: str) -> list[str]:
    servers = results[load]

    def each(figure: str, places: int) -> str:
        return " / ".join(report.taken(figures.median(operation, figure), places) for figures in servers.values())

    p99s = [judged(figures.median(operation, "p99_ms"), "p99" if name == TORC else "")
            for name, figures in servers.items()]
    busy = max((sample.busy_before for figures in servers.values() for sample in figures.samples[operation]), default=0)
    return [
        title(load, servers), each("rate", 0),
        judged(against_strings(results, load, operation), f"{operation}: strings"),
        judged(against_kvrocks(servers, operation), f"{operation}: kvrocks"), " / ".join(p99s), each("cpu_us", 1),
        each("client_cpu_us", 1), f"{busy:.0%}" + (" (not quiet)" if busy > machine.BUSY_MAX else "")]


def size_row(load: str, servers: dict[str, Figures], limit_bytes: int) -> list[str]:
    def each(figure: str, unit: int) -> str:
        return " / ".join(report.taken(getattr(figures, figure) / unit, 0) for figures in servers.values())

    return [
        title(load, servers), each("peak_bytes", MB), judged(servers[TORC].peak_bytes / limit_bytes, "memory"),
        each("loading_peak_bytes", MB), each("loading_s", 1), each("loading_cpu_us", 1),
        each("loaded_disk_bytes", MB), each("disk_bytes", MB)]


def print_tables(results: Results, setup: str, limit_bytes: int) -> None:
    for operation in (READS, WRITES):
        print(f"\n### {PAGED}: random {operation}\n\n{setup}\n")
        report.print_table(
            ["load", "ops/s", "against strings", "against Kvrocks", "p99 ms", "CPU µs/op", "client µs/op",
             "busy before"],
            [rate_row(results, load, operation) for load in results])
    print(f"\n### {PAGED}: memory and disk\n")
    report.print_table(
        ["load", "peak MiB", "against maxmemory", "peak while loading, MiB", "loading s", "CPU µs/element",
         "disk after loading, MiB", "disk after the writes, MiB"],
        [size_row(load, servers, limit_bytes) for load, servers in results.items()])
    restarts = {load: restart for load, servers in results.items() if (restart := servers[TORC].restart)}
    if restarts:
        print(f"\n### {PAGED}: Torc's restart after kill -9\n")
        report.print_table(
            ["load", "first reply, s", "first element, s", "peak MiB", "against maxmemory"],
            [[load, f"{restart.first_reply_s:.2f}", f"{restart.first_element_s:.2f}", f"{restart.peak_bytes / MB:.0f}",
              judged(restart.peak_bytes / limit_bytes, "memory")] for load, restart in restarts.items()])
