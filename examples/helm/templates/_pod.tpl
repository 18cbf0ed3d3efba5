{{/* What the pods have in common. `metad.pod` and `metad.container` take the chart as `root`, and a `role`. */}}

{{- define "metad.labels" -}}
app.kubernetes.io/name: metad
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "metad.voterLabels" -}}
{{ include "metad.labels" . }}
app.kubernetes.io/component: voter
{{- end }}

{{- define "metad.learnerLabels" -}}
{{ include "metad.labels" . }}
app.kubernetes.io/component: learner
{{- end }}

{{- define "metad.pod" -}}
{{- $values := .root.Values -}}
automountServiceAccountToken: false
enableServiceLinks: false
terminationGracePeriodSeconds: {{ include "metad.preStopSeconds" .root | add 60 }}
{{- /* With another fsGroupChangePolicy, each start would open the data directory to the group. */}}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not $values.platformAssignsIds }}
{{- $context = merge $context (dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532) }}
{{- end }}
securityContext: {{ include "metad.override" (list $context .role.podSecurityContext) }}
{{- with $values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $name, $value := pick .role "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- with $value }}
{{ $name }}: {{ toJson . }}
{{- end }}
{{- end }}
volumes:
  - { name: tmp, emptyDir: {} }
  - name: secret
    secret: { secretName: {{ quote .role.secret }}, defaultMode: 288 } # 0440
  {{- with $values.extraSecret }}
  - name: extra
    secret: { secretName: {{ quote . }}, defaultMode: 288 }
  {{- end }}
{{- end }}

{{- define "metad.container" -}}
{{- $values := .root.Values -}}
name: metad
image: {{ required "image: name the image that you built from release/container/Containerfile" $values.image | quote }}
{{- if .role.paused }}
command: [/usr/bin/tini, --, /usr/lib/metad/lib/node, --eval, "setInterval(() => {}, 1e9)"]
{{- else if $values.settings }}
args:
  {{- range $name, $value := $values.settings }}
  {{- include "metad.checkSetting" $name }}
  - {{ printf "--%s=%s" $name (kindIs "string" $value | ternary $value (toJson $value)) | quote }}
  {{- end }}
{{- end }}
securityContext: {{ include "metad.securityContext" .role }}
{{- with include "metad.preStopSeconds" .root | int }}
# A longer drain time would not do: a draining node fails its readiness probe, and then kube-proxy sends it nothing.
lifecycle:
  preStop:
    sleep: { seconds: {{ . }} }
{{- end }}
resources: {{ toJson .role.resources }}
volumeMounts:
  - { name: data, mountPath: /data }
  - { name: tmp, mountPath: /tmp }
  - { name: secret, mountPath: /etc/metad/secret, readOnly: true }
  {{- if $values.extraSecret }}
  - { name: extra, mountPath: /etc/metad/extra, readOnly: true }
  {{- end }}
{{- if not .role.paused }}
# /health needs no quorum, so no node is restarted for the failure of others. A start may take ten minutes.
startupProbe:
  httpGet: { path: /health, port: manage, scheme: {{ .scheme }} }
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 300
livenessProbe:
  httpGet: { path: /health, port: manage, scheme: {{ .scheme }} }
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
{{- end }}
{{- end }}

{{/* Of a container. Takes a role. */}}
{{- define "metad.securityContext" -}}
{{- $context := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- include "metad.override" (list $context .securityContext) -}}
{{- end }}

{{/* A cloud's load balancer sends to a machine until several of its health checks have failed. */}}
{{- define "metad.preStopSeconds" -}}
{{- $guests := .Values.guests -}}
{{- kindIs "invalid" $guests.preStopSeconds | ternary (eq $guests.type "LoadBalancer" | ternary 30 0) $guests.preStopSeconds -}}
{{- end }}

{{/* Takes two maps. Returns the first as JSON, with the keys of the second. */}}
{{- define "metad.override" -}}
{{- $result := first . -}}
{{- range $key, $value := last . }}{{ $_ := set $result $key $value }}{{ end -}}
{{- toJson $result -}}
{{- end }}

{{- define "metad.env" -}}
- { name: METAD_LISTEN, value: ":8080" }
- { name: METAD_LISTEN_MANAGE, value: ":9611" }
# A stopping pod serves until kube-proxy has dropped it.
- { name: METAD_DRAIN_TIME, value: 5s }
{{- end }}

{{- define "metad.checkSetting" -}}
{{- if has . (list "cluster_token" "manage_token" "neutron_secret") }}
{{- fail (printf "settings.%s: a secret must not be a value; put it into a Secret: see voters.secret and extraSecret" .) }}
{{- end }}
{{- $node := list "id" "data_dir" "listen" "listen_manage" "listen_cluster" "advertise_cluster" }}
{{- $start := list "initial_cluster" "found" "standby" "join" "restore" "invitation_file" "leave_on_stop" }}
{{- $access := list "cluster_token_file" "manage_token_file" "insecure" "tls_cert" "tls_key" "tls_ca" "tls_cluster" "tls_manage" }}
{{- if has . (concat $node $start $access (list "tls_manage_cert" "tls_manage_key")) }}
{{- fail (printf "settings.%s: the chart decides this setting; remove it" .) }}
{{- end }}
{{- end }}
