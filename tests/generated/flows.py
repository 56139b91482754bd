"""Removes each route, security group rule and VPC endpoint of a cluster in turn.

The audit is not MET exactly when a needed flow closes. `check` and `paths` agree, and the printed rule restores it.
`--quick` runs each incident once instead of twice.
"""

import json
import random
import re
import sys
import tempfile
from functools import partial
from pathlib import Path

import cases
import objects as k8s
from objects import Object
from one_way_in import DATA, Place

KINDS = ["private fargate", "public nodes", "both fargate", "private nodes", "public fargate", "both nodes"]
# ("route", zone), ("endpoint", service), or (direction, group, protocol, port, peer).
Part = tuple[str, ...]
FILES = "-f aws.yaml -f apps.yaml -f calls.toml"


def parts_of(mode: str, has_fargate: bool, port: str, draw: random.Random) -> dict[Part, bool]:
    """Returns the parts of the network, and whether the cluster needs each."""
    has_nat = mode == "public" or (mode == "both" and draw.random() < 0.5)
    has_endpoints = not has_nat or draw.random() < 0.5
    parts: dict[Part, bool] = {
        ("inbound", "sg-api", "tcp", "443", "sg-node"): True,
        ("inbound", "sg-node", "tcp", "9443", "sg-api"): True,
        ("inbound", "sg-node", "udp", "53", "sg-node"): True,
        ("inbound", "sg-node", "tcp", "53", "sg-node"): False,
        ("inbound", "sg-node", "tcp", "22", "10.0.0.0/16"): False,
        ("inbound", "sg-node", "udp", "53", "sg-eks"): has_fargate,
        ("inbound", "sg-node", "tcp", port, "sg-eks"): has_fargate,
        ("inbound", "sg-node", "tcp", port, "sg-node"): not has_fargate,
        ("inbound", "sg-eks", "-1", "0", "sg-eks"): has_fargate,
        ("outbound", "sg-node", "-1", "0", "0.0.0.0/0"): True,
        ("outbound", "sg-eks", "-1", "0", "0.0.0.0/0"): True,
    }
    if has_nat:
        parts |= {("route", zone): mode == "public" or not has_endpoints for zone in "abc"}
    if has_endpoints:
        parts |= {("endpoint", service): not has_nat for service in ["ec2", "ecr.api", "ecr.dkr", "s3"]}
        parts["endpoint", "logs"] = False
        parts["inbound", "sg-vpce", "tcp", "443", "sg-node"] = True
        parts["inbound", "sg-vpce", "tcp", "443", "sg-eks"] = has_fargate
    return parts


def permissions(parts: list[Part], direction: str, group: str) -> list[Object]:
    found: list[Object] = []
    for protocol, port, peer in (it[2:] for it in parts if it[:2] == (direction, group)):
        other = {"IpRanges": [{"CidrIp": peer}]} if "/" in peer else {"UserIdGroupPairs": [{"GroupId": peer}]}
        found.append({"IpProtocol": protocol, "FromPort": int(port), "ToPort": int(port), **other})
    return found


def aws_output(parts: list[Part], mode: str, has_fargate: bool) -> list[Object]:
    private = [f"subnet-{zone}" for zone in "abc"]
    config = {
        "vpcId": "vpc-1",
        "subnetIds": private,
        "clusterSecurityGroupId": "sg-eks",
        "securityGroupIds": ["sg-api"],
    }
    access = {"endpointPublicAccess": mode != "private", "endpointPrivateAccess": mode != "public"}
    cluster = {"name": "demo", "version": "1.35", "arn": "arn:aws:eks:us-east-1:111122223333:cluster/demo"}
    group: Object = {"nodegroupName": "general", "instanceTypes": ["m6i.xlarge"], "subnets": private}
    group |= {"scalingConfig": {"desiredSize": 3}, "launchTemplate": {"id": "lt-1"}, "securityGroups": ["sg-node"]}
    output: list[Object] = [{"cluster": {**cluster, "resourcesVpcConfig": {**config, **access}}}, {"nodegroup": group}]
    output.append({"Vpcs": [{"VpcId": "vpc-1", "CidrBlock": "10.0.0.0/16"}]})
    if has_fargate:
        output.append(
            {"fargateProfile": {"fargateProfileName": "shop", "subnets": private, "selectors": [{"namespace": "shop"}]}}
        )
    for index, zone in enumerate("abc"):
        output.append({"NatGateways": [{"NatGatewayId": f"nat-{zone}", "SubnetId": f"subnet-public-{zone}"}]})
        nat = f"nat-{zone}" if ("route", zone) in parts else None
        for name, block, target in [(zone, index, nat), (f"public-{zone}", index + 3, "igw-1")]:
            subnet = {"SubnetId": f"subnet-{name}"}
            output.append(
                {
                    "Subnets": [
                        {**subnet, "AvailabilityZone": f"us-east-1{zone}", "CidrBlock": f"10.0.{16 * block}.0/20"}
                    ]
                }
            )
            routes = [{"DestinationCidrBlock": "0.0.0.0/0", "GatewayId": target}] if target else []
            output.append(
                {"RouteTables": [{"RouteTableId": f"rtb-{name}", "Associations": [subnet], "Routes": routes}]}
            )
    for service in (it[1] for it in parts if it[0] == "endpoint"):
        endpoint: Object = {"VpcEndpointId": f"vpce-{service}", "ServiceName": f"com.amazonaws.us-east-1.{service}"}
        if service == "s3":
            endpoint |= {"VpcEndpointType": "Gateway", "RouteTableIds": [f"rtb-{zone}" for zone in "abc"]}
        else:
            endpoint |= {"SubnetIds": private, "Groups": [{"GroupId": "sg-vpce"}]}
        output.append({"VpcEndpoints": [endpoint]})
    for name in ["sg-eks", "sg-api", "sg-node", "sg-vpce"]:
        inbound, outbound = (permissions(parts, direction, name) for direction in ["inbound", "outbound"])
        output.append(
            {"SecurityGroups": [{"GroupId": name, "IpPermissions": inbound, "IpPermissionsEgress": outbound}]}
        )
    return output


def applications(port: str) -> str:
    web = (DATA / "web.yaml").read_text()
    others = [
        web.replace("web", name).replace("shop", name).replace("8080", own)
        for name, own in [("api", port), ("hook", "9443")]
    ]
    hook: Object = {
        "name": "hook.example.com",
        "clientConfig": {"service": {"name": "hook", "namespace": "hook", "port": 80}},
    }
    hook["rules"] = [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]
    hook["namespaceSelector"] = {"matchLabels": {"kubernetes.io/metadata.name": "api"}}
    config = k8s.resource(
        "admissionregistration.k8s.io/v1", "MutatingWebhookConfiguration", "hook", None, webhooks=[hook]
    )
    return "---\n".join([web.replace("replicas: 3", "replicas: 8"), *others, k8s.to_yaml([config])])


def printed_parts(text: str, removed: Part) -> list[Part]:
    """Returns what a message says to add. Of a route and an endpoint, it takes the kind that was removed."""
    if rule := re.search(r"add an (\w+) rule to (\S+): (.+) (\d+) (?:from|to) (\S+)", text):
        return [(rule[1], rule[2], it, rule[4], rule[5]) for it in rule[3].lower().split(" and ")]
    if removed[0] == "route":
        return [("route", zone) for zone in re.findall(r"private-us-east-1(\w)", text)]
    return [("endpoint", service) for service in re.findall(r"VPC endpoint for (\S+)", text)]


def check(program: Path, seed: int, is_quick: bool = False) -> list[str]:
    mode, compute = KINDS[seed % len(KINDS)].split()
    draw, has_fargate, problems = random.Random(seed), compute == "fargate", list[str]()
    port = draw.choice(["80", "3000"])
    parts = parts_of(mode, has_fargate, port, draw)
    audit = f"audit --no-fixes --replications {1 if is_quick else 2} {FILES}"
    # Most fixes restore the same network, which is audited once.
    problems_of_fixed: dict[frozenset[Part], list[str]] = {}
    with tempfile.TemporaryDirectory() as directory:
        place = Place(program, Path(directory))
        place.write("apps.yaml", applications(port))
        place.write("calls.toml", 'calls = [{ from = "shop/web", to = "api/api" }]\n')
        for removed, is_needed in parts.items():
            rest = [it for it in parts if it != removed]
            place.write("aws.yaml", k8s.to_yaml(aws_output(rest, mode, has_fargate)))
            found = place.expect(audit, "missed" if is_needed else "met")
            defects = json.loads(place.call(f"check {FILES} --format json").stdout).get("defects", [])
            if bool(defects) != is_needed:
                found.append(f"check finds {defects}")
            if is_needed:
                shown = place.call(f"paths steady-state {FILES} --at 0s --closed --format json").stdout
                if removed[3 if len(removed) > 2 and removed[2] != "-1" else 1] not in shown:
                    found.append("paths does not show it")
                rest += [part for it in defects for part in printed_parts(it["text"], removed)]
                if (fixed := frozenset(rest)) not in problems_of_fixed:
                    place.write("aws.yaml", k8s.to_yaml(aws_output(rest, mode, has_fargate)))
                    problems_of_fixed[fixed] = place.expect(audit, "met")
                found += [f"after the printed fix, {it}" for it in problems_of_fixed[fixed]]
            problems += [f"without {removed}: {it}" for it in found]
        if has_fargate:
            # Without the launch template, nothing shows whether the nodes have the cluster security group.
            rest = [it for it in parts if it[2:] != ("udp", "53", "sg-eks")]
            output = aws_output([*rest, ("inbound", "sg-node", "tcp", "10250", "sg-api")], mode, has_fargate)
            del output[1]["nodegroup"]["securityGroups"]
            place.write("aws.yaml", k8s.to_yaml(output))
            problems += place.expect(audit, "open")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check, quick_check=partial(check, is_quick=True)))
