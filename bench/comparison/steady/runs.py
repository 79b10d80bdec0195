"""One run: a load on new servers in one condition, sampled from start to end, and then a scan and a restart."""
import time
from contextlib import ExitStack, closing
from dataclasses import asdict, dataclass
from typing import Any

from comparison import machine
from comparison.client import Client
from comparison.clusters import KillableCluster
from comparison.contenders import Contender, Redis
from comparison.contests import tell
from comparison.processes import Trouble, ask
from comparison.steady import growth, samples, traffic
from comparison.steady.catalog import LOADS, Ballast, Load, Sessions
from comparison.steady.events import ExpiryEvents

Run = dict[str, Any]

HEALTHY, DOWN, PAGED = CONDITIONS = ("healthy", "down", "paged")
THIS, OTHER, REDIS = SERVERS = ("torc", "other", "redis")
ABSENT_NODE = 2
PAGED_MAXMEMORY = "250mb"
SAMPLE_INTERVAL_MAX_S = 5
PERIODS = 10
PERIOD_SAMPLES_MIN = 3
WARM_UP_SHARE = 0.2
FAILURE_DETECTION_S = 3
RETURN_POLL_S = 0.1


@dataclass(frozen=True)
class Plan:
    load: str
    condition: str
    server: str
    program: str
    settings: list[str]
    seconds: float
    rate_scale: float
    data_scale: float
    base_port: int

    @property
    def title(self) -> str:
        return f"{self.load}, {self.condition}, {self.server}"


def perform(plan: Plan) -> Run:
    """A run that fails keeps the samples that it has taken."""
    load = LOADS[plan.load](plan.rate_scale, plan.data_scale)
    run: Run = {
        **asdict(plan), "title": plan.title, "rate": load.rate, "data_bytes": load.data_bytes, "ballast_keys": 0,
        "segment_bytes": growth.segment_bytes_of(plan.settings), "began": time.time(), "samples": [], "periods": [],
        "failed": 0, "first_error": "", "problems": []}
    servers = servers_of(plan)
    try:
        servers.start()
        ports = prepare(plan, load, servers, run)
        apply_load(plan, load, servers, ports, run)
        measure_afterward(servers, run)
    except (Trouble, OSError) as trouble:
        run["problems"].append(str(trouble))
    finally:
        servers.end()
    run.setdefault("ended", time.time())
    return run


def servers_of(plan: Plan) -> Contender:
    if plan.server == REDIS:
        return Redis(REDIS, plan.base_port, fsync="always", executable=plan.program)
    options = ["--shards=1"]
    if plan.condition == PAGED:
        options.append(f"--maxmemory={PAGED_MAXMEMORY}")
    if plan.load == Sessions.name:
        options.append("--notify-keyspace-events=Ex")
    overridden = tuple(f"--{setting.partition('=')[0]}=" for setting in plan.settings)
    options = [option for option in options if not option.startswith(overridden)]
    return KillableCluster(plan.base_port, plan.program, options + [f"--{setting}" for setting in plan.settings])


def prepare(plan: Plan, load: Load, servers: Contender, run: Run) -> list[int]:
    """Loads the initial data and brings about the condition. Returns the ports for the clients."""
    ports: list[int] = servers.ports
    if plan.condition == PAGED:
        ballast = Ballast(plan.data_scale)
        traffic.fill(ballast, ports[0])
        run["ballast_keys"] = ballast.keys
        run["data_bytes"] += ballast.data_bytes
    traffic.fill(load, ports[0])
    if not isinstance(servers, KillableCluster):
        ask(ports[0], "CONFIG SET auto-aof-rewrite-percentage 100")  # Redis's default
    elif plan.condition == DOWN:
        servers.kill(ABSENT_NODE)
        del ports[ABSENT_NODE]
        time.sleep(FAILURE_DETECTION_S)
    return ports


def apply_load(plan: Plan, load: Load, servers: Contender, ports: list[int], run: Run) -> None:
    """The run is divided into PERIODS periods, which are minutes by default. Each has its own throughput and p99."""
    period_s = plan.seconds / PERIODS
    period_samples = max(PERIOD_SAMPLES_MIN, round(period_s / SAMPLE_INTERVAL_MAX_S))
    with ExitStack() as stack:
        events = ExpiryEvents(load, ports[0]) if isinstance(load, Sessions) else None
        run["after_fill"] = samples.of_nodes(servers)
        run["began"] = time.time()
        began = time.monotonic()
        ticks_before = machine.processor_ticks()
        clients = stack.enter_context(closing(traffic.start(load, ports, load.interval_s)))
        previous: samples.Sample = {"seconds": 0, "items": 0}
        for period in range(PERIODS):
            first = previous
            latencies: list[float] = []
            for number in range(1, period_samples + 1):
                time.sleep(max(0, began + (period + number / period_samples) * period_s - time.monotonic()))
                tally = clients.take()
                sample = {"seconds": round(time.monotonic() - began, 3), "items": previous["items"] + tally.items,
                          "period": period, "failed": tally.failed, "p99_ms": samples.p99_of(tally.latencies_ms),
                          "dbsize": samples.dbsize(ports[number % len(ports)]), "nodes": samples.of_nodes(servers)}
                run["samples"].append(previous := sample)
                run["failed"] += tally.failed
                run["first_error"] = run["first_error"] or tally.first_error
                latencies += tally.latencies_ms
            rate = (previous["items"] - first["items"]) / (previous["seconds"] - first["seconds"])
            run["periods"].append({"rate": rate, "p99_ms": samples.p99_of(latencies),
                                   "live_keys": load.live_keys(rate)})
            print_progress(run)
        busy, everything = (after - before for before, after in zip(ticks_before, machine.processor_ticks()))
        run["machine_busy"] = busy / everything
        run["ended"] = time.time()
        run["events"] = events.summary(run["began"] + WARM_UP_SHARE * plan.seconds) if events else {}
        run["problems"] += clients.finish()


def print_progress(run: Run) -> None:
    sample = run["samples"][-1]
    period = run["periods"][-1]
    tell(f"{run['title']}: {sample['seconds']:.0f} s, {period['rate']:,.0f}/s, p99 {period['p99_ms']} ms, "
         f"memory {samples.highest(sample, 'memory') / 1e6:.0f} MB, "
         f"disk {samples.highest(sample, 'disk') / 1e6:.0f} MB, DBSIZE {sample['dbsize']}, "
         f"{samples.highest(sample, 'tombstones'):,.0f} tombstones, {run['failed']} errors")


def measure_afterward(servers: Contender, run: Run) -> None:
    process = servers.processes[0]
    with closing(Client(process.port)) as client:
        began = time.monotonic()
        client.call("KEYS rare:*")
        run["keys_s"] = time.monotonic() - began
    process.end()
    began = time.monotonic()
    process.start()
    process.wait_until(lambda: ask(process.port, "EXISTS rare:1") == b":0\r\n", "answering a read")
    run["restart_s"] = time.monotonic() - began
    if isinstance(servers, KillableCluster) and ABSENT_NODE not in servers.up:
        run["return_s"] = time_to_return(servers)


def time_to_return(cluster: KillableCluster) -> float:
    def is_in_sync() -> bool:
        time.sleep(RETURN_POLL_S)
        return cluster.is_in_sync(ABSENT_NODE)

    began = time.monotonic()
    cluster.start_node(ABSENT_NODE)
    cluster.processes[ABSENT_NODE].wait_until(is_in_sync, "catching up")
    return time.monotonic() - began
