"""A RESP2 connection. Error replies are returned as values."""
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from comparison.processes import Trouble
from comparison.units import command, connect

Command = Sequence[bytes]


@dataclass(frozen=True)
class Error:
    message: str

    @property
    def is_transient(self) -> bool:
        return self.message.startswith(("UNAVAILABLE", "TIMEOUT", "LOADING", "BUSY"))


class Client:
    def __init__(self, port: int) -> None:
        self.port = port
        self.link = connect(port)
        self.replies = self.link.makefile("rb")

    def close(self) -> None:
        self.replies.close()
        self.link.close()

    def pipeline(self, commands: Sequence[Command]) -> list[Any]:
        self.link.sendall(b"".join(command(*words) for words in commands))
        return [self.read() for _ in commands]

    def call(self, line: str) -> Any:
        """Runs a command that must succeed."""
        reply, = self.pipeline([line.encode().split()])
        if isinstance(reply, Error):
            raise Trouble(f"{line} failed on port {self.port}: {reply.message}")
        return reply

    def read(self) -> Any:
        line = self.replies.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError(f"the node on port {self.port} closed the connection")
        text = line[1:-2]
        match line[:1]:
            case b"+":
                return text
            case b"-":
                return Error(text.decode(errors="replace"))
            case b":":
                return int(text)
            case b"$" | b"*" if text == b"-1":
                return None
            case b"$":
                return self.replies.read(int(text) + 2)[:-2]
            case b"*":
                return [self.read() for _ in range(int(text))]
        raise Trouble(f"the node on port {self.port} sent {line[:200]!r}, which is not a reply")
