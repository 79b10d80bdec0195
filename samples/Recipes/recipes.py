#!/usr/bin/env python3
"""A lock with a fencing token, a leader, a unique name and a transfer.
docs/guides/recipes.md explains them.

    python3 samples/Recipes/recipes.py redis://127.0.0.1:6379
"""
import sys
import time
import uuid
from typing import Any, Optional

import redis  # type: ignore

# A script changes all of its keys or none. The {hash tag} in the key names is optional: it keeps the keys on the same
# replicas, which makes the script faster.
ACQUIRE = """
local holder = redis.call('GET', KEYS[1])
if holder and holder ~= ARGV[1] then return false end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
if holder then return tonumber(redis.call('GET', KEYS[2])) end
return redis.call('INCR', KEYS[2])
"""

WRITE_FENCED = """
if tonumber(ARGV[1]) < tonumber(redis.call('HGET', KEYS[1], 'token') or 0) then return 0 end
redis.call('HSET', KEYS[1], 'token', ARGV[1], 'value', ARGV[2])
return 1
"""

TRANSFER = """
if redis.call('EXISTS', KEYS[3]) == 1 then return 1 end
if tonumber(redis.call('GET', KEYS[1]) or 0) < tonumber(ARGV[1]) then return 0 end
redis.call('DECRBY', KEYS[1], ARGV[1])
redis.call('INCRBY', KEYS[2], ARGV[1])
redis.call('SET', KEYS[3], 1, 'EX', 86400)
return 1
"""


def acquire(torc: Any, lock: str, owner: str, lease_ms: int) -> Optional[int]:
    """Returns the fencing token, or None if the lock is taken. The holder can call this again to renew its lease."""
    token: Optional[int] = torc.eval(ACQUIRE, 2, f"{{{lock}}}:holder", f"{{{lock}}}:token", owner, lease_ms)
    return token


def release(torc: Any, lock: str, owner: str) -> bool:
    """Returns False if the lease had already expired, in which case another client may hold the lock."""
    return bool(torc.execute_command("DELEX", f"{{{lock}}}:holder", "IFEQ", owner))


def write_fenced(torc: Any, resource: str, token: int, value: str) -> bool:
    """Writes unless a higher token has been seen. Every resource that the lock guards must make this check."""
    return bool(torc.eval(WRITE_FENCED, 1, resource, token, value))


def leader(torc: Any, election: str) -> Optional[str]:
    """Returns the leader, which is the holder of the election's lock. Its fencing token is its term."""
    holder: Optional[str] = torc.get(f"{{{election}}}:holder")
    return holder


def claim(torc: Any, name: str, user: str) -> bool:
    """Reserves a unique name. Returns whether the user owns it, which makes a retry safe."""
    return torc.execute_command("SET", f"name:{name}", user, "NX", "GET", get=True) in (None, user)


def transfer(torc: Any, bank: str, source: str, target: str, amount: int, order: str) -> bool:
    """Returns False if the source has insufficient funds. A retry with the same order ID has no further effect."""
    if amount <= 0:
        raise ValueError("the amount must be positive")
    return bool(torc.eval(TRANSFER, 3, f"{{{bank}}}:{source}", f"{{{bank}}}:{target}", f"{{{bank}}}:order:{order}", amount))


def show(torc: Any, run: str) -> None:
    slow = acquire(torc, run, "slow", lease_ms=200) or 0
    while (quick := acquire(torc, run, "quick", lease_ms=60_000)) is None:
        time.sleep(0.05)  # the first holder hangs, and its lease runs out
    print("tokens:", slow, quick)
    print("leader:", leader(torc, run), "in term", acquire(torc, run, "quick", lease_ms=60_000))
    print("the new holder writes:", write_fenced(torc, f"report:{run}", quick, "new"))
    print("the old one wakes up and writes:", write_fenced(torc, f"report:{run}", slow, "stale"))
    print("released by the old one, the new one:", release(torc, run, "slow"), release(torc, run, "quick"))

    print("name for ada, bob, ada:", *(claim(torc, run, user) for user in ("ada", "bob", "ada")))

    torc.set(f"{{{run}}}:ada", 100)
    print("70 to bob, the same again, 70 more:", *(transfer(torc, run, "ada", "bob", 70, order) for order in ("1", "1", "2")))
    print("balances:", *torc.mget(f"{{{run}}}:ada", f"{{{run}}}:bob"))


if __name__ == "__main__":
    show(redis.Redis.from_url(sys.argv[1] if len(sys.argv) > 1 else "redis://127.0.0.1:6379", decode_responses=True), uuid.uuid4().hex)
