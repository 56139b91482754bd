cluster:
  name: demo
  version: "1.35"
  arn: arn:aws:eks:us-east-1:111122223333:cluster/demo
  resourcesVpcConfig: {vpcId: vpc-1, clusterSecurityGroupId: sg-1, endpointPublicAccess: true, endpointPrivateAccess: true}
---
SecurityGroups:
  - GroupId: sg-1
    IpPermissions:
      - {IpProtocol: <<tcp|"-1">>, FromPort: 0, ToPort: 65535, UserIdGroupPairs: [{GroupId: sg-1}]}
