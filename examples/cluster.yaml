# An eksctl file to try ekssim with: `ekssim run zone-outage --cluster examples/cluster.yaml`.
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig

metadata:
  name: shop
  region: eu-central-1
  version: "1.36"

vpc:
  clusterEndpoints:
    publicAccess: true
    privateAccess: true
  nat:
    gateway: HighlyAvailable

managedNodeGroups:
  - name: general
    instanceType: m6i.large
    minSize: 3
    desiredCapacity: 6
    maxSize: 12
    privateNetworking: true
  - name: batch
    instanceTypes: ["m6i.xlarge", "m5.xlarge"]
    spot: true
    minSize: 0
    desiredCapacity: 2
    maxSize: 6
    privateNetworking: true
    labels: { workload: batch }
    taints:
      - { key: batch, value: "true", effect: NoSchedule }
