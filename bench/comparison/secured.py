"""One node in memory, loaded over TLS. Both servers have the same certificate; they are filled and asked whether they are ready plainly."""
from comparison.contenders import Contender, Redis, Torc, torc_command
from comparison.contests import Contest
from comparison.loads import Load, checked


def give_certificate(contender: Contender, torc: str, port: int, *options: str) -> Contender:
    directory = contender.path("certificates")
    checked(torc_command(torc) + ["certificates", "localhost", f"--directory={directory}"])
    contender.processes[0].arguments += [
        *options, "--tls-cert-file", f"{directory}/node-localhost.crt", "--tls-key-file", f"{directory}/node-localhost.key"]
    contender.tls = (port, f"{directory}/ca.crt")
    return contender


def torc_node(port: int, torc: str) -> Contender:
    return give_certificate(Torc("torc memory, TLS", port, torc, ["--storage=memory"]), torc, port, "--tls-clients", "optional")


def redis_server(port: int, torc: str) -> Contender:
    return give_certificate(Redis("redis memory, TLS", port), torc, port + 1, "--tls-port", str(port + 1), "--tls-auth-clients", "no")


def contests() -> list[Contest]:
    return [Contest(
        "tls", "nothing on disk, and clients speak TLS 1.3", torc_node, redis_server,
        tuple(Load(command, pipeline) for pipeline in (1, 16) for command in ("set", "get")))]
