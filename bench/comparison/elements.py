"""What a collection of a million elements takes: memory, log and traffic for an update, and the time until it answers after a restart.

Both servers hold the same collection at the same time. Memory is what each has more than it had with a small one. Bytes hardly
differ from run to run and are taken once; of restarts the median counts. Time is from exec until an element is answered, with the
files in the page cache.
"""
import re
import signal
import socket
import statistics
import time
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from comparison.contests import tell
from comparison.processes import Trouble, ask
from comparison.scenarios import redis, torc
from comparison.units import command, connect

ELEMENTS = 1_000_000
BATCH = 1_000
UPDATES = 10_000
PIPELINE = 16
STEP = 7_919  # from one updated element to the next: they are all over the collection
SETTLE_S = 20  # after a burst Torc writes a checkpoint, drops the parts of the former one, and collects what it allocated
RESTARTS = 3
NODES = 3
PATIENCE = "--write-timeout-ms=60000"  # bytes are counted: a busy machine may take its time
COUNTED_S = 3  # Torc's metrics are some seconds old
ELEMENTS_ON_NODES = 100_000  # an update sends the same, however many there are
KEY = b"large"
NUMBER_BYTES = 9  # of names: 11 bytes each
VALUE_BYTES = 16
LOG_BYTES_MAX = 200
RESTART_S_MAX = 3.0
TORC, REDIS = "torc everysec", "redis everysec"


def name(number: int) -> bytes:
    return b"f:%0*d" % (NUMBER_BYTES, number)


def value(number: int) -> bytes:
    return b"%0*d" % (VALUE_BYTES, number * STEP)


@dataclass(frozen=True)
class Kind:
    """A type of collection: how a batch of elements comes into it, how one is changed, and what is asked after a restart."""

    name: str
    fill: Callable[[range], bytes]
    update: Callable[[int], bytes]
    question: str
    answer: bytes
    payload_bytes: int
    ratio_max: float  # of Torc's memory to Redis's
    bytes_beyond_max: float  # beside the payload
    lines: int = 1  # of the reply to an update


def pairs(batch: range, first: Callable[[int], bytes], second: Callable[[int], bytes]) -> list[bytes]:
    return [part for number in batch for part in (first(number), second(number))]


def score(number: int) -> bytes:
    """Not in the order of the members."""
    return b"%d" % (number * STEP % ELEMENTS)


LAST = ELEMENTS - 1
NO_LIMIT = float("inf")
KINDS = (
    Kind("hash", lambda batch: command(b"HSET", KEY, *pairs(batch, name, value)),
         lambda number: command(b"HSET", KEY, name(number), value(number + 1)),
         f"HGET large {name(LAST).decode()}", value(LAST), 11 + VALUE_BYTES, 1.0, NO_LIMIT),
    Kind("set", lambda batch: command(b"SADD", KEY, *map(name, batch)),
         lambda number: command(b"SADD", KEY, name(number + ELEMENTS)),
         f"SISMEMBER large {name(LAST).decode()}", b":1", 11, 1.3, NO_LIMIT),
    Kind("sorted set", lambda batch: command(b"ZADD", KEY, *pairs(batch, score, name)),
         lambda number: command(b"ZINCRBY", KEY, b"3", name(number)),
         f"ZSCORE large {name(LAST).decode()}", score(LAST), 11 + 8, 1.0, NO_LIMIT, lines=2),
    Kind("list", lambda batch: command(b"RPUSH", KEY, *map(value, batch)),
         lambda number: command(b"LPUSH", KEY, value(number)),
         "LINDEX large -1", value(LAST), VALUE_BYTES, NO_LIMIT, 60),
    Kind("string", lambda batch: command(b"SETRANGE", KEY, b"%d" % (batch.start * VALUE_BYTES), b"".join(map(value, batch))),
         lambda number: command(b"SETRANGE", KEY, b"%d" % (number * VALUE_BYTES), value(number + 1)),
         f"GETRANGE large {LAST * VALUE_BYTES} -1", value(LAST), VALUE_BYTES, NO_LIMIT, 60),
)


@dataclass
class ElementFigures:
    """Of one server and one collection. `file_bytes` are the memory with files behind it, which the system takes back when it likes."""

    bytes_an_element: float
    file_bytes_an_element: float
    log_bytes_an_update: float
    peer_bytes_an_update: float
    restart_s: float


def measure_all(settings: Any) -> dict[str, dict[str, ElementFigures]]:
    found = {}
    for kind in KINDS:
        if time.monotonic() > settings.deadline:
            tell(f"elements: the time is up (--minutes): {kind.name} is left out")
            break
        tell(f"elements: {kind.name}")
        found[kind.name] = measure(kind, settings)
        found[kind.name][TORC].peer_bytes_an_update = peer_bytes(kind, settings)
    return found


def measure(kind: Kind, settings: Any) -> dict[str, ElementFigures]:
    makers = (torc(TORC, "--durability=everysec"), redis(REDIS, "everysec"))
    contenders: list[Any] = []
    try:
        for number, make in enumerate(makers):
            contenders.append(make(settings.base_port + 20 * number, settings.torc))
            contenders[-1].start()
            fill(contenders[-1].ports[0], kind, range(BATCH))
        time.sleep(SETTLE_S)
        before = [memory(contender) for contender in contenders]
        for contender in contenders:
            fill(contender.ports[0], kind, range(BATCH, ELEMENTS))
        time.sleep(SETTLE_S)
        after = [memory(contender) for contender in contenders]
        logs = [log_bytes_an_update(contender, kind) for contender in contenders]
        for contender in contenders:
            contender.processes[0].end(signal.SIGKILL)
        return {
            contender.name: ElementFigures(
                (after[at][0] - before[at][0]) / (ELEMENTS - BATCH), (after[at][1] - before[at][1]) / (ELEMENTS - BATCH),
                logs[at], float("nan"),
                statistics.median(restart_seconds(contender.processes[0], kind) for _ in range(RESTARTS)))
            for at, contender in enumerate(contenders)}
    finally:
        for contender in contenders:
            contender.end()


def peer_bytes(kind: Kind, settings: Any) -> float:
    """What the coordinator of an update sends to each other replica, of three nodes."""
    cluster = torc("torc 3 nodes", "--durability=everysec", PATIENCE, nodes=NODES)(settings.base_port, settings.torc)
    try:
        cluster.start()
        fill(cluster.ports[0], kind, range(ELEMENTS_ON_NODES))
        before = sent_bytes(cluster)
        update(cluster.ports[0], kind, ELEMENTS_ON_NODES, 0)
        sent = [after - earlier for after, earlier in zip(sent_bytes(cluster), before)]
        coordinator = sent.index(max(sent))  # the others pass an update on to it
        before = sent_bytes(cluster)
        update(cluster.ports[coordinator], kind, ELEMENTS_ON_NODES, UPDATES)
        return (sent_bytes(cluster)[coordinator] - before[coordinator]) / UPDATES / (NODES - 1)
    finally:
        cluster.end()


def fill(port: int, kind: Kind, numbers: range) -> None:
    with connect(port) as connection:
        for first in range(numbers.start, numbers.stop, BATCH):
            exchange(connection, kind.fill(range(first, first + BATCH)), 1)


def update(port: int, kind: Kind, elements: int, start: int) -> None:
    with connect(port) as connection:
        for first in range(start, start + UPDATES, PIPELINE):
            numbers = (number * STEP % elements for number in range(first, first + PIPELINE))
            exchange(connection, b"".join(map(kind.update, numbers)), PIPELINE * kind.lines)


def exchange(connection: socket.socket, request: bytes, lines: int) -> None:
    connection.sendall(request)
    while lines > 0:
        part = connection.recv(1 << 16)
        if not part or b"-" in part:
            raise Trouble(f"a change was refused: {part[:200]!r}")
        lines -= part.count(b"\n")


def memory(contender: Any) -> tuple[int, int]:
    """Resident bytes, and those of them that have files behind them."""
    with open(f"/proc/{contender.processes[0].process.pid}/status") as status:
        figures = {line.split(":")[0]: int(line.split()[1]) * 1024 for line in status if line.startswith(("VmRSS", "RssFile"))}
    return figures["VmRSS"], figures["RssFile"]


def log_bytes_an_update(contender: Any, kind: Kind) -> float:
    before = log_bytes(contender)
    update(contender.ports[0], kind, ELEMENTS, 0)
    time.sleep(COUNTED_S)
    return (log_bytes(contender) - before) / UPDATES


def log_bytes(contender: Any) -> float:
    port = contender.ports[0]
    if contender.name == REDIS:
        return number_in(ask(port, "INFO persistence"), rb"aof_current_size:(\d+)")
    with urllib.request.urlopen(f"http://127.0.0.1:{port + 2}/metrics", timeout=10) as page:
        return number_in(page.read(), rb"(?m)^torc_appended_bytes_total{[^}]*} (\S+)$")


def sent_bytes(cluster: Any) -> list[float]:
    return [number_in(ask(port, "INFO stats"), rb"total_net_repl_output_bytes:(\d+)") for port in cluster.ports]


def number_in(text: bytes, pattern: bytes) -> float:
    found = re.findall(pattern, text)
    if not found:
        raise Trouble(f"no {pattern!r} in {text[:200]!r}")
    return sum(map(float, found))


def restart_seconds(server: Any, kind: Kind) -> float:
    began = time.monotonic()
    server.start()
    server.wait_until(lambda: kind.answer in ask(server.port, kind.question), "answering for an element")
    seconds = time.monotonic() - began
    server.end(signal.SIGKILL)
    return seconds


def verdicts(kind: Kind, figures: dict[str, ElementFigures]) -> list[str]:
    """What the project holds itself to, and whether it is so."""
    own, other = figures[TORC], figures[REDIS]
    held = []
    if kind.ratio_max < NO_LIMIT:
        held.append((f"memory ≤ {kind.ratio_max:g} of Redis's", own.bytes_an_element <= kind.ratio_max * other.bytes_an_element))
    if kind.bytes_beyond_max < NO_LIMIT:
        held.append((f"≤ {kind.bytes_beyond_max:g} bytes beyond", own.bytes_an_element - kind.payload_bytes <= kind.bytes_beyond_max))
    held.append((f"log and peer < {LOG_BYTES_MAX}", max(own.log_bytes_an_update, own.peer_bytes_an_update) < LOG_BYTES_MAX))
    held.append((f"restart ≤ {RESTART_S_MAX:g} s", own.restart_s <= RESTART_S_MAX))
    return [f"{what}: {'met' if is_met else 'MISSED'}" for what, is_met in held]
