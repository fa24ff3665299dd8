# Keeps an archive of the cluster in deploy/kubernetes.yaml. Set the image and the size of the volume
# below, and create the Secret as docs/operate/back-up-and-restore.md says.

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
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: omnikv
      containers:
        - name: omnikv-backup
          image: registry.example/omnikv:0.6.0
          args:
            - backup
            - /var/lib/omnikv/archive
            - --follow
            - --keep=7d
            # Keep this below the size of the volume.
            - --max-size=40GiB
            - --url=omnikv://omnikv-0.omnikv,omnikv-1.omnikv,omnikv-2.omnikv?credentials=/etc/omnikv/client.pem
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
            - name: archive
              mountPath: /var/lib/omnikv
            - name: credentials
              mountPath: /etc/omnikv
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: credentials
          secret:
            secretName: omnikv-backup
            # This is 0440: only root and the fsGroup can read the file.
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
