"""A minimal RESP2 client, with the few methods that the data loader of the recorded answers calls."""
import socket
from collections.abc import Mapping, Sequence


class ResponseError(Exception):
    """An error reply. Recorded answers can contain these as values."""


def encode(argument: object) -> bytes:
    return argument if isinstance(argument, bytes) else str(argument).encode()


class Client:
    def __init__(self, port: int) -> None:
        self._socket = socket.create_connection(("127.0.0.1", port), 60)
        self._input = self._socket.makefile("rb")

    def call_all(self, commands: Sequence[Sequence[object]]) -> list[object]:
        """Sends the commands as one pipeline. The first argument of a command may contain several words."""
        for command in commands:
            words = [*encode(command[0]).split(), *map(encode, command[1:])]
            self._socket.sendall(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in words))
        return [self._read() for _ in commands]

    def execute_command(self, *command: object) -> object:
        reply = self.call_all([command])[0]
        if isinstance(reply, ResponseError):
            raise reply
        return reply

    def hset(self, key: str, mapping: Mapping[str, object]) -> None:
        self.execute_command("HSET", key, *(item for pair in mapping.items() for item in pair))

    def pipeline(self) -> "Client":
        """Documents are written one at a time, because ties are returned in the order of the writes."""
        return self

    def execute(self) -> None:
        """Ends a pipeline, whose commands have already run."""

    def _read(self) -> object:
        line = self._input.readline()
        kind, rest = line[:1], line[1:-2]
        if kind == b"$":
            return None if rest == b"-1" else self._input.read(int(rest) + 2)[:-2]
        if kind == b"*":
            return None if rest == b"-1" else [self._read() for _ in range(int(rest))]
        if kind == b"-":
            return ResponseError(rest.decode(errors="replace"))
        if not kind:
            raise ConnectionError("the server closed the connection")
        return int(rest) if kind == b":" else rest
