# The Deployments and Services of Online Boutique, cut down to what traffic needs.
# Source: GoogleCloudPlatform/microservices-demo, kubernetes-manifests/. Copyright Google LLC, Apache-2.0.
apiVersion: apps/v1
kind: Deployment
metadata: {name: adservice}
spec:
  template:
    metadata:
      labels: {app: adservice}
    spec:
      terminationGracePeriodSeconds: 5
      containers:
      - name: server
        image: adservice
        resources:
          requests: {cpu: 200m, memory: 180Mi}
          limits: {cpu: 300m, memory: 300Mi}
        readinessProbe:
          initialDelaySeconds: 20
          periodSeconds: 15
          grpc: {port: 9555}
        livenessProbe:
          initialDelaySeconds: 20
          periodSeconds: 15
          grpc: {port: 9555}
---
apiVersion: v1
kind: Service
metadata: {name: adservice}
spec:
  type: ClusterIP
  selector: {app: adservice}
  ports:
  - {name: grpc, port: 9555, targetPort: 9555}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cartservice}
spec:
  template:
    metadata:
      labels: {app: cartservice}
    spec:
      terminationGracePeriodSeconds: 5
      containers:
      - name: server
        image: cartservice
        resources:
          requests: {cpu: 200m, memory: 64Mi}
          limits: {cpu: 300m, memory: 128Mi}
        readinessProbe:
          initialDelaySeconds: 15
          grpc: {port: 7070}
        livenessProbe:
          initialDelaySeconds: 15
          periodSeconds: 10
          grpc: {port: 7070}
        env:
        - {name: REDIS_ADDR, value: 'redis-cart:6379'}
---
apiVersion: v1
kind: Service
metadata: {name: cartservice}
spec:
  type: ClusterIP
  selector: {app: cartservice}
  ports:
  - {name: grpc, port: 7070, targetPort: 7070}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: redis-cart}
spec:
  template:
    metadata:
      labels: {app: redis-cart}
    spec:
      containers:
      - name: redis
        image: redis:alpine
        readinessProbe:
          periodSeconds: 5
          tcpSocket: {port: 6379}
        livenessProbe:
          periodSeconds: 5
          tcpSocket: {port: 6379}
        resources:
          limits: {memory: 256Mi, cpu: 125m}
          requests: {cpu: 70m, memory: 200Mi}
---
apiVersion: v1
kind: Service
metadata: {name: redis-cart}
spec:
  type: ClusterIP
  selector: {app: redis-cart}
  ports:
  - {name: tcp-redis, port: 6379, targetPort: 6379}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: checkoutservice}
spec:
  template:
    metadata:
      labels: {app: checkoutservice}
    spec:
      containers:
      - name: server
        image: checkoutservice
        readinessProbe:
          grpc: {port: 5050}
        livenessProbe:
          grpc: {port: 5050}
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: 200m, memory: 128Mi}
        env:
        - {name: PRODUCT_CATALOG_SERVICE_ADDR, value: 'productcatalogservice:3550'}
        - {name: SHIPPING_SERVICE_ADDR, value: 'shippingservice:50051'}
        - {name: PAYMENT_SERVICE_ADDR, value: 'paymentservice:50051'}
        - {name: EMAIL_SERVICE_ADDR, value: 'emailservice:5000'}
        - {name: CURRENCY_SERVICE_ADDR, value: 'currencyservice:7000'}
        - {name: CART_SERVICE_ADDR, value: 'cartservice:7070'}
---
apiVersion: v1
kind: Service
metadata: {name: checkoutservice}
spec:
  type: ClusterIP
  selector: {app: checkoutservice}
  ports:
  - {name: grpc, port: 5050, targetPort: 5050}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: currencyservice}
spec:
  template:
    metadata:
      labels: {app: currencyservice}
    spec:
      terminationGracePeriodSeconds: 5
      containers:
      - name: server
        image: currencyservice
        readinessProbe:
          grpc: {port: 7000}
        livenessProbe:
          grpc: {port: 7000}
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: 200m, memory: 128Mi}
---
apiVersion: v1
kind: Service
metadata: {name: currencyservice}
spec:
  type: ClusterIP
  selector: {app: currencyservice}
  ports:
  - {name: grpc, port: 7000, targetPort: 7000}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: emailservice}
spec:
  template:
    metadata:
      labels: {app: emailservice}
    spec:
      terminationGracePeriodSeconds: 5
      containers:
      - name: server
        image: emailservice
        readinessProbe:
          periodSeconds: 5
          grpc: {port: 8080}
        livenessProbe:
          periodSeconds: 5
          grpc: {port: 8080}
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: 200m, memory: 128Mi}
---
apiVersion: v1
kind: Service
metadata: {name: emailservice}
spec:
  type: ClusterIP
  selector: {app: emailservice}
  ports:
  - {name: grpc, port: 5000, targetPort: 8080}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: frontend}
spec:
  template:
    metadata:
      labels: {app: frontend}
    spec:
      containers:
      - name: server
        image: frontend
        readinessProbe:
          initialDelaySeconds: 10
          httpGet: {path: /_healthz, port: 8080}
        livenessProbe:
          initialDelaySeconds: 10
          httpGet: {path: /_healthz, port: 8080}
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: 200m, memory: 128Mi}
        env:
        - {name: PRODUCT_CATALOG_SERVICE_ADDR, value: 'productcatalogservice:3550'}
        - {name: CURRENCY_SERVICE_ADDR, value: 'currencyservice:7000'}
        - {name: CART_SERVICE_ADDR, value: 'cartservice:7070'}
        - {name: RECOMMENDATION_SERVICE_ADDR, value: 'recommendationservice:8080'}
        - {name: SHIPPING_SERVICE_ADDR, value: 'shippingservice:50051'}
        - {name: CHECKOUT_SERVICE_ADDR, value: 'checkoutservice:5050'}
        - {name: AD_SERVICE_ADDR, value: 'adservice:9555'}
        - {name: SHOPPING_ASSISTANT_SERVICE_ADDR, value: 'shoppingassistantservice:80'}
---
apiVersion: v1
kind: Service
metadata: {name: frontend}
spec:
  type: ClusterIP
  selector: {app: frontend}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: v1
kind: Service
metadata: {name: frontend-external}
spec:
  type: LoadBalancer
  selector: {app: frontend}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: loadgenerator}
spec:
  replicas: 1
  template:
    metadata:
      labels: {app: loadgenerator}
    spec:
      terminationGracePeriodSeconds: 5
      containers:
      - name: main
        image: loadgenerator
        resources:
          requests: {cpu: 300m, memory: 256Mi}
          limits: {cpu: 500m, memory: 512Mi}
        env:
        - {name: FRONTEND_ADDR, value: 'frontend:80'}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: paymentservice}
spec:
  template:
    metadata:
      labels: {app: paymentservice}
    spec:
      terminationGracePeriodSeconds: 5
      containers:
      - name: server
        image: paymentservice
        readinessProbe:
          grpc: {port: 50051}
        livenessProbe:
          grpc: {port: 50051}
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: 200m, memory: 128Mi}
---
apiVersion: v1
kind: Service
metadata: {name: paymentservice}
spec:
  type: ClusterIP
  selector: {app: paymentservice}
  ports:
  - {name: grpc, port: 50051, targetPort: 50051}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: productcatalogservice}
spec:
  template:
    metadata:
      labels: {app: productcatalogservice}
    spec:
      terminationGracePeriodSeconds: 5
      containers:
      - name: server
        image: productcatalogservice
        readinessProbe:
          grpc: {port: 3550}
        livenessProbe:
          grpc: {port: 3550}
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: 200m, memory: 128Mi}
---
apiVersion: v1
kind: Service
metadata: {name: productcatalogservice}
spec:
  type: ClusterIP
  selector: {app: productcatalogservice}
  ports:
  - {name: grpc, port: 3550, targetPort: 3550}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: recommendationservice}
spec:
  template:
    metadata:
      labels: {app: recommendationservice}
    spec:
      terminationGracePeriodSeconds: 5
      containers:
      - name: server
        image: recommendationservice
        readinessProbe:
          periodSeconds: 5
          grpc: {port: 8080}
        livenessProbe:
          periodSeconds: 5
          grpc: {port: 8080}
        resources:
          requests: {cpu: 100m, memory: 220Mi}
          limits: {cpu: 200m, memory: 450Mi}
        env:
        - {name: PRODUCT_CATALOG_SERVICE_ADDR, value: 'productcatalogservice:3550'}
---
apiVersion: v1
kind: Service
metadata: {name: recommendationservice}
spec:
  type: ClusterIP
  selector: {app: recommendationservice}
  ports:
  - {name: grpc, port: 8080, targetPort: 8080}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shippingservice}
spec:
  template:
    metadata:
      labels: {app: shippingservice}
    spec:
      containers:
      - name: server
        image: shippingservice
        readinessProbe:
          periodSeconds: 5
          grpc: {port: 50051}
        livenessProbe:
          grpc: {port: 50051}
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: 200m, memory: 128Mi}
---
apiVersion: v1
kind: Service
metadata: {name: shippingservice}
spec:
  type: ClusterIP
  selector: {app: shippingservice}
  ports:
  - {name: grpc, port: 50051, targetPort: 50051}
