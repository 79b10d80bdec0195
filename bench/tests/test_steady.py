"""The steady scenario must tell growth from a sawtooth, and count what the servers really answered."""
import unittest
from collections.abc import Callable
from typing import Any
from xml.etree import ElementTree

from comparison.steady import figures, growth, plots
from comparison.steady.catalog import Capped
from comparison.steady.runs import Run
from comparison.steady.scenario import count_overlaps
from comparison.steady.traffic import ReplyCounter

SEGMENT = growth.DEFAULT_SEGMENT_BYTES
DISK_GROWTH = "growth of disk, bytes per item"


def sawtooth(seconds: float) -> float:
    return 300e6 + 2 * SEGMENT * (seconds % 47) / 47


def limiter_run(disk: Callable[[float], float] = sawtooth, rate: int = 20_000, cpu_us: float = 30,
                **changes: Any) -> Run:
    """Only the second node has the given disk usage, and the third is down."""
    def nodes(seconds: float) -> list[dict[str, float] | None]:
        level = {"memory": 150e6, "memory_peak": 150e6, "disk": 150e6, "live_bytes": 1e6,
                 "cpu_s": seconds * rate * cpu_us / 2e6}
        return [level, level | {"disk": disk(seconds)}, None]

    samples = [{"seconds": seconds, "items": seconds * rate, "period": (seconds - 1) // 60, "failed": 0, "p99_ms": 5,
                "dbsize": rate, "nodes": nodes(seconds)} for seconds in range(5, 601, 5)]
    return {"title": "run", "load": "limiter", "condition": "down", "server": "torc", "seconds": 600, "rate": rate,
            "segment_bytes": SEGMENT, "data_bytes": 0, "ballast_keys": 0, "failed": 0, "problems": [],
            "after_fill": nodes(0), "samples": samples,
            "periods": [{"rate": rate, "p99_ms": 5, "live_keys": rate} for _ in range(10)]} | changes


def verdicts(run: Run, *others: Run) -> dict[str, str]:
    return {figure.name: figure.verdict for figure in figures.figures_of(run, [run, *others])}


class FigureTests(unittest.TestCase):
    def test_a_level_sawtooth_misses_nothing(self) -> None:
        self.assertEqual(figures.failures([limiter_run()]), {})
        self.assertIn(verdicts(limiter_run())[DISK_GROWTH], (figures.TARGET, figures.MET))

    def test_growth_on_one_node_is_measured_through_the_sawtooth(self) -> None:
        run = limiter_run(lambda seconds: sawtooth(seconds) + 20 * 20_000 * seconds)
        figure, = (each for each in figures.growth_figures(run) if each.name == DISK_GROWTH)
        self.assertAlmostEqual(figure.value, 20, delta=1)
        self.assertEqual(figure.verdict, figures.MISSED)
        self.assertIn(DISK_GROWTH, figures.failures([run])["run"])

    def test_one_more_segment_under_a_slow_load_is_neither_met_nor_missed(self) -> None:
        run = limiter_run(lambda seconds: 300e6 + SEGMENT * (seconds > 500), rate=100)
        self.assertEqual(verdicts(run)[DISK_GROWTH], figures.UNRESOLVED)

    def test_the_ballast_does_not_hide_expired_keys(self) -> None:
        run = limiter_run(ballast_keys=1_000_000)
        for sample in run["samples"]:
            sample["dbsize"] = 1_000_000 + (40_000 if sample["period"] == 6 else 20_000)
        self.assertEqual(figures.dbsize_ratio(run), 2)

    def test_a_slower_last_minute_is_missed(self) -> None:
        run = limiter_run()
        run["periods"][-1] |= {"rate": 17_000, "p99_ms": 8}
        missed = {name for name, verdict in verdicts(run).items() if verdict == figures.MISSED}
        self.assertEqual(missed, {"throughput, last tenth / second", "p99, last tenth / second"})

    def test_cpu_time_is_compared_only_under_the_same_load(self) -> None:
        name = "CPU per item / other build"
        self.assertEqual(verdicts(limiter_run(), limiter_run(cpu_us=20, server="other"))[name], figures.MISSED)
        self.assertEqual(verdicts(limiter_run(), limiter_run(cpu_us=27, server="other"))[name], figures.MET)
        self.assertNotIn(name, verdicts(limiter_run(), limiter_run(rate=100, server="other")))

    def test_runs_count_as_simultaneous_only_if_they_were(self) -> None:
        runs = [{"began": began, "ended": ended} for began, ended in ((0, 10), (1, 4), (5, 9), (11, 12))]
        count_overlaps(runs)
        self.assertEqual([run["at_once"] for run in runs], [2, 2, 2, 1])

    def test_a_plot_has_every_sample_within_its_axes(self) -> None:
        lines = ElementTree.fromstring(plots.image([limiter_run()])).findall(".//{*}polyline")
        self.assertEqual(len(lines), len(plots.PANELS))
        for line in lines:
            heights = [float(point.split(",")[1]) for point in line.attrib["points"].split()]
            self.assertEqual(len(heights), 120)
            self.assertTrue(plots.TOP <= min(heights) <= max(heights) < plots.BOTTOM)


class TrafficTests(unittest.TestCase):
    def test_replies_are_counted_wherever_they_are_split(self) -> None:
        received = b"+OK\r\n$3\r\n1-0\r\n$-1\r\n-OOM full\r\n:1\r\n"
        for split in range(len(received)):
            counter = ReplyCounter()
            first, second = counter.feed(received[:split]), counter.feed(received[split:])
            self.assertEqual((first[0] + second[0], first[1] + second[1]), (5, [b"OOM full"]), split)

    def test_the_capped_hash_keeps_its_size_while_every_field_is_overwritten(self) -> None:
        load = Capped(data_scale=0.01)

        def fields(first: int) -> set[bytes]:
            return {each.split(b"\r\n")[6] for each in load.to_hash(range(first, first + load.length))}

        self.assertEqual(len(fields(0)), load.length)
        self.assertEqual(fields(load.length + 7), fields(0))
