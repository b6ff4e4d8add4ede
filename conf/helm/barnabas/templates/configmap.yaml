apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "barnabas.metadata" . | nindent 2 }}
data:
  {{- (.Files.Glob "files/*").AsConfig | nindent 2 }}
  {{- range .Values.pausedPods }}
  {{ . }}.paused: "true"
  {{- end }}
