{{- /*
The Job is no hook, because a hook may wait for healthy pods, and so never deliver the update that
heals them. A Job cannot be changed, so its name has a hash of its spec. The hash also covers Helm's
revision, so that `helm upgrade` repeats a failed update. `helm template` always has revision 1.
*/ -}}
{{- define "omnikv.updateSpec" -}}
{{- $name := include "omnikv.name" . -}}
backoffLimit: 10
podFailurePolicy:
  rules:
    # The program has given up, and must evict no more pods.
    - action: FailJob
      onExitCodes:
        containerName: update
        operator: In
        values: [3]
    - action: Ignore
      onPodConditions:
        - type: DisruptionTarget
          status: 'True'
template:
  metadata:
    {{- /* A mesh's proxy would keep the Job from ending, and the Job calls only the API server. */}}
    {{- $annotations := dict "linkerd.io/inject" "disabled" "consul.hashicorp.com/connect-inject" "false" }}
    {{- $metadata := include "omnikv.podMetadata" (list . (print $name "-update") $annotations) | fromYaml }}
    {{- $labels := dict "sidecar.istio.io/inject" "false" "kuma.io/sidecar-injection" "disabled" }}
    {{- merge (dict "labels" $labels) $metadata | toYaml | nindent 4 }}
  spec:
    restartPolicy: Never
    serviceAccountName: {{ $name }}-update
    {{- include "omnikv.podSpec" . | nindent 4 }}
    containers:
      - name: update
        image: {{ include "omnikv.toolsImage" . }}
        command: [node, /opt/omnikv/dist/esm/update-pods.js]
        args:
          - $(NAMESPACE)
          - {{ quote $name }}
          - {{ include "omnikv.templateHash" . | quote }}
          - {{ int .Values.update.timeoutSeconds | quote }}
        env:
          {{- include "omnikv.namespaceVariable" . | nindent 10 }}
        terminationMessagePolicy: FallbackToLogsOnError
        {{- include "omnikv.smallResources" . | nindent 8 }}
        {{- include "omnikv.containerSecurity" . | nindent 8 }}
{{- end -}}

{{- $name := include "omnikv.name" . -}}
{{- $labels := include "omnikv.labels" (list . (print $name "-update")) -}}
{{- $spec := include "omnikv.updateSpec" . -}}
{{- $pods := list -}}
{{- range until (int .Values.replicas) }}{{ $pods = append $pods (printf "%s-%d" $name .) }}{{ end -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-update
  labels:
    {{- $labels | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-update
  labels:
    {{- $labels | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ quote $name }}]
    verbs: [get]
  - apiGroups: ['']
    resources: [pods]
    resourceNames: {{ toJson $pods }}
    verbs: [get]
  - apiGroups: ['']
    resources: [pods/eviction]
    resourceNames: {{ toJson $pods }}
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-update
  labels:
    {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-update
subjects:
  - kind: ServiceAccount
    name: {{ $name }}-update
    namespace: {{ quote .Release.Namespace }}
{{- $hash := print .Release.Revision $spec | sha256sum | trunc 8 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-update-{{ $hash }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  {{- $spec | nindent 2 }}
---
# A failed upgrade leaves the finished Job above in place, and a rollback adopts that instead of running
# it again. Helm always runs a hook. Two Jobs at once are safe, because each eviction names a pod's uid.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-rollback-{{ $hash }}
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    helm.sh/hook: post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- $spec | nindent 2 }}
