{{- define "parking.name" -}}
{{ default .Chart.Name .Values.nameOverride }}
{{- end }}

{{/*
The name of all objects, which comes from the name of the release. A pod adds a number
to it. The result is also the name of the node: 1 to 32 characters of a-z, 0-9 and -.
*/}}
{{- define "parking.fullname" -}}
{{- $name := .Values.fullnameOverride -}}
{{- if not $name -}}
{{- $chart := include "parking.name" . -}}
{{- $name = ternary .Release.Name (printf "%s-%s" .Release.Name $chart) (contains $chart .Release.Name) -}}
{{- end -}}
{{- if gt (len $name) 28 -}}
{{- fail (printf "the name %q is too long: node names are limited to 32 characters, including the pod's number; set fullnameOverride to a name of at most 28 characters" $name) -}}
{{- end -}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]*[a-z0-9])?$" $name) -}}
{{- fail (printf "the name %q is not valid for nodes and Services; set fullnameOverride to a name that starts with a letter and contains only lowercase letters, digits and hyphens" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{- define "parking.headless" -}}
{{ include "parking.fullname" . }}-headless
{{- end }}

{{- define "parking.secret" -}}
{{ default (printf "%s-cookie" (include "parking.fullname" .)) .Values.cookie.existingSecret }}
{{- end }}

{{- define "parking.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{ default (include "parking.fullname" .) .Values.serviceAccount.name }}
{{- else -}}
{{ default "default" .Values.serviceAccount.name }}
{{- end -}}
{{- end }}

{{- define "parking.image" -}}
{{- with .Values.image -}}
{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ default $.Chart.AppVersion .tag }}{{ end }}
{{- end -}}
{{- end }}

{{/* Labels that select all pods of this release: the nodes and the pod of helm test. */}}
{{- define "parking.release" -}}
app.kubernetes.io/name: {{ include "parking.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* Labels that select only the nodes. Never change them, because a StatefulSet cannot change its selector. */}}
{{- define "parking.nodes" -}}
{{ include "parking.release" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "parking.labels" -}}
{{ include "parking.release" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/part-of: parking
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}
