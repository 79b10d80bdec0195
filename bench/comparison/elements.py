"""The `elements` scenario: memory, log bytes and peer traffic per update, and restart time, for a million elements.

Torc and Redis hold the same collection at the same time. Memory is the growth from a small collection to the full one.
Byte counts are measured once. A short run either misses the occasional checkpoint or is dominated by it, so the log is
also measured over a million updates. Restart time is the median time from process start until an element can be read,
with the files in the page cache."""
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
SUSTAINED_UPDATES = 1_000_000
PIPELINE = 16
STEP = 7_919  # the stride between updated elements, which spreads the updates over the collection
SETTLE_S = 20  # after a burst, Torc writes a checkpoint, deletes the previous one's chunks, and collects garbage
RESTARTS = 3
NODES = 3
LONG_TIMEOUT = "--write-timeout-ms=60000"  # only bytes are measured, so a slow machine must not cause timeouts
METRICS_LAG_S = 3  # Torc's metrics lag by a few seconds
CLUSTER_ELEMENTS = 100_000  # fewer suffice, because the traffic of an update does not depend on the size
KEY = b"large"
NUMBER_BYTES = 9  # the digits in an element's name, which has 11 bytes with its prefix
VALUE_BYTES = 16
LOG_BYTES_MAX = 200
SUSTAINED_LOG_BYTES_MAX = 400
RESTART_S_MAX = 3.0
TORC, REDIS = "torc everysec", "redis everysec"


def name(number: int) -> bytes:
    return b"f:%0*d" % (NUMBER_BYTES, number)


def value(number: int) -> bytes:
    return b"%0*d" % (VALUE_BYTES, number * STEP)


@dataclass(frozen=True)
class Kind:
    """A collection type, with the commands that fill it, update one element, and read one after a restart."""

    name: str
    fill: Callable[[range], bytes]
    update: Callable[[int], bytes]
    read_command: str
    read_reply: bytes
    payload_bytes: int
    ratio_max: float  # the limit for Torc's memory divided by Redis's
    overhead_bytes_max: float  # the limit per element, in addition to the payload
    lines: int = 1  # the number of lines in the reply to an update


def pairs(batch: range, first: Callable[[int], bytes], second: Callable[[int], bytes]) -> list[bytes]:
    return [part for number in batch for part in (first(number), second(number))]


def score(number: int) -> bytes:
    """Returns a score whose order is unrelated to the order of the members."""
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
    """Results for one server and one collection. "File bytes" are file-backed memory, which the OS can reclaim."""

    bytes_an_element: float
    file_bytes_an_element: float
    log_bytes_an_update: float
    peer_bytes_an_update: float
    restart_s: float
    sustained_log_bytes: float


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
                statistics.median(restart_seconds(contender.processes[0], kind) for _ in range(RESTARTS)),
                sustained_log_bytes(contender, kind))
            for at, contender in enumerate(contenders)}
    finally:
        for contender in contenders:
            contender.end()


def peer_bytes(kind: Kind, settings: Any) -> float:
    """Returns the bytes per update that the coordinator sends to each other replica, on three nodes."""
    cluster = torc("torc 3 nodes", "--durability=everysec", LONG_TIMEOUT, nodes=NODES)(settings.base_port, settings.torc)
    try:
        cluster.start()
        fill(cluster.ports[0], kind, range(CLUSTER_ELEMENTS))
        before = sent_bytes(cluster)
        update(cluster.ports[0], kind, CLUSTER_ELEMENTS, 0)
        sent = [after - earlier for after, earlier in zip(sent_bytes(cluster), before)]
        coordinator = sent.index(max(sent))  # the other nodes forward updates to it
        before = sent_bytes(cluster)
        update(cluster.ports[coordinator], kind, CLUSTER_ELEMENTS, UPDATES)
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
            raise Trouble(f"a command failed: {part[:200]!r}")
        lines -= part.count(b"\n")


def memory(contender: Any) -> tuple[int, int]:
    """Returns the total and the file-backed resident memory, in bytes."""
    with open(f"/proc/{contender.processes[0].process.pid}/status") as status:
        figures = {line.split(":")[0]: int(line.split()[1]) * 1024 for line in status if line.startswith(("VmRSS", "RssFile"))}
    return figures["VmRSS"], figures["RssFile"]


def log_bytes_an_update(contender: Any, kind: Kind) -> float:
    before = log_bytes(contender)
    update(contender.ports[0], kind, ELEMENTS, 0)
    time.sleep(METRICS_LAG_S)
    return (log_bytes(contender) - before) / UPDATES


def sustained_log_bytes(contender: Any, kind: Kind) -> float:
    """Starts the server again, and ends it afterward."""
    server = contender.processes[0]
    server.start()
    wait_for_element(server, kind)
    time.sleep(METRICS_LAG_S)
    before = log_bytes(contender)
    for start in range(UPDATES, UPDATES + SUSTAINED_UPDATES, UPDATES):
        update(server.port, kind, ELEMENTS, start)
    time.sleep(METRICS_LAG_S)
    written = log_bytes(contender) - before
    server.end(signal.SIGKILL)
    return written / SUSTAINED_UPDATES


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


def wait_for_element(server: Any, kind: Kind) -> None:
    server.wait_until(lambda: kind.read_reply in ask(server.port, kind.read_command), "serving an element")


def restart_seconds(server: Any, kind: Kind) -> float:
    began = time.monotonic()
    server.start()
    wait_for_element(server, kind)
    seconds = time.monotonic() - began
    server.end(signal.SIGKILL)
    return seconds


def verdicts(kind: Kind, figures: dict[str, ElementFigures]) -> list[str]:
    """Returns each performance target, and whether it was met."""
    own, other = figures[TORC], figures[REDIS]
    goals = []
    if kind.ratio_max < NO_LIMIT:
        goals.append((f"memory ≤ {kind.ratio_max:g} of Redis's", own.bytes_an_element <= kind.ratio_max * other.bytes_an_element))
    if kind.overhead_bytes_max < NO_LIMIT:
        goals.append((f"≤ {kind.overhead_bytes_max:g} bytes overhead",
                      own.bytes_an_element - kind.payload_bytes <= kind.overhead_bytes_max))
    goals.append((f"log and peer < {LOG_BYTES_MAX}", max(own.log_bytes_an_update, own.peer_bytes_an_update) < LOG_BYTES_MAX))
    goals.append((f"sustained log ≤ {SUSTAINED_LOG_BYTES_MAX}", own.sustained_log_bytes <= SUSTAINED_LOG_BYTES_MAX))
    goals.append((f"restart ≤ {RESTART_S_MAX:g} s", own.restart_s <= RESTART_S_MAX))
    return [f"{what}: {'met' if is_met else 'MISSED'}" for what, is_met in goals]
