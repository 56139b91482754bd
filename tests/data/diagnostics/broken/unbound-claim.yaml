apiVersion: apps/v1
kind: Deployment
metadata: {name: worker, namespace: shop}
spec:
  replicas: 3
  selector: {matchLabels: {app: worker}}
  template:
    metadata: {labels: {app: worker, version: v1}}
    spec:
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor, labelSelector: {matchLabels: {app: worker}}}
      containers:
        - name: worker
          image: 111122223333.dkr.ecr.us-east-1.amazonaws.com/web:1
          resources: {requests: {cpu: 50m, memory: 64Mi}}
          readinessProbe: {httpGet: {path: /, port: 8080}}
          lifecycle: {preStop: {sleep: {seconds: 25}}}
      volumes: [{name: scratch, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: <<""|gp3>>}}}}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: worker, namespace: shop}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: worker}}}
