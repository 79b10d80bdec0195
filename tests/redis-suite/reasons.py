"""reasons.txt: why Torc does not pass a test that the reference server passes."""
import re
import sys
from dataclasses import dataclass
from pathlib import Path

FILE = Path(__file__).with_name("reasons.txt")


@dataclass(frozen=True)
class Reason:
    text: str
    always_fails: bool
    is_not_run: bool  # the tests would stall their unit; they count as not passed


def read(suite: str, nodes: int, file: Path = FILE) -> dict[tuple[str, str], Reason]:
    """The reasons that apply to this suite and number of nodes, by unit and test."""
    found: dict[tuple[str, str], Reason] = {}
    for paragraph in re.split(r"\n\s*\n", file.read_text()):
        lines = [line for line in paragraph.splitlines() if not line.startswith("#")]
        text = " ".join(line for line in lines if not line.startswith(" "))
        tests = [line.strip() for line in lines if line.startswith(" ")]
        if lines and not (text and tests):
            sys.exit(f"{file.name}: a paragraph needs a reason and its tests: {lines[0]}")
        condition = text.partition(":")[0].lower()
        if ("three nodes" if nodes == 1 else "one node") in condition:
            continue
        named = re.findall(r"(?:redis|valkey)-\d+", condition)
        if named and suite not in named:
            continue
        always_fails = "sometimes" not in condition and "not yet" not in condition
        for test in tests:
            unit, _, name = test.partition(": ")
            found[unit, name] = Reason(text, always_fails, "not run" in condition)
    return found
