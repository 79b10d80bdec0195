"""Random histories. Each seed chooses its own layout, workload, timeouts and mix of faults."""
from .cluster import APART, FIVE, NODES, OVERLAPPING, SAME, Cluster, Verdict
from .history import KEYS, Request
from .network import Message, Network, Process, sleep, wait
from .node import Node
from .repair import repair
from .settings import Policy, Rule, Settings
from .sweeps import sweep

CLIENTS = 3
REQUESTS_PER_CLIENT = 4
CLIENT_TIMEOUT_TICKS = 50


class RandomHistory(Network):
    def __init__(self, seed: int, without: Rule | None) -> None:
        super().__init__(seed)
        choice = self.random.choice
        policy = choice([Policy.RETRIES, Policy.CLAIMS, Policy.CLAIMS, Policy.FORWARDING])
        settings = Settings(
            without, Policy.HOLDS | policy,
            early_commit=choice([True, True, False]), aborts_before_holds=choice([0, 2, 3]),
            round_ticks=choice([10, 30]), recovery_ticks=choice([2, 8, 25]), lease_ticks=choice([8, 30]),
            syncs=choice([True, False]), shares_records=choice([True, False]), stall_ticks=choice([3, 10, 40]),
            record_ticks=choice([5, 30, 200]), sites=seed % 3 == 0, retries=seed % 6 == 4,
            retries_sets=seed % 2 == 1, hedges=seed % 6 == 5, stall_chance=0.7)
        self.envelopes = 0 if policy is Policy.FORWARDING else choice([0, 0.5, 1])  # their share of transactions
        self.origins = self.random.sample(range(NODES), 2)  # few, so that request records are reused
        usual = FIVE if settings.sites else SAME
        self.cluster = Cluster(self, settings, choice([SAME, usual, usual, OVERLAPPING, APART, FIVE]))
        self.clients = CLIENTS
        self.loss = choice([0, 0.03, 0.15])
        self.lateness = choice([0.03, 0.1, 0.3])
        self.slow_kind = choice(["", "prepare", "accept", "resolve", "store", "sync", "envelope", "result"])
        self.cut: list[int] = []
        self.sweeps = seed % 4 == 3
        for node in self.cluster.nodes:
            node.clock = self.random.randrange(30)

    def verdict(self) -> Verdict:
        transactions = self.random.choice([0, 0, 0.2] if self.cluster.settings.hedges else [0.3, 0.6, 0.9])
        for _ in range(CLIENTS):
            self.spawn(self.client(transactions))
        self.spawn(self.faults())
        return self.cluster.verdict()

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def delay(self, message: Message) -> int | None:
        if not self.clients:
            return 1
        is_cut = message.source in self.cut and message.target in self.cut
        if message.kind != "sync" and (is_cut or self.chance(self.loss)):
            return None
        is_late = self.chance(0.6 if message.kind == self.slow_kind else self.lateness)
        return self.random.randint(2, self.random.choice([5, 15, 60])) if is_late else 1

    def client(self, transactions: float) -> Process[None]:
        choice = self.random.choice
        for _ in range(REQUESTS_PER_CLIENT):
            yield from sleep(self.random.randint(1, choice([2, 20])))
            requests = self.submit(self.chance(transactions))
            yield from wait(lambda: all(request.reply for request in requests), CLIENT_TIMEOUT_TICKS)
        self.clients -= 1

    def commands(self, is_transaction: bool) -> str:
        choice = self.random.choice
        keys = choice(["ab", "ab", "ab", "aa", "bb"]) if is_transaction else choice(KEYS)
        return ", ".join(f"{choice(['ADD', 'ADD', 'GET', 'GET', 'SET'])} {key}" for key in keys)

    def submit(self, is_transaction: bool) -> list[Request]:
        choice = self.random.choice
        if self.cluster.settings.hedges and not is_transaction:
            return [self.submit_racing_command()]
        replica = choice(self.cluster.live_members(choice(KEYS))).id
        if not is_transaction or not self.chance(self.envelopes):
            return [self.cluster.submit(replica, self.commands(is_transaction))]
        origin = choice([number for number in self.origins if self.cluster.nodes[number].is_up])
        return self.cluster.send_envelope(origin, replica, [self.commands(True) for _ in range(choice([1, 1, 2]))])

    def submit_racing_command(self) -> Request:
        """Uses a single key, and any node as a reader or as the sender of a SET."""
        choice = self.random.choice
        replica = choice(self.cluster.live_members("a")).id
        anyone = choice([node.id for node in self.cluster.nodes if node.is_up])
        command = choice(["GET a", "GET a", "ADD a", "ADD a", "SET a", "SET a", "SET a"])
        if command == "SET a" and self.chance(0.6):
            return self.cluster.forward(anyone, replica, command)
        return self.cluster.submit(anyone if command == "GET a" else replica, command)

    def faults(self) -> Process[None]:
        cluster = self.cluster
        repairs, cuts, restarts, outages, wipes, moves, deaths = (
            self.random.choice([0, rate]) for rate in (0.15, 0.05, 0.015, 0.004, 0.04, 0.03, 0.005))
        while self.clients:
            key = self.random.choice(list(cluster.map))
            node, other = self.random.sample(cluster.live_members(key), 2)
            if self.chance(repairs):
                repair(node, other.id, key)
            if self.sweeps and self.chance(0.2):
                node.spawn(sweep(node, (other.id, self.random.randint(0, other.run))))
            if self.chance(cuts):
                self.cut = self.random.choice([[], [node.id, other.id]])
            if self.chance(restarts):
                self.restart(node.id)
            if self.chance(outages):
                for number in range(NODES):
                    cluster.crash(number)
            if self.chance(wipes) and cluster.is_in_sync():
                cluster.wipe(node.id)
            if self.chance(wipes):
                self.spawn(self.lose_log_tail(node))
            if self.chance(moves) and self.is_stable(key):
                live = [each.id for each in cluster.nodes if each.is_up]
                self.spawn(cluster.move(key, tuple(self.random.sample(live, len(cluster.map[key].members)))))
            if self.chance(deaths) and cluster.is_in_sync() and all(map(self.is_stable, cluster.map)):
                deaths = 0
                self.replace(node.id)
            yield

    def restart(self, number: int) -> None:
        if self.chance(0.5):
            self.cluster.reshard(number)
        else:
            self.cluster.crash(number)

    def lose_log_tail(self, node: Node) -> Process[None]:
        """Rolls one node back by a few ticks, which can also bring back a lock that it had released."""
        view = dict(node.view)
        forced_syncs = node.forced_syncs
        synced = {key: replica.snapshot() for key, replica in node.replicas.items()}
        yield from sleep(self.random.randint(1, 15))
        if self.cluster.is_in_sync() and node.view == view and node.forced_syncs == forced_syncs:
            node.replicas = synced
            self.cluster.restart(node.id)

    def is_stable(self, key: str) -> bool:
        """Whether the partition can start a move: every node knows its placement, and a spare node exists."""
        placement = self.cluster.map[key]
        is_known = all(node.view[key] == placement for node in self.cluster.nodes)
        return is_known and len(placement.sets) == 1 and len(placement.members) < NODES

    def replace(self, gone: int) -> None:
        self.cluster.nodes[gone].is_up = False
        for key in self.cluster.map:
            members = self.cluster.map[key].members
            if gone in members:
                spare = self.random.choice([number for number in range(NODES) if number not in members])
                self.spawn(self.cluster.move(key, tuple(spare if each == gone else each for each in members), gone))
