{{- if not .Values.existingSecret }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace (include "quord.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "quord.name" . }}
  {{- include "quord.metadata" . | nindent 2 }}
  # The volumes outlive the release, and the cluster in them knows only this token.
  annotations: {helm.sh/resource-policy: keep}
data:
  password: {{ $stored.password | default (randAlphaNum 32 | b64enc) | quote }}
  token: {{ $stored.token | default (printf "quord1-%s" (randBytes 32 | sha256sum | trunc 32) | b64enc) | quote }}
{{- end }}
