# The pod of helm test. It starts another node, which joins the cluster, waits until it
# has the same data as the others, and leaves. The image has no shell, so the commands of
# the node are the test.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "parking.fullname" . }}-test
  labels:
    {{- include "parking.labels" . | nindent 4 }}
    app.kubernetes.io/component: test
  annotations:
    helm.sh/hook: test
    # No hook-succeeded: before 4.0.5, Helm would delete the pod before it reads the log.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 180
  serviceAccountName: {{ include "parking.serviceAccount" . }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    {{- include "parking.podSecurity" . | nindent 4 }}
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: joins
      image: {{ include "parking.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [/parking]
      args:
        - node
        - --sname=helm-test
        - --metrics=off
        - --command=await members {{ add (int .Values.replicas) 1 }} 60s
        - --command=await converged 30s
        - --command=members
        - --command=gates
        - --command=read
      env:
        {{- include "parking.env" . | nindent 8 }}
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      securityContext:
        {{- include "parking.containerSecurity" . | nindent 8 }}
      volumeMounts:
        {{- include "parking.mounts" . | nindent 8 }}
  volumes:
    {{- include "parking.volumes" . | nindent 4 }}
  {{- with .Values.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
