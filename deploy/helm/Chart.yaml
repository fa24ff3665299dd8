apiVersion: v2
name: omnikv
description: A replicated, strongly consistent key-value store with one Redis URL that survives the loss of a pod
type: application
version: 0.12.0
appVersion: 0.12.0
# Older releases lack the Job's failure policy and the minimum number of zones.
kubeVersion: '>=1.27.0-0'
keywords: [redis, key-value, job-queue, database]
