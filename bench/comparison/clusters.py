"""Three Torc nodes that can be killed and started again. A node is identified by its position in `ports`."""
import http.client
from contextlib import closing

from comparison.contenders import Torc
from comparison.processes import Trouble, ask
from comparison.units import TIMEOUT_S

NODES = 3


class KillableCluster(Torc):
    def __init__(self, base_port: int, torc: str, options: list[str]) -> None:
        super().__init__("torc", base_port, torc, options, NODES)
        self.up = set(range(NODES))

    def data(self, node: int) -> str:
        return f"{self.directory}/node-{node}"

    def kill(self, node: int) -> None:
        self.check_running()
        self.up.remove(node)
        self.processes[node].end()

    def start_node(self, node: int) -> None:
        self.processes[node].start()
        self.up.add(node)

    def check_running(self) -> None:
        for node in self.up:
            process = self.processes[node]
            if not process.is_running():
                raise Trouble(f"node {node} exited with {process.process.returncode}:\n{process.last_words()}")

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
