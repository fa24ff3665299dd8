# Keeps an encrypted archive of the cluster in deploy/kubernetes.yaml in a bucket. Set the image and
# the bucket below, and create the Secrets as docs/operate/buckets-and-encryption.md says.

apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: omnikv-backup
spec:
  serviceName: omnikv-backup
  # An archive has one writer.
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: omnikv-backup
  template:
    metadata:
      labels:
        app.kubernetes.io/name: omnikv-backup
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: omnikv-backup
          image: registry.example/omnikv:0.6.0
          args:
            - backup
            - s3://BUCKET/omnikv
            - --follow
            - --keep=7d
            - --key-file=/etc/omnikv/backup.key
            - --url=omnikv://omnikv-0.omnikv,omnikv-1.omnikv,omnikv-2.omnikv?credentials=/etc/omnikv/client.pem
          # With a role, set serviceAccountName, and leave the access keys out of this Secret.
          envFrom:
            - secretRef:
                name: omnikv-backup-bucket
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
            - name: credentials
              mountPath: /etc/omnikv
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: credentials
          projected:
            sources:
              - secret:
                  name: omnikv-backup
              - secret:
                  name: omnikv-backup-key
            # This is 0440: only root and the fsGroup can read the files.
            defaultMode: 288
        # A snapshot is downloaded here before it is verified.
        - name: tmp
          emptyDir: {}
