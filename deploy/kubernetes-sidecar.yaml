# An application with a Redis gateway in each of its pods. It needs Kubernetes 1.29 or newer. Set the
# two images below, and create the Secret as docs/operate/kubernetes.md says.

apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: shop
  template:
    metadata:
      labels:
        app.kubernetes.io/name: shop
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: omnikv-tmp
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        - name: omnikv-redis
          image: registry.example/omnikv:0.12.0
          # This makes it a sidecar, which starts before the application and stops after it.
          restartPolicy: Always
          # The gateway must write its credential to follow a restored cluster, so it uses a copy.
          command:
            - sh
            - -c
            - install -D -m 600 /etc/omnikv/client.pem /tmp/omnikv/client.pem && exec omnikv "$@"
            - sh
          args:
            - redis
            - --url=omnikv://$(NODES)-0.$(NODES),$(NODES)-1.$(NODES),$(NODES)-2.$(NODES)?credentials=/tmp/omnikv/client.pem
            - --port=6379
            - --password-file=/etc/omnikv/password
            # Every user may write to an emptyDir, so the socket needs a directory of its own.
            - --socket=/tmp/omnikv/redis.sock
          env:
            # The name of the Helm release, or omnikv for the plain manifests.
            - name: NODES
              value: jobs
          # The port is on loopback, where the kubelet cannot reach it.
          startupProbe:
            exec:
              command: [node, -e, "net.connect(6379, '127.0.0.1', () => process.exit())"]
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 60
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
            # The gateway derives from this limit how large a command may be.
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: omnikv-credentials
              mountPath: /etc/omnikv
              readOnly: true
            - name: omnikv-tmp
              mountPath: /tmp
      containers:
        - name: shop
          image: registry.example/shop:1.0.0
          env:
            - name: REDIS_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: shop-omnikv
                  key: password
            - name: REDIS_URL
              value: redis://default:$(REDIS_PASSWORD)@127.0.0.1:6379
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
      volumes:
        - name: omnikv-credentials
          secret:
            secretName: shop-omnikv
            # This is 0440: only root and the fsGroup can read the files.
            defaultMode: 288
        - name: omnikv-tmp
          emptyDir: {}
