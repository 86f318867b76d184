{{- /* The pods beside the nodes: one writes this cluster's archive, and one follows that of another cluster. */ -}}
{{- range $name := list "archive" "standby" }}
{{- /* `helm upgrade --reuse-values` brings no default for a value that the installed chart lacks. */ -}}
{{- $pod := index $.Values $name | default dict -}}
{{- $follows := eq $name "standby" -}}
{{- if or $pod.destination $pod.source -}}
{{- /* Other labels than the nodes have, so that their services and their disruption budget do not count this pod. */ -}}
{{- $labels := printf "{app.kubernetes.io/name: quord-%s, app.kubernetes.io/instance: %q}" $name $.Release.Name -}}
{{- $mounts := $.Values.extraVolumeMounts -}}
{{- $volumes := $.Values.extraVolumes -}}
{{- $tls := $.Values.tls | default dict -}}
{{- $optional := dig "tls-client-optional" false ($.Values.settings | default dict) | toString | eq "true" -}}
{{- if and $tls.clientCASecret (not $optional) (not (and $tls.clientSecret $tls.nodeCASecret)) -}}
{{- fail (printf "the nodes require client certificates, so the %s needs tls.clientSecret and tls.nodeCASecret" $name) -}}
{{- end -}}
{{- with $tls.nodeCASecret -}}
{{- $mounts = append $mounts (dict "name" "tls-node-ca" "mountPath" "/tls/node-ca" "readOnly" true) -}}
{{- $volumes = append $volumes (include "quord.secretVolume" (list "tls-node-ca" . "ca.crt") | fromJson) -}}
{{- end -}}
{{- /* A certificate makes a verb use TLS, which fails without the nodes' authority. */ -}}
{{- $certified := and $tls.nodeCASecret $tls.clientSecret -}}
{{- if $certified -}}
{{- $mounts = append $mounts (dict "name" "tls-client" "mountPath" "/tls/client" "readOnly" true) -}}
{{- $volumes = append $volumes (include "quord.secretVolume" (list "tls-client" $tls.clientSecret "tls.crt" "tls.key") | fromJson) -}}
{{- end -}}
{{- if $follows -}}
{{- /* The follower keeps all keys in temporary files. */ -}}
{{- $mounts = append $mounts (dict "name" "follower-files" "mountPath" "/tmp") -}}
{{- $volumes = append $volumes (dict "name" "follower-files" "emptyDir" dict) -}}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "quord.name" $ }}-{{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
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
      nodeSelector: {{ toJson $.Values.nodeSelector }}
      tolerations: {{ toJson $.Values.tolerations }}
      priorityClassName: {{ $.Values.priorityClassName | quote }}
      imagePullSecrets: {{ toJson $.Values.imagePullSecrets }}
      containers:
      - name: {{ $name }}
        image: {{ include "quord.image" $ }}
        imagePullPolicy: {{ $.Values.image.pullPolicy }}
        args:
        {{- if $follows }}
        - standby
        - follow
        - {{ $pod.source | quote }}
        {{- else }}
        - backup
        - {{ $pod.destination | quote }}
        - --follow
        - --keep={{ int (dig "keep" 7 $pod) }}
        {{- end }}
        - --addr={{ include "quord.name" $ }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}:6379
        {{- range $pod.flags }}
        - {{ quote . }}
        {{- end }}
        env:
        - {name: QUORD_PASSWORD, valueFrom: {secretKeyRef: {name: {{ include "quord.secret" $ | quote }}, key: password}}}
        {{- if $tls.nodeCASecret }}
        - {name: QUORD_CACERT, value: /tls/node-ca/ca.crt}
        {{- end }}
        {{- if $certified }}
        - {name: QUORD_CLIENT_CERT, value: /tls/client/tls.crt}
        - {name: QUORD_CLIENT_KEY, value: /tls/client/tls.key}
        {{- end }}
        {{- with $pod.secret }}
        envFrom:
        - secretRef: {name: {{ quote . }}}
        {{- end }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        resources: {{ toJson ($pod.resources | default dict) }}
        volumeMounts: {{ toJson $mounts }}
      volumes: {{ toJson $volumes }}
{{- end }}
{{- end }}
