apiVersion: v1
kind: Secret
metadata: {name: db, namespace: shop}
stringData: {password: planted}
---
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  strategy: {type: Recreate}
  template:
    metadata: {labels: {app: web}}
    spec:
      tolerations: [{key: team, value: shop, effect: NoSchedule}]
      topologySpreadConstraints:
        - {maxSkew: 2, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
        - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, minDomains: 2, labelSelector: {matchLabels: {app: web}}}
      containers:
        - name: log-shipper
          image: shipper:1
          resources: {requests: {cpu: 50m, memory: 32Mi}}
        - name: server
          image: web:1
          env: [{name: DB_PASSWORD, value: planted}, {name: MODE, value: "0644"}]
          resources: {requests: {cpu: 200m, memory: 128Mi}, limits: {cpu: 300m}}
          livenessProbe: {httpGet: {path: /healthz, port: 80}}
          readinessProbe: {httpGet: {path: /ready, port: 80}}
          lifecycle: {preStop: {exec: {command: [sh, -c, 'sleep "5"']}}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web-scaler, namespace: shop}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  minReplicas: 2
  maxReplicas: 3
  metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 80}}}]
  behavior: {scaleUp: {stabilizationWindowSeconds: 600}}
---
apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: Service
    metadata:
      name: web
      namespace: shop
      annotations:
        service.beta.kubernetes.io/aws-load-balancer-type: external
        service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip
        service.beta.kubernetes.io/aws-load-balancer-attributes: deletion_protection.enabled=true
    spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80}]}
  - apiVersion: v1
    kind: Service
    metadata: {name: api}
    spec: {type: NodePort, selector: {app: api}, ports: [{port: 80}]}
---
# As Helm renders it: without a namespace.
apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec:
  replicas: 1
  selector: {matchLabels: {app: api}}
  template:
    metadata:
      labels: {app: api}
      annotations: {karpenter.sh/do-not-disrupt: "true"}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: eu-west-1a}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: api}}}
      containers: [{name: api, image: "api:latest", resources: {requests: {cpu: 100m, memory: 64Mi}}}]
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: alb}
spec: {controller: ingress.k8s.aws/alb}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: public}
spec: {ingressClassName: alb, defaultBackend: {service: {name: api, port: {number: 80}}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: queue, namespace: shop}
spec:
  replicas: 3
  selector: {matchLabels: {app: queue}}
  template:
    metadata: {labels: {app: queue}}
    spec:
      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 900}]
      containers: [{name: queue, image: "queue:1", resources: {requests: {cpu: 100m, memory: 64Mi}}}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: keep-all, namespace: shop}
spec: {minAvailable: 3, selector: {matchLabels: {app: queue}}}
---
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: cart.v2, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: cart}}
  strategy: {canary: {}}
  template:
    metadata: {labels: {app: cart}}
    spec:
      containers:
        - {name: cart, image: "cart:1", args: [--token, planted], resources: {requests: {cpu: 100m, memory: 64Mi}}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: shop}
spec: {hard: {count/pods: "20"}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: policy}
webhooks:
  - name: pods.policy.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: {service: {name: api, namespace: default}}
    rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: default}
spec:
  limits: {cpu: 8}
  template:
    spec:
      requirements:
        - {key: kubernetes.io/arch, operator: In, values: [amd64]}
        - {key: karpenter.sh/capacity-type, operator: In, values: [spot]}
