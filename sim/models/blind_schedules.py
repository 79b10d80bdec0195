"""Staged schedules for the retry of a blind SET. Each docstring describes the run without the rule."""
from collections.abc import Callable
from functools import partial

from .cluster import SAME
from .settings import Rule
from .stage import Stage


def overwritten_set(then: str, without: Rule | None) -> Stage:
    """A SET is stored by two replicas, read and overwritten, but not acknowledged. Its retry applies it again."""
    stage = Stage(without, SAME, retries_sets=True, round_ticks=200)
    late = stage.block("store", by=[0], to=[2])
    answers = stage.block("reply", by=[1], to=[0])
    stage.submit(0, "SET a")
    stage.submit(1, "GET a", avoiding=[2])
    stage.submit(2, "SET a")
    stage.submit(2, "GET a")
    stage.lose(late)
    if then == "restart":
        stage.cluster.restart(1, clean=True)
    if then != "silence":
        stage.lose(answers)
    stage.run(stage.cluster.settings.round_ticks)
    return stage


BLIND_SCHEDULES: dict[Rule, Callable[[Rule | None], Stage]] = {
    Rule.REPLACED_SETS: partial(overwritten_set, ""),
    Rule.FORGOTTEN_SETS: partial(overwritten_set, "restart"),
    Rule.SILENT_HOLDERS: partial(overwritten_set, "silence"),
}
