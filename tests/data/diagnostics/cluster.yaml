apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: demo, region: us-east-1, version: "1.35"}
availabilityZones: [us-east-1a, us-east-1b, us-east-1c]
vpc:
  nat: {gateway: HighlyAvailable}
  clusterEndpoints: {publicAccess: true, privateAccess: true}
managedNodeGroups:
  - {name: general, instanceType: m6i.xlarge, minSize: 3, desiredCapacity: 3, maxSize: 30, privateNetworking: true}
