"""The options of the steady scenario, and its runs. Each run has a process of its own, so that several can overlap."""
import argparse
import json
import multiprocessing
import shutil
import signal
from collections.abc import Callable

from comparison import builds
from comparison.applications.scenario import INSTALL
from comparison.processes import LIBC, PR_SET_PDEATHSIG, Trouble
from comparison.scenarios import STEADY
from comparison.steady import figures, plots
from comparison.steady.catalog import LOADS, Limiter
from comparison.steady.runs import CONDITIONS, HEALTHY, OTHER, REDIS, SERVERS, THIS, Plan, Run, perform

PORTS_EACH = 10
OPTIONS = ("condition", "server", "steady_minutes", "rate_scale", "data_scale", "parallel", "plots", "combine")


def positive(text: str) -> float:
    if not 0 < (value := float(text)) < float("inf"):
        raise argparse.ArgumentTypeError(f"{text} is not above 0")
    return value


def add_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group(
        "options of the steady scenario",
        f"--load accepts: {', '.join(LOADS)}. --setting, --redis-server and --against apply.\n"
        f"Each run takes {PORTS_EACH} ports, so give commands that run side by side different values of --base-port.")
    group.add_argument("--condition", action="extend", nargs="+", choices=CONDITIONS,
                       help="run only healthy, with one node down, or with data larger than memory (paged)")
    group.add_argument("--server", action="extend", nargs="+", choices=SERVERS,
                       help="run only this build, that of --against, or Redis, which runs only the healthy limiter")
    group.add_argument("--steady-minutes", type=positive, default=10, metavar="M",
                       help="the length of each run (default %(default)s)")
    group.add_argument("--rate-scale", type=positive, default=1, metavar="X", help="multiply every load's rate by X")
    group.add_argument("--data-scale", type=positive, default=1, metavar="X",
                       help="multiply the size of the capped collections, and of the paged condition's data, by X")
    group.add_argument("--parallel", type=int, choices=range(1, 33), default=1, metavar="N",
                       help="the number of runs at once (default 1)")
    group.add_argument("--plots", metavar="DIRECTORY", help="write steady-LOAD.svg for each load")
    group.add_argument("--combine", nargs="+", metavar="FILE",
                       help="measure nothing, and report the runs in these --json files; a later run replaces an "
                            "earlier one of the same load, condition and server")


def plans_of(options: argparse.Namespace) -> list[Plan]:
    servers = options.server or [server for server in SERVERS if server != OTHER or options.against]
    chosen = [(load, condition, server)
              for load in options.load or LOADS for condition in options.condition or CONDITIONS for server in servers
              if server != REDIS or (load, condition) == (Limiter.name, HEALTHY)]
    if not chosen:
        raise Trouble("Redis runs only --load limiter with --condition healthy")
    if OTHER in servers and not options.against:
        raise Trouble("--server other needs --against")
    if any(server == REDIS for _, _, server in chosen) and not shutil.which(options.redis_server):
        raise Trouble(f"{options.redis_server} is missing: {INSTALL}")
    programs = {THIS: options.torc, REDIS: options.redis_server,
                OTHER: builds.find_build(options.against) if OTHER in servers else ""}
    return [Plan(load, condition, server, programs[server], options.setting, options.steady_minutes * 60,
                 options.rate_scale, options.data_scale, options.base_port + PORTS_EACH * number)
            for number, (load, condition, server) in enumerate(dict.fromkeys(chosen))]


def load_saved(paths: list[str]) -> list[Run]:
    runs: dict[str, Run] = {}
    for path in paths:
        try:
            with open(path, encoding="utf-8") as file:
                runs |= {run["title"]: run for run in json.load(file)[STEADY]}
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise Trouble(f"{path} is not the --json file of a steady scenario: {error!r}") from error
    return list(runs.values())


def count_overlaps(runs: list[Run]) -> None:
    """Notes in each run the highest number of loads that ran at once during it, including its own."""
    for run in runs:
        moments = [other["began"] for other in runs if run["began"] <= other["began"] <= run["ended"]]
        counts = [sum(other["began"] <= moment <= other["ended"] for other in runs) for moment in moments]
        run["at_once"] = max(run.get("at_once", 1), *counts)


def start_worker() -> None:
    """A worker cleans up on SIGTERM, which it gets when the command is interrupted or killed."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGTERM)


def measure(options: argparse.Namespace, save: Callable[[list[Run]], None], quiet: bool) -> dict[str, str]:
    """Calls `save` after each run, and returns the failures."""
    runs = load_saved(options.combine or [])
    if not options.combine:
        plans = plans_of(options)
        with multiprocessing.get_context("fork").Pool(min(options.parallel, len(plans)), start_worker) as pool:
            for run in pool.imap_unordered(perform, plans):
                runs.append(run)
                count_overlaps(runs)
                save(runs)
            pool.close()
            pool.join()
    runs.sort(key=lambda run: (list(LOADS).index(run["load"]), SERVERS.index(run["server"]),
                               CONDITIONS.index(run["condition"])))
    count_overlaps(runs)
    save(runs)
    if options.plots:
        plots.write_all(runs, options.plots)
    if not quiet:
        figures.print_tables(runs)
    return figures.failures(runs)
