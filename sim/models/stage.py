"""A network on which a schedule delays chosen messages. Timeouts are so long that only the schedule causes events."""
from collections.abc import Collection
from dataclasses import dataclass, replace
from typing import Any

from .blind_writes import send_hedge
from .cluster import NODES, Cluster, Layout, Verdict
from .history import Request
from .network import Action, Message, Network
from .outcomes import Retry
from .recovery import recover
from .settings import Policy, Rule, Settings

STEP_TICKS = 25
ANY = range(NODES)
RACES: dict[str, Any] = {"retries_sets": True, "hedges": True, "stall_ticks": 2000}  # SETs race with hedged requests


@dataclass(eq=False)
class Block:
    kinds: list[str]
    sources: Collection[int]
    targets: Collection[int]
    key: str

    def matches(self, message: Message) -> bool:
        return (message.kind in self.kinds and message.source in self.sources and message.target in self.targets
                and self.key in ("", message.key))


class Stage(Network):
    def __init__(self, without: Rule | None, layout: Layout, **overrides: Any) -> None:
        super().__init__(0)
        settings = Settings(
            without, Policy.HOLDS, early_commit=False, round_ticks=400, recovery_ticks=500, request_ticks=1000)
        self.cluster = Cluster(self, replace(settings, **overrides), layout)
        self.blocks: list[Block] = []
        self.delayed: list[tuple[Message, Action]] = []

    def send(self, message: Message, deliver: Action) -> None:
        if any(block.matches(message) for block in self.blocks):
            self.delayed.append((message, deliver))
        else:
            super().send(message, deliver)

    def step(self) -> None:
        self.run(STEP_TICKS)

    def block(self, kinds: str, by: Collection[int] = ANY, to: Collection[int] = ANY, key: str = "") -> Block:
        self.blocks.append(Block(kinds.split(), by, to, key))
        return self.blocks[-1]

    def release(self, *blocks: Block) -> None:
        self.blocks = [block for block in self.blocks if block not in blocks]
        delayed = self.delayed
        self.delayed = []
        for message, deliver in delayed:
            self.send(message, deliver)
        self.step()

    def lose(self, block: Block) -> None:
        """Ends the block, and drops the messages that it has delayed."""
        self.delayed = [each for each in self.delayed if not block.matches(each[0])]
        self.release(block)

    def submit(self, node: int, text: str, avoiding: Collection[int] = ()) -> None:
        """From now on, the node's single-key commands do not reach the replicas that it avoids."""
        self.block("read promise store", by=[node], to=avoiding)
        self.cluster.submit(node, text)
        self.step()

    def forward(self, origin: int, coordinator: int) -> Request:
        request = self.cluster.forward(origin, coordinator, "SET a")
        self.step()
        return request

    def hedge(self, node: int, request: Request) -> None:
        send_hedge(self.cluster.nodes[request.origin], node, request)
        self.step()

    def retry(self, node: int, request: Request) -> None:
        self.cluster.nodes[node].spawn(Retry(self.cluster.nodes[node], request).run())
        self.step()

    def give_up(self, node: int) -> None:
        """Lets the node's writes time out, and keeps their retries from getting any promise."""
        retries = self.block("promise", by=[node])
        self.run(self.cluster.settings.round_ticks)
        self.lose(retries)

    def wipe(self, node: int) -> None:
        self.cluster.wipe(node)
        self.step()

    def move(self, key: str, replicas: tuple[int, ...]) -> None:
        self.spawn(self.cluster.move(key, replicas))
        self.step()

    def recover(self, number: int, key: str) -> None:
        node = self.cluster.nodes[number]
        if batch := node.replicas[key].lock:
            node.spawn(recover(node, batch))
        self.step()

    def verdict(self) -> Verdict:
        self.release(*self.blocks)
        return self.cluster.verdict()
