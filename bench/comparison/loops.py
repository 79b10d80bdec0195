"""The `loops` scenario: CPU time per command on a node with two event loops, against a node with one.

Both nodes keep their data in memory and have one shard per event loop. The loads are those of the `strings` scenario.
"""
import argparse
from dataclasses import replace
from typing import Any

from comparison import strings
from comparison.applications import scenario
from comparison.contenders import Contender, Torc
from comparison.contests import Settings
from comparison.scenarios import LOOPS

ONE_LOOP = "one loop"


def measure(options: argparse.Namespace, settings: Settings, quiet: bool) -> dict[str, Any]:
    def node(name: str, loops: int) -> Contender:
        port = settings.base_port + (loops - 1) * scenario.PORTS_EACH
        return Torc(name, port, settings.torc, ["--storage=memory", f"--event-loops={loops}", f"--shards={loops}"])

    servers = [node("torc", 2), node(ONE_LOOP, 1)]
    results = [replace(result, other=ONE_LOOP, contest=LOOPS)
               for result in scenario.measure_loads(strings.LOADS, servers, options, settings)]
    if not quiet:
        print(f"\n### {LOOPS}: one node in memory; pairs are two event loops / one\n")
        scenario.print_results(results)
    return {"loads": {result.load: scenario.result_json(result) for result in results}}
