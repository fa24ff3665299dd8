{{- $name := include "omnikv.name" . -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 | int -}}
{{- if and (gt $running (int .Values.replicas)) (not .Values.membersRemoved) -}}
{{- fail (printf "%s has %d nodes, and replicas=%d would stop members without removing them. First run omnikv member remove for the last pods, and then set membersRemoved=true" $name $running (int .Values.replicas)) -}}
{{- end -}}
{{- include "omnikv.checkImmutable" (dict "root" . "name" $name "prefix" "" "values" .Values) -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  labels:
    {{- include "omnikv.labels" (list . $name) | nindent 4 }}
spec:
  clusterIP: None
  # The nodes must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: {{ quote $name }}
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
  name: {{ $name }}-redis
  labels:
    {{- include "omnikv.labels" (list . $name) | nindent 4 }}
spec:
  # The order between two connections of one client holds only within one gateway.
  sessionAffinity: ClientIP
  sessionAffinityConfig:
    clientIP:
      timeoutSeconds: 86400
  selector:
    app.kubernetes.io/name: {{ quote $name }}
  ports:
    - name: redis
      port: 6379
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote $name }}
  labels:
    {{- include "omnikv.labels" (list . $name) | nindent 4 }}
spec:
  maxUnavailable: 1
  {{- if eq (int .Values.replicas) 1 }}
  # By default, a budget that needs no healthy pod rejects the eviction of an unready one, so no
  # update could repair it. A single pod has no quorum to protect.
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ quote $name }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  labels:
    {{- include "omnikv.labels" (list . $name) | nindent 4 }}
  annotations:
    omnikv/template: {{ include "omnikv.templateHash" . | quote }}
spec:
  serviceName: {{ quote $name }}
  # --members must list exactly this many pods.
  replicas: {{ .Values.replicas }}
  # No pod is ready without a quorum, so the pods cannot start one after another.
  podManagementPolicy: Parallel
  # A rolling update would delete a pod even while another one is down, and so end the quorum. The
  # chart's Job or deploy/update-pods.sh replaces the pods within the disruption budget instead.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ quote $name }}
  template:
    {{- include "omnikv.nodeTemplate" . | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage }}
