"""Who meets whom, under which loads. A scenario is a name and its contests; the first contender is always Torc."""
from comparison import larges, secured
from comparison.contenders import Answering, Etcd, Memcached, Redis, Torc
from comparison.contests import Contest
from comparison.loads import Load

PIPELINES = (1, 16, 64)
ETCD_KEYS = 10_000  # etcd writes some thousand a second: filling a million would take minutes and say nothing more


def torc(name, *options, nodes=1):
    return lambda port, program: Torc(name, port, program, options, nodes)


def redis(name, fsync=None, replicas=0, wait_each=False):
    return lambda port, _: Redis(name, port, fsync, replicas, wait_each)


def through_redis_benchmark():
    return tuple(Load(command, pipeline) for pipeline in PIPELINES for command in ("set", "get"))


def one_node(name, why, torc_option, fsync):
    return [Contest(name, why, torc(f"torc {name}", torc_option), redis(f"redis {name}", fsync), through_redis_benchmark())]


def floor():
    return [Contest(
        "floor", "what Torc does for a request, beside a server on the same transport that answers and keeps nothing: what redis-benchmark can do here",
        torc("torc memory", "--storage=memory"), lambda port, _: Answering("answering", port), through_redis_benchmark())]


def through_torc_bench(*loads, keys=1_000_000):
    return tuple(Load(command, pipeline, "torc-bench", keys) for command, pipeline in loads)


def quorum():
    three = torc("torc 3 nodes os", "--durability=os", nodes=3)
    return [
        Contest(
            "quorum: SET", "each write on two of three nodes; Redis: primary and two replicas, WAIT 1 after each pipeline",
            three, redis("redis + 2 replicas, WAIT 1", replicas=2), through_torc_bench(("set", 1), ("set", 16))),
        Contest(
            "quorum: SET, WAIT each", "the same, but WAIT 1 after each write, so that each reply keeps the promise that Torc's keeps",
            three, redis("redis + 2 replicas, WAIT 1 each", replicas=2, wait_each=True), through_torc_bench(("set", 16))),
        Contest(
            "quorum: GET", "each read asks a quorum of three nodes; Redis: one node, which asks nobody",
            three, redis("redis 1 node"), through_torc_bench(("get", 16))),
        Contest(
            "quorum: INCR", "each change is made once, on two of three nodes, in one order with all others of its key; Redis: one node, which asks nobody",
            three, redis("redis 1 node"), (Load("incr", 16),)),
        Contest(
            "quorum: cost", "a replicated write beside one that is not: processor time of all nodes together",
            three, torc("torc 1 node os", "--durability=os"), through_torc_bench(("set", 16))),
    ]


def types():
    """Hashes, sets and sorted sets have up to a hundred elements; lists grow by what is pushed."""
    def key(kind: str) -> str:
        return f"{kind}:__rand_int__"

    few, many = 100, 100_000
    commands = (
        ("hset", few, (key("hash"), key("field"), "value")), ("hget", few, (key("hash"), key("field"))),
        ("sadd", few, (key("set"), key("member"))), ("sismember", few, (key("set"), key("member"))),
        ("zadd", few, (key("zset"), "__rand_int__", key("member"))), ("zrange", few, (key("zset"), "0", "9")),
        ("lpush", many, (key("list"), "value")), ("lpop", many, (key("list"),)))
    loads = tuple(
        Load(command, pipeline, keys=keys, arguments=arguments) for pipeline in (1, 16) for command, keys, arguments in commands)
    changes = tuple(load for load in loads if load.pipeline == 16 and load.command in ("hset", "sadd", "zadd", "lpush"))
    return [
        Contest(
            "types", "collections of up to a hundred elements, on disk within a second",
            torc("torc everysec", "--durability=everysec"), redis("redis everysec", "everysec"), loads),
        Contest(
            "types: quorum", "changes on two of three nodes, beside plain writes; Redis: one node, which asks nobody",
            torc("torc 3 nodes os", "--durability=os", nodes=3), redis("redis 1 node"), (Load("set", 16), *changes)),
    ]


def large_load(name: str) -> Load:
    if name not in larges.ADDITIONS:
        return Load(name, 16, "large", arguments=larges.COMMANDS[name])
    command, *arguments = larges.ADDITIONS[name]
    return Load(command, 16, "large", larges.NEW_NAMES, tuple(arguments), larges.NEW)


def large(commands=larges.NAMES):
    return [Contest(
        "large", "collections of a million elements and a string of 12 MB, on disk within a second",
        torc("torc everysec", "--durability=everysec"), redis("redis everysec", "everysec"),
        tuple(map(large_load, commands)))]


def hot():
    """A counter, a queue and a leaderboard that all clients use at once."""
    return [Contest(
        "hot", "changes of one key by all clients, each made once on two of three nodes; Redis: one node, which asks nobody",
        torc("torc 3 nodes os", "--durability=os", nodes=3), redis("redis 1 node"),
        (Load("incr", 16, arguments=("counter",)), Load("lpush", 16, arguments=("queue", "job")), Load("lpop", 16, arguments=("queue",)),
         Load("zincrby", 16, "large", arguments=("zset", "3", "member:__rand_int__"))))]


def taming() -> list[Contest]:
    """YCSB A and B under Zipfian load, then with one key that has half of all requests; and one counter."""
    mixes = tuple(
        Load(workload, pipeline, "torc-bench", 100_000, distribution=distribution)
        for distribution in ("zipfian", "hot") for workload, pipeline in (("a", 16), ("b", 16), ("a", 1)))
    return [Contest(
        "taming", "five nodes with three copies, beside the same nodes that leave hot keys alone",
        torc("torc 5 nodes os", "--durability=os", nodes=5),
        torc("torc 5 nodes untamed", "--durability=os", "--hot-key-taming=off", nodes=5),
        (*mixes, Load("incr", 16, keys=1, arguments=("counter",))))]


LIMITER = (
    "local c=redis.call('incr',KEYS[1]) if c==1 then redis.call('pexpire',KEYS[1],60000) end "
    "if c>tonumber(ARGV[1]) then return 0 end return 1")


def units():
    """A rate limiter in Lua, a transaction of five SETs, entries of streams, and messages to fifty subscribers."""
    return [Contest(
        "units", "scripts, transactions, streams and messages, on disk within a second",
        torc("torc everysec", "--durability=everysec"), redis("redis everysec", "everysec"),
        (Load("eval", 16, keys=100_000, arguments=(LIMITER, "1", "limit:__rand_int__", "100")),
         Load("multi", 16, "units"),
         Load("xadd", 16, keys=1_000, arguments=("stream:__rand_int__", "MAXLEN", "~", "1000", "*", "field", "value")),
         Load("publish", 16, "units")))]


def series() -> list[Contest]:
    """Each device reports each sample by itself, or 64 together. Redis gets an XADD for each sample either way."""
    loads = (Load("add", 100, "devices"), Load("madd", 256, "devices"))
    return [Contest(
        "series", "samples of a thousand devices, each made once on two of three nodes; Redis: XADD on one node, which asks nobody",
        torc("torc 3 nodes everysec", "--durability=everysec", nodes=3), redis("redis everysec", "everysec"), loads)]


def etcd():
    return [Contest(
        "etcd", "three nodes each, each write synced on two; reads linearizable (etcd) and at quorum (Torc); etcd over gRPC",
        torc("torc 3 nodes always", "--durability=always", nodes=3), lambda port, _: Etcd("etcd 3 nodes", port),
        through_torc_bench(("set", 1), ("get", 1), keys=ETCD_KEYS))]


def registers() -> list[Contest]:
    loads = tuple(Load(command, 1, "register", ETCD_KEYS) for command in ("cas", "set", "get"))
    return [Contest(
        "registers", "three synced nodes each, all linearizable; CAS is SET IFEQ through one node of Torc, and a plain put of etcd",
        torc("torc 3 nodes always", "--durability=always", nodes=3), lambda port, _: Etcd("etcd 3 nodes", port), loads)]


def memcached():
    return [Contest(
        "memcached", "one node in memory; memcached through its text protocol",
        torc("torc memory", "--storage=memory"), lambda port, _: Memcached("memcached", port),
        through_torc_bench(*((command, pipeline) for pipeline in PIPELINES for command in ("set", "get"))))]


SCENARIOS = {
    "memory": lambda: one_node("memory", "nothing on disk; Redis: appendonly no", "--storage=memory", None),
    "everysec": lambda: one_node("everysec", "on disk within a second; Redis: appendfsync everysec", "--durability=everysec", "everysec"),
    "always": lambda: one_node("always", "on disk before the reply; Redis: appendfsync always", "--durability=always", "always"),
    "tls": secured.contests,
    "floor": floor,
    "quorum": quorum,
    "types": types,
    "large": large,
    "hot": hot,
    "taming": taming,
    "units": units,
    "series": series,
    "etcd": etcd,
    "registers": registers,
    "memcached": memcached,
}
PROGRAMS = {"sites": [], "feed": [], "taming": ["redis-benchmark"],
            "search": ["postgres", "initdb", "psql"], "sql": ["postgres", "initdb", "psql"],
            "registers": ["etcd", "redis-benchmark"], "applications": [], "strings": [], "startup": [], "nodes": [],
            "loops": [], "deployed": [], "paged": [], "overload": [], "steady": [], "growth": [], "vectors": [],
            "floor": ["redis-benchmark"], "cold": [], "join": [], "backup": [], "giants": [], "cache": ["redis-server"], "size": ["redis-server"], "elements": ["redis-server"], "etcd": ["etcd"], "memcached": ["memcached"]}
LARGE = "large"
SIZE = "size"
JOIN = "join"
BACKUP = "backup"
COLD = "cold"
ELEMENTS = "elements"
GIANTS = "giants"
CACHE = "cache"
SEARCH = "search"
SQL = "sql"
DEPLOYED = "deployed"
APPLICATIONS = "applications"
STRINGS = "strings"
LOOPS = "loops"
STARTUP = "startup"
NODES = "nodes"
SITES = "sites"
FEED = "feed"
IMPORT = "import"
PAGED = "paged"
OVERLOAD = "overload"
CALIBRATION = "calibration"
STEADY = "steady"
GROWTH = "growth"
VECTORS = "vectors"
DEFAULT_NAMES = (DEPLOYED, *SCENARIOS, APPLICATIONS, STRINGS, LOOPS, STARTUP, NODES, SIZE, ELEMENTS, GIANTS, JOIN, BACKUP, COLD,
                 CACHE, SEARCH, SQL, IMPORT, PAGED, OVERLOAD, CALIBRATION, SITES, FEED, VECTORS)
NAMES = (*DEFAULT_NAMES, STEADY, GROWTH)


def programs(name):
    """What has to be installed beside Torc."""
    return PROGRAMS.get(name, ["redis-server", "redis-benchmark"])
