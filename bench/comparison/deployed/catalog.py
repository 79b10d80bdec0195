"""The configurations and loads of the scenario. All loads share their servers, and SET reuses the keys of GET."""
from dataclasses import dataclass, replace

from comparison.applications.catalog import VALUE, Commands
from comparison.scenarios import LIMITER

CLIENTS = 48
WORKERS = 3
REDIS = "redis"
REDIS_WAITAOF = "redis-waitaof"
DEV = "dev"
WAITAOF = "WAITAOF 1 1 0"  # the primary's log and one replica's: two of three, like QUORUM
INTEGER = r":[1-9]\d*\r\n"
ALLOWED_OR_NOT = r":[01]\r\n"


@dataclass(frozen=True)
class Configuration:
    nodes: int
    shards: int


CONFIGURATIONS = {f"{nodes}x{shards}": Configuration(nodes, shards) for nodes in (3, 6) for shards in (1, 4)}
SERVER_TITLES = {
    **{name: f"{each.nodes} nodes, {each.shards} shard{'s' if each.shards > 1 else ''}"
       for name, each in CONFIGURATIONS.items()},
    DEV: "`torc dev --nodes 1`", REDIS: "Redis", REDIS_WAITAOF: "Redis with `WAITAOF`"}


@dataclass(frozen=True)
class Load:
    """A load without `commands` is BullMQ. It never sends WAITAOF, and an application cannot make it do so."""

    name: str
    title: str
    commands: Commands | None = None
    writes: bool = True
    is_tagged: bool = False
    has_local_reads: bool = False


def unpipelined(command: str, pattern: str) -> Commands:
    return Commands("", (command,), pattern=pattern, clients=CLIENTS, pipeline=1)


def limiter(key: str) -> Commands:
    return replace(unpipelined(f"EVALSHA <sha> 1 {key} 100", ALLOWED_OR_NOT), script=LIMITER)


def with_waitaof(commands: Commands) -> Commands:
    """WAITAOF follows the reply to the write.

    If both were sent together, a replica could answer before its sync, and not report again for up to a second.
    """
    return replace(commands, follow_up=WAITAOF, pattern=commands.pattern + r"\*2\r\n:1\r\n:[12]\r\n")


SET = f"SET key:<n> {VALUE}"
GET = replace(unpipelined("GET key:<n>", rf"\${len(VALUE)}\r\n{VALUE}\r\n"), fills=True)
GET_AND_SET = replace(GET, write=SET, pattern=GET.pattern + r"|\+OK\r\n")
QUEUED_TWICE = r"\+OK\r\n(?:\+QUEUED\r\n){2}\*2\r\n"
MULTI = Commands("", ("MULTI", "INCR hits:<n>", "PEXPIRE hits:<n> 86400000", "EXEC"), clients=CLIENTS, pipeline=4,
                 pattern=QUEUED_TWICE + INTEGER * 2, has_one_number=True)
MULTI_TAGGED = replace(MULTI, commands=("MULTI", f"SET {{<n>}}a {VALUE}", f"SET {{<n>}}b {VALUE}", "EXEC"),
                       pattern=QUEUED_TWICE + r"\+OK\r\n" * 2)
MULTI_UNTAGGED = replace(MULTI_TAGGED, commands=("MULTI", SET, SET, "EXEC"), has_one_number=False)

READ_LOADS = (
    Load("get", "`GET`", GET, writes=False),
    Load("reads-99", "99% `GET`, 1% `SET`", replace(GET_AND_SET, write_share=0.01), writes=False),
    Load("reads-90", "90% `GET`, 10% `SET`", replace(GET_AND_SET, write_share=0.1), writes=False),
)

# The limiter on many keys comes last, because its keys expire a minute later, which would disturb the next load.
CLUSTER_LOADS = (
    *READ_LOADS,
    *(replace(load, name=f"{load.name}-local", title=f"{load.title}, local reads", has_local_reads=True)
      for load in READ_LOADS),
    Load("get-beside-writers", "`GET` by 3 clients beside 24 writers", replace(GET_AND_SET, clients=27, writers=24),
         writes=False),
    Load("set", "`SET`", unpipelined(SET, r"\+OK\r\n")),
    Load("multi", "`MULTI`, two writes to one key", MULTI),
    Load("multi-tagged", "`MULTI`, two keys with a hash tag", MULTI_TAGGED),
    Load("multi-untagged", "`MULTI`, two keys without one", MULTI_UNTAGGED),
    Load("incr", "`INCR`", unpipelined("INCR counter:<n>", INTEGER)),
    Load("lpush", "`LPUSH` to one key", unpipelined("LPUSH list job", INTEGER)),
    Load("limiter-one-key", "Lua limiter, one key", limiter("limit")),
    Load("bullmq", "BullMQ"),
    Load("bullmq-tagged", "BullMQ, hash tag", is_tagged=True),
    Load("limiter", "Lua limiter, many keys", limiter("limit:<n>")),
)
DEV_LOAD = Load("bullmq-dev", "BullMQ, `everysec`, no delay")
LOADS = {load.name: load for load in (*CLUSTER_LOADS, DEV_LOAD)}
