{{- if .Values.podDisruptionBudget.enabled }}
{{- /* Without volumes, one pod must stay to keep the lot. Kubernetes rounds a percentage up. */}}
{{- $budget := .Values.podDisruptionBudget.maxUnavailable }}
{{- $replicas := int .Values.replicas }}
{{- $pods := int $budget }}
{{- if kindIs "string" $budget }}{{ $pods = div (add (mul (trimSuffix "%" $budget) $replicas) 99) 100 }}{{ end }}
{{- if and (ge $pods $replicas) (not (include "parking.persistence" .)) (not (include "parking.joinsOthers" .)) }}
{{- $budget = sub $replicas 1 }}
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "parking.fullname" . }}
  labels:
    {{- include "parking.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ $budget }}
  selector:
    matchLabels:
      {{- include "parking.nodes" . | nindent 6 }}
{{- end }}
