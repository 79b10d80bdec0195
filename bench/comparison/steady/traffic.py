"""Sends a load at a fixed rate, through every node that is up.

A pipeline is sent when it is due, whether or not the earlier ones have been answered, so a stall shows in the latency
of every pipeline that it delays. Only when all connections have PIPELINES_MAX unanswered pipelines is a turn skipped,
which shows as lower throughput.
"""
import json
import os
import select
import socket
import subprocess
import threading
import time
from collections import deque
from contextlib import closing
from dataclasses import dataclass, field

from comparison.applications.clients import NODE_MODULES, bullmq_version
from comparison.client import Client, Error
from comparison.processes import Trouble, end_with_parent
from comparison.steady.catalog import Batch, Jobs, Load
from comparison.units import READ_BYTES, connect

CONNECTIONS_PER_NODE = 4
PIPELINES_MAX = 12
CATCH_UP_MAX_S = 1
RECONNECT_S = 1
REPLY_TIMEOUT_S = 30
JOBS_TIMEOUT_S = 180  # longer than jobs.js waits for its last jobs


@dataclass
class Tally:
    """`failed` counts error replies, and the items whose replies were lost with their connection."""

    items: int = 0
    failed: int = 0
    first_error: str = ""
    latencies_ms: list[float] = field(default_factory=list)


class ReplyCounter:
    """Counts replies without parsing them.

    No load receives an array, or a value that contains a line break or begins with $ or -.
    """

    def __init__(self) -> None:
        self.rest = b""

    def feed(self, received: bytes) -> tuple[int, list[bytes]]:
        """Returns the number of replies that these bytes complete, and the errors among them."""
        received = self.rest + received
        end = received.rfind(b"\n") + 1
        lines = b"\n" + received[:end]
        self.rest = received[end:]
        replies = lines.count(b"\n") - 1 - lines.count(b"\n$") + lines.count(b"\n$-")
        return replies, [line[1:] for line in lines.splitlines() if line.startswith(b"-")] if b"\n-" in lines else []


@dataclass(eq=False)
class Connection:
    port: int
    link: socket.socket | None = None
    retry_at: float = 0
    counter: ReplyCounter = field(default_factory=ReplyCounter)
    unanswered: deque[tuple[float, Batch]] = field(default_factory=deque)
    replies: int = 0
    errors: int = 0


class Traffic:
    """A load that runs in the background from its creation until `finish` or `close`."""

    def take(self) -> Tally:
        """Returns what has happened since the last call."""
        raise NotImplementedError

    def finish(self) -> list[str]:
        """Stops the load, waits for its replies, and describes any data that is wrong or lost."""
        raise NotImplementedError

    def close(self) -> None:
        raise NotImplementedError


class CommandTraffic(Traffic):
    def __init__(self, load: Load, ports: list[int], interval_s: float) -> None:
        self.load = load
        self.ports = ports
        self.interval_s = interval_s
        self.connections = deque(Connection(port) for port in ports * CONNECTIONS_PER_NODE)
        self.tally = Tally()
        self.failed = 0
        self.lock = threading.Lock()
        self.is_stopping = False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def take(self) -> Tally:
        if not self.thread.is_alive() and not self.is_stopping:
            raise Trouble(f"the {self.load.name} load ended with the error above")
        with self.lock:
            tally, self.tally = self.tally, Tally()
        return tally

    def finish(self) -> list[str]:
        self.is_stopping = True
        self.thread.join()
        with closing(Client(self.ports[0])) as client:
            return self.load.check(client, self.failed)

    def close(self) -> None:
        self.is_stopping = True

    def run(self) -> None:
        due = time.monotonic()
        owed = 0.0
        while not self.is_stopping:
            now = time.monotonic()
            if now >= due:
                due = max(due, now - CATCH_UP_MAX_S) + self.interval_s
                items, owed = divmod(owed + self.load.rate * self.interval_s, 1)
                if items:
                    self.send(int(items), now)
            self.receive(max(0, due - time.monotonic()))
        while any(connection.unanswered for connection in self.connections):
            self.receive(self.interval_s)
        for connection in self.connections:
            self.drop(connection, "")

    def send(self, items: int, now: float) -> None:
        for _ in range(len(self.connections)):
            self.connections.rotate()
            connection = self.connections[0]
            if now < connection.retry_at or len(connection.unanswered) >= PIPELINES_MAX:
                continue
            try:
                connection.link = connection.link or connect(connection.port)
                batch = self.load.batch(items)
                connection.unanswered.append((time.monotonic(), batch))
                connection.link.sendall(batch.request)
                return
            except OSError as error:
                self.drop(connection, str(error))

    def receive(self, timeout_s: float) -> None:
        waiting = {each.link: each for each in self.connections if each.link and each.unanswered}
        for link in select.select(waiting, [], [], timeout_s)[0]:
            try:
                if not (received := link.recv(READ_BYTES)):
                    raise ConnectionError("the server closed the connection")
                self.count(waiting[link], received)
            except OSError as error:
                self.drop(waiting[link], str(error))
        for connection in waiting.values():
            if connection.unanswered and time.monotonic() - connection.unanswered[0][0] > REPLY_TIMEOUT_S:
                self.drop(connection, f"no reply within {REPLY_TIMEOUT_S} s")

    def count(self, connection: Connection, received: bytes) -> None:
        replies, errors = connection.counter.feed(received)
        connection.replies += replies
        connection.errors += len(errors)
        if errors:
            self.note_failure(len(errors), errors[0].decode(errors="replace"))
        while connection.unanswered and connection.replies >= connection.unanswered[0][1].replies:
            sent_at, batch = connection.unanswered.popleft()
            refused = min(connection.errors, batch.replies)
            connection.replies -= batch.replies
            connection.errors -= refused
            with self.lock:
                self.tally.items += max(0, batch.items - refused)
                self.tally.latencies_ms.append((time.monotonic() - sent_at) * 1e3)

    def drop(self, connection: Connection, reason: str) -> None:
        if connection.unanswered:
            self.note_failure(sum(batch.items for _, batch in connection.unanswered), reason)
        if connection.link:
            connection.link.close()
        self.connections[self.connections.index(connection)] = Connection(
            connection.port, retry_at=time.monotonic() + RECONNECT_S)
        connection.unanswered.clear()

    def note_failure(self, count: int, reason: str) -> None:
        self.failed += count
        with self.lock:
            self.tally.failed += count
            self.tally.first_error = self.tally.first_error or reason


class JobTraffic(Traffic):
    def __init__(self, load: Jobs, ports: list[int]) -> None:
        bullmq_version()
        settings = json.dumps({"ports": ports, "rate": load.rate, "keptJobs": load.KEPT_JOBS})
        self.process = subprocess.Popen(
            ["node", os.path.join(os.path.dirname(__file__), "jobs.js"), settings], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True, env={**os.environ, "NODE_PATH": NODE_MODULES},
            preexec_fn=end_with_parent)

    def ask(self, request: str) -> str:
        assert self.process.stdin and self.process.stdout
        print(request, file=self.process.stdin, flush=True)
        if not select.select([self.process.stdout], [], [], JOBS_TIMEOUT_S)[0]:
            raise Trouble(f"BullMQ did not answer within {JOBS_TIMEOUT_S} s")
        if not (answer := self.process.stdout.readline()):
            raise Trouble("Node.js exited with the error above")
        return str(answer)

    def take(self) -> Tally:
        return Tally(**json.loads(self.ask("take")))

    def finish(self) -> list[str]:
        lost = json.loads(self.ask("finish"))
        return [f"{len(lost)} acknowledged jobs never ran, such as job {lost[0]}"] if lost else []

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()


def start(load: Load, ports: list[int], interval_s: float) -> Traffic:
    return JobTraffic(load, ports) if isinstance(load, Jobs) else CommandTraffic(load, ports, interval_s)


def fill(load: Load, port: int) -> None:
    with closing(Client(port)) as client:
        for batch in load.fill():
            client.link.sendall(batch.request)
            for _ in range(batch.replies):
                if isinstance(reply := client.read(), Error):
                    raise Trouble(f"loading the data failed: {reply.message}")
