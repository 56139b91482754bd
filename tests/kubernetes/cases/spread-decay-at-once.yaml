about: Eight Deployments of two replicas roll out at once on equal nodes in two zones; old pods count too.
nodes:
  main: {zones: ababab}
steps:
- [update, s0, s1, s2, s3, s4, s5, s6, s7]
compare: [one_zone]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: s0}
spec:
  replicas: 2
  selector:
    matchLabels: {app: s0}
  template:
    metadata:
      labels: {app: s0}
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
          matchLabels: {app: s0}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: s1}
spec:
  replicas: 2
  selector:
    matchLabels: {app: s1}
  template:
    metadata:
      labels: {app: s1}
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
          matchLabels: {app: s1}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: s2}
spec:
  replicas: 2
  selector:
    matchLabels: {app: s2}
  template:
    metadata:
      labels: {app: s2}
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
          matchLabels: {app: s2}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: s3}
spec:
  replicas: 2
  selector:
    matchLabels: {app: s3}
  template:
    metadata:
      labels: {app: s3}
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
          matchLabels: {app: s3}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: s4}
spec:
  replicas: 2
  selector:
    matchLabels: {app: s4}
  template:
    metadata:
      labels: {app: s4}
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
          matchLabels: {app: s4}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: s5}
spec:
  replicas: 2
  selector:
    matchLabels: {app: s5}
  template:
    metadata:
      labels: {app: s5}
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
          matchLabels: {app: s5}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: s6}
spec:
  replicas: 2
  selector:
    matchLabels: {app: s6}
  template:
    metadata:
      labels: {app: s6}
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
          matchLabels: {app: s6}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: s7}
spec:
  replicas: 2
  selector:
    matchLabels: {app: s7}
  template:
    metadata:
      labels: {app: s7}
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
          matchLabels: {app: s7}
