"""A model of read grants: one key, a holder, a grantor, and a third replica that the writers use instead of the holder.

A write is acknowledged when the grantor reveals it, so a local read must never return an older version. The holder's
own row never changes, which is the worst case. Messages are lost, duplicated and reordered, the clocks run at the
limits of their rates, and either node restarts. Time is in milliseconds.
"""
import random
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum, auto

LEASE_MS, WAIT_MS = 150, 180
RATE_ERROR_MAX = 0.08
STEPS = 150


class GrantRule(Enum):
    REVOKE = auto()
    REVOKE_AT_LOCK = auto()
    NO_GRANT_WHILE_LOCKED = auto()
    REVOKE_AT_MAP = auto()
    AWAIT_REVOCATION = auto()
    LEASE_FROM_REQUEST = auto()
    CLOCK_MARGIN = auto()
    SEQUENCE_GAP = auto()
    OVERTAKEN_GRANT = auto()
    RESTART_WAIT = auto()
    HOLDER_RUN = auto()


@dataclass
class HeldLease:
    sequence: int = 0
    end: float = 0
    has_grant: bool = False


@dataclass
class IssuedLease:
    holder_run: int
    sequence: int = 0
    end: float = 0
    has_grant: bool = False
    revocations: list[tuple[int, float]] = field(default_factory=list)  # unconfirmed, with the lease's end at the time


class GrantHistory:
    def __init__(self, seed: int, without: GrantRule | None) -> None:
        self.random = random.Random(seed)
        self.without = without
        self.holder_clock = self.grantor_clock = self.earlier_leases_end = 0.0
        self.holder_run = self.grantor_run = 0
        self.held: dict[tuple[int, int], HeldLease] = {}  # by the runs of the grantor and the holder
        self.issued: dict[int, IssuedLease] = {}  # by the holder's run
        self.messages: list[Callable[[], None]] = []
        self.is_changed = self.is_locked = self.has_new_map = self.is_acknowledged = False

    def follows(self, rule: GrantRule) -> bool:
        return rule is not self.without

    def has_stale_read(self) -> bool:
        steps: dict[Callable[[], None], int] = {
            self.elapse: 12, self.deliver: 30, self.lose: 4, self.ask: 8, self.renew: 8, self.write: 1,
            self.lock: 1, self.adopt_map: 1, self.restart_grantor: 1, self.restart_holder: 1}
        for step in self.random.choices(list(steps), list(steps.values()), k=STEPS):
            step()
            self.is_acknowledged |= (self.is_changed or self.is_locked or self.has_new_map) and self.may_reveal()
            if self.is_acknowledged and any(
                    lease.has_grant and self.holder_clock < lease.end for lease in self.held.values()):
                return True
        return False

    def may_reveal(self) -> bool:
        ends = [end for lease in self.issued.values() for _, end in lease.revocations]
        return not self.follows(GrantRule.AWAIT_REVOCATION) or self.grantor_clock >= max(
            [self.earlier_leases_end, *ends])

    def elapse(self) -> None:
        milliseconds = self.random.choice((1, 10, 40, 140))
        self.holder_clock += milliseconds * (1 - RATE_ERROR_MAX)
        self.grantor_clock += milliseconds * (1 + RATE_ERROR_MAX)

    def deliver(self) -> None:
        if self.messages:
            message = self.random.choice(self.messages)
            if self.random.random() < 0.9:
                self.messages.remove(message)
            message()

    def lose(self) -> None:
        if self.messages:
            self.messages.remove(self.random.choice(self.messages))

    def ask(self, wants_grant: bool = True) -> None:
        run, asked = self.holder_run, self.holder_clock
        self.messages.append(lambda: self.on_asked(run, asked, wants_grant))

    def renew(self) -> None:
        self.ask(wants_grant=False)

    def on_asked(self, holder_run: int, asked: float, wants_grant: bool) -> None:
        """The digest of a changed row would not match the holder's, and another map has another epoch."""
        is_locked = self.is_locked and self.follows(GrantRule.NO_GRANT_WHILE_LOCKED)
        if wants_grant and (self.is_changed or self.has_new_map or is_locked):
            return
        lease = self.issued.setdefault(holder_run, IssuedLease(holder_run))
        lease.has_grant |= wants_grant
        lease.end = self.grantor_clock + (WAIT_MS if self.follows(GrantRule.CLOCK_MARGIN) else LEASE_MS)
        runs, sequence = (self.grantor_run, holder_run), lease.sequence
        self.messages.append(lambda: self.on_extended(runs, sequence, asked, wants_grant))

    def held_lease(self, runs: tuple[int, int]) -> HeldLease | None:
        is_own = runs[1] == self.holder_run or not self.follows(GrantRule.HOLDER_RUN)
        return self.held.setdefault(runs, HeldLease()) if is_own else None

    def on_extended(self, runs: tuple[int, int], sequence: int, asked: float, is_grant: bool) -> None:
        lease = self.held_lease(runs)
        if not lease or (sequence < lease.sequence and self.follows(GrantRule.OVERTAKEN_GRANT)):
            return
        if sequence > lease.sequence and self.follows(GrantRule.SEQUENCE_GAP):
            lease.has_grant = False
        lease.sequence = max(lease.sequence, sequence)
        start = asked if self.follows(GrantRule.LEASE_FROM_REQUEST) else self.holder_clock
        lease.end = max(lease.end, start + LEASE_MS)
        lease.has_grant |= is_grant

    def revoke(self, rule: GrantRule) -> None:
        for lease in self.issued.values():
            if lease.has_grant and self.follows(rule):
                self.send_revocation(lease)

    def send_revocation(self, lease: IssuedLease) -> None:
        lease.has_grant = False
        lease.sequence += 1
        lease.revocations.append((lease.sequence, lease.end))
        runs, sequence = (self.grantor_run, lease.holder_run), lease.sequence
        self.messages.append(lambda: self.on_revoked(runs, sequence))

    def on_revoked(self, runs: tuple[int, int], sequence: int) -> None:
        if not (lease := self.held_lease(runs)):
            return
        if sequence > lease.sequence:
            lease.sequence, lease.has_grant = sequence, False
        self.messages.append(lambda: self.on_confirmed(runs, sequence))

    def on_confirmed(self, runs: tuple[int, int], sequence: int) -> None:
        if runs[0] == self.grantor_run:
            lease = self.issued[runs[1]]
            lease.revocations = [each for each in lease.revocations if each[0] > sequence]

    def write(self) -> None:
        self.revoke(GrantRule.REVOKE)
        self.is_changed = True

    def lock(self) -> None:
        """A transaction is acknowledged after the vote, before its row is stored."""
        self.revoke(GrantRule.REVOKE_AT_LOCK)
        self.is_locked = True

    def adopt_map(self) -> None:
        """Once the grantor has served a catch-up, the partition's new replicas can acknowledge writes."""
        self.revoke(GrantRule.REVOKE_AT_MAP)
        self.has_new_map = True

    def restart_grantor(self) -> None:
        self.grantor_run += 1
        self.issued = {}
        self.earlier_leases_end = self.grantor_clock + (WAIT_MS if self.follows(GrantRule.RESTART_WAIT) else 0)

    def restart_holder(self) -> None:
        """The monotonic clock starts again with the machine."""
        self.holder_run += 1
        self.held = {}
        self.holder_clock = 0


def find_stale_read(without: GrantRule | None, seeds: range) -> int | None:
    return next((seed for seed in seeds if GrantHistory(seed, without).has_stale_read()), None)


def check(seeds: range) -> bool:
    """No history may have a stale read, and some history must have one as soon as any rule is left out."""
    failure = find_stale_read(None, seeds)
    print("all rules:", f"{len(seeds)} histories are good" if failure is None else f"stale read, seed {failure}")
    found = {rule: find_stale_read(rule, seeds) for rule in GrantRule}
    for rule, seed in found.items():
        print(f"without {rule.name.lower()}:", "NOT SHOWN" if seed is None else f"stale read, seed {seed}")
    return failure is None and None not in found.values()
