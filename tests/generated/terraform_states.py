"""Builds three Terraform states of well-built clusters, as maps from each resource's address to its attributes."""

import base64

from objects import CLUSTER_NAME, Object

State = dict[str, Object]

ZONES = "abc"
PRIVATE_SUBNETS = [f"subnet-private-{zone}" for zone in ZONES]
TARGET_GROUP = "arn:aws:elasticloadbalancing:us-east-1:111122223333:targetgroup/edge/1"


def to_json(state: State) -> Object:
    """Returns the state as `terraform show -json` prints it."""
    resources = []
    for address, values in state.items():
        kind, name = address.split(".")
        resources.append({"address": address, "mode": "managed", "type": kind, "name": name, "values": values})
    return {"format_version": "1.0", "terraform_version": "1.11.5", "values": {"root_module": {"resources": resources}}}


def network(has_inline_routes: bool) -> State:
    state: State = {
        "aws_vpc.main": {"id": "vpc-1", "cidr_block": "10.0.0.0/16"},
        "aws_internet_gateway.main": {"id": "igw-1", "vpc_id": "vpc-1"},
    }
    targets = {"public": {"gateway_id": "igw-1"}} | {zone: {"nat_gateway_id": f"nat-{zone}"} for zone in ZONES}
    for name, target in targets.items():
        table: Object = {"id": f"rtb-{name}", "vpc_id": "vpc-1"}
        state[f"aws_route_table.{name}"] = table
        if has_inline_routes:
            table["route"] = [{"cidr_block": "0.0.0.0/0", **target}]
        else:
            route = {"id": f"r-{name}", "route_table_id": table["id"], "destination_cidr_block": "0.0.0.0/0"}
            state[f"aws_route.{name}"] = route | target
    for index, zone in enumerate(ZONES):
        state[f"aws_nat_gateway.{zone}"] = {"id": f"nat-{zone}", "subnet_id": f"subnet-public-{zone}"}
        for kind, octet, table_name in (("private", 16 * index, zone), ("public", 128 + 16 * index, "public")):
            subnet = f"subnet-{kind}-{zone}"
            place = {"availability_zone": f"us-east-1{zone}", "cidr_block": f"10.0.{octet}.0/20"}
            tags = {"kubernetes.io/role/elb": "1"} if kind == "public" else {}
            state[f"aws_subnet.{kind}_{zone}"] = {"id": subnet, "vpc_id": "vpc-1", **place, "tags": tags}
            association = {"id": f"rtbassoc-{subnet}", "subnet_id": subnet, "route_table_id": f"rtb-{table_name}"}
            state[f"aws_route_table_association.{kind}_{zone}"] = association
    return state


def cluster(has_private_endpoint: bool) -> State:
    access = {"endpoint_public_access": True, "endpoint_private_access": has_private_endpoint}
    config = {"vpc_id": "vpc-1", "subnet_ids": list(PRIVATE_SUBNETS), **access}
    return {
        "aws_eks_cluster.main": {"id": CLUSTER_NAME, "name": CLUSTER_NAME, "version": "1.35", "vpc_config": [config]}
    }


def managed_group(name: str, subnets: list[str], size: int) -> State:
    group = {
        "id": f"{CLUSTER_NAME}:{name}",
        "cluster_name": CLUSTER_NAME,
        "node_group_name": name,
        "instance_types": ["m6i.xlarge"],
        "capacity_type": "ON_DEMAND",
        "release_version": "1.35.0-1",
        "subnet_ids": list(subnets),
        "scaling_config": [{"min_size": size, "desired_size": size, "max_size": 2 * size}],
    }
    return {f"aws_eks_node_group.{name}": group}


def self_managed_group() -> State:
    script = base64.b64encode(f"/etc/eks/bootstrap.sh {CLUSTER_NAME}".encode()).decode()
    group = {
        "id": "nodes",
        "name": "nodes",
        "min_size": 3,
        "desired_capacity": 3,
        "max_size": 6,
        "vpc_zone_identifier": list(PRIVATE_SUBNETS),
        "launch_template": [{"id": "lt-1", "version": "$Latest"}],
        "tag": [{"key": f"kubernetes.io/cluster/{CLUSTER_NAME}", "value": "owned"}],
        "target_group_arns": [TARGET_GROUP],
    }
    return {
        "aws_launch_template.nodes": {"id": "lt-1", "instance_type": "m6i.xlarge", "user_data": script},
        "aws_autoscaling_group.nodes": group,
        "aws_lb_target_group.edge": {"id": TARGET_GROUP, "target_type": "instance", "port": 31000},
        "aws_lb_listener.edge": {"id": "l-1", "port": 443, "default_action": [{"target_group_arn": TARGET_GROUP}]},
    }


def states() -> dict[str, State]:
    zonal: State = {}
    for zone, subnet in zip(ZONES, PRIVATE_SUBNETS, strict=True):
        zonal |= managed_group(zone, [subnet], 1)
    return {
        "managed": network(False) | cluster(True) | managed_group("general", PRIVATE_SUBNETS, 3),
        "zonal-groups": network(True) | cluster(False) | zonal,
        "self-managed": network(False) | cluster(True) | self_managed_group(),
    }
