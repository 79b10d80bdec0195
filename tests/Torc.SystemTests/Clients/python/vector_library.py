"""Creates each kind of RedisVL index on the node at the given port, and checks the results of its hybrid queries."""
import sys
import warnings

import numpy
from redis.commands.search import reducers
from redisvl.index import SearchIndex
from redisvl.query import AggregateHybridQuery, HybridQuery, VectorQuery
from redisvl.query.filter import Num, Tag

# By its words, the query ranks dinghy and then yacht. By its vector, it ranks canoe, yacht, ferry and dinghy.
BOATS = [
    ("dinghy", "light sailing boat", "sail", 900, [-1.0, 0.0]),
    ("yacht", "large and heavy sailing boat", "sail", 90000, [0.8, 0.6]),
    ("canoe", "narrow wooden hull", "paddle", 500, [1.0, 0.0]),
    ("ferry", "steel hull", "motor", 800000, [0.0, 1.0]),
]
# RedisVL's default stop words need a download.
QUERY = dict(text="the light sailing", text_field_name="about", vector=[1.0, 0.0], vector_field_name="embedding", stopwords={"the"})


def create(storage, algorithm, metric):
    name = f"boats-{storage}-{algorithm}"
    vector = {"dims": 2, "algorithm": algorithm, "distance_metric": metric, "datatype": "float32"}
    if algorithm == "svs-vamana":
        vector["compression"] = "LVQ8"  # RedisVL cannot reopen an index whose FT.INFO says NO_COMPRESSION
    fields = [{"name": "name", "type": "tag"}, {"name": "about", "type": "text"}, {"name": "kind", "type": "tag"},
              {"name": "price", "type": "numeric"}, {"name": "embedding", "type": "vector", "attrs": vector}]
    schema = {"index": {"name": name, "prefix": name, "storage_type": storage}, "fields": fields}
    index = SearchIndex.from_dict(schema, redis_url=f"redis://127.0.0.1:{sys.argv[1]}")
    index.create(overwrite=True, drop=True)
    index.load([
        {"name": boat, "about": about, "kind": kind, "price": price,
         "embedding": embedding if storage == "json" else numpy.array(embedding, dtype=numpy.float32).tobytes()}
        for boat, about, kind, price, embedding in BOATS], id_field="name")
    return index


def expect(actual, expected):
    assert actual == expected, f"expected {expected}, got {actual}"


def names(rows):
    return [row["name"] for row in rows]


def check_hybrid(index):
    def run(**options):
        return index.query(HybridQuery(**QUERY, return_fields=["name"], **options))

    rows = index.query(HybridQuery(**QUERY))
    expect([sorted(row) for row in rows], [["__key", "__score"]] * 4)

    rows = run(combination_method="RRF", rrf_window=2, rrf_constant=1, yield_combined_score_as="score")
    expect(rows[0]["name"], "yacht")
    expect({row["name"]: round(float(row["score"]), 3) for row in rows}, {"yacht": 0.667, "dinghy": 0.5, "canoe": 0.5})

    rows = run(combination_method="LINEAR", linear_alpha=0.01, text_scorer="BM25STD.NORM", vector_search_method="KNN",
               yield_text_score_as="words", yield_vsim_score_as="similarity", yield_combined_score_as="score")
    expect(names(rows), ["canoe", "yacht", "ferry", "dinghy"])
    expect((float(rows[0]["similarity"]), float(rows[3]["words"])), (1, 1))
    for row in rows:
        assert abs(float(row["score"]) - 0.01 * float(row["words"]) - 0.99 * float(row["similarity"])) < 1e-9, row

    rows = run(vector_search_method="RANGE", range_radius=0.5, yield_vsim_score_as="similarity")
    expect(sorted(row["name"] for row in rows if "similarity" in row), ["canoe", "yacht"])
    expect(names(run(filter_expression=(Tag("kind") == "sail") & (Num("price") < 1000))), ["dinghy"])

    query = HybridQuery(**QUERY, return_fields=["kind"])
    query.postprocessing_config.group_by(["@kind"], reducers.count().alias("boats"))
    expect({row["kind"]: int(row["boats"]) for row in index.query(query)}, {"sail": 2, "paddle": 1, "motor": 1})


def check_aggregate(index):
    rows = index.query(AggregateHybridQuery(**QUERY, alpha=0.99, num_results=3, return_fields=["name"]))
    expect(names(rows), ["canoe", "yacht", "ferry"])
    expect([float(row["text_score"]) > 0 for row in rows], [False, True, False])
    rows = index.query(AggregateHybridQuery(**QUERY, alpha=0.99, filter_expression=Tag("kind") == "sail", return_fields=["name"]))
    expect(names(rows), ["yacht", "dinghy"])


warnings.simplefilter("ignore")  # redis-py warns that its hybrid API is experimental
for storage in "hash", "json":
    for algorithm, metric in ("flat", "l2"), ("hnsw", "cosine"), ("svs-vamana", "ip"):
        index = create(storage, algorithm, metric)
        expect(names(index.query(VectorQuery([1.0, 0.0], "embedding", return_fields=["name"], num_results=2))), ["canoe", "yacht"])
        check_hybrid(index)
        check_aggregate(index)
        reopened = SearchIndex.from_existing(index.name, redis_client=index.client)
        expect(reopened.schema.fields["embedding"].attrs.algorithm.value.lower(), algorithm)
        index.delete(drop=True)
print("ok")
