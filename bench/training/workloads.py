"""What the nodes do while they record. Code that no workload reaches is compiled without a profile, and is slower.

Each workload's share of the commands decides how much the compiler favors it in code that they all use.
"""
import itertools
import random
import struct
import time
from collections.abc import Iterable
from dataclasses import replace

from comparison import bulk, contenders, larges, loads, searches, statements, units
from comparison import strings as string_loads
from comparison.applications import catalog, clients
from comparison.deployed import catalog as deployed_catalog
from comparison.paged import catalog as paged_catalog
from comparison.paged import clients as paged_clients
from comparison.processes import Trouble

KEYS = 20_000
ELEMENTS = 20_000
CONNECTIONS = 12
PIPELINE = 16
JOIN_WAIT_MAX_S = 60
PAGED_BYTES = 30_000_000

# Each line is a pipeline's commands. <k> is one of 200 keys, and <n> is a number below 100 or the given limit.
DATA_TYPES = (
    "HSET hash:<k> field:<n> value", "HGET hash:<k> field:<n>", "HINCRBY hash:<k> count 1; HGETALL hash:<k>",
    "HMGET hash:<k> field:<n> count; HDEL hash:<k> field:<n>",
    "SADD set:<k> member:<n>", "SISMEMBER set:<k> member:<n>", "SMEMBERS set:<k>; SREM set:<k> member:<n>",
    "ZADD zset:<k> <n> member:<n>", "ZRANGE zset:<k> 0 9", "ZSCORE zset:<k> member:<n>; ZINCRBY zset:<k> 1.5 member:<n>",
    "ZRANGEBYSCORE zset:<k> <n> +inf WITHSCORES LIMIT 0 10; ZREM zset:<k> member:<n>",
    "LPUSH list:<k> value", "LRANGE list:<k> 0 9", "LPOP list:<k>",
    "XADD events:<k> MAXLEN ~ 1000 * field value", "XRANGE events:<k> - + COUNT 10",
    "SET session:<k> value EX 1; GET session:<k>; EXPIRE session:<k> 60; TTL session:<k>",
    "SET text:<k> value; EXISTS text:<k>; APPEND text:<k> more; DEL text:<k>",
    "MSET a:<k> 1 b:<k> 2 c:<k> 3; MGET a:<k> b:<k> c:<k> d:<k>",
    "MULTI; SET a:<k> 1; SET b:<k> 2; SET c:<k> 3; INCR d:<k>; SET e:<k> 5; EXEC",
    "PFADD visitors:<k> user:<n>; SETBIT bits:<k> <n> 1",
    'JSON.SET json:<k> $ {"name":"n<n>","tags":["a","b"],"count":<n>}; JSON.GET json:<k> $.name',
    "TS.MADD " + " ".join(["device:<k> * 21.<n>"] * 8), "TS.RANGE device:<k> - + COUNT 20",
)
LARGE_FILLS = ("HSET hash field:<n> value", "SADD set member:<n>", "ZADD zset <n> member:<n>", "RPUSH list a b c d",
               "XADD stream * field value")
QUERIES = ("FT.SEARCH orders @shop:{s0<n>} DIALECT 2", "FT.SEARCH orders word<n> LIMIT 0 10",
           *(query.replace("sales", "orders") for query in (searches.SUM, searches.SUMS_OF_SHOPS)))


def apply(load: catalog.Load, ports: list[int], seconds: float) -> None:
    with clients.open_client(load, ports, is_redis=False) as client:
        if (run := client(seconds)).errors:
            raise Trouble(f"{load.name} failed: {run.first_error}")


def send(ports: list[int], lines: Iterable[str], rounds: int, numbers: int = 100) -> None:
    """In each round, every connection sends a pipeline and then reads its replies."""
    draw = random.Random(1)
    connections = [searches.Client(port) for port in itertools.islice(itertools.cycle(ports), CONNECTIONS)]

    def filled(command: str) -> bytes:
        text = command.replace("<k>", str(draw.randrange(200))).replace("<n>", f"{draw.randrange(numbers)}")
        return searches.encoded(text.split())

    for line in lines:
        commands = line.split(";")
        pipeline = commands * (PIPELINE // len(commands))
        for _ in range(rounds):
            for connection in connections:
                connection.socket.sendall(b"".join(map(filled, pipeline)))
            for connection, _command in itertools.product(connections, pipeline):
                connection.read()
    for connection in connections:
        connection.socket.close()


def strings(ports: list[int], seconds: float) -> None:
    for load in string_loads.LOADS:
        apply(replace(load, numbers=KEYS), ports, seconds)
    for load in string_loads.LOADS[:2]:
        apply(replace(load, numbers=KEYS, pipeline=1, fills=False), ports, seconds / 2)


def applications(ports: list[int], seconds: float) -> None:
    for load in catalog.CLUSTER_LOADS:
        apply(replace(load, fills=False) if isinstance(load, catalog.Commands) else load, ports, seconds)


def unpipelined(ports: list[int], seconds: float) -> None:
    """Lone commands take other routes than pipelines, especially on a node that is not their key's replica."""
    for load in deployed_catalog.CLUSTER_LOADS:
        if load.commands and not load.has_local_reads:
            apply(replace(load.commands, numbers=KEYS // 4), ports, seconds)


def local_reads(ports: list[int], seconds: float) -> None:
    searches.Client(ports[0]).call("TORC.CLUSTER", "DATABASE", "0", "LOCAL-READS", "on")
    apply(replace(deployed_catalog.GET_AND_SET, numbers=KEYS // 20, write_share=0.01), ports, seconds)


def data_types(ports: list[int]) -> None:
    create = (["TS.CREATE", f"device:{key}", "DUPLICATE_POLICY", "LAST"] for key in range(200))
    searches.Client(ports[0]).write(map(searches.encoded, create))
    send(ports, DATA_TYPES, rounds=30 // len(ports))


def change_feed(ports: list[int]) -> None:
    clients.execute(ports[0], ["TORC.FEED", "CREATE", "training", "PREFIX", "fed:", "VALUES", "new"])
    send(ports, ["SET fed:text:<n> <n>", "HSET fed:hash:<n> field <n>"], rounds=10, numbers=KEYS)
    clients.execute(ports[0], ["TORC.FEED", "DROP", "training"])


def large_collections(ports: list[int]) -> None:
    send(ports, LARGE_FILLS, rounds=ELEMENTS // CONNECTIONS // PIPELINE, numbers=ELEMENTS)
    clients.execute(ports[0], ["SETRANGE", "text", str(larges.TEXT_BYTES), "x"])
    for name, arguments in larges.COMMANDS.items():
        line = " ".join((name, *arguments)).replace("__rand_int__", "<n>")
        for position, scaled in ((" 500000", " 5000"), (" 500010", " 5010"), (" 400000", " 4000"), (" 400099", " 4099")):
            line = (line + " ").replace(position + " ", scaled + " ")
        send(ports, [line], rounds=60, numbers=ELEMENTS)
    clients.execute(ports[0], ["DEL", "list", "stream"])


def paged_collections(ports: list[int]) -> None:
    for name in ("hashes", "sorted-sets", "lists", "streams"):
        data = paged_catalog.LOADS[name].data(PAGED_BYTES, scale=1)
        bulk.pipe(ports[0], data.batches())
        for request in (data.read, data.write):
            paged_clients.run(ports[0], paged_clients.random_requests(data, request), seconds=1)
        clients.execute(ports[0], ["FLUSHALL"])


def cache(ports: list[int]) -> None:
    send(ports, [f"SET page:<n> {'x' * 1_000}; GET page:<n>"], rounds=700, numbers=200_000)


def messages(ports: list[int]) -> None:
    units.publications(ports[0], PIPELINE, requests=3_000)


def search(ports: list[int]) -> None:
    client = searches.Client(ports[0])
    client.call(*"FT.CREATE orders PREFIX 1 sale: SCHEMA shop TAG price NUMERIC note TEXT".split())
    client.call(*"FT.CREATE near PREFIX 1 point: SCHEMA at VECTOR HNSW 6 TYPE FLOAT32 DIM 32 DISTANCE_METRIC L2".split())
    send(ports, ["HSET sale:<k>:<n> shop s0<n> price <n> note word<n>,word<k>"], rounds=30)
    draw = random.Random(1)
    vectors = [struct.pack("<32f", *(draw.random() for _ in range(32))) for _ in range(300)]
    client.write(units.command(b"HSET", b"point:%d" % number, b"at", vector) for number, vector in enumerate(vectors))
    for vector in vectors[:30]:
        client.write([units.command(
            b"FT.SEARCH", b"near", b"*=>[KNN 10 @at $v]", b"NOCONTENT", b"PARAMS", b"2", b"v", vector, b"DIALECT", b"2")])
    for number, query in itertools.product(range(15), QUERIES):
        client.call(*query.replace("<n>", str(number)).split())
    client.call("TORC.MAPREDUCE", "RUN", searches.SCRIPT, "sale:")


def sql(port: int) -> None:
    psql = searches.Psql(port, "default")
    psql.run(statements.TABLES + statements.copy_statements(3_000))
    psql.run("\n".join(statements.QUERIES.values()) * 3)


def join(port: int) -> None:
    """`torc join` fails until the cluster has heard of the new node."""
    deadline = time.monotonic() + JOIN_WAIT_MAX_S
    while True:
        try:
            loads.checked([*contenders.torc_command(contenders.TORC), "join", "--at", f"127.0.0.1:{port}"])
            return
        except Trouble:
            if time.monotonic() > deadline:
                raise
            time.sleep(1)
