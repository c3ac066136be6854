{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "parking.serviceAccount" . }}
  labels:
    {{- include "parking.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- /* Nodes find each other through DNS and never call the Kubernetes API. */}}
automountServiceAccountToken: false
{{- end }}
