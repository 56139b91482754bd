# In a zone outage, wiki misses its limit and has no fix. thumbnails has a fix, but stays within its limit.
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: example, region: us-east-1, version: "1.34"}
availabilityZones: [us-east-1a, us-east-1b, us-east-1c]
vpc:
  nat: {gateway: HighlyAvailable}
  clusterEndpoints: {publicAccess: true, privateAccess: true}
managedNodeGroups:
- {name: general, instanceType: m6i.xlarge, minSize: 3, desiredCapacity: 3, maxSize: 3, privateNetworking: true}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: wiki, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: wiki}}
  template:
    metadata: {labels: {app: wiki}}
    spec:
      volumes: [{name: files, persistentVolumeClaim: {claimName: files}}]
      containers:
      - name: main
        image: example.com/wiki:1
        ports: [{containerPort: 8080}]
        readinessProbe: {tcpSocket: {port: 8080}}
        volumeMounts: [{name: files, mountPath: /data}]
        resources: {requests: {cpu: 100m, memory: 128Mi}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: files, namespace: default}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: wiki, namespace: default}
spec: {selector: {app: wiki}, ports: [{port: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: wiki
  namespace: default
  annotations: {alb.ingress.kubernetes.io/scheme: internet-facing, alb.ingress.kubernetes.io/target-type: ip}
spec: {ingressClassName: alb, defaultBackend: {service: {name: wiki, port: {number: 8080}}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: thumbnails, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: thumbnails}}
  template:
    metadata: {labels: {app: thumbnails}}
    spec:
      containers:
      - name: main
        image: example.com/thumbnails:1
        ports: [{containerPort: 8080}]
        readinessProbe: {tcpSocket: {port: 8080}}
        resources: {requests: {cpu: 100m, memory: 128Mi}}
---
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata: {name: thumbnails, namespace: default}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: thumbnails}
  minReplicas: 1
  maxReplicas: 4
---
apiVersion: v1
kind: Service
metadata: {name: thumbnails, namespace: default}
spec: {selector: {app: thumbnails}, ports: [{port: 8080}]}
