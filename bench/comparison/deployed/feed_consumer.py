"""A consumer that follows a feed's stream, counts its entries, and measures how late they arrive.

It is a separate process, so that the load generator never delays it. It searches each reply for the fields that it
needs, because parsing the whole reply in Python would take much of the CPU that the nodes share with it.
"""
import multiprocessing
import re
import select
import time
from multiprocessing.connection import Connection

from comparison.applications.clients import receive
from comparison.processes import Trouble, end_with_parent
from comparison.units import TIMEOUT_S, command, connect

BATCH_ENTRIES = 2_000
BLOCK_MS = 50
ENTRY = re.compile(rb"\r\n(\d+-\d+)\r\n\*.*?\r\ntime\r\n\$\d+\r\n(\d+)\r\n", re.DOTALL)
ARRAY = re.compile(rb"\*(\d+)\r\n")


def is_complete(reply: bytes) -> bool:
    """For nested arrays of bulk strings, none of which contains a line break or an asterisk."""
    if not reply.endswith(b"\n"):
        return False
    lengths = ARRAY.findall(reply)
    strings = 1 + sum(map(int, lengths)) - len(lengths)
    return not lengths or reply.count(b"\n") == len(lengths) + 2 * strings


class Reader:
    def __init__(self, port: int, stream: str) -> None:
        self.link = connect(port)
        self.stream = stream.encode()
        self.position = b"0"

    def read(self) -> list[tuple[float, float]]:
        """Returns the arrival time in seconds and the delay in milliseconds of each new entry."""
        self.link.sendall(command(
            b"XREAD", b"COUNT", b"%d" % BATCH_ENTRIES, b"BLOCK", b"%d" % BLOCK_MS, b"STREAMS", self.stream,
            self.position))
        reply = receive(self.link)
        while select.select([self.link], [], [], 0)[0] or not is_complete(reply):
            reply += receive(self.link)
        now = time.time()
        if reply.startswith(b"-"):
            raise Trouble(f"XREAD failed: {reply!r}")
        if entries := ENTRY.findall(reply):
            self.position = entries[-1][0]
        return [(now, now * 1e3 - int(written_ms)) for _, written_ms in entries]

    def follow(self, parent: Connection) -> tuple[float, float]:
        """Reads until the parent has sent the number of writes, that many entries have come, and no more follow."""
        arrivals: list[tuple[float, float]] = []
        while not parent.poll():
            arrivals += self.read()
        writes = parent.recv()
        deadline = time.monotonic() + TIMEOUT_S
        while len(arrivals) < writes and time.monotonic() < deadline:
            arrivals += self.read()
        arrivals += self.read()
        if len(arrivals) != writes:
            raise Trouble(f"the feed has {len(arrivals)} entries for {writes} writes")
        return arrivals[-1][0], sorted(delay for _, delay in arrivals)[writes * 99 // 100]


def serve(port: int, stream: str, parent: Connection) -> None:
    end_with_parent()
    try:
        reader = Reader(port, stream)
        while parent.recv():
            parent.send(reader.follow(parent))
    except (Trouble, OSError) as trouble:
        parent.send(Trouble(f"the consumer: {trouble}"))
        while True:  # The parent must be able to send its count before it reads the failure.
            parent.recv()


class Consumer:
    """Reads only between `begin` and `finish`, because the cluster may be suspended at other times."""

    def __init__(self, port: int, stream: str) -> None:
        self.pipe, child = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(target=serve, args=(port, stream, child))
        self.process.start()
        child.close()

    def begin(self) -> None:
        self.pipe.send(True)

    def finish(self, writes: int) -> tuple[float, float]:
        """Returns the time at which the last entry arrived, and the p99 delay in milliseconds."""
        self.pipe.send(writes)
        answer: tuple[float, float] | Trouble = self.pipe.recv()
        if isinstance(answer, Trouble):
            raise answer
        return answer

    def close(self) -> None:
        self.process.kill()
        self.process.join()
        self.pipe.close()
