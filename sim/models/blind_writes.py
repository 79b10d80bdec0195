"""A blind SET, and its retry if no quorum acknowledges it. The first attempt may have taken effect nevertheless."""
from enum import Enum, auto
from typing import NamedTuple

from .history import Request
from .network import Process, wait
from .node import Node
from .quorum import Round, granted
from .replica import Blocked, Reading, Refusal, Row, Version
from .settings import Rule


class Evidence(Enum):
    NEVER_STORED = auto()
    STORED = auto()
    UNKNOWN = auto()


class Report(NamedTuple):
    reading: Reading
    evidence: Evidence


def run_set(node: Node, request: Request) -> Process[None]:
    placement = node.view[request.steps[0].key]
    version = node.new_version()
    yield from store(node, request, Row(version, request.id, is_blind=True, blind_base=version))
    if not request.reply and node.settings.retries_sets and node.view[request.steps[0].key] == placement:
        yield from retry(node, request, version)


def store(node: Node, request: Request, row: Row) -> Process[None]:
    key = request.steps[0].key
    request.attempts += 1
    stores: Round[bool] = Round(node, "store", key, lambda peer: peer.replicas[key].store(row))
    if (yield from granted(stores)):
        request.answer((request.id,), node.network.now)


def report(peer: Node, key: str, first: Version, ballot: Version) -> Report | Refusal | Blocked:
    """Promises the ballot, so that the evidence cannot change."""
    reading = peer.promise(key, ballot)
    if not isinstance(reading, Reading):
        return reading
    replica = peer.replicas[key]
    if first == replica.row.blind_base and reading.is_accepted and replica.in_sync:
        return Report(reading, Evidence.STORED)
    if first in replica.replaced and peer.follows(Rule.REPLACED_SETS):
        return Report(reading, Evidence.STORED)
    is_forgotten = first <= replica.forgotten and peer.follows(Rule.FORGOTTEN_SETS)
    return Report(reading, Evidence.UNKNOWN if is_forgotten or not replica.in_sync else Evidence.NEVER_STORED)


def retry(node: Node, request: Request, first: Version) -> Process[None]:
    """Leaves the request without an answer if the replicas cannot tell whether a quorum has stored the attempt."""
    key = request.steps[0].key
    ballot = node.new_version()
    reports: Round[Report] = Round(node, "promise", key, lambda peer: report(peer, key, first, ballot))

    def having(evidence: Evidence) -> set[int]:
        return {peer for peer, answer in reports.answers.items() if answer.evidence is evidence}

    def is_excluded() -> bool:
        if not node.follows(Rule.SILENT_HOLDERS):
            return True
        return any(2 * len(having(Evidence.NEVER_STORED) & set(each)) >= len(each) for each in reports.sets)

    def is_committed() -> bool:
        return bool(reports.voters) and reports.is_quorum(having(Evidence.STORED))

    if not (yield from wait(lambda: is_committed() or reports.is_granted and is_excluded(), node.settings.round_ticks)):
        return
    base = max(answer.reading for answer in reports.answers.values()).row
    if is_committed():
        request.answer((request.id,), node.network.now)
    elif base.blind_base == first:
        yield from store(node, request, base._replace(version=ballot, is_blind=False))
    else:
        yield from store(node, request, Row(ballot, request.id, blind_base=base.blind_base))
