apiVersion: v1
kind: Service
metadata:
  {{- include "barnabas.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  # The nodes need each other's names to become ready.
  publishNotReadyAddresses: true
  selector: {{ include "barnabas.labels" . }}
  ports:
    - {name: clients, port: {{ .Values.cluster.port }}}
    - {name: metrics, port: {{ add .Values.cluster.port 3 }}}
{{- range $ordinal, $port := .Values.cluster.externalPorts }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $ordinal }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "barnabas.labels" $ }}
  annotations: {{ toJson $.Values.external.annotations }}
spec:
  type: {{ $.Values.external.type }}
  # A broker can lead partitions before it is ready, and while it stops.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-{{ $ordinal }}
  ports:
    - name: external
      port: {{ $port }}
      targetPort: external
      {{- if eq $.Values.external.type "NodePort" }}
      nodePort: {{ $port }}
      {{- end }}
{{- end }}
