"""The consumer of the feed scenario, which reads replies without parsing them."""
import unittest

from comparison.deployed.feed_consumer import ENTRY, is_complete
from comparison.units import command


def entry(position: bytes, time: bytes) -> bytes:
    return b"*2\r\n$3\r\n%s\r\n" % position + command(b"key", b"fed:1", b"time", time, b"txn", b"9-9", b"new", b"x")


REPLY = b"*1\r\n*2\r\n$1\r\ns\r\n*2\r\n" + entry(b"5-0", b"17") + entry(b"5-1", b"18")


class ConsumerTests(unittest.TestCase):
    def test_a_reply_is_complete_only_with_its_last_byte(self) -> None:
        for reply in (REPLY, b"*-1\r\n", b"-FEEDGAP behind\r\n"):
            self.assertEqual([end for end in range(len(reply) + 1) if is_complete(reply[:end])], [len(reply)])

    def test_each_entry_is_found_with_its_time(self) -> None:
        self.assertEqual(ENTRY.findall(REPLY), [(b"5-0", b"17"), (b"5-1", b"18")])
