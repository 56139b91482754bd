replicaCount: 1
cpu: 500m
