cluster:
  name: demo
  version: "1.35"
  arn: arn:aws:eks:us-east-1:111122223333:cluster/demo
  resourcesVpcConfig: {vpcId: vpc-1, clusterSecurityGroupId: sg-1, endpointPublicAccess: true, endpointPrivateAccess: true}
---
Subnets:
  - {SubnetId: subnet-a, AvailabilityZone: us-east-1a, CidrBlock: 10.0.0.0/20}
  - {SubnetId: subnet-b, AvailabilityZone: us-east-1b, CidrBlock: 10.0.16.0/20}
  - {SubnetId: subnet-c, AvailabilityZone: us-east-1c, CidrBlock: 10.0.32.0/20}
---
RouteTables:
  - RouteTableId: rtb-1
    Associations: [{Main: true}]
    Routes: [{DestinationCidrBlock: 0.0.0.0/0, TransitGatewayId: tgw-1, State: <<blackhole|active>>}]
