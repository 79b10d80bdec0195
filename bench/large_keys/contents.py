"""What the stream and the hash must hold.

Both start with `loaded` elements. Write number n then appends element `loaded + n` to both, and overwrites one loaded
field. No field is overwritten twice, so the number of acknowledged writes determines the contents, even if an attempt
that timed out takes effect late.
"""
import random
from collections.abc import Callable, Iterator
from typing import Any

from comparison import bulk
from comparison.client import Client, Command, Error
from comparison.processes import Trouble
from comparison.units import command

TAG = b"large"  # Both keys have the same replicas, so every step affects both.
STREAM = b"{%b}:stream" % TAG
HASH = b"{%b}:hash" % TAG
APPENDED_BYTES = 250
OVERWRITE_STEP = 2_654_435_761  # a prime above any number of fields, so that the steps visit each field once
READS_PER_PIPELINE = 32

Check = tuple[Command, list[Any]]
"""A read, and the replies that are correct."""


def entry_id(element: int) -> bytes:
    return b"%d-0" % (element + 1)


def field(element: int) -> bytes:
    return b"field:%d" % element


class Contents:
    def __init__(self, key_bytes: int, value_bytes: int) -> None:
        self.value_bytes = value_bytes
        self.loaded = -(-key_bytes // value_bytes)

    def value(self, element: int, variant: int) -> bytes:
        return bulk.value(3 * element + variant, self.value_bytes if element < self.loaded else APPENDED_BYTES)

    def entry_value(self, element: int) -> bytes:
        return self.value(element, 0)

    def field_value(self, element: int, is_overwritten: bool = False) -> bytes:
        return self.value(element, 2 if is_overwritten else 1)

    def overwritten_by(self, write: int) -> int:
        return write * OVERWRITE_STEP % self.loaded

    def write_that_overwrites(self, element: int) -> int:
        return element * pow(OVERWRITE_STEP, -1, self.loaded) % self.loaded

    def append(self, element: int) -> Command:
        return b"XADD", STREAM, entry_id(element), b"value", self.entry_value(element)

    def stream_batches(self) -> Iterator[bulk.Batch]:
        for part in bulk.split(self.loaded, self.value_bytes):
            yield (b"".join(command(*self.append(element)) for element in part),
                   b"".join(b"$%d\r\n%b\r\n" % (len(each), each) for each in map(entry_id, part)))

    def hash_batches(self) -> Iterator[bulk.Batch]:
        for part in bulk.split(self.loaded, self.value_bytes):
            pairs = (word for element in part for word in (field(element), self.field_value(element)))
            yield command(b"HSET", HASH, *pairs), b":%d\r\n" % len(part)

    def commands_of(self, write: int) -> tuple[Command, Command]:
        element = self.loaded + write
        pairs = [field(element), self.field_value(element)]
        if write < self.loaded:
            overwritten = self.overwritten_by(write)
            pairs += [field(overwritten), self.field_value(overwritten, is_overwritten=True)]
        return self.append(element), (b"HSET", HASH, *pairs)

    def writes_in(self, client: Client) -> tuple[int, int]:
        """How many writes the stream and the hash have, according to their lengths."""
        return client.call(f"XLEN {STREAM.decode()}") - self.loaded, client.call(f"HLEN {HASH.decode()}") - self.loaded

    def entry_check(self, element: int) -> Check:
        entry = entry_id(element)
        return (b"XRANGE", STREAM, entry, entry), [[[entry, [b"value", self.entry_value(element)]]]]

    def field_check(self, element: int, acknowledged: int) -> Check:
        """A write that was not yet acknowledged may have been applied."""
        correct = [self.field_value(element, is_overwritten=element < self.loaded)]
        if element < self.loaded and self.write_that_overwrites(element) >= acknowledged:
            correct.append(self.field_value(element))
        return (b"HGET", HASH, field(element)), correct

    def verify(self, client: Client, acknowledged: int, started: Callable[[], int], samples: int) -> int:
        """Checks the lengths, every acknowledged write and a sample of the rest. Returns the number of reads."""
        for key, writes in zip((STREAM, HASH), self.writes_in(client)):
            if not acknowledged <= writes <= started():
                raise Trouble(f"{key.decode()} has {self.loaded + writes:,} elements instead of "
                              f"{self.loaded + acknowledged:,} to {self.loaded + started():,}")
        sample = [0, self.loaded - 1, *random.sample(range(self.loaded), min(samples, self.loaded))]
        entries = [*sample, *range(self.loaded, self.loaded + acknowledged)]
        fields = [*entries, *map(self.overwritten_by, range(min(acknowledged, self.loaded)))]
        for first in range(0, len(entries), READS_PER_PIPELINE):
            check(client, [self.entry_check(element) for element in entries[first:first + READS_PER_PIPELINE]])
        for first in range(0, len(fields), READS_PER_PIPELINE):
            part = fields[first:first + READS_PER_PIPELINE]
            check(client, [self.field_check(element, acknowledged) for element in part])
        return len(entries) + len(fields)


def check(client: Client, checks: list[Check]) -> None:
    for (words, correct), reply in zip(checks, client.pipeline([words for words, _ in checks])):
        if reply not in correct:
            found = reply.message if isinstance(reply, Error) else f"{reply!r:.100} instead of {correct[0]!r:.100}"
            raise Trouble(f"{b' '.join(words).decode()} on port {client.port} returned {found}")
