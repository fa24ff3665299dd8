{{- $name := include "omnikv.name" . -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels:
    {{- include "omnikv.podLabels" (list . (print $name "-test")) | nindent 4 }}
  annotations:
    helm.sh/hook: test
    # The pod stays after the test, so that `helm test --logs` can read its log.
    helm.sh/hook-delete-policy: before-hook-creation
    {{- with .Values.pod.annotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  restartPolicy: Never
  # This account may read the StatefulSet and its pods.
  serviceAccountName: {{ $name }}-update
  {{- include "omnikv.podSpec" . | nindent 2 }}
  containers:
    - name: test
      image: {{ include "omnikv.toolsImage" . }}
      command: [node, /opt/omnikv/dist/esm/smoke-test.js]
      args:
        - {{ include "omnikv.members" . }}
        - /etc/omnikv/token
        - {{ $name }}-redis.$(NAMESPACE).svc
        - {{ if not .Values.tls.enabled }}none{{ else if .Values.tls.secret }}/etc/omnikv/tls.crt{{ else }}authority{{ end }}
        - $(NAMESPACE)
        - {{ quote $name }}
        - {{ include "omnikv.templateHash" . | quote }}
      env:
        {{- include "omnikv.namespaceVariable" . | nindent 8 }}
        {{- include "omnikv.passwordVariable" . | nindent 8 }}
      {{- include "omnikv.smallResources" . | nindent 6 }}
      {{- include "omnikv.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - name: credential
          mountPath: /var/lib/omnikv
        - name: secrets
          mountPath: /etc/omnikv
          readOnly: true
  volumes:
    - name: credential
      emptyDir: {}
    - name: secrets
      projected:
        defaultMode: 288
        sources:
          - secret:
              name: {{ include "omnikv.secret" . }}
              items:
                - key: token
                  path: token
          {{- with .Values.tls.secret }}
          - secret:
              name: {{ quote . }}
              items:
                - key: tls.crt
                  path: tls.crt
          {{- end }}
