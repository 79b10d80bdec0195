"""The samples of the scenario as they are saved, and the ratios between them."""
import math
import statistics
from dataclasses import dataclass, field, replace
from typing import Any

from comparison.deployed.catalog import REDIS
from comparison.deployed.round_trips import Counts


@dataclass(frozen=True)
class Sample:
    """One round on one server. CPU times are per command or job, and shares are shares of one core."""

    rate: float
    p50_ms: float
    p99_ms: float
    cpu_us: float
    proxy_cpu_us: float
    client_share: float
    compiler_share: float
    held_ms: float  # twice the mean time for which the proxy held data, or 0 without a proxy


@dataclass
class Series:
    """The rounds of one load on one server. `replicas` is set for a queue with a hash tag on Torc."""

    server: str
    replicas: list[int] = field(default_factory=list)
    samples: list[Sample] = field(default_factory=list)
    failure: str = ""

    def median(self, figure: str) -> float:
        return float(statistics.median([getattr(sample, figure) for sample in self.samples] or [math.nan]))

    def ratios(self, other: "Series") -> list[float]:
        """The rate divided by that of `other` in the same round. A series that failed has no ratios."""
        if self.failure or other.failure:
            return []
        return [own.rate / theirs.rate for own, theirs in zip(self.samples, other.samples) if theirs.rate > 0]


def worst(series: list[Series], server: str) -> Series | None:
    """A server has one series for each hash tag. The worst has failed, or has the lowest ratio to Redis."""
    redis = next((each for each in series if each.server == REDIS), None)

    def ratio_to_redis(own: Series) -> float:
        ratios = own.ratios(redis) if redis else []
        return statistics.median(ratios) if ratios else 0

    of_server = [each for each in series if each.server == server]
    return min(of_server, key=ratio_to_redis) if of_server else None


@dataclass
class Results:
    versions: dict[str, str]
    idle_round_trip_ms: float = 0
    proxy_has_priority: bool = False
    busy_before: float = 0
    loads: dict[str, list[Series]] = field(default_factory=dict)
    round_trips: Counts = field(default_factory=dict)

    @staticmethod
    def from_json(saved: dict[str, Any]) -> "Results":
        loads = {
            name: [replace(Series(**each), samples=[Sample(**sample) for sample in each["samples"]]) for each in series]
            for name, series in saved["loads"].items()}
        return replace(Results(**saved), loads=loads)

    def failures(self) -> dict[str, str]:
        return {f"{name} on {each.server}": each.failure
                for name, series in self.loads.items() for each in series if each.failure}
