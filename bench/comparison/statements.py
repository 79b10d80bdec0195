"""The `sql` scenario: joins, grouped sums and a top ten on three nodes and on PostgreSQL, both through psql."""
import random
import time
from typing import Any

from comparison import machine, searches
from comparison.contenders import Torc
from comparison.contests import Settings
from comparison.processes import Trouble

SHOPS = 1000
REGIONS = 20
ROWS_PER_COPY = 10_000
RATIO_MAX = 2
TABLES = """CREATE TABLE sales (id integer PRIMARY KEY, shop integer, price integer);
CREATE TABLE shops (id integer PRIMARY KEY, region text);
"""
INDEXES = """CREATE INDEX ON sales (shop); CREATE INDEX ON sales (price); CREATE INDEX ON shops (region);
VACUUM (FREEZE, ANALYZE); CHECKPOINT;
"""
JOINED = "sales JOIN shops ON shops.id = sales.shop"
QUERIES = {
    "join, summed by region": f"SELECT region, count(*), sum(price) FROM {JOINED} GROUP BY region ORDER BY region;",
    "join, with a condition on both": f"SELECT count(*) FROM {JOINED} WHERE price % 20 = length(region);",
    f"sums of {SHOPS:,} shops": "SELECT shop, sum(price) FROM sales GROUP BY shop ORDER BY shop;",
    "top ten by price": "SELECT id, shop, price FROM sales ORDER BY price DESC LIMIT 10;",
}


def measure(rows: int, settings: Settings) -> dict[str, Any]:
    torc = Torc("torc", settings.base_port, settings.torc, ["--durability=os", "--read-consistency=quorum"], nodes=3)
    ours = searches.Psql(settings.base_port + 11, "default")
    torc.processes[0].arguments.append(f"--sql-port={ours.port}")
    postgres = searches.Postgres(settings.base_port + 10)
    try:
        torc.start()
        postgres.start()
        theirs = postgres.client
        script = TABLES + copy_statements(rows)
        loaded_s = [seconds_of(ours, script), seconds_of(theirs, script + INDEXES)]
        for query in QUERIES.values():
            if ours.run(query) != theirs.run(query):
                raise Trouble(f"the answers differ: {query}")
        busy = machine.wait_until_quiet(settings.wait_s)
        pairs = [searches.in_turn(searches.Pair(name, "PostgreSQL", "ms", RATIO_MAX),
                                  lambda: ours.median_ms(query), lambda: theirs.median_ms(query), settings)
                 for name, query in QUERIES.items()]
        return {"rows": rows, "loadedSeconds": loaded_s, "busyBefore": busy, "pairs": list(map(vars, pairs)),
                "postgres": theirs.run("SHOW server_version;").strip(), "residentBytes": torc.resident_bytes()}
    finally:
        postgres.end()
        torc.end()


def copy_statements(rows: int) -> str:
    """Returns the COPY statements that load both tables. Prices are unique, so the top ten is unambiguous."""
    draw = random.Random(1)
    sales = [f"{number}\t{draw.randrange(SHOPS)}\t{price}\n" for number, price in enumerate(draw.sample(range(10 * rows), rows))]
    shops = [f"{shop}\tregion {draw.randrange(REGIONS):02}\n" for shop in range(SHOPS)]
    return "".join(f"COPY {table} FROM STDIN;\n{''.join(lines[first:first + ROWS_PER_COPY])}\\.\n"
                   for table, lines in (("sales", sales), ("shops", shops)) for first in range(0, len(lines), ROWS_PER_COPY))


def seconds_of(client: searches.Psql, script: str) -> float:
    began = time.monotonic()
    client.run(script, searches.BUILD_TIMEOUT_S)
    return time.monotonic() - began


def print_figures(figures: dict[str, Any]) -> None:
    print(f"\n### sql: {figures['rows']:,} sales, {SHOPS:,} shops, three nodes at QUORUM; PostgreSQL {figures['postgres']} with B-trees\n")
    searches.print_pairs(figures["pairs"])
    ours, theirs = figures["loadedSeconds"]
    print(f"\nCOPY and indexes took {ours:.1f} s against {theirs:.1f} s; resident, all nodes: "
          f"{figures['residentBytes'] / 1e6:,.0f} MB; busy before: {figures['busyBefore']:.0%}")
