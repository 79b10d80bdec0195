"""redis-py's client-side cache, with a reader on the first node and a writer on the last.

Usage: caching.py PORT...
"""
import sys
import time
from typing import Any, Callable

import redis
from redis.cache import CacheConfig  # type: ignore[import-not-found, unused-ignore]


def wait_for(read: Callable[[], Any], expected: Any) -> None:
    deadline = time.monotonic() + 20
    while (found := read()) != expected:
        assert time.monotonic() < deadline, f"the cache still returns {found!r} instead of {expected!r}"
        time.sleep(0.01)


def main(ports: list[int]) -> None:
    options: dict[str, Any] = {"protocol": 3, "cache_config": CacheConfig(), "decode_responses": True}
    reader: Any = redis.Redis("127.0.0.1", ports[0], **options)
    writer: Any = redis.Redis("127.0.0.1", ports[-1])

    def commands_for_100_reads() -> int:
        """Counts the commands of the reader's connection, besides the CLIENT INFO that asks for the count."""
        before = int(reader.client_info()["tot-cmds"])
        for _ in range(100):
            assert reader.get("cached:string") == "one"
        return int(reader.client_info()["tot-cmds"]) - before - 1

    writer.set("cached:string", "one")
    writer.hset("cached:hash", "field", "one")
    wait_for(commands_for_100_reads, 0)
    assert reader.hgetall("cached:hash") == {"field": "one"}

    writer.set("cached:string", "two")
    wait_for(lambda: reader.get("cached:string"), "two")
    writer.hset("cached:hash", "field", "two")
    wait_for(lambda: reader.hgetall("cached:hash"), {"field": "two"})
    writer.pexpire("cached:string", 50)
    wait_for(lambda: reader.get("cached:string"), None)
    writer.delete("cached:hash")
    wait_for(lambda: reader.hgetall("cached:hash"), {})
    print("ok")


if __name__ == "__main__":
    main([int(port) for port in sys.argv[1:]])
