"""redis-py's time series against the nodes whose ports are the arguments: series.py PORT..."""
import sys

import redis

from checks import clients, expect


def one_series(one, two, three):
    expect(one.create("py:hall", retention_msecs=10**6, labels={"py": "room", "room": "hall"}, duplicate_policy="last"), True)
    expect(two.create("py:hall:avg", uncompressed=True, chunk_size=128), True)
    expect(three.createrule("py:hall", "py:hall:avg", "avg", 1000), True)
    expect(one.madd([("py:hall", time, time / 100) for time in range(0, 3000, 250)]), list(range(0, 3000, 250)))
    expect(two.add("py:hall", 250, 4.5), 250)
    expect(three.get("py:hall"), (2750, 27.5))
    expect(one.range("py:hall:avg", "-", "+"), [(0, 4.25), (1000, 13.75)])
    expect(two.revrange("py:hall", 0, 2000, count=2, aggregation_type="max", bucket_size_msec=1000), [(2000, 20.0), (1000, 17.5)])
    expect(three.range("py:hall", 0, 9999, filter_by_ts=[250, 500], filter_by_min_value=5, filter_by_max_value=6), [(500, 5.0)])
    expect(one.delete("py:hall", 0, 999), 4)
    expect(two.alter("py:hall", retention_msecs=1000), True)
    info = three.info("py:hall")
    expect((info.total_samples, info.retention_msecs, info.labels["room"]), (5, 1000, "hall"))
    expect((info.rules[0][:3], one.info("py:hall:avg").source_key), (["py:hall:avg", 1000, "AVG"], "py:hall"))
    expect(one.deleterule("py:hall", "py:hall:avg"), True)
    try:
        two.create("py:hall")
        raise AssertionError("creating an existing series succeeded")
    except redis.ResponseError as error:
        expect(str(error), "TSDB: key already exists")


def many_series(one, two, three):
    expect(one.incrby("py:attic", 3, timestamp=2750, labels={"py": "room", "room": "attic"}), 2750)
    expect(two.decrby("py:attic", 1, timestamp=2750), 2750)
    expect(three.queryindex(["py=room", "room!=hall"]), ["py:attic"])
    expect(one.mget(["py=room"]), [{"py:attic": [{}, 2750, 2.0]}, {"py:hall": [{}, 2750, 27.5]}])
    expect(two.mrange(2700, "+", ["room=attic"], select_labels=["room"]), [{"py:attic": [{"room": "attic"}, [(2750, 2.0)]]}])
    expect(three.mrevrange("-", "+", ["py=room"], count=1, groupby="py", reduce="sum"), [{"py=room": [{}, [(2750, 29.5)]]}])
    expect(one.pipeline().add("py:attic", 3000, 1).mget(["room=attic"]).execute(), [3000, [{"py:attic": [{}, 3000, 1.0]}]])


if __name__ == "__main__":
    NODES = clients([int(port) for port in sys.argv[1:]], decode_responses=True)
    one_series(*(node.ts() for node in NODES))
    many_series(*(node.ts() for node in NODES))
    expect(NODES[0].delete("py:hall", "py:hall:avg", "py:attic"), 3)
    print("ok")
