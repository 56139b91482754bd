apiVersion: apps/v1
kind: Deployment
metadata: {name: cluster-autoscaler, namespace: kube-system}
spec:
  replicas: 3
  selector: {matchLabels: {app: cluster-autoscaler}}
  template:
    metadata: {labels: {app: cluster-autoscaler, version: v1}}
    spec:
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor, labelSelector: {matchLabels: {app: cluster-autoscaler}}}
      containers:
        - name: cluster-autoscaler
          image: registry.k8s.io/autoscaling/cluster-autoscaler:v1.35.0
          args: ["--expander=<<random,least-waste|least-waste,random>>"]
          readinessProbe: {httpGet: {path: /, port: 8080}}
          lifecycle: {preStop: {sleep: {seconds: 25}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: cluster-autoscaler, namespace: kube-system}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: cluster-autoscaler}}}
