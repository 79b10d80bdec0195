"""The `vectors` scenario: recall and speed of similarity searches, on one Torc node in memory against one Redis.

Both get the same seeded, clustered vectors, as a vector set and as an HNSW index of hashes. Recall is the share of the ten
nearest neighbors that a search finds. An exhaustive search of unquantized vectors in Redis defines those neighbors."""
import argparse
import random
import statistics
import struct
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import dataclass
from typing import Any

from comparison import machine, report
from comparison.client import Client, Command, Error
from comparison.contenders import Contender, Redis, Torc
from comparison.contests import Settings, tell
from comparison.processes import Trouble

NEIGHBORS = 10
QUERIES = 200
CLUSTERS = 100
LATENT_DIMENSIONS = 16  # like real embeddings, a cluster varies in far fewer directions than it has dimensions
EXPLORATION_FACTORS = (20, 100)
CLIENTS = 4
BATCH = 50
PEER_PORT_OFFSET = 20
INDEX_TIMEOUT_S = 600


@dataclass(frozen=True)
class Method:
    """One way to store and search vectors."""

    name: str
    add: Callable[[bytes, bytes], Command]
    search: Callable[[bytes, int], Command]
    names_in: Callable[[Any], list[bytes]]
    create: str | None = None


def add_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("options of the vectors scenario")
    group.add_argument("--vectors", type=int, default=15_000, metavar="N", help="how many vectors (default 15000)")
    group.add_argument("--dimensions", type=int, default=128, metavar="N", help="of each vector (default 128)")


def vector_set(quantization: bytes) -> Method:
    return Method(
        f"VSIM {quantization.decode()}",
        lambda name, vector: [b"VADD", quantization, b"FP32", vector, name, quantization],
        lambda vector, ef: [b"VSIM", quantization, b"FP32", vector, b"COUNT", b"%d" % NEIGHBORS, b"EF", b"%d" % ef],
        list)


def index(dimensions: int) -> Method:
    return Method(
        "FT.SEARCH KNN",
        lambda name, vector: [b"HSET", name, b"v", vector],
        lambda vector, ef: [b"FT.SEARCH", b"i", b"*=>[KNN %d @v $q EF_RUNTIME %d]" % (NEIGHBORS, ef), b"PARAMS", b"2",
                            b"q", vector, b"NOCONTENT", b"DIALECT", b"2"],
        lambda reply: list(reply[1:]),
        f"FT.CREATE i PREFIX 1 e: SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM {dimensions} DISTANCE_METRIC COSINE")


def draw_vectors(count: int, dimensions: int) -> list[bytes]:
    draw = random.Random(1)
    centers = [[draw.gauss(0, 1) for _ in range(dimensions)] for _ in range(CLUSTERS)]
    axes = [[draw.randrange(LATENT_DIMENSIONS) for _ in range(dimensions)] for _ in range(CLUSTERS)]
    vectors = []
    for _ in range(count):
        cluster = draw.randrange(CLUSTERS)
        latent = [draw.gauss(0, 1) for _ in range(LATENT_DIMENSIONS)]
        components = (center + latent[axis] + draw.random() - 0.5 for center, axis in zip(centers[cluster], axes[cluster]))
        vectors.append(struct.pack(f"<{dimensions}f", *components))
    return vectors


def run_all(client: Client, commands: Sequence[Command]) -> list[Any]:
    replies = [reply for at in range(0, len(commands), BATCH) for reply in client.pipeline(commands[at:at + BATCH])]
    if error := next((reply for reply in replies if isinstance(reply, Error)), None):
        raise Trouble(f"{commands[0][0].decode()} failed on port {client.port}: {error.message}")
    return replies


def load(server: Contender, client: Client, method: Method, vectors: list[bytes]) -> dict[str, float]:
    """An index may link its vectors after the writes are acknowledged, so its load ends when the server is idle."""
    tell(f"{server.name}: loading {len(vectors)} vectors for {method.name}")
    commands = [method.add(b"e:%d" % number, vector) for number, vector in enumerate(vectors)]
    began, processor_s = time.perf_counter(), server.processor_seconds()
    run_all(client, commands)
    while method.create and is_busy(server):
        if time.perf_counter() - began > INDEX_TIMEOUT_S:
            raise Trouble(f"{server.name} was still indexing after {INDEX_TIMEOUT_S} seconds")
    return {"addsPerSecond": len(vectors) / (time.perf_counter() - began),
            "addProcessorMicros": (server.processor_seconds() - processor_s) / len(vectors) * 1e6}


def is_busy(server: Contender, sample_s: float = 0.2) -> bool:
    before = server.processor_seconds()
    time.sleep(sample_s)
    return bool(server.processor_seconds() - before > sample_s / 10)


def time_searches(server: Contender, commands: list[Command], seconds: float) -> tuple[float, float]:
    """Returns the searches per second of several clients, and the server's CPU microseconds for each search."""
    def search_until(end: float) -> int:
        count = 0
        with closing(Client(server.ports[0])) as client:
            while time.perf_counter() < end:
                run_all(client, [commands[count % len(commands)]])
                count += 1
        return count

    began, processor_s = time.perf_counter(), server.processor_seconds()
    with ThreadPoolExecutor(CLIENTS) as pool:
        total = sum(pool.map(search_until, [began + seconds] * CLIENTS))
    return total / (time.perf_counter() - began), (server.processor_seconds() - processor_s) / total * 1e6


def measure(options: argparse.Namespace, settings: Settings) -> dict[str, Any]:
    if options.vectors < NEIGHBORS or options.dimensions < 1:
        raise Trouble(f"--vectors must be at least {NEIGHBORS}, and --dimensions at least 1")
    drawn = draw_vectors(QUERIES + options.vectors, options.dimensions)
    queries, vectors = drawn[:QUERIES], drawn[QUERIES:]
    redis = Redis("redis", settings.base_port + PEER_PORT_OFFSET, executable=options.redis_server)
    torc = Torc("torc", settings.base_port, settings.torc, ["--storage=memory", "--cluster-port=off"])
    exact = vector_set(b"NOQUANT")
    rows, truth = [], None
    with ExitStack() as stack:
        clients = {}
        for server in (torc, redis):
            stack.callback(server.end)
            server.start()
            clients[server] = stack.enter_context(closing(Client(server.ports[0])))
        for method in (exact, vector_set(b"Q8"), index(options.dimensions)):
            machine.wait_until_quiet(settings.wait_s)
            loads = {server: load(server, client, method, vectors) for server, client in clients.items()
                     if create(server, client, method)}
            truth = truth or run_all(clients[redis], [[*exact.search(query, NEIGHBORS), b"TRUTH"] for query in queries])
            for ef in EXPLORATION_FACTORS:
                commands = [method.search(query, ef) for query in queries]
                recalls = {server: recall(method, run_all(clients[server], commands), truth) for server in loads}
                rounds = [{server: time_searches(server, commands, settings.seconds) for server in loads}
                          for _ in range(settings.rounds)]
                rows += [{"method": method.name, "ef": ef, "server": server.name, "recall": recalls[server],
                          "searchesPerSecond": statistics.median(each[server][0] for each in rounds),
                          "searchProcessorMicros": statistics.median(each[server][1] for each in rounds),
                          **loads[server]} for server in loads]
    return {"vectors": options.vectors, "dimensions": options.dimensions, "rows": rows}


def create(server: Contender, client: Client, method: Method) -> bool:
    """Returns False if the server lacks the method, as a Redis without the search module does."""
    if method.create and client.call("COMMAND INFO FT.CREATE") == [None]:
        tell(f"{server.name} has no search module, so it has no figures for {method.name}")
        return False
    if method.create:
        client.call(method.create)
    return True


def recall(method: Method, replies: list[Any], truth: list[list[bytes]]) -> float:
    return statistics.mean(len(set(method.names_in(reply)) & set(nearest)) / NEIGHBORS
                           for reply, nearest in zip(replies, truth))


def print_figures(figures: dict[str, Any]) -> None:
    print(f"\n{figures['vectors']:,} vectors of {figures['dimensions']} dimensions; {CLIENTS} clients search, and one "
          f"adds in pipelines of {BATCH}\n")
    report.print_table(
        ["Search", "EF", "Server", f"Recall@{NEIGHBORS}", "Searches/s", "CPU µs per search", "Adds/s", "CPU µs per add"],
        [[row["method"], str(row["ef"]), row["server"], f"{row['recall']:.3f}",
          *(f"{row[name]:,.0f}" for name in
            ("searchesPerSecond", "searchProcessorMicros", "addsPerSecond", "addProcessorMicros"))]
         for row in figures["rows"]])
