"""The coordinator's side of one write batch: prepare, commit, apply, and reuse of the commit record."""
from collections.abc import Collection
from functools import partial

from .claims import has_older_claim
from .network import Process, sleep, wait
from .node import Node
from .quorum import Round, Voter, granted
from .recovery import decide, propose, watch_lock
from .replica import ZERO, Accepted, Batch, Record, Refusal
from .settings import Rule

DECIDE_ATTEMPTS = 3
SHARED_HOME = "b"


def take_record(node: Node, home: str) -> tuple[Record, int]:
    if node.memory.free_records[home]:
        return node.memory.free_records[home].pop()
    node.memory.records_created += 1
    return Record(home, node.id, node.run if node.follows(Rule.NEW_RECORDS) else 0, node.memory.records_created), 1


def choose_home(node: Node, keys: Collection[str]) -> str:
    """The partition of the commit record."""
    is_shared = node.settings.shares_records and node.view[SHARED_HOME].sets == node.view[max(keys)].sets
    return SHARED_HOME if is_shared else max(keys)


class Commit:
    def __init__(self, node: Node, batch: Batch) -> None:
        self.node = node
        self.run = node.run
        self.view = dict(node.view)
        self.batch = batch
        self.home = batch.record.home
        self.proposal = Accepted((batch.sequence, ZERO), True)
        self.is_early = False  # the local votes come first
        defers_peers = node.settings.syncs or node.settings.sites
        self.votes: dict[str, Round[bool]] = {
            key: Round(node, "prepare", key, partial(self.vote, key), defers_peers=defers_peers)
            for key in batch.entries}
        self.is_early = node.settings.early_commit and self.is_half_of_quorum(node)
        if defers_peers:
            self.ask_peers()

    def ask_peers(self) -> None:
        for votes in self.votes.values():
            if self.is_early and self.node.follows(Rule.EARLY_DURABLE):
                self.node.when_durable(votes.ask_peers)
            else:
                votes.ask_peers()

    def is_half_of_quorum(self, node: Node) -> bool:
        for key in (*self.batch.entries, self.home):
            replica = node.replicas[key]
            sets = self.view[key].sets
            is_stable = replica.in_sync and len(sets) == 1 or not node.follows(Rule.EARLY_STABLE)
            is_ready = replica.lock is self.batch if key in self.batch.entries else node.view[key] == self.view[key]
            if not is_ready or len(sets[0]) != 3 or not is_stable:
                return False
        return True

    def vote(self, key: str, peer: Node) -> bool | Refusal:
        """Runs on a replica. A vote says whether the replica has also accepted the commit."""
        if self.batch.record.series in peer.memory.ended_series and peer.follows(Rule.SWEEP_REFUSES):
            return Refusal()
        if not self.batch.is_held and has_older_claim(peer, key, self.batch.age):
            return Refusal()
        if refusal := peer.replicas[key].prepare(self.batch):
            return refusal
        peer.spawn(watch_lock(peer, key))
        return self.on_prepared(key, peer)

    def on_prepared(self, key: str, peer: Node) -> bool:
        is_stale = any(peer.memory.served.get((each, self.node.id), 0) > self.run for each in self.batch.entries)
        if not self.is_early or not self.is_half_of_quorum(peer) or is_stale and peer.follows(Rule.EARLY_RUN):
            return False
        return peer.replicas[self.home].accept(self.batch.record, self.proposal) is True

    def early_acceptors(self) -> dict[int, Voter]:
        acceptors = {peer: votes.voters[peer] for votes in self.votes.values()
                     for peer, has_accepted in votes.answers.items() if has_accepted}
        if self.node.follows(Rule.EARLY_STALE):
            return acceptors
        return {peer: voter._replace(served={}) for peer, voter in acceptors.items()}

    def begin_accepts(self) -> Round[bool]:
        return propose(self.node, self.batch.record, self.proposal)

    def accepted(self) -> Process[bool]:
        """Any majority decides, including two peers whose votes arrive before the coordinator's log is synced."""
        accepts = self.begin_accepts()

        def has_ended() -> bool:
            for peer, voter in self.early_acceptors().items():
                if peer not in accepts.voters and accepts.placement == self.view[self.home]:
                    accepts.record(peer, voter, True)
            return accepts.is_granted or accepts.is_refused()

        if self.early_acceptors() and not self.node.follows(Rule.EARLY_MAJORITY):
            return True
        yield from wait(has_ended, self.node.settings.round_ticks)
        return accepts.is_granted

    def outcome(self) -> Process[bool | None]:
        if (yield from granted(*self.votes.values())):
            if (yield from self.accepted()):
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

    def confirm(self, key: str, commit: bool, peer: Node) -> bool | Refusal:
        """Runs on a replica. One shard gets the outcome of a part, and its answer counts for all keys of the part."""
        if key == peer.split_parts.get(self.batch, key):
            peer.replicas[key].resolve(self.batch, commit)
        return Refusal() if self.batch in peer.split_parts and peer.follows(Rule.SPLIT_PART) else True

    def finish(self, commit: bool) -> Process[None]:
        rounds: list[Round[bool]] = [
            Round(self.node, "resolve", key, partial(self.confirm, key, commit)) for key in self.batch.entries]

        def is_applied() -> bool:
            if not self.node.follows(Rule.VOTERS_APPLY):
                return all(each.is_granted for each in rounds)
            return all(each.is_quorum(self.votes[each.key].voters) for each in rounds)

        must_wait = commit and self.node.follows(Rule.REUSE)
        if not must_wait or (yield from wait(is_applied, self.node.settings.round_ticks)):
            self.node.memory.free_records[self.home].append((self.batch.record, self.batch.sequence + 1))
