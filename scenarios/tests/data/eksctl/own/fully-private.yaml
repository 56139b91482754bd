# A cluster without internet access, in an existing VPC.
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: vault, region: eu-central-1, version: 1.30, tags: {team: payments}}
privateCluster:
  enabled: true
  skipEndpointCreation: true
vpc:
  id: vpc-0a1b2c3d4e5f60718
  subnets:
    private:
      eu-central-1a: {id: subnet-0000000000000000a}
      eu-central-1b: {id: subnet-0000000000000000b}
      eu-central-1c: {id: subnet-0000000000000000c}
managedNodeGroups:
  - name: core
    privateNetworking: true
    instanceType: m6i.xlarge
    minSize: 3
    maxSize: 9
    desiredCapacity: 6
    volumeSize: 100
    volumeType: gp3
    volumeEncrypted: true
    labels: {tier: core, on-call: yes, rack: 7}
