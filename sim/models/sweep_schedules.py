"""Staged schedules for the deletion of commit records. Each docstring describes the run without the rule."""
from collections.abc import Callable

from .cluster import SAME
from .settings import Rule
from .stage import Stage
from .sweeps import sweep


def sweep_first_run(stage: Stage) -> None:
    node = stage.cluster.nodes[1]
    node.spawn(sweep(node, (0, 0)))
    stage.step()


def swept_promise(without: Rule | None) -> Stage:
    """The records that fenced a slow coordinator are deleted, so it commits a batch that a recovery has aborted."""
    stage = Stage(without, SAME)
    commit = stage.block("accept", by=[0])
    stage.submit(0, "ADD a, ADD b")
    stage.recover(1, "a")
    sweep_first_run(stage)
    stage.release(commit)
    return stage


def swept_commit(without: Rule | None) -> Stage:
    """The record is deleted when only b has been applied, so the replicas of a abort the batch."""
    stage = Stage(without, SAME)
    outcome = stage.block("resolve", by=[0], key="a")
    stage.submit(0, "ADD a, ADD b")
    stage.lose(outcome)
    stage.cluster.restart(0, clean=True)
    sweep_first_run(stage)
    return stage


def swept_abort(without: Rule | None) -> Stage:
    """An abort is deleted. A peer then gets the batch late, and commits it on the strength of a released lock."""
    stage = Stage(without, SAME, early_commit=True)
    late = stage.block("prepare", to=[1, 2])
    stage.submit(0, "ADD a, ADD b")
    stage.cluster.restart(0, clean=True)
    stage.recover(0, "a")
    sweep_first_run(stage)
    stage.submit(1, "ADD a", avoiding=[2])
    stage.release(late)
    stage.recover(2, "b")
    stage.submit(2, "GET b", avoiding=[0])
    return stage


SWEEP_SCHEDULES: dict[Rule, Callable[[Rule | None], Stage]] = {
    Rule.SWEEP_ENDED: swept_promise,
    Rule.SWEEP_RELEASED: swept_commit,
    Rule.SWEEP_REFUSES: swept_abort,
}
