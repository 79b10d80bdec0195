"""A node: its replicas, its view of the cluster map, and the state that a restart loses."""
from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from .contacts import Contacts
from .history import Request
from .log import Log
from .network import Action, Message, Network, Process
from .replica import Batch, Blocked, Reading, Record, Refusal, Replica, Series, Version
from .settings import Settings


def site_of(node: int) -> int:
    return node % 3


class Placement(NamedTuple):
    epoch: int
    sets: tuple[tuple[int, ...], ...]  # the current replicas, then the next ones during a move
    gone: int | None = None

    @property
    def members(self) -> list[int]:
        return sorted({node for replicas in self.sets for node in replicas if node != self.gone})


@dataclass(eq=False)
class Write:
    """A blind SET that this node has sent."""
    is_acknowledged: bool = False


@dataclass
class Memory:
    served: dict[tuple[str, int], int] = field(default_factory=dict)  # (key, node): the run that asked to catch up
    claims: dict[tuple[str, Version], int] = field(default_factory=dict)  # (key, age): expiry time
    holders: dict[str, list[Version]] = field(default_factory=lambda: defaultdict(list))
    free_records: dict[str, list[tuple[Record, int]]] = field(default_factory=lambda: defaultdict(list))
    records_created: int = 0
    ended_series: set[Series] = field(default_factory=set)
    free_request_records: list[str] = field(default_factory=list)
    last_written: dict[str, Version] = field(default_factory=dict)  # by an update that this run coordinated
    answered: set[Request] = field(default_factory=set)
    absorbing_sets: dict[str, list[Write]] = field(default_factory=lambda: defaultdict(list))  # in the order sent
    writing: Counter[Request] = field(default_factory=Counter)  # the writes that wait for acknowledgments
    contacts: Contacts = field(default_factory=Contacts)
    queue: list[Request] = field(default_factory=list)
    is_working: bool = False
    forward_to: int = 0
    forward_until: int = 0


class Node:
    def __init__(self, network: Network, settings: Settings, peers: list[Node], view: dict[str, Placement]) -> None:
        self.id = len(peers)
        self.network = network
        self.settings = settings
        self.follows = settings.follows
        self.peers = peers
        self.view = dict(view)
        self.replicas = {key: Replica(key, settings, self.is_member(key)) for key in view}
        self.memory = Memory()
        self.run = 0
        self.is_up = True
        self.clock = 0
        self.request_records: list[str] = []  # all runs use the same names
        self.has_one_shard = True  # otherwise each key has its own
        self.split_parts: dict[Batch, str] = {}  # the key whose shard gets the coordinator's outcome
        self.outcomes: Counter[bool | None] = Counter()
        self.log = Log()
        self.forced_syncs = 0  # the log cannot lose anything from before the last of these
        self.sync_now()

    def is_member(self, key: str) -> bool:
        return self.id in self.view[key].members

    def learn(self, key: str, placement: Placement) -> None:
        if placement.epoch > self.view[key].epoch:
            self.view[key] = placement
            if not self.is_member(key):
                self.replicas[key] = Replica(key, self.settings, in_sync=False)
                self.sync_now()

    def sync_now(self) -> None:
        if self.settings.syncs:
            self.log.end_sync(self.log.begin_sync(self.replicas))

    def when_durable(self, action: Action) -> None:
        """Under `durability always`, delays the action until the present state would survive a crash."""
        if not self.settings.syncs:
            action()
            return
        run = self.run
        checkpoint = self.log.begin_sync(self.replicas)

        def on_synced() -> None:
            if self.is_up and self.run == run:
                self.log.end_sync(checkpoint)
                action()

        self.network.send(Message("sync", self.id, self.id, ""), on_synced)

    @property
    def time(self) -> int:
        return max(self.clock, self.network.now)

    def hear(self, key: str, peer: int) -> None:
        self.memory.contacts.heard[key, peer] = self.time

    def new_version(self) -> Version:
        """Exceeds every version that this node has seen, because messages carry the sender's clock."""
        self.clock = max(self.clock + 1, self.network.now)
        return self.clock, self.id

    def promise(self, key: str, version: Version, for_hold: bool = False) -> Reading | Refusal | Blocked:
        self.network.later(self.settings.lease_ticks, partial(self.replicas[key].expire_promise, version))
        return self.replicas[key].promise(version, for_hold)

    def spawn(self, process: Process[object]) -> None:
        run = self.run
        self.network.spawn(process, lambda: self.is_up and self.run == run)

    def send(self, kind: str, target: int, key: str, handle: Callable[[Node], object]) -> None:
        clock = self.clock
        peer = self.peers[target]

        def deliver() -> None:
            if peer.is_up:
                peer.clock = max(peer.clock, clock)
                if kind not in ("forward", "hedge"):
                    peer.hear(key, self.id)
                handle(peer)

        self.network.send(Message(kind, self.id, target, key), deliver)
