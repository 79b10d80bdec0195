"""The client matrix checks for redis-py. Reads one check name per line, and prints one answer per line."""
import sys
import time
from typing import Any, Callable, List

import redis
from redis.cluster import ClusterNode, RedisCluster

MODE, NAME, *PORTS = sys.argv[1:]
KEYS = [f"matrix:{{{index % 100}}}:{index}" for index in range(300)]
VALUES = [f"value of {key}" for key in KEYS]

client: Any = None


def is_cluster() -> bool:
    return MODE != "plain"


def connect() -> str:
    global client
    if client is not None:
        client.close()
    if is_cluster():
        nodes = [ClusterNode("127.0.0.1", int(port)) for port in PORTS]
        client = RedisCluster(startup_nodes=nodes, read_from_replicas=MODE == "replicas", decode_responses=True)
    else:
        client = redis.Redis(port=int(PORTS[0]), decode_responses=True)
    return "connected" if client.ping() else "no answer"


def dbsize() -> int:
    return client.dbsize(target_nodes=RedisCluster.PRIMARIES) if is_cluster() else client.dbsize()


def scan() -> str:
    found = list(client.scan_iter(count=7))
    return f"{len(found)} {len(set(found))}"


def keys() -> int:
    return len(client.keys("matrix:*", target_nodes=RedisCluster.PRIMARIES) if is_cluster() else client.keys("matrix:*"))


def mget() -> int:
    found = client.mget_nonatomic(KEYS[:20]) if is_cluster() else client.mget(KEYS[:20])
    return sum(value == expected for value, expected in zip(found, VALUES))


def increments(counters: List[str]) -> int:
    pipeline = client.pipeline() if is_cluster() else client.pipeline(transaction=False)
    for index, key in enumerate(counters):
        pipeline.set(key, index).incr(key)
    return sum(reply == index + 1 for index, reply in enumerate(pipeline.execute()[1::2]))


def expire() -> str:
    client.set(f"{NAME}:brief", "x", px=100)
    return "OK" if client.set(f"{NAME}:mortal", "x", ex=100) else "refused"


def gone() -> str:
    time.sleep(0.2)
    return client.get(f"{NAME}:brief") or "gone"


def error() -> int:
    client.set(f"{NAME}:word", "x")
    return client.incr(f"{NAME}:word")


def flush() -> int:
    client.flushall()
    return dbsize()


CHECKS: "dict[str, Callable[[], object]]" = {
    "connect": connect,
    "write": lambda: sum(client.set(key, value) for key, value in zip(KEYS, VALUES)),
    "read": lambda: sum(client.get(key) == value for key, value in zip(KEYS, VALUES)),
    "dbsize": dbsize,
    "scan": scan,
    "keys": keys,
    "mget": mget,
    "mget-slot": lambda: sum(value == expected for value, expected in zip(client.mget(KEYS[::100]), VALUES[::100])),
    "pipeline": lambda: increments([f"{NAME}:pipeline:{index}" for index in range(50)]),
    "pipeline-slot": lambda: increments([f"{NAME}:{{pipeline}}:{index}" for index in range(50)]),
    "expire": expire,
    "ttl": lambda: client.ttl(f"{NAME}:mortal"),
    "gone": gone,
    "error": error,
    "flush": flush,
}

for line in sys.stdin:
    check = CHECKS.get(line.strip())
    try:
        answer = check() if check else "no such check"
    except Exception as problem:
        answer = f"error: {problem}"
    print(str(answer).replace("\n", " "), flush=True)
