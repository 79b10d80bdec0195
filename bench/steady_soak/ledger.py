"""Keys whose expected state is known, and a thread that writes them.

Each key goes through one short history, and is then never written again, so a lost or resurrected value stays visible
until the end. Keys wait for their next step in a pool, from which they are drawn at random. Many keys that were
created while a node was up are therefore deleted or overwritten while it is away, and the other way round.
"""
import enum
import math
import random
import threading
import time
from contextlib import closing
from dataclasses import dataclass, field

from comparison.client import Client, Command, Error

PREFIX = b"ledger:"
HASH = b"ledger-fields"
FIRST_KEYS = 2_000
POOL_KEYS_MIN = 1_000
ROUND_S = 0.5
ROUND_KEYS = 5
SHORT_TTL_S = 1
LONG_TTL_S = 100
CLOCK_MARGIN_S = 1


class Step(enum.Enum):
    SET = enum.auto()
    SET_SHORT_TTL = enum.auto()
    SET_LONG_TTL = enum.auto()
    EXPIRE = enum.auto()
    PERSIST = enum.auto()
    DEL = enum.auto()
    HSET = enum.auto()
    HDEL = enum.auto()


HISTORIES = (
    (Step.SET,),
    (Step.SET, Step.SET),
    (Step.SET, Step.DEL),
    (Step.SET, Step.DEL, Step.SET),
    (Step.SET, Step.SET_SHORT_TTL),
    (Step.SET, Step.EXPIRE),
    (Step.SET_SHORT_TTL,),
    (Step.SET_SHORT_TTL, Step.SET),
    (Step.SET_LONG_TTL, Step.PERSIST),
    (Step.HSET,),
    (Step.HSET, Step.HDEL))


@dataclass(frozen=True)
class State:
    """A value, or None for a missing key, and its deadline in Unix seconds."""

    value: bytes | None
    deadline: float = math.inf


@dataclass
class Entry:
    """A key, or a field of HASH. It has several possible `states` only after a write whose outcome is unknown."""

    name: bytes
    history: tuple[Step, ...]
    states: list[State] = field(default_factory=lambda: [State(None)])
    times: list[float] = field(default_factory=list)

    @property
    def is_field(self) -> bool:
        return self.history[0] is Step.HSET

    @property
    def has_next_step(self) -> bool:
        return len(self.states) == 1 and len(self.times) < len(self.history)

    def next_write(self, now: float) -> tuple[Command, State]:
        step = self.history[len(self.times)]
        value = b"%b-%d" % (self.name, len(self.times))
        deadline = now + (LONG_TTL_S if step is Step.SET_LONG_TTL else SHORT_TTL_S)
        deadline_ms = b"%d" % (deadline * 1000)
        match step:
            case Step.SET:
                return (b"SET", self.name, value), State(value)
            case Step.SET_SHORT_TTL | Step.SET_LONG_TTL:
                return (b"SET", self.name, value, b"PXAT", deadline_ms), State(value, deadline)
            case Step.EXPIRE:
                return (b"PEXPIREAT", self.name, deadline_ms), State(self.states[0].value, deadline)
            case Step.PERSIST:
                return (b"PERSIST", self.name), State(self.states[0].value)
            case Step.DEL:
                return (b"DEL", self.name), State(None)
            case Step.HSET:
                return (b"HSET", HASH, self.name, value), State(value)
            case Step.HDEL:
                return (b"HDEL", HASH, self.name), State(None)

    def record(self, state: State, reply: object, now: float) -> None:
        if isinstance(reply, Error):
            self.states.append(state)
        elif self.history[len(self.times)] is not Step.PERSIST or reply == 1:
            self.states = [state]
        elif now < self.states[0].deadline:
            self.states.append(state)  # A retry within the server may have found the TTL already removed.
        self.times.append(now)

    def allowed(self, began: float, ended: float) -> set[bytes | None]:
        """The values that a read between these times may return."""
        values = {state.value for state in self.states if began < state.deadline + CLOCK_MARGIN_S}
        if any(ended > state.deadline - CLOCK_MARGIN_S for state in self.states):
            values.add(None)
        return values

    def describe(self) -> str:
        steps = (f"{step.name} at {time.strftime('%H:%M:%S', time.localtime(at))}"
                 for step, at in zip(self.history, self.times))
        return f"{self.name.decode()} ({', '.join(steps)})"


class Ledger:
    """No write is in progress while someone else holds `lock`."""

    def __init__(self, ports: list[int]) -> None:
        self.ports = ports
        self.entries: list[Entry] = []
        self.pool: list[Entry] = []
        self.lock = threading.Lock()
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def start(self) -> None:
        self.write_round(self.ports[0], FIRST_KEYS)
        self.thread.start()

    def close(self) -> None:
        self.stopping.set()

    def run(self) -> None:
        while not self.stopping.wait(ROUND_S):
            with self.lock:
                self.write_round(random.choice(self.ports), ROUND_KEYS)

    def write_round(self, port: int, new_keys: int) -> None:
        try:
            client = Client(port)
        except OSError:
            return
        random.shuffle(self.pool)
        chosen = [self.pool.pop() for _ in range(min(new_keys, len(self.pool) - POOL_KEYS_MIN))]
        for _ in range(new_keys):
            self.entries.append(Entry(PREFIX + b"%d" % len(self.entries), random.choice(HISTORIES)))
            chosen.append(self.entries[-1])
        writes = [entry.next_write(time.time()) for entry in chosen]
        with closing(client):
            try:
                replies = client.pipeline([words for words, _ in writes])
            except OSError as error:
                replies = [Error(str(error))] * len(writes)
        for entry, (_, state), reply in zip(chosen, writes, replies):
            entry.record(state, reply, time.time())
        self.pool += [entry for entry in chosen if entry.has_next_step]

    def removed_between(self, began: float, ended: float) -> int:
        """The keys that had no TTL before this time span, and were deleted or given one during it."""
        return sum(entry.history[:2] in ((Step.SET, Step.DEL), (Step.SET, Step.SET_SHORT_TTL), (Step.SET, Step.EXPIRE))
                   and len(entry.states) == 1 and len(entry.times) == 2
                   and entry.times[0] < began < entry.times[1] < ended for entry in self.entries)
