"""Client requests, their sequential meaning, and the check for strict serializability."""
import math
from dataclasses import dataclass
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
    in_doubt: bool = False  # a write was sent, and is not known to be aborted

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


def serializable(requests: list[Request]) -> bool:
    """Whether an order that respects real time explains all replies. A request in doubt may run late, or never."""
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

    return search(frozenset(request for request in requests if request.reply or request.in_doubt), (0,) * len(KEYS))
