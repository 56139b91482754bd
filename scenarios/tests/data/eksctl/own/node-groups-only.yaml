# Input for `eksctl create nodegroup` on an existing cluster.
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata:
  name: existing
  region: cn-northwest-1
  version: "1.29"
nodeGroups:
  - name: ng-a
    instanceType: m5.large
    subnets: [subnet-0aaa, subnet-0bbb]
    desiredCapacity: 2
  - name: ng-zero
    desiredCapacity: 0
managedNodeGroups:
  - name: zero
    desiredCapacity: 0
  - name: min-only
    minSize: 3
