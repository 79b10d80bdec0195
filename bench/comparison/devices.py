"""A time series load: 1,000 devices report values with two decimals. Each has a series in Torc, or a stream in Redis.

Pipelines are encoded in advance, and one string replacement fills in their timestamps, so that the client keeps up.
Rates are in samples per second."""
import itertools
import random
import socket
import time

from comparison.processes import Trouble
from comparison.units import command, connect, read_all

DEVICES = 1_000
CONNECTIONS = 10
TEMPLATES = 25  # for each connection
ROUND = b"~" * 10  # a placeholder for the leading digits of a timestamp
rounds = itertools.count(1_800_000_000)


def key(device: int) -> bytes:
    return b"device:%d" % device


def fill(ports: list[int], has_series: bool) -> None:
    with connect(ports[0]) as connection:
        for device in range(DEVICES if has_series else 0):
            connection.sendall(command(b"DEL", key(device)) + command(b"TS.CREATE", key(device), b"LABELS", b"kind", b"thermometer"))
            read_all(connection, len(b":0\r\n+OK\r\n"))


def pipelines(devices: range, samples: int, per_device: int, has_series: bool) -> list[tuple[bytes, int]]:
    """Returns pipelines of `samples` samples, in runs of `per_device`, each with the line count of its reply."""
    draw, turns = random.Random(devices.start), itertools.cycle(devices)
    encoded = []
    for _ in range(TEMPLATES):
        reports = [[(key(device), ROUND + b"%03d" % (first + step), b"%.2f" % (20 + draw.random())) for step in range(per_device)]
                   for first, device in zip(range(0, samples, per_device), turns)]
        if not has_series:
            entries = (command(b"XADD", name, at, b"value", value) for report in reports for name, at, value in report)
            encoded.append((b"".join(entries), 2 * samples))
        elif per_device == 1:
            encoded.append((b"".join(command(b"TS.ADD", *report[0]) for report in reports), samples))
        else:
            encoded.append((b"".join(command(b"TS.MADD", *itertools.chain(*report)) for report in reports), samples + len(reports)))
    return encoded


def run(ports: list[int], has_series: bool, pipeline: int, per_device: int, requests: int) -> tuple[int, float]:
    """Returns the number of samples sent, and the elapsed seconds."""
    connections = [connect(ports[number % len(ports)]) for number in range(CONNECTIONS)]
    templates = [pipelines(range(number, DEVICES, CONNECTIONS), pipeline, per_device, has_series) for number in range(CONNECTIONS)]
    count = max(requests // (CONNECTIONS * pipeline), 1)
    began = time.monotonic()
    for turn in range(count + 1):
        digits = b"%d" % next(rounds)
        for connection, own in zip(connections, templates):
            if turn > 0:
                read_lines(connection, own[0][1])
            if turn < count:
                connection.sendall(own[turn % TEMPLATES][0].replace(ROUND, digits))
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
