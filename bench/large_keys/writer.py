"""A thread that writes to both keys through each node in turn, and repeats a command until it is acknowledged."""
import itertools
import threading
import time
from contextlib import closing

from comparison.client import Client, Command, Error
from large_keys.contents import Contents

PAUSE_S = 0.1
ID_EXISTS = "ERR The ID specified in XADD is equal or smaller"


class Writer(threading.Thread):
    """`acknowledged` and `started` count writes, each of which is one XADD and one HSET."""

    def __init__(self, contents: Contents, ports: list[int]) -> None:
        super().__init__(daemon=True)
        self.contents = contents
        self.ports = itertools.cycle(ports)
        self.acknowledged = 0
        self.started = 0
        self.retries = 0
        self.longest_s = 0.0
        self.last_error = ""
        self.failure = ""
        self.stopping = threading.Event()

    def stop(self) -> None:
        self.stopping.set()
        if self.is_alive():
            self.join()

    def run(self) -> None:
        try:
            while not self.stopping.wait(PAUSE_S):
                self.started = self.acknowledged + 1
                if all(map(self.deliver, self.contents.commands_of(self.acknowledged))):
                    self.acknowledged += 1
        except Exception as error:  # The main thread reports it.
            self.failure = str(error) or repr(error)

    def deliver(self, words: Command) -> bool:
        """Returns False if the writer was stopped first."""
        began = time.monotonic()
        is_retry = False
        while not self.attempt(words, is_retry):
            is_retry = True
            self.retries += 1
            if self.stopping.wait(PAUSE_S):
                return False
        self.longest_s = max(self.longest_s, time.monotonic() - began)
        return True

    def attempt(self, words: Command, is_retry: bool) -> bool:
        try:
            with closing(Client(next(self.ports))) as client:
                reply, = client.pipeline([words])
        except OSError as error:
            self.last_error = str(error)
            return False
        if not isinstance(reply, Error) or (is_retry and reply.message.startswith(ID_EXISTS)):
            return True
        if not reply.is_transient:
            raise RuntimeError(f"{words[0].decode()} failed: {reply.message}")
        self.last_error = reply.message
        return False
