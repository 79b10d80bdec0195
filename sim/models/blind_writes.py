"""A blind SET, which its coordinator retries if no quorum acknowledges it, and the hedges of SETs and updates."""
from .history import Request
from .network import Process, wait
from .node import Node, Write
from .outcomes import Retry, can_coordinate, replicate
from .replica import Attempt, Row, Version
from .settings import Rule

HEDGES = 2


def identify(node: Node, request: Request, since: Version) -> None:
    request.since = since
    request.epoch = node.view[request.key].epoch


def blind_row(request: Request, version: Version) -> Row:
    attempt = Attempt(version, request.id, request.id)
    return Row(version, request.id, is_blind=True, applied=(attempt,), blind_base=version)


def run_set(node: Node, request: Request) -> Process[None]:
    identify(node, request, node.new_version())
    if node.settings.retries_sets:
        yield from coordinate_set(node, request)
    else:
        yield from write_once(node, request, request.since)


def write_once(node: Node, request: Request, version: Version) -> Process[bool]:
    is_acknowledged = yield from replicate(node, request, blind_row(request, version))
    if is_acknowledged:
        request.answer_if_first(request.id, node.network.now)
    return is_acknowledged


def coordinate_set(node: Node, request: Request) -> Process[None]:
    """A superseded SET shares the outcome of a later SET that this node has sent in the meantime."""
    if not can_coordinate(node, request):
        return
    key = request.key
    version = request.since if node.follows(Rule.EXACT_VERSION) or request.is_local else node.new_version()
    is_stored = node.replicas[key].store(blind_row(request, version)) is True
    if not is_stored and node.follows(Rule.STORE_FIRST):
        return  # refused, so only a hedge can apply it
    write = Write()
    absorbing = node.memory.absorbing_sets[key]
    if request.is_local or not node.follows(Rule.NEVER_ABSORBS):
        absorbing.append(write)
    earlier = len(absorbing)
    if (yield from write_once(node, request, version)):
        write.is_acknowledged = True
    elif len(absorbing) > earlier and (request.is_local or not node.follows(Rule.NEVER_JOINS)):
        write.is_acknowledged = yield from join(node, request, absorbing[-1])
    else:
        write.is_acknowledged = yield from Retry(node, request).run()


def join(node: Node, request: Request, later: Write) -> Process[bool]:
    if (yield from wait(lambda: later.is_acknowledged, node.settings.request_ticks)):
        request.answer_if_first(request.id, node.network.now)
    return later.is_acknowledged


def forward_set(node: Node, coordinator: int, request: Request) -> Process[None]:
    """The node that forwards a SET chooses its version, which names the coordinator."""
    identify(node, request, (node.new_version()[0], coordinator, node.id + 1))
    request.is_local = False
    node.send("forward", coordinator, request.key, lambda peer: peer.spawn(coordinate_set(peer, request)))
    yield from send_hedges(node, coordinator, request)


def run_hedged_update(node: Node, request: Request) -> Process[None]:
    identify(node, request, node.new_version())
    node.spawn(send_hedges(node, node.id, request))
    yield from Retry(node, request).run()


def send_hedges(node: Node, first: int, request: Request) -> Process[None]:
    others = [peer for peer in node.view[request.key].members if peer != first]
    for other in node.network.random.sample(others, min(HEDGES, len(others))):
        if not (yield from wait(lambda: request.reply, node.settings.stall_ticks)):
            send_hedge(node, other, request)


def send_hedge(node: Node, target: int, request: Request) -> None:
    node.send("hedge", target, request.key, lambda peer: peer.spawn(run_hedge(peer, request)))


def run_hedge(node: Node, request: Request) -> Process[None]:
    if request.steps[0].command == "SET" and not node.follows(Rule.HEDGE_RETRIES):
        yield from write_once(node, request, node.new_version())
    else:
        yield from Retry(node, request, is_hedge=True).run()
