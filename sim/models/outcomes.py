"""The retry of a SET or an update whose earlier attempt a blind SET may have overwritten, with its request ID."""
from collections.abc import Collection
from typing import NamedTuple

from .history import Request
from .network import Process, wait
from .node import Node
from .quorum import Round, granted
from .replica import Attempt, Blocked, Reading, Refusal, Row, Version
from .settings import Rule

ATTEMPTS = 3
SILENCE_TICKS = 4  # how long a check waits before it does without a replica


class Report(NamedTuple):
    """A replica's answer to an outcome check."""
    reading: Reading
    attempts: tuple[Attempt, ...] = ()  # the request's last attempt here, and those that were built on it
    is_known: bool = True
    silent: frozenset[int] = frozenset()  # the replicas that the check may ignore
    waived: frozenset[int] = frozenset()  # the replicas that it has allowed earlier checks to ignore


def silent_replicas(node: Node, request: Request) -> frozenset[int]:
    if request.id in node.replicas[request.key].vouched:
        return frozenset()
    others = set(node.view[request.key].members) - {node.id}
    return node.memory.contacts.silent_since(request.key, request.since[0], others)


def report(peer: Node, request: Request, ballot: Version, vouches: bool) -> Report | Refusal | Blocked:
    """Promises the ballot, so that the evidence cannot change."""
    reading = peer.promise(request.key, ballot)
    if not isinstance(reading, Reading):
        return reading
    replica = peer.replicas[request.key]
    in_row = replica.row.attempts_from(request.id)
    attempts = in_row or (replica.replaced.get(request.id, ()) if peer.follows(Rule.REPLACED_SETS) else ())
    if not replica.in_sync or in_row and not reading.is_accepted:
        return Report(reading, is_known=False)
    if not attempts:
        return Report(reading, is_known=request.since > replica.forgotten or not peer.follows(Rule.FORGOTTEN_SETS))
    if vouches:
        replica.vouch()
    waived = replica.waived.get(request.id, frozenset())
    has_noticed = peer.network.random.random() < peer.settings.stall_chance
    is_writing = peer.memory.writing[request] and peer.follows(Rule.LATE_WRITE)
    if ballot[1] == peer.id or not has_noticed or is_writing or in_row and peer.follows(Rule.READABLE_COPY):
        return Report(reading, attempts, waived=waived)
    silent = silent_replicas(peer, request)
    peer.memory.contacts.ignore(request.key, silent, peer.network.now)
    if peer.follows(Rule.WAIVED_COPY):
        replica.waived[request.id] = waived | silent
    return Report(reading, attempts, silent=silent, waived=waived)


class OutcomeCheck:
    """Asks all replicas for a promise, and for the last attempt of a request that they have stored."""

    def __init__(self, node: Node, request: Request, vouches: bool) -> None:
        self.node = node
        self.request = request
        self.ballot = node.new_version()
        self.late_from = node.network.now + SILENCE_TICKS
        self.round: Round[Report] = Round(
            node, "promise", request.key, lambda peer: report(peer, request, self.ballot, vouches))
        self.reports = self.round.answers

    @property
    def base(self) -> Row:
        return max(each.reading for each in self.reports.values()).row

    @property
    def attempts(self) -> list[Attempt]:
        return sorted({each.attempts[0] for each in self.reports.values() if each.attempts})

    @property
    def undecided(self) -> set[int]:
        return set(self.round.placement.members) - {peer for peer, each in self.reports.items() if each.is_known}

    @property
    def is_late(self) -> bool:
        return self.node.network.now >= self.late_from

    def holders(self, attempt: Attempt) -> set[int]:
        return {peer for peer, each in self.reports.items() if each.attempts[:1] == (attempt,)}

    def is_majority(self, among: Collection[int | None]) -> bool:
        return all(2 * sum(peer in among for peer in replicas) > len(replicas) for replicas in self.round.sets)

    def may_be_quorum(self, among: Collection[int]) -> bool:
        """A node that is gone may have stored anything."""
        return self.is_majority({*among, self.round.placement.gone})

    def committed(self) -> Attempt | None:
        waived = {peer for each in self.reports.values() for peer in each.waived}
        return next((each for each in self.attempts if self.round.is_quorum(self.holders(each) - waived)), None)

    def in_doubt(self) -> list[Attempt]:
        return [each for each in self.attempts if self.may_be_quorum(self.holders(each) | self.undecided)]

    def is_uncommitted(self) -> bool:
        if not self.node.follows(Rule.SILENT_HOLDERS):
            return True
        return not self.may_be_quorum(self.undecided) and all(map(self.is_cut_off, self.in_doubt()))

    def is_cut_off(self, attempt: Attempt) -> bool:
        """Whether nobody can have seen the attempt on a quorum that includes a replica that has not answered."""
        node = self.node
        holders = self.holders(attempt)
        if not (node.settings.hedges and self.is_late and self.round.placement.gone is None):
            return False
        peers = holders - {node.id}
        with_successor = {peer for peer in peers if len(self.reports[peer].attempts) > 1}
        if self.may_be_quorum(holders):
            return False
        if self.may_be_quorum(with_successor | self.undecided) and node.follows(Rule.PEER_SUCCESSOR):
            return False
        if node.follows(Rule.SILENT_TO_PEERS) and any(self.undecided - self.reports[peer].silent for peer in peers):
            return False
        return self.undecided <= silent_replicas(node, self.request) or not node.follows(Rule.SILENT_HERE)


class Retry:
    """One coordinator's attempts. It does not know that another has answered the client."""

    def __init__(self, node: Node, request: Request, is_hedge: bool = False) -> None:
        self.node = node
        self.request = request
        self.is_hedge = is_hedge
        self.vouches = False
        self.is_answered = False
        self.first = Attempt(request.since, request.id, request.id)  # only a SET has this attempt

    def run(self) -> Process[bool]:
        """Leaves the request without an answer if the replicas cannot tell whether an attempt was committed."""
        node = self.node
        node.clock = max(node.clock, self.request.since[0])
        for _ in range(ATTEMPTS):
            if self.is_answered or not can_coordinate(node, self.request):
                break
            yield from self.attempt()
        return self.is_answered

    def attempt(self) -> Process[None]:
        check = OutcomeCheck(self.node, self.request, self.vouches)

        def is_decided() -> bool:
            if self.node.id not in check.reports or not check.round.is_granted:
                return False
            return bool(check.committed() or (check.is_late or not self.is_hedge) and self.next_row(check))

        yield from wait(lambda: is_decided() or check.round.is_refused(), self.node.settings.round_ticks)
        if not is_decided():
            return
        committed = check.committed()
        if committed and not self.must_write_back(committed):
            if self.vouches or self.node.id in check.holders(committed) or not self.node.follows(Rule.THIRD_CHECKER):
                self.answer(committed)
            self.vouches = True
        elif row := self.next_row(check):
            yield from self.write(check, row)

    def must_write_back(self, committed: Attempt) -> bool:
        return self.is_hedge and committed == self.first and self.node.follows(Rule.HEDGE_WRITES_BACK)

    def infers_commit(self, check: OutcomeCheck) -> bool:
        """The first coordinator of a SET stores it before any other replica does."""
        holders = check.holders(self.first)
        inferred = check.undecided & {self.request.since[1]} if check.is_late else set()
        return self.is_hedge and bool(holders) and check.is_majority(holders | inferred)

    def next_row(self, check: OutcomeCheck) -> Row | None:
        """The row to write at the check's ballot, or None if the answers so far do not allow any."""
        node = self.node
        request = self.request
        base = check.base._replace(version=check.ballot, is_blind=False)
        if base.attempts_from(request.id):
            return base
        may_be_dropped = base.blind_base > request.since
        if self.infers_commit(check) and (may_be_dropped or not node.follows(Rule.NEWER_SET)):
            return base._replace(applied=(*base.applied, self.first))
        if may_be_dropped and not check.is_uncommitted():
            return None
        (reply,) = request.execute({request.key: base.value})
        return base._replace(value=reply, applied=(*base.applied, Attempt(check.ballot, request.id, reply)))

    def write(self, check: OutcomeCheck, row: Row) -> Process[None]:
        replica = self.node.replicas[self.request.key]
        attempt = row.attempts_from(self.request.id)[0]
        is_inferred = attempt == self.first and not check.base.attempts_from(self.request.id)
        if is_inferred and not self.node.follows(Rule.HEDGE_WRITES_BACK):
            self.answer(attempt)
            return
        if not can_coordinate(self.node, self.request) or replica.store(row) is not True:
            return
        if attempt.version == check.ballot and check.in_doubt():
            self.node.memory.contacts.ignore(self.request.key, check.undecided, self.node.network.now)
        if attempt.version == check.ballot and self.node.follows(Rule.RETRACT):
            replica.retract(self.request.id)
        if (yield from replicate(self.node, self.request, row)):
            self.answer(attempt)

    def answer(self, attempt: Attempt) -> None:
        self.is_answered = True
        self.request.answer_if_first(attempt.reply, self.node.network.now)


def can_coordinate(node: Node, request: Request) -> bool:
    key = request.key
    return node.view[key].epoch == request.epoch and node.is_member(key) and node.replicas[key].in_sync


def replicate(node: Node, request: Request, row: Row) -> Process[bool]:
    request.attempts += 1
    stores: Round[bool] = Round(node, "store", request.key, lambda peer: peer.replicas[request.key].store(row))
    node.memory.writing[request] += 1
    is_acknowledged = yield from granted(stores)
    node.memory.writing[request] -= 1
    return is_acknowledged
