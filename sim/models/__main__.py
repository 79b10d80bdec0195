"""Checks write batches or read grants. Exits with 1 if a history is bad, or a rule is not shown to be needed."""
import argparse
import sys

from . import grants
from .cluster import Verdict
from .contention import compare
from .schedules import SCHEDULES
from .search import RandomHistory
from .settings import Rule


def search(without: Rule | None, seeds: range) -> str | None:
    for seed in seeds:
        if (verdict := RandomHistory(seed, without).verdict()) is not Verdict.GOOD:
            return f"{verdict.value}, seed {seed}"
    return None


def stage(rule: Rule, without: Rule | None) -> str | None:
    verdict = SCHEDULES[rule](without).verdict()
    return None if verdict is Verdict.GOOD else f"{verdict.value}, staged"


def check_safety(seeds: range) -> bool:
    staged = (f"{found} for {rule.name.lower()}" for rule in SCHEDULES if (found := stage(rule, None)))
    failure = next(staged, None) or search(None, seeds)
    print("all rules:", failure or f"{len(SCHEDULES)} staged and {len(seeds)} random histories are good")
    return failure is None


def check_rule(rule: Rule, seeds: range) -> bool:
    failure = stage(rule, rule) if rule in SCHEDULES else search(rule, seeds)
    print(f"without {rule.name.lower()}: {failure or 'NOT SHOWN'}", flush=True)
    return failure is not None


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m sim.models", description=__doc__)
    parser.add_argument("part", choices=["safety", "rules", "contention", "grants"])
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--seeds", type=int, default=2000, help="the number of random histories in each search")
    arguments = parser.parse_args()
    seeds = range(arguments.first, arguments.first + arguments.seeds)
    if arguments.part == "safety":
        return int(not check_safety(seeds))
    if arguments.part == "rules":
        return int(not all([check_rule(rule, seeds) for rule in Rule]))
    if arguments.part == "grants":
        return int(not grants.check(seeds))
    compare()
    return 0


if __name__ == "__main__":
    sys.exit(main())
