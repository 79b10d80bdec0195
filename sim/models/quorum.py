"""One request to all replicas of a partition, and the rules for counting their votes."""
from collections.abc import Callable, Collection
from typing import Generic, NamedTuple

from .network import Process, T, wait
from .node import Node
from .replica import Blocked, Refusal
from .settings import Rule


class Voter(NamedTuple):
    run: int
    in_sync: bool
    served: dict[tuple[str, int], int]


class Round(Generic[T]):
    def __init__(self, node: Node, kind: str, key: str, handle: Callable[[Node], T | Refusal | Blocked],
                 on_record: bool = False, defers_peers: bool = False) -> None:
        self.node = node
        self.kind = kind
        self.key = key
        self.handle = handle
        self.on_record = on_record
        self.placement = node.view[key]
        self.sets = self.placement.sets if node.follows(Rule.JOINT) else self.placement.sets[:1]
        self.runs = [peer.run for peer in node.peers]
        self.voters: dict[int, Voter] = {}
        self.answers: dict[int, T] = {}
        self.refusals: dict[int, Refusal] = {}
        self.is_granted = False
        self.begin = node.network.now
        for target in self.placement.members:
            if target == node.id or not defers_peers:
                self.ask(target)

    def ask(self, target: int) -> None:
        self.node.send(self.kind, target, self.key, lambda peer: peer.spawn(self.serve(peer)))

    def ask_peers(self) -> None:
        for target in self.placement.members:
            if target != self.node.id:
                self.ask(target)

    def serve(self, peer: Node) -> Process[None]:
        if peer.run != self.runs[peer.id] and peer.follows(Rule.SAME_RUN):
            return
        peer.learn(self.key, self.placement)
        for _ in range(peer.settings.round_ticks):
            if peer.view[self.key] != self.placement and peer.follows(Rule.EPOCH):
                self.reply(peer, Refusal())
                return
            peer.hear(self.key, self.node.id)
            answer = self.handle(peer)
            if not isinstance(answer, Blocked):
                self.reply(peer, answer)
                return
            yield

    def reply(self, peer: Node, answer: T | Refusal) -> None:
        voter = Voter(peer.run, peer.replicas[self.key].in_sync, dict(peer.memory.served))
        peer.when_durable(
            lambda: peer.send("reply", self.node.id, self.key, lambda _: self.record(peer.id, voter, answer)))

    def record(self, peer: int, voter: Voter, answer: T | Refusal) -> None:
        if isinstance(answer, Refusal):
            self.refusals[peer] = answer
        elif self.is_ignored(peer):
            self.refusals[peer] = Refusal()
        else:
            self.voters[peer] = voter
            self.answers[peer] = answer
            self.is_granted = len(self.voters) > 1 and self.is_quorum(self.voters)

    def is_ignored(self, peer: int) -> bool:
        """Whether an outcome check has relied on the peer's silence since this read began."""
        ignored = self.node.memory.contacts.ignored.get((self.key, peer), -1)
        return self.kind == "read" and ignored >= self.begin and self.node.follows(Rule.LATE_READ)

    def is_stale(self, peer: int) -> bool:
        """Whether a later run of the voter has asked to catch up, so that the voter may have lost its vote."""
        newest = max(voter.served.get((self.key, peer), 0) for voter in self.voters.values())
        rule = Rule.STALE_BALLOTS if self.on_record else Rule.STALE_VOTES
        return newest > self.voters[peer].run and self.node.follows(rule)

    def counts(self, peer: int) -> bool:
        if peer not in self.sets[0] and (not self.on_record or self.node.follows(Rule.NEWCOMERS)):
            return True
        return self.voters[peer].in_sync or not self.node.follows(Rule.IN_SYNC)

    def is_quorum(self, among: Collection[int]) -> bool:
        valid = {peer for peer in self.voters if peer in among and not self.is_stale(peer)}
        all_suffice = self.on_record and self.node.follows(Rule.ALL_REPLICAS)
        return all(2 * sum(peer in valid and self.counts(peer) for peer in replicas) > len(replicas)
                   or all_suffice and all(peer in valid or peer == self.placement.gone for peer in replicas)
                   for replicas in self.sets)

    def is_refused(self) -> bool:
        return any(2 * len(self.refusals.keys() & replicas) >= len(replicas) for replicas in self.sets)


def granted(*rounds: Round[T]) -> Process[bool]:
    def all_granted() -> bool:
        return all(each.is_granted for each in rounds)

    ticks = rounds[0].node.settings.round_ticks
    yield from wait(lambda: all_granted() or any(each.is_refused() for each in rounds), ticks)
    return all_granted()
