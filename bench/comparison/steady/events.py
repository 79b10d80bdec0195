"""Measures how long after its deadline a session's `expired` event arrives. Client and servers share one clock."""
import re
import threading
import time
from contextlib import suppress

from comparison.client import Client
from comparison.steady.catalog import Sessions
from comparison.steady.samples import percentile
from comparison.units import READ_BYTES

GRACE_S = 5


class ExpiryEvents:
    def __init__(self, load: Sessions, port: int) -> None:
        self.deadlines: dict[int, float] = {}
        self.arrivals: list[tuple[float, float]] = []  # the deadline and the delay of each event
        self.pattern = re.compile(load.prefix + rb"(\d+)\r\n")
        load.deadlines = self.deadlines
        self.client = Client(port)
        self.client.call("SUBSCRIBE __keyevent@0__:expired")
        self.client.link.settimeout(None)
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        """Ends when the node does."""
        rest = b""
        with suppress(OSError), self.client.link, self.client.replies:
            while received := self.client.link.recv(READ_BYTES):
                now = time.time()
                lines, separator, rest = (rest + received).rpartition(b"\n")
                for number in self.pattern.findall(lines + separator):
                    if (deadline := self.deadlines.pop(int(number), None)) is not None:
                        self.arrivals.append((deadline, now - deadline))

    def summary(self, since: float) -> dict[str, float]:
        """Covers the deadlines from `since` until GRACE_S ago. A missing event counts with its delay so far."""
        now = time.time()
        missing = [now - deadline for deadline in list(self.deadlines.values()) if since <= deadline < now - GRACE_S]
        delays = [delay for deadline, delay in list(self.arrivals) if since <= deadline < now - GRACE_S] + missing
        if not delays:
            return {}
        return {"expected": len(delays), "missing": len(missing), "min_s": min(delays),
                "p50_s": percentile(delays, 0.5), "p99_s": percentile(delays, 0.99), "max_s": max(delays)}
