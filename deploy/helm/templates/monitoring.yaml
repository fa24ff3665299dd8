{{- if .Values.monitoring.enabled -}}
{{- $name := include "omnikv.name" . -}}
{{- /* The rules need one job for each cluster, with omnikv in its name. */ -}}
{{- $job := printf "omnikv/%s/%s" .Release.Namespace $name -}}
{{- $labels := merge (include "omnikv.labels" (list . $name) | fromYaml) .Values.monitoring.labels -}}
{{- $rules := .Files.Get "files/alerts.yaml" | fromYaml -}}
{{- /* Each release alerts only for its own job, or two releases would report everything twice. */ -}}
{{- range $group := $rules.groups -}}
{{- range $rule := $group.rules -}}
{{- $_ := set $rule "expr" (printf "(%s) and on (job) label_replace(vector(1), \"job\", %q, \"\", \"\")" $rule.expr $job) -}}
{{- end -}}
{{- end -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ quote $name }}
  podMetricsEndpoints:
    - port: http
      interval: 10s
      relabelings:
        - action: replace
          targetLabel: job
          replacement: {{ $job }}
        # A pod's address changes with each restart, but its name does not.
        - action: replace
          targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
