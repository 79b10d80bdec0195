"""Starts and controls the delay proxy, and measures the round trip that it adds."""
import os
import statistics
import subprocess
import time
from contextlib import closing
from dataclasses import dataclass

from comparison import contenders, searches
from comparison.processes import Trouble, end_with_parent

PROJECT = "bench/Torc.DelayProxy"
PROGRAM = os.path.join(contenders.ROOT, PROJECT, "bin/Release/net10.0/Torc.DelayProxy.dll")
PINGS = 500
CORRECTION_SHARE_MAX = 0.25


@dataclass(frozen=True)
class Totals:
    reads: int = 0
    held_us: int = 0
    cpu_us: int = 0


class DelayProxy:
    """`routes` maps each port on which the proxy listens to the port to which it forwards, and `sites` to its site."""

    def __init__(self, routes: dict[int, int], round_trip_ms: float, sites: dict[int, str] | None = None) -> None:
        contenders.check_built(PROGRAM, PROJECT)
        self.round_trip_ms = round_trip_ms
        arguments = [f"{port}:{target}" + (f":{sites[port]}" if sites else "") for port, target in routes.items()]
        self.process = subprocess.Popen(
            ["dotnet", PROGRAM, *arguments],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, preexec_fn=end_with_parent)
        self.totals()
        # A real network does not wait for a CPU, so the proxy gets priority over the servers where that is allowed.
        try:
            os.sched_setscheduler(self.process.pid, os.SCHED_FIFO, os.sched_param(1))
            self.has_priority = True
        except PermissionError:
            self.has_priority = False

    def set_round_trip(self, milliseconds: float) -> None:
        self.round_trip_ms = milliseconds
        self.totals()

    def totals(self) -> Totals:
        return self.request(str(round(self.round_trip_ms * 1e3 / 2)))

    def request(self, line: str) -> Totals:
        """Sends a one-way delay in microseconds, or one of the commands in the proxy's usage text."""
        assert self.process.stdin and self.process.stdout
        try:
            print(line, file=self.process.stdin, flush=True)
            answer = self.process.stdout.readline()
        except BrokenPipeError:
            answer = ""
        if not answer:
            raise Trouble("the delay proxy exited with the error above")
        return Totals(*map(int, answer.split()))

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()


def calibrate(proxy: DelayProxy, direct_port: int, delayed_port: int) -> None:
    """Shortens the delay by the proxy's own latency, so that both together give the requested round trip.

    The correction is limited, because a busy moment during this measurement would affect the whole run.
    """
    wanted_ms = proxy.round_trip_ms
    excess_ms = added_round_trip_ms(direct_port, delayed_port) - wanted_ms
    proxy.set_round_trip(wanted_ms - min(max(0, excess_ms), CORRECTION_SHARE_MAX * wanted_ms))


def added_round_trip_ms(direct_port: int, delayed_port: int) -> float:
    """How much longer a PING takes through the proxy than without it."""
    return ping_ms(delayed_port) - ping_ms(direct_port)


def ping_ms(port: int) -> float:
    with closing(searches.Client(port)) as client:
        times = []
        for _ in range(PINGS):
            began = time.perf_counter()
            client.call("PING")
            times.append(time.perf_counter() - began)
    return statistics.median(times) * 1e3
