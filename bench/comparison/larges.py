"""A hash, a set, a sorted set, a list and a stream of a million elements each, and a string of 12 MB, for redis-benchmark."""
import argparse

from comparison import bulk
from comparison.processes import ask
from comparison.units import command, connect, read_all

ELEMENTS = 1_000_000
BATCH = 1_000
TEXT_BYTES = 12_500_000
SCATTER = 7  # a multiplier that makes the order of scores differ from that of members
MEMBER = "member:__rand_int__"
FIELD = "field:__rand_int__"
COMMANDS = {
    "hset": ("hash", FIELD, "other"), "hget": ("hash", FIELD), "sadd": ("set", MEMBER), "sismember": ("set", MEMBER),
    "zadd": ("zset", "__rand_int__", MEMBER), "zincrby": ("zset", "3", MEMBER),
    "zrank": ("zset", MEMBER), "zrange": ("zset", "500000", "500010"),
    "lpush": ("list", "element"), "lpop": ("list",),
    "lindex": ("list", "500000"), "lrange": ("list", "400000", "400099"),
    "setrange": ("text", "5000000", "__rand_int__"), "getrange": ("text", "5000000", "5000100"),
    "xadd": ("stream", "*", "field", "value"), "setbit": ("text", "50000000", "1"),
    "brpoplpush": ("list", "list", "0"), "blmove": ("list", "taken", "RIGHT", "LEFT", "0"), "blpop": ("list", "0")}
POPPING = ("lpop", "blmove", "blpop")
# The commands above find their field or member. These add one, because they draw from far more names than they send.
ADDITIONS = {"hset-new": ("hset", "growing", FIELD, "value"), "sadd-new": ("sadd", "growing", MEMBER)}
NEW = "new"
NEW_NAMES = 2_000_000_000
NAMES = (*COMMANDS, *ADDITIONS)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--large", nargs="+", choices=NAMES, default=list(NAMES), metavar="COMMAND",
                        help=f"large: {', '.join(NAMES)} (default all)")


def fill(port: int) -> None:
    connection = connect(port)
    connection.sendall(command(b"SETRANGE", b"text", b"%d" % TEXT_BYTES, b"x"))
    read_all(connection, len(b":%d\r\n" % (TEXT_BYTES + 1)))
    for first in range(0, ELEMENTS, BATCH):
        numbers = range(first, first + BATCH)
        scored = [part for number in numbers for part in (b"%d" % (number * SCATTER % ELEMENTS), b"member:%012d" % number)]
        connection.sendall(
            command(b"ZADD", b"zset", *scored)
            + command(b"HSET", b"hash", *[part for number in numbers for part in (b"field:%012d" % number, b"value")])
            + command(b"SADD", b"set", *[b"member:%012d" % number for number in numbers])
            + command(b"RPUSH", b"list", *[b"element" for _ in numbers]))
        read_all(connection, 3 * len(b":%d\r\n" % BATCH) + len(b":%d\r\n" % (first + BATCH)))
        ids = [b"1-%d" % number for number in numbers]
        connection.sendall(b"".join(command(b"XADD", b"stream", each, b"field", b"value") for each in ids))
        read_all(connection, sum(len(b"$%d\r\n%s\r\n" % (len(each), each)) for each in ids))
    connection.close()


def reset_growing(port: int, name: str) -> None:
    """Gives every run of `name` a hash or a set of a million elements to start from."""
    def batch(first: int) -> bulk.Batch:
        numbers = range(first, first + BATCH)
        if name == "hset":
            arguments = [part for number in numbers for part in (b"field:%012d" % number, b"value")]
        else:
            arguments = [b"member:%012d" % number for number in numbers]
        return command(name.encode(), b"growing", *arguments), b":%d\r\n" % BATCH

    ask(port, "DEL growing")
    bulk.pipe(port, map(batch, range(0, ELEMENTS, BATCH)))


def resize_lists(port: int, name: str, requests: int) -> None:
    """Sizes the lists so that they keep a million elements throughout a run, however fast the server pops."""
    if COMMANDS[name][0] == "list":
        resize(port, "list", ELEMENTS + (requests if name in POPPING else 0))
    if "taken" in COMMANDS[name]:
        resize(port, "taken", ELEMENTS)


def resize(port: int, key: str, wanted: int) -> None:
    length = int(ask(port, f"LLEN {key}")[1:])
    if length > wanted:
        ask(port, f"LTRIM {key} 0 {wanted - 1}")
    with connect(port) as connection:
        while length < wanted:
            count = min(BATCH, wanted - length)
            length += count
            connection.sendall(command(b"RPUSH", key.encode(), *[b"element"] * count))
            read_all(connection, len(b":%d\r\n" % length))
