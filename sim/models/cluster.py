"""Five nodes, the events that clients and operators cause, and the verdict on the resulting history."""
from enum import Enum
from functools import partial

from .blind_writes import forward_set
from .commands import run_command
from .contacts import Contacts
from .envelopes import send_home
from .history import KEYS, Request, Step, serializable
from .network import Network, Process
from .node import Memory, Node, Placement
from .recovery import watch_lock
from .repair import catch_up
from .replica import ZERO, Replica
from .settings import Rule, Settings
from .transactions import enqueue

Layout = tuple[tuple[int, ...], ...]  # the replicas of each key
SAME: Layout = ((0, 1, 2), (0, 1, 2))
OVERLAPPING: Layout = ((0, 1, 2), (1, 2, 3))
APART: Layout = ((0, 1, 2), (2, 3, 4))
FIVE: Layout = ((0, 1, 2, 3, 4), (0, 1, 2, 3, 4))
NODES = 5
SETTLE_TICKS = 10_000
MAP_DELAY_TICKS = 20


class Verdict(Enum):
    GOOD = "good"
    WRONG = "not serializable"
    DOUBLED = "applied twice"
    STUCK = "stuck"


class Cluster:
    def __init__(self, network: Network, settings: Settings, layout: Layout) -> None:
        self.network = network
        self.settings = settings
        self.map = {key: Placement(0, (replicas,)) for key, replicas in zip(KEYS, layout)}
        self.requests: list[Request] = []
        self.nodes: list[Node] = []
        for _ in range(NODES):
            self.nodes.append(Node(network, settings, self.nodes, self.map))

    def new_request(self, origin: int, text: str) -> Request:
        """Takes text such as "GET a, ADD b". Arguments are unique, so a value identifies the writes that made it."""
        argument = 16 ** len(self.requests)
        steps = tuple(Step(command, key, argument) for command, key in map(str.split, text.split(",")))
        request = Request(origin, steps, self.network.now)
        self.requests.append(request)
        return request

    def submit(self, origin: int, text: str) -> Request:
        request = self.new_request(origin, text)
        node = self.nodes[origin]
        if len(request.steps) > 1:
            enqueue([request], node)
        else:
            node.spawn(run_command(node, request))
        return request

    def forward(self, origin: int, coordinator: int, text: str) -> Request:
        request = self.new_request(origin, text)
        self.nodes[origin].spawn(forward_set(self.nodes[origin], coordinator, request))
        return request

    def send_envelope(self, origin: int, home: int, texts: list[str]) -> list[Request]:
        requests = [self.new_request(origin, text) for text in texts]
        node = self.nodes[origin]
        if not node.memory.free_request_records:
            node.request_records.append(self.add_request_record())
            node.memory.free_request_records.append(node.request_records[-1])
        node.spawn(send_home(node, home, requests))
        return requests

    def add_request_record(self) -> str:
        """Adds a key that nobody has written yet, so its replicas are in sync."""
        key = f"request {len(self.map)}"
        self.map[key] = Placement(0, self.map["b"].sets[-1:])
        for node in self.nodes:
            node.view[key] = self.map[key]
            node.replicas[key] = Replica(key, self.settings, node.is_member(key))
            node.sync_now()
        return key

    def crash(self, number: int) -> None:
        """Under `durability always`, the node loses only what it has not revealed, so its replicas stay in sync."""
        node = self.nodes[number]
        if self.settings.syncs:
            node.replicas = node.log.durable.replicas
        self.restart(number, clean=self.settings.syncs)

    def restart(self, number: int, clean: bool = False) -> None:
        """The log survives, but only a clean stop proves that, so the replicas otherwise have to catch up."""
        node = self.nodes[number]
        node.run += 1
        node.memory = Memory(free_request_records=list(node.request_records), contacts=Contacts(node.time))
        for key, replica in node.replicas.items():
            replica.in_sync &= clean
            replica.floor = max(each.floor for each in node.replicas.values())  # the log holds one bound for all keys
            replica.unexpired = ZERO
            replica.forget_attempts()
            replica.forgotten = replica.row.version
            if not node.follows(Rule.DURABLE):
                replica.lock = None
            node.spawn(watch_lock(node, key))
            node.spawn(catch_up(node, key))
        node.sync_now()

    def reshard(self, number: int) -> None:
        """Restarts with another number of shards, which splits the prepared parts or joins their pieces again."""
        node = self.nodes[number]
        node.has_one_shard = not node.has_one_shard
        node.split_parts = {}
        if not node.has_one_shard:
            locks = [replica.lock for replica in node.replicas.values()]
            node.split_parts = {batch: key for key, batch in zip(node.replicas, locks)
                                if batch and locks.count(batch) > 1}
        self.restart(number, clean=True)

    def wipe(self, number: int) -> None:
        self.nodes[number].replicas = {key: Replica(key, self.settings, in_sync=False) for key in self.map}
        self.nodes[number].view = dict(self.map)
        self.restart(number)

    def move(self, key: str, replicas: tuple[int, ...], gone: int | None = None) -> Process[None]:
        before = self.map[key]
        self.publish(key, Placement(before.epoch + 1, (before.sets[0], replicas), gone))
        newcomers = [self.nodes[number] for number in replicas if number not in before.sets[0]]
        for node in newcomers:
            node.learn(key, self.map[key])
            node.spawn(catch_up(node, key))
        while not all(node.replicas[key].in_sync for node in newcomers):
            yield
        self.publish(key, Placement(before.epoch + 2, (replicas,)))

    def publish(self, key: str, placement: Placement) -> None:
        self.map[key] = placement
        for node in self.nodes:
            self.network.later(self.network.random.randint(1, MAP_DELAY_TICKS), partial(node.learn, key, placement))

    def live_members(self, key: str) -> list[Node]:
        return [self.nodes[number] for number in self.map[key].members if self.nodes[number].is_up]

    def is_in_sync(self) -> bool:
        return all(node.replicas[key].in_sync for key in self.map for node in self.live_members(key))

    def verdict(self) -> Verdict:
        """Once the faults have ended, all work must finish, no lock may remain, and every key must be readable."""
        self.network.run(SETTLE_TICKS, until=lambda: not self.network.events)
        is_locked = any(node.replicas[key].lock for key in self.map for node in self.live_members(key))
        reads = [self.submit(self.live_members(key)[-1].id, f"GET {key}") for key in KEYS]
        self.network.run(self.settings.request_ticks, until=lambda: not self.network.events)
        if any(len(request.applied_by) > 1 for request in self.requests):
            return Verdict.DOUBLED
        if not serializable(self.requests):
            return Verdict.WRONG
        is_live = self.is_in_sync() and not is_locked and all(read.reply for read in reads)
        return Verdict.GOOD if is_live else Verdict.STUCK
