"""The `search` scenario, on three nodes: tag lookups against MGET, the cost of indexed writes, sums against PostgreSQL,
and GET latency during scans.

Each result and its baseline are measured alternately, once per round. Documents are fixed-width hashes, ten for each
user, so all lookup replies have the same length and the client need not parse them."""
import io
import os
import random
import re
import signal
import statistics
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from itertools import islice
from typing import Any

from comparison import colds, loads, machine, report, units
from comparison.contenders import Contender, Torc
from comparison.contests import Settings, tell
from comparison.processes import Process, Trouble

SHOPS = 100
DOCUMENTS_OF_USER = 10
BATCH = 500
QUERIES = 5  # runs of each aggregation per round
BUILD_TIMEOUT_S = 1800
SUM = "FT.AGGREGATE sales * GROUPBY 0 REDUCE SUM 1 @price AS total"
SUMS_OF_SHOPS = "FT.AGGREGATE sales * GROUPBY 1 @shop REDUCE SUM 1 @price AS total"
SCRIPT = "return {map = function(_, sale) emit(sale.shop, tonumber(sale.price)) end, combine = function(a, b) return a + b end}"


@dataclass
class Pair:
    """A measurement and its baseline, with one sample per round. The median ratio must not exceed `bound`."""

    name: str
    against: str
    unit: str
    bound: float
    own: list[float] = field(default_factory=list)
    other: list[float] = field(default_factory=list)


class Client:
    def __init__(self, port: int) -> None:
        self.socket = units.connect(port)
        self.socket.settimeout(loads.RUN_TIMEOUT_S)
        self.replies = self.socket.makefile("rb")

    def close(self) -> None:
        self.replies.close()
        self.socket.close()

    def call(self, *words: str) -> Any:
        self.socket.sendall(encoded(words))
        return self.read()

    def read(self) -> Any:
        line = self.replies.readline()
        kind, rest = line[:1], line[1:-2]
        if kind == b"*":
            return [self.read() for _ in range(int(rest))]
        if kind == b"$":
            return self.replies.read(int(rest) + 2)[:-2].decode() if int(rest) >= 0 else None
        if kind not in (b"+", b":"):
            raise Trouble(f"a command was refused: {line[:300]!r}")
        return rest.decode()

    def write(self, commands: Iterable[bytes]) -> None:
        rest = iter(commands)
        while batch := list(islice(rest, BATCH)):
            self.socket.sendall(b"".join(batch))
            for _ in batch:
                self.read()

    def median_ms(self, commands: list[bytes], seconds: float) -> float:
        """Sends the commands one at a time, and returns the median latency. All replies must have the same length."""
        self.socket.sendall(commands[0])
        first = self.read()
        if len(first) < DOCUMENTS_OF_USER:
            raise Trouble(f"a lookup returned too few rows: {first}")
        self.socket.sendall(commands[0] + encoded(["PING"]))
        length = sum(map(len, iter(self.replies.readline, b"+PONG\r\n")))
        times: list[float] = []
        end = time.perf_counter() + seconds
        while (began := time.perf_counter()) < end:
            self.socket.sendall(commands[len(times) % len(commands)])
            units.read_all(self.socket, length)
            times.append(time.perf_counter() - began)
        return statistics.median(times) * 1000


@dataclass
class Psql:
    """Runs SQL through psql, on any server that speaks PostgreSQL's protocol."""

    port: int
    user: str

    def ask(self, text: str, timeout_s: float = loads.RUN_TIMEOUT_S) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(
            ["psql", "-h", "127.0.0.1", "-p", str(self.port), "-U", self.user, "-XqAt", "-v", "ON_ERROR_STOP=1", "postgres"],
            input=text, capture_output=True, text=True, timeout=timeout_s)

    def run(self, text: str, timeout_s: float = loads.RUN_TIMEOUT_S) -> str:
        done = self.ask(text, timeout_s)
        if done.returncode != 0:
            raise Trouble(f"psql failed: {done.stderr[-2000:]}")
        return done.stdout

    def median_ms(self, query: str) -> float:
        output = self.run("\\timing on\n" + f"{query}\n" * QUERIES)
        return statistics.median(map(float, re.findall(r"^Time: ([\d.]+) ms", output, re.MULTILINE)))


class Postgres(Contender):
    """PostgreSQL with default settings, except that its buffers hold the whole table.

    It refuses to run as root, so root runs it as the user "nobody"."""

    def __init__(self, port: int) -> None:
        super().__init__("PostgreSQL", port)
        self.client = Psql(port, "bench")
        self.as_user = []
        if os.geteuid() == 0:
            os.chown(self.directory, 65534, 65534)
            self.as_user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--pdeathsig=keep"]
        options = ["-p", str(port), "-c", "listen_addresses=127.0.0.1", "-c", "unix_socket_directories=", "-c", "shared_buffers=512MB"]
        self.processes.append(Process([*self.as_user, "postgres", "-D", self.directory, *options], port))

    def start(self) -> None:
        loads.checked([*self.as_user, "initdb", "-D", self.directory, "-U", "bench", "-A", "trust", "--no-locale", "--no-sync"])
        super().start()

    def wait_until_ready(self) -> None:
        self.processes[0].wait_until(lambda: self.client.ask("SELECT 1;").returncode == 0, "answering")

    def end(self) -> None:
        self.processes[0].end(signal.SIGINT)
        super().end()


def encoded(words: Iterable[str]) -> bytes:
    return units.command(*(word.encode() for word in words))


def sale(prefix: str, number: int, user: int, shop: int, price: int) -> bytes:
    return encoded(["HSET", f"{prefix}:{number:09}", "user", f"u{user:08}", "shop", f"s{shop:03}", "price", str(price)])


def measure(documents: int, settings: Settings) -> dict[str, Any]:
    torc = Torc("torc", settings.base_port, settings.torc, ["--durability=os", "--read-consistency=quorum"], nodes=3)
    postgres = Postgres(settings.base_port + 10)
    try:
        torc.start()
        postgres.start()
        client = Client(torc.ports[0])
        users = max(documents // DOCUMENTS_OF_USER, 1)
        built_s = fill(torc, client, postgres, users)
        loads.fill_with_torc_bench(loads.Load("get", 1, "torc-bench", colds.RESIDENT_KEYS), torc, settings.torc)
        busy = machine.wait_until_quiet(settings.wait_s)
        pairs = [*lookups(client, users, settings), *sums(client, postgres, settings), *scans(torc, settings)]
        pairs.append(writes(torc, client, users, settings))
        return {"documents": users * DOCUMENTS_OF_USER, "builtSeconds": built_s, "busyBefore": busy, "pairs": list(map(vars, pairs)),
                "postgres": postgres.client.run("SHOW server_version;").strip(), "residentBytes": torc.resident_bytes()}
    finally:
        postgres.end()
        torc.end()


def fill(torc: Torc, client: Client, postgres: Postgres, users: int) -> float:
    """Loads the same rows into both servers and checks their sums. Returns Torc's index build time in seconds."""
    draw = random.Random(1)
    rows = [(number, number % users, draw.randrange(SHOPS), draw.randrange(10_000, 100_000)) for number in range(users * DOCUMENTS_OF_USER)]
    client.write(sale(prefix, *row) for row in rows for prefix in ("sale", "bare"))
    client.write(encoded(["SET", f"text:{number:09}", "x" * 40]) for number in range(users))
    began = time.monotonic()
    client.call(*"FT.CREATE users PREFIX 1 sale: SCHEMA user TAG".split())
    client.call(*"FT.CREATE sales PREFIX 1 sale: SCHEMA shop TAG price NUMERIC".split())
    for process in torc.processes:
        node_client = Client(process.port)
        process.wait_until(lambda: is_built(node_client, len(rows)), "building the indexes", BUILD_TIMEOUT_S)
    built_s = time.monotonic() - began
    table = io.StringIO()
    totals: Counter[str] = Counter()
    for number, user, shop, price in rows:
        table.write(f"sale:{number:09}\tu{user:08}\ts{shop:03}\t{price}\n")
        totals[f"s{shop:03}"] += price
    postgres.client.run("CREATE TABLE sales (key text, customer text, shop text, price integer);\n"
                        f"COPY sales FROM STDIN;\n{table.getvalue()}\\.\nVACUUM (FREEZE, ANALYZE) sales;\nCHECKPOINT;")
    theirs = dict(line.split("|") for line in postgres.client.run("SELECT shop, sum(price) FROM sales GROUP BY shop;").split())
    ours = {row[1]: row[3] for row in client.call(*SUMS_OF_SHOPS.split())[1:]}
    if not ours == theirs == {shop: str(total) for shop, total in totals.items()}:
        raise Trouble(f"the sums differ: {ours} and {theirs}")
    return built_s


def is_built(client: Client, documents: int) -> bool:
    time.sleep(0.2)
    infos = [dict(zip(info[::2], info[1::2])) for info in (client.call("FT.INFO", index) for index in ("users", "sales"))]
    return all(int(info["indexing"]) == 0 and int(info["num_docs"]) == documents for info in infos)


def in_turn(pair: Pair, own: Callable[[], float], other: Callable[[], float], settings: Settings) -> Pair:
    """Measures both sides alternately, after one warm-up run of each."""
    own()
    other()
    for _ in range(settings.rounds):
        pair.own.append(own())
        pair.other.append(other())
        tell(f"{pair.name}: {pair.own[-1]:.3f} against {pair.other[-1]:.3f} {pair.unit}")
    return pair


def lookups(client: Client, users: int, settings: Settings) -> list[Pair]:
    draw = random.Random(2)
    searches = [encoded(["FT.SEARCH", "users", f"@user:{{u{draw.randrange(users):08}}}", "DIALECT", "2"]) for _ in range(20_000)]
    gets = [encoded(["MGET", *(f"text:{draw.randrange(users):09}" for _ in range(DOCUMENTS_OF_USER))]) for _ in range(20_000)]
    return [in_turn(Pair("ten rows by tag", "MGET of ten keys", "ms", 3),
                    lambda: client.median_ms(searches, settings.seconds), lambda: client.median_ms(gets, settings.seconds), settings)]


def sums(client: Client, postgres: Postgres, settings: Settings) -> list[Pair]:
    def once(command: str) -> float:
        began = time.perf_counter()
        client.call(*command.split())
        return (time.perf_counter() - began) * 1000

    def versus(name: str, command: str, query: str) -> Pair:
        return in_turn(Pair(name, "PostgreSQL", "ms", 1),
                       lambda: statistics.median(once(command) for _ in range(QUERIES)), lambda: postgres.client.median_ms(query), settings)

    return [versus("sum over all", SUM, "SELECT sum(price) FROM sales;"),
            versus(f"sums of {SHOPS} shops", SUMS_OF_SHOPS, "SELECT shop, sum(price) FROM sales GROUP BY shop;")]


def scans(torc: Torc, settings: Settings) -> list[Pair]:
    """Measures the p99 of GET on a node, with and without back-to-back scans on that node."""
    scanner = Client(torc.ports[0])

    def p99_ms(scan: list[str] | None) -> float:
        reader = colds.reader(torc, settings, max(1, round(settings.seconds)), 1, colds.RESIDENT_KEYS, "uniform")
        with ThreadPoolExecutor(1) as pool:
            result = pool.submit(colds.read_result, reader)
            while scan and not result.done():
                scanner.call(*scan)
            return float(colds.latencies(result.result())["p99"])

    def versus(name: str, scan: list[str]) -> Pair:
        return in_turn(Pair(f"p99 of GET during {name}", "alone", "ms", 2), lambda: p99_ms(scan), lambda: p99_ms(None), settings)

    return [versus("FT.AGGREGATE", SUMS_OF_SHOPS.split()), versus("TORC.MAPREDUCE", ["TORC.MAPREDUCE", "RUN", SCRIPT, "sale:"])]


def writes(torc: Torc, client: Client, users: int, settings: Settings) -> Pair:
    """Measures the CPU time of all nodes for an HSET that changes every indexed field.

    This must run last, because users no longer have exactly ten documents afterward."""
    draw = random.Random(3)

    def cost_us(prefix: str) -> float:
        commands = [
            sale(prefix, draw.randrange(users * DOCUMENTS_OF_USER), draw.randrange(users), draw.randrange(SHOPS), draw.randrange(100_000))
            for _ in range(int(40_000 * settings.seconds))]
        before = torc.processor_seconds()
        client.write(commands)
        time.sleep(0.2)  # lets the third replica finish, which a quorum write does not wait for
        return float(torc.processor_seconds() - before) / len(commands) * 1e6

    pair = Pair("a write with two indexes", "without", "CPU µs", 1.6)
    return in_turn(pair, lambda: cost_us("sale"), lambda: cost_us("bare"), settings)


def print_figures(figures: dict[str, Any]) -> None:
    print(f"\n### search: {figures['documents']:,} documents on three nodes at QUORUM; PostgreSQL {figures['postgres']}\n")
    print_pairs(figures["pairs"])
    print(f"\nTwo indexes over the existing keys took {figures['builtSeconds']:.1f} s; resident, all nodes: "
          f"{figures['residentBytes'] / 1e6:,.0f} MB; busy before: {figures['busyBefore']:.0%}")


def print_pairs(pairs: list[dict[str, Any]]) -> None:
    rows = []
    for pair in pairs:
        ratios = [own / other for own, other in zip(pair["own"], pair["other"])]
        ratio = statistics.median(ratios)
        rows.append([
            f"{pair['name']}, {pair['unit']}", f"{statistics.median(pair['own']):.3f}", pair["against"],
            f"{statistics.median(pair['other']):.3f}", f"**{ratio:.2f}** ({min(ratios):.2f}–{max(ratios):.2f})",
            f"≤ {pair['bound']:g}: {'met' if ratio <= pair['bound'] else 'MISSED'}"])
    report.print_table(["", "figure", "against", "figure", "ratio (range)", "goal"], rows)
