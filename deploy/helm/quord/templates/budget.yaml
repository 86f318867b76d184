apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "quord.name" . }}
  {{- include "quord.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "quord.selector" . }}
