"""The nodes of one cluster. A node is identified by its index, which is also its position in `ports`."""
import http.client
import json
import os
import shutil
from contextlib import closing

from comparison.contenders import Torc, torc_command
from comparison.deployed import placement
from comparison.processes import Process, Trouble, ask
from comparison.units import TIMEOUT_S
from large_keys.client import Client
from large_keys.contents import TAG

NODES = 3
JOINER_WEIGHT = 1_000  # enough for a replica of every partition, so that the keys are certain to move


class Cluster(Torc):
    def __init__(self, base_port: int, torc: str, options: list[str]) -> None:
        super().__init__("torc", base_port, torc, options, NODES)
        self.torc = torc
        self.options = options
        self.up = set(range(NODES))
        self.peaks: dict[int, int] = {}

    def data(self, node: int) -> str:
        return os.path.join(self.directory, f"node-{node}")

    def kill(self, node: int) -> None:
        self.note_peaks()
        self.up.remove(node)
        self.processes[node].end()

    def wipe(self, node: int) -> None:
        shutil.rmtree(self.data(node))
        os.mkdir(self.data(node))

    def start_node(self, node: int) -> None:
        self.processes[node].start()
        self.up.add(node)

    def add_node(self) -> int:
        """Starts a node that asks to join."""
        node = len(self.processes)
        port = self.base_port + 3 * node
        self.processes.append(Process([
            *torc_command(self.torc), "serve", f"--port={port}", f"--peer-port={port + 1}", f"--http-port={port + 2}",
            f"--data={self.path(f'node-{node}')}", f"--seeds=127.0.0.1:{self.base_port + 1}",
            f"--weight={JOINER_WEIGHT}", *self.options], port))
        self.start_node(node)
        return node

    def check_running(self) -> None:
        for node in self.up:
            process = self.processes[node]
            if not process.is_running():
                raise Trouble(f"node {node} exited with {process.process.returncode}:\n{process.last_words()}")

    def note_peaks(self) -> None:
        self.check_running()
        for node in self.up:
            self.peaks[node] = max(self.peaks.get(node, 0), self.processes[node].peak_bytes())

    def take_peaks(self) -> dict[int, int]:
        """The peak resident memory of each node since the last call, including its processes that were killed."""
        self.note_peaks()
        for node in self.up:
            self.processes[node].reset_peak()
        peaks = dict(sorted(self.peaks.items()))
        self.peaks.clear()
        return peaks

    def configure(self, setting: str, value: str) -> str:
        """Changes a setting on all nodes, and returns its previous value."""
        for port in self.ports:
            with closing(Client(port)) as client:
                _, previous = client.call(f"CONFIG GET {setting}")
                client.call(f"CONFIG SET {setting} {value}")
        return str(previous.decode())

    def get(self, node: int, path: str) -> tuple[int, bytes]:
        with closing(http.client.HTTPConnection("127.0.0.1", self.ports[node] + 2, timeout=TIMEOUT_S)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read()

    def is_in_sync(self, node: int) -> bool:
        try:
            status, _ = self.get(node, "/readyz")
        except OSError:
            return False
        return status == 200 and b"incomplete_partitions:0\r\n" in ask(self.ports[node], "INFO repair")

    def replicas(self) -> list[int]:
        """The nodes that store the two keys, in order of preference."""
        ring = json.loads(self.get(min(self.up), "/v1/ring")[1])
        return list(placement.replicas_of(TAG.decode(), ring, self.ports))
