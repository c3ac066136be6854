# Three voters, each with a volume.
ledger: raft
persistence: {enabled: true, size: 2Gi, storageClass: fast}
