"""The state of one run, and the checks that follow every step."""
import argparse
import os
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import closing

from comparison import bulk, machine
from comparison.client import Client
from comparison.processes import Trouble
from large_keys.cluster import Cluster
from large_keys.contents import Contents
from large_keys.writer import Writer

MB = 1 << 20
MEMORY_FACTOR_MAX = 1.1
FREE_DISK_BYTES_MIN = 2 << 30
POLL_S = 0.2
PROGRESS_S = 15
WRITES_BEFORE_CHECK = 5


class Trial:
    def __init__(self, options: argparse.Namespace, directory: str) -> None:
        self.options = options
        self.directory = directory
        self.backups = os.path.join(directory, "backups")
        os.mkdir(self.backups)
        self.contents = Contents(options.size_mb * 10**6, options.value_bytes)
        self.cluster = self.new_cluster(f"--backup-place={self.backups}")
        self.writer = Writer(self.contents, self.cluster.ports)
        self.backed_up_writes = 0
        self.began = time.monotonic()
        self.step_began = self.began
        self.logged_at = self.began

    def new_cluster(self, *options: str) -> Cluster:
        settings = [f"maxmemory={self.options.maxmemory_mb}mb", *self.options.setting]
        return Cluster(self.options.base_port, self.options.torc, [*options, *(f"--{each}" for each in settings)])

    def close(self) -> None:
        self.cluster.end()
        self.writer.stop()

    def replace_cluster(self) -> None:
        """Deletes the cluster, and starts an empty one, which must get the writes that preceded the backup."""
        self.close()
        self.writer.acknowledged = self.backed_up_writes
        self.cluster = self.new_cluster()
        self.cluster.start()

    def log(self, line: str) -> None:
        self.logged_at = time.monotonic()
        print(f"[{self.logged_at - self.began:6.0f} s] {line}", flush=True)

    def watch(self, activity: str) -> None:
        """Raises if a node, the writer, the disk space or the time limit has failed. Otherwise logs the progress."""
        self.cluster.check_running()
        if self.writer.failure:
            raise Trouble(self.writer.failure)
        if (free := shutil.disk_usage(self.directory).free) < FREE_DISK_BYTES_MIN:
            raise Trouble(f"only {free / MB:,.0f} MiB of the disk are free; use --directory or a smaller --size-mb")
        if time.monotonic() - self.step_began > self.options.step_minutes * 60:
            raise Trouble(f"the step exceeded --step-minutes while {activity}; "
                          f"the last error of a write was: {self.writer.last_error or 'none'}")
        if time.monotonic() - self.logged_at > PROGRESS_S:
            self.cluster.note_peaks()
            disks = [machine.disk_bytes(self.cluster.data(node)) // MB for node in sorted(self.cluster.up)]
            self.log(f"{activity}; the nodes have {disks} MiB on disk, with {free / MB:,.0f} free; highest peak "
                     f"{max(self.cluster.peaks.values()) / MB:.0f} MiB; {self.writer.acknowledged:,} writes")

    def watched(self, batches: Iterator[bulk.Batch]) -> Iterator[bulk.Batch]:
        for batch in batches:
            self.watch("loading")
            yield batch

    def wait(self, what: str, is_done: Callable[[], bool]) -> None:
        while not is_done():
            self.watch(f"waiting for {what}")
            time.sleep(POLL_S)

    def await_writes(self, count: int) -> None:
        wanted = self.writer.acknowledged + count
        self.wait("writes to be acknowledged", lambda: self.writer.acknowledged >= wanted)

    def verify(self, affected: list[int]) -> None:
        self.wait("the replicas to be in sync", lambda: all(map(self.cluster.is_in_sync, self.cluster.up)))
        self.log("all nodes are in sync")
        if self.writer.is_alive():
            self.await_writes(WRITES_BEFORE_CHECK)
        for node in affected:
            self.verify_at(node, "ONE")
        self.verify_at(affected[0], "QUORUM")  # It comes last because it would repair the replica.

    def verify_at(self, node: int, level: str) -> None:
        acknowledged = self.writer.acknowledged
        with closing(Client(self.cluster.ports[node])) as client:
            client.call(f"TORC.CONSISTENCY READ {level}")
            if level == "ONE":  # A replica that is in sync may still lack writes that only the others acknowledged.
                self.wait(f"node {node} to have every write", lambda: self.has_writes(client, acknowledged))
            reads = self.contents.verify(client, acknowledged, lambda: self.writer.started, self.options.samples)
        self.log(f"node {node} at {level}: lengths and {reads:,} elements are correct, after {acknowledged:,} writes")

    def has_writes(self, client: Client, writes: int) -> bool:
        try:
            return min(self.contents.writes_in(client)) >= writes
        except Trouble as trouble:
            self.log(str(trouble))
            time.sleep(1)
            return False

    def run_step(self, step: Callable[["Trial"], list[int]]) -> bool:
        """Raises if data is wrong, and returns whether all nodes stayed within their memory."""
        self.step_began = time.monotonic()
        self.writer.retries = 0
        self.writer.longest_s = 0
        self.log(f"== {step.__name__}")
        self.verify(step(self))
        self.watch("verifying")
        peaks = self.cluster.take_peaks()
        limit: float = MEMORY_FACTOR_MAX * self.options.maxmemory_mb * MB
        is_within = max(peaks.values()) <= limit
        self.log(f"== {step.__name__} {'passed' if is_within else f'FAILED by exceeding {limit / MB:.0f} MiB'} in "
                 f"{time.monotonic() - self.step_began:.0f} s; peak MiB: "
                 + ", ".join(f"node {node} {peak / MB:.0f}" for node, peak in peaks.items())
                 + f"; {self.writer.retries} retries of writes, the slowest write took {self.writer.longest_s:.1f} s")
        return is_within
