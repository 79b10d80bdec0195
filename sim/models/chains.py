"""A one-round command across sites: its proposal collects promises on the way to each acceptor."""
from functools import partial

from .history import Request
from .network import Process, wait
from .node import Node, site_of
from .quorum import Round, granted
from .replica import Row
from .settings import Rule


class ChainedProposal:
    def __init__(self, node: Node, request: Request) -> None:
        self.node = node
        self.request = request
        self.key = request.steps[0].key
        self.placement = node.view[self.key]
        self.runs = [peer.run for peer in node.peers]
        self.base = node.replicas[self.key].row
        self.reply = request.execute({self.key: self.base.value})
        self.row = Row(node.new_version(), self.reply[0], applied=self.base.applied, blind_base=self.base.blind_base)
        self.answers: list[bool] = []

    def chains(self) -> list[list[int]]:
        """Each chain is a majority that begins with the coordinator, and leaves its site at most once."""
        me = self.node.id
        peers = [peer for peer in self.placement.members if peer != me]
        needed = len(self.placement.members) // 2 - 1
        chains = []
        for acceptor in peers:
            sites = dict.fromkeys([site_of(me), site_of(acceptor)])
            between = [peer for site in sites for peer in peers if site_of(peer) == site and peer != acceptor]
            if len(between) >= needed:
                chains.append([me, *between[:needed], acceptor])
        return chains

    def run(self) -> Process[None]:
        """Leaves the request without attempts if its row exists nowhere."""
        chains = self.chains() if len(self.placement.sets) == 1 else []
        self.request.attempts += 1
        for chain in chains:
            self.visit(chain, self.node)
        yield from wait(lambda: any(self.answers) or len(self.answers) == len(chains), self.node.settings.round_ticks)
        if any(self.answers):
            stores: Round[bool] = Round(
                self.node, "store", self.key, lambda peer: peer.replicas[self.key].store(self.row))
            if (yield from granted(stores)):
                self.request.answer(self.reply, self.node.network.now)
        elif len(self.answers) == len(chains):
            self.request.attempts -= 1

    def agrees(self, chain: list[int], peer: Node) -> bool:
        replica = peer.replicas[self.key]
        earlier = chain[:chain.index(peer.id)]
        if any((self.key, each) in peer.memory.served for each in earlier) and peer.follows(Rule.CHAIN_RUN):
            return False
        if peer.run != self.runs[peer.id] or peer.view[self.key] != self.placement:
            return False
        checks_base = peer.id == chain[-1] or peer.follows(Rule.CHAIN_BASE)
        is_newer = replica.row.version > self.base.version and replica.row != self.row and checks_base
        return replica.in_sync and not replica.lock and replica.floor <= self.row.version and not is_newer

    def visit(self, chain: list[int], peer: Node) -> None:
        replica = peer.replicas[self.key]
        if not self.agrees(chain, peer):
            self.answer(peer, False)
        elif peer.id == chain[-1]:
            self.answer(peer, replica.store(self.row) is True)
        else:
            if peer is self.node or peer.follows(Rule.CHAIN_PROMISE):
                peer.promise(self.key, self.row.version)
            following = chain[chain.index(peer.id) + 1]
            peer.when_durable(lambda: peer.send("propose", following, self.key, partial(self.visit, chain)))

    def answer(self, peer: Node, is_accepted: bool) -> None:
        peer.when_durable(
            lambda: peer.send("reply", self.node.id, self.key, lambda _: self.answers.append(is_accepted)))
