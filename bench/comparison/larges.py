"""A hash, a set, a sorted set, a list and a stream of a million elements each, and a string of 12 MB, for redis-benchmark."""
from comparison.units import command, connect, read_all

ELEMENTS = 1_000_000
BATCH = 1_000
TEXT_BYTES = 12_500_000
SCATTER = 7  # scores are not in the order of the members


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
