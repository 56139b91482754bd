about: A metric of type Pods brings the request rate of each pod to its target.
nodes:
  main: {zones: abc}
steps:
- [rate, web, 90]
- [wait, 60]
compare: [ready.web]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - name: app
        image: 111122223333.dkr.ecr.eu-west-1.amazonaws.com/app:1
        resources:
          requests: {cpu: 200m, memory: 128Mi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: prometheus-adapter}
spec:
  replicas: 1
  selector:
    matchLabels: {app: prometheus-adapter}
  template:
    metadata:
      labels: {app: prometheus-adapter}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - name: app
        image: 111122223333.dkr.ecr.eu-west-1.amazonaws.com/app:1
        resources:
          requests: {cpu: 200m, memory: 128Mi}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  minReplicas: 2
  maxReplicas: 20
  metrics:
  - type: Pods
    pods:
      metric: {name: http_requests_per_second}
      target: {type: AverageValue, averageValue: "20"}
