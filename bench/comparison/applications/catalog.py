"""The loads of the scenario. Each load has its own keys, because the loads of one setup share their servers."""
from dataclasses import dataclass, replace

from comparison.loads import CONNECTIONS, VALUE_BYTES
from comparison.scenarios import LIMITER

NUMBER = "<n>"
VALUE = "x" * VALUE_BYTES
MANY_KEYS = 100_000
NEW_KEYS = 10 ** 12  # so many that a number practically never repeats
JOB = (
    "redis.call('hset',KEYS[1],'data',ARGV[1],'state','waiting') redis.call('lpush',KEYS[2],KEYS[1]) "
    "return redis.call('rpop',KEYS[2])")


@dataclass(frozen=True)
class Commands:
    """Each client sends `commands` in rotation, with a random 12-digit number below `numbers` in place of <n>."""

    name: str
    commands: tuple[str, ...]
    numbers: int = MANY_KEYS
    script: str = ""  # loaded first; its digest replaces <sha>
    before: tuple[str, ...] = ()
    after: tuple[str, ...] = ()
    fills: bool = False  # whether key:<n> is written for every number first
    on_redis: tuple[str, ...] = ()  # replaces `commands` if Redis lacks them
    reply: str = ""  # if set, any other reply is an error; only for one command with one <n>
    follow_up: str = ""  # sent when a pipeline has been answered; it counts toward the latency, but not the rate
    pattern: str = ""  # if set, a regular expression that all replies to a pipeline and its follow-up must match
    write: str = ""  # the command of the next two options
    write_share: float = 0  # the share of the pipelines that `write` replaces
    writers: int = 0  # how many of the clients send only `write`; their commands are checked, but not measured
    has_one_number: bool = False  # whether every <n> of a pipeline is the same number
    clients: int = CONNECTIONS
    pipeline: int = 16


@dataclass(frozen=True)
class BullMq:
    name: str


Load = Commands | BullMq


@dataclass(frozen=True)
class Setup:
    """Torc has `nodes` nodes, and Redis has a primary and `nodes - 1` asynchronous replicas."""

    title: str
    nodes: int
    durability: str
    loads: tuple[Load, ...]


SET = Commands("set", (f"SET key:<n> {VALUE}",), 1_000_000, fills=True)
INCR = Commands("incr", ("INCR counter:<n>",))
RATE_LIMITER = Commands("limiter", ("EVALSHA <sha> 1 limit:<n> 100",), script=LIMITER)

# The loads that leave many keys behind come last, so that background work on those keys disturbs few other loads.
CLUSTER_LOADS: tuple[Load, ...] = (
    INCR,
    Commands("hset", (f"HSET hash:<n> field {VALUE}",)),
    Commands("lpush", ("LPUSH list job",), after=("DEL list",)),
    Commands("zincrby", ("ZINCRBY scores 1 member:<n>",), after=("DEL scores",)),
    Commands("xadd", ("XADD stream * field value",), after=("DEL stream",)),
    Commands("job-tagged", ("EVALSHA <sha> 2 {q}:job:<n> {q}:wait " + VALUE,), script=JOB),
    Commands("job-untagged", ("EVALSHA <sha> 2 q:job:<n> q:wait " + VALUE,), script=JOB),
    # Each list has more elements than there are commands in flight, so no command blocks.
    Commands("brpoplpush", ("BRPOPLPUSH waiting active 0", "BRPOPLPUSH active waiting 0"),
             before=("RPUSH waiting" + " job" * 1_000, "RPUSH active" + " job" * 1_000), after=("DEL waiting active",)),
    BullMq("bullmq"),
    Commands("ts-add", ("TS.ADD series:<n> * 21.5 ON_DUPLICATE LAST",), 1_000,
             on_redis=("XADD series:<n> * value 21.5",)),
    RATE_LIMITER,
    SET,
    # Every lock is new. Otherwise the faster server would find more locks taken, and would write less often.
    Commands("set-nx-px", ("SET lock:<n> token NX PX 30000",), NEW_KEYS),
)
LATENCY_LOADS = tuple(
    replace(load, name=f"always-{load.name}-{clients}", clients=clients, pipeline=1, fills=False)
    for load in (SET, INCR, RATE_LIMITER) for clients in (CONNECTIONS, 1))

SETUPS = (
    Setup("three nodes at QUORUM / a primary and two asynchronous replicas, everysec", 3, "everysec", CLUSTER_LOADS),
    Setup("one node / one Redis, everysec", 1, "everysec", (BullMq("bullmq-one-node"),)),
    Setup("three nodes at QUORUM / a primary and two asynchronous replicas, always", 3, "always", LATENCY_LOADS),
)
LOADS = {load.name: load for setup in SETUPS for load in setup.loads}
