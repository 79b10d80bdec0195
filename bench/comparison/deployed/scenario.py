"""The options of the scenario, and the order of its steps. The results are saved after each step."""
import argparse
import json
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import asdict
from typing import Any

from comparison import machine
from comparison.applications import clients
from comparison.applications.scenario import redis_version
from comparison.contests import Settings, tell
from comparison.deployed import network, round_trips, rounds, servers, tables
from comparison.deployed.catalog import CLUSTER_LOADS, CONFIGURATIONS, DEV_LOAD, LOADS
from comparison.deployed.results import Results
from comparison.processes import Trouble
from comparison.scenarios import DEPLOYED

ROUND_TRIPS = "round-trips"
*FIRST_LOADS, LAST_LOAD = (load.name for load in CLUSTER_LOADS)
STEPS = (*FIRST_LOADS, ROUND_TRIPS, LAST_LOAD, DEV_LOAD.name)
ROUND_TRIP_MAX_MS = 100
FIRST_WARM_UP_MAX_S = 9  # New nodes also compile the code that all loads share.
WARM_UP_MAX_S = 3
# Results from runs that differ in one of these options do not belong in one table.
RESUMED_OPTIONS = ("torc", "redis_server", "rounds", "seconds", "setting", "configuration", "round_trip_ms", "tags")


def add_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group(
        "options of the deployed scenario",
        f"--load accepts: {', '.join(STEPS)}.\n"
        f"--warm-up defaults to {FIRST_WARM_UP_MAX_S} for the first load on new nodes, and {WARM_UP_MAX_S} for others.")
    group.add_argument("--configuration", action="extend", nargs="+", choices=CONFIGURATIONS, metavar="NODESxSHARDS",
                       help=f"run only these clusters: {', '.join(CONFIGURATIONS)}")
    group.add_argument("--round-trip-ms", type=float, default=1, metavar="MS",
                       help="the round trip between nodes (default 1)")
    group.add_argument("--tags", type=int, default=3, metavar="N",
                       help="the number of hash tags for BullMQ, each on other replicas; six nodes have six such sets "
                            "of replicas, and three nodes have one (default 3)")
    group.add_argument("--resume", action="store_true",
                       help="keep the results in the --json file, and measure only the loads that are missing or "
                            "failed there, or else those that --load names")


def load_saved(options: argparse.Namespace) -> dict[str, Any]:
    try:
        with open(options.json) as file:
            facts = json.load(file)
        saved: dict[str, Any] = facts[DEPLOYED]
    except (ValueError, KeyError) as error:
        raise Trouble(f"{options.json} has no results of {DEPLOYED}; run without --resume") from error
    for name in RESUMED_OPTIONS:
        if (earlier := facts["options"][name]) != getattr(options, name):
            raise Trouble(f"--resume needs the saved run's options, where --{name.replace('_', '-')} was {earlier}")
    return saved


def measure(options: argparse.Namespace, settings: Settings, saved: dict[str, Any] | None,
            save: Callable[[dict[str, Any]], None], quiet: bool) -> dict[str, str]:
    """Prints whatever was measured, also after a failure, and returns the reasons of the loads that failed."""
    results = Results.from_json(saved) if saved else Results({"Redis": redis_version(options.redis_server)})
    steps = [step for step in STEPS if step in options.load] if options.load else missing_steps(results)
    if any(step in LOADS and not LOADS[step].commands for step in steps):
        results.versions["BullMQ"] = clients.bullmq_version()
    if steps:
        results.busy_before = max(results.busy_before, machine.wait_until_quiet(settings.wait_s))
    began = time.monotonic()
    try:
        for step in run_steps(steps, results, options, settings):
            save(asdict(results))
            tell(f"{step} is done after {time.monotonic() - began:.0f} s")
    except OSError as error:
        raise Trouble(f"a server or proxy is unreachable: {error}") from error
    finally:
        if not quiet:
            tables.print_all(results)
    return results.failures()


def missing_steps(results: Results) -> list[str]:
    done = {name for name, series in results.loads.items() if not any(each.failure for each in series)}
    return [step for step in STEPS if not (results.round_trips if step == ROUND_TRIPS else step in done)]


def run_steps(steps: list[str], results: Results, options: argparse.Namespace, settings: Settings) -> Iterator[str]:
    """Yields each step when its figures are in `results`."""
    torc_options = [f"--{setting}" for setting in options.setting]

    def run_load(name: str, deployments: list[servers.Deployment], is_first: bool) -> None:
        if time.monotonic() > settings.deadline:
            raise Trouble(f"the time is up (--minutes) before {name}")
        usual_s = FIRST_WARM_UP_MAX_S if is_first else WARM_UP_MAX_S
        warm_up_max_s = usual_s if options.warm_up is None else options.warm_up
        results.loads[name] = rounds.measure(LOADS[name], deployments, options.tags, warm_up_max_s, settings)

    if cluster_steps := [step for step in steps if step != DEV_LOAD.name]:
        with ExitStack() as stack:
            deployments = start_clusters(stack, results, torc_options, options, settings)
            for step in cluster_steps:
                if step == ROUND_TRIPS:
                    results.round_trips = round_trips.measure(deployments)
                else:
                    run_load(step, deployments, is_first=step == cluster_steps[0])
                yield step
    if DEV_LOAD.name in steps:
        with ExitStack() as stack:
            deployments = servers.start_single_nodes(stack, options.redis_server, torc_options, settings)
            run_load(DEV_LOAD.name, deployments, is_first=True)
        yield DEV_LOAD.name


def start_clusters(stack: ExitStack, results: Results, torc_options: list[str], options: argparse.Namespace,
                   settings: Settings) -> list[servers.Deployment]:
    redis = servers.start_redis(stack, options.redis_server, options.round_trip_ms, settings)
    assert redis.proxy
    results.proxy_has_priority = redis.proxy.has_priority
    network.calibrate(redis.proxy, *redis.ports[:2])
    results.idle_round_trip_ms = network.added_round_trip_ms(*redis.ports[:2])
    tell(f"the proxy adds {results.idle_round_trip_ms:.3f} ms to a round trip")
    names = [name for name in CONFIGURATIONS if name in (options.configuration or CONFIGURATIONS)]
    calibrated_ms = redis.proxy.round_trip_ms
    return [redis, *(servers.start_cluster(stack, name, torc_options, calibrated_ms, settings) for name in names)]
