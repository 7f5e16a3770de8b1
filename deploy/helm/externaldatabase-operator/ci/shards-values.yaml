shards:
  - name: main
    classSelector: shard notin (eu, us)
    default: true
  - name: eu
    classSelector: shard=eu
  - name: us
    classSelector: shard=us
    resources:
      limits: { memory: 2Gi }
