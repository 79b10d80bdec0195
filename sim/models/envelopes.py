"""Forwarded transactions. A client's node (the origin) sends commands in one message (an envelope) to the node that
runs all transactions on their keys (the home). A replicated request record ensures that they apply at most once."""
from functools import partial
from typing import NamedTuple

from .history import Request
from .network import Process, wait
from .node import Node
from .quorum import Round, granted
from .replica import LIVE, ZERO, Entry, Receipt, Refusal, Replies, Row, Version
from .settings import Rule
from .transactions import Group, enqueue

SETTLE_ATTEMPTS = 4
CLOCK_SETBACK_TICKS = 20


class Envelope(NamedTuple):
    origin: int
    requests: list[Request]
    record: str  # the key of the request record
    id: Version


def write_record(node: Node, envelope: Envelope, version: Version, replies: Replies) -> Entry:
    """Also schedules the expiry of the value, on each replica at a time of its own."""
    def expire(peer: Node) -> None:
        peer.replicas[envelope.record].expire(version)

    ticks = node.settings.record_ticks
    for peer in node.peers:
        node.network.later(node.network.random.randint(ticks, ticks + ticks // 4), partial(expire, peer))
    return Entry(Row(), version, LIVE, Receipt(envelope.id, replies))


class HomeGroup(Group):
    """Runs the first commands of an envelope at its home. The others return unrun."""

    def __init__(self, node: Node, envelope: Envelope) -> None:
        count = node.network.random.randint(1, len(envelope.requests))
        super().__init__(node, envelope.requests[:count])
        self.envelope = envelope

    def execute(self, entries: dict[str, Entry]) -> None:
        super().execute(entries)
        if any(request.writes for request in self.requests) and self.node.follows(Rule.SAME_BATCH):
            entries[self.envelope.record] = write_record(self.node, self.envelope, self.envelope.id, self.replies)

    def learn_from(self, key: str, refusal: Refusal) -> None:
        super().learn_from(key, refusal)
        self.is_abandoned |= key == self.envelope.record and refusal.row is not None


def serve(envelope: Envelope, answers: list[Replies | None], home: Node) -> Process[None]:
    """Answers with the replies of the commands that ran, or with None if the outcome is unknown."""
    group = HomeGroup(home, envelope)
    outcome = yield from group.run()
    answer: Replies | None = group.replies if outcome else ()
    if outcome is None and home.follows(Rule.NOT_RUN):
        answer = None
    home.send("result", envelope.origin, "", lambda _: answers.append(answer))


def cancel(node: Node, envelope: Envelope) -> Process[bool | None]:
    entry = write_record(node, envelope, new_id(node), ())
    return Group(node, []).commit({envelope.record: entry}, is_held=False)


def read_record(node: Node, key: str) -> Process[Receipt | None]:
    """Only committed batches store a record, so any replica's value is final, whatever locks it has."""
    rows: Round[Row] = Round(node, "query", key, lambda peer: peer.replicas[key].row)
    yield from granted(rows)
    return max(rows.answers.values()).receipt if rows.answers else None


def settle(node: Node, envelope: Envelope) -> Process[Replies | None]:
    """Returns None if the outcome stays unknown, which the clients see as TIMEOUT."""
    for _ in range(SETTLE_ATTEMPTS):
        if node.follows(Rule.CANCEL) and (yield from cancel(node, envelope)):
            return ()
        receipt = yield from read_record(node, envelope.record)
        if receipt is None:
            continue
        if receipt.envelope == envelope.id or receipt.envelope != ZERO and not node.follows(Rule.OWN_RESULTS):
            return receipt.replies
        if not node.follows(Rule.CANCEL) or receipt.envelope == ZERO and not node.follows(Rule.NO_VALUE_NO_PROOF):
            return ()
    return None


def conclude(node: Node, envelope: Envelope, replies: Replies) -> None:
    """Answers the commands that ran, and runs the others on this node."""
    for request, reply in zip(envelope.requests, replies):
        request.answer(reply, node.network.now)
    enqueue(envelope.requests[len(replies):], node)


def obey_late_answer(node: Node, envelope: Envelope, answers: list[Replies | None]) -> Process[None]:
    """The defect that `Rule.ONLY_RECORD` forbids."""
    if (yield from wait(lambda: answers, node.settings.request_ticks)) and answers[0] is not None:
        conclude(node, envelope, answers[0])


def new_id(node: Node) -> Version:
    """IDs are unique and rise within a run, but a later run may start below an earlier one."""
    time, _ = node.new_version()
    return max(1, time - node.run % 2 * CLOCK_SETBACK_TICKS), node.id + time * len(node.peers)


def send_home(node: Node, home: int, requests: list[Request]) -> Process[None]:
    envelope = Envelope(node.id, requests, node.memory.free_request_records.pop(), new_id(node))
    answers: list[Replies | None] = []
    node.send("envelope", home, "", lambda peer: peer.spawn(serve(envelope, answers, peer)))
    replies = answers[0] if (yield from wait(lambda: answers, node.settings.stall_ticks)) else None
    if replies is None:
        if not node.follows(Rule.ONLY_RECORD):
            node.spawn(obey_late_answer(node, envelope, answers))
        replies = yield from settle(node, envelope)
    node.memory.free_request_records.append(envelope.record)
    if replies is not None:
        conclude(node, envelope, replies)
