"""Loads gigabytes of incompressible data quickly, and checks every reply."""
import functools
import random
import socket
from collections import deque
from collections.abc import Iterable

from comparison.processes import Trouble
from comparison.units import READ_BYTES, connect

BATCH_BYTES = 256 << 10
BATCHES_IN_FLIGHT = 4
REPLY_TIMEOUT_S = 300
OFFSETS = 67_108_859  # a prime, so that this many consecutive numbers have different values
OFFSET_STEP = 41_475_559  # the golden section of OFFSETS, which keeps the values of neighbors far apart
VALUE_BYTES_MAX = 1 << 20

Batch = tuple[bytes, bytes]
"""Encoded commands, and the exact replies to them."""


@functools.cache
def random_bytes() -> bytes:
    return random.Random(0).randbytes(OFFSETS + VALUE_BYTES_MAX)


def value(number: int, length: int) -> bytes:
    """A slice of one random buffer, which is far larger than the blocks that a database compresses."""
    offset = number * OFFSET_STEP % OFFSETS
    return random_bytes()[offset:offset + length]


def split(count: int, element_bytes: int) -> list[range]:
    """Divides the numbers below `count` into batches."""
    step = max(1, BATCH_BYTES // element_bytes)
    return [range(first, min(first + step, count)) for first in range(0, count, step)]


def pipe(port: int, batches: Iterable[Batch]) -> None:
    due: deque[bytes] = deque()
    with connect(port) as link:
        link.settimeout(REPLY_TIMEOUT_S)
        for request, reply in batches:
            link.sendall(request)
            due.append(reply)
            if len(due) == BATCHES_IN_FLIGHT:
                expect(link, due.popleft())
        for reply in due:
            expect(link, reply)


def expect(link: socket.socket, reply: bytes) -> None:
    """Compares each part as it arrives, because the rest of a wrong reply may never come."""
    position = 0
    while position < len(reply):
        part = link.recv(min(len(reply) - position, READ_BYTES))
        if not part:
            raise Trouble("the server closed the connection during the loading")
        if not reply.startswith(part, position):
            same = next(index for index, byte in enumerate(part) if byte != reply[position + index])
            link.settimeout(0)
            try:
                part += link.recv(200)
            except BlockingIOError:
                pass
            raise Trouble(f"the loading expected {reply[position + same:][:40]!r}, but received {part[same:][:200]!r}")
        position += len(part)
