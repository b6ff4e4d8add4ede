apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "barnabas.metadata" . | nindent 2 }}
data:
  {{- (.Files.Glob "files/*").AsConfig | nindent 2 }}
  {{- range .Values.pausedPods }}
  {{- if ne (regexReplaceAll "-[0-9]+$" . "") $.Release.Name }}
    {{- fail (printf "pausedPods: %s is not a pod of this release: use names such as %s-0" . $.Release.Name) }}
  {{- end }}
  {{ . }}.paused: "true"
  {{- end }}
