"""The command line of `bench/steady-soak`, and its verdict."""
import argparse
import json
import os
import shutil
import signal
import sys
import tempfile

from comparison import contenders
from comparison.clusters import KillableCluster
from comparison.processes import Trouble
from comparison.steady import growth
from comparison.steady.scenario import positive
from steady_soak import levels
from steady_soak.soak import Soak

LEVELING_MINUTES_MIN = 20
COMPLETED_SHARE_MIN = 0.8
OUTAGE_SHARE_MIN = 0.3
ABOUT = f"""Runs the five loads of `bench/compare steady` together on three nodes, at lower rates.

Two of the nodes are killed with SIGKILL and restarted in turn, one of them stays away for a third of the run,
and at the end all three are killed at once. After each start, a ledger of durable, overwritten, deleted and
expired keys is compared with GET, KEYS and SCAN through every node.

The test fails if a key is lost or comes back, if an acknowledged job never runs, if a load completes less than
{COMPLETED_SHARE_MIN:.0%} of its rate, or if memory or disk usage keeps growing. Growth is judged only in runs of
at least {LEVELING_MINUTES_MIN} minutes."""


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="bench/steady-soak", description=ABOUT, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--torc", default=contenders.TORC, type=contenders.find_torc,
                        help="torc.dll, its directory, a built checkout or an executable (default: this tree's Release "
                             "build); the nodes run from a copy, so you can build again meanwhile")
    parser.add_argument("--minutes", type=positive, default=60, help="the length of the run (default %(default)s)")
    parser.add_argument("--rate-scale", type=positive, default=1, metavar="X", help="multiply every load's rate by X")
    parser.add_argument("--setting", action="append", default=[], metavar="NAME=VALUE",
                        help="an extra setting for every node; can be repeated")
    parser.add_argument("--directory", default=tempfile.gettempdir(), metavar="PATH",
                        help="where the data is kept until the end (default: the temporary directory)")
    parser.add_argument("--base-port", type=int, default=18900, help="nine ports from here on (default %(default)s)")
    parser.add_argument("--json", metavar="FILE", help="write the samples and the problems to this file")
    options = parser.parse_args()
    if not os.path.isdir(options.directory):
        parser.error(f"--directory {options.directory} is not a directory")
    if not os.path.isfile(options.torc):
        parser.error(f"{options.torc} is missing: dotnet build -c Release src/Torc.Server")
    return options


def copy_build(torc: str, directory: str) -> str:
    """A torc.dll, or the launcher beside it, needs the other files of its directory."""
    source = os.path.dirname(os.path.abspath(torc))
    if os.path.exists(os.path.join(source, "torc.dll")):
        shutil.copytree(source, directory, dirs_exist_ok=True)
    else:
        shutil.copy(torc, directory)
    return os.path.join(directory, os.path.basename(torc))


def judge(soak: Soak, options: argparse.Namespace) -> None:
    """Prints the results of a complete run, and adds to its problems."""
    for load in soak.loads:
        share = soak.completed[load.name] / (load.rate * soak.samples[-1]["seconds"])
        print(f"{load.name}: {soak.completed[load.name]:,} items, {share:.1%} of {load.rate:g} per second, "
              f"{soak.failed[load.name]:,} errors")
        if share < COMPLETED_SHARE_MIN:
            soak.problems.append(f"{load.name} completed only {share:.0%} of its rate")
    entries = soak.ledger.entries
    print(f"ledger: {len(entries):,} keys, {sum(len(entry.states) > 1 for entry in entries)} with an unknown outcome, "
          f"{soak.removed_in_outage} removed while a node was away; {soak.kills} kills, {soak.audits} audits")
    if not soak.removed_in_outage:
        soak.problems.append("no key was removed while a node was away, so the run proves nothing about that")
    if options.minutes < LEVELING_MINUTES_MIN:
        print(f"growth is not judged in a run of under {LEVELING_MINUTES_MIN} minutes")
    elif soak.outage_s < OUTAGE_SHARE_MIN * soak.seconds:
        soak.problems.append(f"slow audits shortened the outage to {soak.outage_s / 60:.1f} min; use an idle machine")
    for line, found in levels.comparisons(soak.samples, soak.seconds, growth.segment_bytes_of(options.setting)):
        print(line)
        if found.is_too_high and options.minutes >= LEVELING_MINUTES_MIN:
            soak.problems.append(f"does not level off: {line}")


def main() -> None:
    options = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("bench/steady-soak was told to stop"))
    tempfile.tempdir = options.directory
    with tempfile.TemporaryDirectory(prefix="torc-build-") as build:
        settings = [f"--{setting}" for setting in options.setting]
        if not any(setting.startswith("--shards=") for setting in settings):
            settings.append("--shards=1")
        cluster = KillableCluster(options.base_port, copy_build(options.torc, build), settings)
        soak = Soak(cluster, options.minutes * 60, options.rate_scale)
        try:
            cluster.start()
            soak.run()
            judge(soak, options)
        except (Trouble, OSError) as trouble:
            soak.problems.append(str(trouble))
        except KeyboardInterrupt:
            soak.problems.append("the run was interrupted")
        finally:
            cluster.end()
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"options": vars(options), "problems": soak.problems, "samples": soak.samples}, file)
    for problem in soak.problems:
        print(f"!!! {problem}")
    if soak.problems:
        sys.exit(f"FAILED after {soak.elapsed / 60:.1f} minutes")
    leveled = "the nodes leveled off, " if options.minutes >= LEVELING_MINUTES_MIN else ""
    print(f"PASSED after {soak.elapsed / 60:.1f} minutes: {leveled}nothing was lost, and nothing came back")
