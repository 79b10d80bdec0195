"""What is recorded every few seconds. Samples are plain dictionaries, because they are saved as JSON."""
import re
import shutil
from typing import Any

from comparison import machine
from comparison.clusters import KillableCluster
from comparison.contenders import Contender
from comparison.processes import Trouble, ask

Sample = dict[str, Any]
"""`seconds` and `items` count from the start of the load. `nodes` has each node's figures, or None if it is down."""

FREE_DISK_MIN_BYTES = 3 << 30
DBSIZE_TIMEOUT_S = 10
METRICS = ("tombstones", "records", "live_bytes", "hint_bytes", "cold_reads_total", "expiry_lag_seconds",
           "tombstone_collection_lag_seconds", "compaction_backlog_bytes")
METRIC_LINE = re.compile(rf"^torc_({'|'.join(METRICS)})(?:{{.*}})? (\S+)$", re.MULTILINE)


def percentile(values: list[float], share: float) -> float:
    return sorted(values)[int(len(values) * share)]


def p99_of(latencies_ms: list[float]) -> float | None:
    return round(percentile(latencies_ms, 0.99), 2) if latencies_ms else None


def of_nodes(servers: Contender) -> list[dict[str, float] | None]:
    if shutil.disk_usage(servers.directory).free < FREE_DISK_MIN_BYTES:
        raise Trouble(f"less than {FREE_DISK_MIN_BYTES >> 30} GiB of disk space is left for {servers.directory}")
    if not isinstance(servers, KillableCluster):
        return [of_process(servers, 0, servers.directory)]
    servers.check_running()
    return [of_process(servers, node, servers.data(node)) | metrics_of(servers, node) if node in servers.up else None
            for node in range(len(servers.processes))]


def of_process(servers: Contender, node: int, directory: str) -> dict[str, float]:
    process = servers.processes[node]
    figures = {"memory": process.allocated_bytes(), "memory_peak": process.peak_bytes(),
               "disk": machine.disk_bytes(directory), "cpu_s": process.processor_seconds()}
    process.reset_peak()
    return figures


def metrics_of(cluster: KillableCluster, node: int) -> dict[str, float]:
    """Sums each metric over its labels. An older build lacks some of them."""
    totals: dict[str, float] = {}
    for name, value in METRIC_LINE.findall(cluster.get(node, "/metrics")[1].decode()):
        totals[name] = totals.get(name, 0) + float(value)
    return totals


def dbsize(port: int) -> int | None:
    reply = ask(port, "DBSIZE", DBSIZE_TIMEOUT_S)
    return int(reply[1:]) if reply.startswith(b":") else None


def between(samples: list[Sample], start_s: float, end_s: float) -> list[Sample]:
    return [sample for sample in samples if start_s < sample["seconds"] <= end_s]


def highest(sample: Sample, figure: str) -> float:
    """The figure of the node on which it is highest."""
    return float(max(node.get(figure, 0) for node in sample["nodes"] if node))
