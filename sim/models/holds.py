"""Holds, which reserve keys before a transaction runs: a queue at each key's coordinator, then a Paxos promise."""
from functools import partial

from .commands import newest
from .network import Process, wait
from .node import Node
from .quorum import Round, granted
from .replica import Reading, Version


class Holds:
    def __init__(self, node: Node) -> None:
        self.node = node
        self.id = node.new_version()
        self.coordinators: dict[str, int] = {}
        self.replies: dict[str, tuple[Version, Reading] | None] = {}

    def acquire(self, key: str) -> Process[tuple[Version, Reading] | None]:
        members = self.node.view[key].members
        self.coordinators[key] = next(peer for peer in members if self.node.peers[peer].is_up)
        self.node.send("hold", self.coordinators[key], key, lambda peer: peer.spawn(self.serve(key, peer)))
        yield from wait(lambda: key in self.replies, self.node.settings.lease_ticks)
        return self.replies.get(key)

    def release(self) -> None:
        for key, coordinator in self.coordinators.items():
            self.node.send("release", coordinator, key, partial(self.drop, key))

    def drop(self, key: str, coordinator: Node) -> None:
        if self.id in coordinator.memory.holders[key]:
            coordinator.memory.holders[key].remove(self.id)

    def serve(self, key: str, coordinator: Node) -> Process[None]:
        lease = coordinator.settings.lease_ticks
        queue = coordinator.memory.holders[key]
        queue.append(self.id)
        coordinator.network.later(lease, partial(self.drop, key, coordinator))
        if not (yield from wait(lambda: queue[:1] == [self.id], lease)):
            return
        version = coordinator.new_version()
        promises: Round[Reading] = Round(coordinator, "promise", key, lambda peer: peer.promise(key, version, True))
        reply = (version, newest(promises.answers.values())) if (yield from granted(promises)) else None
        coordinator.send("reply", self.node.id, key, lambda _: self.replies.setdefault(key, reply))
