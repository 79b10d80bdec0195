"""The nodes of one cluster. A node is identified by its index, which is also its position in `ports`."""
import json
import os
import shutil
from contextlib import closing

from comparison.client import Client
from comparison.clusters import KillableCluster
from comparison.contenders import torc_command
from comparison.deployed import placement
from comparison.processes import Process
from large_keys.contents import TAG

JOINER_WEIGHT = 1_000  # enough for a replica of every partition, so that the keys are certain to move


class Cluster(KillableCluster):
    def __init__(self, base_port: int, torc: str, options: list[str]) -> None:
        super().__init__(base_port, torc, options)
        self.torc = torc
        self.options = options
        self.peaks: dict[int, int] = {}

    def kill(self, node: int) -> None:
        self.note_peaks()
        super().kill(node)

    def wipe(self, node: int) -> None:
        shutil.rmtree(self.data(node))
        os.mkdir(self.data(node))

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

    def replicas(self) -> list[int]:
        """The nodes that store the two keys, in order of preference."""
        ring = json.loads(self.get(min(self.up), "/v1/ring")[1])
        return list(placement.replicas_of(TAG.decode(), ring, self.ports))
