apiVersion: v2
name: parking
description: A distributed system for learning, whose nodes keep one list of vehicles
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.27.0-0"
keywords: [crdt, gossip, serf, failover, learning]
