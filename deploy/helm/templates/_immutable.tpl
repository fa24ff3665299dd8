{{/*
Fails if the values would change a field of a running StatefulSet that Kubernetes keeps immutable.
Helm would otherwise apply all other resources first, and leave half of an upgrade.
*/}}
{{- define "omnikv.checkImmutable" -}}
{{- $namespace := .root.Release.Namespace -}}
{{- with (lookup "apps/v1" "StatefulSet" $namespace .name).spec -}}
{{- $claim := .volumeClaimTemplates | default list | first | default dict -}}
{{- $running := dict "storage" (dig "spec" "resources" "requests" "storage" "" $claim) -}}
{{- if and $claim $.values.storage -}}
{{- $_ := set $running "storageClass" (dig "spec" "storageClassName" "" $claim) -}}
{{- end -}}
{{- if $.values.podManagementPolicy -}}
{{- $_ := set $running "podManagementPolicy" .podManagementPolicy -}}
{{- end -}}
{{- range $key, $old := $running -}}
{{- $new := get $.values $key -}}
{{- $isSame := eq $old $new -}}
{{- if and (eq $key "storage") $old $new -}}
{{- $isSame = eq (include "omnikv.bytes" $old) (include "omnikv.bytes" $new) -}}
{{- end -}}
{{- if not $isSame -}}
{{- fail (printf "Kubernetes cannot change %s%s from %q to %q in the StatefulSet %s, so nothing was applied. Keep the old value, or first run kubectl -n %s delete statefulset %s --cascade=orphan, which changes no existing volume" $.prefix $key $old $new $.name $namespace $.name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The API server stores a size in its own spelling, such as 1536Mi for 1.5Gi. */}}
{{- define "omnikv.bytes" -}}
{{- $units := dict "m" 0.001 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 -}}
{{- $number := regexFind "^[0-9.]+" . -}}
{{- mulf $number (get $units (trimPrefix $number .)) | printf "%.0f" -}}
{{- end }}
