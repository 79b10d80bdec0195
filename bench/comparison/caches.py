"""The `cache` scenario: hit ratios compared with Redis, resident memory against maxmemory, and latency during eviction.

For hit ratios, every server gets the same maxmemory and the same request trace, from a client that writes a key after
each miss. Only the second half of a trace is counted. Torc's maxmemory includes its runtime and Redis's does not, so
the resident memory of both is shown too."""
import argparse
import array
import json
import random
import socket
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from comparison import machine
from comparison.contenders import Contender, Redis, Torc, torc_command
from comparison.contests import Settings, tell
from comparison.processes import Trouble, ask

Figures = dict[str, Any]

PARTS = ("hits", "memory", "latency")
# Each trace has a Zipfian exponent, and a share of requests that scan keys which are never requested again.
TRACES = {"zipf 0.99": (0.99, 0.0), "zipf 0.8": (0.8, 0.0), "zipf 0.99, scans": (0.99, 0.3), "zipf 0.8, scans": (0.8, 0.3)}
POLICIES = ("allkeys-lru", "allkeys-lfu")
KEY_OVERHEAD_BYTES = 80
KEYS_PER_CAPACITY = 10
REQUESTS_PER_CAPACITY = 20
SCANS = 4
BATCH = 200
TIMEOUT_S = 60

SAMPLE_S = 0.05
PHASE_S = 10
# The phases that the memory load cycles through: the command, and the length of its value.
PHASES = (("SET", 100), ("SET", 4_000), ("HSET", 2_000), ("SET", 200_000), ("SET", 20))
FIELDS = 16
BATCH_BYTES = 1 << 20
RESIDENT_TOLERANCE = 0.05

LATENCY_MB = 192
LATENCY_KEYS = 2_000_000
LATENCY_RATE = 20_000
LATENCY_LOADS = {"YCSB A, zipfian": "a", "SET, uniform": "set"}
P99_GROWTH_MAX = 1.2


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--cache", nargs="+", choices=PARTS, default=PARTS, metavar="PART", help=f"cache: {', '.join(PARTS)} (default all)")
    parser.add_argument("--cache-mb", type=int, default=1024, help="cache: maxmemory for hits and memory (default 1024)")
    parser.add_argument("--cache-value-bytes", type=int, default=16000, help="cache: length of values for hits (default 16000)")
    parser.add_argument("--cache-minutes", type=float, default=2, help="cache: how long memory is watched under load (default 2)")
    parser.add_argument("--cache-rest", type=float, default=0, help="cache: ratio of idle to write time in that load (default 0)")
    parser.add_argument("--cache-storage", choices=("memory", "log"), default="memory", help="cache: Torc's storage (default memory)")
    parser.add_argument("--cache-nodes", type=int, default=1, help="cache: Torc's nodes for memory (default 1)")


def measure(options: argparse.Namespace, settings: Settings) -> Figures:
    parts = {"hits": measure_hits, "memory": measure_memory, "latency": measure_latency}
    return {"maxmemoryMb": options.cache_mb, **{part: parts[part](options, settings) for part in options.cache}}


@contextmanager
def cache(server: Contender, megabytes: int, policy: str) -> Iterator[Contender]:
    try:
        server.start()
        for port in server.ports:
            if not ask(port, f"CONFIG SET maxmemory {megabytes}mb maxmemory-policy {policy}").startswith(b"+OK"):
                raise Trouble(f"{server.name} rejected the maxmemory setting")
        yield server
    finally:
        server.end()


def make_torc(options: argparse.Namespace, settings: Settings, port_offset: int = 0, nodes: int = 1) -> Contender:
    arguments = [f"--storage={options.cache_storage}", "--durability=everysec"]
    return Torc("torc", settings.base_port + port_offset, settings.torc, arguments, nodes)


def evicted(server: Contender) -> int:
    return sum(int(ask(port, "INFO stats").split(b"evicted_keys:")[1].split()[0]) for port in server.ports)


def measure_hits(options: argparse.Namespace, settings: Settings) -> list[Figures]:
    capacity = (options.cache_mb << 20) // (options.cache_value_bytes + KEY_OVERHEAD_BYTES)
    rows = []
    for name, (exponent, scan_share) in TRACES.items():
        trace = make_trace(capacity, exponent, scan_share)
        for program in ("redis-server", "torc"):
            for policy in POLICIES:
                contender = make_torc(options, settings) if program == "torc" else Redis(program, settings.base_port)
                with cache(contender, options.cache_mb, policy) as server:
                    rows.append({
                        "trace": name, "server": program, "policy": policy,
                        "hitRatio": replay(server.ports[0], trace, b"v" * options.cache_value_bytes),
                        "keys": int(ask(server.ports[0], "DBSIZE")[1:]), "residentBytes": server.resident_bytes(),
                        "processorSeconds": server.processor_seconds()})
                tell(f"cache: {rows[-1]}")
    return rows


def make_trace(capacity: int, exponent: float, scan_share: float) -> "array.array[int]":
    """Returns Zipfian key ranks, drawn by inverse transform sampling, interrupted by scans that exceed the cache.

    `capacity` is the number of keys that fit into the cache, and `scan_share` the share of requests in scans."""
    draw = random.Random(1).random
    keys, period, power = KEYS_PER_CAPACITY * capacity, REQUESTS_PER_CAPACITY * capacity // SCANS, 1 - exponent
    least, span = 0.5 ** power, (keys + 0.5) ** power - 0.5 ** power
    scan = int(period * scan_share)
    trace = array.array("q")
    for number in range(SCANS):
        trace.extend(round((least + span * draw()) ** (1 / power)) for _ in range(period - scan))
        trace.extend(range(2 * keys + number * scan, 2 * keys + (number + 1) * scan))
    return trace


def replay(port: int, trace: "array.array[int]", value: bytes) -> float:
    """Returns the hit ratio. STRLEN counts as an access like GET, but does not transfer the value."""
    hits = requests = 0
    write = b"*3\r\n$3\r\nSET\r\n$14\r\nkey:%%010d\r\n$%d\r\n" % len(value)
    with socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S) as connection:
        for begin in range(0, len(trace), BATCH):
            keys = trace[begin:begin + BATCH]
            lengths = call(connection, [b"*2\r\n$6\r\nSTRLEN\r\n$14\r\nkey:%010d\r\n" % key for key in keys])
            missed = {key for key, length in zip(keys, lengths) if length == b":0"}
            call(connection, [b"%b%b\r\n" % (write % key, value) for key in missed])
            if begin >= len(trace) // 2:
                hits, requests = hits + len(keys) - len(missed), requests + len(keys)
    return hits / requests


def call(connection: socket.socket, commands: list[bytes]) -> list[bytes]:
    """Pipelines commands that have one-line replies, and returns the replies. Raises on an error reply."""
    connection.sendall(b"".join(commands))
    replies = b""
    while replies.count(b"\n") < len(commands):
        if not (part := connection.recv(1 << 16)):
            raise Trouble("the server has closed the connection")
        replies += part
    if b"-" in replies:
        raise Trouble(f"a command was refused: {replies[replies.index(b'-'):][:200]!r}")
    return replies.split(b"\r\n")


def measure_memory(options: argparse.Namespace, settings: Settings) -> Figures:
    """Samples the resident memory of every node, starting at the first eviction."""
    samples: list[float] = []
    stop = threading.Event()
    with cache(make_torc(options, settings, nodes=options.cache_nodes), options.cache_mb, "allkeys-lfu") as server:
        def watch() -> None:
            while not stop.wait(SAMPLE_S):
                if samples or evicted(server) > 0:
                    samples.extend(process.resident_bytes() / (options.cache_mb << 20) for process in server.processes)

        watcher = threading.Thread(target=watch)
        watcher.start()
        try:
            commands = write_in_phases(server, options.cache_mb << 20, time.monotonic() + 60 * options.cache_minutes, options.cache_rest)
        finally:
            stop.set()
            watcher.join()
        if not samples:
            raise Trouble("the cache did not fill in time: raise --cache-minutes or lower --cache-mb")
        return {
            "minutes": options.cache_minutes, "commands": commands, "evicted": evicted(server),
            "least": min(samples), "median": statistics.median(samples), "most": max(samples),
            "within": sum(abs(sample - 1) <= RESIDENT_TOLERANCE for sample in samples) / len(samples)}


def write_in_phases(server: Contender, memory_bytes: int, end: float, rest: float) -> int:
    """Writes until `end`, and returns the number of commands. Half of the keys are new, and the others repeat.

    Hashes grow field by field, to twice the size at which Torc starts to store them as large collections."""
    draw = random.Random(1)
    commands = phase = 0
    while time.monotonic() < end:
        name, length = PHASES[phase % len(PHASES)]
        fields = [b"$2\r\n%02d\r\n" % field for field in range(FIELDS)] if name == "HSET" else [b""]
        head = b"*%d\r\n$%d\r\n%b\r\n" % (4 if name == "HSET" else 3, len(name), name.encode())
        value = b"$%d\r\n%b\r\n" % (length, b"v" * length)
        key_bytes = length * len(fields) + KEY_OVERHEAD_BYTES
        count, phase_end = max(1, min(BATCH, BATCH_BYTES // key_bytes)), min(end, time.monotonic() + PHASE_S)
        with socket.create_connection(("127.0.0.1", server.ports[phase % len(server.ports)]), timeout=TIMEOUT_S) as connection:
            while time.monotonic() < phase_end:
                keys = [draw.randrange(memory_bytes // key_bytes if index % 2 else 1 << 48) for index in range(count)]
                batch = [b"%b$16\r\n%d:%014x\r\n%b%b" % (head, phase % len(PHASES), key, field, value) for field in fields for key in keys]
                sent = time.monotonic()
                call(connection, batch)
                commands += len(batch)
                time.sleep(rest * (time.monotonic() - sent))
        tell(f"cache: {name} of {length} bytes: {', '.join(f'{process.resident_bytes() >> 20} MB' for process in server.processes)}")
        phase += 1
    return commands


def measure_latency(options: argparse.Namespace, settings: Settings) -> list[Figures]:
    """Alternates a fixed-rate load between two nodes. One has room for a third of the keys, and the other for all."""
    rows = []
    with (cache(make_torc(options, settings), LATENCY_MB, "allkeys-lfu") as evicting,
          cache(make_torc(options, settings, port_offset=20), 16 * LATENCY_MB, "allkeys-lfu") as baseline):
        for server in (evicting, baseline):
            bench(server, settings, "--workload", "load", "--pipeline", "16")
        for name, workload in LATENCY_LOADS.items():
            for server in (evicting, baseline):
                bench(server, settings, "--workload", workload, "--pipeline", "16", "--requests", str(2 * LATENCY_KEYS))
            rounds, evictions = [], 0
            for seed in range(settings.rounds):
                machine.wait_until_quiet(settings.wait_s)
                before = fill_up(evicting)
                rounds.append([paced_p99(server, settings, workload, seed) for server in (evicting, baseline)])
                evictions += evicted(evicting) - before
            rows.append({
                "load": name, "evicted": evictions, "p99MsWith": statistics.median(pair[0] for pair in rounds),
                "p99MsWithout": statistics.median(pair[1] for pair in rounds),
                "growth": statistics.median(pair[0] / pair[1] for pair in rounds)})
            tell(f"cache: {rows[-1]}")
    return rows


def fill_up(server: Contender) -> int:
    """Writes until the node evicts again, and returns its eviction count.

    An idle node has room for more keys, because it frees the working memory of the previous load."""
    before = evicted(server)
    with socket.create_connection(("127.0.0.1", server.ports[0]), timeout=TIMEOUT_S) as connection:
        for _ in range(LATENCY_KEYS // BATCH):
            call(connection, [b"SET filler:%012x %b\r\n" % (random.getrandbits(48), b"v" * 100) for _ in range(BATCH)])
            if (now := evicted(server)) > before:
                return now
    raise Trouble("the node does not evict")


def paced_p99(server: Contender, settings: Settings, workload: str, seed: int) -> float:
    result = bench(
        server, settings, "--workload", workload, "--rate", str(LATENCY_RATE), "--seconds", str(2 * settings.seconds), "--warm-up", "1",
        "--seed", str(seed + 2))
    return float(result["latencyMs"]["all"]["p99"])


def bench(server: Contender, settings: Settings, *arguments: str) -> Figures:
    command = torc_command(settings.torc) + ["bench", "--targets", f"127.0.0.1:{server.ports[0]}", "--keys", str(LATENCY_KEYS), "--json"]
    done = subprocess.run([*command, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=10 * TIMEOUT_S)
    result: Figures = json.loads(done.stdout) if done.returncode == 0 else {}
    if not result or sum(result["errors"].values()) > 0:
        raise Trouble(f"torc bench failed: {(done.stdout + done.stderr)[-2000:]}")
    return result


def print_figures(figures: Figures) -> None:
    if "hits" in figures:
        print_hits(figures["hits"], figures["maxmemoryMb"])
    if memory := figures.get("memory"):
        print(
            f"\ncache: resident memory over maxmemory ({figures['maxmemoryMb']} MB) through {memory['minutes']:g} minutes, "
            f"{memory['commands']:,} writes and {memory['evicted']:,} evictions\n"
            f"  least {memory['least']:.3f}, median {memory['median']:.3f}, most {memory['most']:.3f}; "
            f"{memory['within']:.1%} of the samples within {RESIDENT_TOLERANCE:.0%}; "
            f"never above that: {verdict(memory['most'] <= 1 + RESIDENT_TOLERANCE)}")
    if "latency" in figures:
        print(f"\ncache: p99 at {LATENCY_RATE:,} operations a second, with eviction and without")
    for row in figures.get("latency", []):
        print(
            f"  {row['load']:<18}{row['p99MsWith']:7.3f} ms{row['p99MsWithout']:7.3f} ms{row['growth']:6.2f}x"
            f"{row['evicted']:>10,} evicted  {verdict(row['growth'] <= P99_GROWTH_MAX) if row['evicted'] else 'INCONCLUSIVE'}")


def print_hits(rows: list[Figures], megabytes: int) -> None:
    print(f"\ncache: hit ratios with maxmemory {megabytes} MB (resident MB)")
    print(" " * 20 + "".join(f"{row['server'] + ' ' + row['policy'][-3:]:>18}" for row in rows[:2 * len(POLICIES)]))
    for name in TRACES:
        of_trace = [row for row in rows if row["trace"] == name]
        torc, redis = (max(row["hitRatio"] for row in of_trace if row["server"] == server) for server in ("torc", "redis-server"))
        cells = "".join(f"{row['hitRatio']:11.2%} ({row['residentBytes'] >> 20:4})" for row in of_trace)
        print(f"  {name:<18}{cells}  {verdict(torc >= redis)}")


def verdict(is_met: bool) -> str:
    return "met" if is_met else "MISSED"
