"""redis-py's JSON and search against the nodes whose ports are the arguments: search.py CHECK PORT..."""
import struct
import sys
import time

import redis
from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest, Desc
from redis.commands.search.field import GeoField, NumericField, TagField, TextField, VectorField
from redis.commands.search.indexDefinition import IndexDefinition, IndexType
from redis.commands.search.query import GeoFilter, NumericFilter, Query
from redis.commands.search.suggestion import Suggestion

from checks import clients, expect

BOATS = [
    {"name": "Heron", "about": "A light dinghy for sailing on lakes", "price": 900, "kind": "sail", "at": "13.40,52.52"},
    {"name": "Otter", "about": "A quiet canoe that carries two", "price": 450, "kind": "paddle", "at": "13.06,52.40"},
    {"name": "Gannet", "about": "She sails the open sea in any weather", "price": 7000, "kind": "sail", "at": "10.13,54.32"},
    {"name": "Minnow", "about": "A light kayak for children", "price": 200, "kind": "paddle", "at": "9.99,53.55"},
]


def info_once_built(index):
    """Queries succeed once a quorum has built the index, but FT.INFO counts too few documents until all have."""
    for _ in range(200):
        info = index.info()
        if int(info["indexing"]) == 0:
            return info
        time.sleep(0.05)
    raise AssertionError("the index is still being built")


def ids(result):
    return [document.id for document in result.docs]


def pairs(row):
    return dict(zip(row[::2], row[1::2]))


def documents(nodes):
    one, two, three = (node.json() for node in nodes)
    expect(one.set("py:doc", "$", {"name": "Heron", "crew": ["ann"], "size": {"m": 4}, "afloat": True}), True)
    expect(two.get("py:doc", "$.size.m"), [4])
    expect(two.set("py:doc", "$.name", "x", nx=True), None)
    expect(three.numincrby("py:doc", "$.size.m", 0.5), [4.5])
    expect(one.strappend("py:doc", " II", "$.name"), [8])
    expect(two.arrappend("py:doc", "$.crew", "bo", "cy"), [3])
    expect(three.arrinsert("py:doc", "$.crew", 0, {"cat": None}), [4])
    expect(one.arrindex("py:doc", "$.crew", "bo"), [2])
    expect(two.arrpop("py:doc", ".crew"), "cy")
    expect(three.arrtrim("py:doc", "$.crew", 1, 2), [2])
    expect(one.toggle("py:doc", ".afloat"), False)
    expect((two.type("py:doc", "$.crew"), two.objlen("py:doc"), two.objkeys("py:doc", ".size")), (["array"], 4, ["m"]))
    expect(three.delete("py:doc", "$..m"), 1)
    expect(one.mget(["py:doc", "py:none"], "$.name"), [["Heron II"], None])
    expect(two.get("py:doc"), {"name": "Heron II", "crew": ["ann", "bo"], "size": {}, "afloat": False})
    expect(three.pipeline().set("py:doc", "$", [1]).arrlen("py:doc").delete("py:doc").execute(), [True, 1, 1])


def queries(nodes):
    """Checks queries on an index that is created after half of the documents have been written."""
    one, two, three = (node.ft("py:boats") for node in nodes)
    for number in (0, 1):
        nodes[1].json().set(f"py:boat:{number}", "$", BOATS[number])
    fields = [
        TextField("$.name", as_name="name", weight=2), TextField("$.about", as_name="about"),
        NumericField("$.price", as_name="price", sortable=True), TagField("$.kind", as_name="kind"), GeoField("$.at", as_name="at")]
    expect(one.create_index(fields, definition=IndexDefinition(prefix=["py:boat:"], index_type=IndexType.JSON)), "OK")
    for number in (2, 3):
        nodes[2].json().set(f"py:boat:{number}", "$", BOATS[number])

    expect(two.search("*").total, 4)
    expect(sorted(ids(three.search("sail"))), ["py:boat:0", "py:boat:2"])
    expect(ids(one.search('"light kayak"')), ["py:boat:3"])
    expect(ids(two.search("%canoo%")), ["py:boat:1"])
    expect(ids(three.search("@name:gan* | @name:nothing")), ["py:boat:2"])
    expect(ids(one.search("light -@kind:{paddle}")), ["py:boat:0"])
    mid_price = NumericFilter("price", 450, 7000, maxExclusive=True)
    expect(ids(two.search(Query("*").add_filter(mid_price).sort_by("price", asc=False))), ["py:boat:0", "py:boat:1"])
    nearby = GeoFilter("at", 13.4, 52.5, 50)
    expect(ids(three.search(Query("*").add_filter(nearby).sort_by("price").paging(1, 5).no_content())), ["py:boat:0"])
    cheap = Query("@kind:{$kind} @price:[0 $most]").return_field("$.name", as_field="called").dialect(2)
    found = one.search(cheap, {"kind": "paddle", "most": 300})
    expect([document.called for document in found.docs], ["Minnow"])
    assert two.search(Query("heron").with_scores()).docs[0].score > 0

    request = AggregateRequest("*").group_by("@kind", reducers.count().alias("boats"), reducers.sum("@price").alias("worth"))
    kinds = [pairs(row) for row in two.aggregate(request.sort_by(Desc("@worth"))).rows]
    expect(kinds, [{"kind": "sail", "boats": "2", "worth": "7900"}, {"kind": "paddle", "boats": "2", "worth": "650"}])
    first = three.aggregate(AggregateRequest("*").load("@price").apply(half="@price / 2").filter("@half > 100").cursor(count=2))
    rest = three.aggregate(first.cursor)
    expect((len(first.rows), sorted(int(pairs(row)["half"]) for row in first.rows + rest.rows)), (2, [225, 450, 3500]))

    expect(int(info_once_built(one)["num_docs"]), 4)
    expect(sorted(two.tagvals("kind")), ["paddle", "sail"])
    assert "price" in three.explain("@price:[1 2]")
    expect(two.spellcheck("kayek")["kayek"][0]["suggestion"], "kayak")
    try:
        three.search("@price:[1 cheap]")
        raise AssertionError("an invalid query was accepted")
    except redis.ResponseError as error:
        assert "offset" in str(error), error
    expect(one.dropindex(delete_documents=True), "OK")
    expect(nodes[1].exists("py:boat:0", "py:boat:3"), 0)


def hashes(nodes):
    one, two, three = (node.ft("py:notes") for node in nodes)
    vector = VectorField("mood", "HNSW", {"TYPE": "FLOAT32", "DIM": 2, "DISTANCE_METRIC": "L2"})
    one.create_index([TextField("text"), vector], definition=IndexDefinition(prefix=["py:note:"]))
    for number, text in enumerate(["buy a rope", "mend the sail", "paint the hull"]):
        nodes[number].hset(f"py:note:{number}", mapping={"text": text, "who": "ann,bo"[number:], "mood": struct.pack("<2f", number, 0)})

    nearest = Query("*=>[KNN 2 @mood $point AS far]").sort_by("far").return_fields("far").dialect(2)
    near = two.search(nearest, {"point": struct.pack("<2f", 2, 1)})
    expect([(document.id, document.far) for document in near.docs], [("py:note:2", "1"), ("py:note:1", "2")])
    expect(three.search(Query("rope").return_fields("text").highlight()).docs[0].text, "buy a <b>rope</b>")
    one.alter_schema_add([TagField("who")])
    expect(two.search(Query("@who:{ann}").no_content()).total, 1)
    three.synupdate("cord", False, "rope", "line")
    expect(ids(one.search(Query("line").no_content())), ["py:note:0"])
    expect(two.syndump(), {"rope": ["cord"], "line": ["cord"]})
    two.aliasadd("py:todo")
    nodes[0].delete("py:note:1")
    expect(nodes[2].ft("py:todo").search(Query("*").no_content()).total, 2)
    three.aliasdel("py:todo")
    one.dropindex(delete_documents=True)

    expect(one.sugadd("py:words", Suggestion("harbour", 2, payload="safe"), Suggestion("hard tack")), 2)
    words = two.sugget("py:words", "har", with_payloads=True)
    expect([(word.string, word.payload) for word in words], [("harbour", "safe"), ("hard tack", None)])
    expect([word.string for word in three.sugget("py:words", "herb", fuzzy=True, with_scores=True)], ["harbour"])
    expect((one.sugdel("py:words", "harbour"), two.suglen("py:words"), nodes[2].delete("py:words")), (1, 1, 1))


if __name__ == "__main__":
    CHECKS = {check.__name__: check for check in (documents, queries, hashes)}
    CHECKS[sys.argv[1]](clients([int(port) for port in sys.argv[2:]], decode_responses=True))
    print("ok")
