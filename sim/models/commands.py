"""The single-key operations that batches must coexist with: quorum reads, blind writes and per-key Paxos."""
from collections.abc import Collection

from .blind_writes import run_hedged_update, run_set
from .chains import ChainedProposal
from .claims import Claim
from .history import Request
from .network import Process
from .node import Node
from .quorum import Round, granted
from .replica import Blocked, Reading, Row, Version
from .retries import run_update

PROMISE_ATTEMPTS = 3


def newest(readings: Collection[Reading]) -> Reading:
    """The newest row, and whether all these replicas have accepted it."""
    row = max(readings).row
    return Reading(row, all(reading == Reading(row, True) for reading in readings))


def write(node: Node, request: Request, base: Row, version: Version) -> Process[None]:
    key = request.steps[0].key
    reply = request.execute({key: base.value})
    row = Row(version, reply[0], applied=base.applied, blind_base=base.blind_base)
    if node.settings.hedges and node.replicas[key].store(row) is not True:
        return
    request.attempts += 1
    stores: Round[bool] = Round(node, "store", key, lambda peer: peer.replicas[key].store(row))
    if (yield from granted(stores)):
        request.answer(reply, node.network.now)


def read_modify_write(node: Node, request: Request) -> Process[None]:
    key = request.steps[0].key
    version = node.new_version()
    promises: Round[Reading] = Round(node, "promise", key, lambda peer: peer.promise(key, version))
    if (yield from granted(promises)):
        yield from write(node, request, max(promises.answers.values()).row, version)


def get(node: Node, request: Request) -> Process[None]:
    """A reader that does not count its own row is an outsider, to which the replicas vouch."""
    key = request.key
    is_outsider = not (node.is_member(key) and node.replicas[key].in_sync)

    def read(peer: Node) -> Reading | Blocked:
        if is_outsider:
            peer.replicas[key].vouch_to_outsider()
        return peer.replicas[key].read()

    reads: Round[Reading] = Round(node, "read", key, read)
    if not (yield from granted(reads)) or not (reading := newest(reads.answers.values())).is_accepted:
        return
    if is_outsider or node.id in reads.answers or not node.settings.hedges:
        request.answer((reading.row.value,), node.network.now)
        if node.is_member(key):
            node.replicas[key].store(reading.row, is_chosen=True)


def run_command(node: Node, request: Request) -> Process[None]:
    command, key, _ = request.steps[0]
    if command != "GET" and node.settings.retries:
        yield from run_update(node, request)
        return
    if command == "SET":
        yield from run_set(node, request)
        return
    if command == "GET":
        yield from get(node, request)
        if request.reply:
            return
    elif node.settings.hedges:
        yield from run_hedged_update(node, request)
        return
    elif node.settings.sites:
        yield from ChainedProposal(node, request).run()
        if request.attempts:
            return
    claim = Claim(node, [key], request.begin)
    for _ in range(PROMISE_ATTEMPTS):
        yield from read_modify_write(node, request)
        if request.attempts:
            break
        claim.announce()
    claim.withdraw()
