"""The `backup` scenario: how much throughput a backup costs under a saturating load. Only Torc is measured.

Measurement windows with and without a backup alternate, and each ratio compares one such pair. Before each backup, the
previous one is removed and all keys are rewritten, so that all data must be uploaded. The destination is a directory on
the nodes' own disk, which adds load that a remote destination would not. A window in which the backup ended early is
discarded. The continuous archive, which uploads every new log record, is measured in the same way and has no target."""
import argparse
import re
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from comparison import loads, machine
from comparison.contenders import Contender, Torc
from comparison.contests import Settings, tell
from comparison.processes import Trouble, ask

KEYS = 2_000_000
WINDOW_S = 5
WARM_UP_S = 15
WINDOW_WARM_UP_S = 4  # a node needs a second to measure its command rate, and another to learn of a backup
LOADED_RATE = 1_000
POLL_S = 0.1
TIMEOUT_S = 600
COST_MAX = 0.10
CASES = {"set": (1, "everysec", "set"), "get": (1, "everysec", "get"), "always": (1, "always", "set"), "three": (3, "everysec", "mixed")}


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--backup", nargs="+", choices=CASES, default=list(CASES), metavar="CASE", help=f"backup: {', '.join(CASES)} (default all)")


def measure(settings: Settings, names: list[str]) -> list[dict[str, Any]]:
    cases = (CASES[name] for name in names)
    return [measure_case(nodes, durability, loads.Load(command, 16, "torc-bench", KEYS), settings) for nodes, durability, command in cases]


def measure_case(nodes: int, durability: str, load: loads.Load, settings: Settings) -> dict[str, Any]:
    name = f"{nodes} x {durability}, {load.name}"
    cluster = Torc(name, settings.base_port, settings.torc, (f"--durability={durability}",), nodes)
    try:
        destination = cluster.path("backups")
        for process in cluster.processes:
            process.arguments.append(f"--backup-place={destination}")
        machine.wait_until_quiet(settings.wait_s)
        cluster.start()
        loads.fill_with_torc_bench(load, cluster, settings.torc)
        backup_pair(cluster, load, settings)  # warms up the backup code too
        rate(cluster, load, settings, WARM_UP_S)
        tell(f"backup: {name}")
        pairs = [backup_pair(cluster, load, settings) for _ in range(settings.rounds)]
        archived = [archive_pair(cluster, load, settings) for _ in range(settings.rounds)]
        return {"name": name, "backup": [pair for pair in pairs if pair], "archive": archived}
    finally:
        cluster.end()


def backup_pair(cluster: Contender, load: loads.Load, settings: Settings) -> tuple[float, float] | None:
    """Returns the rates without and with a backup, or None if the backup ended before the window did."""
    loads.fill_with_torc_bench(load, cluster, settings.torc)
    without = rate(cluster, load, settings)
    taken = []

    def take() -> None:
        taken.append(command(cluster, "TAKE").split()[1].decode())

    during = rate(cluster, load, settings, once_loaded=take)
    was_still_running = field(cluster, "under_way") != b""
    wait(lambda: field(cluster, "under_way") == b"", "a backup")
    if field(cluster, "last_complete").decode() != taken[0]:
        raise Trouble(f"{cluster.name}: backup {taken[0]} is not complete: {field(cluster, 'problem').decode()}")
    command(cluster, f"REMOVE {taken[0]}")
    return (without, during) if was_still_running else None


def archive_pair(cluster: Contender, load: loads.Load, settings: Settings) -> tuple[float, float]:
    without = rate(cluster, load, settings, 2 * WINDOW_S)
    command(cluster, "ARCHIVE ON")
    wait(lambda: all(field(cluster, "archived_until_ms", node) != b"0" for node in range(len(cluster.ports))), "the archive's base")
    during = rate(cluster, load, settings, 2 * WINDOW_S)
    command(cluster, "ARCHIVE OFF")
    command(cluster, "KEEP 1s")
    wait(lambda: command(cluster, "MOMENTS").startswith(b"*0"), "removing the archive")
    command(cluster, "KEEP FOREVER")
    return without, during


def rate(
        cluster: Contender, load: loads.Load, settings: Settings, seconds: int = WINDOW_S, once_loaded: Callable[[], None] | None = None
) -> float:
    """Measures the rate. `once_loaded` is called during the warm-up, as soon as the first node reports the load."""
    with ThreadPoolExecutor(1) as pool:
        wait(lambda: not is_loaded(cluster), "the end of the load")
        running = pool.submit(loads.torc_bench, load, cluster, 0, settings.torc, ["--seconds", str(seconds)], WINDOW_WARM_UP_S)
        if once_loaded:
            wait(lambda: running.done() or is_loaded(cluster), "the load")
            once_loaded()
        return float(running.result().rate)


def is_loaded(cluster: Contender) -> bool:
    found = re.search(rb"instantaneous_ops_per_sec:(\d+)", ask(cluster.ports[0], "INFO stats"))
    return found is not None and int(found[1]) > LOADED_RATE


def command(cluster: Contender, words: str, node: int = 0) -> bytes:
    reply: bytes = ask(cluster.ports[node], f"TORC.BACKUP {words}")
    if reply[:1] in (b"", b"-"):
        raise Trouble(f"{cluster.name}: TORC.BACKUP {words}: {reply.decode()}")
    return reply


def field(cluster: Contender, name: str, node: int = 0) -> bytes:
    lines = command(cluster, "STATUS", node).split(b"\r\n")
    at = lines.index(name.encode()) + 1
    return lines[at][1:] if lines[at].startswith(b":") else lines[at + 1]


def wait(is_done: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not is_done():
        if time.monotonic() > deadline:
            raise Trouble(f"{what} took longer than {TIMEOUT_S} s")
        time.sleep(POLL_S)


def cost(pairs: list[tuple[float, float]]) -> float:
    return 1 - statistics.median(during / without for without, during in pairs)


def print_figures(cases: list[dict[str, Any]]) -> None:
    print(f"\nbackup: loss of throughput, {KEYS:,} keys; target for a backup: at most {COST_MAX:.0%}")
    print(f"  {'':32} {'without, /s':>12} {'a backup':>9} {'pairs':>6} {'archive':>8}")
    for case in cases:
        pairs = case["backup"]
        without = statistics.median(pair[0] for pair in pairs + case["archive"])
        figure = f"{cost(pairs):.1%}" if pairs else "-"
        verdict = "NOT MEASURED: each backup ended early" if not pairs else "met" if cost(pairs) <= COST_MAX else "MISSED"
        print(f"  {case['name']:32} {without:12,.0f} {figure:>9} {len(pairs):6} {cost(case['archive']):8.1%}  {verdict}")
