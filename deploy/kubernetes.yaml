# Three omnikv nodes. Set the image below, and see docs/operate/kubernetes.md.
#
#   omnikv token | kubectl create secret generic omnikv --from-file=token=/dev/stdin
#   kubectl apply -f deploy/kubernetes.yaml
#
# This file is output of the chart in deploy/helm. To write it: npm run generate -- manifests
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "omnikv"
  labels:
    app.kubernetes.io/name: "omnikv"
    app.kubernetes.io/instance: "omnikv"
    app.kubernetes.io/part-of: omnikv
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: "omnikv"
---
apiVersion: v1
kind: Service
metadata:
  name: "omnikv"
  labels:
    app.kubernetes.io/name: "omnikv"
    app.kubernetes.io/instance: "omnikv"
    app.kubernetes.io/part-of: omnikv
spec:
  clusterIP: None
  # The nodes must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "omnikv"
  ports:
    - name: omnikv
      port: 16664
    - name: http
      port: 16680
---
# Redis clients connect here, and reach only gateways that have a quorum.
apiVersion: v1
kind: Service
metadata:
  name: omnikv-redis
  labels:
    app.kubernetes.io/name: "omnikv"
    app.kubernetes.io/instance: "omnikv"
    app.kubernetes.io/part-of: omnikv
spec:
  # The order between two connections of one client holds only within one gateway.
  sessionAffinity: ClientIP
  sessionAffinityConfig:
    clientIP:
      timeoutSeconds: 86400
  selector:
    app.kubernetes.io/name: "omnikv"
  ports:
    - name: redis
      port: 6379
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "omnikv"
  labels:
    app.kubernetes.io/name: "omnikv"
    app.kubernetes.io/instance: "omnikv"
    app.kubernetes.io/part-of: omnikv
  annotations:
    omnikv/template: "3b5233af92e76ec4"
spec:
  serviceName: "omnikv"
  # --members must list exactly this many pods.
  replicas: 3
  # No pod is ready without a quorum, so the pods cannot start one after another.
  podManagementPolicy: Parallel
  # A rolling update would delete a pod even while another one is down, and so end the quorum. The
  # chart's Job or deploy/update-pods.sh replaces the pods within the disruption budget instead.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      app.kubernetes.io/name: "omnikv"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "omnikv"
        app.kubernetes.io/instance: "omnikv"
        app.kubernetes.io/part-of: omnikv
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tmp
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 15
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
          # Two pods on one machine would fail together.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: "omnikv"
          # A volume binds its pod to a zone for good, so the first placement matters.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: "omnikv"
      containers:
        - name: omnikv
          image: "registry.example/omnikv:0.12.0"
          args:
            - run
            - --members=omnikv-0.omnikv.$(NAMESPACE).svc,omnikv-1.omnikv.$(NAMESPACE).svc,omnikv-2.omnikv.$(NAMESPACE).svc
            - --token-file=/etc/omnikv/token
            - --http=[::]:16680
            - --redis=[::]:6379
            - --redis-names=omnikv-redis,omnikv-redis.$(NAMESPACE),omnikv-redis.$(NAMESPACE).svc,omnikv-redis.$(NAMESPACE).svc.cluster.local
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: OMNIKV_REDIS_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: "omnikv"
                  key: password
                  optional: true
            # Kubernetes 1.35 and newer copy this label from the machine. Before that, the value is empty.
            - name: OMNIKV_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
          ports:
            - name: omnikv
              containerPort: 16664
            - name: http
              containerPort: 16680
            - name: redis
              containerPort: 6379
          # The node answers only after it has read its log, which can take a while.
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
          # kubectl describe then shows the last lines of a node that has exited or was killed.
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests:
              cpu: "500m"
              memory: 1Gi
            # The node derives from this limit how much data it accepts.
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/omnikv
            - name: token
              mountPath: /etc/omnikv
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: token
          secret:
            secretName: "omnikv"
            # This is 0440: only root and the fsGroup can read the token.
            defaultMode: 288
        # Backup, restore and import keep their temporary files here, and not on the data volume.
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
