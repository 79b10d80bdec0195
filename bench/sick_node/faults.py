"""Three nodes with default settings. Their links pass through the delay proxy, which can delay the last node's."""
import signal
import subprocess
from contextlib import ExitStack

from comparison.contenders import Torc
from comparison.deployed.network import DelayProxy
from comparison.processes import Trouble, end_with_parent

FAULTS = ["dead", "distant", "hung", "frozen"]
ZONES = ["near", "near", "far"]
PROXY_OFFSET = 9
FAR_ROUND_TRIP_MS = 400
HANG_US = 600_000_000


class Cluster:
    """`stack` ends every process that the cluster starts."""

    def __init__(self, stack: ExitStack, base_port: int, torc: str) -> None:
        advertised = [base_port + PROXY_OFFSET + node for node in range(len(ZONES))]
        self.stack = stack
        self.nodes = Torc("torc", base_port, torc, ["--cluster-port=off"], len(ZONES), advertised)
        stack.callback(self.nodes.end)
        routes = {listen: port + 1 for listen, port in zip(advertised, self.nodes.ports)}
        self.proxy = DelayProxy(routes, 0, dict(zip(advertised, ZONES)))
        stack.callback(self.proxy.close)
        self.nodes.start()
        for node, zone in zip(self.nodes.processes, ZONES):
            self.proxy.request(f"place {node.process.pid} {zone}")

    def inject(self, fault: str) -> None:
        sick = self.nodes.processes[-1].process
        if fault == "dead":
            sick.kill()
        elif fault == "distant":
            self.proxy.set_round_trip(FAR_ROUND_TRIP_MS)
        elif fault == "frozen":
            sick.send_signal(signal.SIGSTOP)
            self.stack.callback(sick.send_signal, signal.SIGCONT)
        else:
            self.hang_syncs(sick.pid)

    def hang_syncs(self, pid: int) -> None:
        tracer = self.stack.enter_context(subprocess.Popen(
            ["strace", "-f", "-p", str(pid), "-o", "/dev/null", "-e", "trace=fdatasync,fsync",
             "-e", f"inject=fdatasync,fsync:delay_exit={HANG_US}"],
            stderr=subprocess.PIPE, text=True, preexec_fn=end_with_parent))
        self.stack.callback(tracer.terminate)
        assert tracer.stderr
        if "attached" not in (line := tracer.stderr.readline()):
            raise Trouble(f"strace could not attach to the node: {line}")
