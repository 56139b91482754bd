#!/usr/bin/env python3
"""Brings workloads on a real control plane into broken and into harmless states, and takes a snapshot of them.

The scheduler, the controllers and admission are real. No container runs, so the statuses of containers are written as
the kubelet writes them. It takes 12 minutes, because a pod may take 10 to start.
"""

import argparse
import gzip
import json
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from case import Object
from control_plane import ControlPlane
from kubelet import Kubelets, app, is_deleted, path_of, timestamp

RECORDING = Path(__file__).resolve().parent / "states"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
LONGER_THAN_A_START_S = 630
# The waiting reason and message that the kubelet gives for each image.
WAITING = {
    "missing-image": ("ImagePullBackOff", 'Back-off pulling image "example.com/missing-image:1"'),
    "missing-secret": ("CreateContainerConfigError", 'secret "hunter2" not found'),
    "missing-binary": ("RunContainerError", 'exec: "hunter2": executable file not found in $PATH'),
    "crashing": ("CrashLoopBackOff", "back-off 5m0s restarting failed container"),
    "stuck-volume": ("ContainerCreating", ""),
}
# Kubernetes' reason for each broken workload.
BROKEN = {
    **{name: reason for name, (reason, _) in WAITING.items()},
    "never-ready": "ContainersNotReady",
    "closed-gate": "ReadinessGatesNotReady",
    "stuck-init": "PodInitializing",
    "too-large": "Unschedulable",
    "no-such-node": "Unschedulable",
    "unbound-claim": "Unschedulable",
    "scheduling-gate": "SchedulingGated",
    "dead-node": "NodeNotReady",
    "no-account": "FailedCreate",
    "over-quota": "FailedCreate",
    "privileged": "FailedCreate",
    "set-without-account": "NoPods",
    "stuck-rollout": "ImagePullBackOff",
    "failed-job": "BackoffLimitExceeded",
}
HARMLESS = ["rolling", "recreating", "set-rolling", "scaling-up", "new", "waiting-for-node", "stopped", "finished-job"]


class AdmittingPlane(ControlPlane):
    """A control plane that checks service accounts."""

    def spawn(self, name: str, *flags: str) -> None:
        super().spawn(name, *(flag.replace("=ServiceAccount,", "=") for flag in flags))


class ReportingKubelets(Kubelets):
    """Reports the status of containers, which follows from the image of each pod."""

    def sync_pod(self, pod: Object) -> None:
        if is_deleted(pod):
            return super().sync_pod(pod)
        if "containerStatuses" not in pod["status"]:
            self.plane.call("PATCH", path_of(pod) + "/status", {"status": first_status(pod)})
        return None


def first_status(pod: Object) -> Object:
    image, now = pod["spec"]["containers"][0]["image"], timestamp()
    behavior = image.removeprefix("example.com/").split(":")[0]
    phase, ready, state = "Running", behavior not in ("never-ready", "slow"), {"running": {"startedAt": now}}
    container: Object = {"name": "app", "image": image, "imageID": "", "restartCount": 0}
    status: Object = {"startTime": now}
    if behavior in WAITING:
        reason, message = WAITING[behavior]
        phase, ready, state = "Pending", False, {"waiting": {"reason": reason, "message": message}}
    if behavior == "crashing":
        last_run = {"exitCode": 1, "reason": "Error", "startedAt": timestamp(2), "finishedAt": now}
        phase, container = "Running", {**container, "restartCount": 7, "lastState": {"terminated": last_run}}
    if "initContainers" in pod["spec"]:
        status["initContainerStatuses"] = [{**container, "name": "init", "ready": False, "state": state}]
        phase, ready, state = "Pending", False, {"waiting": {"reason": "PodInitializing"}}
    if pod["spec"]["restartPolicy"] == "Never":
        phase, ready = "Failed" if app(pod) == "failed-job" else "Succeeded", False
    reason = "ContainersNotReady" if not ready else "ReadinessGatesNotReady" if "readinessGates" in pod["spec"] else ""
    conditions = [{"type": "Ready", "status": str(not reason), "reason": reason, "lastTransitionTime": now}]
    containers = [{**container, "ready": ready, "state": state}]
    return {**status, "phase": phase, "conditions": conditions, "containerStatuses": containers}


def workload(
    name: str, kind: str = "Deployment", replicas: int = 2, namespace: str = "default", **pod: object
) -> Object:
    container = {"name": "app", "image": f"example.com/{name}:1", "resources": {"requests": {"cpu": "10m"}}}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container], **pod}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    if kind == "Job":
        spec = {"backoffLimit": 0, "template": template}
    metadata = {"name": name, "namespace": namespace}
    return {"apiVersion": "batch/v1" if kind == "Job" else "apps/v1", "kind": kind, "metadata": metadata, "spec": spec}


def add_nodes(plane: ControlPlane, kubelets: Kubelets) -> None:
    for name, zone in [("a", "a"), ("b", "b"), ("c", "c"), ("dead", "a")]:
        labels = {
            "kubernetes.io/hostname": name,
            "eks.amazonaws.com/nodegroup": "general",
            "node.kubernetes.io/instance-type": "m5.xlarge",
            "topology.kubernetes.io/zone": f"eu-west-1{zone}",
        }
        size = {"cpu": "3920m", "memory": "14Gi", "pods": "58"}
        spec = {"taints": [{"key": "doomed", "effect": "NoSchedule"}]} if name == "dead" else {}
        status = {"allocatable": size, "capacity": size, "nodeInfo": {"kubeletVersion": plane.version}}
        metadata = {"name": name, "labels": labels}
        plane.create({"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": spec, "status": status})
        kubelets.join(name)


def add_workloads(plane: ControlPlane) -> None:
    for name, labels in [("tight", {}), ("locked", {"pod-security.kubernetes.io/enforce": "baseline"})]:
        plane.require("POST", "/api/v1/namespaces", {"metadata": {"name": name, "labels": labels}})
    quota = {"metadata": {"name": "pods", "namespace": "tight"}, "spec": {"hard": {"pods": "0"}}}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    plane.create({"apiVersion": "v1", "kind": "ResourceQuota", **quota})
    plane.create({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": claim})
    time.sleep(5)
    large = [{"name": "app", "image": "example.com/large:1", "resources": {"requests": {"cpu": "64"}}}]
    recreating = workload("recreating", terminationGracePeriodSeconds=120)
    recreating["spec"]["strategy"] = {"type": "Recreate"}
    plain = [*WAITING, "never-ready", "stuck-rollout", "rolling", "scaling-up", "stopped"]
    for item in [
        *map(workload, plain),
        recreating,
        workload("closed-gate", readinessGates=[{"conditionType": "example.com/registered"}]),
        workload("stuck-init", initContainers=[{"name": "init", "image": "example.com/init:1"}]),
        workload("too-large", containers=large),
        workload("no-such-node", nodeSelector={"pool": "gone"}),
        workload(
            "unbound-claim", replicas=1, volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
        ),
        workload("scheduling-gate", schedulingGates=[{"name": "example.com/approval"}]),
        workload("dead-node", "StatefulSet", 1, nodeName="dead", tolerations=[{"operator": "Exists"}]),
        workload("no-account", serviceAccountName="gone"),
        workload("over-quota", namespace="tight"),
        workload("privileged", namespace="locked", hostPID=True),
        workload("set-without-account", "StatefulSet", serviceAccountName="gone"),
        workload("set-rolling", "StatefulSet", 1, terminationGracePeriodSeconds=120),
        workload("failed-job", "Job", restartPolicy="Never"),
        workload("finished-job", "Job", restartPolicy="Never"),
    ]:
        plane.create(item)


def set_image(plane: ControlPlane, path: str, image: str) -> None:
    containers = [{"name": "app", "image": f"example.com/{image}:2"}]
    plane.require("PATCH", path, {"spec": {"template": {"spec": {"containers": containers}}}})


def begin_harmless_changes(plane: ControlPlane) -> None:
    set_image(plane, f"{DEPLOYMENTS}/rolling", "slow")
    set_image(plane, f"{DEPLOYMENTS}/recreating", "slow")
    set_image(plane, "/apis/apps/v1/namespaces/default/statefulsets/set-rolling", "slow")
    plane.require("PATCH", f"{DEPLOYMENTS}/stopped", {"spec": {"replicas": 0}})
    plane.require("PATCH", f"{DEPLOYMENTS}/scaling-up", {"spec": {"replicas": 4}})
    plane.create(workload("new", containers=[{"name": "app", "image": "example.com/stuck-volume:1"}]))
    plane.create(workload("waiting-for-node", nodeSelector={"pool": "launching"}))


def take_snapshot(program: Path, plane: ControlPlane) -> None:
    """Runs `ekssim snapshot` with only this control plane's kubectl on the path, and keeps its files compressed."""
    out, environment = plane.work / "snapshot", {"PATH": str(plane.programs), "HOME": str(plane.work)}
    arguments = ["snapshot", "-o", str(out), "--kubeconfig", str(plane.kubeconfig), "--measure-seconds", "0"]
    subprocess.run([program, *arguments], env=environment, check=True)
    shutil.rmtree(RECORDING, ignore_errors=True)
    RECORDING.mkdir()
    for path in out.glob("*.json"):
        (RECORDING / f"{path.name}.gz").write_bytes(gzip.compress(path.read_bytes(), mtime=0))
    expected = {"version": plane.version, "broken": BROKEN, "harmless": HARMLESS}
    RECORDING.with_suffix(".json").write_text(json.dumps(expected, indent=2) + "\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="ekssim")
    parser.add_argument("kubernetes", type=Path, help="a directory with the programs of the control plane")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        plane = AdmittingPlane(Path(os.path.abspath(arguments.kubernetes)), Path(directory))
        try:
            plane.start()
            kubelets = ReportingKubelets(plane)
            add_nodes(plane, kubelets)
            add_workloads(plane)
            time.sleep(20)
            kubelets.alive.remove("dead")
            set_image(plane, f"{DEPLOYMENTS}/stuck-rollout", "missing-image")
            time.sleep(LONGER_THAN_A_START_S)
            begin_harmless_changes(plane)
            time.sleep(10)
            # The kubelets' last heartbeats date the snapshot.
            for name in list(kubelets.alive):
                kubelets.join(name)
            take_snapshot(arguments.program.resolve(), plane)
        finally:
            plane.stop()


if __name__ == "__main__":
    main()
