"""Deleting the commit records of a run that has ended."""
from collections.abc import Callable
from functools import partial

from .network import Process, wait
from .node import Node
from .replica import Series
from .settings import Rule


def survey(node: Node, kind: str, confirms: Callable[[Node], bool]) -> Process[bool]:
    """Returns whether every node confirms. A node that is down for good counts as removed from the cluster."""
    awaited = {peer.id for peer in node.peers if peer.is_up}

    def answer(peer: Node) -> None:
        if confirms(peer):
            peer.forced_syncs += 1
            peer.when_durable(lambda: peer.send("reply", node.id, "", lambda _: awaited.discard(peer.id)))

    for target in sorted(awaited):
        node.send(kind, target, "", answer)
    return (yield from wait(lambda: not awaited, node.settings.round_ticks))


def has_ended(series: Series, peer: Node) -> bool:
    return series != (peer.id, peer.run) or not peer.follows(Rule.SWEEP_ENDED)


def is_released(series: Series, peer: Node) -> bool:
    peer.memory.ended_series.add(series)
    is_locked = any(each.lock and each.lock.record.series == series for each in peer.replicas.values())
    return not is_locked or not peer.follows(Rule.SWEEP_RELEASED)


def delete(series: Series, peer: Node) -> None:
    for replica in peer.replicas.values():
        replica.delete_records(series)


def sweep(node: Node, series: Series) -> Process[None]:
    for kind, confirms in (("ended", has_ended), ("released", is_released)):
        if not (yield from survey(node, kind, partial(confirms, series))):
            return
    for peer in node.peers:
        node.send("finished", peer.id, "", partial(delete, series))
