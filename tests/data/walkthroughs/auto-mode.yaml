# EKS User Guide, "Create an EKS Auto Mode Cluster with the eksctl CLI" (automode-get-started-eksctl.html).
# The workload is like that of "Deploy a Sample Load Balancer Workload to EKS Auto Mode".
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: auto-mode, region: us-east-1}
autoModeConfig: {enabled: true}
---
apiVersion: v1
kind: Namespace
metadata: {name: sample}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: sample}
spec:
  replicas: 5
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: public.ecr.aws/nginx/nginx:1.23
          ports: [{name: http, containerPort: 80}]
          imagePullPolicy: Always
          resources: {requests: {cpu: "0.5"}}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: sample}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: alb}
spec: {controller: eks.amazonaws.com/alb}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
  namespace: sample
  annotations: {alb.ingress.kubernetes.io/scheme: internet-facing, alb.ingress.kubernetes.io/target-type: ip}
spec:
  ingressClassName: alb
  rules:
    - http:
        paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]
