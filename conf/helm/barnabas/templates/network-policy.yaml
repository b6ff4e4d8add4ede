{{- $policy := .Values.networkPolicy }}
{{- if not $policy }}
  {{- fail "the values lack networkPolicy: replace --reuse-values with --reset-then-reuse-values, after reading \"Network access\" in kubernetes.md" }}
{{- end }}
{{- if $policy.enabled }}
{{- $brokers := include "barnabas.labels" . | fromJson }}
{{- $mirror := include "barnabas.mirrorLabels" . | fromJson }}
{{- $port := .Values.cluster.port }}
# Kubernetes always admits a pod's own node, and therefore the kubelet's probes and `kubectl port-forward`.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "barnabas.metadata" . | nindent 2 }}
spec:
  podSelector: {"matchLabels": {{ toJson $brokers }}}
  policyTypes: [Ingress]
  ingress:
    - {"from": [{"podSelector": {"matchLabels": {{ toJson $brokers }}}}], "ports": [{"port": {{ $port }}}, {"port": {{ add $port 1 }}}, {"port": {{ add $port 2 }}}]}
    {{- if .Values.mirror.enabled }}
    - {"from": [{"podSelector": {"matchLabels": {{ toJson $mirror }}}}], "ports": [{"port": {{ $port }}}]}
    {{- end }}
    {{- include "barnabas.ingressRule" (list $policy.clients $port) }}
    {{- include "barnabas.ingressRule" (list $policy.metrics (add $port 3)) }}
    {{- if .Values.cluster.externalPorts }}
    {{- include "barnabas.ingressRule" (list $policy.external (add $port 4)) }}
    {{- end }}
{{- end }}
