{{/*
The cookie in a Secret of the cluster, without the newline at the end. The result is
empty if the Secret does not exist, or if helm has no access to the cluster.
*/}}
{{- define "parking.cookieIn" -}}
{{- $secret := lookup "v1" "Secret" .namespace .secret -}}
{{- get (default dict $secret.data) .key | b64dec | trimSuffix "\n" | trimSuffix "\r" -}}
{{- end }}

{{/*
The cookie for the pods. If the Secret exists, its cookie is used, because a rotation
may have changed it. Otherwise it is cookie.value, or a new random cookie.
*/}}
{{- define "parking.cookie" -}}
{{- $secret := include "parking.secret" . -}}
{{- $given := default "" .Values.cookie.value | trimSuffix "\n" | trimSuffix "\r" -}}
{{- $kept := include "parking.cookieIn" (dict "namespace" .Release.Namespace "secret" $secret "key" .Values.cookie.key) -}}
{{- if and $kept $given (ne $kept $given) -}}
{{- fail (printf "cookie.value differs from the cookie in the Secret %s, and pods with different cookies can't join each other; change the cookie as described in docs/containers.md, or delete the Secret if no pod uses it" $secret) -}}
{{- end -}}
{{- if not $kept -}}
{{- with (lookup "v1" "Secret" .Release.Namespace $secret).data -}}
{{- fail (printf "cookie.key: the Secret %s has no key %s; available keys: %s" $secret $.Values.cookie.key (keys . | sortAlpha | join ", ")) -}}
{{- end -}}
{{- if not .Values.cookie.existingSecret -}}
{{- $kept = default (randAlphaNum 43) $given -}}
{{- end -}}
{{- end -}}
{{- $kept -}}
{{- end }}
