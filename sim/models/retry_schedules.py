"""Staged schedules for retried updates. Each docstring describes the run without the rule."""
from collections.abc import Callable
from functools import partial

from .cluster import SAME
from .settings import Rule
from .stage import Stage


def hedged_update(between: str, without: Rule | None) -> Stage:
    """An update commits, but its coordinator hears no answers. The hedge misses its ID, and applies it again."""
    stage = Stage(without, SAME, retries=True, stall_ticks=70)
    write = stage.block("store")
    stage.submit(0, "ADD a")
    stage.block("reply", to=[0])
    stage.release(write)
    stage.submit(2, between)
    stage.step()
    return stage


def minority_attempt(without: Rule | None) -> Stage:
    """A hedge replies from an attempt that only one replica has, and a later GET does not see the update."""
    stage = Stage(without, SAME, retries=True, stall_ticks=30)
    stage.block("store", by=[0], to=[1, 2])
    avoided = stage.block("promise", by=[1], to=[2])
    stage.submit(0, "ADD a")
    stage.step()
    stage.lose(avoided)
    stage.submit(2, "GET a", avoiding=[0])
    return stage


def overtaken_writer(without: Rule | None) -> Stage:
    """The last writer skips the read with a fresh timestamp, and overwrites an update that it has missed."""
    stage = Stage(without, SAME, retries=True)
    stage.submit(0, "ADD a")
    stage.submit(1, "ADD a", avoiding=[0])
    stage.submit(0, "ADD a")
    return stage


RETRY_SCHEDULES: dict[Rule, Callable[[Rule | None], Stage]] = {
    Rule.REQUEST_IDS: partial(hedged_update, "GET a"),
    Rule.UPDATES_KEEP_IDS: partial(hedged_update, "ADD a"),
    Rule.BATCHES_KEEP_IDS: partial(hedged_update, "ADD a, ADD b"),
    Rule.WRITE_BACK: minority_attempt,
    Rule.NEXT_VERSION: overtaken_writer,
}
