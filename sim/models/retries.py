"""Single-key updates that are retried and hedged under one request ID, and the last writer's shortcut."""
from .history import Request
from .network import Process, sleep
from .node import Node
from .quorum import Round, granted
from .replica import Attempt, Reading, Row, Version
from .settings import Rule

ATTEMPTS = 3


def run_update(node: Node, request: Request) -> Process[None]:
    node.spawn(hedge(node, request))
    key = request.steps[0].key
    row = node.replicas[key].row
    if node.memory.last_written.pop(key, None) == row.version:
        version = (*row.version, 0) if node.follows(Rule.NEXT_VERSION) else node.new_version()
        yield from write(node, request, row, version)
    yield from coordinate(node, request)


def hedge(node: Node, request: Request) -> Process[None]:
    """A second coordinator runs a late command too. The first keeps running."""
    yield from sleep(node.settings.stall_ticks)
    key = request.steps[0].key
    other = next(peer for peer in node.view[key].members if peer != node.id)
    if not request.reply:
        node.send("hedge", other, key, lambda peer: peer.spawn(coordinate(peer, request)))


def coordinate(node: Node, request: Request) -> Process[None]:
    """A coordinator does not know that another has answered the client, so it stops only after its own answer."""
    for _ in range(ATTEMPTS):
        if request in node.memory.answered:
            return
        yield from attempt(node, request)


def attempt(node: Node, request: Request) -> Process[None]:
    key = request.steps[0].key
    version = node.new_version()
    promises: Round[Reading] = Round(node, "promise", key, lambda peer: peer.promise(key, version))
    if not (yield from granted(promises)):
        return
    base = max(promises.answers.values()).row
    if (recorded := base.attempts_from(request.id)) and not node.follows(Rule.WRITE_BACK):
        answer(node, request, recorded[0].reply)
    else:
        yield from write(node, request, base, version)


def write(node: Node, request: Request, base: Row, version: Version) -> Process[None]:
    """Applies the command, or writes the base back if it already records the command."""
    key = request.steps[0].key
    if (recorded := base.attempts_from(request.id)) and node.follows(Rule.REQUEST_IDS):
        reply = recorded[0].reply
        row = base._replace(version=version)
    else:
        (reply,) = request.execute({key: base.value})
        kept = base.applied if node.follows(Rule.UPDATES_KEEP_IDS) else ()
        row = Row(version, reply, applied=(*kept, Attempt(version, request.id, reply)))
    request.attempts += 1
    node.memory.last_written[key] = version
    stores: Round[bool] = Round(node, "store", key, lambda peer: peer.replicas[key].store(row))
    if (yield from granted(stores)):
        answer(node, request, reply)


def answer(node: Node, request: Request, reply: int) -> None:
    node.memory.answered.add(request)
    request.answer_if_first(reply, node.network.now)
