# Every free-form string that the model does not need has a made-up secret: planted-comment
apiVersion: v1
kind: Namespace
metadata: {name: shop, annotations: {note: planted-namespace}}
---
apiVersion: v1
kind: Secret
metadata: {name: db, namespace: shop, annotations: {note: planted-secret-annotation}}
data: {key: planted-data}
stringData: {password: planted-string-data}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: web, namespace: shop}
data: {DB_HOST: planted-host, app.ini: "licence = planted-file", CART: "http://a:planted-url@cart/planted-path"}
binaryData: {store.jks: planted-binary}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: web
  namespace: shop
  annotations: {eks.amazonaws.com/role-arn: "arn:aws:iam::111122223333:role/planted-role"}
imagePullSecrets: [{name: planted-pull-secret}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: shop
  annotations: {kubectl.kubernetes.io/last-applied-configuration: planted-applied, note: planted-annotation}
  finalizers: [planted-finalizer]
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata:
      labels: {app: web}
      annotations:
        ad.datadoghq.com/web.checks: planted-check
        vault.hashicorp.com/agent-inject-template-db: planted-template
        proxy.istio.io/config: "proxyMetadata: {TOKEN: planted-proxy}"
    spec:
      serviceAccountName: web
      hostname: planted-hostname
      hostAliases: [{ip: 10.0.0.1, hostnames: [planted-alias]}]
      dnsConfig: {searches: [planted-search], options: [{name: a, value: planted-dns-option}]}
      imagePullSecrets: [{name: planted-pull-secret}]
      securityContext: {sysctls: [{name: a, value: planted-sysctl}], windowsOptions: {gmsaCredentialSpec: planted-gmsa}}
      unknownField: planted-unknown
      volumes:
        - {name: a, secret: {secretName: planted-volume}}
        - {name: b, csi: {driver: a, volumeAttributes: {key: planted-csi}}}
        - {name: c, flexVolume: {driver: a, options: {key: planted-flex}}}
        - {name: d, gitRepo: {repository: "https://planted-git@example.com/a"}}
      initContainers:
        - {name: migrate, image: "example/web:1", command: [migrate, planted-init]}
      containers:
        - name: web
          image: example/web:1
          workingDir: /planted-directory
          command: [serve, planted-command]
          args: [--requirepass, planted-argument, --licence=planted-flag]
          envFrom: [{configMapRef: {name: web}}, {secretRef: {name: planted-reference}}]
          env:
            - {name: MYSQL_DSN, value: "app:planted-dsn@tcp(db:3306)/shop"}
            - {name: OTEL_EXPORTER_OTLP_HEADERS, value: "Authorization=Bearer planted-bearer"}
            - {name: GITHUB_TOKEN_RO, value: planted-token}
            - {name: KEY, valueFrom: {secretKeyRef: {name: db, key: planted-key}}}
          ports: [{containerPort: 80}]
          volumeMounts: [{name: a, mountPath: /planted-mount, subPath: planted-sub-path}]
          resources: {requests: {cpu: 700m, memory: 128Mi}}
          readinessProbe:
            httpGet: {port: 80, host: planted-probe-host, path: "/ready?planted-query", httpHeaders: [{name: a, value: planted-header}]}
          livenessProbe: {exec: {command: [check, planted-probe]}}
          startupProbe: {grpc: {port: 80, service: planted-grpc}}
          lifecycle:
            postStart: {httpGet: {port: 80, path: /planted-start}}
            preStop: {exec: {command: [sh, -c, "curl -u admin:planted-hook localhost/drain"]}}
status: {conditions: [{type: Available, message: planted-status}]}
---
apiVersion: v1
kind: Service
metadata:
  name: web
  namespace: shop
  annotations: {service.beta.kubernetes.io/aws-load-balancer-ssl-cert: planted-certificate}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
  namespace: shop
  annotations:
    alb.ingress.kubernetes.io/target-type: ip
    alb.ingress.kubernetes.io/healthcheck-path: /planted-health
    alb.ingress.kubernetes.io/auth-idp-oidc: '{"issuer": "planted-oidc"}'
    alb.ingress.kubernetes.io/conditions.web: '[{"httpHeaderConfig": {"values": ["planted-condition"]}}]'
    alb.ingress.kubernetes.io/actions.deny: '{"type": "fixed-response", "fixedResponseConfig": {"messageBody": "planted-body"}}'
    alb.ingress.kubernetes.io/load-balancer-attributes: access_logs.s3.prefix=planted-attribute
    alb.ingress.kubernetes.io/target-group-attributes: stickiness.app_cookie.cookie_name=planted-cookie
    nginx.ingress.kubernetes.io/configuration-snippet: planted-snippet
    nginx.ingress.kubernetes.io/auth-url: https://planted-auth.example
spec:
  ingressClassName: alb
  tls: [{hosts: [planted-tls.example], secretName: planted-tls}]
  rules:
    - host: planted-host.example
      http: {paths: [{path: /planted-route, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: web, namespace: shop}
spec:
  hosts: [web]
  http:
    - match: [{headers: {token: {exact: planted-match}}, uri: {prefix: /planted-prefix}}]
      headers: {request: {set: {authorization: planted-set}}}
      route: [{destination: {host: web}, headers: {request: {add: {token: planted-add}}}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: public}]
  hostnames: [planted-route.example]
  rules:
    - matches: [{path: {value: /planted-match}, headers: [{name: token, value: planted-match}]}]
      filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: token, value: planted-filter}]}}]
      backendRefs: [{name: web, port: 80}]
---
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: cart, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: cart}}
  strategy:
    canary:
      steps: [{setWeight: 20}, {analysis: {args: [{name: token, value: planted-step}]}}, {setHeaderRoute: {match: [{headerValue: {exact: planted-canary}}]}}]
  template:
    metadata: {labels: {app: cart}}
    spec: {containers: [{name: cart, image: "example/cart:1", args: [planted-rollout]}]}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: cart, namespace: shop}
spec:
  scaleTargetRef: {name: cart, kind: Rollout}
  minReplicaCount: 1
  maxReplicaCount: 2
  triggers: [{type: rabbitmq, name: planted-trigger, metadata: {host: "amqp://a:planted-keda@mq"}, authenticationRef: {name: planted-auth}}]
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: backup, namespace: shop}
spec:
  schedule: 0 3 * * *
  jobTemplate:
    metadata: {annotations: {note: planted-job}}
    spec: {template: {spec: {containers: [{name: backup, image: "example/backup:1", command: [sh, -c, "dump -pplanted-dump"]}]}}}
---
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: orders, namespace: shop}
spec:
  instances: 1
  storage: {size: 1Gi}
  postgresql: {parameters: {archive_command: planted-parameter}}
  bootstrap: {initdb: {postInitSQL: ["alter user a password 'planted-sql'"]}}
  env: [{name: A, value: planted-operator}]
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: shared}
provisioner: smb.csi.k8s.io
parameters: {password: planted-storage}
mountOptions: [password=planted-mount-option]
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: high}
value: 10
description: planted-description
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: policy}
webhooks:
  - name: pods.policy.example.com
    failurePolicy: Ignore
    clientConfig: {url: "https://policy.example/planted-webhook", caBundle: planted-bundle}
    matchConditions: [{name: a, expression: planted-expression}]
    rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]
---
apiVersion: karpenter.k8s.aws/v1
kind: EC2NodeClass
metadata: {name: default}
spec: {role: planted-role, userData: planted-user-data, tags: {token: planted-tag}}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: agent, namespace: shop}
spec: {values: {licence: planted-values}}
