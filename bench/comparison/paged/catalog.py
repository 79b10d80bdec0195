"""How each type is filled, read and written.

Records are numbered across all keys, and a record's number determines its value. An overwrite keeps the first bytes of
the value, so a read can be checked without knowing which write came last.
"""
import functools
import itertools
from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass

from comparison import bulk
from comparison.bulk import Batch
from comparison.units import command

RECORD_BYTES = 250
KEPT_BYTES = 8
LARGE_KEYS = 100
STRINGS = "strings"

# The encoded arguments, from which a command is formatted in one step.
KEY = b"$12\r\nk:%010d\r\n"
FIELD = b"$12\r\nf:%010d\r\n"
VALUE_HEAD = b"$%d\r\n" % RECORD_BYTES
VALUE = VALUE_HEAD + b"%b\r\n"
TEXT = b"$%d\r\n%b\r\n"
SCORE = b"$9\r\n%d\r\n"
OK = b"+OK\r\n"

Request = tuple[bytes, bytes, int]
"""An encoded command, the start of the correct reply, and the least length of that reply."""


def head(name: bytes, arguments: int) -> bytes:
    return b"*%d\r\n$%d\r\n%b\r\n" % (1 + arguments, len(name), name)


def value(record: int) -> bytes:
    return bulk.value(record, RECORD_BYTES)


def score(number: int) -> int:
    """Has nine digits, and is unrelated to the order of the numbers."""
    return 100_000_000 + number * 556_230_589 % 900_000_000


def with_value(request: bytes, record: int, before: bytes = b"") -> Request:
    """A read whose reply ends with the record's value."""
    start = before + VALUE_HEAD
    return request, start + bulk.value(record, KEPT_BYTES), len(start) + RECORD_BYTES + 2


class Data(ABC):
    """The contents of one server: `keys` keys with `elements` elements each."""

    element_bytes = RECORD_BYTES

    def __init__(self, keys: int, elements: int) -> None:
        self.keys = keys
        self.elements = elements
        self.unused_numbers = itertools.count(keys * elements)

    def batches(self) -> Iterator[Batch]:
        parts = bulk.split(self.elements, self.element_bytes)
        batches = (self.fill(key, part) for key in range(self.keys) for part in parts)
        keys_per_batch = max(1, bulk.BATCH_BYTES // (self.elements * self.element_bytes))
        while group := list(itertools.islice(batches, keys_per_batch)):
            yield b"".join(request for request, _ in group), b"".join(reply for _, reply in group)

    def record(self, key: int, element: int) -> int:
        return key * self.elements + element

    def values(self, key: int, elements: range) -> Iterator[bytes]:
        return map(value, range(self.record(key, elements.start), self.record(key, elements.stop)))

    def new_value(self) -> bytes:
        return value(next(self.unused_numbers))

    def changed_value(self, key: int, element: int) -> bytes:
        return bulk.value(self.record(key, element), KEPT_BYTES) + self.new_value()[KEPT_BYTES:]

    @abstractmethod
    def fill(self, key: int, elements: range) -> Batch: ...

    @abstractmethod
    def read(self, key: int, element: int) -> Request: ...

    @abstractmethod
    def write(self, key: int, element: int) -> Request: ...


class Strings(Data):
    """GET, and SET of an existing key. Each element is a key of its own."""

    PAIR = KEY + VALUE
    GET = head(b"GET", 1) + KEY
    SET = head(b"SET", 2) + PAIR

    def fill(self, key: int, elements: range) -> Batch:
        pairs = zip(itertools.count(self.record(key, elements.start)), self.values(key, elements))
        return head(b"MSET", 2 * len(elements)) + b"".join([self.PAIR % pair for pair in pairs]), OK

    def read(self, key: int, element: int) -> Request:
        record = self.record(key, element)
        return with_value(self.GET % record, record)

    def write(self, key: int, element: int) -> Request:
        return self.SET % (self.record(key, element), self.changed_value(key, element)), OK, len(OK)


class Hashes(Data):
    """HGET, and HSET of an existing field."""

    PAIR = FIELD + VALUE
    HGET = head(b"HGET", 2) + KEY + FIELD
    HSET = head(b"HSET", 3) + KEY + PAIR

    def fill(self, key: int, elements: range) -> Batch:
        pairs = b"".join([self.PAIR % pair for pair in zip(elements, self.values(key, elements))])
        return head(b"HSET", 1 + 2 * len(elements)) + KEY % key + pairs, b":%d\r\n" % len(elements)

    def read(self, key: int, element: int) -> Request:
        return with_value(self.HGET % (key, element), self.record(key, element))

    def write(self, key: int, element: int) -> Request:
        return self.HSET % (key, element, self.changed_value(key, element)), b":0\r\n", 4


class Sets(Data):
    """SISMEMBER, and SADD of a new member."""

    SISMEMBER = head(b"SISMEMBER", 2) + KEY + VALUE
    SADD = head(b"SADD", 2) + KEY + VALUE

    def fill(self, key: int, elements: range) -> Batch:
        members = b"".join([VALUE % member for member in self.values(key, elements)])
        return head(b"SADD", 1 + len(elements)) + KEY % key + members, b":%d\r\n" % len(elements)

    def read(self, key: int, element: int) -> Request:
        return self.SISMEMBER % (key, value(self.record(key, element))), b":1\r\n", 4

    def write(self, key: int, element: int) -> Request:
        return self.SADD % (key, self.changed_value(key, element)), b":1\r\n", 4


class SortedSets(Data):
    """ZSCORE, and a ZADD that moves an existing member to a random rank."""

    PAIR = SCORE + VALUE
    ZSCORE = head(b"ZSCORE", 2) + KEY + VALUE
    ZADD = head(b"ZADD", 3) + KEY + PAIR

    def fill(self, key: int, elements: range) -> Batch:
        pairs = b"".join([self.PAIR % pair for pair in zip(map(score, elements), self.values(key, elements))])
        return head(b"ZADD", 1 + 2 * len(elements)) + KEY % key + pairs, b":%d\r\n" % len(elements)

    def read(self, key: int, element: int) -> Request:
        return self.ZSCORE % (key, value(self.record(key, element))), b"$", len(b"$5\r\n1e+08\r\n")

    def write(self, key: int, element: int) -> Request:
        return self.ZADD % (key, score(next(self.unused_numbers)), value(self.record(key, element))), b":0\r\n", 4


class Lists(Data):
    """LINDEX and LSET."""

    LINDEX = head(b"LINDEX", 2) + KEY + TEXT
    LSET = head(b"LSET", 3) + KEY + TEXT + VALUE

    def fill(self, key: int, elements: range) -> Batch:
        values = b"".join([VALUE % each for each in self.values(key, elements)])
        return head(b"RPUSH", 1 + len(elements)) + KEY % key + values, b":%d\r\n" % elements.stop

    def read(self, key: int, element: int) -> Request:
        index = b"%d" % element
        return with_value(self.LINDEX % (key, len(index), index), self.record(key, element))

    def write(self, key: int, element: int) -> Request:
        index = b"%d" % element
        return self.LSET % (key, len(index), index, self.changed_value(key, element)), OK, len(OK)


class Streams(Data):
    """XRANGE of one entry, and XADD."""

    FIRST_ID = 1_000_000_000_000
    ID = b"$15\r\n%d-0\r\n"
    NAME = b"$1\r\nf\r\n"
    XADD = head(b"XADD", 4) + KEY + ID + NAME + VALUE
    XADD_NOW = head(b"XADD", 4) + KEY + b"$1\r\n*\r\n" + NAME + VALUE
    XRANGE = head(b"XRANGE", 3) + KEY + ID + ID
    ENTRY = b"*1\r\n*2\r\n" + ID + b"*2\r\n" + NAME

    def fill(self, key: int, elements: range) -> Batch:
        ids = range(self.FIRST_ID + elements.start, self.FIRST_ID + elements.stop)
        entries = zip(itertools.repeat(key), ids, self.values(key, elements))
        return b"".join([self.XADD % entry for entry in entries]), self.ID * len(ids) % tuple(ids)

    def read(self, key: int, element: int) -> Request:
        entry = self.FIRST_ID + element
        return with_value(self.XRANGE % (key, entry, entry), self.record(key, element), self.ENTRY % entry)

    def write(self, key: int, element: int) -> Request:
        return self.XADD_NOW % (key, self.new_value()), b"$1", len(self.ID % self.FIRST_ID)


class Series(Data):
    """TS.RANGE of one sample, and TS.ADD of a new one.

    A sample cannot hold a record, so it counts as the 16 bytes of its timestamp and value. Both are irregular, which
    leaves little to compress. All series have the same samples, because encoding them takes longer than storing them.
    """

    element_bytes = 16
    WIRE_BYTES = 70
    GAP_BITS = 32
    TIMESTAMP = b"$18\r\n%d\r\n"
    SAMPLE = TIMESTAMP + b"$19\r\n0.%017d\r\n"
    RANGE = head(b"TS.RANGE", 3) + KEY + TIMESTAMP + TIMESTAMP
    ADD = head(b"TS.ADD", 3) + KEY + SAMPLE

    def __init__(self, keys: int, elements: int) -> None:
        super().__init__(keys, elements)
        self.unused_numbers = itertools.count(elements)
        self.encoded = functools.cache(self.encode)

    def sample(self, element: int) -> tuple[int, int]:
        noise = int.from_bytes(bulk.value(element, self.element_bytes), "little")
        return 10**17 + (element << self.GAP_BITS) + noise % (1 << self.GAP_BITS), (noise >> self.GAP_BITS) % 10**17

    def encode(self, elements: range) -> tuple[list[bytes], bytes]:
        samples = list(map(self.sample, elements))
        reply = b"*%d\r\n" % len(samples) + b"".join([b":%d\r\n" % timestamp for timestamp, _ in samples])
        return [head(b"TS.MADD", 3 * len(samples)), *(self.SAMPLE % sample for sample in samples)], reply

    def batches(self) -> Iterator[Batch]:
        for key in range(self.keys):
            yield command(b"TS.CREATE", b"k:%010d" % key), OK
            for part in bulk.split(self.elements, self.WIRE_BYTES):
                yield self.fill(key, part)
        self.encoded.cache_clear()

    def fill(self, key: int, elements: range) -> Batch:
        pieces, reply = self.encoded(elements)
        return (KEY % key).join(pieces), reply

    def read(self, key: int, element: int) -> Request:
        timestamp, _ = self.sample(element)
        start = b"*1\r\n*2\r\n:%d\r\n" % timestamp
        return self.RANGE % (key, timestamp, timestamp), start, len(start) + len(b"+0\r\n")

    def write(self, key: int, element: int) -> Request:
        timestamp, digits = self.sample(next(self.unused_numbers))
        reply = b":%d\r\n" % timestamp
        return self.ADD % (key, timestamp, digits), reply, len(reply)


@dataclass(frozen=True)
class Load:
    """Without `key_bytes`, the data is divided among LARGE_KEYS keys."""

    kind: type[Data]
    key_bytes: int = 0

    def data(self, total_bytes: int, scale: int) -> Data:
        key_bytes = self.key_bytes or total_bytes // LARGE_KEYS
        return self.kind(max(1, total_bytes // key_bytes), scale * (key_bytes // self.kind.element_bytes))


MAIN_LOADS = {
    STRINGS: Load(Strings), "hashes": Load(Hashes), "sets": Load(Sets), "sorted-sets": Load(SortedSets),
    "lists": Load(Lists), "streams": Load(Streams), "series": Load(Series)}
MID_SIZES = {"16kb": 16 << 10, "256kb": 256 << 10, "2mb": 2 << 20}
LARGE_LOADS = {"sorted-sets-75mb": Load(SortedSets, key_bytes=75 * 10**6)}
LOADS = MAIN_LOADS | LARGE_LOADS | {
    f"{name}-{size}": Load(MAIN_LOADS[name].kind, key_bytes)
    for name in ("hashes", "lists") for size, key_bytes in MID_SIZES.items()}
