"""The failures and changes that the keys must survive. Each step returns the nodes whose replicas it affected."""
import shutil
import subprocess
import threading
import time
from collections.abc import Callable

from comparison import bulk, machine
from comparison.clusters import NODES
from comparison.contenders import torc_command
from comparison.processes import Trouble, ask, end_with_parent, peak_bytes_of
from large_keys.trial import MB, Trial

LOADING_TIMEOUT_MS = "60000"  # Three nodes that share a few CPUs cannot always answer a bulk load in the default time.
MISSED_WRITES = 20
CLEANUP_WAIT_S = 120
EMPTY_NODE_BYTES_MAX = 512 * MB


def load(trial: Trial) -> list[int]:
    cluster = trial.cluster
    cluster.start()
    timeout = cluster.configure("write-timeout-ms", LOADING_TIMEOUT_MS)
    port = cluster.ports[cluster.replicas()[0]]
    for name, batches in (("stream", trial.contents.stream_batches()), ("hash", trial.contents.hash_batches())):
        trial.log(f"loading {trial.contents.loaded:,} elements into the {name}")
        bulk.pipe(port, trial.watched(batches))
    cluster.configure("write-timeout-ms", timeout)
    trial.writer.start()
    return cluster.replicas()


def kill(trial: Trial) -> list[int]:
    """Kills the first replica, which coordinates the writes."""
    return restart(trial, trial.cluster.replicas()[0], is_wiped=False)


def wipe(trial: Trial) -> list[int]:
    return restart(trial, trial.cluster.replicas()[1], is_wiped=True)


def restart(trial: Trial, node: int, is_wiped: bool) -> list[int]:
    trial.log(f"killing node {node}" + (", and deleting its data" if is_wiped else ""))
    trial.cluster.kill(node)
    if is_wiped:
        trial.cluster.wipe(node)
    trial.await_writes(MISSED_WRITES)
    trial.log(f"starting node {node}")
    trial.cluster.start_node(node)
    return [node]


def join(trial: Trial) -> list[int]:
    cluster = trial.cluster
    node = cluster.add_node()
    address = f"127.0.0.1:{cluster.ports[node] + 1}".encode()
    trial.wait(f"node {node} to ask to join", lambda: address in ask(cluster.ports[0], "TORC.CLUSTER STATUS"))
    run_torc(trial, ["join"])
    if node not in cluster.replicas():
        raise Trouble(f"node {node} has joined, but the keys did not move to it")
    return [node]


def backup(trial: Trial) -> list[int]:
    """Unless the disk is ample, one replica is deleted first, which still leaves enough for a complete backup."""
    cluster = trial.cluster
    if not trial.options.ample_disk:
        replicas = cluster.replicas()
        victim = max(node for node in replicas if node < NODES)
        trial.log(f"deleting node {victim} to make room for the backup")
        cluster.kill(victim)
        cluster.wipe(victim)
        for node in cluster.up - set(replicas):
            await_cleanup(trial, node)
    trial.await_writes(MISSED_WRITES)
    trial.backed_up_writes = trial.writer.acknowledged
    run_torc(trial, ["backup", "take"])
    trial.log(f"the backup has {machine.disk_bytes(trial.backups) / MB:,.0f} MiB")
    return [node for node in cluster.replicas() if node in cluster.up][:1]


def await_cleanup(trial: Trial, node: int) -> None:
    """A backup copies whole logs, including the replicas that a node has given away but not yet deleted."""
    deadline = time.monotonic() + CLEANUP_WAIT_S
    data = trial.cluster.data(node)
    trial.wait(f"node {node} to free the disk space of its former replica",
               lambda: machine.disk_bytes(data) < EMPTY_NODE_BYTES_MAX or time.monotonic() > deadline)


def restore(trial: Trial) -> list[int]:
    """Restores with writes stopped, as a restore requires. Its "Plan:" line shows that it has copied the backup."""
    def delete_copied_backup(line: str) -> None:
        if line.startswith("Plan:") and not trial.options.ample_disk:
            shutil.rmtree(trial.backups)

    trial.replace_cluster()
    run_torc(trial, ["restore", trial.backups, "--work-dir", trial.directory], delete_copied_backup)
    return trial.cluster.replicas()


def run_torc(trial: Trial, words: list[str], on_line: Callable[[str], None] = lambda _: None) -> None:
    """Runs a `torc` command against the cluster, and shows its output."""
    port = trial.cluster.ports[min(trial.cluster.up)]
    process = subprocess.Popen(
        [*torc_command(trial.options.torc), *words, "--node", f"127.0.0.1:{port}"], stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, preexec_fn=end_with_parent)
    peak_bytes = 0

    def relay() -> None:
        for line in process.stdout or ():
            trial.log(f"  {line.rstrip()}")
            on_line(line)

    def has_ended() -> bool:
        nonlocal peak_bytes
        peak_bytes = max(peak_bytes, peak_bytes_of(process.pid))
        return process.poll() is not None

    output = threading.Thread(target=relay)
    output.start()
    try:
        trial.wait(f"torc {words[0]}", has_ended)
    finally:
        process.kill()
        output.join()
    if process.returncode != 0:
        raise Trouble(f"torc {' '.join(words)} exited with {process.returncode}")
    trial.log(f"torc {words[0]} itself had a peak of {peak_bytes / MB:.0f} MiB")


STEPS = {"kill": (kill,), "wipe": (wipe,), "join": (join,), "backup": (backup, restore)}
