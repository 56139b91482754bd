# Every free-form string that the model does not need has a made-up secret.
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata:
  name: shop
  region: eu-west-1
  version: "1.35"
  tags: {token: planted-cluster-tag}
  annotations: {token: planted-cluster-annotation}
iam:
  withOIDC: true
  serviceRoleARN: arn:aws:iam::111122223333:role/planted-role
  serviceAccounts:
    - metadata: {name: web, namespace: shop, annotations: {token: planted-account}}
      attachPolicy: {Statement: [{Condition: {StringEquals: {"sts:ExternalId": planted-policy}}}]}
identityProviders: [{name: login, type: oidc, issuerURL: "https://planted-issuer.example", clientID: planted-client}]
secretsEncryption: {keyARN: "arn:aws:kms:eu-west-1:111122223333:key/planted-key"}
addons:
  - name: vpc-cni
    configurationValues: '{"env": {"WARM_IP_TARGET": "2", "TOKEN": "planted-cni"}}'
  - name: coredns
    configurationValues: "corefile: planted-corefile"
    tags: {token: planted-addon-tag}
gitops: {flux: {gitProvider: github, flags: {token: planted-flux}}}
nodeGroups:
  - name: own
    instanceType: m5.large
    desiredCapacity: 1
    overrideBootstrapCommand: |
      /etc/eks/bootstrap.sh shop --token planted-bootstrap
    kubeletExtraConfig: {providerID: planted-kubelet}
managedNodeGroups:
  - name: general
    instanceType: m5.large
    ssh: {allow: true, publicKey: ssh-ed25519 planted-ssh}
    tags: {token: planted-group-tag}
    # planted-comment
    desiredCapacity: 3
    privateNetworking: true
    preBootstrapCommands:
      - export DD_API_KEY=planted-command
