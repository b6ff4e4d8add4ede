{{- $cluster := .Values.cluster }}
{{- $release := printf "%s/%s" .Release.Namespace .Release.Name }}
{{- if not $cluster.release }}
  {{- fail "the cluster's values are missing: run `barnabas cluster init --kubernetes --out DIR`, and add -f DIR/values.yaml" }}
{{- else if ne $cluster.release $release }}
  {{- fail (printf "the cluster's certificates are for %s, not for %s: use that namespace and release name" $cluster.release $release) }}
{{- end }}
{{- /* Pods that restarted with an outdated Secret would keep its files. `helm template` finds no Secret. */}}
{{- with lookup "v1" "Secret" .Release.Namespace .Release.Name }}
  {{- if ne (dig "metadata" "annotations" "revision" $cluster.revision .) $cluster.revision }}
    {{- fail (printf "the Secret %s and the values have different revisions: apply the current secret.json, and use the current values.yaml" $release) }}
  {{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "barnabas.metadata" . | nindent 2 }}
spec:
  replicas: {{ $cluster.nodes }}
  serviceName: {{ quote .Release.Name }}
  # No pod is ready without a quorum, so none may wait for another. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "barnabas.labels" . }}
  template:
    metadata:
      labels: {{ merge (include "barnabas.labels" . | fromJson) .Values.podLabels | toJson }}
      annotations: {{ merge (dict "revision" $cluster.revision "kubectl.kubernetes.io/default-container" "broker") .Values.podAnnotations | toJson }}
    spec:
      serviceAccountName: {{ quote .Release.Name }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{ toJson .Values.podSecurityContext }}
      {{- range list "terminationGracePeriodSeconds" "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- if get $.Values . }}
      {{ . }}: {{ get $.Values . | toJson }}
      {{- end }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $index, $label := list .Values.zoneLabel "kubernetes.io/hostname" | compact | uniq }}
        - topologyKey: {{ quote $label }}
          maxSkew: 1
          whenUnsatisfiable: {{ eq $index 0 | ternary "DoNotSchedule" "ScheduleAnyway" }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{ include "barnabas.labels" $ }}
        {{- end }}
      initContainers:
        - name: prepare
          command: [bash, /mnt/chart/prepare.sh]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: KUBERNETES_NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: NAMESPACE, value: {{ quote .Release.Namespace }}}
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            - {name: ZONE_LABEL, value: {{ .Values.zoneLabel | default "" | quote }}}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          {{- include "barnabas.container" . | nindent 10 }}
            - {name: chart, mountPath: /mnt/chart}
            - {name: secret, mountPath: /mnt/secret}
            - {name: api, mountPath: /mnt/api}
      containers:
        - name: broker
          command: [barnabasd, --config, /etc/barnabas/broker.ini, --set, log.dirs.auto.format.enable=false]
          {{- with .Values.env }}
          env: {{ toJson . }}
          {{- end }}
          ports:
            {{- range $offset, $name := list "clients" "controller" "brokers" "metrics" "external" }}
            - {name: {{ $name }}, containerPort: {{ add $cluster.port $offset }}}
            {{- end }}
          readinessProbe:
            httpGet: {path: /readyz, port: metrics, scheme: HTTPS}
            initialDelaySeconds: {{ .Values.readyDelaySeconds }}
            periodSeconds: 2
            timeoutSeconds: 5
          # /healthz fails only while the event loop is blocked. It succeeds during a recovery, and without a quorum.
          livenessProbe:
            httpGet: {path: /healthz, port: metrics, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
            terminationGracePeriodSeconds: 10
          {{- include "barnabas.container" . | nindent 10 }}
      volumes:
        - {name: config, emptyDir: {medium: Memory}}
        - {name: tmp, emptyDir: {}}
        - {name: chart, configMap: {name: {{ quote .Release.Name }}}}
        - {name: secret, secret: {secretName: {{ quote .Release.Name }}, defaultMode: 0440}}
        - name: api
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
