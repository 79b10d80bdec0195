"""RESP helpers, and two loads that redis-benchmark cannot generate: transactions and pub/sub.

Requests are pipelined, and replies are counted in bytes instead of being parsed."""
import selectors
import socket
import time

from comparison.processes import Trouble

SUBSCRIBERS = 50
CONNECTIONS = 50
COMMANDS = 5
TIMEOUT_S = 60
READ_BYTES = 1 << 18


def command(*arguments: bytes) -> bytes:
    return b"*%d\r\n" % len(arguments) + b"".join(b"$%d\r\n%s\r\n" % (len(argument), argument) for argument in arguments)


def connect(port: int) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def transactions(port: int, pipeline: int, requests: int) -> float:
    """Runs transactions of five SETs on keys that no other connection uses. Returns the elapsed seconds."""
    reply_bytes = len(b"+OK\r\n" + b"+QUEUED\r\n" * COMMANDS + b"*5\r\n" + b"+OK\r\n" * COMMANDS) * pipeline
    batches = {}
    for number in range(CONNECTIONS):
        batches[connect(port)] = b"".join(
            transaction(b"unit:%d:%d" % (number, index)) for index in range(pipeline))
    return exchange(batches, reply_bytes, requests // (CONNECTIONS * pipeline))


def transaction(keys: bytes) -> bytes:
    writes = b"".join(command(b"SET", b"%b:%d" % (keys, number), b"value") for number in range(COMMANDS))
    return command(b"MULTI") + writes + command(b"EXEC")


def exchange(batches: dict[socket.socket, bytes], reply_bytes: int, rounds: int) -> float:
    """Each connection resends its batch as soon as it has all replies. Returns the elapsed seconds."""
    selector = selectors.DefaultSelector()
    left = {}
    for connection in batches:
        selector.register(connection, selectors.EVENT_READ, connection)
        left[connection] = [reply_bytes, rounds]
    began = time.perf_counter()
    for connection, batch in batches.items():
        connection.sendall(batch)
    while left:
        for key, _ in selector.select(TIMEOUT_S):
            connection = key.data
            state = left[connection]
            state[0] -= read(connection, state[0])
            if state[0] > 0:
                continue
            state[0], state[1] = reply_bytes, state[1] - 1
            if state[1] > 0:
                connection.sendall(batches[connection])
                continue
            selector.unregister(connection)
            connection.close()
            del left[connection]
    return time.perf_counter() - began


def publications(port: int, pipeline: int, requests: int) -> float:
    """Publishes from one connection to SUBSCRIBERS subscribers. Returns the elapsed seconds."""
    message = b"x" * 50
    pushed = len(command(b"message", b"room", message)) * pipeline
    subscribers = [connect(port) for _ in range(SUBSCRIBERS)]
    for subscriber in subscribers:
        subscriber.sendall(command(b"SUBSCRIBE", b"room"))
        read_all(subscriber, len(b"*3\r\n$9\r\nsubscribe\r\n$4\r\nroom\r\n:1\r\n"))
    publisher = connect(port)
    batch = command(b"PUBLISH", b"room", message) * pipeline
    began = time.perf_counter()
    for _ in range(requests // pipeline):
        publisher.sendall(batch)
        for subscriber in subscribers:
            read_all(subscriber, pushed)
        read_all(publisher, len(b":%d\r\n" % SUBSCRIBERS) * pipeline)
    seconds = time.perf_counter() - began
    for connection in (*subscribers, publisher):
        connection.close()
    return seconds


def read_all(connection: socket.socket, count: int) -> None:
    while count > 0:
        count -= read(connection, count)


def read(connection: socket.socket, limit: int) -> int:
    part = connection.recv(min(limit, READ_BYTES))
    if not part or part[:1] == b"-":
        raise Trouble(f"a command was refused: {part[:200]!r}")
    return len(part)


LOADS = {"multi": transactions, "publish": publications}
