"""The command line of `bench/large-keys`."""
import argparse
import signal
import sys
import tempfile
from contextlib import closing

from comparison import bulk, contenders
from comparison.processes import Trouble
from large_keys import steps
from large_keys.trial import MEMORY_FACTOR_MAX, Trial

ABOUT = f"""Checks that a stream and a hash, each far larger than memory, survive failures on three real nodes.

Both keys are loaded, and then get about ten writes a second. After each step, the check waits until the replicas are in
sync. It verifies the lengths, every acknowledged write and a sample of the other elements, at ONE on the affected node
and at QUORUM. No node's peak resident memory may exceed {MEMORY_FACTOR_MAX} times maxmemory.

steps:
  kill     kill -9 of the node that coordinates the writes, and its restart
  wipe     a replica restarts with an empty data directory
  join     a fourth node joins, and receives both keys
  backup   a backup under writes, and its restore into three new nodes

The check needs disk space for about ten times --size-mb, plus the nodes' garbage. To stay within that, it deletes one
replica before the backup, the first cluster before the restore, and the backup once the restore has copied it.
"""


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="bench/large-keys", description=ABOUT, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("steps", nargs="*", metavar="STEP", help="by default all; they run in the order above")
    parser.add_argument("--torc", default=contenders.TORC, type=contenders.find_torc,
                        help="torc.dll, its directory, a built checkout or an executable (default: the Release build)")
    parser.add_argument("--size-mb", type=int, default=4_320, metavar="N",
                        help="the size of each key, in millions of bytes (default %(default)s, which is over 4 GiB)")
    parser.add_argument("--value-bytes", type=int, default=16 << 10, metavar="N", help="(default %(default)s)")
    parser.add_argument("--maxmemory-mb", type=int, default=400, metavar="N",
                        help="the memory of each node, in MiB (default %(default)s)")
    parser.add_argument("--samples", type=int, default=1_000, metavar="N",
                        help="random elements of each key that each verification reads (default %(default)s)")
    parser.add_argument("--setting", action="append", default=[], metavar="NAME=VALUE",
                        help="an extra setting for every node; can be repeated")
    parser.add_argument("--ample-disk", action="store_true",
                        help="back up all three replicas and keep the backup, which needs 18 times --size-mb")
    parser.add_argument("--step-minutes", type=float, default=45, metavar="N",
                        help="fail if a step takes longer (default %(default)s)")
    parser.add_argument("--directory", default=tempfile.gettempdir(), metavar="PATH",
                        help="where the data is kept until the check ends (default: the temporary directory)")
    parser.add_argument("--base-port", type=int, default=18700, help="the first of 12 ports (default %(default)s)")
    options = parser.parse_args()
    if unknown := [name for name in options.steps if name not in steps.STEPS]:
        parser.error(f"there is no step {', '.join(unknown)}; the steps are: {', '.join(steps.STEPS)}")
    if options.size_mb < 1 or options.samples < 0 or not 1 <= options.value_bytes <= bulk.VALUE_BYTES_MAX:
        parser.error("--size-mb must be at least 1, --samples at least 0, and "
                     f"--value-bytes between 1 and {bulk.VALUE_BYTES_MAX}")
    return options


def run(trial: Trial) -> list[str]:
    """Returns the failures. Too much memory does not end the run, because the later steps still mean something."""
    names = [name for name in steps.STEPS if name in (trial.options.steps or steps.STEPS)]
    failures = []
    for step in (steps.load, *(step for name in names for step in steps.STEPS[name])):
        try:
            if not trial.run_step(step):
                failures.append(f"{step.__name__}: a node used too much memory")
        except (Trouble, OSError) as trouble:
            for node, process in enumerate(trial.cluster.processes):
                if process.log:
                    trial.log(f"the end of the log of node {node}:\n{process.last_words()}")
            return [*failures, f"{step.__name__}: {trouble}"]
    return failures


def main() -> None:
    options = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("bench/large-keys was terminated"))
    try:
        contenders.check_built(options.torc, "src/Torc.Server")
        with tempfile.TemporaryDirectory(prefix="torc-large-keys-", dir=options.directory) as directory:
            tempfile.tempdir = directory
            with closing(Trial(options, directory)) as trial:
                failures = run(trial)
    except (Trouble, OSError) as trouble:
        sys.exit(f"bench/large-keys: {trouble}")
    except KeyboardInterrupt:
        sys.exit("bench/large-keys was interrupted")
    if failures:
        sys.exit("\n".join(f"FAILED {failure}" for failure in failures))
    trial.log("all steps passed")
