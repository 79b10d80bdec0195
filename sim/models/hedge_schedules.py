"""Staged schedules for the hedge of a forwarded SET. Each docstring describes the run without the rule."""
from collections.abc import Callable

from .cluster import SAME
from .settings import Rule
from .stage import RACES, Stage

SENDER = 3  # not a replica; it forwards to node 0
FAR_AHEAD = 1000


def sender_ahead(without: Rule | None) -> Stage:
    stage = Stage(without, SAME, **RACES)
    stage.cluster.nodes[SENDER].clock = FAR_AHEAD
    return stage


def late_coordinator(without: Rule | None) -> Stage:
    """A hedge applies a SET, and another SET overwrites it. The first coordinator then applies it again."""
    stage = sender_ahead(without)
    stage.block("forward")
    stage.hedge(1, stage.forward(SENDER, 0))
    stage.submit(2, "SET a")
    return stage


def overwritten_forward(without: Rule | None) -> Stage:
    """A forwarded SET is read and overwritten, but not acknowledged. Its hedge applies it again."""
    stage = sender_ahead(without)
    answers = stage.block("reply", to=[0], by=[1, 2])
    request = stage.forward(SENDER, 0)
    stage.submit(1, "GET a")
    stage.submit(2, "SET a")
    stage.lose(answers)
    stage.hedge(1, request)
    return stage


def unstored_forward(without: Rule | None) -> Stage:
    """A coordinator sends a SET that is older than its acknowledged row. The hedge counts it as a holder."""
    stage = Stage(without, SAME, **RACES)
    stage.cluster.nodes[2].clock = FAR_AHEAD
    missed = stage.block("store", by=[2], to=[1])
    stage.submit(2, "SET a")
    stage.lose(missed)
    stage.block("promise", by=[0])
    stage.block("promise", to=[0])
    stage.hedge(1, stage.forward(SENDER, 0))
    return stage


def ignored_hedge(without: Rule | None) -> Stage:
    """A hedge infers a quorum and replies. The first coordinator ignores the hedge's node, and applies the SET."""
    stage = Stage(without, SAME, **RACES)
    stage.block("reply promise store", by=[1], to=[0])
    missed = stage.block("store", by=[0], to=[2])
    request = stage.forward(SENDER, 0)
    stage.submit(2, "SET a")
    stage.lose(missed)
    stage.hedge(1, request)
    stage.submit(2, "GET a")
    stage.retry(0, request)
    return stage


def unsynced_forward(without: Rule | None) -> Stage:
    """A coordinator loses a SET in a crash, and an update misses it. The hedge acknowledges it without applying it."""
    stage = Stage(without, SAME, syncs=True, **RACES)
    blocks = stage.block("sync", by=[0]), stage.block("store", by=[0], to=[2])
    request = stage.forward(SENDER, 0)
    stage.cluster.crash(0)
    for block in blocks:
        stage.lose(block)
    stage.submit(0, "ADD a", avoiding=[1])
    stage.block("promise", to=[0])
    stage.hedge(1, request)
    return stage


def absorbed_write(without: Rule | None) -> Stage:
    """A SET begins after a hedge has been acknowledged, but shares the outcome of that older SET, and is lost."""
    stage = sender_ahead(without)
    forward = stage.block("forward")
    stage.block("promise store", by=[1], to=[0])
    stage.hedge(1, stage.forward(SENDER, 0))
    stores = stage.block("store", by=[0], to=[1, 2])
    stage.submit(0, "SET a")
    stage.release(forward)
    stage.release(stores)
    return stage


def joined_forward(without: Rule | None) -> Stage:
    """A forwarded SET is acknowledged with a later SET, which leaves no evidence. Its late hedge then applies it."""
    stage = Stage(without, SAME, **RACES)
    stores = stage.block("store", by=[0], to=[1, 2])
    request = stage.forward(SENDER, 0)
    stage.block("hedge")
    stage.hedge(1, request)
    stage.lose(stores)
    stage.submit(0, "SET a")
    stage.run(stage.cluster.settings.round_ticks)
    stage.submit(2, "GET a")
    return stage


HEDGE_SCHEDULES: dict[Rule, Callable[[Rule | None], Stage]] = {
    Rule.EXACT_VERSION: late_coordinator,
    Rule.STORE_FIRST: unstored_forward,
    Rule.HEDGE_RETRIES: overwritten_forward,
    Rule.HEDGE_WRITES_BACK: ignored_hedge,
    Rule.NEWER_SET: unsynced_forward,
    Rule.NEVER_ABSORBS: absorbed_write,
    Rule.NEVER_JOINS: joined_forward,
}
