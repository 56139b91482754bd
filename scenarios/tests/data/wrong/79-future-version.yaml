# Wrong: Kubernetes has no such version.
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata:
  name: shop
  region: eu-west-1
  version: "2.99"
managedNodeGroups:
  - name: general
    instanceType: m5.large
    minSize: 3
    desiredCapacity: 6
    maxSize: 9
