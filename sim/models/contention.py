"""Compares conflict policies when clients on every replica update the same two keys, without faults."""
from dataclasses import replace

from .cluster import APART, OVERLAPPING, SAME, Cluster, Layout
from .history import KEYS
from .network import Message, Network, Process, sleep, wait
from .settings import Policy, Settings

CLIENTS_PER_NODE = 3
LOAD_TICKS = 600
SEEDS = 2
SETTINGS = Settings(round_ticks=50, recovery_ticks=150, lease_ticks=150, request_ticks=300)
LOADS = {
    "3 replicas": (SAME, SETTINGS),
    "2 shared replicas": (OVERLAPPING, SETTINGS),
    "1 shared replica": (APART, SETTINGS),
    "hasty recovery": (SAME, replace(SETTINGS, recovery_ticks=1, early_commit=False)),
    "doubling delay": (SAME, replace(SETTINGS, recovery_ticks=1, early_commit=False, recovery_doublings=5)),
}
POLICIES = {
    "retries": Policy.RETRIES,
    "holds": Policy.HOLDS,
    "forwarding, holds": Policy.FORWARDING | Policy.HOLDS,
    "claims, holds": Policy.CLAIMS | Policy.HOLDS,
}


class Load(Network):
    def __init__(self, seed: int, settings: Settings, layout: Layout) -> None:
        super().__init__(seed)
        self.cluster = Cluster(self, settings, layout)
        self.links: dict[tuple[int, int], tuple[int, int]] = {}
        for origin in sorted({node.id for key in KEYS for node in self.cluster.live_members(key)}) * CLIENTS_PER_NODE:
            self.spawn(self.client(origin))
        self.run(LOAD_TICKS + 2 * settings.request_ticks)

    def delay(self, message: Message) -> int:
        """A link keeps its order, and delivers the messages of one tick together."""
        sent, arrival = self.links.get((message.source, message.target), (-1, 0))
        if sent < self.now:
            arrival = max(arrival, self.now + self.random.randint(1, 3))
            self.links[message.source, message.target] = (self.now, arrival)
        return arrival - self.now

    def client(self, origin: int) -> Process[None]:
        while self.now < LOAD_TICKS:
            yield from sleep(self.random.randint(1, 3))
            request = self.cluster.submit(origin, "ADD a, ADD b")
            yield from wait(lambda: request.reply, self.cluster.settings.request_ticks)


def measure(settings: Settings, layout: Layout) -> str:
    clusters = [Load(seed, settings, layout).cluster for seed in range(SEEDS)]
    waits = [request.end - request.begin for cluster in clusters for request in cluster.requests]
    answered = sum(ticks <= settings.request_ticks for ticks in waits)
    aborts = sum(node.outcomes[False] for cluster in clusters for node in cluster.nodes)
    commits = sum(node.outcomes[True] for cluster in clusters for node in cluster.nodes)
    worst = max(waits) if answered == len(waits) else "timeout"
    ratio = f"{aborts / commits:.2f}" if commits else "no commits"
    return f"{answered} | {answered / len(waits):.1%} | {ratio} | {worst}"


def compare() -> None:
    print("| Load | Policy | Answered | Share | Aborts per commit | Worst wait |")
    print("| --- | --- | ---: | ---: | ---: | ---: |")
    for load, (layout, settings) in LOADS.items():
        for name, policy in POLICIES.items():
            print(f"| {load} | {name} | {measure(replace(settings, policy=policy), layout)} |", flush=True)
