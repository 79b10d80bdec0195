"""Advisory, expiring claims, which make younger work wait for older work."""
from collections.abc import Iterable
from functools import partial

from .network import Process
from .node import Node
from .replica import Version
from .settings import Policy


def has_older_claim(node: Node, key: str, age: Version) -> bool:
    return any(claimed == key and other < age and expiry > node.network.now
               for (claimed, other), expiry in node.memory.claims.items())


class Claim:
    def __init__(self, node: Node, keys: Iterable[str], begin: int) -> None:
        self.node = node
        self.keys = sorted(keys)
        self.age = (begin, node.id)
        self.expiry = 0

    def announce(self) -> None:
        settings = self.node.settings
        now = self.node.network.now
        if Policy.CLAIMS in settings.policy and self.expiry - now < settings.lease_ticks // 2:
            self.broadcast(now + settings.lease_ticks)

    def withdraw(self) -> None:
        if self.expiry:
            self.broadcast(0)

    def broadcast(self, expiry: int) -> None:
        def note(key: str, peer: Node) -> None:
            peer.memory.claims[key, self.age] = expiry
            if not expiry:
                del peer.memory.claims[key, self.age]

        self.expiry = expiry
        for key in self.keys:
            for target in self.node.view[key].members:
                self.node.send("claim", target, key, partial(note, key))

    def await_turn(self) -> Process[None]:
        for _ in range(self.node.settings.request_ticks):
            if not any(self.node.replicas[key].lock or has_older_claim(self.node, key, self.age) for key in self.keys):
                return
            self.announce()
            yield
