"""Deciding a batch through Paxos on its commit record, and releasing its locks."""
from .network import Process, sleep
from .node import Node
from .quorum import Round, granted
from .replica import Accepted, Batch, Record
from .settings import Rule


def propose(node: Node, record: Record, proposal: Accepted) -> Round[bool]:
    home = record.home
    return Round(node, "accept", home, lambda peer: peer.replicas[home].accept(record, proposal), on_record=True)


def decide(node: Node, batch: Batch) -> Process[bool | None]:
    """Returns whether to apply the batch, or None if this attempt found no quorum."""
    home = batch.record.home
    ballot = (batch.sequence, node.new_version())
    promises: Round[Accepted] = Round(
        node, "ballot", home, lambda peer: peer.replicas[home].promise_ballot(batch.record, ballot), on_record=True)
    has_quorum = yield from granted(promises)
    highest = max(promises.answers.values(), default=Accepted())
    if highest.ballot[0] > batch.sequence:
        return False
    if not has_quorum:
        return None
    commit = highest.ballot[0] == batch.sequence and highest.commit and node.follows(Rule.ADOPT)
    if not node.follows(Rule.ACCEPT_ROUND):
        return commit
    return commit if (yield from granted(propose(node, batch.record, Accepted(ballot, commit)))) else None


def resolve(node: Node, batch: Batch, commit: bool) -> list[Round[bool]]:
    def start(key: str) -> Round[bool]:
        return Round(node, "resolve", key, lambda peer: peer.replicas[key].resolve(batch, commit))
    return [start(key) for key in batch.entries]


def recover(node: Node, batch: Batch) -> Process[None]:
    commit = yield from decide(node, batch)
    if commit is not None:
        resolve(node, batch, commit)


def watch_lock(node: Node, key: str) -> Process[None]:
    batch = node.replicas[key].lock
    if batch is None:
        return
    ticks = node.settings.recovery_ticks << min(batch.aborts, node.settings.recovery_doublings)
    while node.replicas[key].lock is batch:
        yield from sleep(node.network.random.randint(ticks, 2 * ticks))
        if node.replicas[key].lock is batch:
            yield from recover(node, batch)
        ticks = max(ticks, node.settings.round_ticks)  # competing recoveries must leave each other time to finish
