"""One node's state for one partition, and its answers to requests. Nothing here sends a message."""
from __future__ import annotations

from collections import defaultdict
from copy import copy
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple

from .history import Request
from .settings import Rule, Settings

Version = tuple[int, ...]  # time, node, and a 0 for each update that has skipped the read since
Ballot = tuple[int, Version]  # the record's sequence, and the Paxos ballot within that sequence
Replies = tuple[tuple[int, ...], ...]  # one for each request that ran
Series = tuple[int, int]  # the node and the run that created some commit records
ZERO: Version = (0, 0)
LIVE, EXPIRED = 1, 2  # the values of request records


class Receipt(NamedTuple):
    """The value of a request record. A cancelled envelope has no replies, and an expired record no value."""
    envelope: Version = ZERO
    replies: Replies = ()


class Attempt(NamedTuple):
    version: Version
    request: int
    reply: int


class Row(NamedTuple):
    version: Version = ZERO
    value: int = 0
    receipt: Receipt = Receipt()
    is_blind: bool = False  # written by SET, which does not read
    applied: tuple[Attempt, ...] = ()  # the requests that made the value
    blind_base: Version = ZERO  # the last blind SET that the value is built on

    def attempts_from(self, request: int) -> tuple[Attempt, ...]:
        """The request's attempt, if the row includes one, and the attempts that were built on it."""
        return next((self.applied[i:] for i, each in enumerate(self.applied) if each.request == request), ())


class Reading(NamedTuple):
    row: Row
    is_accepted: bool  # false if catch-up copied the row below a promise, so it cannot show that the row is chosen


class Entry(NamedTuple):
    base: Row
    version: Version
    value: int | None  # None if the key is only read
    receipt: Receipt = Receipt()  # only for a request record, which is written without a base


class Record(NamedTuple):
    home: str
    node: int
    run: int
    number: int

    @property
    def series(self) -> Series:
        return self.node, self.run


class Accepted(NamedTuple):
    ballot: Ballot = (0, ZERO)
    commit: bool = False


@dataclass(eq=False)
class Batch:
    record: Record
    sequence: int
    entries: dict[str, Entry]
    is_held: bool
    age: Version
    aborts: int
    writers: list[Request]


class Refusal(NamedTuple):
    rival: int | None = None
    row: Row | None = None


class Blocked(Enum):
    BY_LOCK = auto()


class Replica:
    def __init__(self, key: str, settings: Settings, in_sync: bool) -> None:
        self.key = key
        self.follows = settings.follows
        self.in_sync = in_sync
        self.row = Row()
        self.replaced: dict[int, tuple[Attempt, ...]] = {}  # what earlier rows had for each request; only in memory
        self.forgotten = ZERO  # attempts up to this version may be missing there
        self.vouched: set[int] = set()  # the requests that a third party may have seen here; only in memory
        self.waived: dict[int, frozenset[int]] = {}  # the replicas that a request's checks may ignore; only in memory
        self.unaccepted: Row | None = None
        self.lock: Batch | None = None
        self.is_origin_removed = False  # only for a request record
        self.floor = ZERO  # the highest promise ever; blind writes ignore it
        self.promised = ZERO  # the highest promise to a single-key command
        self.unexpired = ZERO  # the same promise, until it expires or the node restarts
        self.holds: set[Version] = set()  # unexpired promises to holds
        self.record_promised: dict[Record, Ballot] = defaultdict(lambda: (0, ZERO))
        self.record_accepted: dict[Record, Accepted] = defaultdict(Accepted)

    def snapshot(self) -> Replica:
        """A copy of the state that the log holds."""
        result = copy(self)
        result.holds = set()
        result.forget_attempts()
        result.record_promised = copy(self.record_promised)
        result.record_accepted = copy(self.record_accepted)
        return result

    def forget_attempts(self) -> None:
        self.replaced = {}
        self.vouched = set()
        self.waived = {}

    def vouch(self, base: Row = Row()) -> None:
        """Somebody who lacks this replica's attempts, or those of a write's base, may count them toward a quorum."""
        self.vouched.update(self.replaced, (each.request for each in (*self.row.applied, *base.applied)))

    def vouch_to_outsider(self, base: Row = Row()) -> None:
        if self.follows(Rule.VOUCH):
            self.vouch(base)

    def retract(self, request: int) -> None:
        """Forgets an attempt whose request has run again, and the attempts that were built on it."""
        for attempt in self.replaced.get(request, ()):
            if self.replaced.get(attempt.request, ())[:1] == (attempt,):
                del self.replaced[attempt.request]

    def reading(self) -> Reading:
        return Reading(self.row, self.row != self.unaccepted)

    def read(self) -> Reading | Blocked:
        if self.lock and self.lock.entries[self.key].value is not None and self.follows(Rule.GET_WAITS):
            return Blocked.BY_LOCK
        return self.reading()

    def validate(self, base: Row) -> bool | Refusal | Blocked:
        self.vouch_to_outsider()
        reading = self.read()
        if isinstance(reading, Blocked):
            return reading
        return True if reading == Reading(base, True) else Refusal()

    def store(self, row: Row, is_chosen: bool = False) -> bool | Refusal | Blocked:
        """Takes a row from its writer or from repair. A chosen row is one that a quorum has accepted."""
        if self.lock and (self.follows(Rule.SET_WAITS) or row.version < self.lock.entries[self.key].version):
            return Blocked.BY_LOCK
        if row.is_blind:
            promised = self.promised
        elif is_chosen or not self.follows(Rule.EXPIRED_PROMISES):
            promised = self.unexpired
        else:
            promised = self.floor
        if row.version < max(self.row.version, promised, *self.holds):
            return Refusal()
        self.replace(row)
        return True

    def replace(self, row: Row) -> None:
        for attempt in self.row.applied:
            if row.attempts_from(attempt.request)[:1] == (attempt,):
                continue
            # Only a blind SET drops an attempt that may be committed. An update would have found and kept it.
            if row.blind_base != self.row.blind_base and self.reading().is_accepted and self.in_sync:
                self.replaced[attempt.request] = self.row.attempts_from(attempt.request)
            else:
                self.replaced.pop(attempt.request, None)
        self.row = row

    def promise(self, version: Version, for_hold: bool) -> Reading | Refusal | Blocked:
        if self.lock and self.follows(Rule.PROMISE_WAITS):
            return Blocked.BY_LOCK
        if version < max(self.floor, self.row.version):
            return Refusal()
        self.floor = version
        if for_hold:
            self.holds.add(version)
        else:
            self.promised = self.unexpired = version
        return self.reading()

    def expire_promise(self, version: Version) -> None:
        self.holds.discard(version)
        if self.unexpired == version:
            self.unexpired = ZERO

    def prepare(self, batch: Batch) -> Refusal | None:
        base, version, value, receipt = batch.entries[self.key]
        self.vouch_to_outsider(base)
        if self.lock:
            return Refusal(self.lock.record.node)
        if receipt.envelope != ZERO:
            if self.row.version >= receipt.envelope and self.follows(Rule.OLDER_RECORD):
                return Refusal(row=self.row)
            if self.is_origin_removed and self.follows(Rule.REMOVED_ORIGIN):
                return Refusal(row=self.row)
            self.lock = batch
            return None
        checks_base = self.follows(Rule.HELD_BASE if batch.is_held else Rule.BASE)
        if self.row.version > (base.version if checks_base else version):
            return Refusal(self.row.version[1], self.row)
        if (value is not None or batch.is_held) and self.floor > version and self.follows(Rule.PROMISES):
            return Refusal(self.floor[1])
        checks_equal = self.follows(Rule.HELD_EQUAL if batch.is_held else Rule.READ_EQUAL)
        if value is None and checks_equal and self.reading() != Reading(base, True):
            return Refusal()
        if value is not None or self.follows(Rule.READ_LOCKS):
            self.lock = batch
        return None

    def resolve(self, batch: Batch, commit: bool) -> bool:
        """The message carries no rows, so only a replica that holds the lock can apply the batch."""
        if self.lock is batch:
            self.lock = None
            base, version, value, receipt = batch.entries[self.key]
            if commit and value is not None and (self.follows(Rule.FORCE_APPLY) or version >= self.floor):
                applied = base.applied if self.follows(Rule.BATCHES_KEEP_IDS) else ()
                self.replace(max(self.row, Row(version, value, receipt, applied=applied, blind_base=base.blind_base)))
                for request in batch.writers:
                    request.applied_by.add(batch)
        return True

    def expire(self, version: Version) -> None:
        """Replaces a request record with its tombstone, which keeps the version and wins every merge."""
        if self.row.version == version:
            self.row = Row(version, EXPIRED) if self.follows(Rule.KEEP_TOMBSTONE) else Row()

    def highest_ballot(self, record: Record) -> Ballot:
        return max(self.record_promised[record], self.record_accepted[record].ballot)

    def promise_ballot(self, record: Record, ballot: Ballot) -> Accepted | Refusal:
        highest = self.highest_ballot(record)
        if highest[0] > ballot[0] and self.follows(Rule.FINISHED):
            return Accepted(highest)
        if highest > ballot:
            return Refusal()
        if self.follows(Rule.FENCE):
            self.record_promised[record] = ballot
        return self.record_accepted[record]

    def accept(self, record: Record, proposal: Accepted) -> bool | Refusal:
        if self.record_accepted[record] == proposal and not self.follows(Rule.COPIED_ACCEPT):
            return True
        if self.highest_ballot(record) > proposal.ballot:
            return Refusal()
        self.record_accepted[record] = proposal
        return True

    def delete_records(self, series: Series) -> None:
        for record in [each for each in (*self.record_promised, *self.record_accepted) if each.series == series]:
            self.record_promised.pop(record, None)
            self.record_accepted.pop(record, None)

    def merge_records(self, promised: dict[Record, Ballot], accepted: dict[Record, Accepted]) -> None:
        if self.follows(Rule.COPY_PROMISED):
            for record, ballot in promised.items():
                self.record_promised[record] = max(self.record_promised[record], ballot)
        if self.follows(Rule.COPY_ACCEPTED):
            for record, proposal in accepted.items():
                self.record_accepted[record] = max(self.record_accepted[record], proposal)
