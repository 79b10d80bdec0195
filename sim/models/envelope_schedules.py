"""Staged schedules for the rules of envelopes. Each docstring describes the run without the rule.

Node 1 is the origin and node 0 the home. A record's value expires 300 to 375 ticks after it is written.
"""
from collections.abc import Callable

from .cluster import SAME
from .history import KEYS
from .replica import Row
from .settings import Rule
from .stage import Stage

ORIGIN = 1
HOME = 0
COMMANDS = "ADD a, ADD b"


def send(stage: Stage) -> None:
    stage.cluster.send_envelope(ORIGIN, HOME, [COMMANDS])
    stage.step()


def await_settlement(stage: Stage) -> None:
    stage.run(stage.cluster.settings.stall_ticks)


def lost_result(without: Rule | None) -> Stage:
    """The home commits, but the origin finds no record and runs the commands again."""
    stage = Stage(without, SAME)
    stage.block("result")
    send(stage)
    await_settlement(stage)
    return stage


def overtaken_envelope(without: Rule | None) -> Stage:
    """The origin settles and runs the commands itself. Then the envelope arrives, and the home acts on it too."""
    stage = Stage(without, SAME)
    stage.block("envelope")
    send(stage)
    await_settlement(stage)
    return stage


def expired_cancellation(without: Rule | None) -> Stage:
    """The envelope arrives when the record of its cancellation has expired."""
    stage = overtaken_envelope(without)
    stage.run(400)
    return stage


def removed_origin(without: Rule | None) -> Stage:
    """The envelope arrives when the record of its cancellation has been deleted, because its origin has left."""
    stage = overtaken_envelope(without)
    for node in stage.cluster.nodes:
        for key in node.replicas.keys() - KEYS:
            node.replicas[key].is_origin_removed = True
            node.replicas[key].row = Row()
    return stage


def undecided_batch(without: Rule | None) -> Stage:
    """The home cannot learn the outcome of a batch that commits, and reports that the commands did not run."""
    stage = Stage(without, SAME, early_commit=True, round_ticks=10, stall_ticks=200)
    stage.block("reply", to=[HOME])
    send(stage)
    await_settlement(stage)
    return stage


def reused_record(without: Rule | None) -> Stage:
    """A cancellation fails, and the origin takes the replies of the previous envelope for its own."""
    stage = Stage(without, SAME, round_ticks=10)
    send(stage)
    stage.block("envelope")
    stage.block("prepare", by=[ORIGIN])
    send(stage)
    await_settlement(stage)
    return stage


def expired_replies(without: Rule | None) -> Stage:
    """The origin settles when the record has expired, and takes commands that have run to be cancelled."""
    stage = Stage(without, SAME, stall_ticks=400)
    stage.block("result")
    send(stage)
    await_settlement(stage)
    return stage


ENVELOPE_SCHEDULES: dict[Rule, Callable[[Rule | None], Stage]] = {
    Rule.SAME_BATCH: lost_result,
    Rule.OLDER_RECORD: overtaken_envelope,
    Rule.NOT_RUN: undecided_batch,
    Rule.CANCEL: overtaken_envelope,
    Rule.ONLY_RECORD: overtaken_envelope,
    Rule.OWN_RESULTS: reused_record,
    Rule.NO_VALUE_NO_PROOF: expired_replies,
    Rule.KEEP_TOMBSTONE: expired_cancellation,
    Rule.REMOVED_ORIGIN: removed_origin,
}
