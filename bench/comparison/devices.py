"""A thousand devices that report a number with two decimals: into a series each of Torc, and into a stream each of Redis.

Requests are made once, and get their times by one replacement, so that the client keeps up. Rates count samples.
"""
import itertools
import random
import socket
import time

from comparison.processes import Trouble
from comparison.units import command, connect, read_all

DEVICES = 1_000
CONNECTIONS = 10
SHAPES = 25  # of pipelines for one connection
ROUND = b"~" * 10  # stands for the first digits of a time
rounds = itertools.count(1_800_000_000)


def key(device: int) -> bytes:
    return b"device:%d" % device


def fill(ports: list[int], has_series: bool) -> None:
    with connect(ports[0]) as connection:
        for device in range(DEVICES if has_series else 0):
            connection.sendall(command(b"DEL", key(device)) + command(b"TS.CREATE", key(device), b"LABELS", b"kind", b"thermometer"))
            read_all(connection, len(b":0\r\n+OK\r\n"))


def pipelines(devices: range, samples: int, together: int, has_series: bool) -> list[tuple[bytes, int]]:
    """Each has so many samples, of which `together` are of one device; and the lines of its reply."""
    draw, turns = random.Random(devices.start), itertools.cycle(devices)
    made = []
    for _ in range(SHAPES):
        reports = [[(key(device), ROUND + b"%03d" % (first + place), b"%.2f" % (20 + draw.random())) for place in range(together)]
                   for first, device in zip(range(0, samples, together), turns)]
        if not has_series:
            entries = (command(b"XADD", name, at, b"value", value) for report in reports for name, at, value in report)
            made.append((b"".join(entries), 2 * samples))
        elif together == 1:
            made.append((b"".join(command(b"TS.ADD", *report[0]) for report in reports), samples))
        else:
            made.append((b"".join(command(b"TS.MADD", *itertools.chain(*report)) for report in reports), samples + len(reports)))
    return made


def run(ports: list[int], has_series: bool, pipeline: int, together: int, requests: int) -> tuple[int, float]:
    """Samples that were sent, and the seconds that took."""
    connections = [connect(ports[number % len(ports)]) for number in range(CONNECTIONS)]
    shapes = [pipelines(range(number, DEVICES, CONNECTIONS), pipeline, together, has_series) for number in range(CONNECTIONS)]
    count = max(requests // (CONNECTIONS * pipeline), 1)
    began = time.monotonic()
    for turn in range(count + 1):
        digits = b"%d" % next(rounds)
        for connection, own in zip(connections, shapes):
            if turn > 0:
                read_lines(connection, own[0][1])
            if turn < count:
                connection.sendall(own[turn % SHAPES][0].replace(ROUND, digits))
    seconds = time.monotonic() - began
    for connection in connections:
        connection.close()
    return count * CONNECTIONS * pipeline, seconds


def read_lines(connection: socket.socket, lines: int) -> None:
    while lines > 0:
        part = connection.recv(1 << 16)
        if not part or b" " in part:
            raise Trouble(f"a sample was refused: {part[:200]!r}")
        lines -= part.count(b"\n")
