"""The checks of the paged scenario: a wrong reply must fail the load."""
import socket
import unittest
import zlib

from comparison import bulk
from comparison.paged import catalog, clients
from comparison.processes import Trouble


class ReplyTests(unittest.TestCase):
    def test_a_miss_or_an_error_fails_every_read(self) -> None:
        for name, load in catalog.LOADS.items():
            for reply in (b"$-1\r\n", b"*0\r\n", b":0\r\n", b"-LOADING try again\r\n"):
                with self.subTest(load=name, reply=reply), self.assertRaises(Trouble):
                    clients.is_answered(load.data(10**7, 1).read(1, 2), reply)

    def test_a_read_waits_for_the_whole_value_of_its_own_record(self) -> None:
        data = catalog.Hashes(10, 10)
        reply = catalog.VALUE % data.changed_value(1, 2)
        self.assertTrue(clients.is_answered(data.read(1, 2), reply))
        self.assertFalse(any(clients.is_answered(data.read(1, 2), reply[:length]) for length in range(len(reply))))
        with self.assertRaises(Trouble):
            clients.is_answered(data.read(2, 2), reply)

    def test_an_error_ends_the_loading_although_it_is_shorter_than_the_expected_replies(self) -> None:
        here, there = socket.socketpair()
        with here, there:
            there.sendall(b"+OK\r\n-OOM no memory\r\n")
            with self.assertRaisesRegex(Trouble, "OOM no memory"):
                bulk.expect(here, b"+OK\r\n" * 100)


class DataTests(unittest.TestCase):
    def test_records_are_incompressible(self) -> None:
        records = b"".join(map(catalog.value, range(4_000)))
        self.assertGreaterEqual(len(zlib.compress(records)), len(records))

    def test_scaling_keeps_the_number_of_keys(self) -> None:
        data = catalog.LOADS["hashes"].data(10**9, 10)
        self.assertEqual((data.keys, data.elements), (100, 400_000))
