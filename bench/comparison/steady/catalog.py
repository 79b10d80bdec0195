"""The loads. Each formats a whole pipeline at a time, so that the client needs almost no CPU time per command.

A load's rate counts the items that come and go: keys, jobs, elements or samples.
"""
import os
import time
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass

from comparison.client import Client
from comparison.units import command

NUMBER = b"~" * 12
FILL_BATCH = 100


@dataclass(frozen=True)
class Batch:
    request: bytes
    replies: int
    items: int


def template(*words: bytes) -> bytes:
    """Encodes a command in which each NUMBER is a format specifier of the same width."""
    return command(*words).replace(NUMBER, b"%012d")


def repeated(encoded: bytes, numbers: range) -> bytes:
    return encoded * len(numbers) % tuple(numbers)


def random_text(size: int) -> bytes:
    return os.urandom(size // 2).hex().encode()


def chunks(count: int) -> Iterator[range]:
    return (range(first, min(count, first + FILL_BATCH)) for first in range(0, count, FILL_BATCH))


class Load:
    name = ""
    default_rate = 0
    interval_s = 0.05
    """The time between two pipelines."""
    prefix = b""
    """If the load writes keys that expire, their names are this prefix and the item's number."""
    lifetime_s = 0.0
    data_bytes = 0
    """The size of the data that `fill` loads."""

    def __init__(self, rate_scale: float = 1, data_scale: float = 1) -> None:
        self.rate = self.default_rate * rate_scale
        self.data_scale = data_scale
        self.issued = 0

    def next_numbers(self, count: int) -> range:
        self.issued += count
        return range(self.issued - count, self.issued)

    def fill(self) -> Iterator[Batch]:
        """The writes that come before the measurement."""
        return iter(())

    def batch(self, items: int) -> Batch:
        raise NotImplementedError

    def live_keys(self, rate: float) -> float:
        """The number of keys that exist while the server completes this many items per second."""
        return rate * self.lifetime_s

    def check(self, client: Client, failed: int) -> list[str]:
        """Describes what is wrong with the data after the load, in which the writes of `failed` items may be lost."""
        return []


class Limiter(Load):
    name = "limiter"
    default_rate = 20_000
    interval_s = 0.02
    prefix = b"limit:"
    lifetime_s = 1
    SET = template(b"SET", prefix + NUMBER, b"1", b"PX", b"1000")

    def batch(self, items: int) -> Batch:
        return Batch(repeated(self.SET, self.next_numbers(items)), items, items)


class Sessions(Load):
    """A session is created, and then read and renewed twice before it expires."""

    name = "sessions"
    default_rate = 300
    prefix = b"session:"
    TTL_S = 10
    RENEWAL_S = 4
    RENEWALS = 2
    lifetime_s = RENEWALS * RENEWAL_S + TTL_S
    GET = template(b"GET", prefix + NUMBER)

    def __init__(self, rate_scale: float = 1, data_scale: float = 1) -> None:
        super().__init__(rate_scale, data_scale)
        self.value = random_text(200)
        self.waiting: list[deque[tuple[float, range]]] = [deque() for _ in range(self.RENEWALS)]
        self.deadlines: dict[int, float] | None = None
        """If set, receives the latest deadline of each session, in Unix seconds."""

    def batch(self, items: int) -> Batch:
        now = time.time()
        deadline = b"%d" % ((now + self.TTL_S) * 1000)
        created = self.next_numbers(items)
        parts = [repeated(template(b"SET", self.prefix + NUMBER, self.value, b"PXAT", deadline), created)]
        renew = template(b"PEXPIREAT", self.prefix + NUMBER, deadline)
        touched = [created]
        for renewal, queue in enumerate(self.waiting):
            while queue and queue[0][0] + self.RENEWAL_S <= now:
                touched_at, numbers = queue.popleft()
                if touched_at + self.TTL_S <= now:
                    continue  # The server was so slow that these sessions have expired.
                parts += [repeated(self.GET, numbers), repeated(renew, numbers)]
                touched.append(numbers)
                if renewal + 1 < self.RENEWALS:
                    self.waiting[renewal + 1].append((now, numbers))
        self.waiting[0].append((now, created))
        if self.deadlines is not None:
            for numbers in touched:
                self.deadlines.update(dict.fromkeys(numbers, int(deadline) / 1000))
        return Batch(b"".join(parts), 2 * sum(map(len, touched)) - items, items)


class Jobs(Load):
    """jobs.js sends the commands, through the real library."""

    name = "bullmq"
    default_rate = 20
    KEPT_JOBS = 100
    QUEUE_KEYS = 5

    def live_keys(self, rate: float) -> float:
        return self.KEPT_JOBS + self.QUEUE_KEYS


class Capped(Load):
    """A stream, a list, a sorted set and a hash of the same size. Each batch writes to the next of them."""

    name = "capped"
    default_rate = 400
    ELEMENT_BYTES = 4_000
    TOTAL_BYTES = 250_000_000
    SCATTER = 1_000_003  # a prime above any length, so that every field of the hash has its turn

    def __init__(self, rate_scale: float = 1, data_scale: float = 1) -> None:
        super().__init__(rate_scale, data_scale)
        self.writers = (self.to_stream, self.to_list, self.to_sorted_set, self.to_hash)
        self.length = max(FILL_BATCH, int(self.TOTAL_BYTES * data_scale) // self.ELEMENT_BYTES // len(self.writers))
        self.data_bytes = self.length * self.ELEMENT_BYTES * len(self.writers)
        self.padding = random_text(self.ELEMENT_BYTES - len(NUMBER))
        self.written = [self.length] * len(self.writers)
        self.turn = 0

    def element(self, number: int) -> bytes:
        return b"%012d" % number + self.padding

    def to_stream(self, numbers: range) -> list[bytes]:
        return [command(b"XADD", b"capped:stream", b"MAXLEN", b"%d" % self.length, b"*", b"v", self.element(number))
                for number in numbers]

    def to_list(self, numbers: range) -> list[bytes]:
        return [*(command(b"LPUSH", b"capped:list", self.element(number)) for number in numbers),
                command(b"LTRIM", b"capped:list", b"0", b"%d" % (self.length - 1))]

    def to_sorted_set(self, numbers: range) -> list[bytes]:
        return [*(command(b"ZADD", b"capped:window", b"%d" % number, self.element(number)) for number in numbers),
                command(b"ZREMRANGEBYSCORE", b"capped:window", b"-inf", b"(%d" % (numbers.stop - self.length))]

    def to_hash(self, numbers: range) -> list[bytes]:
        return [command(b"HSET", b"capped:hash", b"%d" % (number * self.SCATTER % self.length), self.element(number))
                for number in numbers]

    def fill(self) -> Iterator[Batch]:
        for numbers in chunks(self.length):
            for write in self.writers:
                commands = write(numbers)
                yield Batch(b"".join(commands), len(commands), len(numbers))

    def batch(self, items: int) -> Batch:
        self.turn = (self.turn + 1) % len(self.writers)
        self.written[self.turn] += items
        commands = self.writers[self.turn](range(self.written[self.turn] - items, self.written[self.turn]))
        return Batch(b"".join(commands), len(commands), items)

    def live_keys(self, rate: float) -> float:
        return len(self.writers)

    def check(self, client: Client, failed: int) -> list[str]:
        slack = {"XLEN capped:stream": 0, "LLEN capped:list": failed, "ZCARD capped:window": failed,
                 "HLEN capped:hash": 0}
        lengths = {line: client.call(line) for line in slack}
        return [f"{line} is {length} instead of {self.length}"
                for line, length in lengths.items() if abs(length - self.length) > slack[line]]


class Series(Load):
    name = "series"
    default_rate = 500
    SERIES = 20
    RETENTION_MS = 30_000

    def batch(self, items: int) -> Batch:
        add = template(b"TS.ADD", b"series:" + NUMBER, b"*", NUMBER, b"RETENTION", b"%d" % self.RETENTION_MS,
                       b"ON_DUPLICATE", b"LAST")
        numbers = self.next_numbers(items)
        return Batch(b"".join(add % (number % self.SERIES, number * number % 9973) for number in numbers), items, items)

    def live_keys(self, rate: float) -> float:
        return self.SERIES


class Ballast(Load):
    """Strings without a TTL that nobody reads, which make the data larger than memory."""

    VALUE_BYTES = 4_000
    TOTAL_BYTES = 300_000_000

    def __init__(self, data_scale: float) -> None:
        super().__init__(0, data_scale)
        self.keys = int(self.TOTAL_BYTES * data_scale) // self.VALUE_BYTES
        self.data_bytes = self.keys * self.VALUE_BYTES

    def fill(self) -> Iterator[Batch]:
        encoded = template(b"SET", b"ballast:" + NUMBER, random_text(self.VALUE_BYTES))
        return (Batch(repeated(encoded, numbers), len(numbers), len(numbers)) for numbers in chunks(self.keys))


LOADS: dict[str, type[Load]] = {load.name: load for load in (Limiter, Sessions, Jobs, Capped, Series)}
