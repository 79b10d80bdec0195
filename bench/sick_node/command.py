"""Clients of three nodes push to the same lists, while the third node is dead, 200 ms away, hung or frozen.

After the first two seconds of a fault, the clients of the other two must reach 80% of their rate beside the dead node,
wait at most half a second, and get no error. Each fault gets a new cluster.
"""
import argparse
import os
import random
import signal
import sys
import threading
import time
from contextlib import ExitStack, closing
from dataclasses import dataclass

from comparison import contenders
from comparison.client import Client, Error
from comparison.processes import Trouble
from sick_node.faults import FAULTS, Cluster

LISTS = 6
CLIENTS_PER_NODE = 3
WARM_UP_S = 5
GRACE_S = 2
RATE_SHARE_MIN = 0.8
WAIT_S_MAX = 0.5
# The mean pause between a client's calls. Without it, the rate would measure the CPU that a dead node leaves free.
PAUSE_S = 0.01


@dataclass
class Call:
    start: float
    end: float = float("inf")
    has_failed: bool = False


@dataclass(frozen=True)
class Figures:
    per_second: float
    longest_s: float
    errors: int

    @staticmethod
    def of(calls: list[Call], start: float, end: float) -> "Figures":
        """Calls that overlap the period count with their whole wait, even if they are still unanswered."""
        within = [call for call in calls if call.end > start and call.start < end]
        return Figures(sum(call.end <= end for call in within) / (end - start),
                       max((min(call.end, end) - call.start for call in within), default=0),
                       sum(call.has_failed for call in within))

    def __str__(self) -> str:
        return f"{self.per_second:.0f} | {self.longest_s * 1e3:.0f} ms | {self.errors}"


def push(port: int, calls: list[Call], stop: threading.Event) -> None:
    with closing(Client(port)) as client:
        while not stop.wait(random.expovariate(1 / PAUSE_S)):
            calls.append(call := Call(time.monotonic()))
            try:
                reply, = client.pipeline([[b"LPUSH", b"list:%d" % random.randrange(LISTS), b"x"]])
            except OSError:
                call.end, call.has_failed = time.monotonic(), True
                return
            call.end, call.has_failed = time.monotonic(), isinstance(reply, Error)


def measure(fault: str, options: argparse.Namespace) -> Figures:
    """Prints a row of the table, and returns the figures of the healthy nodes' clients after the grace period."""
    others: list[Call] = []
    own: list[Call] = []
    stop = threading.Event()
    with ExitStack() as stack:
        cluster = Cluster(stack, options.base_port, options.torc)
        stack.callback(stop.set)
        for port in cluster.nodes.ports * CLIENTS_PER_NODE:
            calls = own if port == cluster.nodes.ports[-1] else others
            threading.Thread(target=push, args=(port, calls, stop), daemon=True).start()
        time.sleep(WARM_UP_S)
        onset = time.monotonic()
        cluster.inject(fault)
        time.sleep(GRACE_S + options.seconds)
        end = time.monotonic()
        figures, early = Figures.of(others, onset + GRACE_S, end), Figures.of(others, onset, onset + GRACE_S)
        own_wait = "" if fault in ("dead", "frozen") else f"{Figures.of(own, onset, end).longest_s * 1e3:.0f} ms"
        print(f"| {fault} | {figures} | {early.longest_s * 1e3:.0f} ms | {early.errors} | {own_wait} |", flush=True)
    return figures


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/sick-node", description=__doc__)
    parser.add_argument("--torc", default=contenders.TORC, type=contenders.find_torc,
                        help="torc.dll, its directory, a built checkout or an executable (default: this tree's build)")
    parser.add_argument("--seconds", type=int, default=10, help="how long to measure a fault (default %(default)s)")
    parser.add_argument("--base-port", type=int, default=18950, help="twelve ports from here on (default %(default)s)")
    options = parser.parse_args()
    if options.seconds < 1:
        parser.error("--seconds must be at least 1")
    if not os.path.isfile(options.torc):
        parser.error(f"{options.torc} is missing: dotnet build -c Release src/Torc.Server")
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("bench/sick-node was told to stop"))
    print("| Third node | Pushes per second | Longest wait | Errors | Longest wait in the first 2 s | Errors in them "
          "| Longest wait of its own clients |\n| --- |" + " ---: |" * 6)
    try:
        results = {fault: measure(fault, options) for fault in FAULTS}
    except (Trouble, OSError) as trouble:
        sys.exit(f"bench/sick-node: {trouble}")
    missed = [fault for fault, figures in results.items() if figures.errors or figures.longest_s > WAIT_S_MAX
              or figures.per_second < RATE_SHARE_MIN * results["dead"].per_second]
    if missed:
        sys.exit(f"bench/sick-node: the limits were missed beside a node that is {', '.join(missed)}")
