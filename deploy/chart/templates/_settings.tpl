{{/*
The configuration file of all nodes. The names are the flags of the program. Settings
that differ between pods are in their environment instead.
*/}}
{{- define "parking.settings" -}}
{{- if eq (int .Values.gossip.port) (int .Values.metrics.port) -}}
{{- fail (printf "gossip.port and metrics.port are both %d; choose a different port for one of them" (int .Values.gossip.port)) -}}
{{- end -}}
{{- if and .Values.livePage (eq (int .Values.metrics.port) 4000) -}}
{{- fail "livePage and metrics.port both need port 4000; choose a different metrics.port" -}}
{{- end -}}
{{- $ledger := default "crdt" .Values.ledger -}}
{{- if and (eq $ledger "raft") (int .Values.ack) -}}
{{- fail "ack only applies to the crdt ledger; under raft, every write is already stored on a majority of the nodes" -}}
{{- end -}}
{{- include "parking.enoughReplicas" . -}}
cluster: {{ default (include "parking.fullname" .) .Values.cluster | quote }}
discover: {{ include "parking.discover" . | quote }}
bind: {{ printf ":%d" (int .Values.gossip.port) | quote }} # of the pod's address
profile: {{ .Values.profile }}
gates: {{ int .Values.gates }}
spaces: {{ int64 .Values.spaces }}
ack: {{ int .Values.ack }}
push: {{ .Values.push }}
no-faults: {{ .Values.noFaults }}
log-level: {{ .Values.log.level }}
log-format: {{ .Values.log.format }}
metrics: {{ printf "0.0.0.0:%d" (int .Values.metrics.port) | quote }} # IPv6 too
pprof: {{ .Values.metrics.pprof }}
{{- if ne $ledger "crdt" }}
ledger: {{ $ledger }}
{{- end }}
{{- if .Values.livePage }}
ui: "127.0.0.1:4000"
{{- end }}
{{- end }}

{{/*
The ledger of the nodes. extraEnv can override the value ledger, and with valueFrom the
result is unknown.
*/}}
{{- define "parking.ledger" -}}
{{- $ledger := .Values.ledger -}}
{{- range .Values.extraEnv -}}
{{- if and (eq .name "PARKING_LEDGER") (or .value .valueFrom) -}}{{- $ledger = default "unknown" .value -}}{{- end -}}
{{- end -}}
{{- $ledger -}}
{{- end }}

{{/* "true" if extraEnv names nodes outside the release, and otherwise nothing. */}}
{{- define "parking.joinsOthers" -}}
{{- range .Values.extraEnv -}}
{{- if and (eq .name "PARKING_JOIN") (or .value .valueFrom) -}}true{{- end -}}
{{- end -}}
{{- end }}

{{/* Refuses raft with one pod, unless it joins nodes outside the release. */}}
{{- define "parking.enoughReplicas" -}}
{{- $joins := include "parking.joinsOthers" . -}}
{{- if and (eq (include "parking.ledger" .) "raft") (eq (int .Values.replicas) 1) (not $joins) -}}
{{- fail "replicas is 1, but a single raft node never becomes ready; set replicas to 3 or more, or set ledger to crdt" -}}
{{- end -}}
{{- end }}

{{/*
The DNS name and the port at which a node finds the others. The name has the addresses
of all pods, ready or not. The dot at its end prevents a lookup in search domains.
*/}}
{{- define "parking.discover" -}}
dns:{{ include "parking.headless" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}.:{{ int .Values.gossip.port }}
{{- end }}

{{/* The number of bytes in a quantity such as 256Mi. */}}
{{- define "parking.bytes" -}}
{{- $units := dict "" 1 "k" 1000 "M" 1000000 "G" 1000000000 "T" 1000000000000 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $number := regexFind "^[0-9]+" . -}}
{{- mul (int64 $number) (get $units (trimPrefix $number .)) -}}
{{- end }}

{{/*
The soft memory limit of Go in bytes: 90 % of the container's memory limit. The
downward API could only set it to the whole limit.
*/}}
{{- define "parking.goMemLimit" -}}
{{- $limit := dig "limits" "memory" "" (default dict .Values.resources) -}}
{{- if $limit -}}
{{- div (mul (include "parking.bytes" $limit) 9) 10 -}}
{{- end -}}
{{- end }}

{{/*
The environment of the nodes. extraEnv must not set a variable that the chart controls,
because the variable would override the configuration file. Then _unchanged.tpl could not
compare the settings during an upgrade. The chart also refuses other spellings, such as
PARKING_Log_Level, because the program would ignore them.
*/}}
{{- define "parking.env" -}}
{{- $own := list "PARKING_SNAME" "PARKING_POD_IP" "PARKING_CONFIG" "PARKING_COOKIE" "PARKING_COOKIE_FILE" "PARKING_RUNTIME_DIR" -}}
{{- range $setting, $_ := include "parking.settings" . | fromYaml -}}
{{- $own = append $own (printf "PARKING_%s" ($setting | upper | replace "-" "_")) -}}
{{- end -}}
{{- if include "parking.persistence" . -}}
{{- $own = append $own "PARKING_DATA" -}}
{{- end -}}
{{- $given := dict -}}
{{- range .Values.extraEnv -}}
{{- if has (upper .name) $own -}}
{{- fail (printf "extraEnv sets %s, which the chart sets itself; use the corresponding setting in values.yaml instead" .name) -}}
{{- end -}}
{{- if hasKey $given .name -}}
{{- fail (printf "extraEnv sets %s twice" .name) -}}
{{- end -}}
{{- $_ := set $given .name true -}}
{{- end -}}
- name: PARKING_SNAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: PARKING_POD_IP
  valueFrom:
    fieldRef:
      fieldPath: status.podIP
- name: PARKING_CONFIG
  value: /etc/parking/settings/parking.yaml
- name: PARKING_COOKIE_FILE
  value: /etc/parking/cookie/{{ .Values.cookie.key }}
- name: PARKING_RUNTIME_DIR
  value: /run/parking
{{- $limit := include "parking.goMemLimit" . }}
{{- if and $limit (not (hasKey $given "GOMEMLIMIT")) }}
- name: GOMEMLIMIT
  value: {{ $limit | quote }}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}
