"""The load generators. A run lasts for a given time, and then waits for the replies that are still due.

redis-benchmark is not used because it can neither spread plain connections over several nodes nor stop after a given
time. Python keeps up because it formats and checks a whole pipeline at once. Even that is too slow for GET and SET on a
node in memory, so a load with a fixed reply formats its pipelines in advance and checks each with one comparison.
"""
import functools
import hashlib
import itertools
import json
import os
import random
import re
import select
import socket
import subprocess
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager
from dataclasses import dataclass, replace
from typing import Protocol

from comparison import loads
from comparison.applications.catalog import NUMBER, BullMq, Commands, Load
from comparison.contenders import ROOT
from comparison.processes import Trouble, end_with_parent
from comparison.units import TIMEOUT_S, command, connect

NODE_CLIENTS = os.path.join(ROOT, "tests/Torc.SystemTests/Clients/node")
NODE_MODULES = os.path.join(NODE_CLIENTS, "node_modules")
PLACEHOLDER = "~" * 12
READ_BYTES = 1 << 14
JOBS_TIMEOUT_S = 120  # longer than jobs.js needs to report a stuck queue


@dataclass
class Run:
    """`operations` counts only successful commands or jobs. Latencies are those of whole pipelines."""

    operations: int = 0
    seconds: float = 0
    client_seconds: float = 0
    p50_ms: float = 0
    p99_ms: float = 0
    errors: int = 0
    first_error: str = ""


Client = Callable[[float], Run]
"""Applies a load for a number of seconds."""


class PacedClient(Protocol):
    def __call__(self, seconds: float, rate: float = 0) -> Run:
        """Applies a load of at most `rate` pipelines per second. 0 means no limit."""


@dataclass
class Connection:
    link: socket.socket
    sent_at: float = 0
    received: bytes = b""
    owes_follow_up: bool = False
    is_writer: bool = False


def open_client(load: Load, ports: list[int], is_redis: bool) -> AbstractContextManager[Client]:
    if isinstance(load, BullMq):
        return bullmq_client(ports)
    return command_client(load, ports, is_redis)


@contextmanager
def command_client(load: Commands, ports: list[int], is_redis: bool) -> Iterator[PacedClient]:
    if load.script:
        for port in ports:
            execute(port, ["SCRIPT", "LOAD", load.script])
    if load.fills:
        loads.fill(ports[0], b"key:%012d", range(load.numbers))
    execute(ports[0], *map(str.split, load.before))
    template = pipeline_template(load, is_redis)
    if load.reply:
        requests: Iterator[bytes] = itertools.cycle(prepared_pipelines(template, load.numbers))
    else:
        requests = random_pipelines(template, load.numbers, load.has_one_number)
    with ExitStack() as stack:
        links = [stack.enter_context(connect(ports[number % len(ports)])) for number in range(load.clients)]
        for link in links:
            link.settimeout(None)  # A timeout costs a poll before each call, and epoll already bounds the wait.
        yield functools.partial(exchange, load, requests, links)
    if load.after:
        execute(ports[0], *map(str.split, load.after))


def execute(port: int, *commands: list[str]) -> None:
    with connect(port) as link:
        for words in commands:
            link.sendall(command(*map(str.encode, words)))
            reply = b""
            while not is_complete(reply, 1):
                reply += receive(link)
            if reply.startswith(b"-"):
                raise Trouble(f"{words[0]} failed on port {port}: {reply!r}")


def pipeline_template(load: Commands, is_redis: bool) -> bytes:
    digest = hashlib.sha1(load.script.encode()).hexdigest()
    lines = load.on_redis if is_redis and load.on_redis else load.commands
    encoded = [command(*line.replace("<sha>", digest).replace(NUMBER, PLACEHOLDER).encode().split()) for line in lines]
    return b"".join(itertools.islice(itertools.cycle(encoded), load.pipeline)).replace(PLACEHOLDER.encode(), b"%012d")


def random_pipelines(template: bytes, numbers: int, has_one_number: bool = False) -> Iterator[bytes]:
    population = range(numbers)
    draws = template.count(b"%")
    repeats = draws if has_one_number else 1
    while True:
        yield template % tuple(random.choices(population, k=draws // repeats) * repeats)


@functools.lru_cache(maxsize=1)  # All servers of a load share the pipelines, which take 150 MB for a million SETs.
def prepared_pipelines(template: bytes, numbers: int) -> list[bytes]:
    """The pipelines use every number, in random order, so that repeating them does not favor the CPU's caches."""
    draws = template.count(b"%")
    order = random.sample(range(numbers), numbers)
    order += order[:draws]
    return [template % tuple(order[first:first + draws]) for first in range(0, numbers, draws)]


def exchange(load: Commands, requests: Iterator[bytes], links: list[socket.socket], seconds: float,
             rate: float = 0) -> Run:
    """Each connection sends its next pipeline once it has all replies to the previous one, and `rate` allows it."""
    expected = load.reply.encode() * load.pipeline
    pattern = re.compile(load.pattern.encode()) if load.pattern else None
    follow_up = command(*load.follow_up.encode().split()) if load.follow_up else b""
    replies = load.pipeline + bool(follow_up)

    writes = random_pipelines(pipeline_template(replace(load, commands=(load.write,)), is_redis=False), load.numbers)

    def send(connection: Connection) -> None:
        is_write = connection.is_writer or (load.write_share and random.random() < load.write_share)
        request = next(writes if is_write else requests)
        connection.received = b""
        connection.owes_follow_up = bool(follow_up)
        connection.sent_at = time.perf_counter()
        connection.link.sendall(request)

    run = Run()
    latencies = []
    waiting: deque[Connection] = deque()
    schedule = waiting.append if rate else send
    paced = 0
    active = {link.fileno(): Connection(link, is_writer=number < load.writers) for number, link in enumerate(links)}
    processor_before = time.process_time()
    began = time.perf_counter()
    with select.epoll() as poller:
        for descriptor, connection in active.items():
            poller.register(descriptor, select.EPOLLIN)
            schedule(connection)
        while active:
            while waiting and paced <= (time.perf_counter() - began) * rate:
                send(waiting.popleft())
                paced += 1
            ready = poller.poll(1 / rate if waiting else TIMEOUT_S)
            if not ready and not waiting:
                raise Trouble(f"{len(active)} connections received no reply for {TIMEOUT_S} s")
            for descriptor, _ in ready:
                connection = active[descriptor]
                connection.received += receive(connection.link)
                if connection.owes_follow_up:
                    if is_complete(connection.received, load.pipeline):
                        connection.owes_follow_up = False
                        connection.link.sendall(follow_up)
                    continue
                is_expected = pattern.fullmatch(connection.received) if pattern else connection.received == expected
                if not is_expected and not is_complete(connection.received, replies):
                    continue
                now = time.perf_counter()
                if not connection.is_writer:
                    latencies.append(now - connection.sent_at)
                if not is_expected:
                    count_errors(load, connection.received, run)
                if now - began < seconds:
                    schedule(connection)
                else:
                    poller.unregister(descriptor)
                    del active[descriptor]
    run.seconds = time.perf_counter() - began
    run.client_seconds = time.process_time() - processor_before
    run.operations = len(latencies) * load.pipeline - run.errors
    latencies.sort()
    run.p50_ms = latencies[len(latencies) // 2] * 1e3
    run.p99_ms = latencies[len(latencies) * 99 // 100] * 1e3
    return run


def receive(link: socket.socket) -> bytes:
    part = link.recv(READ_BYTES)
    if not part:
        raise Trouble("the server closed a connection")
    return part


def is_complete(received: bytes, replies: int) -> bool:
    """A bulk string has two lines, the array of WAITAOF has three, and other replies have one.

    No load receives other arrays, or values with line breaks.
    """
    lines = b"\n" + received
    extra_lines = lines.count(b"\n$") - lines.count(b"\n$-") + 2 * lines.count(b"\n*")
    return received.endswith(b"\n") and received.count(b"\n") - extra_lines == replies


def count_errors(load: Commands, received: bytes, run: Run) -> None:
    if load.pattern:
        run.errors += load.pipeline
        run.first_error = run.first_error or f"the unexpected reply {received!r}"
    elif load.reply:
        reply = load.reply.encode()
        run.errors += load.pipeline - received.count(reply)
        run.first_error = run.first_error or f"the unexpected reply {received.replace(reply, b'').splitlines()[0]!r}"
    elif received.startswith(b"-") or b"\n-" in received:
        errors = [line for line in received.splitlines() if line.startswith(b"-")]
        run.errors += len(errors)
        run.first_error = run.first_error or errors[0][1:].decode(errors="replace")


def bullmq_version() -> str:
    try:
        with open(os.path.join(NODE_MODULES, "bullmq/package.json")) as package:
            return str(json.load(package)["version"])
    except FileNotFoundError as error:
        raise Trouble(f"BullMQ is missing: run `npm ci` in {NODE_CLIENTS}") from error


class JobRunner:
    """One Node.js process for any number of queues, so that a warm-up also covers its JIT compiler."""

    def __init__(self) -> None:
        self.queues = 0
        self.process = subprocess.Popen(
            ["node", os.path.join(os.path.dirname(__file__), "jobs.js")], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True, env={**os.environ, "NODE_PATH": NODE_MODULES},
            preexec_fn=end_with_parent)

    def queue(self, ports: list[int], workers: int, tag: str = "") -> Client:
        self.queues += 1
        name = f"bench-{self.process.pid}-{self.queues}" + (f"-{{{tag}}}" if tag else "")
        return functools.partial(self.run, {"name": name, "ports": ports, "workers": workers})

    def run(self, queue: dict[str, object], seconds: float) -> Run:
        assert self.process.stdin and self.process.stdout
        print(json.dumps({**queue, "seconds": seconds}), file=self.process.stdin, flush=True)
        if not select.select([self.process.stdout], [], [], seconds + JOBS_TIMEOUT_S)[0]:
            self.process.kill()  # Its late answer would be taken for that of the next queue.
            raise Trouble(f"BullMQ did not finish its jobs within {JOBS_TIMEOUT_S} s")
        answer = json.loads(self.process.stdout.readline() or '{"failure": "Node.js exited with the error above"}')
        if "failure" in answer:
            raise Trouble(f"BullMQ: {answer['failure']}")
        return Run(**answer)

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()


@contextmanager
def bullmq_client(ports: list[int]) -> Iterator[Client]:
    with closing(JobRunner()) as runner:
        yield runner.queue(ports, workers=1)
