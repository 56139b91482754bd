"""Checks that no edit of a repository goes unseen, and that an unrelated file changes nothing (rule 14).

- A harmful edit of a manifest, patch, template or values file is MISSED in `diff`, with `--before` and `--after`, and in
  the Action. If the layout needs a tool that is not on the path, the edit is not MET.
- The files of other tools change neither the model nor a verdict.
- Without `--env`, production is read. An unknown name gets one command for each environment.
- The healthy twin is MET in `diff` and `audit`, if its tools are on the path.

The Action needs bash and jq.
"""

import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import cases
import objects as k8s
from objects import Object

ACTION = Path(__file__).resolve().parents[2] / ".github/action/run.sh"
QUICK_DIFF = "--scenario=zone-outage --replications=2 --threads=1"
TIMEOUT_S = 60
SERVICES = ["web", "cart"]
ENVIRONMENTS = ["production", "staging"]
URL = "https://git.example.com/shop/deploy.git"
# Each harm replaces a text. No node has 64 CPUs or 256 GiB.
HARMS = {
    "replicas": ('"replicas": 3', '"replicas": 1'),
    "cpu": ('"cpu": "200m"', '"cpu": "64"'),
    "memory": ('"memory": "256Mi"', '"memory": "256Gi"'),
    "selector": ('"selector": {"app": "', '"selector": {"app": "old-'),
}
UNRELATED_FILES = {
    "swagger.json": json.dumps({"swagger": "2.0", "definitions": {"Cart": {"kind": {}, "items": [], "metadata": {}}}}),
    "datasources.yaml": "apiVersion: 1\ndatasources:\n  - {name: Prometheus, type: prometheus}\n",
    "dashboards.yml": "apiVersion: 1\nproviders:\n  - {name: default, options: {path: /dashboards}}\n",
    "products.json": json.dumps({"items": [{"name": "socks", "kind": "clothes"}]}),
    "empty.yaml": "",
    "audit.json": "",
    "package.json": json.dumps({"name": "shop", "scripts": {"cluster": "node cluster.js"}}),
    "reviews.jsonl": '{"text": "good", "metadata": {"stars": 5}}\n' * 3,
    "pyproject.toml": '[project]\nname = "shop"\n\n[tool.ruff]\nline-length = 120\n',
    "fly.toml": 'app = "shop"\n\n[[services]]\ninternal_port = 8080\nprotocol = "tcp"\n',
    "._web.yaml": "\0\5\26\7\0\2\0\0Mac OS X",
}


@dataclass
class Repository:
    draw: random.Random
    files: dict[str, str] = field(default_factory=dict)
    # The files and harms whose edit reaches a cluster, because nothing overrides it.
    edits: list[tuple[str, str]] = field(default_factory=list)
    # The directories where no tool would take an unrelated file for its own.
    spare_directories: list[str] = field(default_factory=lambda: [".", "docs/api", "monitoring/grafana"])
    tools: set[str] = field(default_factory=set)
    has_environments: bool = True

    def add(self, path: str, documents: list[Object], harms: str = "") -> None:
        self.files[path] = k8s.to_yaml(documents)
        self.edits += [(path, harm) for harm in harms.split()]

    def write(self, directory: Path) -> None:
        for path, text in self.files.items():
            (directory / path).parent.mkdir(parents=True, exist_ok=True)
            (directory / path).write_text(text)


def application(name: str, has_namespace: bool) -> list[Object]:
    """Returns a public service that survives every incident."""
    owner = k8s.workload(name, 3)
    k8s.pod_of(owner)["topologySpreadConstraints"] = [k8s.spread(name)]
    probe = {"httpGet": {"path": "/", "port": 8080}}
    k8s.container_of(owner).update(readinessProbe=probe, lifecycle={"preStop": {"sleep": {"seconds": 25}}})
    found = [owner, k8s.service(name), k8s.ingress(name), k8s.disruption_budget(name, maxUnavailable=1)]
    for each in [] if has_namespace else found:
        del each["metadata"]["namespace"]
    return found


def nested_folders(repository: Repository) -> None:
    draw, repository.has_environments = repository.draw, False
    for name in SERVICES:
        directory = "/".join(draw.sample(["manifests", "apps", "team", "k8s", name], draw.randint(1, 4)))
        owner, *others = application(name, has_namespace=True)
        repository.add(f"{directory}/{name}.{draw.choice(['yaml', 'yml'])}", [owner], "replicas cpu memory")
        repository.add(f"{directory}/network/{name}.yaml", others, "selector")
        repository.spare_directories.append(directory)


def environment_folders(repository: Repository, has_namespace: bool) -> None:
    above = repository.draw.choice(["", "deploy/", "k8s/envs/"])
    for environment in ENVIRONMENTS:
        for name in SERVICES:
            found = application(name, has_namespace)
            k8s.container_of(found[0])["image"] += f"-{environment}"
            repository.add(f"{above}{environment}/{name}.yaml", found, " ".join(HARMS))
        repository.spare_directories.append(above + environment)


def add_overlays(repository: Repository) -> str:
    """Returns the directory of the overlays."""
    above = repository.draw.choice(["apps", "deploy/shop", "k8s"])
    repository.tools.add("kubectl")
    repository.add(f"{above}/base/kustomization.yaml", [{"resources": [f"{name}.yaml" for name in SERVICES]}])
    for name in SERVICES:
        harms = "cpu selector" if name == "web" else "replicas cpu memory selector"
        repository.add(f"{above}/base/{name}.yaml", application(name, has_namespace=False), harms)
    for environment in ENVIRONMENTS:
        overlay = f"{above}/overlays/{environment}"
        container = {"name": "web", "image": f"web:{environment}", "resources": {"requests": {"memory": "256Mi"}}}
        spec = {"replicas": 3, "template": {"spec": {"containers": [container]}}}
        patch = k8s.resource("apps/v1", "Deployment", "web", None, spec=spec)
        settings: Object = {"namespace": "app", "resources": ["../../base"], "patches": [{"path": "web.yaml"}]}
        repository.add(f"{overlay}/web.yaml", [patch], "replicas memory")
        repository.add(f"{overlay}/kustomization.yaml", [settings])
        repository.spare_directories.append(overlay)
    return f"{above}/overlays"


def add_chart(repository: Repository) -> tuple[str, str]:
    """Returns the directory of the chart, and the pattern of the path from there to an environment's values."""
    chart = repository.draw.choice(["chart", "charts/shop", "deploy/helm/shop"])
    pattern = repository.draw.choice(["values-{}.yaml", "values/{}.yaml", "../environments/{}/values.yaml"])
    repository.tools.add("helm")
    repository.files[f"{chart}/Chart.yaml"] = "apiVersion: v2\nname: shop\nversion: 1.0.0\n"
    defaults = {"size": {"replicas": 2, "cpu": "200m"}, "tag": "latest"}
    repository.add(f"{chart}/values.yaml", [defaults], "cpu")
    for name in SERVICES:
        template = f"{chart}/templates/{name}.yaml"
        repository.add(template, application(name, has_namespace=False), "memory selector")
        text = repository.files[template].replace('"200m"', "{{ quote .Values.size.cpu }}")
        text = text.replace('"replicas": 3', '"replicas": {{ .Values.size.replicas }} ')
        repository.files[template] = text.replace(f'/{name}:1"', f'/{name}:{{{{ .Values.tag }}}}"')
    for environment in ENVIRONMENTS:
        path = os.path.normpath(f"{chart}/{pattern.format(environment)}")
        repository.add(path, [{"size": {"replicas": 3}, "tag": environment}], "replicas")
    return chart, pattern


def overlays(repository: Repository) -> None:
    add_overlays(repository)


def chart_with_values(repository: Repository) -> None:
    add_chart(repository)


def argo_cd(repository: Repository, has_chart: bool) -> None:
    sources: dict[str, Object]
    if has_chart:
        chart, pattern = add_chart(repository)
        sources = {it: {"path": chart, "helm": {"valueFiles": [pattern.format(it)]}} for it in ENVIRONMENTS}
    else:
        directory = add_overlays(repository)
        sources = {it: {"path": f"{directory}/{it}"} for it in ENVIRONMENTS}
    path = repository.draw.choice(["argocd/{}/shop.yaml", "argocd/shop-{}.yaml"])
    for environment, source in sources.items():
        spec = {"source": {"repoURL": URL, **source}, "destination": {"name": environment, "namespace": "app"}}
        release = k8s.resource("argoproj.io/v1alpha1", "Application", f"shop-{environment}", "argocd", spec=spec)
        repository.add(path.format(environment), [release])


def flux(repository: Repository, has_chart: bool) -> None:
    source = {"sourceRef": {"kind": "GitRepository", "name": "flux-system", "namespace": "flux-system"}}
    if has_chart:
        chart, _ = add_chart(repository)
        # The releases have the values of their environments.
        for path, harm in list(repository.edits):
            if harm == "replicas":
                repository.edits.remove((path, harm))
                del repository.files[path]
        for environment in ENVIRONMENTS:
            values = {"size": {"replicas": 3}, "tag": environment}
            spec: Object = {"chart": {"spec": {"chart": f"./{chart}", **source}}, "values": values}
            release = k8s.resource("helm.toolkit.fluxcd.io/v2", "HelmRelease", "shop", spec=spec)
            repository.add(f"clusters/{environment}/shop.yaml", [release], "replicas")
    else:
        directory = add_overlays(repository)
        for environment in ENVIRONMENTS:
            spec = {"path": f"./{directory}/{environment}", "prune": True, **source}
            release = k8s.resource("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "shop", "flux-system", spec=spec)
            repository.add(f"clusters/{environment}/shop.yaml", [release])


LAYOUTS: dict[str, Callable[[Repository], None]] = {
    "nested folders": nested_folders,
    "environments with a namespace": lambda it: environment_folders(it, has_namespace=True),
    "environments without a namespace": lambda it: environment_folders(it, has_namespace=False),
    "overlays": overlays,
    "chart": chart_with_values,
    "Argo CD": lambda it: argo_cd(it, has_chart=it.draw.random() < 0.5),
    "Flux": lambda it: flux(it, has_chart=it.draw.random() < 0.5),
}


def draw_repository(seed: int) -> Repository:
    repository = Repository(random.Random(seed))
    cluster = k8s.cluster_config("abc", [k8s.node_group("general", 3, 3, 6)])
    repository.add(repository.draw.choice(["cluster.yaml", "infrastructure/eksctl.yaml"]), [cluster])
    list(LAYOUTS.values())[seed % len(LAYOUTS)](repository)
    return repository


def add_unrelated_files(repository: Repository, root: Path) -> None:
    def place(name: str) -> Path:
        directory = root / repository.draw.choice(repository.spare_directories)
        directory.mkdir(parents=True, exist_ok=True)
        return directory / name

    for name, text in UNRELATED_FILES.items():
        place(name).write_text(text)
    place("current.yaml").symlink_to("removed.yaml")
    place(".#web.yaml").symlink_to("user@host.1234")
    os.mkfifo(place("pipe.yaml"))
    for name in ("first", "second"):
        directory = place(name)
        directory.mkdir()
        (directory / "parent").symlink_to("..")


@dataclass(frozen=True)
class Place:
    program: Path
    directory: Path

    def run(self, words: list[str], variables: dict[str, str]) -> tuple[int, str]:
        """Returns the exit code, with the output or the error."""
        try:
            done = subprocess.run(
                words,
                cwd=self.directory,
                env=os.environ | variables,
                capture_output=True,
                text=True,
                timeout=TIMEOUT_S,
                check=False,
            )
        except subprocess.TimeoutExpired:
            return -1, f"no answer in {TIMEOUT_S} s"
        return done.returncode, done.stdout if done.returncode in (0, 99) else done.stderr

    def call(self, command: str, **variables: str) -> tuple[int, str]:
        return self.run([str(self.program), *command.split()], variables)

    def verdict(self, command: str, **variables: str) -> str:
        code, text = self.call(f"{command} --format json --quiet", **variables)
        return str(json.loads(text)["verdict"]) if code in (0, 99) else f"exit code {code}: {text.strip()}"

    def model(self, arguments: str) -> str:
        """Returns the imported scenario, without the note that counts the files of other tools."""
        _, text = self.call(f"import {arguments}")
        return "\n\n".join(table for table in text.strip().split("\n\n") if 'code = "other-files"' not in table)

    def verdict_of_action(self, before: str, after: str) -> str:
        outputs = self.directory / "outputs"
        outputs.write_text("")
        inputs = {"COMMAND": "diff", "BEFORE": before, "AFTER": after, "PLAN": "", "FILES": "", "OUT": "report"}
        inputs |= {"ARGUMENTS": QUICK_DIFF.replace(" ", "\n"), "FAIL_ON_OPEN": "false", "PROGRAM": str(self.program)}
        runner = {"GITHUB_OUTPUT": str(outputs), "GITHUB_STEP_SUMMARY": str(self.directory / "summary")}
        code, text = self.run(["bash", str(ACTION)], runner | {f"INPUT_{key}": it for key, it in inputs.items()})
        values = dict(line.split("=", 1) for line in outputs.read_text().splitlines())
        return values.get("verdict", f"exit code {code}: {text.strip()}")


def write_edit(repository: Repository, directory: Path) -> str:
    path, harm = repository.draw.choice(repository.edits)
    old, new = HARMS[harm]
    assert old in repository.files[path], (path, harm)
    repository.write(directory)
    (directory / path).write_text(repository.files[path].replace(old, new))
    return f"{harm} in {path}"


def edit_is_seen(place: Place, repository: Repository, is_readable: bool) -> list[str]:
    edit = write_edit(repository, place.directory / "new")
    diff = f"diff old new {QUICK_DIFF}"
    verdicts = {
        "diff": (place.verdict(diff), is_readable),
        "--before and --after": (place.verdict(f"diff --before old --after new {QUICK_DIFF}"), is_readable),
        "the Action": (place.verdict_of_action("old", "new"), is_readable),
    }
    if repository.tools:
        verdicts["diff without tools"] = (place.verdict(diff, PATH=""), False)
    problems = []
    for way, (found, is_judged) in verdicts.items():
        if not found.startswith("missed" if is_judged else ("missed", "open", "exit code 2:")):
            problems.append(f"{edit}: {way} gives {found}")
    return problems


def unrelated_files_change_nothing(place: Place, repository: Repository, is_readable: bool) -> list[str]:
    """Also checks the healthy twin. Its audit takes longest, and so runs only with the files."""
    environment = "--env production" if repository.has_environments else ""

    def results() -> dict[str, str]:
        return {
            "import": place.model(f"-f same -R {environment}"),
            "diff": place.verdict(f"diff old same {QUICK_DIFF}"),
        }

    repository.write(place.directory / "same")
    before = results()
    add_unrelated_files(repository, place.directory / "same")
    problems = [f"unrelated files change {it} to {found}" for it, found in results().items() if found != before[it]]
    audit = place.verdict(f"audit same {environment} --no-fixes --replications 1 --threads 1")
    if (audit == "met") != is_readable:
        problems.append(f"the healthy twin {'with' if is_readable else 'without'} its tools: audit gives {audit}")
    if is_readable:
        problems += [f"the healthy twin: diff gives {before['diff']}"] if before["diff"] != "met" else []
        problems += [f"the model lacks {name}" for name in SERVICES if f'name = "{name}"' not in before["import"]]
    return problems


def environments_are_not_mixed(place: Place) -> list[str]:
    if "environment production (--env also takes staging)" not in place.call("check old --format json")[1]:
        return ["check does not choose production and name staging"]
    code, text = place.call("check old --env=absent")
    commands = [line.partition("#")[0].split() for line in text.splitlines() if " --env " in line]
    expected = [f"ekssim check old --env {environment}".split() for environment in ENVIRONMENTS]
    return [] if (code, commands) == (2, expected) else [f"check lists no command for each environment: {text}"]


def check(program: Path, seed: int) -> list[str]:
    repository = draw_repository(seed)
    is_readable = all(shutil.which(tool) for tool in repository.tools)
    with tempfile.TemporaryDirectory() as directory:
        place = Place(program, Path(directory))
        repository.write(place.directory / "old")
        problems = edit_is_seen(place, repository, is_readable)
        if repository.has_environments and is_readable:
            problems += environments_are_not_mixed(place)
        return problems + unrelated_files_change_nothing(place, repository, is_readable)


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, list(LAYOUTS), check))
