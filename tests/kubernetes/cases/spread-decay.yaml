about: Rollouts of a strict and a soft spread when one of two zones has the emptier node; old pods count too.
nodes:
  large: {zones: a, type: m5.2xlarge}
  small: {zones: b, type: m5.large}
steps:
- [update, strict]
- [update, soft]
compare: [rolled_out, zones.strict, zones.soft]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: strict}
spec:
  replicas: 2
  selector:
    matchLabels: {app: strict}
  template:
    metadata:
      labels: {app: strict}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - name: app
        image: 111122223333.dkr.ecr.eu-west-1.amazonaws.com/app:1
        resources:
          requests: {cpu: 250m, memory: 256Mi}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector:
          matchLabels: {app: strict}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: soft}
spec:
  replicas: 2
  selector:
    matchLabels: {app: soft}
  template:
    metadata:
      labels: {app: soft}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - name: app
        image: 111122223333.dkr.ecr.eu-west-1.amazonaws.com/app:1
        resources:
          requests: {cpu: 250m, memory: 256Mi}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: soft}
