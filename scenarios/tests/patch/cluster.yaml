# Two zones and one NAT gateway.
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1, version: "1.33"}
availabilityZones: [eu-west-1a, eu-west-1b]
managedNodeGroups:
  - name: general # for everything
    instanceType: m5.xlarge
    desiredCapacity: 4
    privateNetworking: true
    spot: true
