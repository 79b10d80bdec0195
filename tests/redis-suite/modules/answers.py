"""Decides whether a reply of FT.SEARCH or FT.AGGREGATE agrees with a recorded one.

Rows are compared in order if the command sorts them last, and as a multiset otherwise. Rows that tie may swap places.
Numbers agree within a relative tolerance, and the items of a list within a row may come in any order.
"""
import json
import math
from collections.abc import Sequence

from .resp import encode

RELATIVE_TOLERANCE = 1e-5
ABSOLUTE_TOLERANCE = 1e-6

Row = dict[bytes, object]


def agree(command: Sequence[object], recorded: object, reply: object) -> bool:
    if recorded == reply:
        return True
    words = [encode(word).lower() for word in command]
    if not isinstance(recorded, list) or not isinstance(reply, list) or words[0] not in (b"ft.search", b"ft.aggregate"):
        return False
    if words[0] == b"ft.search" and recorded[0] != reply[0]:  # the count of FT.AGGREGATE is unspecified in Redis
        return False
    expected, found = rows_of(words, recorded), rows_of(words, reply)
    if len(expected) != len(found):
        return False
    for name in sort_names(words):
        if not all(same(one.get(name), other.get(name)) for one, other in zip(expected, found)):
            return False
    return same_items(expected, found)


def rows_of(words: list[bytes], reply: list[object]) -> list[Row]:
    if words[0] == b"ft.aggregate":
        return [pairs_of(row) for row in reply[1:]]
    names = [b"key"] + [name for name in (b"withscores", b"withpayloads", b"withsortkeys") if name in words]
    width = len(names) + (len(reply) > len(names) + 1 and isinstance(reply[len(names) + 1], list))
    hits = [reply[at:at + width] for at in range(1, len(reply), width)]
    return [dict(zip(names, hit)) | (pairs_of(hit[-1]) if width > len(names) else {}) for hit in hits]


def pairs_of(row: object) -> Row:
    if not isinstance(row, list):
        return {b"": row}
    return {encode(name).lower(): value for name, value in zip(row[::2], row[1::2])}


def sort_names(words: list[bytes]) -> list[bytes]:
    last = max((at for at, word in enumerate(words) if word in (b"sortby", b"groupby")), default=0)
    if words[last] != b"sortby":
        return [b"withscores"]
    names = words[last + 1:last + 2] if words[0] == b"ft.search" else words[last + 2:last + 2 + int(words[last + 1])]
    return [name.lstrip(b"@") for name in names]


def same_items(expected: Sequence[object], found: Sequence[object]) -> bool:
    unmatched = sorted(found, key=key_of)
    for item in sorted(expected, key=key_of):
        match = next((at for at, other in enumerate(unmatched) if same(item, other)), None)
        if match is None:
            return False
        del unmatched[match]
    return not unmatched


def key_of(item: object) -> str:
    """Puts rows of the same document in the same place, so that the search for a match is short."""
    return str(item.get(b"key", item.get(b"__key"))) if isinstance(item, dict) else ""


def same(one: object, other: object) -> bool:
    if one == other:
        return True
    if isinstance(one, dict) and isinstance(other, dict):
        return one.keys() == other.keys() and all(same(one[name], other[name]) for name in one)
    if isinstance(one, list) and isinstance(other, list):
        return same_items(one, other)
    if not isinstance(one, bytes) or not isinstance(other, bytes):
        return False
    try:
        if one[:1] in (b"[", b"{"):
            return bool(json.loads(one) == json.loads(other))
        first, second = float(one), float(other)
    except ValueError:
        return False
    return (math.isnan(first) and math.isnan(second)
            or math.isclose(first, second, rel_tol=RELATIVE_TOLERANCE, abs_tol=ABSOLUTE_TOLERANCE))
