"""Runs each workload on nodes that count their branches and calls, and converts the counts into one profile."""
import argparse
import glob
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager

from comparison import contenders, joins
from comparison.contests import tell
from comparison.processes import Process, Trouble
from training import workloads

PROFILE = os.path.join(contenders.ROOT, "src/Torc.Server/Profile.mibc")
ABOUT = """Records src/Torc.Server/Profile.mibc, which tells the compiler how the server behaves under load.
Build the solution in Release first, and again afterwards. It needs psql and BullMQ, and takes about five minutes."""
# Every method stays in its first, instrumented form, so the counts cover the whole run.
INSTRUMENTED = {
    "DOTNET_ReadyToRun": "0", "DOTNET_TieredPGO": "1", "DOTNET_TieredPGO_InstrumentOnlyHotCode": "0",
    "DOTNET_TC_CallCounting": "0", "DOTNET_WritePGOData": "1"}


class Recorder:
    """A node writes its counts when it exits, so every start gets a new file and every stop is clean."""

    def __init__(self, directory: str, base_port: int) -> None:
        self.directory = directory
        self.base_port = base_port
        self.starts = 0

    @contextmanager
    def cluster(self, nodes: int, *options: str) -> Iterator[contenders.Torc]:
        tell(f"recording {nodes} node(s) with {' '.join(options)}")
        cluster = contenders.Torc("torc", self.base_port, contenders.TORC, options, nodes)
        cluster.processes[0].arguments.append(f"--sql-port={self.sql_port}")
        try:
            self.start(cluster)
            yield cluster
            self.stop(cluster)
        finally:
            cluster.end()

    @property
    def sql_port(self) -> int:
        return self.base_port + 20

    def instrument(self, process: Process) -> None:
        self.starts += 1
        process.environment.update(INSTRUMENTED, DOTNET_PGODataPath=f"{self.directory}/{self.starts}.txt")

    def start(self, cluster: contenders.Torc) -> None:
        for process in cluster.processes:
            self.instrument(process)
        cluster.start()

    def stop(self, cluster: contenders.Torc) -> None:
        for process in cluster.processes:
            process.end(signal.SIGTERM)

    def add_node(self, cluster: contenders.Torc) -> None:
        joiner = joins.new_node(cluster, argparse.Namespace(base_port=self.base_port, torc=contenders.TORC))
        cluster.processes.append(joiner)
        self.instrument(joiner)
        joiner.start()
        workloads.join(cluster.ports[0])


def record(recorder: Recorder) -> None:
    with recorder.cluster(1, "--storage=memory") as cluster:
        workloads.strings(cluster.ports, seconds=3)
        workloads.data_types(cluster.ports)
    with recorder.cluster(1, "--storage=memory", "--maxmemory=32mb", "--maxmemory-scope=data",
                          "--maxmemory-policy=allkeys-lfu") as cluster:
        workloads.cache(cluster.ports)
    with recorder.cluster(1, "--durability=everysec") as cluster:
        workloads.strings(cluster.ports, seconds=0.5)
        workloads.large_collections(cluster.ports)
        workloads.applications(cluster.ports, seconds=0.3)
        workloads.messages(cluster.ports)
        recorder.stop(cluster)
        recorder.start(cluster)
    with recorder.cluster(1, "--maxmemory=16mb", "--maxmemory-scope=data") as cluster:
        workloads.paged_collections(cluster.ports)
    with recorder.cluster(1, "--durability=always", "--event-loops=2") as cluster:
        workloads.strings(cluster.ports, seconds=0.5)
    with recorder.cluster(3, "--durability=everysec") as cluster:
        workloads.strings(cluster.ports, seconds=2)
        workloads.applications(cluster.ports, seconds=1.5)
        workloads.data_types(cluster.ports)
        workloads.change_feed(cluster.ports)
        workloads.search(cluster.ports)
        workloads.sql(recorder.sql_port)
        recorder.add_node(cluster)
    with recorder.cluster(3, "--durability=always", "--shards=4") as cluster:
        workloads.strings(cluster.ports, seconds=1)
        workloads.applications(cluster.ports, seconds=0.5)
        workloads.unpipelined(cluster.ports, seconds=1)
        workloads.local_reads(cluster.ports, seconds=2)
    with recorder.cluster(5, "--durability=always", "--shards=4") as cluster:
        workloads.unpipelined(cluster.ports, seconds=1.5)


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/train", description=ABOUT)
    parser.add_argument("--base-port", type=int, default=18600, help="ports from here on are used (default 18600)")
    options = parser.parse_args()
    try:
        contenders.check_built(contenders.BENCHMARKS, "bench/Torc.Benchmarks")
        with tempfile.TemporaryDirectory(prefix="torc-train-") as directory:
            record(Recorder(directory, options.base_port))
            recordings = sorted(glob.glob(f"{directory}/*.txt"))
            sys.exit(subprocess.run(["dotnet", contenders.BENCHMARKS, "profile", PROFILE, *recordings]).returncode)
    except Trouble as trouble:
        sys.exit(f"bench/train: {trouble}")
