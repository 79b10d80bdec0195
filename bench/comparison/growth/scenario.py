"""Builds every value at three sizes on three Torc nodes and on one Redis, and times each case with a single client.

The calls of a case alternate between the servers and the sizes, so a change in the machine's speed affects them all.
"""
import argparse
import itertools
import random
import statistics
import time
from contextlib import ExitStack
from dataclasses import asdict, dataclass, field
from typing import Any

from comparison import bulk, machine
from comparison.client import Client, Command, Error
from comparison.contenders import Contender, Redis, Torc
from comparison.contests import Settings, tell
from comparison.growth import catalog, results
from comparison.growth.catalog import VALUES, Case, Value
from comparison.growth.results import SIZE_FACTOR, Latencies, Row
from comparison.paged.catalog import LOADS as PAGED_LOADS
from comparison.processes import Trouble

OPTIONS = ("elements", "placement")
IN_MEMORY, ON_DISK = PLACEMENTS = ("memory", "disk")
ELEMENTS_MIN = 100_000  # the cases assume that the smallest value has 1,000 elements
NODES = 3
SMALL_MEMORY_MB = 250
BALLAST_BYTES = 2 * SMALL_MEMORY_MB * 10**6
CALLS_MIN, CALLS_MAX = 3, 200
BATCHES_PER_PIPELINE = 10
PEER_PORT_OFFSET = 20
MISSING_COMMAND = "ERR unknown command"


def add_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group(
        "options of the growth scenario",
        f"--load accepts: {', '.join(VALUES)}.\n--seconds is the time for one case, and --setting applies.")
    group.add_argument("--elements", type=int, default=200_000, metavar="N",
                       help=f"the largest of the three sizes, at least {ELEMENTS_MIN} (default %(default)s)")
    group.add_argument("--placement", choices=PLACEMENTS,
                       help=f"keep the values only in memory, or only on disk: with maxmemory {SMALL_MEMORY_MB}mb, "
                            "beside twice as much other data")


@dataclass
class Subject:
    """One value, at one size on one server."""

    client: Client
    value: Value
    size: int
    error: str = ""
    calls: int = 0
    choices: random.Random = field(default_factory=lambda: random.Random(1))

    def build(self, commands: list[Command]) -> None:
        """Redis builds a value without its feed or index if it lacks that feature."""
        for reply in [] if self.error else self.client.pipeline(commands):
            if (error := first_error(reply)) and not error.startswith(MISSING_COMMAND):
                self.error = self.error or f"while building: {error}"

    def call(self, case: Case, count: int) -> float | str:
        """Returns the milliseconds that the measured steps took, or an error."""
        self.calls += 1
        names = self.value.names(self.size) | catalog.numbered("r", self.choices.randint(1, self.size))
        names |= {"c": str(count), "u": str(self.size + self.calls)}
        dump = self.send([b"DUMP", names["k"].encode()]) if catalog.DUMP in case.line else b""
        error, seconds = self.error or first_error(dump), 0.0
        for command, is_measured in case.steps(names, dump) if not error else ():
            began = time.perf_counter()
            reply = self.send(command)
            seconds += time.perf_counter() - began if is_measured else 0
            error = error or first_error(reply)
        return error or seconds * 1000

    def send(self, command: Command) -> Any:
        return self.client.pipeline([command])[0]


def first_error(reply: Any) -> str:
    if isinstance(reply, list):
        return next(filter(None, map(first_error, reply)), "")
    return reply.message if isinstance(reply, Error) else ""


def measure(options: argparse.Namespace, settings: Settings, quiet: bool) -> dict[str, Any]:
    if options.elements < ELEMENTS_MIN:
        raise Trouble(f"--elements is {options.elements}, but must be at least {ELEMENTS_MIN}")
    sizes = [options.elements // SIZE_FACTOR**power for power in (2, 1, 0)]
    figures: dict[str, Any] = {"sizes": sizes, "cliffs": []}
    for placement in [options.placement] if options.placement else PLACEMENTS:
        rows = measure_placement(placement, sizes, options, settings)
        if not quiet:
            results.print_rows("In memory" if placement == IN_MEMORY else "On disk", sizes, rows)
        figures[placement] = [asdict(row) for row in rows]
        figures["cliffs"] += [f"{placement}, {row.value}: {row.case}" for row in rows if row.is_cliff()]
    return figures


def measure_placement(placement: str, sizes: list[int], options: argparse.Namespace, settings: Settings) -> list[Row]:
    torc_options = [f"--{setting}" for setting in options.setting]
    if placement == ON_DISK:
        torc_options.append(f"--maxmemory={SMALL_MEMORY_MB}mb")
    servers: list[Contender] = [
        Torc("torc", settings.base_port, settings.torc, ["--cluster-port=off", *torc_options], NODES),
        Redis("redis", settings.base_port + PEER_PORT_OFFSET, executable=options.redis_server)]
    rows: list[Row] = []
    with ExitStack() as stack:
        for server in servers:
            stack.callback(server.end)
        clients = [connect(stack, server) for server in servers]
        built = [build(VALUES[name], sizes, clients) for name in dict.fromkeys(options.load or VALUES)]
        if placement == ON_DISK:
            bulk.pipe(servers[0].ports[0], PAGED_LOADS["hashes"].data(BALLAST_BYTES, 1).batches())
        for sides in built:
            value = sides[0][0].value
            if time.monotonic() > settings.deadline:
                raise Trouble(f"the time is up (--minutes) before {value.name}")
            machine.wait_until_quiet(settings.wait_s)
            began = time.monotonic()
            for case in value.cases:
                torc, redis = time_case(case, sides, settings.seconds)
                rows.append(Row(value.name, case.line, case.is_linear, torc, redis, case.is_exception))
            tell(f"{placement}: {value.name} is measured after {time.monotonic() - began:.0f} s")
    return rows


def connect(stack: ExitStack, server: Contender) -> Client:
    server.start()
    client = Client(server.ports[0])
    client.link.settimeout(bulk.REPLY_TIMEOUT_S)
    stack.callback(client.close)
    return client


def build(value: Value, sizes: list[int], clients: list[Client]) -> list[list[Subject]]:
    began = time.monotonic()
    sides = [[Subject(client, value, size) for size in sizes] for client in clients]
    for size, subjects in zip(sizes, zip(*sides)):
        batches = value.batches(size)
        while commands := [command for batch in itertools.islice(batches, BATCHES_PER_PIPELINE) for command in batch]:
            for subject in subjects:
                subject.build(commands)
    tell(f"{value.name} is built after {time.monotonic() - began:.0f} s")
    return sides


def time_case(case: Case, sides: list[list[Subject]], seconds: float) -> list[Latencies]:
    """Each side is a server, which drops out of the case at its first error."""
    samples: list[list[list[float]]] = [[[] for _ in side] for side in sides]
    errors = [""] * len(sides)
    end = time.monotonic() + seconds
    for count in range(1, CALLS_MAX + 1):
        if count > CALLS_MIN and time.monotonic() > end:
            break
        for number, side in enumerate(sides):
            for subject, found in zip(side, samples[number]):
                outcome = errors[number] or subject.call(case, count)
                if isinstance(outcome, str):
                    errors[number] = outcome
                else:
                    found.append(outcome)
    return [Latencies([] if error else [statistics.median(each) for each in found], error)
            for found, error in zip(samples, errors)]
