"""The verification of bench/large-keys must notice every kind of loss."""
import unittest
from collections.abc import Sequence
from typing import Any

from comparison.client import Client, Command
from comparison.processes import Trouble
from large_keys.contents import Contents, entry_id, field

LOADED = 50
WRITES = 10


class FakeNode(Client):
    def __init__(self, contents: Contents) -> None:
        self.port = 0
        self.entries = {entry_id(element): contents.entry_value(element) for element in range(LOADED)}
        self.fields = {field(element): contents.field_value(element) for element in range(LOADED)}
        for append, change in map(contents.commands_of, range(WRITES)):
            self.entries[append[2]] = append[4]
            self.fields.update(zip(change[2::2], change[3::2]))

    def pipeline(self, commands: Sequence[Command]) -> list[Any]:
        return [self.reply(words[0], words[-1]) for words in commands]

    def reply(self, name: bytes, last: bytes) -> Any:
        return {b"XLEN": len(self.entries), b"HLEN": len(self.fields), b"HGET": self.fields.get(last),
                b"XRANGE": [[last, [b"value", self.entries[last]]]] if last in self.entries else []}[name]


class VerificationTests(unittest.TestCase):
    def setUp(self) -> None:
        self.contents = Contents(LOADED * 100, 100)
        self.node = FakeNode(self.contents)

    def verify(self, acknowledged: int = WRITES, samples: int = 0) -> int:
        return self.contents.verify(self.node, acknowledged, lambda: WRITES, samples)

    def test_writes_that_were_not_acknowledged_may_be_present(self) -> None:
        self.assertEqual(self.verify(acknowledged=4, samples=LOADED), 2 * (2 + LOADED) + 3 * 4)

    def test_a_lost_append_fails(self) -> None:
        self.node.entries.popitem()
        self.assertRaisesRegex(Trouble, "stream has 59 elements", self.verify)

    def test_an_extra_field_fails(self) -> None:
        self.node.fields[b"extra"] = b""
        self.assertRaisesRegex(Trouble, "hash has 61 elements", self.verify)

    def test_a_lost_overwrite_fails(self) -> None:
        element = self.contents.overwritten_by(WRITES - 1)
        self.node.fields[field(element)] = self.contents.field_value(element)
        self.assertRaisesRegex(Trouble, "HGET", self.verify)

    def test_a_changed_entry_fails_if_it_is_sampled(self) -> None:
        self.node.entries[entry_id(7)] = self.contents.entry_value(8)
        self.assertRaisesRegex(Trouble, "XRANGE", self.verify, samples=LOADED)
