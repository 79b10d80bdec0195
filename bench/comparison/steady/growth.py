"""Estimates how much a figure grows for each item that came and went.

Memory and disk usage rise and fall by whole segments, so the difference between two samples says nothing. The estimate
is the difference between the means of two long windows, divided by the items between their midpoints. A window that
covers few teeth of the sawtooth still has an uncertain mean, so a difference proves growth only if it exceeds the
noise: one segment, or the amplitude of the samples around each window's trend line if that is larger.
"""
import statistics
from dataclasses import dataclass

from comparison.steady.samples import Sample, percentile

BYTES_PER_ITEM_MAX = 10
DEFAULT_SEGMENT_BYTES = 64 << 20
WINDOW_SAMPLES_MIN = 3
OUTLIER_SHARE = 0.05
UNITS = {"kb": 1 << 10, "mb": 1 << 20, "gb": 1 << 30}


@dataclass(frozen=True)
class Growth:
    size_bytes: float
    items: float
    noise_bytes: float

    @property
    def per_item(self) -> float:
        return self.size_bytes / max(1, self.items)

    @property
    def is_too_high(self) -> bool:
        return self.per_item > BYTES_PER_ITEM_MAX and self.size_bytes > self.noise_bytes


def estimate(early: list[Sample], late: list[Sample], node: int, figure: str, segment_bytes: int) -> Growth | None:
    """Returns None if the node was not up for long enough in both windows."""
    means = []
    noise = 0.0 if figure == "live_bytes" else float(segment_bytes)  # records do not come in segments
    for window in (early, late):
        usable = [sample for sample in window if figure in (sample["nodes"][node] or {})]
        if len(usable) < WINDOW_SAMPLES_MIN:
            return None
        times = [sample["seconds"] for sample in usable]
        values = [sample["nodes"][node][figure] for sample in usable]
        slope, _ = statistics.linear_regression(times, values)
        residuals = [value - slope * time for time, value in zip(times, values)]
        noise = max(noise, (percentile(residuals, 1 - OUTLIER_SHARE) - percentile(residuals, OUTLIER_SHARE)) / 2)
        means.append((statistics.fmean(values), statistics.fmean(sample["items"] for sample in usable)))
    return Growth(means[1][0] - means[0][0], means[1][1] - means[0][1], noise)


def segment_bytes_of(settings: list[str]) -> int:
    """The segment size of nodes that were started with these NAME=VALUE settings."""
    size = dict(setting.lower().partition("=")[::2] for setting in settings).get("segment-bytes")
    if size is None:
        return DEFAULT_SEGMENT_BYTES
    return int(size[:-2]) * UNITS[size[-2:]] if size[-2:] in UNITS else int(size)
