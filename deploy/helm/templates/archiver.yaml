{{- $archive := .Values.archive -}}
{{- if and $archive.url $archive.storage -}}
{{- fail "set either archive.url or archive.storage, but not both" -}}
{{- else if or $archive.url $archive.storage -}}
{{- $nodes := include "omnikv.name" . -}}
{{- $name := print $nodes "-backup" -}}
{{- include "omnikv.checkImmutable" (dict "root" . "name" $name "prefix" "archive." "values" $archive) -}}
# The archiver has a pod of its own, so that a wrong bucket cannot make the nodes unready.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "omnikv.labels" (list . $name) | nindent 4 }}
spec:
  serviceName: {{ $name }}
  # An archive has one writer.
  replicas: 1
  podManagementPolicy: {{ $archive.podManagementPolicy }}
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata:
      {{- $disposable := ternary "tmp" "tmp,archive" (empty $archive.url) }}
      {{- include "omnikv.podMetadata" (list . $name (dict "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" $disposable)) | nindent 6 }}
    spec:
      {{- with $archive.serviceAccount }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      {{- include "omnikv.podSpec" . | nindent 6 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: {{ quote $nodes }}
      containers:
        - name: omnikv-backup
          image: {{ include "omnikv.toolsImage" . }}
          args:
            - backup
            - {{ $archive.url | default "/var/lib/omnikv/archive" | quote }}
            - --follow
            {{- with $archive.keep }}
            - --keep={{ . }}
            {{- end }}
            {{- with $archive.storage }}
            # This is four fifths of the volume.
            - --max-size={{ div (mul (trimSuffix "Gi" . | atoi) 4096) 5 }}MiB
            {{- end }}
            {{- if $archive.keySecret }}
            - --key-file=/etc/omnikv/backup.key
            {{- end }}
            - --members={{ include "omnikv.members" . }}
            - --token-file=/etc/omnikv/token
            {{- range $archive.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            {{- include "omnikv.namespaceVariable" . | nindent 12 }}
          {{- with $archive.secret }}
          envFrom:
            - secretRef:
                name: {{ quote . }}
          {{- end }}
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
            # An export or a search for a key in this pod needs as much memory as a node.
            limits:
              memory: {{ .Values.memory }}
          {{- include "omnikv.containerSecurity" . | nindent 10 }}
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
                  name: {{ include "omnikv.secret" . }}
                  items:
                    - key: token
                      path: token
              {{- with $archive.keySecret }}
              - secret:
                  name: {{ quote . }}
                  items:
                    - key: backup.key
                      path: backup.key
              {{- end }}
            # This is 0440: only root and the fsGroup can read the files.
            defaultMode: 288
        # A snapshot is downloaded here before it is verified.
        - name: tmp
          emptyDir: {}
  {{- if $archive.url }}
        - name: archive
          emptyDir: {}
  {{- else }}
  volumeClaimTemplates:
    - metadata:
        name: archive
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $archive.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $archive.storage }}
  {{- end }}
{{- else if or $archive.secret $archive.keySecret $archive.serviceAccount -}}
{{- fail "the archive has settings, but neither archive.url nor archive.storage, so no backup would run" -}}
{{- end }}
