# EKS User Guide, "Get started with AWS Fargate for your cluster" (fargate-getting-started.html).
# The workload is like that of "Deploy a sample application on Linux".
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: fargate, region: us-east-1}
fargateProfiles:
  - name: sample
    selectors: [{namespace: sample, labels: {app: web}}]
  - name: coredns
    selectors: [{namespace: kube-system, labels: {k8s-app: kube-dns}}]
---
apiVersion: v1
kind: Namespace
metadata: {name: sample}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: sample}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {kubernetes.io/os: linux}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{key: kubernetes.io/arch, operator: In, values: [amd64, arm64]}]
      containers:
        - name: web
          image: public.ecr.aws/nginx/nginx:1.23
          ports: [{name: http, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: sample}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 80}]}
