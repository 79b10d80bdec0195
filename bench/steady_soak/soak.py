"""Runs all loads at once, kills nodes on a schedule, and audits the ledger through every node after each return."""
import enum
import threading
import time
from collections import Counter
from contextlib import ExitStack, closing
from multiprocessing.pool import ThreadPool

from comparison.clusters import NODES, KillableCluster
from comparison.processes import START_TIMEOUT_S, Trouble, ask
from comparison.steady import samples, traffic
from comparison.steady.catalog import Capped, Jobs, Limiter, Sessions, Series
from steady_soak import audit
from steady_soak.ledger import Ledger
from steady_soak.levels import OUTAGE

RATE_SCALES = {Limiter: 0.15, Sessions: 0.2, Jobs: 0.2, Capped: 0.2, Series: 0.2}
DATA_SCALE = 0.2
PIPELINE_INTERVAL_S = 0.2
SAMPLES_MIN = 60
SAMPLE_INTERVAL_MAX_S = 5
SAMPLES_PER_LINE = 12
KILLED_S = 3
CATCH_UP_POLL_S = 1
DELIVERY_MAX_S = 2 * traffic.REPLY_TIMEOUT_S
EXAMPLES_MAX = 5
ABSENT, OTHER = 2, 1


class Event(enum.Enum):
    RESTART = enum.auto()
    LEAVE = enum.auto()
    RETURN = enum.auto()


SCHEDULE = (
    (0.05, Event.RESTART, OTHER), (0.1, Event.RESTART, ABSENT), (0.17, Event.RESTART, OTHER),
    (0.24, Event.RESTART, ABSENT), (0.31, Event.RESTART, OTHER),
    (OUTAGE[0], Event.LEAVE, ABSENT), (0.43, Event.RESTART, OTHER), (OUTAGE[1], Event.RETURN, ABSENT),
    (0.75, Event.RESTART, OTHER), (0.82, Event.RESTART, ABSENT), (0.89, Event.RESTART, OTHER),
    (0.96, Event.RESTART, ABSENT))
"""When each event is due, as a share of the run. A restart is skipped if the event after it is already due."""


class Soak:
    def __init__(self, cluster: KillableCluster, seconds: float, rate_scale: float) -> None:
        self.cluster = cluster
        self.seconds = seconds
        self.loads = [load(scale * rate_scale, DATA_SCALE) for load, scale in RATE_SCALES.items()]
        self.ledger = Ledger(cluster.ports)
        self.traffic: dict[str, traffic.Traffic] = {}
        self.samples: list[samples.Sample] = []
        self.completed: Counter[str] = Counter()
        self.failed: Counter[str] = Counter()
        self.problems: list[str] = []
        self.kills = 0
        self.audits = 0
        self.began = time.monotonic()
        self.left_at = 0.0
        self.outage_s = 0.0
        self.removed_in_outage = 0
        self.membership = threading.Lock()  # keeps a sample from reading a node that is being killed or started
        self.stopping = threading.Event()

    @property
    def elapsed(self) -> float:
        return time.monotonic() - self.began

    def tell(self, line: str) -> None:
        print(f"{time.strftime('%H:%M:%S')} [{self.elapsed / 60:5.1f} min] {line}", flush=True)

    def run(self) -> None:
        for load in self.loads:
            traffic.fill(load, self.cluster.ports[0])
        with ExitStack() as stack:
            stack.enter_context(closing(self.ledger)).start()
            for load in self.loads:
                self.traffic[load.name] = stack.enter_context(
                    closing(traffic.start(load, self.cluster.ports, PIPELINE_INTERVAL_S)))
            self.began = time.monotonic()
            sampler = threading.Thread(target=self.keep_sampling, daemon=True)
            stack.callback(self.stopping.set)
            sampler.start()
            self.follow_schedule()
            self.stopping.set()
            sampler.join()
            if not self.ledger.thread.is_alive():
                raise Trouble("the ledger's writer ended with the error above")
            for name, each in self.traffic.items():
                self.problems += [f"{name}: {problem}" for problem in each.finish()]
        self.audit("at the end")
        self.restart(*range(NODES))

    def follow_schedule(self) -> None:
        following = [share for share, _, _ in SCHEDULE[1:]] + [1]
        for (share, event, node), next_share in zip(SCHEDULE, following):
            self.wait_for(share)
            if event is Event.LEAVE:
                self.kill(node)
                self.left_at = time.time()
            elif event is Event.RETURN:
                self.removed_in_outage = self.ledger.removed_between(self.left_at, time.time())
                self.outage_s = time.time() - self.left_at
                self.tell(f"node {node} was away for {self.outage_s / 60:.1f} min")
                self.bring_back(node)
            elif self.elapsed < next_share * self.seconds:
                self.restart(node)
        self.wait_for(1)

    def wait_for(self, share: float) -> None:
        if self.stopping.wait(max(0, share * self.seconds - self.elapsed)):
            raise Trouble("the run broke off, because a sample could not be taken")

    def kill(self, node: int) -> None:
        with self.membership:
            self.cluster.kill(node)
        self.kills += 1
        self.tell(f"killed node {node}")

    def restart(self, *nodes: int) -> None:
        for node in nodes:
            self.kill(node)
        time.sleep(KILLED_S)
        self.bring_back(*nodes)

    def bring_back(self, *nodes: int) -> None:
        """Audits from the moment that a node accepts clients until it has caught up, while its data is stalest."""
        for node in nodes:
            self.cluster.processes[node].start()
        for node in nodes:
            process = self.cluster.processes[node]
            process.wait_until(lambda: ask(process.port, "PING") == b"+PONG\r\n", "answering PING")
            with self.membership:
                self.cluster.up.add(node)
        names = ", ".join(map(str, nodes))
        deadline = time.monotonic() + START_TIMEOUT_S
        self.audit(f"right after the start of node {names}")
        while not all(map(self.cluster.is_in_sync, nodes)):
            if time.monotonic() > deadline:
                raise Trouble(f"node {names} did not catch up within {START_TIMEOUT_S} s")
            time.sleep(CATCH_UP_POLL_S)
            self.audit(f"while node {names} catches up")

    def audit(self, when: str) -> None:
        nodes = sorted(self.cluster.up)
        entries = self.ledger.entries
        began = self.elapsed
        with self.ledger.lock, ThreadPool(len(nodes)) as threads:
            faults = threads.starmap(
                audit.of_node, [(self.cluster.ports[node], entries, self.expired_below()) for node in nodes])
        found = [f"{when}, through node {node}: {fault}" for node, each in zip(nodes, faults) for fault in each]
        self.audits += 1
        self.tell(f"audit {when}: {len(entries):,} keys through {len(nodes)} nodes in "
                  f"{self.elapsed - began:.0f} s, {len(found)} differences")
        for fault in found[:EXAMPLES_MAX]:
            self.tell(f"!!! {fault}")
        if found:
            self.problems.append(f"{len(found)} differences, such as this one {found[0]}")

    def expired_below(self) -> dict[bytes, int]:
        now = self.elapsed
        return {load.prefix: max((sample["issued"][load.name] for sample in list(self.samples)
                                  if sample["seconds"] < now - load.lifetime_s - DELIVERY_MAX_S), default=0)
                for load in self.loads if load.prefix}

    def keep_sampling(self) -> None:
        try:
            while not self.stopping.wait(min(SAMPLE_INTERVAL_MAX_S, self.seconds / SAMPLES_MIN)):
                self.take_sample()
                if len(self.samples) % SAMPLES_PER_LINE == 0:
                    self.print_progress()
        except (Trouble, OSError) as trouble:
            self.problems.append(str(trouble))
        finally:
            self.stopping.set()

    def take_sample(self) -> None:
        for name, each in self.traffic.items():
            tally = each.take()
            self.completed[name] += tally.items
            self.failed[name] += tally.failed
            if tally.failed:
                self.tell(f"{name}: {tally.failed:,} errors, such as: {tally.first_error}")
        with self.membership:
            nodes = samples.of_nodes(self.cluster)
        issued = {load.name: load.issued for load in self.loads}
        self.samples.append({"seconds": round(self.elapsed, 3), "items": self.completed.total(), "issued": issued,
                             "failed": self.failed.total(), "nodes": nodes})

    def print_progress(self) -> None:
        sample = self.samples[-1]

        def per_node(figure: str, unit: float) -> str:
            return "/".join(f"{node.get(figure, 0) / unit:.0f}" if node else "-" for node in sample["nodes"])

        self.tell(f"{sample['items']:,} items, {sample['failed']:,} errors; memory {per_node('memory', 1e6)} MB, "
                  f"disk {per_node('disk', 1e6)} MB, hints {per_node('hint_bytes', 1e6)} MB, "
                  f"tombstones {per_node('tombstones', 1e3)} thousand, CPU {per_node('cpu_s', 1)} s")
