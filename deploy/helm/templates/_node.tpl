{{/* The pod template of the nodes. */}}
{{- define "omnikv.nodeTemplate" -}}
{{- $name := include "omnikv.name" . -}}
{{- if and .Values.tls.secret (not .Values.tls.enabled) -}}
{{- fail "tls.secret is set, but tls.enabled is false" -}}
{{- end -}}
metadata:
  {{- include "omnikv.podMetadata" (list . $name (dict "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "tmp")) | nindent 2 }}
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 15
  {{- include "omnikv.podSpec" . | nindent 2 }}
  {{- if ne .Values.spread "none" }}
  affinity:
    podAntiAffinity:
      # Two pods on one machine would fail together.
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: {{ quote $name }}
      # A volume binds its pod to a zone for good, so the first placement matters.
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: topology.kubernetes.io/zone
            labelSelector:
              matchLabels:
                app.kubernetes.io/name: {{ quote $name }}
  {{- end }}
  {{- if eq .Values.spread "zones" }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      minDomains: 3
      whenUnsatisfiable: DoNotSchedule
      labelSelector:
        matchLabels:
          app.kubernetes.io/name: {{ quote $name }}
  {{- end }}
  containers:
    - name: omnikv
      image: {{ include "omnikv.image" . }}
      args:
        - run
        - --members={{ include "omnikv.members" . }}
        - --token-file=/etc/omnikv/token
        - --http=[::]:16680
        - --redis=[::]:6379
        {{- if not .Values.tls.enabled }}
        - --no-redis-tls
        {{- else if .Values.tls.secret }}
        - --redis-certificate=/etc/omnikv-tls/tls.crt
        - --redis-key=/etc/omnikv-tls/tls.key
        {{- else }}
        - --redis-names={{ $name }}-redis,{{ $name }}-redis.$(NAMESPACE),{{ $name }}-redis.$(NAMESPACE).svc,{{ $name }}-redis.$(NAMESPACE).svc.cluster.local
        {{- end }}
        {{- if .Values.clusterMode }}
        - --cluster-mode
        {{- end }}
        {{- with .Values.leaderZone }}
        - --leader-zone={{ . }}
        {{- end }}
      env:
        {{- include "omnikv.namespaceVariable" . | nindent 8 }}
        {{- include "omnikv.passwordVariable" . | nindent 8 }}
        # Kubernetes 1.35 and newer copy this label from the machine. Before that, the value is empty.
        - name: OMNIKV_ZONE
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['topology.kubernetes.io/zone']
        {{- range $variable, $value := .Values.env }}
        - name: {{ quote $variable }}
          value: {{ quote $value }}
        {{- end }}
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
          cpu: {{ quote .Values.cpu }}
          memory: {{ .Values.memory }}
        # The node derives from this limit how much data it accepts.
        limits:
          memory: {{ .Values.memory }}
      {{- include "omnikv.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - name: data
          mountPath: /var/lib/omnikv
        - name: token
          mountPath: /etc/omnikv
          readOnly: true
        {{- if .Values.tls.secret }}
        # A mount with subPath would never get a renewed certificate.
        - name: tls
          mountPath: /etc/omnikv-tls
          readOnly: true
        {{- end }}
        - name: tmp
          mountPath: /tmp
  volumes:
    - name: token
      secret:
        secretName: {{ include "omnikv.secret" . }}
        # This is 0440: only root and the fsGroup can read the token.
        defaultMode: 288
    {{- with .Values.tls.secret }}
    - name: tls
      secret:
        secretName: {{ quote . }}
        defaultMode: 288
    {{- end }}
    # Backup, restore and import keep their temporary files here, and not on the data volume.
    - name: tmp
      emptyDir: {}
{{- end }}
