"""Stands in for the kubelets of six machines in three zones, and for a volume provisioner.

The label power=off on a Node kills its containers and makes it NotReady. Liveness probes are not run.
"""
import http.client
import ssl
import sys
import time
from dataclasses import dataclass, field
from subprocess import Popen

from api import ApiError, path_of
from containers import Runtime

MACHINES = [f"{zone}{number}" for zone in "abc" for number in (1, 2)]
PAUSE_SECONDS = 1
RESTART_PAUSE_SECONDS = 3
PROBE_TIMEOUT_SECONDS = 20
UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
UNVERIFIED.check_hostname = False
UNVERIFIED.verify_mode = ssl.CERT_NONE


@dataclass
class PodState:
    # The containers that have yet to finish: the init containers, and then the pod's only container.
    remaining: list = field(default_factory=list)
    process: Popen | None = None
    start_after: float = 0
    failed_probes: int = 0
    is_terminating: bool = False

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        if self.is_running():
            self.process.kill()
            self.process.wait()


def is_ready(owner):
    return any(one["type"] == "Ready" and one["status"] == "True" for one in owner["status"].get("conditions", []))


def ready_condition(ready):
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    return [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}]


class Kubelet:
    def __init__(self, api, torc):
        self.api = api
        self.runtime = Runtime(api, torc)
        self.pods = {}
        for name in MACHINES:
            labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": f"zone-{name[0]}"}
            capacity = {"cpu": "64", "memory": "256Gi", "pods": "100"}
            api.call("POST", "/api/v1/nodes", {
                "metadata": {"name": name, "labels": labels},
                "status": {"capacity": capacity, "allocatable": capacity}})

    def run(self):
        while True:
            try:
                self.sync()
            except ApiError as error:
                print(error, file=sys.stderr, flush=True)
            time.sleep(PAUSE_SECONDS)

    def sync(self):
        powered = {node["metadata"]["name"] for node in self.api.items("nodes") if self.sync_node(node)}
        for claim in self.api.items("persistentvolumeclaims"):
            self.sync_claim(claim)
        pods = {pod["metadata"]["uid"]: pod for pod in self.api.items("pods") if pod["spec"].get("nodeName")}
        for uid in self.pods.keys() - pods.keys():
            self.pods.pop(uid).kill()
        for uid, pod in pods.items():
            containers = pod["spec"].get("initContainers", []) + pod["spec"]["containers"]
            state = self.pods.setdefault(uid, PodState(containers))
            if pod["spec"]["nodeName"] not in powered:
                state.kill()
            elif "deletionTimestamp" in pod["metadata"]:
                self.terminate(pod, state)
                continue
            else:
                self.keep_running(pod, state)
            self.report(pod, state)

    def sync_node(self, node):
        is_on = node["metadata"]["labels"].get("power") != "off"
        if is_on != is_ready(node):
            self.api.call("PATCH", f"/api/v1/nodes/{node['metadata']['name']}/status",
                          {"status": {"conditions": ready_condition(is_on)}})
        return is_on

    def sync_claim(self, claim):
        """Provisions and enlarges volumes. Only the class "local" ties a volume to its machine."""
        metadata, spec = claim["metadata"], claim["spec"]
        size, name = spec["resources"]["requests"], f"volume-{metadata['uid']}"
        annotations = metadata.get("annotations", {})
        if claim["status"]["phase"] == "Bound":
            if claim["status"]["capacity"] != size:
                self.api.call("PATCH", f"/api/v1/persistentvolumes/{name}", {"spec": {"capacity": size}})
                self.api.call("PATCH", path_of("persistentvolumeclaims", claim) + "/status",
                              {"status": {"capacity": size}})
            return
        machine = annotations.get("volume.kubernetes.io/selected-node")
        if not machine or any(one["metadata"]["name"] == name for one in self.api.items("persistentvolumes")):
            return
        volume = {
            "capacity": size, "accessModes": spec["accessModes"], "storageClassName": spec["storageClassName"],
            "csi": {"driver": "stand-in.test", "volumeHandle": name},
            "claimRef": {key: metadata[key] for key in ("name", "namespace", "uid")}}
        if spec["storageClassName"] == "local":
            condition = {"key": "kubernetes.io/hostname", "operator": "In", "values": [machine]}
            volume["nodeAffinity"] = {"required": {"nodeSelectorTerms": [{"matchExpressions": [condition]}]}}
        self.api.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": volume})

    def keep_running(self, pod, state):
        if state.process is not None and not state.is_running():
            if state.process.returncode == 0 and len(state.remaining) > 1:
                state.remaining.pop(0)
            else:
                state.start_after = time.monotonic() + RESTART_PAUSE_SECONDS
            state.process = None
        if state.process is None and time.monotonic() >= state.start_after:
            state.process = self.runtime.start(pod, state.remaining[0])

    def terminate(self, pod, state):
        if not state.is_running():
            self.api.call("DELETE", path_of("pods", pod),
                          {"gracePeriodSeconds": 0, "preconditions": {"uid": pod["metadata"]["uid"]}})
        elif not state.is_terminating:
            state.is_terminating = True
            state.process.terminate()

    def report(self, pod, state):
        probe = state.remaining[0].get("readinessProbe")
        ready = False
        if probe and state.is_running():
            passed = self.passes(pod, state.remaining[0], probe["httpGet"])
            state.failed_probes = 0 if passed else state.failed_probes + 1
            ready = passed or (is_ready(pod) and state.failed_probes < probe["failureThreshold"])
        phase = "Running" if state.is_running() and pod["status"]["phase"] == "Pending" else pod["status"]["phase"]
        if ready != is_ready(pod) or phase != pod["status"]["phase"]:
            self.api.call("PATCH", path_of("pods", pod) + "/status", {
                "metadata": {"uid": pod["metadata"]["uid"]},
                "status": {"phase": phase, "conditions": ready_condition(ready)}})

    def passes(self, pod, container, request):
        port = next(port["containerPort"] for port in container["ports"] if port["name"] == request["port"])
        address = self.runtime.address_of(pod)
        if request["scheme"] == "HTTPS":
            connection = http.client.HTTPSConnection(address, port, timeout=PROBE_TIMEOUT_SECONDS, context=UNVERIFIED)
        else:
            connection = http.client.HTTPConnection(address, port, timeout=PROBE_TIMEOUT_SECONDS)
        try:
            connection.request("GET", request["path"])
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()
