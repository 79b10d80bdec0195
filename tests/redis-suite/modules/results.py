"""The results of a suite, and their comparison with its file of reasons."""
import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from enum import Enum

DETAIL_CHARACTERS_MAX = 300


class Outcome(Enum):
    PASSED = "passed"
    FAILED = "failed"
    SKIPPED = "skipped"


@dataclass(frozen=True)
class Result:
    name: str  # in the form of a line in the reasons file, "group: test"
    outcome: Outcome
    detail: str = ""


def complaints(results: Sequence[Result], listed: Collection[str]) -> list[str]:
    """Reports failures that are not listed, and listed names that do not fail. In a name, * matches any text."""
    patterns = {name: re.compile(".*".join(map(re.escape, name.split("*"))), re.DOTALL) for name in listed}
    failures = {result.name: result.detail for result in results if result.outcome is Outcome.FAILED}
    unexplained = [f"Failed: {name}\n    {detail[:DETAIL_CHARACTERS_MAX]}" for name, detail in failures.items()
                   if not any(pattern.fullmatch(name) for pattern in patterns.values())]
    outdated = [f"Listed, but does not fail: {name}" for name, pattern in patterns.items()
                if not any(pattern.fullmatch(failure) for failure in failures)]
    return unexplained + outdated


def summary(results: Sequence[Result]) -> str:
    counts = {outcome: sum(result.outcome is outcome for result in results) for outcome in Outcome}
    share = counts[Outcome.PASSED] / max(len(results) - counts[Outcome.SKIPPED], 1)
    listing = ", ".join(f"{count} {outcome.value}" for outcome, count in counts.items())
    return f"{listing}. Torc passes {share:.2%} of the tests that ran"
