"""Anti-entropy between replicas, and the catch-up of a replica that is new, wiped or restarted."""
from .network import Process, wait
from .node import Node
from .quorum import Round
from .replica import Batch, Blocked, Replica
from .settings import Rule


def repair(node: Node, target: int, key: str) -> None:
    """The data row and the two rows of a commit record travel separately."""
    source = node.replicas[key].snapshot()
    node.send("repair", target, key, lambda peer: peer.replicas[key].store(source.row))
    node.send("repair", target, key, lambda peer: peer.replicas[key].merge_records(source.record_promised, {}))
    node.send("repair", target, key, lambda peer: peer.replicas[key].merge_records({}, source.record_accepted))


def catch_up(node: Node, key: str) -> Process[None]:
    while node.is_member(key) and not node.replicas[key].in_sync:
        yield from pull(node, key)
        yield


def pull(node: Node, key: str) -> Process[None]:
    run = node.run
    replica = node.replicas[key]
    placement = node.view[key]
    sources = [peer for peer in placement.sets[0] if peer not in (node.id, placement.gone)]
    locks: dict[int, Batch | None] = {}

    def serve(peer: Node) -> Replica | Blocked:
        peer.memory.served[key, node.id] = max(run, peer.memory.served.get((key, node.id), 0))
        lock = locks.setdefault(peer.id, peer.replicas[key].lock)
        if lock and peer.replicas[key].lock is lock and peer.follows(Rule.DRAIN):
            return Blocked.BY_LOCK
        return peer.replicas[key].snapshot()

    pulls: Round[Replica] = Round(node, "pull", key, serve)

    def pulled() -> list[Replica]:
        return [pulls.answers[peer] for peer in sources if peer in pulls.answers]

    def is_complete() -> bool:
        if replica.lock and any(source.row > replica.row for source in pulled()):
            return False
        return len(pulled()) == len(sources) or 2 * sum(each.in_sync for each in pulled()) >= len(placement.sets[0])

    if (yield from wait(is_complete, node.settings.round_ticks)) and node.view[key] == placement:
        for source in pulled():
            replica.row = max(replica.row, source.row)
            replica.floor = max(replica.floor, source.floor)
            replica.promised = max(replica.promised, source.floor)
            replica.merge_records(source.record_promised, source.record_accepted)
        replica.forgotten = max(replica.forgotten, replica.row.version)
        replica.unaccepted = replica.row if replica.row.version < replica.promised else None
        replica.in_sync = True
