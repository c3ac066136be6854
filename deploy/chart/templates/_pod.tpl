{{/* The settings that the Pod Security Standard "restricted" requires for a pod and for a container. */}}
{{- define "parking.podSecurity" -}}
runAsNonRoot: true
{{- if not (kindIs "invalid" .Values.runAsUser) }}
runAsUser: {{ int64 .Values.runAsUser }}
runAsGroup: {{ int64 .Values.runAsUser }}
{{- end }}
{{- if not (kindIs "invalid" .Values.fsGroup) }}
fsGroup: {{ int64 .Values.fsGroup }} # may read the cookie
{{- end }}
seccompProfile:
  type: RuntimeDefault
{{- end }}

{{- define "parking.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{/* A podAntiAffinity that favors the zone with the fewest nodes of this release. */}}
{{- define "parking.zoneAntiAffinity" -}}
preferredDuringSchedulingIgnoredDuringExecution:
  - weight: 100
    podAffinityTerm:
      topologyKey: topology.kubernetes.io/zone
      labelSelector:
        matchLabels:
          {{- include "parking.nodes" . | nindent 10 }}
{{- end }}

{{- define "parking.mounts" -}}
- name: settings
  mountPath: /etc/parking/settings
  readOnly: true
- name: cookie
  mountPath: /etc/parking/cookie
  readOnly: true
- name: run
  mountPath: /run/parking
{{- end }}

{{/*
The mounts have no subPath, so that the files follow changes of the ConfigMap and the
Secret. The volume run has sockets, and memory-mapped histories of up to 288 MiB. It is
on disk, because in a memory volume the histories would count towards the memory limit.
*/}}
{{- define "parking.volumes" -}}
- name: settings
  configMap:
    name: {{ include "parking.fullname" . }}
- name: cookie
  secret:
    secretName: {{ include "parking.secret" . }}
    defaultMode: 0400
- name: run
  emptyDir:
    sizeLimit: 320Mi
{{- end }}
