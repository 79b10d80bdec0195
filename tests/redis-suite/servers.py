"""Starts the servers under test, each on free loopback ports and with a temporary data directory."""
import contextlib
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

TORC = Path(__file__).resolve().parents[2] / "src/Torc.Server/bin/Release/net10.0/torc.dll"
# Three nodes take ports up to 10,000 above these.
PORTS_FIRST, PORTS_LAST = map(int, os.environ.get("TORC_TEST_PORTS", "20000-29000").split("-"))
START_SECONDS_MAX = 180
STOP_SECONDS_MAX = 20


def free_ports(offsets: list[int]) -> int:
    """Returns a free port for which the ports at the given offsets are free too."""
    for first in random.sample(range(PORTS_FIRST, PORTS_LAST), 200):  # random, to avoid collisions with a concurrent run
        with contextlib.ExitStack() as held:
            try:
                for offset in [0, *offsets]:
                    held.enter_context(socket.create_server(("127.0.0.1", first + offset)))
                return first
            except OSError:
                pass
    sys.exit("no free ports")


@contextlib.contextmanager
def reference(program: str, log: Path) -> Iterator[int]:
    """Runs a Redis or Valkey server, and yields its port."""
    if not shutil.which(program):
        sys.exit(f"{program} is missing. Install it with TORC_NIGHTLY=1 .ci/setup")
    port = free_ports([])
    with tempfile.TemporaryDirectory(prefix="redis-suite-") as data:
        with process([program, "--port", str(port), "--bind", "127.0.0.1", "--save", "", "--dir", data], log, [port]):
            yield port


@contextlib.contextmanager
def torc(build: Path, nodes: int, log: Path, options: tuple[str, ...]) -> Iterator[int]:
    """Runs one or more nodes of a Torc build, and yields the port of the first node."""
    if not build.exists():
        sys.exit("Torc is not built: dotnet build -c Release src/Torc.Server")
    offsets = [kind + node for kind in (0, 10, 20, 10000) for node in range(nodes)]
    port = free_ports(offsets[1:])
    with tempfile.TemporaryDirectory(prefix="redis-suite-") as data:
        command = ["dotnet", str(build), "serve" if nodes == 1 else "dev", "--data", data,
                   "--port", str(port), "--peer-port", str(port + 10), "--http-port", str(port + 20), "--durability", "os"]
        command += options
        if nodes > 1:
            command += ["--nodes", str(nodes)]
        with process(command, log, [port + node for node in range(nodes)]):
            yield port


@contextlib.contextmanager
def process(command: list[str], log: Path, ports: list[int]) -> Iterator[None]:
    """Runs a server for the duration of the `with` block, which starts when all ports accept writes."""
    log.parent.mkdir(parents=True, exist_ok=True)
    with log.open("wb") as out:
        server = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, start_new_session=True)
    try:
        deadline = time.monotonic() + START_SECONDS_MAX
        while not all(accepts_writes(port) for port in ports):
            if server.poll() is not None or time.monotonic() > deadline:
                sys.exit(f"{command[0]} does not start: {log}")
            time.sleep(0.1)
        yield
    finally:
        server.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            server.wait(STOP_SECONDS_MAX)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(server.pid, signal.SIGKILL)  # the server was started in a process group of its own
        server.wait()


def accepts_writes(port: int) -> bool:
    try:
        with socket.create_connection(("127.0.0.1", port), 2) as connection:
            connection.sendall(b"SET redis-suite started\r\n")
            return connection.recv(100).startswith(b"+OK")
    except OSError:
        return False
