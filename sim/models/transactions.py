"""Runs a node's waiting transactions as one group, optimistically or under holds, and retries after an abort."""
from functools import partial

from .claims import Claim
from .commit import Commit, choose_home, take_record
from .history import Request
from .holds import Holds
from .network import Process, sleep
from .node import Node
from .quorum import Round, granted
from .replica import Batch, Entry, Refusal, Replies
from .settings import Policy, Rule
from .sites import SiteCommit

BACKOFF_TICKS = 5
FORWARD_TICKS = 500


def enqueue(requests: list[Request], node: Node) -> None:
    node.memory.queue.extend(requests)
    if not node.memory.is_working:
        node.memory.is_working = True
        node.spawn(work(node))


def work(node: Node) -> Process[None]:
    yield
    while node.memory.queue:
        group = Group(node, node.memory.queue)
        node.memory.queue = []
        if (yield from group.run()):
            group.answer()
    node.memory.is_working = False


class Group:
    def __init__(self, node: Node, requests: list[Request]) -> None:
        self.node = node
        self.requests = requests
        self.keys = sorted({step.key for request in requests for step in request.steps})
        self.begin = min((request.begin for request in requests), default=node.network.now)
        self.claim = Claim(node, self.keys, self.begin)
        self.aborts = 0
        self.replies: Replies = ()
        self.is_abandoned = False

    def run(self) -> Process[bool | None]:
        """Returns whether a batch has committed, or None if that is unknown."""
        node = self.node
        outcome: bool | None = False
        while node.network.now < self.begin + node.settings.request_ticks:
            if node.network.now < node.memory.forward_until:
                node.send("forward", node.memory.forward_to, "", partial(enqueue, self.requests))
                break
            yield from self.claim.await_turn()
            falls_back = Policy.HOLDS in node.settings.policy and self.aborts >= node.settings.aborts_before_holds
            is_local = all(node.is_member(key) for key in self.keys)
            outcome = yield from (self.optimistic() if is_local and not falls_back else self.held())
            node.outcomes[outcome] += 1
            if outcome is not False or self.is_abandoned:
                break
            self.aborts += 1
            self.claim.announce()
            yield from sleep(node.network.random.randint(1, BACKOFF_TICKS))
        self.claim.withdraw()
        return outcome

    def optimistic(self) -> Process[bool | None]:
        version = self.node.new_version()
        return self.attempt({key: Entry(self.node.replicas[key].row, version, None) for key in self.keys}, False)

    def held(self) -> Process[bool | None]:
        holds = Holds(self.node)
        entries = {}
        for key in self.keys:
            reply = yield from holds.acquire(key)
            if reply is None:
                holds.release()
                return False
            version, (row, is_chosen) = reply
            rewrites = not is_chosen and self.node.follows(Rule.HELD_EQUAL)
            entries[key] = Entry(row, version, row.value if rewrites else None)
        outcome = yield from self.attempt(entries, True)
        holds.release()
        return outcome

    def attempt(self, entries: dict[str, Entry], is_held: bool) -> Process[bool | None]:
        self.execute(entries)
        writes = any(entry.value is not None for entry in entries.values())
        locks_reads = self.node.settings.sites and len(entries) > 1 and not is_held and not self.aborts
        return (yield from self.commit(entries, is_held) if writes or locks_reads else self.validate(entries))

    def execute(self, entries: dict[str, Entry]) -> None:
        """Puts the new values into the entries."""
        values = {key: entry.base.value for key, entry in entries.items()}
        self.replies = tuple(request.execute(values) for request in self.requests)
        for key, value in values.items():
            if value != entries[key].base.value:
                entries[key] = entries[key]._replace(value=value)

    def answer(self) -> None:
        def deliver(request: Request, reply: tuple[int, ...], origin: Node) -> None:
            request.answer(reply, origin.network.now)

        for request, reply in zip(self.requests, self.replies):
            self.node.send("reply", request.origin, "", partial(deliver, request, reply))

    def validate(self, entries: dict[str, Entry]) -> Process[bool | None]:
        """The first round shows that the rows are chosen, and the second that they were all current together."""
        def start(key: str) -> Round[bool]:
            return Round(self.node, "validate", key, lambda peer: peer.replicas[key].validate(entries[key].base))

        for _ in range(2 if len(entries) > 1 and self.node.follows(Rule.TWICE) else 1):
            if self.node.follows(Rule.VALIDATE) and not (yield from granted(*map(start, entries))):
                return False
        return True

    def commit(self, entries: dict[str, Entry], is_held: bool) -> Process[bool | None]:
        writers = [request for request in self.requests if request.writes]
        for request in writers:
            request.attempts += 1
        record, sequence = take_record(self.node, choose_home(self.node, entries))
        batch = Batch(record, sequence, entries, is_held, self.claim.age, self.aborts, writers)
        commit = (SiteCommit if self.node.settings.sites else Commit)(self.node, batch)
        outcome = yield from commit.outcome()
        if outcome is not None:
            self.node.spawn(commit.finish(outcome))
        if outcome is False:
            for request in writers:
                request.attempts -= 1
            for key, votes in commit.votes.items():
                for refusal in votes.refusals.values():
                    self.learn_from(key, refusal)
        return outcome

    def learn_from(self, key: str, refusal: Refusal) -> None:
        node = self.node
        if refusal.row and node.is_member(key):
            node.replicas[key].store(refusal.row)
        if Policy.FORWARDING in node.settings.policy and refusal.rival is not None and refusal.rival < node.id:
            node.memory.forward_to = refusal.rival
            node.memory.forward_until = node.network.now + FORWARD_TICKS
