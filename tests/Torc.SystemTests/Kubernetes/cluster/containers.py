"""Stands in for a container runtime: a network namespace per pod, and a read-only root per container.

Every image is this machine's /usr, plus the Torc build in /opt/torc. Resource limits are not enforced. A pod with the
annotation stand-in.test/ipv6 has only an IPv6 address.
"""
import base64
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

from api import path_of

GATEWAY = "10.244.0.1"
IPV6_GATEWAY = "fd00:244::1"
# What OpenShift gives a pod that names no IDs: a user and a group from the namespace's range, and the root group.
ASSIGNED_IDS = {"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": 1000680000}
# The processor count is what a container sees of its machine, unless its pod says otherwise.
IMAGE_VARIABLES = {
    "PATH": "/opt/torc:/usr/bin:/bin", "HOME": "/home/app", "DOTNET_ROOT": "/opt/dotnet", "DOTNET_PROCESSOR_COUNT": 4,
    "TORC_BIND": "0.0.0.0", "KUBERNETES_SERVICE_HOST": GATEWAY, "KUBERNETES_SERVICE_PORT": 443}
# All pods share one machine with the control plane, so they allow each other more time.
SHARED_MACHINE_VARIABLES = {
    "DOTNET_TieredPGO": 0, "TORC_PEER_DOWN_MS": 15000,
    "TORC_READ_TIMEOUT_MS": 30000, "TORC_WRITE_TIMEOUT_MS": 30000}
UNITS = {"": 1, "m": 0.001, "Mi": 2**20, "Gi": 2**30}


def run(*command, input=None):
    result = subprocess.run(command, input=input, text=True, capture_output=True)
    if result.returncode != 0:
        raise RuntimeError(f"{command}: {result.stderr}")


def thousandths(quantity):
    number, unit = re.fullmatch(r"([\d.]+)(\D*)", quantity).groups()
    return round(float(number) * UNITS[unit] * 1000)


class Runtime:
    def __init__(self, api, torc):
        self.api = api
        self.torc = torc
        self.addresses = {}
        Path("exec").mkdir()
        Path("hosts").write_text("127.0.0.1 localhost\n")

    def address_of(self, pod):
        """Connects the pod's name to the bridge and to the hosts file when it is first used."""
        name, namespace = pod["metadata"]["name"], pod["metadata"]["namespace"]
        host = f"{name}.{pod['spec']['subdomain']}.{namespace}.svc"
        if host not in self.addresses:
            number = len(self.addresses) + 2
            is_ipv6 = "stand-in.test/ipv6" in pod["metadata"].get("annotations", {})
            address = self.addresses[host] = f"fd00:244::{number}" if is_ipv6 else f"10.244.0.{number}"
            prefix = "64 nodad" if is_ipv6 else "24"
            run("ip", "-batch", "-", input=f"netns add {address}\n"
                f"link add pod{number} type veth peer name eth0 netns {address}\nlink set pod{number} master pods up\n")
            run("ip", "-netns", address, "-batch", "-",
                input=f"link set lo up\naddress add {address}/{prefix} dev eth0\nlink set eth0 up\n")
            with open("hosts", "a") as hosts:
                hosts.write(f"{address} {host}\n")
        return self.addresses[host]

    def start(self, pod, container):
        name, security = pod["metadata"]["name"], ASSIGNED_IDS | pod["spec"]["securityContext"]
        variables = self.environment(pod, container)
        root = self.root(pod, container)
        enter = ["nsenter", f"--net=/run/netns/{self.address_of(pod)}",
                 "chroot", f"--userspec={security['runAsUser']}:{security['runAsGroup']}",
                 f"--groups={security['fsGroup']}", str(root),
                 "env", "-i", *(f"{key}={value}" for key, value in variables.items())]
        Path("exec", name).write_text(f'exec {shlex.join(enter)} "$@"\n')
        with open(f"logs/{name}", "a") as log:
            command = [*enter, *container["command"], *container.get("args", [])]
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def environment(self, pod, container):
        variables = IMAGE_VARIABLES | SHARED_MACHINE_VARIABLES
        for variable in container.get("env", []):
            value = self.value_of(pod, container, variable)
            if value is not None:
                variables[variable["name"]] = value
        return variables

    def value_of(self, pod, container, variable):
        match variable.get("valueFrom"):
            case {"fieldRef": {"fieldPath": path}}:
                part, field = path.split(".")
                return pod[part][field]
            case {"resourceFieldRef": reference}:
                part, resource = reference["resource"].split(".")
                divisor = thousandths(reference.get("divisor", "1")) or 1000
                return -(-thousandths(container["resources"][part][resource]) // divisor)
            case {"secretKeyRef": reference}:
                data = self.secret(pod, reference["name"])
                return data.get(reference["key"]) if reference.get("optional") else data[reference["key"]]
        return variable.get("value", "")

    def secret(self, pod, name):
        data = self.api.call("GET", path_of("secrets", pod, name))["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def root(self, pod, container):
        root = Path("pods", pod["metadata"]["uid"], "roots", container["name"]).absolute()
        if root.exists():
            return root
        volumes = {volume["name"]: volume for volume in pod["spec"]["volumes"]}
        mounts = {mount["mountPath"]: self.volume(pod, volumes[mount["name"]]) for mount in container["volumeMounts"]}
        image = {path: Path(path) for path in ("/usr", "/bin", "/lib", "/lib64", "/etc/ssl", "/etc/alternatives")}
        image |= {"/opt/torc": self.torc, "/opt/dotnet": Path(shutil.which("dotnet")).resolve().parent,
                  "/etc/hosts": Path("hosts").absolute(), "/proc": Path("/proc")}
        devices = {path: Path(path) for path in ("/dev/null", "/dev/urandom")}
        table = ""
        for path, source in (image | devices | mounts).items():
            target = root / path.lstrip("/")
            target.parent.mkdir(parents=True, exist_ok=True)
            if source.exists():
                (target.mkdir if source.is_dir() else target.touch)()
                table += f"{source} {target} none bind{',ro' if path in image else ''}\n"
        # The root belongs to another user than the container's, which makes it read-only.
        (root / "etc/fstab").write_text(table)
        run("mount", "--all", "--fstab", root / "etc/fstab")
        return root

    def volume(self, pod, volume):
        if claim := volume.get("persistentVolumeClaim"):
            claim = self.api.call("GET", path_of("persistentvolumeclaims", pod, claim["claimName"]))
            folder = Path("volumes", claim["spec"]["volumeName"])
        else:
            folder = Path("pods", pod["metadata"]["uid"], "volumes", volume["name"])
        folder.mkdir(parents=True, exist_ok=True)
        for source in volume.get("projected", {}).get("sources", [volume]):
            for name, text in self.files(pod, source).items():
                (folder / name).write_text(text)
        if "emptyDir" in volume or claim:
            os.chown(folder, 0, (ASSIGNED_IDS | pod["spec"]["securityContext"])["fsGroup"])
            folder.chmod(0o2775)
        return folder.absolute()

    def files(self, pod, source):
        match source:
            case {"configMap": {"name": name}}:
                return self.api.call("GET", path_of("configmaps", pod, name))["data"]
            case {"secret": {"secretName": name}}:
                return self.secret(pod, name)
            case {"downwardAPI": {"items": items}}:
                return {item["path"]: self.value_of(pod, None, {"valueFrom": item}) for item in items}
            case {"serviceAccountToken": {"path": path}}:
                account = path_of("serviceaccounts", pod, pod["spec"]["serviceAccountName"])
                return {path: self.api.call("POST", f"{account}/token", {"spec": {}})["status"]["token"]}
        return {}
