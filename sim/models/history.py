"""Client requests, their sequential meaning, and the check for strict serializability."""
import math
from dataclasses import dataclass, field
from functools import cache
from typing import NamedTuple

KEYS = "ab"  # each key is a partition of its own


class Step(NamedTuple):
    command: str  # GET, SET or ADD
    key: str
    argument: int


@dataclass(eq=False)
class Request:
    origin: int
    steps: tuple[Step, ...]  # more than one step makes a transaction
    begin: int
    end: float = math.inf
    reply: tuple[int, ...] = ()
    attempts: int = 0  # the writes that were sent, and are not known to be aborted
    applied_by: set[object] = field(default_factory=set)  # the batches that have applied its writes on any replica
    since: tuple[int, ...] = ()  # the version of a blind SET, or the timestamp in an update's request ID
    epoch: int = 0  # of its partition at that time
    is_local: bool = True  # false for a forwarded SET

    @property
    def key(self) -> str:
        return self.steps[0].key

    @property
    def id(self) -> int:
        return self.steps[0].argument  # each request has another

    @property
    def writes(self) -> bool:
        return any(step.command != "GET" for step in self.steps)

    def execute(self, values: dict[str, int]) -> tuple[int, ...]:
        """Updates the values in place and returns the reply."""
        reply = []
        for command, key, argument in self.steps:
            if command != "GET":
                values[key] = argument + (values[key] if command == "ADD" else 0)
            reply.append(values[key])
        return tuple(reply)

    def answer(self, reply: tuple[int, ...], now: int) -> None:
        self.reply = reply
        self.end = now

    def answer_if_first(self, reply: int, now: int) -> None:
        """For a request with several coordinators."""
        if not self.reply:
            self.answer((reply,), now)


def serializable(requests: list[Request]) -> bool:
    """Whether an order that respects real time explains all replies. An unanswered write may run late, or never."""
    @cache
    def search(left: frozenset[Request], state: tuple[int, ...]) -> bool:
        first_end = min((request.end for request in left), default=math.inf)
        if first_end == math.inf:
            return True
        for request in requests:
            if request in left and request.begin <= first_end:
                values = dict(zip(KEYS, state))
                if request.reply in ((), request.execute(values)) and search(left - {request}, tuple(values.values())):
                    return True
        return False

    return search(frozenset(request for request in requests if request.reply or request.attempts), (0,) * len(KEYS))
