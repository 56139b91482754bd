about: While one metric is lost, another still adds pods.
nodes:
  main: {zones: abc}
steps:
- [crash, metrics-server]
- [load, web, 1200]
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
metadata: {name: metrics-server}
spec:
  replicas: 1
  selector:
    matchLabels: {app: metrics-server}
  template:
    metadata:
      labels: {app: metrics-server}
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
  - type: Resource
    resource:
      name: cpu
      target: {type: Utilization, averageUtilization: 50}
  - type: External
    external:
      metric: {name: http_requests_per_second}
      target: {type: AverageValue, averageValue: "20"}
