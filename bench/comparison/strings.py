"""The `strings` scenario: SET and GET on one Torc node in memory, against Redis and Garnet in the same run.
It then compares three nodes with one Redis.

Every round measures every server, so all ratios refer to the same samples of Torc. The load generator, the
warm-up and the tables are those of the `applications` scenario. redis-benchmark is not used because it does work for
every command and reply, while this generator does work only for every pipeline.
"""
import argparse
import os
from dataclasses import replace
from typing import Any

from comparison import builds
from comparison.applications import scenario
from comparison.applications.catalog import VALUE, Commands
from comparison.contenders import Garnet, Redis, Torc
from comparison.contests import Settings
from comparison.scenarios import STRINGS

GARNET_VERSION = "2.2"
GARNET_DIRECTORY = "~/.cache/torc-garnet"
INSTALL = f"run `dotnet tool install --tool-path {GARNET_DIRECTORY} garnet-server --version {GARNET_VERSION}.13`"
KEYS = 1_000_000
COMMANDS = {"SET": (f"SET key:<n> {VALUE}", "+OK\r\n"), "GET": ("GET key:<n>", f"${len(VALUE)}\r\n{VALUE}\r\n")}
FIRST_LOAD, *OTHER_LOADS = (
    Commands(f"{name} -P {pipeline}", (request,), KEYS, reply=reply, pipeline=pipeline)
    for pipeline in (16, 64) for name, (request, reply) in COMMANDS.items())
LOADS = (replace(FIRST_LOAD, fills=True), *OTHER_LOADS)  # The loads share their keys.
CLUSTER_NODES = 3
CLUSTER_LOADS = LOADS[:2]  # SET is needed to create the keys for GET.


def add_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("options of the strings scenario")
    group.add_argument("--garnet-server", default=f"{GARNET_DIRECTORY}/garnet-server", metavar="PATH",
                       help=f"the Garnet {GARNET_VERSION} executable (default: %(default)s)")
    group.add_argument("--release", metavar="BUILD",
                       help="also measure an earlier Torc: a commit, or its torc.dll, executable or built tree")


def measure(options: argparse.Namespace, settings: Settings, quiet: bool) -> dict[str, Any]:
    garnet = os.path.expanduser(options.garnet_server)
    versions = {"redis": scenario.redis_version(options.redis_server), "garnet": garnet_version(garnet)}
    torc_options = ["--storage=memory", *(f"--{setting}" for setting in options.setting)]
    servers = [
        Torc("torc", settings.base_port, settings.torc, torc_options),
        Redis("redis", settings.base_port + scenario.PORTS_EACH, executable=options.redis_server),
        Garnet("garnet", settings.base_port + 2 * scenario.PORTS_EACH, garnet)]
    if options.release:
        versions["release"] = options.release
        port = settings.base_port + 3 * scenario.PORTS_EACH
        servers.append(Torc("release", port, builds.find_build(options.release), ["--storage=memory"]))
    results = list(scenario.measure_loads(LOADS, servers, options, settings))
    if not quiet:
        for other, version in versions.items():
            print(f"\n### {STRINGS}: one node in memory / {other.title()} {version}\n")
            print(", ".join([f"{KEYS:,} keys", *options.setting]) + f"; pairs are Torc / {other.title()}\n")
            scenario.print_results([against(other, result) for result in results])
    cluster_figures = measure_cluster(options, settings, quiet)
    figures = {}
    for result in results:
        comparisons: dict[str, Any] = {other: scenario.result_json(against(other, result)) for other in versions}
        figures[result.load] = {"failure": result.failure, **comparisons}
    return {"versions": versions, "loads": figures, "cluster": cluster_figures}


def measure_cluster(options: argparse.Namespace, settings: Settings, quiet: bool) -> dict[str, Any]:
    """Compares three nodes at QUORUM with one Redis, which replicates nothing."""
    torc_options = ["--storage=memory", *(f"--{setting}" for setting in options.setting)]
    servers = [
        Torc("torc", settings.base_port, settings.torc, torc_options, CLUSTER_NODES),
        Redis("redis", settings.base_port + scenario.PORTS_EACH, executable=options.redis_server)]
    results = [replace(result, contest=f"{STRINGS}: quorum")
               for result in scenario.measure_loads(CLUSTER_LOADS, servers, options, settings)]
    if not quiet:
        print(f"\n### {STRINGS}: {CLUSTER_NODES} nodes in memory at QUORUM / one Redis\n")
        scenario.print_results(results)
    return {result.load: scenario.result_json(result) for result in results}


def against(other: str, result: scenario.Result) -> scenario.Result:
    return replace(result, other=other, contest=f"{STRINGS}: {other}")


def garnet_version(program: str) -> str:
    return scenario.server_version(program, r"GarnetServer ([\d.]+)", "Garnet", GARNET_VERSION, INSTALL)
