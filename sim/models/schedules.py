"""Staged schedules that show why a rule is needed. Each docstring describes the run without the rule."""
from collections.abc import Callable
from functools import partial

from .blind_schedules import BLIND_SCHEDULES
from .cluster import APART, SAME
from .envelope_schedules import ENVELOPE_SCHEDULES
from .hedge_schedules import HEDGE_SCHEDULES
from .repair import repair
from .retry_schedules import RETRY_SCHEDULES
from .settings import Rule
from .silence_schedules import SILENCE_SCHEDULES
from .site_schedules import SITE_SCHEDULES
from .stage import Stage
from .sweep_schedules import SWEEP_SCHEDULES


def no_common_snapshot(transaction: str, without: Rule | None) -> Stage:
    """A transaction sees the old a and the new b, although other clients see a change before b does."""
    stage = Stage(without, SAME)
    write = stage.block("store", by=[0], to=[1, 2])
    stage.submit(0, "SET b")
    check = stage.block("validate prepare", key="b")
    stage.submit(0, transaction)
    stage.submit(1, "SET a")
    stage.submit(1, "GET b", avoiding=[0])
    stage.release(write)
    stage.release(check)
    return stage


def ignored_promise(without: Rule | None) -> Stage:
    """An older batch commits between the read and the write of a single-key command, which overwrites it."""
    stage = Stage(without, SAME)
    prepare = stage.block("prepare")
    stage.block("store")
    stage.submit(0, "ADD a, ADD b")
    stage.submit(1, "ADD a")
    stage.release(prepare)
    return stage


def repair_after_expiry(without: Rule | None) -> Stage:
    """Repair copies an unfinished update past an expired promise. It is read, and then lost to one that missed it."""
    stage = Stage(without, SAME)
    first = stage.block("store", by=[0], to=[1, 2])
    stage.submit(0, "ADD a")
    stage.lose(first)
    stage.block("store", by=[2], to=[1])
    stage.submit(2, "ADD a", avoiding=[0])
    stage.step()
    repair(stage.cluster.nodes[0], 1, "a")
    stage.step()
    stage.submit(0, "GET a", avoiding=[2])
    stage.submit(1, "GET a", avoiding=[0])
    return stage


def expired_hold(without: Rule | None) -> Stage:
    """A hold's promise expires, an older SET is acknowledged, and the batch overwrites it unseen."""
    stage = Stage(without, SAME)
    write = stage.block("store")
    stage.submit(1, "SET a")
    stage.block("prepare")
    stage.submit(3, "ADD a, ADD b")
    stage.step()
    stage.release(write)
    return stage


def minority_read(origin: int, without: Rule | None) -> Stage:
    """A transaction reads a row that only one replica has, and a later GET returns the previous row."""
    stage = Stage(without, SAME)
    stage.block("store", by=[0], to=[1, 2])
    stage.submit(0, "SET a")
    stage.submit(origin, "GET a, ADD b")
    stage.submit(1, "GET a", avoiding=[0])
    return stage


def copied_accept(without: Rule | None) -> Stage:
    """Repair carries the commit past a promise, and the replica acknowledges it because it already has the row."""
    stage = Stage(without, SAME)
    commit = stage.block("accept", by=[0], to=[1, 2])
    abort = stage.block("accept", by=[1])
    stage.block("ballot", to=[0])
    stage.block("resolve", by=[0])
    stage.submit(0, "ADD a, ADD b")
    stage.recover(1, "a")
    repair(stage.cluster.nodes[0], 2, "b")
    stage.release(commit)
    stage.release(abort)
    return stage


def early_reuse(without: Rule | None) -> Stage:
    """A record is reused when only one replica has applied a, so the other voter discards a committed write."""
    stage = Stage(without, SAME)
    stage.block("prepare", to=[2], key="a")
    stage.block("resolve", by=[0], to=[1], key="a")
    stage.submit(0, "ADD a, ADD b")
    stage.submit(0, "ADD b, ADD b")
    stage.recover(1, "a")
    stage.submit(1, "GET a", avoiding=[0])
    return stage


def split_part(without: Rule | None) -> Stage:
    """The shard of b confirms a part that resharding has split. The record is reused, so a's write is discarded."""
    stage = Stage(without, SAME)
    stage.block("prepare", to=[2], key="a")
    commit = stage.block("accept")
    stage.submit(0, "ADD a, ADD b")
    stage.cluster.reshard(1)
    stage.release(commit)
    stage.submit(0, "ADD b, ADD b")
    stage.recover(1, "a")
    stage.submit(1, "GET a", avoiding=[0])
    return stage


def wiped_voter(source_restarts: bool, without: Rule | None) -> Stage:
    """Node 1 votes, is wiped and catches up before node 0 votes, so a batch commits with a single lock."""
    stage = Stage(without, SAME)
    late = stage.block("prepare", to=[0])
    stage.block("prepare", to=[2])
    stage.submit(3, "ADD a, ADD a")
    stage.wipe(1)
    if source_restarts:
        stage.cluster.restart(0, clean=True)
    stage.release(late)
    stage.submit(1, "GET a", avoiding=[0])
    return stage


def wiped_acceptor(promise_is_late: bool, without: Rule | None) -> Stage:
    """Node 3 forgets its promise to a recovery and accepts the commit, and then the recovery aborts."""
    stage = Stage(without, APART)
    prepare = stage.block("prepare", key="b")
    promise = stage.block("ballot", to=[2] if promise_is_late else [])
    abort = stage.block("accept", by=[0])
    stage.block("ballot", to=[4])
    stage.block("resolve", by=[1])
    stage.submit(1, "ADD a, ADD b")
    stage.recover(0, "a")
    stage.wipe(3)
    stage.release(promise)
    stage.release(prepare)
    stage.release(abort)
    return stage


def wiped_coordinator(without: Rule | None) -> Stage:
    """A peer commits early on the strength of a lock that the coordinator has lost, and half the batch survives."""
    stage = Stage(without, SAME, early_commit=True)
    late = stage.block("prepare", to=[1])
    stage.block("prepare", to=[2])
    stage.submit(0, "ADD a, ADD b")
    stage.wipe(0)
    stage.submit(2, "ADD a", avoiding=[1])
    stage.release(late)
    stage.recover(1, "a")
    stage.submit(1, "GET b")
    return stage


def moved_record(without: Rule | None) -> Stage:
    """The home partition moves while a is still locked, and its new replicas know nothing of the commit."""
    stage = Stage(without, SAME)
    stage.block("resolve", by=[0], key="a")
    stage.submit(0, "ADD a, ADD b")
    stage.move("b", (2, 3, 4))
    stage.block("ballot", to=[2])
    stage.recover(1, "a")
    return stage


def move_with_node_down(without: Rule | None) -> Stage:
    """The newcomer waits for a lock, whose recovery waits for the newcomer to be in sync."""
    stage = Stage(without, SAME)
    stage.block("reply", to=[0])
    stage.submit(0, "ADD a, ADD b")
    stage.cluster.nodes[0].is_up = False
    stage.move("b", (0, 1, 3))
    return stage


def unapplied_commit(command: str, without: Rule | None) -> Stage:
    """A command uses the old row on replicas that have not applied an acknowledged batch yet."""
    stage = Stage(without, SAME)
    stage.block("resolve")
    stage.submit(0, "ADD a, ADD b")
    stage.submit(1, command)
    return stage


def restart_of_all(without: Rule | None) -> Stage:
    """All nodes restart between commit and apply. The write is lost, or recovery and catch-up wait for each other."""
    stage = Stage(without, SAME)
    stage.block("resolve", by=[0])
    stage.submit(0, "ADD a, ADD a")
    stage.submit(1, "ADD b")  # raises the bound on promises that applies to every key after a restart
    for node in range(3):
        stage.cluster.restart(node)
    return stage


def two_recoveries(without: Rule | None) -> Stage:
    """One recovery sees the only accept of a commit and applies, while another misses it and discards."""
    stage = Stage(without, SAME)
    stage.block("accept resolve", by=[0], to=[1, 2])
    stage.block("ballot", by=[1], to=[0])
    stage.submit(0, "ADD a, ADD b")
    stage.recover(0, "a")
    stage.recover(1, "a")
    stage.submit(0, "GET b")
    stage.submit(1, "GET a", avoiding=[0])
    return stage


def unheard_commit(without: Rule | None) -> Stage:
    """The coordinator times out and reports an abort, although its peers have committed early."""
    stage = Stage(without, SAME, early_commit=True)
    stage.block("reply", to=[0])
    stage.submit(0, "ADD a, ADD b")
    stage.recover(1, "a")
    stage.run(stage.cluster.settings.round_ticks)
    return stage


def outlived_lock(without: Rule | None) -> Stage:
    """A replica misses the outcome, and cannot recover its lock because the record has moved on."""
    stage = Stage(without, SAME)
    stage.block("resolve", by=[0], to=[2])
    stage.submit(0, "ADD a, ADD b")
    stage.submit(0, "ADD a, ADD b")
    stage.cluster.restart(2, clean=True)
    return stage


def repeated_sequence(without: Rule | None) -> Stage:
    """Recovery takes a commit from before the coordinator's restart for that of a half-prepared batch."""
    stage = Stage(without, SAME)
    stage.submit(0, "ADD a, ADD b")
    stage.cluster.restart(0, clean=True)
    stage.block("prepare", key="b")
    stage.submit(0, "ADD a, ADD b")
    stage.recover(1, "a")
    stage.submit(1, "GET a, GET b")
    return stage


def wiped_lock(without: Rule | None) -> Stage:
    """One of two lock holders is wiped after the commit, and forms a quorum with the replica that never voted."""
    stage = Stage(without, SAME)
    stage.block("prepare", to=[2])
    stage.block("resolve")
    stage.submit(0, "ADD a, ADD b")
    stage.wipe(1)
    stage.submit(2, "GET a", avoiding=[0])
    return stage


def commit_behind_move(starts_before_move: bool, without: Rule | None) -> Stage:
    """A batch commits on the two leaving replicas alone, after a newcomer has caught up."""
    stage = Stage(without, SAME, early_commit=True)
    last_pull = stage.block("pull", by=[4])
    prepare = stage.block("prepare", to=[0, 1] if starts_before_move else [])
    stage.block("prepare", to=[2, 3, 4])
    if starts_before_move:
        stage.submit(0, "ADD a, ADD b")
    stage.move("a", (2, 3, 4))
    if not starts_before_move:
        stage.submit(0, "ADD a, ADD b")
    stage.release(prepare)
    stage.recover(1, "a")
    stage.release(last_pull)
    stage.submit(1, "GET b")
    stage.submit(3, "GET a", avoiding=[4])
    return stage


def unsynced_coordinator(without: Rule | None) -> Stage:
    """A peer commits early, and the coordinator crashes without its lock, so only one replica has the write."""
    stage = Stage(without, SAME, early_commit=True, syncs=True)
    sync = stage.block("sync", by=[0])
    stage.block("prepare", to=[2])
    stage.submit(0, "ADD a, ADD b")
    stage.cluster.crash(0)
    stage.release(sync)
    stage.submit(2, "ADD a", avoiding=[1])
    stage.recover(1, "a")
    stage.submit(1, "GET b")
    return stage


def single_acceptance(without: Rule | None) -> Stage:
    """The client gets its reply after one peer's acceptance. The coordinator crashes, and a recovery aborts."""
    stage = Stage(without, SAME, early_commit=True, syncs=True)
    stage.block("prepare", to=[2])
    commit = stage.block("accept resolve", by=[0])
    stage.block("ballot", to=[1])
    stage.submit(0, "ADD a, ADD b")
    stage.cluster.crash(0)
    stage.lose(commit)
    stage.recover(0, "a")
    return stage


def wiped_early_acceptor(without: Rule | None) -> Stage:
    """Node 1 accepts, is wiped and helps a recovery to abort. Node 2 accepts late, and both acceptances count."""
    stage = Stage(without, SAME, early_commit=True, syncs=True, shares_records=True)
    late = stage.block("prepare", to=[2])
    stage.block("pull", key="a")
    stage.block("ballot accept resolve", by=[0], to=[2])
    commit = stage.block("accept", by=[0])
    stage.submit(0, "ADD a, ADD a")
    stage.wipe(1)
    stage.lose(commit)
    stage.recover(0, "a")
    stage.release(late)
    stage.submit(0, "GET a", avoiding=[2])
    return stage


SCHEDULES: dict[Rule, Callable[[Rule | None], Stage]] = {
    Rule.TWICE: partial(no_common_snapshot, "GET a, GET b"),
    Rule.SET_WAITS: partial(no_common_snapshot, "GET a, ADD b"),
    Rule.READ_LOCKS: partial(no_common_snapshot, "GET a, ADD b"),
    Rule.READ_EQUAL: partial(minority_read, 0),
    Rule.HELD_EQUAL: partial(minority_read, 3),
    Rule.PROMISES: ignored_promise,
    Rule.EXPIRED_PROMISES: repair_after_expiry,
    Rule.HELD_BASE: expired_hold,
    Rule.COPIED_ACCEPT: copied_accept,
    Rule.REUSE: early_reuse,
    Rule.VOTERS_APPLY: early_reuse,
    Rule.SPLIT_PART: split_part,
    Rule.STALE_VOTES: partial(wiped_voter, False),
    Rule.SAME_RUN: partial(wiped_voter, True),
    Rule.STALE_BALLOTS: partial(wiped_acceptor, True),
    Rule.COPY_PROMISED: partial(wiped_acceptor, False),
    Rule.COPY_ACCEPTED: moved_record,
    Rule.EARLY_RUN: wiped_coordinator,
    Rule.NEWCOMERS: move_with_node_down,
    Rule.GET_WAITS: partial(unapplied_commit, "GET a"),
    Rule.PROMISE_WAITS: partial(unapplied_commit, "ADD a"),
    Rule.DURABLE: restart_of_all,
    Rule.ADOPT: restart_of_all,
    Rule.FORCE_APPLY: restart_of_all,
    Rule.ALL_REPLICAS: restart_of_all,
    Rule.FENCE: copied_accept,
    Rule.ACCEPT_ROUND: two_recoveries,
    Rule.NO_GUESS: unheard_commit,
    Rule.FINISHED: outlived_lock,
    Rule.NEW_RECORDS: repeated_sequence,
    Rule.DRAIN: wiped_lock,
    Rule.IN_SYNC: wiped_lock,
    Rule.EPOCH: partial(commit_behind_move, True),
    Rule.JOINT: partial(commit_behind_move, False),
    Rule.EARLY_STABLE: partial(commit_behind_move, False),
    Rule.EARLY_DURABLE: unsynced_coordinator,
    Rule.EARLY_MAJORITY: single_acceptance,
    Rule.EARLY_STALE: wiped_early_acceptor,
    **BLIND_SCHEDULES,
    **ENVELOPE_SCHEDULES,
    **HEDGE_SCHEDULES,
    **RETRY_SCHEDULES,
    **SILENCE_SCHEDULES,
    **SITE_SCHEDULES,
    **SWEEP_SCHEDULES,
}
