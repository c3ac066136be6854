{{- if and .Values.cookie.existingSecret .Values.cookie.value }}
{{- fail "cookie.value and cookie.existingSecret can't be combined; set only one of them" }}
{{- end }}
{{- $cookie := include "parking.cookie" . }}
{{- if not (or .Values.cookie.existingSecret (lookup "v1" "Secret" .Release.Namespace (include "parking.secret" .)).data) }}
# The Secret is a hook, so that Helm creates it once and never changes or deletes it. As
# a normal object of the release, a rollback would restore its old content, and with it
# a cookie that a rotation has replaced. The delete policy is hook-failed, because the
# default policy deletes and creates a hook again.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "parking.secret" . }}
  labels:
    {{- include "parking.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: hook-failed
type: Opaque
data:
  {{- if not .Values.cookie.value }}
  # This cookie is random. helm template and Argo CD render another one each time, with which
  # new pods cannot join the running ones. With these tools, set cookie.existingSecret.
  {{- end }}
  {{ .Values.cookie.key }}: {{ b64enc $cookie }}
{{- end }}
