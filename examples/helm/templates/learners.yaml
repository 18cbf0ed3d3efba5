{{- $learners := .Values.learners }}
{{- if $learners.secret }}
{{- if has .Values.voters.secret (list $learners.secret .Values.extraSecret) }}
{{- fail "learners must not get the keys of the voters; name other Secrets than voters.secret in learners.secret and extraSecret" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-learners
  labels: {{- include "metad.learnerLabels" . | nindent 4 }}
spec:
  # With `replicas` here, an upgrade would undo `kubectl scale` and autoscalers.
  strategy:
    rollingUpdate: { maxUnavailable: 0 }
  selector:
    matchLabels: {{- include "metad.learnerLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "metad.learnerLabels" . | nindent 8 }}
      {{- with $learners.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "metad.pod" (dict "root" . "role" $learners) | nindent 6 }}
        # Each pod is a new member. A restarted container is the same one.
        - { name: data, emptyDir: {} }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "metad.learnerLabels" . | nindent 14 }}
      {{- if $learners.serveStale }}
      initContainers:
        - name: serve-stale
          image: {{ quote .Values.image }}
          command:
            - /usr/lib/metad/lib/node
            - --eval
            - "fs.mkdirSync('/data/metad', { recursive: true, mode: 0o700 }); fs.writeFileSync('/data/metad/serve-stale', '')"
          securityContext: {{ include "metad.securityContext" $learners }}
          resources: {{ toJson $learners.resources }}
          volumeMounts:
            - { name: data, mountPath: /data }
      {{- end }}
      containers:
        - {{- include "metad.container" (dict "root" . "role" $learners "scheme" "HTTP") | nindent 10 }}
          ports:
            - { name: metadata, containerPort: 8080 }
            - { name: manage, containerPort: 9611 }
          env:
            {{- include "metad.env" . | nindent 12 }}
            - { name: METAD_DATA_DIR, value: /data/metad }
            - { name: METAD_INVITATION_FILE, value: /etc/metad/secret/invitation }
            - { name: METAD_LEAVE_ON_STOP, value: "true" }
          readinessProbe:
            {{- if $learners.serveStale }}
            # This port refuses connections while the node has no state to serve.
            tcpSocket: { port: metadata }
            {{- else }}
            httpGet: { path: /current, port: manage }
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}-learners
  labels: {{- include "metad.learnerLabels" . | nindent 4 }}
spec:
  maxUnavailable: 25%
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "metad.learnerLabels" . | nindent 6 }}
{{- end }}
