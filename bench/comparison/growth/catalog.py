"""Reads cases.txt, whose header describes the format."""
import functools
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from comparison.client import Command

BATCH_ELEMENTS = 100
VALUE = "v" * 64
LINEAR = "O(N) "
EXCEPTION = "EXCEPTION "
DUMP = "<dump>"
WORD = re.compile(r"'([^']*)'|(\S+)")
PLACEHOLDER = re.compile(r"<(\w+)>")


def words_of(text: str) -> list[str]:
    return [quoted.replace("\\n", "\n") or plain for quoted, plain in WORD.findall(text)]


@functools.cache
def template_of(word: str) -> str:
    return PLACEHOLDER.sub(r"%(\1)s", word.replace("%", "%%"))


def expand(words: list[str], names: dict[str, str]) -> list[bytes]:
    return [(template_of(word) % names).encode() for word in words]


def numbered(letter: str, number: int) -> dict[str, str]:
    return {letter: str(number), f"0{letter}": f"{number:07}"}


@dataclass(frozen=True)
class Case:
    line: str

    @property
    def is_linear(self) -> bool:
        return self.line.startswith(LINEAR)

    @property
    def is_exception(self) -> bool:
        return self.line.startswith(EXCEPTION)

    def steps(self, names: dict[str, str], dump: bytes) -> Iterator[tuple[Command, bool]]:
        """Yields each command, and whether it is measured."""
        for step in self.line.removeprefix(LINEAR).removeprefix(EXCEPTION).split(" ; "):
            words = words_of(step.removeprefix("~"))
            yield [dump if word == DUMP else expand([word], names)[0] for word in words], not step.startswith("~")


@dataclass
class Value:
    name: str
    preparation: list[str] = field(default_factory=list)
    cases: list[Case] = field(default_factory=list)

    def names(self, size: int) -> dict[str, str]:
        return {"k": f"{self.name}:{size}:key", "n": str(size), "value": VALUE}

    def batches(self, size: int) -> Iterator[list[Command]]:
        """Yields the pipelines that build the value."""
        names = self.names(size)
        for line in self.preparation:
            kind, *words = words_of(line)
            if kind == "once":
                yield [expand(words, names)]
                continue
            for first in range(1, size + 1, BATCH_ELEMENTS):
                yield fill(words, names, range(first, min(first + BATCH_ELEMENTS, size + 1)))


def fill(words: list[str], names: dict[str, str], batch: range) -> list[Command]:
    names = names | {"count": str(len(batch))}
    if "[" in words:
        start = words.index("[")
        repeated = [expand(words[start + 1:-1], names | numbered("i", number)) for number in batch]
        return [expand(words[:start], names) + [word for element in repeated for word in element]]
    if any("i>" in word for word in words):
        return [expand(words, names | numbered("i", number)) for number in batch]
    return [expand(words, names)]


def read_values() -> dict[str, Value]:
    values: list[Value] = []
    with open(os.path.join(os.path.dirname(__file__), "cases.txt")) as file:
        for line in map(str.strip, file):
            kind, _, rest = line.partition(" ")
            if kind == "value":
                values.append(Value(rest))
            elif kind in ("once", "fill"):
                values[-1].preparation.append(line)
            elif kind not in ("", "#", "skip"):
                values[-1].cases.append(Case(line))
    return {value.name: value for value in values}


VALUES = read_values()
