"""Staged schedules for checks that ignore a silent replica. Each docstring describes the run without the rule."""
from collections.abc import Callable
from functools import partial

from .cluster import FIVE, SAME
from .history import Request
from .settings import Rule
from .stage import RACES, Stage


def unheard_writes(stage: Stage, *texts: str, keeps_waiting: bool = False) -> list[Request]:
    """Nodes 0 and 1 store writes of node 0, but nobody hears the answers of node 1. Node 0 gives up on them."""
    stage.block("reply", by=[1], to=[0, 2])
    missed = stage.block("store", by=[0], to=[2])
    for text in texts:
        stage.submit(0, text)
    stage.lose(missed)
    if not keeps_waiting:
        stage.give_up(0)
    return stage.cluster.requests[-len(texts):]


def read_attempt(reader: int, without: Rule | None) -> Stage:
    """A SET is read and overwritten. Its retry ignores one of the two replicas that were read, and applies it again."""
    stage = Stage(without, SAME, **RACES)
    (request,) = unheard_writes(stage, "SET a")
    stage.submit(reader, "GET a", avoiding=[2])
    stage.submit(2, "SET a")
    stage.retry(0, request)
    return stage


def read_by_peer(without: Rule | None) -> Stage:
    """Of five replicas, a peer reads a SET together with a replica that is silent only to the SET's coordinator."""
    stage = Stage(without, FIVE, **RACES)
    stage.block("reply", by=[2], to=[0])
    missed = stage.block("store", by=[0], to=[3, 4])
    stage.submit(0, "SET a")
    stage.submit(1, "GET a", avoiding=[3, 4])
    stage.submit(3, "SET a")
    stage.lose(missed)
    stage.retry(0, stage.cluster.requests[0])
    return stage


def third_checker(without: Rule | None) -> Stage:
    """A hedge finds an update on the other two replicas and replies. One of them ignores the other, and runs it."""
    stage = Stage(without, SAME, stall_chance=0, **RACES)
    stage.block("reply", by=[1], to=[0])
    missed = stage.block("store", by=[0], to=[2])
    stage.submit(0, "ADD a")
    stage.lose(missed)
    stage.submit(2, "SET a")
    stage.hedge(2, stage.cluster.requests[0])
    stage.retry(0, stage.cluster.requests[0])
    return stage


def readable_copy(without: Rule | None) -> Stage:
    """A hedge ignores a replica and runs an update again. That replica then reads the first attempt from a peer."""
    stage = Stage(without, SAME, **RACES)
    (request,) = unheard_writes(stage, "ADD a")
    stage.block("store", by=[2], to=[0, 1])
    stage.submit(2, "SET a")
    stage.hedge(2, request)
    stage.submit(1, "GET a", avoiding=[2])
    return stage


def unfinished_rerun(keeps_waiting: bool, without: Rule | None) -> Stage:
    """A hedge ignores a replica, and stores a second attempt only locally. Another node finds the first committed."""
    stage = Stage(without, SAME, **RACES)
    (request,) = unheard_writes(stage, "ADD a", keeps_waiting=keeps_waiting)
    stage.submit(2, "SET a")
    stage.block("store", by=[2], to=[0, 1])
    stage.hedge(2, request)
    stage.block("promise", by=[1], to=[2])
    stage.hedge(1, request)
    return stage


def late_read(without: Rule | None) -> Stage:
    """An update runs again without a silent replica, whose answer then completes a read of the first attempt."""
    stage = Stage(without, SAME, **RACES)
    (request,) = unheard_writes(stage, "ADD a")
    stage.block("read", by=[0], to=[2])
    stage.submit(0, "GET a")
    stage.submit(2, "SET a")
    stage.retry(0, request)
    return stage


def committed_successor(checker: int, without: Rule | None) -> Stage:
    """An update runs again without a silent replica. With that replica, the next update is then found committed."""
    stage = Stage(without, SAME, **RACES)
    first, second = unheard_writes(stage, "ADD a", "ADD a")
    stage.submit(2, "SET a")
    stage.retry(checker, first)
    stage.hedge(1, second)
    return stage


SILENCE_SCHEDULES: dict[Rule, Callable[[Rule | None], Stage]] = {
    Rule.SILENT_HERE: partial(read_attempt, 1),
    Rule.SILENT_TO_PEERS: read_by_peer,
    Rule.VOUCH: partial(read_attempt, 3),
    Rule.THIRD_CHECKER: third_checker,
    Rule.READABLE_COPY: readable_copy,
    Rule.WAIVED_COPY: partial(unfinished_rerun, False),
    Rule.LATE_READ: late_read,
    Rule.LATE_WRITE: partial(unfinished_rerun, True),
    Rule.RETRACT: partial(committed_successor, 0),
    Rule.PEER_SUCCESSOR: partial(committed_successor, 2),
}
