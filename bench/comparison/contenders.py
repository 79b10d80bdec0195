"""How each server is started for a measurement: its arguments, its directory, and when it counts as ready."""
import os
import re
import shutil
import subprocess
import tempfile

from comparison.processes import Process, Trouble, ask

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TORC = os.path.join(ROOT, "src/Torc.Server/bin/Release/net10.0/torc.dll")
BENCHMARKS = os.path.join(ROOT, "bench/Torc.Benchmarks/bin/Release/net10.0/Torc.Benchmarks.dll")
COMPILER_SHARE_MAX = 0.02  # of the CPU time of a warm server
INSTALL = "apt-get install -y --no-install-recommends"
PACKAGES = {"redis-server": "redis-server", "redis-benchmark": "redis-tools", "etcd": "etcd-server", "memcached": "memcached"}
PACKAGES.update(dict.fromkeys(("postgres", "initdb", "psql"), "postgresql, and put /usr/lib/postgresql/*/bin on the PATH"))


def missing(program):
    """What to do about a program that is not installed, or None."""
    if shutil.which(program):
        return None
    return (f"{program} is missing: {INSTALL} {PACKAGES[program]} (to keep Debian from starting it as a service, first: "
            "printf '#!/bin/sh\\nexit 101\\n' > /usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d)")


class Contender:
    """One or more processes that together are what a client talks to. Its directory is gone afterwards."""

    protocol = "resp"
    program = None
    wait_replicas = 0
    wait_each = False
    tls: tuple[int, str] | None = None  # the port to which redis-benchmark speaks TLS, and the file of the authority

    def __init__(self, name, base_port):
        self.name = name
        self.base_port = base_port
        self.directory = tempfile.mkdtemp(prefix="torc-compare-")
        self.processes = []

    @property
    def ports(self):
        """Where clients connect."""
        return [process.port for process in self.processes]

    def start(self):
        for process in self.processes:
            process.start()
        self.wait_until_ready()

    def wait_until_ready(self):
        for process in self.processes:
            process.wait_until(lambda: ask(process.port, "DBSIZE").startswith(b":"), "answering DBSIZE")

    def end(self):
        for process in self.processes:
            process.end()
        shutil.rmtree(self.directory, ignore_errors=True)

    def processor_seconds(self):
        return sum(process.processor_seconds() for process in self.processes)

    def compiler_seconds(self):
        return {thread: used for process in self.processes for thread, used in process.compiler_seconds().items()}

    def compiler_seconds_since(self, before: dict[str, float]) -> float:
        return float(sum(used - before.get(thread, 0) for thread, used in self.compiler_seconds().items()))

    def is_warm_since(self, compiler_seconds, processor_seconds):
        """Whether the JIT compiler has been nearly idle since these two readings were taken."""
        compiling = self.compiler_seconds_since(compiler_seconds)
        return compiling <= COMPILER_SHARE_MAX * (self.processor_seconds() - processor_seconds)

    def resident_bytes(self):
        return sum(process.resident_bytes() for process in self.processes)

    def path(self, name):
        directory = os.path.join(self.directory, name)
        os.makedirs(directory)
        return directory


class Redis(Contender):
    """One redis-server, or a primary with replicas of which writes wait for one. The log is never rewritten: Torc's is not while it holds no waste either."""

    program = "redis-server"

    def __init__(self, name, base_port, fsync=None, replicas=0, wait_each=False, executable="redis-server",
                 replication_port=None):
        super().__init__(name, base_port)
        self.wait_replicas = min(replicas, 1)
        self.wait_each = wait_each
        for number in range(1 + replicas):
            port = base_port + number
            arguments = [
                executable, "--port", str(port), "--bind", "127.0.0.1", "--dir", self.path(f"redis-{number}"), "--save", "",
                "--auto-aof-rewrite-percentage", "0", "--appendonly", "yes" if fsync else "no",
                "--repl-diskless-sync-delay", "0"]
            if fsync:
                arguments += ["--appendfsync", fsync]
            if number > 0:
                arguments += ["--replicaof", "127.0.0.1", str(replication_port or base_port)]
            self.processes.append(Process(arguments, port))

    @property
    def ports(self):
        return [self.base_port]

    def wait_until_ready(self):
        super().wait_until_ready()
        for replica in self.processes[1:]:
            replica.wait_until(lambda: b"master_link_status:up" in ask(replica.port, "INFO replication"), "following the primary")


class Torc(Contender):
    """Torc nodes that form a cluster of their own."""

    def start(self) -> None:
        super().start()
        if len(self.processes) > 1:
            self.wait_until_writable()
            ask(self.ports[0], "DEL ready")

    def wait_until_writable(self) -> None:
        """A new node can answer DBSIZE while it still refuses writes for lack of a quorum."""
        for process in self.processes:
            process.wait_until(lambda: ask(process.port, "SET ready 1") == b"+OK\r\n", "accepting a write")

    def __init__(self, name, base_port, torc, options, nodes=1, advertised_ports=()):
        """`advertised_ports` are those at which the nodes reach each other, if that is not their peer ports."""
        super().__init__(name, base_port)
        ports = [base_port + 3 * node for node in range(nodes)]
        first_nodes = ",".join(f"127.0.0.1:{port}" for port in advertised_ports or [port + 1 for port in ports])
        for node, port in enumerate(ports):
            arguments = torc_command(torc) + [
                "serve", f"--port={port}", f"--peer-port={port + 1}", f"--http-port={port + 2}",
                f"--data={self.path(f'node-{node}')}", *options]
            if advertised_ports:
                arguments.append(f"--advertise-peer-port={advertised_ports[node]}")
            if nodes > 1:
                arguments.append(f"--first-nodes={first_nodes}")
            self.processes.append(Process(arguments, port))


class Garnet(Contender):
    """One Garnet server without persistence, which is its default.

    A million keys with 100-byte values take about 150 MB of the log, so all stay in the part that is updated in place.
    The index has two million buckets, so it does not have to grow.
    """

    def __init__(self, name: str, base_port: int, executable: str) -> None:
        super().__init__(name, base_port)
        self.processes.append(Process(
            [executable, "--port", str(base_port), "--bind", "127.0.0.1", "--memory", "1g", "--index", "128m",
             "--checkpointdir", self.path("garnet")], base_port))

    def wait_until_ready(self) -> None:
        process = self.processes[0]
        process.wait_until(lambda: ask(process.port, "*1\r\n$4\r\nPING").startswith(b"+PONG"), "answering PING")


class Etcd(Contender):
    """An etcd cluster: each write is synced on a majority, which etcd knows no other way of doing."""

    protocol = "etcd"
    program = "etcd"

    def __init__(self, name, base_port, nodes=3):
        super().__init__(name, base_port)
        ports = [base_port + 2 * node for node in range(nodes)]
        cluster = ",".join(f"node-{node}=http://127.0.0.1:{port + 1}" for node, port in enumerate(ports))
        for node, port in enumerate(ports):
            client, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
            self.processes.append(Process(
                ["etcd", "--name", f"node-{node}", "--data-dir", self.path(f"etcd-{node}"),
                 "--listen-client-urls", client, "--advertise-client-urls", client,
                 "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                 "--initial-cluster", cluster, "--initial-cluster-state", "new", "--quota-backend-bytes", str(4 << 30)],
                port))

    def wait_until_ready(self):
        for process in self.processes:
            process.wait_until(lambda: b'"health":"true"' in ask(process.port, "GET /health HTTP/1.0\r\n"), "becoming healthy")


class Memcached(Contender):
    """memcached with its default threads, and memory enough to keep every key."""

    protocol = "memcached"
    program = "memcached"

    def __init__(self, name, base_port):
        super().__init__(name, base_port)
        self.processes.append(Process(
            ["memcached", "-p", str(base_port), "-U", "0", "-l", "127.0.0.1", "-m", "4096", "-u", "nobody"], base_port))

    def wait_until_ready(self):
        process = self.processes[0]
        process.wait_until(lambda: ask(process.port, "version").startswith(b"VERSION"), "answering version")


class Answering(Contender):
    """Torc's transport and parser with a server behind them that answers and keeps nothing."""

    def __init__(self, name, base_port):
        super().__init__(name, base_port)
        check_built(BENCHMARKS, "bench/Torc.Benchmarks")
        self.processes.append(Process(["dotnet", BENCHMARKS, "answer", str(base_port)], base_port))


def find_torc(path):
    """A directory is either the output directory of a build, or a checkout that has a Release build."""
    if not os.path.isdir(path):
        return path
    inside = os.path.join(path, "torc.dll")
    return inside if os.path.exists(inside) else os.path.join(path, os.path.relpath(TORC, ROOT))


def torc_command(torc):
    """A built torc.dll runs under dotnet; anything else is an executable."""
    return ["dotnet", torc] if torc.endswith(".dll") else [torc]


def versions(torc, redis_server):
    """What each program says of itself; what is not installed is left out."""
    asked = {
        "torc": torc_command(torc) + ["--version"], "redis-server": [redis_server, "--version"],
        "etcd": ["etcd", "--version"], "memcached": ["memcached", "--version"], "dotnet": ["dotnet", "--version"]}
    found = {}
    for program, command in asked.items():
        if shutil.which(command[0]):
            text = subprocess.run(command, capture_output=True, text=True, timeout=60).stdout
            number = re.search(r"\d+\.\d+[\w.+-]*", text)
            found[program] = number.group() if number else text.strip()
    return found


def check_built(program, project):
    if not os.path.exists(program):
        raise Trouble(f"{program} is missing: dotnet build -c Release {project}")
    runtime_options = os.path.splitext(program)[0] + ".runtimeconfig.json"
    if os.path.exists(runtime_options):
        with open(runtime_options, encoding="utf-8") as file:
            if "Torc.QuickBuild" in file.read():
                raise Trouble(f"{program} is not precompiled: dotnet build -c Release {project}")
