"""When a node last heard from each peer about a partition, which tells an outcome check whom it may ignore."""
from collections.abc import Collection


class Contacts:
    def __init__(self, started: int = -1) -> None:
        self.started = started  # an earlier run may have heard from anyone until then
        self.heard: dict[tuple[str, int], int] = {}
        self.ignored: dict[tuple[str, int], int] = {}  # when this node last let a check ignore the peer

    def ignore(self, key: str, peers: Collection[int], now: int) -> None:
        self.ignored.update({(key, peer): now for peer in peers})

    def silent_since(self, key: str, time: int, among: Collection[int]) -> frozenset[int]:
        return frozenset(peer for peer in among if self.heard.get((key, peer), self.started) < time)
