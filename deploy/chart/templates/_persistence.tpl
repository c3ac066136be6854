{{/*
The value persistence with its defaults, as YAML, or nothing if it is not enabled. The
defaults are here too, because helm upgrade --reuse-values ignores a newer values.yaml.
*/}}
{{- define "parking.persistence" -}}
{{- $given := default dict .Values.persistence -}}
{{- if $given.enabled -}}
size: {{ default "1Gi" $given.size | quote }}
storageClass: {{ default "" $given.storageClass | quote }}
{{- end -}}
{{- end }}

{{/*
The template of the nodes' volumes. A StatefulSet cannot change it, so it has no labels,
which contain versions. Kubernetes gives each claim the labels of the selector.
*/}}
{{- define "parking.claim" -}}
{{- $persistence := include "parking.persistence" . | fromYaml -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data
spec:
  accessModes: [ReadWriteOnce]
  {{- with $persistence.storageClass }}
  storageClassName: {{ . | quote }}
  {{- end }}
  resources:
    requests:
      storage: {{ $persistence.size }}
{{- end }}

{{/* The names of the claims that the pods will take, but that exist already and are not in use. */}}
{{- define "parking.unusedClaims" -}}
{{- $unused := list -}}
{{- range until (int .Values.replicas) -}}
{{- $pod := printf "%s-%d" (include "parking.fullname" $) . -}}
{{- $claim := printf "data-%s" $pod -}}
{{- $isUnused := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim -}}
{{- range dig "spec" "volumes" list (lookup "v1" "Pod" $.Release.Namespace $pod) -}}
{{- if .persistentVolumeClaim }}{{ $isUnused = false }}{{ end -}}
{{- end -}}
{{- if $isUnused }}{{ $unused = append $unused $claim }}{{ end -}}
{{- end -}}
{{- join " " $unused -}}
{{- end }}
