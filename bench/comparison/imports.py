"""The `import` scenario: `torc import` of an RDB file, against `redis-cli --pipe` with the same keys as SET commands.

Each run loads three new nodes, so both sides start cold and neither inherits the other's garbage.
"""
import os
import statistics
import subprocess
import time

from comparison import report
from comparison.contenders import Redis, Torc, torc_command
from comparison.contests import Settings, tell
from comparison.processes import Trouble, ask
from comparison.scenarios import IMPORT

VALUE_BYTES = 100


def measure(settings: Settings, keys: int) -> dict[str, float]:
    redis = Redis("redis", settings.base_port + 20)
    try:
        redis.start()
        commands, snapshot = (os.path.join(redis.directory, name) for name in ("keys.resp", "keys.rdb"))
        write_commands(commands, keys)
        run(["redis-cli", "-p", str(redis.ports[0]), "--pipe"], commands)
        run(["redis-cli", "-p", str(redis.ports[0]), "--rdb", snapshot], os.devnull)
        pipe = ["redis-cli", "-p", str(settings.base_port), "--pipe"]
        importer = [*torc_command(settings.torc), "import", snapshot, f"--node=127.0.0.1:{settings.base_port}"]
        rounds = []
        for number in range(settings.rounds):
            pipe_s, _ = load(settings, pipe, commands, keys)
            import_s, peak_mb = load(settings, importer, os.devnull, keys)
            rounds.append({"import_s": import_s, "pipe_s": pipe_s, "ratio": import_s / pipe_s, "peak_mb": peak_mb})
            tell(f"{IMPORT} round {number + 1}: {import_s:.1f} s against {pipe_s:.1f} s")
        return {"keys": keys, **{name: statistics.median(one[name] for one in rounds) for name in rounds[0]}}
    finally:
        redis.end()


def write_commands(path: str, keys: int) -> None:
    with open(path, "wb") as file:
        for key in range(keys):
            value = os.urandom(VALUE_BYTES)
            file.write(b"*3\r\n$3\r\nSET\r\n$14\r\nkey:%010d\r\n$%d\r\n%s\r\n" % (key, len(value), value))


def load(settings: Settings, command: list[str], input_path: str, keys: int) -> tuple[float, float]:
    cluster = Torc("torc", settings.base_port, settings.torc, ["--durability=everysec"], nodes=3)
    try:
        cluster.start()
        result = run(command, input_path)
        node = cluster.processes[0]
        node.wait_until(lambda: ask(node.port, "DBSIZE") == b":%d\r\n" % keys, "counting all keys", timeout_s=10)
        return result
    finally:
        cluster.end()


def run(command: list[str], input_path: str) -> tuple[float, float]:
    """Returns the elapsed seconds, and the peak resident memory in megabytes."""
    began = time.monotonic()
    with open(input_path, "rb") as file, subprocess.Popen(command, stdin=file, stdout=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        raise Trouble(f"{' '.join(command)} failed")
    return time.monotonic() - began, usage.ru_maxrss / 1024


def print_figures(figures: dict[str, float]) -> None:
    print(f"\n### {IMPORT}: {figures['keys']:,} keys into three new nodes\n")
    cells = ("{import_s:.1f} s", "{pipe_s:.1f} s", "**{ratio:.2f}**", "{peak_mb:.0f} MB")
    report.print_table(["torc import", "redis-cli --pipe", "ratio", "peak memory of the importer"],
                       [[cell.format(**figures) for cell in cells]])
