"""Chooses hash tags by the nodes that store them, because a queue's speed depends on which clients are on its replicas.

Nodes are identified by their index in the list of client ports. BullMQ's producer is on node 0, and its workers are on
the following nodes.
"""
import binascii
import http.client
import json
from contextlib import closing
from dataclasses import dataclass
from typing import Any

from comparison.deployed.catalog import WORKERS
from comparison.units import TIMEOUT_S

SLOTS = 16_384
CANDIDATE_TAGS = 1_000


@dataclass(frozen=True)
class Placement:
    """`replicas` is in order of preference."""

    tag: str
    replicas: tuple[int, ...]


def fetch(ports: list[int]) -> list[Placement]:
    with closing(http.client.HTTPConnection("127.0.0.1", ports[0] + 2, timeout=TIMEOUT_S)) as connection:
        connection.request("GET", "/v1/ring")
        return placements_of(json.load(connection.getresponse()), ports)


def replicas_of(tag: str, ring: dict[str, Any], ports: list[int]) -> tuple[int, ...]:
    index_of = {node["node"]: ports.index(int(node["respAddress"].rpartition(":")[2])) for node in ring["nodes"]}
    slot = binascii.crc_hqx(tag.encode(), 0) % SLOTS
    partition = next(each for each in ring["partitions"] if each["firstSlot"] <= slot <= each["lastSlot"])
    return tuple(index_of[node] for node in partition["replicas"])


def placements_of(ring: dict[str, Any], ports: list[int]) -> list[Placement]:
    """Returns a tag for each set of replicas, beginning with the set on which the fewest BullMQ clients are."""
    found: dict[frozenset[int], Placement] = {}
    for tag in map("t{}".format, range(CANDIDATE_TAGS)):
        replicas = replicas_of(tag, ring, ports)
        found.setdefault(frozenset(replicas), Placement(tag, replicas))
    workers = {(1 + worker) % len(ports) for worker in range(WORKERS)}
    return sorted(found.values(), key=lambda each: (len(workers & set(each.replicas)), 0 in each.replicas))


def spread(placements: list[Placement], count: int) -> list[Placement]:
    """Chooses at most `count` placements at even distances, including the first and the last."""
    count = min(count, len(placements))
    return [placements[number * (len(placements) - 1) // max(1, count - 1)] for number in range(count)]
