"""Replays the answers of Redis Stack that valkey-search has recorded in integration/compatibility.

The checkout's data_sets.py is executed to write the documents. A query that was recorded without an answer is skipped.
"""
import contextlib
import gzip
import importlib
import io
import itertools
import pickle
import sys
import types
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from . import answers
from .resp import Client, ResponseError, encode
from .results import Outcome, Result

PIPELINE_COMMANDS = 50
VERDICTS = AGREES, REFUSED, ACCEPTED, DIFFERS = "agree", "refused only by Torc", "refused only by Redis", "differ"

Record = dict[str, Any]


class DataUnpickler(pickle.Unpickler):
    """Loads plain data and error replies, and runs no code from the file."""

    def find_class(self, module: str, name: str) -> type:
        if module.endswith(".exceptions") and name == "ResponseError":
            return ResponseError
        raise pickle.UnpicklingError(f"{module}.{name} is not plain data")


def run(checkout: Path, port: int) -> list[Result]:
    folder = checkout / "integration/compatibility"
    sys.modules["valkey"] = types.ModuleType("valkey")  # imported by the loader, which is given our own client
    sys.path.append(str(folder))
    loader = importlib.import_module("data_sets")
    client = Client(port)
    results: list[Result] = []
    for path in sorted(folder.glob("*-answers.pickle.gz")):
        records = read(path)
        results += [Result(record["testname"], Outcome.SKIPPED) for record in records if "result" not in record]
        counts: Counter[str] = Counter()
        for record, reply in replay(client, loader, [record for record in records if "result" in record]):
            counts[verdict := judge(record, reply)] += 1
            results.append(result_of(record, reply, verdict))
        print(f"{path.name}:", ", ".join(f"{counts[verdict]} {verdict}" for verdict in VERDICTS), flush=True)
    return results


def read(path: Path) -> list[Record]:
    with gzip.open(path) as file:
        content = DataUnpickler(file).load()
    return list(content["answers"] if isinstance(content, dict) else content)


def data_set_of(record: Record) -> dict[str, str]:
    options = {name: record[name] for name in ("schema_type", "vector_data_type") if record.get(name)}
    return {"data_set": record["data_set_name"], "key_type": record["key_type"], **options}


def replay(client: Client, loader: types.ModuleType, records: list[Record]) -> Iterator[tuple[Record, object]]:
    for data_set, group in itertools.groupby(records, data_set_of):
        client.execute_command("FLUSHALL")
        refusal = None
        try:
            with contextlib.redirect_stdout(io.StringIO()):
                loader.load_data(client, **data_set)
        except ResponseError as error:
            refusal = error
        while batch := list(itertools.islice(group, PIPELINE_COMMANDS)):
            if refusal:
                yield from ((record, refusal) for record in batch)
            else:
                yield from zip(batch, client.call_all([record["cmd"] for record in batch]))


def judge(record: Record, reply: object) -> str:
    if isinstance(reply, ResponseError):
        return AGREES if record["exception"] else REFUSED
    if record["exception"]:
        return ACCEPTED
    return AGREES if answers.agree(record["cmd"], record["result"], reply) else DIFFERS


def result_of(record: Record, reply: object, verdict: str) -> Result:
    name = f"{verdict}: {b' '.join(map(encode, record['cmd'])).decode(errors='replace')}"
    if verdict == AGREES:
        return Result(name, Outcome.PASSED)
    return Result(name, Outcome.FAILED, f"Redis: {record['result']!r:.140} Torc: {reply!r}")
