"""Checks pymemcache against the nodes' memcached ports: memcached.py PORT..."""
import sys

from pymemcache import serde
from pymemcache.client.base import Client


def check(first: Client, second: Client, third: Client) -> None:
    values = {"text": "grüße", "bytes": b"\r\nEND\r\n", "number": 41, "pickled": {"set": {1, 2}}, "long": b"x" * 1_500_000}
    assert first.set_many(values, expire=60, noreply=False) == []
    assert second.get_many([*values, "none"]) == values
    assert (third.incr("number", 1), third.decr("number", 100), first.get("number")) == (42, 0, 0)
    _, cas = first.gets("pickled")
    assert second.touch("pickled", 600, noreply=False)
    assert [client.cas("pickled", [1], cas) for client in (third, first)] == [True, False]
    assert first.cas("none", "value", cas) is None
    assert not second.add("text", "again", noreply=False)
    for number in range(100):
        third.append("text", f" {number}")  # uses noreply, the library's default
    assert third.get("text") == "grüße " + " ".join(map(str, range(100)))
    assert first.delete("text", noreply=False) and second.get("text") is None
    assert first.version().startswith(b"1.6") and first.stats()[b"cmd_set"] > 0
    assert second.flush_all(noreply=False) and third.get("number") is None


check(*(Client(("127.0.0.1", int(port)), serde=serde.pickle_serde, timeout=30) for port in sys.argv[1:]))
print("ok")
