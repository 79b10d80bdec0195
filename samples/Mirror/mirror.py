#!/usr/bin/env python3
"""Keeps a PostgreSQL table equal to the hashes that a change feed covers. docs/guides/change-feed.md explains it.

    torc feed create users --prefix user: --values new --snapshot
    python3 samples/Mirror/mirror.py users postgresql:///shop redis://127.0.0.1:6379 redis://127.0.0.1:6380

The table has the feed's name. The hashes must contain UTF-8 text without NUL characters, as jsonb requires.
"""
import itertools
import json
import sys
import time
from typing import Any

import psycopg2  # type: ignore
import redis  # type: ignore

TEMPORARY_ERRORS = ("TIMEOUT", "UNAVAILABLE", "BUSY", "THROTTLED")


def read_hash(torc: Any, key: str) -> Any:
    try:
        return torc.hgetall(key)
    except redis.ResponseError as error:
        if str(error).startswith("WRONGTYPE"):
            return {}  # The key has been replaced, so a later entry deletes its row.
        raise


def apply(torc: Any, sql: Any, table: str, entry: dict[str, str]) -> None:
    key = entry["key"]
    if entry["type"] != "hash" or "reset" in entry or "truncated" in entry:
        sql.execute(f"DELETE FROM {table} WHERE key = %s", [key])
    if entry["type"] != "hash":
        return
    changed = {name[4:]: value for name, value in entry.items() if name.startswith("new:")}
    removed = [name[4:] for name in entry if name.startswith("del:")]
    if "truncated" in entry:
        changed = read_hash(torc, key)
    sql.execute(f"""INSERT INTO {table} AS stored VALUES (%s, %s) ON CONFLICT (key)
                    DO UPDATE SET fields = (stored.fields - %s::text[]) || excluded.fields""",
                [key, json.dumps(changed), removed])


def follow(torc: Any, postgres: Any, feed: str) -> None:
    reply = torc.execute_command("TORC.FEED", "INFO", feed)
    info = dict(zip(reply[::2], reply[1::2]))
    if not info["streams"]:
        sys.exit(f"The feed is {info['state']}.")
    if info["values"] not in ("new", "both") or info["db"] != torc.get_connection_kwargs().get("db", 0):
        sys.exit(f"The feed needs --values new, and the Redis URLs must end with /{info['db']}.")
    streams = [f"__feed__:{feed}:{index}" for index in range(len(info["streams"]))]
    table = psycopg2.extensions.quote_ident(feed, postgres)
    with postgres, postgres.cursor() as sql:
        sql.execute(f"CREATE TABLE IF NOT EXISTS {table} (key text PRIMARY KEY, fields jsonb NOT NULL)")
        sql.execute("CREATE TABLE IF NOT EXISTS feed_positions (stream text PRIMARY KEY, id text NOT NULL)")
        sql.execute("INSERT INTO feed_positions SELECT unnest(%s), '0' ON CONFLICT DO NOTHING", [streams])
    while True:
        with postgres, postgres.cursor() as sql:  # one transaction for the rows and the positions
            sql.execute("SELECT stream, id FROM feed_positions WHERE stream = ANY(%s) FOR UPDATE", [streams])
            for stream, entries in torc.xread(dict(sql.fetchall()), count=100, block=1000):
                for _, entry in entries:
                    apply(torc, sql, table, entry)
                sql.execute("UPDATE feed_positions SET id = %s WHERE stream = %s", [entries[-1][0], stream])


def main(feed: str, postgres_url: str, *nodes: str) -> None:
    postgres = psycopg2.connect(postgres_url)
    for node in itertools.cycle(nodes):
        try:
            follow(redis.from_url(node, decode_responses=True, socket_timeout=10), postgres, feed)
        except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError) as error:
            if isinstance(error, redis.ResponseError) and not str(error).startswith(TEMPORARY_ERRORS):
                sys.exit(str(error))  # for example FEEDGAP, after which the table has to be rebuilt
            print(f"Trying the next node: {error}", file=sys.stderr)
            time.sleep(0.2)


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
