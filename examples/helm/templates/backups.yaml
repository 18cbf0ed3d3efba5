{{- $backups := .Values.backups | default dict }}
{{- if $backups.target }}
{{- if not $backups.recipients }}
{{- fail "backups.recipients: name at least one public key from age-keygen" }}
{{- end }}
{{- $name := .Release.Name }}
{{- /* Not the Service for operators: it leads nowhere without a quorum. */}}
{{- $endpoints := list }}
{{- range $id := untilStep 1 (add1 .Values.voters.count | int) 1 }}
{{- $endpoints = append $endpoints (printf "https://%s-%d.%s-voters.%s.svc:9611" $name $id $name $.Release.Namespace) }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "metad.labels" . | nindent 4 }}
spec:
  schedule: {{ quote $backups.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 1
      # A pod that never starts must not hold up all later jobs.
      activeDeadlineSeconds: 10800
      template:
        metadata:
          # With the name of the other pods, the Service for guests would select it.
          labels:
            app.kubernetes.io/name: metad-backup
            app.kubernetes.io/instance: {{ quote $name }}
          {{- with $backups.podAnnotations }}
          annotations: {{ toJson . }}
          {{- end }}
        spec:
          {{- include "metad.pod" (dict "root" . "role" $backups) | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              image: {{ quote .Values.image }}
              command: [metadctl]
              args:
                - backup
                - {{ quote $backups.target }}
                - {{ printf "--recipient=%s" (join "," $backups.recipients) | quote }}
                - --every={{ $backups.every }}
                - --keep={{ $backups.keep }}
              securityContext: {{ include "metad.securityContext" $backups }}
              resources: {{ toJson $backups.resources }}
              volumeMounts:
                - { name: tmp, mountPath: /tmp }
                - { name: secret, mountPath: /etc/metad/secret, readOnly: true }
              env:
                - { name: METADCTL_ENDPOINTS, value: {{ join "," $endpoints | quote }} }
                - { name: METADCTL_CA, value: /etc/metad/secret/ca.crt }
                - { name: METADCTL_TOKEN_FILE, value: /etc/metad/secret/token }
                {{- range list "ACCESS_KEY_ID" "SECRET_ACCESS_KEY" "SESSION_TOKEN" "REGION" "ENDPOINT_URL" "CA_BUNDLE" "S3_ADDRESSING_STYLE" "S3_SSE" "S3_SSE_KMS_KEY_ID" }}
                - name: AWS_{{ . }}
                  valueFrom:
                    secretKeyRef: { name: {{ quote $backups.secret }}, key: AWS_{{ . }}, optional: true }
                {{- end }}
                {{- range list "HTTPS_PROXY" "HTTP_PROXY" "NO_PROXY" }}
                - name: {{ . }}
                  valueFrom:
                    secretKeyRef: { name: {{ quote $backups.secret }}, key: {{ . }}, optional: true }
                {{- end }}
{{- end }}
