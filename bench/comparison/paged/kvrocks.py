"""Kvrocks, which keeps each element as a record in RocksDB."""
import signal

from comparison.applications.scenario import server_version
from comparison.contenders import Contender
from comparison.paged.catalog import Series
from comparison.processes import Process, ask

VERSION = "2.14"
DIRECTORY = "~/.cache/torc-kvrocks"
INSTALL = f"run `micromamba create -p {DIRECTORY} -c conda-forge kvrocks={VERSION}`, or pass --no-peer"
MISSING_TYPES = (Series,)
CACHE_SHARE = 0.55
WRITE_BUFFER_SHARE = 0.07  # Each column family has two write buffers, and a sorted set fills two families.


def version(executable: str) -> str:
    return server_version(executable, r"version (\S+)", "Kvrocks", VERSION, INSTALL)


class Kvrocks(Contender):
    """Kvrocks has no memory limit, so the memory is divided between its block cache and its write buffers.

    It keeps no old write-ahead logs for replicas, because they would count as its disk usage.
    """

    def __init__(self, name: str, base_port: int, executable: str, memory_mb: int) -> None:
        super().__init__(name, base_port)
        directory = self.path("kvrocks")
        settings = {
            "bind": "127.0.0.1", "port": base_port, "dir": directory, "pidfile": f"{directory}/pid",
            "log-dir": "stdout", "rocksdb.block_cache_size": int(memory_mb * CACHE_SHARE),
            "rocksdb.write_buffer_size": max(1, int(memory_mb * WRITE_BUFFER_SHARE)),
            "rocksdb.max_write_buffer_number": 2, "rocksdb.wal_ttl_seconds": 0, "rocksdb.wal_size_limit_mb": 0}
        arguments = [word for setting, value in settings.items() for word in (f"--{setting}", str(value))]
        self.processes.append(Process([executable, *arguments], base_port))

    def wait_until_ready(self) -> None:
        self.processes[0].wait_until(lambda: ask(self.base_port, "PING").startswith(b"+PONG"), "answering PING")

    def restart_with_sync(self) -> None:
        """Kvrocks syncs once for each command of a pipeline, which is too slow for loading, and reads the setting
        only when it starts."""
        self.processes[0].end(signal.SIGTERM)
        self.processes[0].arguments += ["--rocksdb.write_options.sync", "yes"]
        self.start()
