"""The audits of bench/steady-soak must notice every key that is lost or comes back, and nothing else."""
import time
import unittest
from collections.abc import Sequence
from typing import Any

from comparison.client import Client, Command, Error
from comparison.steady.growth import DEFAULT_SEGMENT_BYTES
from steady_soak import audit, levels
from steady_soak.ledger import HISTORIES, Entry, Step

ENDING_WITHOUT_VALUE = (Step.DEL, Step.HDEL, Step.EXPIRE, Step.SET_SHORT_TTL)


class FakeNode(Client):
    def __init__(self, values: dict[bytes, bytes]) -> None:
        self.values = values

    def pipeline(self, commands: Sequence[Command]) -> list[Any]:
        listings = {b"SCAN": [b"0", list(self.values)], b"KEYS": list(self.values)}
        return [listings.get(words[0], self.values.get(words[-1])) for words in commands]


def written(history: tuple[Step, ...], last_reply: object = 1) -> Entry:
    """An entry whose steps took place an hour ago."""
    entry = Entry(b"key", history)
    then = time.time() - 3600
    for number in range(1, len(history) + 1):
        entry.record(entry.next_write(then)[1], last_reply if number == len(history) else 1, then)
    return entry


def faults(entry: Entry, value: bytes | None) -> list[str]:
    node = FakeNode({entry.name: value} if value else {})
    found = [*audit.by_reading(node, [entry]), *audit.by_listing(node, [entry]), *audit.by_scanning(node, [entry], {})]
    return [fault.partition(":")[0] for fault in found]


class AuditTests(unittest.TestCase):
    def test_each_history_allows_only_its_final_state(self) -> None:
        for history in HISTORIES:
            with self.subTest(history):
                entry = written(history)
                audits = 1 if entry.is_field else 3
                if history[-1] in ENDING_WITHOUT_VALUE:
                    self.assertEqual(faults(entry, None), [])
                    self.assertEqual(faults(entry, b"key-0"), ["CAME BACK"] * audits)
                else:
                    last_value = b"key-%d" % (0 if history[-1] is Step.PERSIST else len(history) - 1)
                    self.assertEqual(faults(entry, last_value), [])
                    self.assertEqual(faults(entry, None), ["LOST"] * audits)

    def test_an_overwritten_value_is_noticed(self) -> None:
        self.assertEqual(faults(written((Step.SET, Step.SET)), b"key-0"), ["LOST"])

    def test_a_write_without_an_answer_allows_both_outcomes_but_no_expired_value(self) -> None:
        entry = written((Step.SET, Step.SET_SHORT_TTL), Error("TIMEOUT"))
        self.assertEqual([faults(entry, value) for value in (b"key-0", None, b"key-1")], [[], [], ["LOST"]])

    def test_a_scan_notices_an_expired_key_of_a_load(self) -> None:
        node = FakeNode({b"limit:000000000041": b"1", b"limit:000000000042": b"1"})
        fault, = audit.by_scanning(node, [], {b"limit:": 42})
        self.assertIn("limit:000000000041", fault)

    def test_growth_that_lasts_only_while_a_node_is_away_is_noticed(self) -> None:
        def nodes(share: float) -> list[dict[str, float] | None]:
            is_away = levels.OUTAGE[0] < share < levels.OUTAGE[1]
            node = {"memory": 2e8, "disk": 4e8 + is_away * 3e9 * (share - levels.OUTAGE[0])}
            return [node, {"disk": 4e8}, None if is_away else node]

        samples = [{"seconds": at, "items": 3000 * at, "nodes": nodes(at / 3600)} for at in range(5, 3600, 5)]
        found = levels.comparisons(samples, 3600, DEFAULT_SEGMENT_BYTES)
        self.assertEqual([line.partition(":")[0] for line, growth in found if growth.is_too_high],
                         ["disk of node 0, during the outage"])
