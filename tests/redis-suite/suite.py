"""Runs the unchanged units of a suite against a running server. outside.tcl is loaded after the suite's helpers."""
import json
import os
import re
import signal
import subprocess
import sys
import zlib
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

import servers
from sources import CACHE, Suite

LOGS = CACHE / "logs"
UNIT_SECONDS_MAX = 900
# Skips slow tests, and tests that need the server's files, replicas or memory limits.
OPTIONS = ["--ignore-encoding", "--ignore-digest", "--durable", "--clients", "1", "--timeout", "300", "--tags",
           "-needs:debug -needs:repl -needs:save -needs:config-maxmemory -needs:config-resetstat -needs:reset -slow"]
REFERENCE = f"reference-{zlib.crc32(repr(OPTIONS).encode()):08x}"


@dataclass
class Outcome:
    """The results of a unit (a test file): how often each test passed, and the first error of each failed test."""
    passed: Counter[str]
    failed: dict[str, str]
    log: Path


def environment(suite: Suite, nodes: int = 1) -> dict[str, str]:
    return {**os.environ, "TERM": "dumb", "REDIS_SUITE_ADDITION": str(Path(__file__).with_name("outside.tcl")),
            "REDIS_SUITE_NODES": str(nodes), "VALKEY_BIN_DIR": str(Path(suite.server).parent)}


def units(suite: Suite) -> list[str]:
    """The units that test a server from outside; the others start their own, or load compiled modules into it."""
    listed = subprocess.run(["./runtest", "--list-tests"], cwd=suite.folder, env=environment(suite),
                            capture_output=True, text=True, check=True)
    return [name.removeprefix("unit/") for name in listed.stdout.split()
            if name.startswith("unit/") and not name.startswith(("unit/cluster/", "unit/moduleapi/"))]


def run(suite: Suite, unit: str, port: int, log: Path, skipped: Iterable[str] = (), nodes: int = 1) -> Outcome:
    """Runs a unit against the server at the port, which it empties."""
    log.parent.mkdir(parents=True, exist_ok=True)
    own = servers.free_ports([-32, 1])  # for the connection between the suite's two processes
    with log.open("wb") as out:
        command = ["./runtest", "--host", "127.0.0.1", "--port", str(port), "--baseport", str(own), "--single", f"unit/{unit}", *OPTIONS]
        command += [word for name in skipped for word in ("--skiptest", name)]
        runner = subprocess.Popen(command, cwd=suite.folder, env=environment(suite, nodes), stdin=subprocess.DEVNULL,
                                  stdout=out, stderr=subprocess.STDOUT, start_new_session=True)
    try:
        runner.wait(UNIT_SECONDS_MAX)
    except subprocess.TimeoutExpired:
        pass  # the remaining tests are reported as "not reached"
    finally:
        try:
            os.killpg(runner.pid, signal.SIGKILL)  # load generators may outlive their test
        except ProcessLookupError:
            pass
        runner.wait()
    return read(log)


def read(log: Path) -> Outcome:
    text = log.read_text(errors="replace").split("\n                   The End\n")[0]
    if "[ready]" not in text:
        sys.exit(f"the suite does not start: {log}")
    passed = Counter(re.findall(r"(?m)^\[ok\]: (.*) \(\d+ ms\)$", text))
    failed: dict[str, str] = {}
    for name, error in re.findall(r"(?ms)^\[err\]: ([^\n]*) in tests/\S+\.tcl\n(.*?)(?=^\[|\Z)", text):
        lines = error.strip().splitlines() or [""]
        # The first line of an exception lacks its first letters, and the second has them.
        failed.setdefault(name, lines[1] if len(lines) > 1 and lines[1].endswith(lines[0]) else lines[0])
    return Outcome(passed, failed, log)


def reference(suite: Suite, unit: str) -> Counter[str]:
    """The tests of the unit that the reference server passes with the same options. The result is cached."""
    cached = suite.folder / REFERENCE / f"{unit}.json"
    if not cached.exists():
        logs = LOGS / suite.name / "reference"
        with servers.reference(suite.server, logs / f"{unit}.server") as port:
            passed = run(suite, unit, port, logs / f"{unit}.log").passed
        cached.parent.mkdir(parents=True, exist_ok=True)
        cached.write_text(json.dumps(passed, indent=1))
    return Counter(json.loads(cached.read_text()))
