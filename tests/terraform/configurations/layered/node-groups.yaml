system:
  scale: 0.5
search:
  instance_types: [r6i.xlarge, r5.xlarge]
  disk_size: 100
  labels:
    workload: search
indexer:
  enabled: false
