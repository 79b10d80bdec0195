"""The delay proxy between two sockets of this process."""
import random
import select
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from comparison.deployed.network import DelayProxy
from comparison.units import TIMEOUT_S, connect


def read_all(link: socket.socket) -> bytes:
    with link.makefile("rb") as stream:
        return stream.read()


class ProxyTests(unittest.TestCase):
    def setUp(self) -> None:
        self.listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.listener.settimeout(TIMEOUT_S)
        with socket.create_server(("127.0.0.1", 0)) as unused:
            self.port = unused.getsockname()[1]
        self.proxy = DelayProxy({self.port: self.listener.getsockname()[1]}, round_trip_ms=1, sites={self.port: "east"})
        self.addCleanup(self.proxy.close)

    def connected_pair(self) -> tuple[socket.socket, socket.socket]:
        client = self.enterContext(connect(self.port))
        server = self.enterContext(self.listener.accept()[0])
        server.settimeout(TIMEOUT_S)
        return client, server

    def link_from(self, site: str, process: int) -> socket.socket:
        """Sends the start of a peer greeting, and returns the socket at which it will arrive."""
        self.proxy.request(f"place {process} {site}")
        client, server = self.connected_pair()
        client.sendall(b"TORCPEER" + bytes(6) + process.to_bytes(4, "little"))
        return server

    def test_a_link_within_a_site_is_neither_delayed_nor_cut(self) -> None:
        self.proxy.set_round_trip(4 * TIMEOUT_S * 1e3)
        self.proxy.request("cut east")
        self.assertEqual(self.link_from("east", 1).recv(1), b"T")

    def test_a_cut_holds_the_data_of_one_site_until_it_ends(self) -> None:
        self.proxy.request("cut west")
        held = self.link_from("west", 1)
        self.assertEqual(self.link_from("third", 2).recv(1), b"T")
        self.assertEqual(select.select([held], [], [], 0.2)[0], [])
        self.proxy.request("heal")
        self.assertEqual(held.recv(1), b"T")

    def test_a_round_trip_never_takes_less_than_the_current_delay(self) -> None:
        client, server = self.connected_pair()
        for milliseconds in (1, 40):
            self.proxy.set_round_trip(milliseconds)
            began = time.monotonic()
            client.sendall(b"?")
            server.sendall(server.recv(1))
            self.assertEqual(client.recv(1), b"?")
            self.assertGreaterEqual(time.monotonic() - began, milliseconds / 1e3)

    def test_a_receiver_that_does_not_read_holds_back_only_its_own_sender_and_loses_nothing(self) -> None:
        client, server = self.connected_pair()
        other_client, other_server = self.connected_pair()
        data = memoryview(random.Random(1).randbytes(64 << 20))
        sent = 0
        client.settimeout(0.2)
        with self.assertRaises(TimeoutError):
            while sent < len(data):
                sent += client.send(data[sent:])

        other_client.sendall(b"!")
        self.assertEqual(other_server.recv(1), b"!")

        client.settimeout(TIMEOUT_S)
        with ThreadPoolExecutor() as pool:
            received = pool.submit(read_all, server)
            client.sendall(data[sent:])
            client.shutdown(socket.SHUT_WR)
            self.assertTrue(received.result() == data)

    def test_a_reply_arrives_after_the_client_has_closed_its_sending_side(self) -> None:
        client, server = self.connected_pair()
        client.sendall(b"request")
        client.shutdown(socket.SHUT_WR)
        self.assertEqual(read_all(server), b"request")
        server.sendall(b"reply")
        server.close()
        self.assertEqual(read_all(client), b"reply")

    def test_a_connection_is_closed_if_the_target_is_down(self) -> None:
        self.listener.close()
        with connect(self.port) as client:
            self.assertEqual(read_all(client), b"")
