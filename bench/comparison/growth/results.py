"""The figures of the scenario, and the rule that they must meet."""
from dataclasses import dataclass, field

from comparison import report

SIZE_FACTOR = 10
EXCESS_MAX = 3
COMMAND_WIDTH = 70


@dataclass
class Latencies:
    """The median latency of a case on one server at each size, or the error that ended it."""

    ms: list[float] = field(default_factory=list)
    error: str = ""

    def growths(self) -> list[float]:
        return [max(1, larger / smaller) for smaller, larger in zip(self.ms, self.ms[1:])]


@dataclass
class Row:
    value: str
    case: str
    is_linear: bool
    torc: Latencies
    redis: Latencies
    is_exception: bool = False

    def excess(self) -> float:
        """How much more the latency grows than in Redis, or than its documentation says if Redis lacks the command.

        One of the manual's exceptions is compared with linear growth instead.
        """
        growths = self.torc.growths()
        documented = [SIZE_FACTOR if self.is_linear or self.is_exception else 1] * len(growths)
        expected = documented if self.is_exception else self.redis.growths() or documented
        return max((own / peer for own, peer in zip(growths, expected)), default=0)

    def is_cliff(self) -> bool:
        return bool(self.torc.error) or self.excess() > EXCESS_MAX


def print_rows(title: str, sizes: list[int], rows: list[Row]) -> None:
    print(f"\n### {title}: {sum(row.is_cliff() for row in rows)} cliffs in {len(rows)} cases\n")
    print(f"Median latencies in ms. A cliff is an error, or a latency that grows more than {EXCESS_MAX} times as much "
          "as in Redis from one size to the next. A case marked EXCEPTION is compared with linear growth instead.\n")
    report.print_table(
        ["Value and commands", *(f"At {size:,}" for size in sizes), f"Redis at {sizes[-1]:,}", "Growth against Redis"],
        [cells_of(row, len(sizes)) for row in sorted(rows, key=lambda row: not row.is_cliff())])


def cells_of(row: Row, sizes: int) -> list[str]:
    own = [f"{ms:.2f}" for ms in row.torc.ms] or ["–"] * sizes
    peer = f"{row.redis.ms[-1]:.2f}" if row.redis.ms else "–"
    verdict = row.torc.error[:COMMAND_WIDTH] or f"{row.excess():.1f}"
    return [f"{row.value}: `{row.case[:COMMAND_WIDTH]}`", *own, peer, f"**{verdict}**" if row.is_cliff() else verdict]
