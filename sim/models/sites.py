"""A commit in one round trip between sites: the coordinator's site votes first, and another site decides."""
from collections import defaultdict
from functools import partial

from .commit import Commit
from .network import Process, wait
from .node import Node, site_of
from .quorum import Round, Voter
from .replica import Batch, Refusal
from .settings import Rule

Part = tuple[str, int]  # key, replica
LOCAL_TICKS = 8


class SiteCommit(Commit):
    def __init__(self, node: Node, batch: Batch) -> None:
        self.deciding_sites: set[int] = set()
        self.reports: dict[int, set[Part]] = defaultdict(set)  # by acceptor
        self.acceptors: dict[int, Voter] = {}
        self.runs = [peer.run for peer in node.peers]
        super().__init__(node, batch)

    def parts_in(self, site: int) -> list[Part]:
        return [(key, peer) for key in self.batch.entries for peer in self.view[key].members if site_of(peer) == site]

    def ask_peers(self) -> None:
        self.is_early = True
        self.node.spawn(self.ask_site_by_site())

    def ask_site_by_site(self) -> Process[None]:
        own = site_of(self.node.id)
        self.ask_site(own)
        yield from wait(lambda: all(map(self.has_prepared, self.parts_in(own))), LOCAL_TICKS)
        local = [part for part in self.parts_in(own)
                 if self.has_prepared(part) or not self.node.follows(Rule.SITE_FIRST)]
        for site in sorted({site_of(peer.id) for peer in self.node.peers} - {own}):
            if self.is_quorum(local + self.parts_in(site)):
                self.deciding_sites.add(site)
            self.ask_site(site)

    def ask_site(self, site: int) -> None:
        for key, peer in self.parts_in(site):
            if peer != self.node.id:
                self.votes[key].ask(peer)

    def has_prepared(self, part: Part) -> bool:
        key, peer = part
        votes = self.votes[key]
        return peer in votes.voters and votes.counts(peer) and not votes.is_stale(peer)

    def is_quorum(self, parts: list[Part]) -> bool:
        keys = [key for key, _ in parts]
        return all(len(self.view[key].sets) == 1 and 2 * keys.count(key) > len(self.view[key].sets[0])
                   for key in self.batch.entries)

    def on_prepared(self, key: str, peer: Node) -> bool:
        has_served = any(served == key for served, _ in peer.memory.served) and peer.follows(Rule.SITE_RUN)
        if site_of(peer.id) in self.deciding_sites and peer.replicas[key].in_sync and not has_served:
            peer.when_durable(partial(self.report, key, peer))
        return False

    def report(self, key: str, peer: Node) -> None:
        for acceptor in self.view[self.home].members:
            if site_of(acceptor) == site_of(peer.id):
                peer.send("report", acceptor, key, partial(self.on_report, (key, peer.id)))

    def on_report(self, part: Part, peer: Node) -> None:
        """Runs on a replica of the commit record."""
        self.reports[peer.id].add(part)
        if self.reports[peer.id] != set(self.parts_in(site_of(peer.id))) and peer.follows(Rule.SITE_ALL):
            return
        replica = peer.replicas[self.home]
        if peer.view[self.home] != self.view[self.home]:
            return
        if isinstance(replica.accept(self.batch.record, self.proposal), Refusal) or peer.run != self.runs[peer.id]:
            return
        voter = Voter(peer.run, replica.in_sync, dict(peer.memory.served))
        peer.when_durable(
            lambda: peer.send("reply", self.node.id, self.home, lambda _: self.acceptors.setdefault(peer.id, voter)))

    def early_acceptors(self) -> dict[int, Voter]:
        return self.acceptors

    def begin_accepts(self) -> Round[bool]:
        """This round began with the batch, so a node that has restarted since then takes no part in it."""
        accepts = super().begin_accepts()
        accepts.runs = self.runs
        return accepts
