{{- /* `helm upgrade --reuse-values` brings no default for a value that the installed chart lacks. */ -}}
{{- $archive := .Values.archive | default dict -}}
{{- if $archive.destination -}}
{{- /* Other labels than the nodes have, so that their services and their disruption budget do not count this pod. */ -}}
{{- $labels := printf "{app.kubernetes.io/name: quord-archive, app.kubernetes.io/instance: %q}" .Release.Name -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "quord.name" . }}-archive
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ $labels }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      priorityClassName: {{ .Values.priorityClassName | quote }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      containers:
      - name: archive
        image: {{ include "quord.image" . }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - backup
        - {{ $archive.destination | quote }}
        - --follow
        - --keep={{ int (dig "keep" 7 $archive) }}
        - --addr={{ include "quord.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:6379
        {{- range $archive.flags }}
        - {{ quote . }}
        {{- end }}
        env:
        - {name: QUORD_PASSWORD, valueFrom: {secretKeyRef: {name: {{ include "quord.secret" . | quote }}, key: password}}}
        {{- with $archive.secret }}
        envFrom:
        - secretRef: {name: {{ quote . }}}
        {{- end }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        resources: {{ toJson ($archive.resources | default dict) }}
        volumeMounts: {{ toJson .Values.extraVolumeMounts }}
      volumes: {{ toJson .Values.extraVolumes }}
{{- end }}
