"""The command line of `bench/compare`, and the order of everything."""
import argparse
import os
import signal
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from comparison import (
    backups, builds, caches, calibration, colds, contenders, contests, elements, giants, imports, joins, larges, loops,
    machine, nodes, overload, report, scenarios, searches, sites, sizes, startups, statements, strings, vectors)
from comparison.applications import scenario as applications
from comparison.deployed import feeds, scenario as deployed
from comparison.growth import catalog as growth_catalog, scenario as growth
from comparison.paged import catalog as paged_catalog, scenario as paged
from comparison.processes import Trouble
from comparison.steady import catalog as steady_catalog, scenario as steady

ABOUT = """Torc beside redis-server, Garnet, etcd and memcached on this machine, under the same load over loopback.

Contenders are measured in turn, A B A B, once the machine is quiet: rates and latencies from the client, processor time of
all processes of a contender for each operation, and ratios within each round. Servers run from temporary directories and on
ports of their own, and are ended by their ids.

scenarios:
  deployed    three and six nodes, 1 ms apart, with default durability, against Redis 8.8 behind the same delay
  sites       latency with 60 ms between data centers; --load accepts 2+2+1, 1+1+1, active-active and failover
  feed        a deployed cluster with a change feed against one without, which runs the build of --against if given;
              --load accepts get, set and hset, and --configuration defaults to 3x1 and 3x4
  memory      one node against redis-server without persistence: SET and GET, redis-benchmark, -P 1, 16, 64
  everysec    the same, on disk within a second
  always      the same, on disk before the reply
  tls         one node in memory against redis-server, with clients that speak TLS
  floor       one node in memory against a server on the same transport that answers and keeps nothing (bench/Torc.Benchmarks)
  quorum      three nodes against a primary with two replicas and WAIT 1; reads against one redis-server; cost of replication
  types       collections of up to a hundred elements, one node and three; reads, changes and plain writes
  large       hashes, sets, sorted sets, lists and streams of a million elements, and a string of 12 MB
  hot         a counter, a queue and a leaderboard that all clients change at once, on three nodes
  taming      five nodes under skewed loads, with request coalescing against without it
  units       a rate limiter in Lua, transactions, streams, and messages to fifty subscribers
  series      samples of a thousand devices on three nodes, against XADD on one redis-server
  etcd        three synced nodes each
  registers   the same with a linearizable keyspace: compare-and-set, SET and GET
  memcached   one node in memory, through each one's own protocol
  applications  counters, locks, hot keys, scripts and BullMQ on three nodes, against Redis 8.8 with two replicas
  strings     one node in memory against Redis 8.8 and Garnet 2.2: SET and GET, -P 16, 64; three nodes at QUORUM
  loops       the same loads on a node with two event loops against a node with one: CPU time per command
  import      torc import of an RDB file against redis-cli --pipe, and the memory of the importer
  startup     three new nodes: the time to their first reply, and their first seconds beside their warm rate
  nodes       ten simulated nodes against three: the request rate within the same p99 latency (sim/Torc.Simulator)
  calibration  the CPU costs of that simulation, fitted to one, three and six real nodes
  size        memory for each key, and the time to come back with millions of keys
  elements    memory, log and restart of collections of a million elements
  giants      a hash of ten million fields and a string of 512 MB: their times, and the latency of other keys meanwhile
  join        latencies of a paced load before, while and after a fourth node joins three
  overload    three nodes at three times their peak load, and a user within its rate limit while another floods
  backup      the rate of a full load while a backup is taken, and while the logs are archived, beside the rate without
  cold        latencies of reads in memory beside reads from disk, with a data set of four times the resident budget
  paged       random reads and writes of every type, with 1 GB of data in 400 MB of memory, against Kvrocks 2.14
  steady      memory, disk, keys and p99 over ten minutes of loads whose data soon goes away; runs only if named
  growth      how the latency of each command grows with its value, against Redis 8.8; runs only if named
  cache       hit ratios beside redis-server's LRU and LFU, resident memory against maxmemory, and latencies beside eviction
  search      indexes on three nodes: look-ups beside MGET, the cost of a write, sums beside PostgreSQL's, latencies beside scans
  vectors     recall and speed of VSIM and of FT.SEARCH KNN on one node in memory, against Redis 8.8
  sql         a join of a million rows with a thousand, grouped sums and a top ten on three nodes, beside PostgreSQL
"""
EXAMPLES = """examples:
  dotnet build -c Release src/Torc.Server && bench/compare
  bench/compare deployed --load set bullmq --configuration 3x4
  bench/compare feed --against HEAD~1 --load set --configuration 3x1
  bench/compare memory everysec --json figures.json
  bench/compare memory --rounds 1 --seconds 0.5           a quick look
  bench/compare applications --load incr lpush --setting shards=4
  bench/compare strings --redis-server ~/.cache/torc-redis/bin/redis-server
  bench/compare large --large hset lpop
  bench/compare large --large hset-new sadd-new --against HEAD~1
  bench/compare paged --load strings hashes --restart
  bench/compare paged --load streams --scale 10 --no-peer
  bench/compare steady --load limiter --condition healthy --against HEAD~1 --json limiter.json
  bench/compare steady --combine limiter.json others.json --plots docs/images
  bench/compare growth --load hash list --placement memory --seconds 0.3
  bench/compare size --keys 5000000 --overwrites 5
  bench/compare cache --cache memory --cache-minutes 60
  bench/compare --against HEAD~1 memory quorum            this build beside another one of Torc
"""
SCENARIOS_OF_OPTION = {
    "pipeline": list(scenarios.SCENARIOS),
    "entry_nodes": [scenarios.APPLICATIONS],
    "load": [scenarios.APPLICATIONS, scenarios.DEPLOYED, scenarios.PAGED, scenarios.SITES, scenarios.FEED,
             scenarios.STEADY, scenarios.GROWTH],
    **dict.fromkeys(steady.OPTIONS, [scenarios.STEADY]),
    **dict.fromkeys(growth.OPTIONS, [scenarios.GROWTH]),
    **dict.fromkeys(("maxmemory_mb", "data_mb", "scale", "restart", "no_peer", "kvrocks"), [scenarios.PAGED]),
    **dict.fromkeys(("configuration", "round_trip_ms"), [scenarios.DEPLOYED, scenarios.FEED]),
    **dict.fromkeys(("tags", "resume"), [scenarios.DEPLOYED]),
    "setting": [scenarios.APPLICATIONS, scenarios.STRINGS, scenarios.DEPLOYED, scenarios.PAGED, scenarios.FEED,
                scenarios.STEADY, scenarios.GROWTH],
    "redis_server": [scenarios.APPLICATIONS, scenarios.STRINGS, scenarios.DEPLOYED, scenarios.STEADY, scenarios.GROWTH,
                     scenarios.VECTORS],
    **dict.fromkeys(("vectors", "dimensions"), [scenarios.VECTORS]),
    "warm_up": [scenarios.APPLICATIONS, scenarios.STRINGS, scenarios.LOOPS, scenarios.DEPLOYED, scenarios.PAGED,
                scenarios.FEED],
    **dict.fromkeys(("garnet_server", "release"), [scenarios.STRINGS])}
LOADS_OF_SCENARIO = {scenarios.APPLICATIONS: applications.LOADS, scenarios.DEPLOYED: deployed.STEPS,
                     scenarios.PAGED: paged_catalog.LOADS, scenarios.SITES: sites.LAYOUTS, scenarios.FEED: feeds.LOADS,
                     scenarios.STEADY: steady_catalog.LOADS, scenarios.GROWTH: growth_catalog.VALUES}
WITH_OWN_LOADS = (scenarios.DEPLOYED, scenarios.PAGED, scenarios.SITES, scenarios.FEED, scenarios.STEADY,
                  scenarios.GROWTH, scenarios.VECTORS)
WITH_OTHER_BUILD = (*builds.SETUPS, scenarios.FEED, scenarios.STEADY)
ROUNDS = 5


def parse(arguments):
    parser = argparse.ArgumentParser(
        prog="bench/compare", description=ABOUT, epilog=EXAMPLES, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenarios", nargs="*", metavar="SCENARIO", help="by default all but steady and growth")
    parser.add_argument("--torc", default=contenders.TORC, type=contenders.find_torc,
                        help="torc.dll, its directory, a built checkout or an executable; default: this tree's Release build")
    parser.add_argument("--against", metavar="BUILD",
                        help="compare with another build of Torc in place of other servers: its torc.dll, executable or tree, or a commit "
                             f"(scenarios: {', '.join(WITH_OTHER_BUILD)})")
    parser.add_argument("--rounds", type=int, help=f"measurements of each load on each side (default {ROUNDS})")
    parser.add_argument("--seconds", type=float, default=3, help="about how long one measurement takes (default 3)")
    parser.add_argument("--pipeline", type=int, nargs="+", metavar="N",
                        help="run only the loads with these pipeline depths, in scenarios such as memory and types")
    parser.add_argument("--quiet-wait", type=float, default=machine.WAIT_MAX_S, metavar="S",
                        help=f"longest wait for a quiet machine before each (default {machine.WAIT_MAX_S})")
    parser.add_argument("--minutes", type=float, default=60, help="end after that long, with what was measured (default 60)")
    parser.add_argument("--keys", type=int, default=5_000_000, help="size, import: how many keys (default 5000000)")
    parser.add_argument("--overwrites", type=int, default=0, help="size: write each key so many times more (default 0)")
    parser.add_argument("--documents", type=int, default=1_000_000, help="search, sql: how many documents or rows (default 1000000)")
    applications.add_options(parser)
    deployed.add_options(parser)
    strings.add_options(parser)
    paged.add_options(parser)
    steady.add_options(parser)
    growth.add_options(parser)
    larges.add_options(parser)
    backups.add_options(parser)
    caches.add_options(parser)
    vectors.add_options(parser)
    parser.add_argument("--directory", default=tempfile.gettempdir(), metavar="PATH",
                        help="where data directories are made, each gone afterwards (default: the temporary directory)")
    parser.add_argument("--base-port", type=int, default=18600, help="ports from here on are used (default 18600)")
    parser.add_argument("--json", metavar="FILE", help="all figures, every sample, as JSON; '-' prints it instead of the tables")
    options = parser.parse_args(arguments)
    if options.rounds is None:
        fewer = {scenarios.PAGED: paged.ROUNDS, scenarios.OVERLOAD: overload.ROUNDS}
        options.rounds = fewer.get(" ".join(options.scenarios), ROUNDS)
    unknown = [name for name in options.scenarios if name not in scenarios.NAMES]
    if unknown:
        parser.error(f"no scenario {', '.join(unknown)}; there are: {', '.join(scenarios.NAMES)}")
    unfit = [name for name in options.scenarios if options.against and name not in WITH_OTHER_BUILD]
    if unfit:
        parser.error(f"--against does not go with {', '.join(unfit)}; it goes with: {', '.join(WITH_OTHER_BUILD)}")
    for name, fitting in SCENARIOS_OF_OPTION.items():
        if getattr(options, name) != parser.get_default(name) and not set(options.scenarios or scenarios.NAMES) <= set(fitting):
            parser.error(f"--{name.replace('_', '-')} applies only to {' and '.join(fitting)}; name no other scenario")
    for name in options.scenarios if options.load else ():
        if unknown := [load for load in options.load if load not in LOADS_OF_SCENARIO[name]]:
            parser.error(f"{name} has no load {', '.join(unknown)}; it has: {', '.join(LOADS_OF_SCENARIO[name])}")
    if options.tags < 1 or not 0 <= options.round_trip_ms <= deployed.ROUND_TRIP_MAX_MS:
        parser.error(f"--tags must be at least 1, and --round-trip-ms between 0 and {deployed.ROUND_TRIP_MAX_MS}")
    if min(options.maxmemory_mb, options.data_mb, options.scale) < 1:
        parser.error("--maxmemory-mb, --data-mb and --scale must be at least 1")
    if options.resume and not os.path.isfile(options.json or ""):
        parser.error("--resume needs --json with the file of an earlier run")
    if options.rounds < 1 or options.seconds <= 0 or options.overwrites < 0:
        parser.error("--rounds has to be at least 1, --seconds above 0, --overwrites not below 0")
    if not os.path.isdir(options.directory):
        parser.error(f"--directory {options.directory} is no directory")
    return options


def initial_facts(options: argparse.Namespace) -> dict[str, Any]:
    return {
        "machine": machine.description(options.directory), "options": vars(options),
        "versions": contenders.versions(options.torc, options.redis_server),
        "contests": [], "skipped": [], "size": {}, "elements": {}, "join": {}, "cold": {}, "builds": {}}


def run(options):
    if not options.combine:
        contenders.check_built(options.torc, "src/Torc.Server")
    tempfile.tempdir = options.directory
    settings = contests.Settings(
        torc=options.torc, rounds=options.rounds, seconds=options.seconds, wait_s=options.quiet_wait,
        deadline=time.monotonic() + options.minutes * 60, base_port=options.base_port)
    facts = initial_facts(options)
    quiet = options.json == "-"
    if not quiet:
        report.print_header(facts, has_own_loads=" ".join(options.scenarios) in WITH_OWN_LOADS)
    for name in options.scenarios or (builds.SETUPS if options.against else scenarios.DEFAULT_NAMES):
        if options.against and name in builds.SETUPS:
            hold_builds(name, options, settings, facts, quiet)
            continue
        if skip_for_missing(name, scenarios.programs(name), facts):
            continue
        if name == scenarios.SIZE:
            facts["size"] = sizes.measure_all(options.keys, options.overwrites, settings)
            if not quiet:
                report.print_sizes(facts["size"], options.keys, options.overwrites)
        elif name == scenarios.DEPLOYED:
            hold_deployed(options, settings, facts, quiet)
        elif name == scenarios.STEADY:
            hold_steady(options, facts, quiet)
        elif name == scenarios.GROWTH:
            facts[name] = growth.measure(options, settings, quiet)
            if cliffs := facts[name]["cliffs"]:
                facts["failed"] = {f"{len(cliffs)} cases of {name} are cliffs": cliffs}
        elif name == scenarios.APPLICATIONS:
            hold_loads(name, applications.measure, options, settings, facts, quiet)
        elif name == scenarios.STRINGS:
            hold_loads(name, strings.measure, options, settings, facts, quiet)
        elif name == scenarios.PAGED:
            hold_loads(name, paged.measure, options, settings, facts, quiet)
        elif name == scenarios.LOOPS:
            hold_loads(name, loops.measure, options, settings, facts, quiet)
        elif name == scenarios.STARTUP:
            hold_figures(name, lambda: startups.measure(settings), startups.print_figures, facts, quiet)
        elif name == scenarios.SITES:
            hold_figures(name, lambda: sites.measure(settings, options.load), sites.print_figures, facts, quiet)
        elif name == scenarios.FEED:
            hold_figures(name, lambda: feeds.measure(options, settings), feeds.print_figures, facts, quiet)
        elif name == scenarios.VECTORS:
            hold_figures(name, lambda: vectors.measure(options, settings), vectors.print_figures, facts, quiet)
        elif name == scenarios.NODES:
            hold_figures(name, lambda: nodes.measure(settings), nodes.print_figures, facts, quiet)
        elif name == scenarios.CALIBRATION:
            hold_figures(name, lambda: calibration.measure(settings), calibration.print_figures, facts, quiet)
        elif name == scenarios.OVERLOAD:
            hold_figures(name, lambda: overload.measure(settings), overload.print_figures, facts, quiet)
        elif name == scenarios.IMPORT:
            hold_figures(name, lambda: imports.measure(settings, options.keys), imports.print_figures, facts, quiet)
        elif name == scenarios.ELEMENTS:
            facts["elements"] = report.elements_json(found := elements.measure_all(settings))
            if not quiet:
                report.print_elements(found)
        elif name == scenarios.GIANTS:
            steps = giants.measure(settings)
            facts["giants"] = [vars(step) for step in steps]
            if not quiet:
                giants.print_steps(steps)
        elif name == scenarios.JOIN:
            facts["join"] = joins.measure(settings)
            if not quiet:
                report.print_join(facts["join"])
        elif name == scenarios.BACKUP:
            facts["backup"] = backups.measure(settings, options.backup)
            if not quiet:
                backups.print_figures(facts["backup"])
        elif name == scenarios.COLD:
            facts["cold"] = colds.measure(settings)
            if not quiet:
                report.print_cold(facts["cold"])
        elif name == scenarios.CACHE:
            facts["cache"] = caches.measure(options, settings)
            if not quiet:
                caches.print_figures(facts["cache"])
        elif name == scenarios.SEARCH:
            facts["search"] = searches.measure(options.documents, settings)
            if not quiet:
                searches.print_figures(facts["search"])
        elif name == scenarios.SQL:
            facts["sql"] = statements.measure(options.documents, settings)
            if not quiet:
                statements.print_figures(facts["sql"])
        elif name == scenarios.LARGE:
            hold_contests(scenarios.large(options.large), settings, facts, quiet)
        else:
            hold_contests(with_pipelines(scenarios.SCENARIOS[name](), options.pipeline), settings, facts, quiet)
    return facts


def hold_deployed(options: argparse.Namespace, settings: contests.Settings, facts: dict[str, Any], quiet: bool) -> None:
    def save(figures: dict[str, Any]) -> None:
        facts[scenarios.DEPLOYED] = figures
        save_json(options, facts)

    if options.resume:
        save(deployed.load_saved(options))
    try:
        failures = deployed.measure(options, settings, facts.get(scenarios.DEPLOYED), save, quiet)
    except Trouble as trouble:
        failures = {scenarios.DEPLOYED: str(trouble)}
    for name, failure in failures.items():
        skip(name, failure, facts)


def hold_steady(options: argparse.Namespace, facts: dict[str, Any], quiet: bool) -> None:
    def save(runs: list[dict[str, Any]]) -> None:
        facts[scenarios.STEADY] = runs
        save_json(options, facts)

    facts["failed"] = steady.measure(options, save, quiet)
    for name, failure in facts["failed"].items():
        print(f"!!! {name} FAILED: {failure}", file=sys.stderr, flush=True)


def save_json(options: argparse.Namespace, facts: dict[str, Any]) -> None:
    if options.json and options.json != "-":
        with open(options.json, "w") as file:
            file.write(report.to_json(facts))


def hold_loads(scenario: str, measure: Callable[[argparse.Namespace, contests.Settings, bool], dict[str, Any]],
               options: argparse.Namespace, settings: contests.Settings, facts: dict[str, Any], quiet: bool) -> None:
    try:
        facts[scenario] = measure(options, settings, quiet)
    except Trouble as trouble:
        skip(scenario, str(trouble), facts)
        return
    for name, figures in facts[scenario]["loads"].items():
        if figures["failure"]:
            skip(name, figures["failure"], facts)


def hold_figures(name: str, measure: Callable[[], Any], print_figures: Callable[[Any], None], facts: dict[str, Any],
                 quiet: bool) -> None:
    try:
        facts[name] = measure()
    except (Trouble, OSError) as trouble:
        skip(name, str(trouble), facts)
        return
    if not quiet:
        print_figures(facts[name])


def hold_builds(name, options, settings, facts, quiet):
    differences = builds.hold(name, builds.find_build(options.against), settings, options.large, options.pipeline)
    facts["builds"][name] = [vars(each) for each in differences]
    if not quiet:
        builds.print_differences(name, differences)
        sys.stdout.flush()


def with_pipelines(chosen: list[contests.Contest], depths: list[int] | None) -> list[contests.Contest]:
    narrowed = (replace(contest, loads=tuple(load for load in contest.loads if not depths or load.pipeline in depths))
                for contest in chosen)
    return [contest for contest in narrowed if contest.loads]


def hold_contests(chosen, settings, facts, quiet):
    for contest in chosen:
        if time.monotonic() > settings.deadline:
            skip(contest.name, "the time is up (--minutes)", facts)
            continue
        try:
            outcome = contests.hold(contest, settings)
        except Trouble as trouble:
            skip(contest.name, str(trouble), facts)
            continue
        facts["contests"].append(report.outcome_json(outcome))
        if not quiet:
            report.print_outcome(outcome)
            sys.stdout.flush()


def skip_for_missing(name, programs, facts):
    problems = [problem for problem in map(contenders.missing, programs) if problem]
    for problem in problems:
        skip(name, problem, facts)
    return bool(problems)


def skip(name, why, facts):
    facts["skipped"].append({"name": name, "why": why})
    print(f"!!! {name} is LEFT OUT: {why}", file=sys.stderr, flush=True)


def main(arguments=None):
    options = parse(arguments)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("bench/compare was told to stop"))
    try:
        facts = run(options)
    except Trouble as trouble:
        sys.exit(f"bench/compare: {trouble}")
    except KeyboardInterrupt:
        sys.exit("bench/compare was interrupted")
    if options.json == "-":
        print(report.to_json(facts))
    save_json(options, facts)
    if facts["skipped"]:
        sys.exit(f"left out: {', '.join(skipped['name'] for skipped in facts['skipped'])}")
    if facts.get("failed"):
        sys.exit(f"failed: {'; '.join(facts['failed'])}")
