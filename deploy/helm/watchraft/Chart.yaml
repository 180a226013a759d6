apiVersion: v2
name: watchraft
description: A Raft-replicated, watchable key-value store, wire-compatible with etcd v3
type: application
version: 0.3.0
appVersion: 0.3.0
