"""Keeps the record of when each part of .ci/nightly last passed, and chooses the part to run next.

    schedule.py next RECORD MINUTES PART...          prints the part to run next, or nothing if none fits
    schedule.py passed RECORD PART COMMIT SECONDS    records that a part has passed
"""
import math
import sys
from collections.abc import Sequence
from datetime import datetime, timezone
from pathlib import Path
from typing import NamedTuple


class Pass(NamedTuple):
    commit: str
    time: str  # in UTC and ISO 8601, so that it sorts as text
    minutes: str  # with a leading ~ if it is an estimate


NEVER = Pass(commit="", time="", minutes="0")


def read(record: Path) -> dict[str, Pass]:
    rows = [line.split() for line in record.read_text().splitlines() if line.strip() and not line.startswith("#")]
    for row in rows:
        if len(row) != 4 or not row[3].removeprefix("~").isdigit():
            sys.exit(f"{record}: expected a part, a commit, a time and minutes, but found '{' '.join(row)}'")
    return {row[0]: Pass(*row[1:]) for row in rows}


def next_part(passes: dict[str, Pass], parts: Sequence[str], minutes_left: int) -> str | None:
    """Returns the part that passed longest ago among those that fit. A part that never passed comes first."""
    fitting = [part for part in parts if int(passes.get(part, NEVER).minutes.removeprefix("~")) <= minutes_left]
    if not fitting or minutes_left <= 0:
        return None
    return min(fitting, key=lambda part: passes.get(part, NEVER).time)


def add_pass(record: Path, part: str, commit: str, seconds: int, now: datetime) -> None:
    passes = read(record)
    passes[part] = Pass(commit, now.strftime("%Y-%m-%dT%H:%MZ"), str(math.ceil(seconds / 60)))
    comments = [line for line in record.read_text().splitlines() if line.startswith("#")]
    rows = [f"{name:<17} {each.commit} {each.time} {each.minutes}" for name, each in passes.items()]
    record.write_text("\n".join(comments + rows) + "\n")


def main(arguments: Sequence[str]) -> None:
    match arguments:
        case ["next", record, minutes, *parts]:
            print(next_part(read(Path(record)), parts, int(minutes)) or "")
        case ["passed", record, part, commit, seconds]:
            add_pass(Path(record), part, commit, int(seconds), datetime.now(timezone.utc))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
