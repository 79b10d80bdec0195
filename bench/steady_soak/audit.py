"""Compares the ledger with what one node returns. Each function describes every difference that it finds."""
import time
from collections.abc import Iterator, Sequence
from contextlib import closing
from typing import Any

from comparison.client import Client, Command, Error
from comparison.processes import Trouble
from steady_soak.ledger import HASH, PREFIX, Entry

READ_BATCH = 500
SCAN_COUNT = b"2000"
RETRY_S = 0.1
RETRY_MAX_S = 120


def ask_patiently(client: Client, commands: Sequence[Command]) -> list[Any]:
    """Repeats the commands while a node that has just started cannot answer them."""
    deadline = time.monotonic() + RETRY_MAX_S
    while True:
        replies = client.pipeline(commands)
        errors = [reply for reply in replies if isinstance(reply, Error)]
        if not errors:
            return replies
        if not all(error.is_transient for error in errors) or time.monotonic() > deadline:
            raise Trouble(f"{commands[0][0].decode()} failed on port {client.port}: {errors[0].message}")
        time.sleep(RETRY_S)


def by_reading(client: Client, entries: list[Entry]) -> Iterator[str]:
    for first in range(0, len(entries), READ_BATCH):
        batch = entries[first:first + READ_BATCH]
        began = time.time()
        values = ask_patiently(client, [(b"HGET", HASH, entry.name) if entry.is_field else (b"GET", entry.name)
                                        for entry in batch])
        ended = time.time()
        for entry, value in zip(batch, values):
            if value not in (allowed := entry.allowed(began, ended)):
                fault = "CAME BACK" if allowed == {None} else "LOST"
                yield f"{fault}: {entry.describe()} reads as {value!r} instead of {allowed}"


def by_scanning(client: Client, entries: list[Entry], expired_below: dict[bytes, int]) -> Iterator[str]:
    """`expired_below` maps the key prefix of a load to a number below which all of its keys have expired."""
    began = time.time()
    listed: set[bytes] = set()
    cursor = b"0"
    while True:
        (cursor, keys), = ask_patiently(client, [(b"SCAN", cursor, b"COUNT", SCAN_COUNT)])
        listed.update(keys)
        if cursor == b"0":
            break
    yield from compare_listing("SCAN", listed, entries, began)
    for key in listed:
        prefix, separator, number = key.rpartition(b":")
        if prefix + separator in expired_below and int(number) < expired_below[prefix + separator]:
            yield f"CAME BACK: SCAN lists {key.decode()}, which expired long ago"


def by_listing(client: Client, entries: list[Entry]) -> Iterator[str]:
    """Unlike a scan, KEYS sees all partitions at almost the same moment, such as the one in which a node returns."""
    began = time.time()
    keys, = ask_patiently(client, [(b"KEYS", PREFIX + b"*")])
    yield from compare_listing("KEYS", set(keys), entries, began)


def compare_listing(name: str, listed: set[bytes], entries: list[Entry], began: float) -> Iterator[str]:
    ended = time.time()
    for entry in entries:
        if entry.is_field:
            continue
        allowed = entry.allowed(began, ended)
        if entry.name in listed and allowed == {None}:
            yield f"CAME BACK: {name} lists {entry.describe()}"
        elif entry.name not in listed and None not in allowed:
            yield f"LOST: {name} does not list {entry.describe()}"


def of_node(port: int, entries: list[Entry], expired_below: dict[bytes, int]) -> list[str]:
    with closing(Client(port)) as client:
        return [*by_listing(client, entries), *by_reading(client, entries),
                *by_scanning(client, entries, expired_below)]
