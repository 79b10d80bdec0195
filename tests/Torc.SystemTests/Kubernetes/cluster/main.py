"""Runs a Kubernetes cluster for one test: main.py DIRECTORY TORC_DIRECTORY.

etcd, the API server, the controller manager and the scheduler are real; kubelet.py stands in for the machines.
Everything runs in network, mount and process namespaces of its own, which have no route to the outside and end with
this process. DIRECTORY/bin gets a kubectl and a helm that enter those namespaces with the cluster's own kubeconfig.
"""
import json
import os
import secrets
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

from api import API_PORT, Api
from containers import GATEWAY, IPV6_GATEWAY, run
from kubelet import Kubelet

LIFETIME_SECONDS = 3600
CONTROLLERS = (
    "statefulset,disruption,garbagecollector,podgc,namespace,serviceaccount,root-ca-cert-publisher,"
    "persistentvolume-binder,pvc-protection,pv-protection,resourcequota")
# A stand-in cannot serve the streams of "kubectl exec", so the wrapper enters the container itself.
EXEC = """if [ "$1" = exec ]; then
    pod=$2
    while [ "$1" != -- ]; do shift; done
    shift
    exec $enter sh {directory}/exec/"$pod" "$@"
fi
"""


def write_wrappers(directory):
    own = f"/proc/{os.getpid()}/ns"
    (directory / "bin").mkdir()
    for tool in ("kubectl", "helm"):
        wrapper = directory / "bin" / tool
        wrapper.write_text(
            f"#!/bin/sh\nexport KUBECONFIG={directory}/kubeconfig HOME={directory} no_proxy='*' NO_PROXY='*'\n"
            f'enter="nsenter --net={own}/net --mount={own}/mnt --pid={own}/pid_for_children env -C $PWD"\n'
            + (EXEC.format(directory=directory) if tool == "kubectl" else "")
            + f'exec $enter {shutil.which(tool)} "$@"\n')
        wrapper.chmod(0o755)


def write_credentials():
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
        "-subj", "/CN=kubernetes", "-keyout", "server.key", "-out", "server.crt",
        "-addext", f"subjectAltName=IP:127.0.0.1,IP:{GATEWAY},DNS:kubernetes.default.svc")
    token = secrets.token_hex(16)
    Path("tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
    server = {"server": f"https://127.0.0.1:{API_PORT}", "certificate-authority": os.path.abspath("server.crt")}
    Path("kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": server}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
    return token


def start(program, *arguments):
    with open(f"logs/{program}", "w") as log:
        return subprocess.Popen([program, *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def start_control_plane(api):
    start("etcd", "--data-dir=etcd", "--unsafe-no-fsync", "--log-level=warn",
          "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379",
          "--listen-peer-urls=http://127.0.0.1:2380")
    server = start(
        "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
        f"--secure-port={API_PORT}", f"--advertise-address={GATEWAY}", "--endpoint-reconciler-type=none",
        "--tls-cert-file=server.crt", "--tls-private-key-file=server.key", "--token-auth-file=tokens.csv",
        "--authorization-mode=RBAC", "--service-account-issuer=https://kubernetes.default.svc",
        "--service-account-key-file=server.crt", "--service-account-signing-key-file=server.key",
        "--service-cluster-ip-range=10.96.0.0/24", "--disable-admission-plugins=TaintNodesByCondition")
    while not api.is_ready():
        if server.poll() is not None:
            sys.exit(Path("logs/kube-apiserver").read_text()[-4000:])
        time.sleep(0.5)
    common = ("--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0")
    start("kube-controller-manager", *common, f"--controllers={CONTROLLERS}", "--use-service-account-credentials",
          "--root-ca-file=server.crt")
    start("kube-scheduler", *common)


def relay_api():
    """Stands in for the Service "kubernetes", because the API server listens only on loopback."""
    def copy(source, target):
        try:
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)
        except OSError:
            target.close()

    with socket.create_server((GATEWAY, 443)) as listener:
        while True:
            pod, _ = listener.accept()
            server = socket.create_connection(("127.0.0.1", API_PORT))
            for ends in ((pod, server), (server, pod)):
                threading.Thread(target=copy, args=ends, daemon=True).start()


def main():
    directory, torc = Path(sys.argv[1]), Path(sys.argv[2])
    if os.getpid() != 1:
        write_wrappers(directory)
        os.execvp("unshare", ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
                              sys.executable, "-B", *sys.argv])
    signal.signal(signal.SIGALRM, lambda *_: os._exit(1))
    signal.alarm(LIFETIME_SECONDS)
    os.chdir(directory)
    os.mkdir("logs")
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    run("ip", "-batch", "-", input=f"link set lo up\nlink add pods type bridge\n"
        f"address add {GATEWAY}/24 dev pods\naddress add {IPV6_GATEWAY}/64 dev pods nodad\n"
        "link set pods address 02:00:00:00:00:01 up\n")
    api = Api(write_credentials())
    start_control_plane(api)
    threading.Thread(target=relay_api, daemon=True).start()
    run("kubectl", "--kubeconfig=kubeconfig", "--cache-dir=cache", "create", "--validate=false",
        "-f", Path(__file__).with_name("objects.yaml"))
    kubelet = Kubelet(api, torc)
    print("ready", flush=True)
    kubelet.run()


if __name__ == "__main__":
    main()
