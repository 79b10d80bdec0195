"""The coordinator's side of one write batch: prepare, commit, apply, and reuse of the commit record."""
from functools import partial

from .claims import is_outranked
from .network import Process, sleep, wait
from .node import Node
from .quorum import Round, granted
from .recovery import decide, propose, resolve, watch_lock
from .replica import ZERO, Accepted, Batch, Entry, Record, Refusal, Version
from .settings import Rule

DECIDE_ATTEMPTS = 3


def take_record(node: Node, home: str) -> tuple[Record, int]:
    if node.memory.free_records[home]:
        return node.memory.free_records[home].pop()
    node.memory.records_created += 1
    return Record(home, node.id, node.run if node.follows(Rule.NEW_RECORDS) else 0, node.memory.records_created), 1


class Commit:
    def __init__(self, node: Node, entries: dict[str, Entry], is_held: bool, age: Version, aborts: int) -> None:
        self.node = node
        self.run = node.run
        self.view = dict(node.view)
        self.home = max(entries)
        self.batch = Batch(*take_record(node, self.home), entries, is_held, age, aborts)
        self.proposal = Accepted((self.batch.sequence, ZERO), True)
        self.is_early = False  # the local votes come first
        self.votes: dict[str, Round[bool]] = {
            key: Round(node, "prepare", key, partial(self.vote, key)) for key in entries}
        self.is_early = node.settings.early_commit and self.is_half_of_quorum(node)

    def is_half_of_quorum(self, node: Node) -> bool:
        for key in self.batch.entries:
            replica = node.replicas[key]
            sets = self.view[key].sets
            is_stable = replica.in_sync and len(sets) == 1 or not node.follows(Rule.EARLY_STABLE)
            if replica.lock is not self.batch or len(sets[0]) != 3 or not is_stable:
                return False
        return True

    def vote(self, key: str, peer: Node) -> bool | Refusal:
        """Runs on a replica. A vote says whether the replica has also accepted the commit."""
        if not self.batch.is_held and is_outranked(peer, key, self.batch.age):
            return Refusal()
        if refusal := peer.replicas[key].prepare(self.batch):
            return refusal
        peer.spawn(watch_lock(peer, key))
        is_stale = any(peer.memory.served.get((each, self.node.id), 0) > self.run for each in self.batch.entries)
        if not self.is_early or not self.is_half_of_quorum(peer) or is_stale and peer.follows(Rule.EARLY_RUN):
            return False
        return peer.replicas[self.home].accept(self.batch.record, self.proposal) is True

    def outcome(self) -> Process[bool | None]:
        if (yield from granted(*self.votes.values())):
            accepts = propose(self.node, self.batch.record, self.proposal)
            for votes in self.votes.values():
                for peer, has_accepted in votes.answers.items():
                    if has_accepted and accepts.placement == self.view[self.home]:
                        accepts.record(peer, votes.voters[peer], True)
            if (yield from granted(accepts)):
                return True
        elif not self.is_early or any(votes.is_refused() for votes in self.votes.values()):
            return False
        if not self.node.follows(Rule.NO_GUESS):
            return False
        for _ in range(DECIDE_ATTEMPTS):
            if (commit := (yield from decide(self.node, self.batch))) is not None:
                return commit
            yield from sleep(self.node.network.random.randint(1, 10))
        return None

    def finish(self, commit: bool) -> Process[None]:
        rounds = resolve(self.node, self.batch, commit)

        def is_applied() -> bool:
            if not self.node.follows(Rule.VOTERS_APPLY):
                return all(each.is_granted for each in rounds)
            return all(each.is_quorum(self.votes[each.key].voters) for each in rounds)

        must_wait = commit and self.node.follows(Rule.REUSE)
        if not must_wait or (yield from wait(is_applied, self.node.settings.round_ticks)):
            self.node.memory.free_records[self.home].append((self.batch.record, self.batch.sequence + 1))
