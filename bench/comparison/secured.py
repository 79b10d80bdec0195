"""The `tls` scenario: one in-memory node against Redis, with the same kind of certificate.

Only the measured load uses TLS. The initial fill and the readiness checks use plain connections."""
from comparison.contenders import Contender, Redis, Torc, torc_command
from comparison.contests import Contest
from comparison.loads import Load, checked


def enable_tls(contender: Contender, torc: str, port: int, *options: str) -> Contender:
    directory = contender.path("certificates")
    checked(torc_command(torc) + ["certificates", "localhost", f"--directory={directory}"])
    contender.processes[0].arguments += [
        *options, "--tls-cert-file", f"{directory}/node-localhost.crt", "--tls-key-file", f"{directory}/node-localhost.key"]
    contender.tls = (port, f"{directory}/ca.crt")
    return contender


def torc_node(port: int, torc: str) -> Contender:
    return enable_tls(Torc("torc memory, TLS", port, torc, ["--storage=memory"]), torc, port, "--tls-clients", "optional")


def redis_server(port: int, torc: str) -> Contender:
    return enable_tls(Redis("redis memory, TLS", port), torc, port + 1, "--tls-port", str(port + 1), "--tls-auth-clients", "no")


def contests() -> list[Contest]:
    return [Contest(
        "tls", "nothing on disk, and clients speak TLS 1.3", torc_node, redis_server,
        tuple(Load(command, pipeline) for pipeline in (1, 16) for command in ("set", "get")))]
