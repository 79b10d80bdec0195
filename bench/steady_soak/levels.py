"""Judges whether the nodes level off, both over the whole run and while a node is away. Times are shares of the run."""
from collections.abc import Iterator

from comparison.steady import growth
from comparison.steady.figures import GROWING, MB
from comparison.steady.samples import Sample, between

OUTAGE = (0.35, 0.35 + 1 / 3)
WINDOWS = {
    "from before the outage to the end": ((0.2, OUTAGE[0]), (0.85, 1)),
    "during the outage": ((0.45, 0.565), (0.565, OUTAGE[1]))}
SURVIVOR = 0
"""This node is not killed while the loads run. Only its memory is judged, because a restart would hide a leak."""


def comparisons(samples: list[Sample], seconds: float, segment_bytes: int) -> Iterator[tuple[str, growth.Growth]]:
    for when, shares in WINDOWS.items():
        early, late = (between(samples, start * seconds, end * seconds) for start, end in shares)
        for figure, name in GROWING.items():
            for node in [SURVIVOR] if figure == "memory" else range(len(samples[0]["nodes"])):
                if found := growth.estimate(early, late, node, figure, segment_bytes):
                    yield (f"{name} of node {node}, {when}: {found.size_bytes / MB:+,.0f} MB, "
                           f"{found.per_item:+.1f} bytes per item, noise {found.noise_bytes / MB:.0f} MB"), found
