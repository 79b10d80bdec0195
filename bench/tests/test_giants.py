"""The probe client of the giants scenario."""
import socket
import threading
import unittest
from multiprocessing import Pipe

from comparison import giants


def answer_gets(listener: socket.socket) -> None:
    connection, _ = listener.accept()
    with connection, connection.makefile("rb") as lines:
        for line in lines:
            if line == b"other\r\n":
                connection.sendall(b"$5\r\nvalue\r\n")


class ProbeTests(unittest.TestCase):
    def test_a_step_that_ends_immediately_has_a_latency(self) -> None:
        parent, child = Pipe()
        with socket.create_server(("127.0.0.1", 0)) as listener, parent, child:
            threading.Thread(target=answer_gets, args=(listener,), daemon=True).start()
            parent.send(None)
            giants.probe(listener.getsockname()[1], child)
            self.assertEqual(giants.READY, parent.recv())
            self.assertGreater(len(parent.recv()), 0)
