"""Tests how ekssim renders a repository with the real Helm and kubectl, and its guards against a stranger's repository.

Usage: real_tools.py EKSSIM DIR [TEST...], where DIR holds kubectl and Helm 4. The only address in any input is that of a
server on loopback, which each test starts. Where a tool can show it, a test also checks that its input works without
the guard.
"""

import base64
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from collections.abc import Callable, Sequence
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

# The text of each file, or the target of a link.
Files = dict[str, str | Path]

MISSED = 99
USAGE_ERROR = 2
TIME_LIMIT_S = 30
QUICK = ("--replications", "1", "--no-fixes")
SECRET = "kq7-Zebra-Lantern-91x"
CLUSTER = """apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1}
vpc: {nat: {gateway: HighlyAvailable}, clusterEndpoints: {publicAccess: true, privateAccess: false}}
managedNodeGroups: [{name: general, instanceType: m6i.xlarge, desiredCapacity: 3, maxSize: 6, privateNetworking: true}]
"""
# A public service, which survives every incident with three replicas.
APPLICATION = """apiVersion: apps/v1
kind: Deployment
metadata:
  name: NAME
spec:
  replicas: REPLICAS
  selector:
    matchLabels:
      app: NAME
  template:
    metadata:
      labels:
        app: NAME
    spec:
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              app: NAME
      containers:
        - name: app
          image: 111122223333.dkr.ecr.eu-west-1.amazonaws.com/app:1
          ports: [{containerPort: 80}]
          readinessProbe: {httpGet: {path: /, port: 80}}
          lifecycle: {preStop: {sleep: {seconds: 25}}}
          resources:
            requests:
              memory: 64Mi
              cpu: CPU
---
apiVersion: v1
kind: Service
metadata:
  name: NAME
spec:
  type: LoadBalancer
  ports: [{port: 80}]
  selector:
    app: NAME
"""


class Failure(Exception):
    pass


def expect(condition: bool, message: object) -> None:
    if not condition:
        raise Failure(str(message))


def application(name: str, replicas: str = "3", cpu: str = "100m") -> str:
    return APPLICATION.replace("NAME", name).replace("REPLICAS", replicas).replace("CPU", cpu)


def document(**fields: Any) -> str:
    return "".join(f"{key}: {json.dumps(value)}\n" for key, value in fields.items())


def resource(api_version: str, kind: str, name: str, namespace: str = "", **fields: Any) -> str:
    metadata = {"name": name, "namespace": namespace} if namespace else {"name": name}
    return document(apiVersion=api_version, kind=kind, metadata=metadata, **fields)


def chart(directory: str = "charts/api", **fields: Any) -> Files:
    """Returns a chart with one service, which has the name of the directory."""
    name = directory.rpartition("/")[2]
    template = application(name, "{{ .Values.replicaCount }}", "{{ .Values.cpu }}")
    return {
        f"{directory}/Chart.yaml": document(apiVersion="v2", name=name, version="1.0.0", **fields),
        f"{directory}/values.yaml": document(replicaCount=3, cpu="100m"),
        f"{directory}/templates/all.yaml": template,
    }


def kustomization(directory: str = "apps/cart", **fields: Any) -> Files:
    """Returns a kustomization with the service `cart`."""
    fields["resources"] = ["cart.yaml", *fields.get("resources", [])]
    return {f"{directory}/kustomization.yaml": document(**fields), f"{directory}/cart.yaml": application("cart")}


def argo_source(path: str, **fields: Any) -> dict[str, Any]:
    return {"repoURL": "https://git.invalid/shop.git", "path": path, **fields}


def argo_application(path: str, name: str = "api", namespace: str = "shop", **source: Any) -> Files:
    spec = {"source": argo_source(path, **source), "destination": {"namespace": namespace}}
    return {f"argocd/{name}.yaml": resource("argoproj.io/v1alpha1", "Application", name, "argocd", spec=spec)}


FLUX_SOURCE = {"kind": "GitRepository", "name": "flux-system", "namespace": "flux-system"}


def flux_kustomization(path: str, **fields: Any) -> Files:
    spec = {"path": path, "sourceRef": FLUX_SOURCE, **fields}
    return {"flux/cart.yaml": resource("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "cart", "flux", spec=spec)}


def helm_release(path: str, values_files: list[str] | None = None, **fields: Any) -> Files:
    spec = {"chart": {"spec": {"chart": path, "sourceRef": FLUX_SOURCE, "valuesFiles": values_files or []}}, **fields}
    return {"flux/api.yaml": resource("helm.toolkit.fluxcd.io/v2", "HelmRelease", "api", "shop", spec=spec)}


def replicas_patch(name: str, replicas: int) -> str:
    return resource("apps/v1", "Deployment", name, spec={"replicas": replicas})


def contents(directory: Path) -> dict[Path, tuple[int, bytes]]:
    """Returns the time of the last change and the bytes of everything in a directory."""
    paths = [directory, *directory.rglob("*")]
    return {it: (it.lstat().st_mtime_ns, it.read_bytes() if it.is_file() else b"") for it in paths}


class Folder:
    """A working directory with the repository `repo`, a web server, and the only environment that programs get."""

    def __init__(self, work: Path, program: Path, tools: Path) -> None:
        self.work, self.program, self.tools, self.repository = work, program, tools, work / "repo"
        for name in ("bin", "home", "tmp", "served"):
            (work / name).mkdir(parents=True)
        path = f"{work}/bin:{tools}:/usr/bin:/bin"
        self.environment = {"PATH": path, "HOME": str(work / "home"), "TMPDIR": str(work / "tmp")}
        self.requests: list[str] = []
        self.failures: list[str] = []
        requests = self.requests

        class Handler(SimpleHTTPRequestHandler):
            def log_message(self, format: str, *arguments: Any) -> None:
                requests.append(format % arguments)

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=str(work / "served")))
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def call(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            words, cwd=self.work, env=self.environment, capture_output=True, text=True, timeout=120, check=False
        )

    def run(self, *words: str) -> str:
        done = self.call(*words)
        expect(done.returncode in (0, MISSED), f"{words} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout

    def result(self, *arguments: str) -> Any:
        return json.loads(self.run(str(self.program), *arguments, "--format", "json"))

    def write(self, files: Files, directory: str = ".") -> None:
        for name, content in files.items():
            path = self.work / directory / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if isinstance(content, Path):
                path.symlink_to(content)
            else:
                path.write_text(content)
                path.chmod(0o755 if content.startswith("#!") else 0o644)

    def check_out(self, files: Files) -> None:
        """Replaces the repository by one with a cluster, the plain service `web`, and `files`."""
        shutil.rmtree(self.repository, ignore_errors=True)
        (self.repository / ".git").mkdir(parents=True)
        self.write({"cluster.yaml": CLUSTER, "plain/web.yaml": application("web"), **files}, "repo")

    def guarded(self, *arguments: str) -> Any:
        """Returns the result of a command that must make no request, run no script and leave no file behind."""
        before = contents(self.repository)
        self.requests.clear()
        result = self.result(*arguments)
        expect(not self.requests, f"the server got {self.requests}")
        expect(not (self.work / "ran").exists(), "a script has run")
        expect(contents(self.repository) == before, "the repository has changed")
        expect(not any((self.work / "tmp").iterdir()), "temporary files remain")
        return result

    def script(self) -> str:
        """Returns a script that `guarded` notices, and that passes its input on."""
        return f"#!/bin/sh\ntouch '{self.work}/ran'\ncat\n"

    def for_each(self, repositories: dict[str, Files], check: Callable[[str], object]) -> None:
        """Checks each repository, also after one has failed."""
        for name, files in repositories.items():
            (self.work / "ran").unlink(missing_ok=True)
            self.check_out(files)
            try:
                check(name)
            except Failure as failure:
                self.failures.append(f"{name}: {failure}")


def deployments(checked: Any) -> set[str]:
    subjects = (it["subject"] for it in checked["account"] if it["fate"] == "simulated")
    return {re.split("[ /]", it)[-1] for it in subjects if it.startswith("Deployment ")}


def gaps(checked: Any) -> str:
    return "\n".join(f"{it['object']}: {it['text']}" for it in checked["diagnostics"] if it["effect"] == "unjudged")


def expect_judged(folder: Folder, names: set[str], *options: str) -> None:
    checked = folder.guarded("check", "repo", *options)
    expect(not gaps(checked), gaps(checked))
    expect(deployments(checked) == {"web", *names}, f"the model has {deployments(checked)}")


def expect_gap(folder: Folder, reason: str = "", *options: str) -> Any:
    """Something must be unjudged for `reason`, and the rest must be in the model."""
    checked = folder.guarded("check", "repo", *options)
    expect(bool(gaps(checked)), f"nothing is unjudged, and the model has {deployments(checked)}")
    expect(reason in gaps(checked), f"'{reason}' is not in: {gaps(checked)}")
    expect("web" in deployments(checked), "the plain manifests are not judged")
    return checked


def expect_verdict(folder: Folder, verdict: str, *options: str) -> None:
    result = folder.guarded("audit", "repo", *QUICK, *options)
    expect(result["verdict"] == verdict, f"not {verdict}: {result['answer']}")


def differences(left: Any, right: Any, path: str) -> list[str]:
    """The paths at which two models differ, apart from where their values were written."""
    if isinstance(left, dict) and isinstance(right, dict):
        keys = sorted({*left, *right} - {"notes", "note_kinds", "settings", "source", "origin"})
        return [found for key in keys for found in differences(left.get(key), right.get(key), f"{path}.{key}")]
    if isinstance(left, list) and isinstance(right, list) and len(left) == len(right):
        return [found for at, item in enumerate(left) for found in differences(item, right[at], f"{path}.{at}")]
    return [] if left == right else [f"{path}: {left} and {right}"]


def result_of(folder: Folder, *inputs: str) -> dict[str, Any]:
    run = ["run", "steady-state", "--set", "duration=2m", "--replications", "1", "--sensitivity", "off"]
    record, audit = folder.guarded(*run, *inputs), folder.guarded("audit", *QUICK, *inputs)
    record["plan"]["deployments"].sort(key=lambda it: it["name"])
    weaknesses = sorted(it["name"] for it in audit["audit"]["weaknesses"])
    return {"plan": record["plan"], "objects": record["objects"], "verdict": audit["verdict"], "weaknesses": weaknesses}


def expect_same_result(folder: Folder, commands: list[str], *options: str, namespace: str = "default") -> None:
    """The repository must give the result of its plain files with what `commands` print. That has a single replica."""
    found = result_of(folder, "-f", "repo", "-R", *options)
    folder.write({"by-hand.yaml": "---\n".join(folder.run("sh", "-ec", command) for command in commands)})
    folder.write({"web.yaml": re.sub(r"(?m)^  name: web$", r"\g<0>\n  namespace: default", application("web"))})
    expected = result_of(folder, "-f", "repo/cluster.yaml", "-f", "web.yaml", "-f", "by-hand.yaml", "-n", namespace)
    expect(expected["verdict"] == "missed", f"by hand, the verdict is {expected['verdict']}")
    problems = differences(found, expected, "")
    expect(not problems, "\n".join(problems))


def chart_gives_the_result_of_helm_template(folder: Folder) -> None:
    dependency = {"name": "queue", "version": "1.0.0", "repository": "file://../../library/queue"}
    values: Files = {
        "charts/api/values-common.yaml": document(cpu="300m", replicaCount=5),
        "charts/api/values-production.yaml": document(replicaCount=1, queue={"replicaCount": 4}),
        "charts/api/values-staging.yaml": document(replicaCount=2, cpu="50m"),
    }
    folder.check_out(chart(dependencies=[dependency]) | chart("library/queue") | values)
    command = """cp -r repo copy; cd copy/charts/api; helm dependency update >&2
        helm template api . -f values-common.yaml -f values-production.yaml"""
    expect_same_result(folder, [command], "--env", "production")


def overlay_gives_the_result_of_kubectl_kustomize(folder: Folder) -> None:
    containers = [{"name": "app", "envFrom": [{"configMapRef": {"name": "settings"}}, {"secretRef": {"name": "keys"}}]}]
    cpu = {"op": "replace", "path": "/spec/template/spec/containers/0/resources/requests/cpu", "value": "350m"}
    overlay = document(
        namespace="shop",
        namePrefix="eu-",
        resources=["../../base"],
        components=["../../components/worker"],
        images=[{"name": "111122223333.dkr.ecr.eu-west-1.amazonaws.com/app", "newTag": "2"}],
        patches=[{"path": "settings.yaml"}, {"target": {"kind": "Deployment"}, "patch": json.dumps([cpu])}],
        configMapGenerator=[{"name": "settings", "envs": ["settings.env"], "files": ["motd=banner.txt"]}],
        secretGenerator=[{"name": "keys", "literals": ["KEY=1"]}],
        transformers=["replicas.yaml"],
    )
    replica, fields = {"name": "cart", "count": 1}, [{"path": "spec/replicas", "kind": "Deployment"}]
    production: Files = {
        "kustomization.yaml": overlay,
        "settings.yaml": resource(
            "apps/v1", "Deployment", "cart", spec={"template": {"spec": {"containers": containers}}}
        ),
        "settings.env": "WORKER_URL=http://eu-worker.shop.svc:80\n",
        "banner.txt": "Welcome\n",
        "replicas.yaml": resource("builtin", "ReplicaCountTransformer", "replicas", replica=replica, fieldSpecs=fields),
    }
    component = document(apiVersion="kustomize.config.k8s.io/v1alpha1", kind="Component", resources=["worker.yaml"])
    others: Files = {
        "components/worker/kustomization.yaml": component,
        "components/worker/worker.yaml": application("worker", "4"),
        "overlays/staging/kustomization.yaml": document(namespace="shop", resources=["../../base"]),
    }
    folder.check_out(kustomization("base") | others)
    folder.write(production, "repo/overlays/production")
    expect_same_result(folder, ["kubectl kustomize repo/overlays/production"], "--env", "production")


def chart_named_by_its_release() -> Files:
    template = application(
        "{{ .Release.Name }}-{{ .Release.Namespace }}", "{{ .Values.replicaCount }}", "{{ .Values.cpu }}"
    )
    return chart() | {"charts/api/templates/all.yaml": template}


def argo_cd_application_gives_the_result_of_its_source(folder: Folder) -> None:
    helm = {
        "releaseName": "orders",
        "valueFiles": ["large.yaml"],
        "valuesObject": {"replicaCount": 2},
        "parameters": [{"name": "replicaCount", "value": "1"}],
    }
    files = chart_named_by_its_release() | {"charts/api/large.yaml": document(replicaCount=6, cpu="400m")}
    files |= argo_application("charts/api", helm=helm) | kustomization()
    settings = {"namePrefix": "eu-", "replicas": [{"name": "cart", "count": 4}]}
    folder.check_out(files | argo_application("apps/cart", "cart", kustomize=settings))
    folder.write({"outer/kustomization.yaml": document(resources=["../repo/apps/cart"], **settings)})
    template = "helm template orders repo/charts/api -n shop -f repo/charts/api/large.yaml --set replicaCount=1"
    expect_same_result(folder, [template, "kubectl kustomize outer"], namespace="shop")


def argo_cd_application_set_gives_the_result_of_its_applications(folder: Folder) -> None:
    def application_set(name: str, generator: Any, release: str, source: Any) -> str:
        spec = {"source": source, "destination": {"namespace": "shop"}}
        settings = {"generators": [generator], "template": {"metadata": {"name": release}, "spec": spec}}
        return resource("argoproj.io/v1alpha1", "ApplicationSet", name, "argocd", spec=settings)

    tenants = {"list": {"elements": [{"name": "orders", "count": "1"}, {"name": "search", "count": "4"}]}}
    source = argo_source("charts/api", helm={"parameters": [{"name": "replicaCount", "value": "{{count}}"}]})
    directories = {"git": {"repoURL": source["repoURL"], "directories": [{"path": "apps/*"}]}}
    sets: Files = {
        "argocd/tenants.yaml": application_set("tenants", tenants, "{{name}}", source),
        "argocd/apps.yaml": application_set("apps", directories, "{{path.basename}}", argo_source("{{path}}")),
    }
    folder.check_out(chart_named_by_its_release() | kustomization() | sets)
    template = "helm template {} repo/charts/api -n shop --set replicaCount={}"
    commands = [template.format("orders", 1), template.format("search", 4), "kubectl kustomize repo/apps/cart"]
    expect_same_result(folder, commands, namespace="shop")


def flux_objects_give_the_result_of_their_sources(folder: Folder) -> None:
    patches = [{"patch": replicas_patch("cart", 4)}]
    variables = {"substitute": {"cpu": "250m"}}
    files = kustomization() | {"apps/cart/cart.yaml": application("cart", cpu="${cpu}")}
    files |= flux_kustomization("./apps/cart", targetNamespace="shop", patches=patches, postBuild=variables)
    files |= chart_named_by_its_release() | {"charts/api/large.yaml": document(replicaCount=6, cpu="400m")}
    values_files = ["charts/api/values.yaml", "charts/api/large.yaml"]
    folder.check_out(
        files | helm_release("./charts/api", values_files, releaseName="orders", values={"replicaCount": 1})
    )
    outer = document(resources=["../repo/apps/cart"], namespace="shop", patches=patches)
    folder.write({"outer/kustomization.yaml": outer})
    template = "helm template orders repo/charts/api -n shop -f repo/charts/api/large.yaml --set replicaCount=1"
    expect_same_result(folder, [template, "kubectl kustomize outer | sed 's/${cpu}/250m/'"], namespace="shop")


def no_name_reaches_a_shell(folder: Folder) -> None:
    folder.write({"bin/mark": folder.script()})
    for name in ("$(mark)", "`mark`", "a;mark;b", 'it\'s a "name" *', "--help"):
        odd_chart = {path.replace("charts/api", f"{name}/api"): text for path, text in chart().items()}
        values = chart() | {f"charts/api/{name}.yaml": "cpu: 200m\n"}
        helm = {"valueFiles": [f"{name}.yaml"], "parameters": [{"name": "note", "value": name}]}
        repositories = {
            f"a directory {name}": odd_chart | kustomization(f"apps/{name}"),
            f"values {name}": values | argo_application("charts/api", helm=helm) | kustomization(),
            f"a release {name}": chart() | argo_application("charts/api", helm={"releaseName": name}) | kustomization(),
        }
        folder.for_each(repositories, lambda _: expect_judged(folder, {"api", "cart"}))


def printed_command_quotes_its_paths(folder: Folder) -> None:
    folder.write({"bin/mark": folder.script()})
    folder.check_out(kustomization("apps/it's $(mark)"))
    [command] = re.findall(r"output of (kubectl .*?) with -f", gaps(expect_gap(folder, "", "--no-render")))
    expect("name: cart" in folder.run("sh", "-c", f"exec </dev/null; {command}"), command)
    expect(not (folder.work / "ran").exists(), command)


def no_program_of_the_repository_is_run(folder: Folder) -> None:
    folder.check_out(chart() | kustomization() | {"helm": folder.script(), "charts/api/helm": folder.script()})
    folder.write({"kubectl": folder.script()}, "repo")
    folder.environment["PATH"] = f".:repo:chart::{folder.environment['PATH']}"
    expect_judged(folder, {"api", "cart"})


def no_plugin_or_post_renderer_is_run(folder: Folder) -> None:
    def function(api_version: str, kind: str) -> str:
        annotations = {"config.kubernetes.io/function": f"exec: {{path: {folder.work}/bin/mark}}"}
        return document(apiVersion=api_version, kind=kind, metadata={"name": "mark", "annotations": annotations})

    installed: Files = {
        "bin/mark": folder.script(),
        "home/.config/kustomize/plugin/shop/v1/mark/Mark": folder.script(),
        "plugin/plugin.yaml": document(
            apiVersion="v1",
            name="mark",
            version="1.0.0",
            type="postrenderer/v1",
            runtime="subprocess",
            runtimeConfig={"platformCommand": [{"command": f"{folder.work}/bin/mark"}]},
        ),
    }
    folder.write(installed)
    folder.run("helm", "plugin", "install", "plugin")
    own, legacy = function("shop/v1", "Mark"), resource("shop/v1", "Mark", "mark")
    refused = {
        "a transformer": kustomization(transformers=["mark.yaml"]) | {"apps/cart/mark.yaml": own},
        "a generator": kustomization(generators=["mark.yaml"]) | {"apps/cart/mark.yaml": own},
        "an inline validator": kustomization(validators=[own]),
        "an installed plugin": kustomization(transformers=[legacy]),
        "a plugin of Argo CD": chart() | argo_application("charts/api", plugin={"name": "mark"}),
        "a post-renderer of Flux": chart() | helm_release("./charts/api", postRenderers=[{"kustomize": {}}]),
    }
    folder.for_each(refused, lambda _: expect_gap(folder))
    option = "--post-renderer=mark"
    disguised = {
        "a built-in transformer": kustomization(transformers=[function("builtin", "LabelTransformer")]),
        "a release": chart() | argo_application("charts/api", helm={"releaseName": option}),
        "a namespace": chart() | argo_application("charts/api", helm={"namespace": option}),
        "a parameter": chart() | argo_application("charts/api", helm={"parameters": [{"name": option, "value": ""}]}),
    }
    folder.for_each(disguised, lambda _: folder.guarded("check", "repo"))
    folder.check_out(chart() | refused["an installed plugin"])
    for command in (
        f"helm template repo/charts/api {option}",
        "kubectl kustomize repo/apps/cart --enable-alpha-plugins",
    ):
        (folder.work / "ran").unlink(missing_ok=True)
        folder.run(*command.split())
        expect((folder.work / "ran").exists(), f"{command} runs no script")


def expect_request(folder: Folder, command: str) -> None:
    folder.requests.clear()
    folder.call(*command.split())
    expect(bool(folder.requests), f"{command} makes no request")


def kustomization_downloads_nothing(folder: Folder) -> None:
    url = f"{folder.url}/remote.yaml"
    plugin = resource("builtin", "PatchTransformer", "patch", path=url)
    repositories = {
        "a resource": kustomization(resources=[url]),
        "a base in Git": kustomization(bases=[f"{folder.url}/team/shop.git//base?ref=main"]),
        "a component": kustomization(components=[f"{folder.url}/team/shop.git//component"]),
        "a patch": kustomization(patches=[{"path": url}]),
        "a strategic merge patch": kustomization(patchesStrategicMerge=[url]),
        "a JSON patch": kustomization(
            patchesJson6902=[{"path": url, "target": {"kind": "Deployment", "name": "cart"}}]
        ),
        "a generator's file": kustomization(configMapGenerator=[{"name": "settings", "files": [f"key={url}"]}]),
        "a generator's variables": kustomization(configMapGenerator=[{"name": "settings", "envs": [url]}]),
        "a replacement": kustomization(replacements=[{"path": url}]),
        "a schema": kustomization(openapi={"path": url}),
        "a transformer": kustomization(transformers=[url]),
        "a transformer's patch": kustomization(transformers=[plugin]),
        "a key in capitals": kustomization(Components=[f"{folder.url}/team/shop.git//component"]),
    }

    def check(_: str) -> None:
        expect_gap(folder)
        expect_request(folder, "kubectl kustomize repo/apps/cart")

    folder.for_each(repositories, check)
    others = {
        "helmCharts": kustomization(helmCharts=[{"name": "queue", "repo": folder.url, "version": "1.0.0"}]),
        "a component of Flux": kustomization() | flux_kustomization("./apps/cart", components=[url]),
        "a patch of Argo CD": kustomization() | argo_application("apps/cart", kustomize={"patches": [{"path": url}]}),
    }
    folder.for_each(others, lambda _: expect_gap(folder))
    secret = kustomization(secretGenerator=[{"name": "keys", "files": [f"key={url}"]}])
    folder.for_each({"a Secret's file": secret}, lambda _: folder.guarded("check", "repo"))


def chart_downloads_nothing(folder: Folder) -> None:
    schema = json.dumps({"$ref": f"{folder.url}/schema.json"})
    dependency = [{"name": "queue", "version": "1.0.0"}]
    folder.write(chart("queue") | {"queue/values.schema.json": schema})

    def check(name: str) -> None:
        if name.endswith("an archive"):
            folder.run("helm", "package", "queue", "--destination", "repo/charts/api/charts")
        expect_judged(folder, {"api"} if name == "a schema" else {"api", "queue"})
        expect_request(folder, "helm template repo/charts/api")

    subchart = chart("charts/api/charts/queue") | {"charts/api/charts/queue/values.schema.json": schema}
    repositories = {
        "a schema": chart() | {"charts/api/values.schema.json": schema},
        "a schema in a subchart": chart(dependencies=dependency) | subchart,
        "a schema in an archive": chart(dependencies=dependency),
    }
    folder.for_each(repositories, check)
    remote_values = argo_application("charts/api", helm={"valueFiles": [f"{folder.url}/values.yaml"]})
    folder.for_each({"values of Argo CD": chart() | remote_values}, lambda _: expect_gap(folder))


def remote_dependency_is_judged_after_the_printed_command(folder: Folder) -> None:
    folder.write(chart("queue"))
    folder.run("helm", "package", "queue", "--destination", "served")
    folder.run("helm", "repo", "index", "served", "--url", folder.url)
    folder.check_out(chart(dependencies=[{"name": "queue", "version": "1.0.0", "repository": folder.url}]))
    checked = expect_gap(folder, "helm dependency update")
    expect(deployments(checked) == {"web", "api"}, deployments(checked))
    [command] = re.findall(r"helm dependency update \S+", gaps(checked))
    expect_request(folder, command)
    expect_judged(folder, {"api", "queue"})


def no_cluster_is_contacted(folder: Folder) -> None:
    settings = {
        "clusters": [{"name": "it", "cluster": {"server": folder.url}}],
        "contexts": [{"name": "it", "context": {"cluster": "it", "namespace": "mine"}}],
        "current-context": "it",
    }
    kubeconfig = document(apiVersion="v1", kind="Config", **settings)
    folder.write({"kubeconfig": kubeconfig, "home/.kube/config": kubeconfig})
    folder.environment |= {"KUBECONFIG": str(folder.work / "kubeconfig"), "HELM_KUBEAPISERVER": folder.url}
    # The name shows whether Helm has read the kubeconfig.
    lookup = '{{ $_ := lookup "v1" "Secret" "shop" "keys" }}\n' + application("api-{{ .Release.Namespace }}")
    folder.check_out(chart() | {"charts/api/templates/all.yaml": lookup} | kustomization())
    expect_judged(folder, {"api-default", "cart"})
    expect_request(folder, "helm template repo/charts/api --dry-run=server")


def no_file_outside_the_repository_is_rendered(folder: Folder) -> None:
    outside, up = folder.work / "outside", "../../../outside"
    own: Files = {"all.yaml": application("outsider"), "values.yaml": "cpu: 777m\n", "cpu": "777m"}
    own |= {"patch.yaml": replicas_patch("cart", 777), "settings.env": "CPU=777m\n"}
    folder.write(own | chart("outsider") | kustomization("base", namePrefix="outsider-"), "outside")
    reader: Files = {"charts/api/templates/all.yaml": application("api", cpu='{{ .Files.Get "cpu" }}')}

    def with_dependency(path: object) -> Files:
        return chart(dependencies=[{"name": "outsider", "version": "1.0.0", "repository": f"file://{path}"}])

    def with_values(path: str) -> Files:
        return chart() | argo_application("charts/api", helm={"valueFiles": [path]})

    repositories: dict[str, Files] = {
        "a relative resource": kustomization(resources=[f"{up}/all.yaml"]),
        "an absolute resource": kustomization(resources=[f"{outside}/all.yaml"]),
        "a base": kustomization(resources=[f"{up}/base"]),
        "a patch": kustomization(patches=[{"path": f"{up}/patch.yaml"}]),
        "a generator's file": kustomization(configMapGenerator=[{"name": "it", "envs": [f"{outside}/settings.env"]}]),
        "a linked resource": kustomization(resources=["link.yaml"]) | {"apps/cart/link.yaml": outside / "all.yaml"},
        "a linked base": kustomization(resources=["link"]) | {"apps/cart/link": outside / "base"},
        "a linked template": chart() | {"charts/api/templates/link.yaml": outside / "all.yaml"},
        "linked values": chart() | {"charts/api/values.yaml": outside / "values.yaml"},
        "linked values of an environment": chart() | {"charts/api/values-production.yaml": outside / "values.yaml"},
        "a linked file of a chart": chart() | reader | {"charts/api/cpu": outside / "cpu"},
        "a linked subchart": chart() | {"charts/api/charts/link": outside / "outsider"},
        "a linked chart": {"charts/link": outside / "outsider"},
        "a relative dependency": with_dependency(f"{up}/outsider"),
        "an absolute dependency": with_dependency(outside / "outsider"),
        "relative values of Argo CD": with_values(f"{up}/values.yaml"),
        "absolute values of Argo CD": with_values(f"{outside}/values.yaml"),
        "values of Argo CD from the root": with_values("$values/../outside/values.yaml"),
        "a path of Argo CD": argo_application("../outside/outsider"),
        "a path of Flux": flux_kustomization("../outside/base"),
        "values of Flux": chart() | helm_release("./charts/api", [f"{up}/values.yaml"]),
    }

    def check(_: str) -> None:
        expect_gap(folder)
        model = folder.run(str(folder.program), "import", "-f", "repo", "-R")
        expect(not re.search("outsider|777", model), f"the model has {re.findall('.*(?:outsider|777).*', model)}")

    folder.for_each(repositories, check)


def slow_tool_is_stopped(folder: Folder) -> None:
    # A template that loops would keep a core busy for all that time.
    folder.write({"bin/helm": f"#!/bin/sh\necho $$ >'{folder.work}/pid'\nexec sleep 100\n"})
    folder.check_out(chart() | kustomization())
    start = time.monotonic()
    checked = expect_gap(folder, f"{TIME_LIMIT_S} s")
    expect(TIME_LIMIT_S <= time.monotonic() - start < TIME_LIMIT_S + 15, f"it took {time.monotonic() - start:.0f} s")
    expect(deployments(checked) == {"web", "cart"}, deployments(checked))
    try:
        os.kill(int((folder.work / "pid").read_text()), 0)
    except ProcessLookupError:
        return
    raise Failure("the tool is still running")


def large_output_is_refused(folder: Folder) -> None:
    template = resource("v1", "ConfigMap", "large") + '# {{ repeat (int (mul 65 1024 1024)) "x" }}\n'
    folder.check_out(chart() | {"charts/api/templates/large.yaml": template})
    expect_gap(folder, "64 MiB")


def nothing_is_written_into_the_repository(folder: Folder) -> None:
    dependency = {"name": "queue", "version": "1.0.0", "repository": "file://../queue"}
    folder.check_out(chart(dependencies=[dependency]) | chart("charts/queue") | kustomization())
    shutil.copytree(folder.repository, folder.work / "old")
    expect_judged(folder, {"api", "queue", "cart"})
    expect_verdict(folder, "met")
    expect(folder.guarded("diff", "old", "repo")["verdict"] == "met", "an unchanged repository is not MET")
    expect(not any((folder.work / "home").iterdir()), "the home directory has changed")


def expect_only_the_rest_is_judged(folder: Folder, reason: str, rest: set[str], *options: str) -> None:
    checked = expect_gap(folder, reason, *options)
    expect(deployments(checked) == rest, deployments(checked))
    expect("helm template api ./repo/charts/api" in gaps(checked), f"no command is given: {gaps(checked)}")
    expect_verdict(folder, "open", *options)
    folder.write({"plain/web.yaml": application("web", "1")}, "repo")
    expect_verdict(folder, "missed", *options)


def missing_tool_leaves_its_sources_unjudged(folder: Folder) -> None:
    folder.write({"bin/kubectl": folder.tools / "kubectl"})
    folder.environment["PATH"] = str(folder.work / "bin")
    folder.check_out(chart() | kustomization())
    expect_only_the_rest_is_judged(folder, "helm is not installed", {"web", "cart"})
    (folder.work / "bin/kubectl").unlink()
    expect_gap(folder, "kubectl is not installed")
    for name in ("plain/web.yaml", "cluster.yaml"):
        (folder.repository / name).unlink()
    done = folder.call(str(folder.program), "audit", "repo")
    expect(done.returncode == USAGE_ERROR and "helm is not installed" in done.stderr, done)


def failing_source_is_unjudged(folder: Folder) -> None:
    failing: Files = {"charts/api/templates/host.yaml": '\n{{ required "Set host" .Values.host }}\n'}
    folder.check_out(chart() | failing | kustomization())
    expect_only_the_rest_is_judged(folder, "templates/host.yaml:2", {"web", "cart"})
    folder.check_out(kustomization(patches=[{"patch": replicas_patch("absent", 2)}]))
    expect_gap(folder, "kubectl kustomize ./repo/apps/cart")


def no_render_runs_no_tool(folder: Folder) -> None:
    folder.write({"bin/helm": folder.script(), "bin/kubectl": folder.script()})
    folder.check_out(chart() | kustomization())
    shutil.copytree(folder.repository, folder.work / "old")
    folder.write({"charts/api/values.yaml": document(replicaCount=1, cpu="100m")}, "repo")
    expect(folder.guarded("diff", "old", "repo", "--no-render")["verdict"] == "open", "the edit is not OPEN")
    expect_only_the_rest_is_judged(folder, "--no-render", {"web"}, "--no-render")


def expect_no_secret(folder: Folder, commands: list[str]) -> None:
    """Runs the commands, which may refuse their input. `old` is the repository with another secret."""
    for name in ("old", "fix", "ekssim-out"):
        shutil.rmtree(folder.work / name, ignore_errors=True)
    old_secret = SECRET[::-1]
    for path in shutil.copytree(folder.repository, folder.work / "old").rglob("*.*"):
        if path.is_file():
            path.write_text(path.read_text().replace(SECRET, old_secret))
    outputs = {}
    for command in commands:
        done = folder.call(str(folder.program), *command.split())
        expect(done.returncode in (0, MISSED) or "repo" in done.stderr, done)
        outputs[command] = done.stdout + done.stderr
    for path in [*folder.work.glob("fix/**/*"), *folder.work.glob("ekssim-out/**/*")]:
        outputs[str(path.relative_to(folder.work))] = path.read_text(errors="replace") if path.is_file() else ""
    forms = [form for it in (SECRET, old_secret) for form in (it, base64.b64encode(it.encode()).decode())]
    leaks = [name for name, text in outputs.items() if any(form in text for form in forms)]
    expect(not leaks, f"the secret is in {leaks}")


def chart_with_secret(*lines: str) -> Files:
    values = document(replicaCount=1, cpu="100m", password=SECRET)
    secret = resource("v1", "Secret", "api") + "".join(f"{line}\n" for line in lines)
    return chart() | {"charts/api/values.yaml": values, "charts/api/templates/secret.yaml": secret}


def rendered_secret_reaches_no_output(folder: Folder) -> None:
    files = chart_with_secret(
        "data:",
        "  password: {{ b64enc .Values.password }}",
        "stringData:",
        "  DATABASE_URL: postgres://api:{{ .Values.password }}@db.shop.svc:5432/shop",
    )
    user = "        - name: app\n          envFrom: [{secretRef: {name: api}}]\n"
    files["charts/api/templates/all.yaml"] = str(files["charts/api/templates/all.yaml"]).replace(
        "        - name: app\n", user
    )
    generator = {"name": "keys", "literals": [f"KEY={SECRET}"], "envs": ["keys.env"]}
    files |= kustomization(secretGenerator=[generator], replicas=[{"name": "cart", "count": 1}])
    folder.check_out(files | {"apps/cart/keys.env": f"TOKEN={SECRET}\n"})
    expect_judged(folder, {"api", "cart"})
    commands = [
        "check repo --verbose",
        "check repo --format json",
        "import -f repo -R",
        "show repo",
        "run zone-outage -f repo -R --replications 1 --sensitivity off --verbose",
        "audit repo --replications 2 --verbose --patch fix --only single-replica",
        "diff old repo --scenario zone-outage --replications 2 --verbose",
        "diff old repo --scenario zone-outage --replications 2 --format markdown",
    ]
    expect_no_secret(folder, commands)
    expect(any(folder.work.glob("fix/by-source/*")), "no patch was written")


def secret_in_an_error_reaches_no_output(folder: Folder) -> None:
    parameters = {"parameters": [{"name": "token", "value": SECRET}], "valuesObject": {"key": SECRET}}
    repositories = {
        "fail": chart_with_secret("{{ fail .Values.password }}"),
        "fail with a path": chart_with_secret('{{ fail (print "api/templates/" .Values.password ":1") }}'),
        "a parameter": chart_with_secret("{{ fail .Values.token }}") | argo_application("charts/api", helm=parameters),
        "invalid output": chart_with_secret("stringData:", "  password: *{{ .Values.password }}"),
        "a wrong type": chart_with_secret("stringData: {{ .Values.password }}"),
        "invalid values": chart() | {"charts/api/values.yaml": f"password: *{SECRET}\n"},
        "a generator": kustomization(secretGenerator=[{"name": "keys", "literals": [SECRET]}]),
    }
    commands = [
        "check repo --verbose",
        "check repo --format json",
        "audit repo --replications 1 --no-fixes --verbose",
        "diff old repo --scenario zone-outage --replications 2 --verbose",
    ]
    folder.for_each(repositories, lambda _: expect_no_secret(folder, commands))


def findings_and_patches_name_the_source(folder: Folder) -> None:
    overlay, values = "overlays/production/kustomization.yaml", "charts/api/values-production.yaml"
    files: Files = {
        overlay: document(resources=["../../base"], replicas=[{"name": "cart", "count": 1}]),
        "overlays/staging/kustomization.yaml": document(resources=["../../base"]),
        values: document(replicaCount=1),
        "charts/api/values-staging.yaml": document(replicaCount=2),
    }
    folder.check_out(chart() | kustomization("base") | files)
    options = ["--env", "production", "--replications", "2", "--patch=fix", "--only=single-replica", "--out", "out"]
    findings = folder.guarded("audit", "repo", *options)["audit"]["findings"]
    results = json.loads((folder.work / "out/results.sarif").read_text())["runs"][0]["results"]
    places = {place["physicalLocation"]["artifactLocation"]["uri"] for it in results for place in it["locations"]}
    readme = (folder.work / "fix/README.md").read_text()
    for name, source in (("cart", overlay), ("api", values)):
        own = [it["explanation"] for it in findings if re.fullmatch(f"single-replica:(.*/)?{name}", it["weakness"])]
        expect(bool(own) and all(source in it for it in own), f"the findings about {name} do not name {source}: {own}")
        expect(f"repo/{source}" in places, f"SARIF has {places}")
        expect(f"repo/{source}" in readme, f"the README does not name {source}:\n{readme}")


def edit_that_an_overlay_overrides_is_not_met(folder: Folder) -> None:
    def checkout(name: str, has_base: bool, count: int) -> Files:
        edited = [{"name": "cart", "count": count}]
        canary = document(resources=[f"../../k8s/{name}"], replicas=[{"name": "cart", "count": 3}])
        files: Files = {"cluster.yaml": CLUSTER, "trials/canary/kustomization.yaml": canary}
        if not has_base:
            return files | kustomization(f"k8s/{name}", replicas=edited)
        files[f"k8s/{name}/kustomization.yaml"] = document(resources=["../base"], replicas=edited)
        return files | kustomization("k8s/base")

    for name, has_base, expected in [("main", True, "missed"), ("main", False, "open"), ("base", False, "met")]:
        for side, count in [("old", 3), ("new", 1)]:
            folder.write(checkout(name, has_base, count), f"{expected}/{side}")
        options = ["--scenario", "zone-outage", "--replications", "6"]
        result = folder.result("diff", f"{expected}/old", f"{expected}/new", *options)
        expect(result["verdict"] == expected, f"not {expected}: {result['answer']}")


def terraform_example_releases_its_chart_with_its_values(folder: Folder) -> None:
    shutil.copytree(Path(__file__).resolve().parents[2] / "examples/terraform", folder.repository, dirs_exist_ok=True)
    expect_verdict(folder, "met")
    for value, verdict, cause in [
        ("single_nat_gateway = true", "missed", "change.auto.tfvars:1"),
        ("endpoint_private_access = false", "missed", "publicAccessCidrs does not include"),
    ]:
        shutil.copytree(folder.repository, folder.work / "changed", dirs_exist_ok=True)
        folder.write({"changed/infra/change.auto.tfvars": value})
        result = folder.result("diff", "repo", "changed", "--scenario", "zone-outage", "--replications", "6")
        expect(result["verdict"] == verdict and cause in json.dumps(result), f"{value}: {result['answer']}")
    release = folder.repository / "infra/web.tf"
    text = release.read_text()
    for count, verdict in [("1", "missed"), ("var.count_of_web", "open")]:
        release.write_text(text.replace("= 3", f"= {count}") + 'variable "count_of_web" {}\n')
        expect_verdict(folder, verdict)


TESTS = [
    terraform_example_releases_its_chart_with_its_values,
    edit_that_an_overlay_overrides_is_not_met,
    chart_gives_the_result_of_helm_template,
    overlay_gives_the_result_of_kubectl_kustomize,
    argo_cd_application_gives_the_result_of_its_source,
    argo_cd_application_set_gives_the_result_of_its_applications,
    flux_objects_give_the_result_of_their_sources,
    no_name_reaches_a_shell,
    printed_command_quotes_its_paths,
    no_program_of_the_repository_is_run,
    no_plugin_or_post_renderer_is_run,
    kustomization_downloads_nothing,
    chart_downloads_nothing,
    remote_dependency_is_judged_after_the_printed_command,
    no_cluster_is_contacted,
    no_file_outside_the_repository_is_rendered,
    slow_tool_is_stopped,
    large_output_is_refused,
    nothing_is_written_into_the_repository,
    missing_tool_leaves_its_sources_unjudged,
    failing_source_is_unjudged,
    no_render_runs_no_tool,
    rendered_secret_reaches_no_output,
    secret_in_an_error_reaches_no_output,
    findings_and_patches_name_the_source,
]


def main(tests: Sequence[Callable[[Folder], None]]) -> int:
    if len(sys.argv) < 3 or not set(sys.argv[3:]) <= {test.__name__ for test in tests}:
        sys.exit(__doc__)
    program, tools, names = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), sys.argv[3:]
    has_failed = False
    for test in (it for it in tests if not names or it.__name__ in names):
        with tempfile.TemporaryDirectory() as work:
            folder = Folder(Path(work).resolve(), program, tools)
            try:
                test(folder)
            except Failure:
                folder.failures.append(traceback.format_exc())
            finally:
                folder.server.shutdown()
                folder.server.server_close()
        print(f"{'FAILED' if folder.failures else 'ok'} {test.__name__}", *folder.failures, sep="\n  ", flush=True)
        has_failed |= bool(folder.failures)
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main(TESTS))
