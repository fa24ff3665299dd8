{{/* The name of the nodes' StatefulSet, with which all other names begin. */}}
{{- define "omnikv.name" -}}
{{- $name := .Values.fullnameOverride | default .Release.Name -}}
{{- /* A longer name would be accepted, but the archiver's pod could not get its revision label. */ -}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,43}[a-z0-9])?$" $name) -}}
{{- fail (printf "the name %q must begin with a letter, and have at most 45 lowercase letters, digits and hyphens; choose another, or set fullnameOverride" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{- define "omnikv.image" -}}
{{ required "set image to the image that you have built from deploy/Dockerfile" .Values.image | quote }}
{{- end }}

{{- define "omnikv.toolsImage" -}}
{{ .Values.toolsImage | default .Values.image | quote }}
{{- end }}

{{- define "omnikv.secret" -}}
{{ required "set secret to the name of a Secret with the key token" .Values.secret | quote }}
{{- end }}

{{/* The pods' addresses. The kubelet fills in the namespace, so the plain manifests work in any. */}}
{{- define "omnikv.members" -}}
{{- $name := include "omnikv.name" . -}}
{{- range $ordinal := until (int .Values.replicas) -}}
{{ if $ordinal }},{{ end }}{{ $name }}-{{ $ordinal }}.{{ $name }}.$(NAMESPACE).svc
{{- end -}}
{{- end }}

{{- define "omnikv.namespaceVariable" -}}
- name: NAMESPACE
  valueFrom:
    fieldRef:
      fieldPath: metadata.namespace
{{- end }}

{{- define "omnikv.passwordVariable" -}}
- name: OMNIKV_REDIS_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ include "omnikv.secret" . }}
      key: password
      optional: true
{{- end }}

{{/*
The next two take a list of the root context and a name. The label with that name is the only one
that selectors use, so each kind of pod needs another name, or it would join the nodes' budget.
No label has a version, because a new one would replace the pods.
*/}}
{{- define "omnikv.labels" -}}
app.kubernetes.io/name: {{ index . 1 | quote }}
app.kubernetes.io/instance: {{ (index . 0).Release.Name | quote }}
app.kubernetes.io/part-of: omnikv
{{- end }}

{{- define "omnikv.podLabels" -}}
{{- $own := include "omnikv.labels" . -}}
{{- $labels := (index . 0).Values.pod.labels -}}
{{- range $key := keys (fromYaml $own) -}}
{{- if hasKey $labels $key }}{{ fail (printf "pod.labels cannot have %s, which the chart sets" $key) }}{{ end -}}
{{- end -}}
{{ $own }}
{{- with $labels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The list's third element has annotations that take precedence over those of the values. */}}
{{- define "omnikv.podMetadata" -}}
labels:
  {{- include "omnikv.podLabels" . | nindent 2 }}
annotations:
  {{- merge (index . 2) ((index . 0).Values.pod.annotations | default dict) | toYaml | nindent 2 }}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "omnikv.podSpec" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.pod.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.pod.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.pod.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "omnikv.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* For the Job and the test. A namespace with a quota rejects pods without these. */}}
{{- define "omnikv.smallResources" -}}
resources:
  requests:
    cpu: 50m
    memory: 128Mi
  limits:
    memory: 256Mi
{{- end }}

{{/* Tells the update Job whether the StatefulSet has the template that the Job was rendered with. */}}
{{- define "omnikv.templateHash" -}}
{{ include "omnikv.nodeTemplate" . | fromYaml | toJson | sha256sum | trunc 16 }}
{{- end }}
