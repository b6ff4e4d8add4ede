# A pod that is not ready may be recovering, or may hold a vote, so the default policy for evicting it stays.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "barnabas.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "barnabas.labels" . }}
