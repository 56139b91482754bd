apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata:
  name: shop
  region: eu-west-1
  version: "1.33"
managedNodeGroups:
  - name: general
    instanceType: m5.large
    minSize: 3
    desiredCapacity: 3
    maxSize: 6
