Subnets:
  - {SubnetId: subnet-a, VpcId: vpc-1, AvailabilityZone: us-east-1a, CidrBlock: 10.0.0.0/20, MapPublicIpOnLaunch: <<false|true>>}
  - {SubnetId: subnet-b, VpcId: vpc-1, AvailabilityZone: us-east-1b, CidrBlock: 10.0.16.0/20, MapPublicIpOnLaunch: <<false|true>>}
  - {SubnetId: subnet-c, VpcId: vpc-1, AvailabilityZone: us-east-1c, CidrBlock: 10.0.32.0/20, MapPublicIpOnLaunch: <<false|true>>}
---
RouteTables:
  - {RouteTableId: rtb-1, VpcId: vpc-1, Associations: [{Main: true}], Routes: [{DestinationCidrBlock: 0.0.0.0/0, GatewayId: igw-1}]}
---
nodegroup:
  nodegroupName: general
  instanceTypes: [m6i.xlarge]
  subnets: [subnet-a, subnet-b, subnet-c]
  scalingConfig: {minSize: 3, desiredSize: 3, maxSize: 30}
