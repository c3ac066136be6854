{{- $persistence := include "parking.persistence" . -}}
{{- $constraints := .Values.topologySpreadConstraints -}}
{{- $affinity := default dict .Values.affinity -}}
{{- /*
When it scores soft spread constraints, the scheduler skips any machine that is missing one
of their topology keys, so on a cluster without zones the default zone constraint would
disable the hostname constraint too. Replace it with a preferred anti-affinity, unless the
user has a podAntiAffinity, even an empty one.

$defaults must match values.yaml. The comparison uses JSON because a number is a float64
in a values file but an int64 with --set.
*/ -}}
{{- $hostname := dict "maxSkew" 1 "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "ScheduleAnyway" -}}
{{- $zone := dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "ScheduleAnyway" -}}
{{- $defaults := list $hostname $zone -}}
{{- if and (eq (toJson $constraints) (toJson $defaults)) (kindIs "invalid" $affinity.podAntiAffinity) -}}
{{- $constraints = list $hostname -}}
{{- $affinity = set (deepCopy $affinity) "podAntiAffinity" (include "parking.zoneAntiAffinity" . | fromYaml) -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "parking.fullname" . }}
  labels:
    {{- include "parking.labels" . | nindent 4 }}
    app.kubernetes.io/component: node
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ include "parking.headless" . }}
  # All pods start at once, because a node of raft does not become ready alone. An update
  # still replaces one pod at a time, and waits until the new node has joined and has all
  # data. But it may begin while another pod is not ready.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      {{- include "parking.nodes" . | nindent 6 }}
  template:
    metadata:
      # These labels contain no version, so that a new chart version alone does not
      # restart the pods.
      labels:
        {{- merge (include "parking.nodes" . | fromYaml) (default dict .Values.podLabels) | toYaml | nindent 8 }}
      # The checksum restarts the pods if a setting changes. It does not include the cookie,
      # which must not restart the pods: see docs/containers.md.
      annotations:
        {{- merge (dict "checksum/settings" (include "parking.settings" . | sha256sum)) (default dict .Values.podAnnotations) | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ include "parking.serviceAccount" . }}
      automountServiceAccountToken: false
      # With service links, a Service named parking would set PARKING_PORT and other variables.
      enableServiceLinks: false
      # After SIGTERM, a node needs some seconds to hand over its gates and leave the cluster.
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      securityContext:
        {{- include "parking.podSecurity" . | nindent 8 }}
        {{- if $persistence }}
        # Only a new volume needs the group. Otherwise each start would open the files to it.
        fsGroupChangePolicy: OnRootMismatch
        {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      containers:
        - name: parking
          image: {{ include "parking.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/parking]
          args: [serve]
          env:
            {{- include "parking.env" . | nindent 12 }}
            {{- if $persistence }}
            # This is not in the ConfigMap, because the pod of helm test has no volume.
            - name: PARKING_DATA
              value: /data
            {{- end }}
          ports:
            - name: gossip-tcp
              containerPort: {{ int .Values.gossip.port }}
              protocol: TCP
            - name: gossip-udp
              containerPort: {{ int .Values.gossip.port }}
              protocol: UDP
            - name: metrics
              containerPort: {{ int .Values.metrics.port }}
              protocol: TCP
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 60
          # /livez checks only the process. Kubernetes must not kill a node because the
          # network has disconnected it.
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # A node is ready when it has joined the cluster and has all data.
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- include "parking.containerSecurity" . | nindent 12 }}
          volumeMounts:
            {{- include "parking.mounts" . | nindent 12 }}
            {{- if $persistence }}
            - name: data
              mountPath: /data
            {{- end }}
      volumes:
        {{- include "parking.volumes" . | nindent 8 }}
      {{- with $constraints }}
      topologySpreadConstraints:
        {{- range . }}
        {{- $constraint := deepCopy . }}
        {{- if not .labelSelector }}
        {{- $_ := set $constraint "labelSelector" (dict "matchLabels" (include "parking.nodes" $ | fromYaml)) }}
        {{- end }}
        - {{ toYaml $constraint | nindent 10 | trim }}
        {{- end }}
      {{- end }}
      {{- with $affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
  {{- if $persistence }}
  volumeClaimTemplates:
    - {{ include "parking.claim" . | nindent 6 | trim }}
  {{- end }}
