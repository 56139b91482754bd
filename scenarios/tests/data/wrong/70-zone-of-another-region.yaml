# Wrong: a zone is in another Region.
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata:
  name: shop
  region: eu-west-1
  version: "1.33"
availabilityZones: ["eu-west-1a", "us-east-1b"]
managedNodeGroups:
  - name: general
    instanceType: m5.large
    minSize: 3
    desiredCapacity: 6
    maxSize: 9
