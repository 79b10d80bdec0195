"""Runs the JSONPath Compliance Test Suite through JSON.GET."""
import json
from pathlib import Path
from typing import Any

from .resp import Client, ResponseError, encode
from .results import Outcome, Result


def run(checkout: Path, port: int) -> list[Result]:
    client = Client(port)
    return [run_case(client, case) for case in json.loads((checkout / "cts.json").read_text())["tests"]]


def run_case(client: Client, case: dict[str, Any]) -> Result:
    client.execute_command("JSON.SET", "document", "$", json.dumps(case.get("document", {})))
    reply = client.call_all([["JSON.GET", "document", case["selector"]]])[0]
    is_error = isinstance(reply, ResponseError)
    if case.get("invalid_selector"):
        agrees = is_error
    else:
        accepted = case.get("results") or [case["result"]]
        agrees = not is_error and canonical(json.loads(encode(reply))) in map(canonical, accepted)
    outcome = Outcome.PASSED if agrees else Outcome.FAILED
    return Result(f"jsonpath: {case['name']}", outcome, f"{case['selector']!r} returns {reply!r}")


def canonical(value: Any) -> str:
    """Text for comparisons, because in Python True equals 1."""
    return json.dumps(value, sort_keys=True)
