# Keeps an archive of the cluster in deploy/kubernetes.yaml in a volume. Set the image and the
# size of the volume below.
#
# This file is output of the chart in deploy/helm. To write it: npm run generate -- manifests
---
# The archiver has a pod of its own, so that a wrong bucket cannot make the nodes unready.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: omnikv-backup
  labels:
    app.kubernetes.io/name: "omnikv-backup"
    app.kubernetes.io/instance: "omnikv"
    app.kubernetes.io/part-of: omnikv
spec:
  serviceName: omnikv-backup
  # An archive has one writer.
  replicas: 1
  podManagementPolicy: OrderedReady
  selector:
    matchLabels:
      app.kubernetes.io/name: omnikv-backup
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "omnikv-backup"
        app.kubernetes.io/instance: "omnikv"
        app.kubernetes.io/part-of: omnikv
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tmp
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: "omnikv"
      containers:
        - name: omnikv-backup
          image: "registry.example/omnikv:0.12.0"
          args:
            - backup
            - "/var/lib/omnikv/archive"
            - --follow
            # This is four fifths of the volume.
            - --max-size=40960MiB
            - --members=omnikv-0.omnikv.$(NAMESPACE).svc,omnikv-1.omnikv.$(NAMESPACE).svc,omnikv-2.omnikv.$(NAMESPACE).svc
            - --token-file=/etc/omnikv/token
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
            # An export or a search for a key in this pod needs as much memory as a node.
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            # The archiver keeps its credential here, where other commands in this pod find it.
            - name: archive
              mountPath: /var/lib/omnikv
            - name: secrets
              mountPath: /etc/omnikv
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: secrets
          projected:
            sources:
              - secret:
                  name: "omnikv"
                  items:
                    - key: token
                      path: token
            # This is 0440: only root and the fsGroup can read the files.
            defaultMode: 288
        # A snapshot is downloaded here before it is verified.
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: archive
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
