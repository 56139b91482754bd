"""Creates an EKS cluster with a single NAT gateway, databases and a cache in a local moto server, and describes them in `raw/`.

real_tools.py runs this with the server's address and dummy credentials in the environment.
"""

import json
import os
from pathlib import Path
from typing import Any

import boto3  # type: ignore[import-not-found,import-untyped,unused-ignore]

REGION = "eu-west-1"
ROLE = "arn:aws:iam::123456789012:role/eks"


def create_vpc(ec2: Any) -> list[str]:
    """Returns the private subnets, which reach the gateway through the main route table."""
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    public, *private = (
        ec2.create_subnet(VpcId=vpc, AvailabilityZone=REGION + zone, CidrBlock=cidr)["Subnet"]["SubnetId"]
        for zone, cidr in [("a", "10.0.0.0/24"), ("a", "10.0.10.0/24"), ("b", "10.0.11.0/24")]
    )
    ec2.create_tags(Resources=[vpc, *private], Tags=[{"Key": "token", "Value": "PLANTED"}])
    main_table = ec2.describe_route_tables(Filters=[{"Name": "vpc-id", "Values": [vpc]}])["RouteTables"][0]
    internet = ec2.create_internet_gateway()["InternetGateway"]["InternetGatewayId"]
    ec2.attach_internet_gateway(InternetGatewayId=internet, VpcId=vpc)
    table = ec2.create_route_table(VpcId=vpc)["RouteTable"]["RouteTableId"]
    ec2.create_route(RouteTableId=table, DestinationCidrBlock="0.0.0.0/0", GatewayId=internet)
    ec2.associate_route_table(RouteTableId=table, SubnetId=public)
    deleted, gateway = (
        ec2.create_nat_gateway(SubnetId=public, AllocationId=ec2.allocate_address()["AllocationId"])["NatGateway"]
        for _ in range(2)
    )
    ec2.delete_nat_gateway(NatGatewayId=deleted["NatGatewayId"])
    main_id = main_table["RouteTableId"]
    ec2.create_route(RouteTableId=main_id, DestinationCidrBlock="0.0.0.0/0", NatGatewayId=gateway["NatGatewayId"])
    s3 = f"com.amazonaws.{REGION}.s3"
    ec2.create_vpc_endpoint(VpcId=vpc, ServiceName=s3, VpcEndpointType="Gateway", RouteTableIds=[main_id])
    return private


def create_databases(rds: Any, caches: Any, subnets: list[str]) -> list[Any]:
    """Creates an RDS instance, an Aurora cluster and a replication group, and returns their descriptions."""
    rds.create_db_subnet_group(DBSubnetGroupName="private", DBSubnetGroupDescription="PLANTED", SubnetIds=subnets)
    login = {"MasterUsername": "PLANTED", "MasterUserPassword": "PLANTED-password"}
    common = {"DBSubnetGroupName": "private", "DBInstanceClass": "db.r6g.large"}
    rds.create_db_instance(
        DBInstanceIdentifier="ledger", Engine="postgres", AvailabilityZone=REGION + "a", **login, **common
    )
    aurora = {"DBClusterIdentifier": "catalog", "Engine": "aurora-postgresql"}
    rds.create_db_cluster(DBSubnetGroupName="private", **aurora, **login)
    for zone in "ab":
        rds.create_db_instance(
            DBInstanceIdentifier=f"catalog-{zone}", AvailabilityZone=REGION + zone, **aurora, **common
        )
    caches.create_cache_subnet_group(
        CacheSubnetGroupName="private", CacheSubnetGroupDescription="PLANTED", SubnetIds=subnets
    )
    caches.create_replication_group(
        ReplicationGroupId="sessions",
        ReplicationGroupDescription="PLANTED",
        Engine="redis",
        CacheSubnetGroupName="private",
        AutomaticFailoverEnabled=True,
        NumCacheClusters=2,
        PreferredCacheClusterAZs=[REGION + "b", REGION + "a"],
    )
    return [
        rds.describe_db_instances(),
        rds.describe_db_clusters(),
        caches.describe_replication_groups(),
        caches.describe_cache_clusters(ShowCacheNodeInfo=True),
        caches.describe_cache_subnet_groups(),
    ]


def main() -> None:
    endpoint = os.environ.get("AWS_ENDPOINT_URL", "")
    if not endpoint.startswith("http://127.0.0.1:"):
        raise SystemExit("AWS_ENDPOINT_URL must be a moto server on 127.0.0.1")
    services = ("ec2", "eks", "rds", "elasticache")
    ec2, eks, rds, caches = (boto3.client(service, region_name=REGION, endpoint_url=endpoint) for service in services)
    subnets = create_vpc(ec2)
    config = {"subnetIds": subnets, "endpointPublicAccess": True, "endpointPrivateAccess": False}
    eks.create_cluster(name="shop", version="1.34", roleArn=ROLE, resourcesVpcConfig=config, tags={"token": "PLANTED"})
    group = {"clusterName": "shop", "nodegroupName": "general"}
    sizes = {"minSize": 2, "desiredSize": 2, "maxSize": 5}
    eks.create_nodegroup(**group, nodeRole=ROLE, subnets=subnets, instanceTypes=["m5.large"], scalingConfig=sizes)
    outputs = [eks.describe_cluster(name="shop"), eks.describe_nodegroup(**group)]
    for resources in ("vpcs", "subnets", "route_tables", "nat_gateways", "vpc_endpoints", "security_groups"):
        outputs.append(getattr(ec2, f"describe_{resources}")())
    outputs.extend(create_databases(rds, caches, subnets))
    Path("raw").mkdir()
    Path("raw/aws.json").write_text(json.dumps(outputs, default=str))


if __name__ == "__main__":
    main()
