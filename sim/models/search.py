"""Random histories. Each seed chooses its own layout, workload, timeouts and mix of faults."""
from .cluster import APART, FIVE, NODES, OVERLAPPING, SAME, Cluster, Verdict
from .history import KEYS
from .network import Message, Network, Process, sleep, wait
from .node import Node
from .repair import repair, snapshot
from .settings import Policy, Rule, Settings

CLIENTS = 3
REQUESTS_PER_CLIENT = 4
PATIENCE_TICKS = 50


class RandomHistory(Network):
    def __init__(self, seed: int, without: Rule | None) -> None:
        super().__init__(seed)
        choice = self.random.choice
        settings = Settings(
            without, Policy.HOLDS | choice([Policy.RETRIES, Policy.CLAIMS, Policy.CLAIMS, Policy.FORWARDING]),
            early_commit=choice([True, True, False]), aborts_before_holds=choice([0, 2, 3]),
            round_ticks=choice([10, 30]), recovery_ticks=choice([2, 8, 25]), lease_ticks=choice([8, 30]))
        self.cluster = Cluster(self, settings, choice([SAME, SAME, SAME, OVERLAPPING, APART, FIVE]))
        self.clients = CLIENTS
        self.loss = choice([0, 0.03, 0.15])
        self.lateness = choice([0.03, 0.1, 0.3])
        self.slow_kind = choice(["", "prepare", "accept", "resolve", "store"])
        self.cut: list[int] = []
        for node in self.cluster.nodes:
            node.clock = self.random.randrange(30)

    def verdict(self) -> Verdict:
        transactions = self.random.choice([0.3, 0.6, 0.9])
        for _ in range(CLIENTS):
            self.spawn(self.client(transactions))
        self.spawn(self.faults())
        return self.cluster.verdict()

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def delay(self, message: Message) -> int | None:
        if not self.clients:
            return 1
        if self.chance(self.loss) or message.source in self.cut and message.target in self.cut:
            return None
        is_late = self.chance(0.6 if message.kind == self.slow_kind else self.lateness)
        return self.random.randint(2, self.random.choice([5, 15, 60])) if is_late else 1

    def client(self, transactions: float) -> Process[None]:
        choice = self.random.choice
        for _ in range(REQUESTS_PER_CLIENT):
            yield from sleep(self.random.randint(1, choice([2, 20])))
            keys = choice(["ab", "ab", "ab", "aa", "bb"]) if self.chance(transactions) else choice(KEYS)
            text = ", ".join(f"{choice(['ADD', 'ADD', 'GET', 'GET', 'SET'])} {key}" for key in keys)
            request = self.cluster.submit(choice(self.cluster.live_members(choice(KEYS))).id, text)
            yield from wait(lambda: request.reply, PATIENCE_TICKS)
        self.clients -= 1

    def faults(self) -> Process[None]:
        cluster = self.cluster
        repairs, cuts, restarts, outages, wipes, moves, deaths = (
            self.random.choice([0, rate]) for rate in (0.15, 0.05, 0.015, 0.004, 0.04, 0.03, 0.005))
        while self.clients:
            key = self.random.choice(KEYS)
            node, other = self.random.sample(cluster.live_members(key), 2)
            if self.chance(repairs):
                repair(node, other.id, key)
            if self.chance(cuts):
                self.cut = self.random.choice([[], [node.id, other.id]])
            if self.chance(restarts):
                cluster.restart(node.id, clean=self.chance(0.5))
            if self.chance(outages):
                for number in range(NODES):
                    cluster.restart(number)
            if self.chance(wipes) and cluster.is_in_sync():
                cluster.wipe(node.id)
            if self.chance(wipes):
                self.spawn(self.lose_log_tail(node))
            if self.chance(moves) and self.is_stable(key):
                live = [each.id for each in cluster.nodes if each.is_up]
                self.spawn(cluster.move(key, tuple(self.random.sample(live, len(cluster.map[key].members)))))
            if self.chance(deaths) and cluster.is_in_sync() and all(map(self.is_stable, KEYS)):
                deaths = 0
                self.replace(node.id)
            yield

    def lose_log_tail(self, node: Node) -> Process[None]:
        """Rolls one node back by a few ticks, which can also bring back a lock that it had released."""
        view = dict(node.view)
        synced = {key: snapshot(replica) for key, replica in node.replicas.items()}
        yield from sleep(self.random.randint(1, 15))
        if self.cluster.is_in_sync() and node.view == view:
            for replica in synced.values():
                replica.holds = set()
            node.replicas = synced
            self.cluster.restart(node.id)

    def is_stable(self, key: str) -> bool:
        """Whether the partition can start a move: every node knows its placement, and a spare node exists."""
        placement = self.cluster.map[key]
        is_known = all(node.view[key] == placement for node in self.cluster.nodes)
        return is_known and len(placement.sets) == 1 and len(placement.members) < NODES

    def replace(self, gone: int) -> None:
        self.cluster.nodes[gone].is_up = False
        for key in KEYS:
            members = self.cluster.map[key].members
            if gone in members:
                spare = self.random.choice([number for number in range(NODES) if number not in members])
                self.spawn(self.cluster.move(key, tuple(spare if each == gone else each for each in members), gone))
