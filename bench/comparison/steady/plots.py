"""Draws one SVG image for each load, with a panel for each figure and a line for each run."""
import math
import os
from collections.abc import Callable, Iterator
from typing import Any

from comparison.steady.runs import DOWN, HEALTHY, OTHER, PAGED, REDIS, Run
from comparison.steady.samples import Sample, highest

Points = list[tuple[float, float]]

PANEL_WIDTH, HEIGHT = 220, 200
LEFT, RIGHT, TOP, BOTTOM = 44, 12, 26, 146  # the edges of the axes within a panel; RIGHT is a margin
LEGEND_WIDTH = 180
LINES = {HEALTHY: ("Healthy", "#0072b2"), DOWN: ("One node down", "#d55e00"),
         PAGED: ("Larger than memory", "#009e73"), REDIS: ("Redis", "#777777")}
PANELS: dict[str, Callable[[Run, Sample], Any]] = {
    "Memory per node, MB": lambda _, sample: highest(sample, "memory_peak") / 1e6,
    "Disk per node, MB": lambda _, sample: highest(sample, "disk") / 1e6,
    "Keys of the load (DBSIZE)": lambda run, sample: sample["dbsize"] and sample["dbsize"] - run["ballast_keys"],
    "p99 latency, ms": lambda _, sample: sample["p99_ms"]}


def write_all(runs: list[Run], directory: str) -> None:
    os.makedirs(directory, exist_ok=True)
    shown = [run for run in runs if run["server"] != OTHER and run["samples"]]
    for load in dict.fromkeys(run["load"] for run in shown):
        with open(os.path.join(directory, f"steady-{load}.svg"), "w", encoding="utf-8") as file:
            file.write(image([run for run in shown if run["load"] == load]))


def image(runs: list[Run]) -> str:
    width = PANEL_WIDTH * len(PANELS)
    styles = [LINES[REDIS if run["server"] == REDIS else run["condition"]] for run in runs]
    minutes = max(run["seconds"] for run in runs) / 60
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{HEIGHT}" '
             f'viewBox="0 0 {width} {HEIGHT}" font-family="sans-serif" font-size="11">',
             f'<rect width="{width}" height="{HEIGHT}" fill="white"/>']
    for number, (title, read) in enumerate(PANELS.items()):
        lines = [[(sample["seconds"] / 60, value) for sample in run["samples"]
                  if (value := read(run, sample)) is not None] for run in runs]
        parts += [f'<g transform="translate({number * PANEL_WIDTH})">',
                  *panel(title, minutes, lines, [color for _, color in styles]), "</g>"]
    for number, (name, color) in enumerate(styles):
        x = LEFT + number * LEGEND_WIDTH
        parts += [f'<path d="M{x} {HEIGHT - 16}h20" stroke="{color}" stroke-width="3"/>',
                  text(x + 26, HEIGHT - 12, name)]
    return "\n".join([*parts, "</svg>\n"])


def panel(title: str, minutes: float, lines: list[Points], colors: list[str]) -> Iterator[str]:
    width = PANEL_WIDTH - LEFT - RIGHT
    top = axis_end(max((value for line in lines for _, value in line), default=0))
    yield text(LEFT, TOP - 11, title)
    for share in (0, 0.5, 1):
        y = BOTTOM - share * (BOTTOM - TOP)
        yield f'<path d="M{LEFT} {y:g}h{width}" stroke="#dddddd"/>'
        yield text(LEFT - 4, y + 4, label(share * top), "end")
        yield text(LEFT + share * width, BOTTOM + 15, f"{share * minutes:.3g}" + (" min" if share == 1 else ""),
                   "end" if share == 1 else "middle")
    for line, color in zip(lines, colors):
        points = " ".join(f"{LEFT + min(1, minute / minutes) * width:.1f},{BOTTOM - value / top * (BOTTOM - TOP):.0f}"
                          for minute, value in line)
        yield f'<polyline points="{points}" fill="none" stroke="{color}" stroke-width="1.2" stroke-linejoin="round"/>'


def axis_end(highest_value: float) -> float:
    """The lowest round number that is above the value."""
    power = 10.0 ** math.floor(math.log10(max(1, highest_value)))
    return next(step * power for step in (1.2, 1.6, 2, 3, 4, 5, 6, 8, 10) if step * power > highest_value)


def label(value: float) -> str:
    return f"{value / 1e6:g}M" if value >= 1e6 else f"{value / 1e3:g}k" if value >= 1e4 else f"{value:g}"


def text(x: float, y: float, content: str, anchor: str = "start") -> str:
    return f'<text x="{x:g}" y="{y:g}" text-anchor="{anchor}">{content}</text>'
