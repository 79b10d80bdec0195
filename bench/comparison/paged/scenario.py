"""Runs the loads. Each gets new servers, which are filled side by side to save time, and then take turns: first with
reads, then with writes.

A server that fails drops out of its load, and the figures that it had until then are reported. The files are in the
operating system's page cache, as far as the machine has memory.
"""
import argparse
import os
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import asdict, dataclass, field
from typing import Any

from comparison import bulk, machine
from comparison.applications.clients import Run
from comparison.contenders import Contender, Torc
from comparison.contests import Sample, Settings, tell
from comparison.paged import catalog, clients, kvrocks, results
from comparison.paged.catalog import LOADS, MAIN_LOADS, Data, Request
from comparison.paged.results import KVROCKS, MB, READS, TORC, WRITES, Figures, Restart
from comparison.processes import Trouble

ROUNDS = 3
WARM_UP_MAX_S = 3
WARM_UP_STEP_S = 1
SETTLE_MAX_S = {READS: 0, WRITES: 2}
LOADED_SETTLE_MAX_S = 5
BUSY_SAMPLE_S = 0.1
FINAL_CHECK_S = 0.2
PEER_PORT_OFFSET = 20


def add_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group(
        "options of the paged scenario",
        f"--load accepts: {', '.join(MAIN_LOADS)} (the default), and\n"
        f"{', '.join(name for name in LOADS if name not in MAIN_LOADS)}.\n"
        f"--setting applies. --warm-up defaults to {WARM_UP_MAX_S}, and --rounds to {ROUNDS} if only paged is named.")
    group.add_argument("--maxmemory-mb", type=int, default=400, metavar="N",
                       help="the memory of each server, in MiB (default %(default)s)")
    group.add_argument("--data-mb", type=int, default=1_000, metavar="N",
                       help=f"the data, in millions of bytes: records of {catalog.RECORD_BYTES} bytes, or samples of "
                            f"{catalog.Series.element_bytes} (default %(default)s)")
    group.add_argument("--scale", type=int, default=1, metavar="N",
                       help="make each collection N times as large; strings get N times as many keys")
    group.add_argument("--warm-files", action="store_true",
                       help="after the loading, wait for the whole of --quiet-wait if the machine is busy, and then "
                            "read the files into the operating system's cache")
    group.add_argument("--restart", action="store_true",
                       help="kill Torc after the writes, and measure the time and the memory of its restart")
    group.add_argument("--no-peer", action="store_true", help="measure only Torc")
    group.add_argument("--kvrocks", default=f"{kvrocks.DIRECTORY}/bin/kvrocks", metavar="PATH",
                       help=f"the Kvrocks {kvrocks.VERSION} executable (default: %(default)s)")


@dataclass
class Side:
    """One server under one load."""

    load: str
    server: Contender
    data: Data
    options: argparse.Namespace
    settings: Settings
    figures: Figures = field(default_factory=Figures)
    busy: float = 0
    cpu_s_before_loading: float = 0

    def attempt(self, step: Callable[..., None], *arguments: str) -> None:
        if self.figures.failure:
            return
        try:
            if time.monotonic() > self.settings.deadline:
                raise Trouble("the time is up (--minutes)")
            step(self, *arguments)
        except (Trouble, OSError) as trouble:
            process = self.server.processes[0]
            self.figures.failure = f"{self.server.name}: {trouble}"
            if process.is_running():
                self.note_peak()
            elif process.process:
                self.figures.failure += f"; it exited with {process.process.returncode}:\n{process.last_words()}"
            self.server.end()
            tell(f"{self.load}: {self.figures.failure}")

    def note_peak(self) -> None:
        self.figures.peak_bytes = max(self.figures.peak_bytes, self.server.processes[0].peak_bytes())

    def requests(self, operation: str) -> Iterator[Request]:
        return clients.random_requests(self.data, self.data.read if operation == READS else self.data.write)

    def run(self, operation: str, seconds: float) -> Run:
        return clients.run(self.server.ports[0], self.requests(operation), seconds)

    def settle(self, seconds_max: float) -> None:
        wait_s = min(seconds_max, self.settings.wait_s)
        self.busy = machine.wait_until_quiet(wait_s) if wait_s > 0 else machine.busy_share(BUSY_SAMPLE_S)

    def start(self) -> None:
        self.server.start()

    def fill(self) -> None:
        began = time.monotonic()
        self.cpu_s_before_loading = self.server.processor_seconds()
        bulk.pipe(self.server.ports[0], self.data.batches())
        self.figures.loading_s = time.monotonic() - began

    def finish_loading(self) -> None:
        self.settle(self.settings.wait_s if self.options.warm_files else LOADED_SETTLE_MAX_S)
        cpu_s = self.server.processor_seconds() - self.cpu_s_before_loading
        self.figures.loading_cpu_us = cpu_s * 1e6 / (self.data.keys * self.data.elements)
        if self.options.warm_files:
            machine.read_files(self.server.directory)
        self.note_peak()
        self.figures.loading_peak_bytes = self.figures.peak_bytes
        self.figures.loaded_disk_bytes = machine.disk_bytes(self.server.directory)
        tell(f"{self.load}: {self.server.name} loaded {self.data.keys * self.data.elements:,} elements in "
             f"{self.figures.loading_s:.1f} s, with a peak of {self.figures.peak_bytes / MB:.0f} MiB")
        is_synced = all(each == "durability=always" for each in self.options.setting if each.startswith("durability="))
        if isinstance(self.server, kvrocks.Kvrocks) and is_synced:
            self.server.restart_with_sync()

    def warm_up(self, operation: str) -> None:
        """Ends when the JIT compiler is idle, so Kvrocks gets one step, which fills its cache."""
        began = time.monotonic()
        while time.monotonic() - began < (WARM_UP_MAX_S if self.options.warm_up is None else self.options.warm_up):
            before = self.server.compiler_seconds(), self.server.processor_seconds()
            self.run(operation, WARM_UP_STEP_S)
            if self.server.is_warm_since(*before):
                break
        self.settle(SETTLE_MAX_S[operation])

    def take_sample(self, operation: str) -> None:
        """The CPU time includes the work that the server does just after the round, such as a checkpoint."""
        busy = self.busy
        before = self.server.processor_seconds()
        run = self.run(operation, self.settings.seconds)
        self.settle(SETTLE_MAX_S[operation])
        scale = 1e6 / run.operations
        sample = Sample(run.operations / run.seconds, run.p50_ms, run.p99_ms,
                        (self.server.processor_seconds() - before) * scale, run.client_seconds * scale, 0, busy)
        self.figures.samples[operation].append(sample)
        tell(f"{self.load}: {self.server.name} {operation} {sample.rate:,.0f}/s "
             f"[{sample.cpu_us:.1f} µs, p99 {sample.p99_ms:.1f} ms]")

    def finish(self) -> None:
        self.run(READS, FINAL_CHECK_S)
        self.note_peak()
        self.figures.disk_bytes = machine.disk_bytes(self.server.directory)

    def restart(self) -> None:
        process = self.server.processes[0]
        process.end()
        began = time.monotonic()
        self.server.start()
        first_reply_s = time.monotonic() - began
        clients.run(process.port, self.requests(READS), seconds=0, clients=1)
        first_element_s = time.monotonic() - began
        self.run(READS, self.settings.seconds)
        self.figures.restart = Restart(first_reply_s, first_element_s, process.peak_bytes())


def measure(options: argparse.Namespace, settings: Settings, quiet: bool) -> dict[str, Any]:
    setup = (f"{options.data_mb * options.scale:,} MB of data, maxmemory {options.maxmemory_mb}mb, "
             f"{clients.CLIENTS} clients, medians of {settings.rounds} rounds of {settings.seconds:g} s")
    setup = ", ".join([setup, *options.setting])
    if not options.no_peer:
        setup += f"; pairs are Torc / Kvrocks {kvrocks.version(os.path.expanduser(options.kvrocks))}"
    found = {load: measure_load(load, options, settings) for load in dict.fromkeys(options.load or MAIN_LOADS)}
    if not quiet:
        results.print_tables(found, setup, options.maxmemory_mb * MB)
    return {"setup": setup, "loads": {
        load: {"failure": "; ".join(figures.failure for figures in servers.values() if figures.failure),
               **{name: asdict(figures) for name, figures in servers.items()}}
        for load, servers in found.items()}}


def measure_load(load: str, options: argparse.Namespace, settings: Settings) -> dict[str, Figures]:
    torc_options = [f"--maxmemory={options.maxmemory_mb}mb", *(f"--{setting}" for setting in options.setting)]
    servers: list[Contender] = [Torc(TORC, settings.base_port, settings.torc, torc_options)]
    if not options.no_peer and LOADS[load].kind not in kvrocks.MISSING_TYPES:
        port = settings.base_port + PEER_PORT_OFFSET
        servers.append(kvrocks.Kvrocks(KVROCKS, port, os.path.expanduser(options.kvrocks), options.maxmemory_mb))
    with ThreadPoolExecutor() as threads, ExitStack() as stack:
        for server in servers:
            stack.callback(server.end)
        sides = [Side(load, server, LOADS[load].data(options.data_mb * 10**6, options.scale), options, settings)
                 for server in servers]
        for side in sides:
            side.attempt(Side.start)
        list(threads.map(Side.attempt, sides, [Side.fill] * len(sides)))
        for side in sides:
            side.attempt(Side.finish_loading)
        for operation in (READS, WRITES):
            for step in (Side.warm_up, *[Side.take_sample] * settings.rounds):
                for side, previous in zip(sides, sides[-1:] + sides):
                    side.busy = previous.busy
                    side.attempt(step, operation)
        for side in sides:
            side.attempt(Side.finish)
        if options.restart:
            sides[0].attempt(Side.restart)
    return {side.server.name: side.figures for side in sides}
