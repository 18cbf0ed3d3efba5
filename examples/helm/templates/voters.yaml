{{- $name := .Release.Name }}
{{- $voters := .Values.voters }}
{{- $members := list }}
{{- range $id := untilStep 1 (add1 $voters.count | int) 1 }}
{{- $members = append $members (printf "%d=%s-%d.%s-voters.%s.svc:21001" $id $name $id $name $.Release.Namespace) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "metad.voterLabels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-voters
  replicas: {{ $voters.count }}
  ordinals: { start: 1 }
  # No voter is ready before a quorum runs.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "metad.voterLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "metad.voterLabels" . | nindent 8 }}
      {{- with $voters.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "metad.pod" (dict "root" . "role" $voters) | nindent 6 }}
      topologySpreadConstraints:
        # While there are fewer machines than minDomains, the skew is the number of voters on a machine. So this is a fixed
        # limit for each machine, which a drained or lost machine does not change.
        - topologyKey: kubernetes.io/hostname
          maxSkew: {{ divf $voters.count ($voters.minMachines | default $voters.count) | ceil | int }}
          minDomains: {{ $voters.count }}
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "metad.voterLabels" . | nindent 14 }}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "metad.voterLabels" . | nindent 14 }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "metad.voterLabels" . | nindent 14 }}
      containers:
        - {{- include "metad.container" (dict "root" . "role" $voters "scheme" "HTTPS") | nindent 10 }}
          ports:
            - { name: metadata, containerPort: 8080 }
            - { name: manage, containerPort: 9611 }
            - { name: cluster, containerPort: 21001 }
          env:
            {{- include "metad.env" . | nindent 12 }}
            - name: METAD_ID
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            - { name: METAD_DATA_DIR, value: /data/{{ $voters.directory }} }
            - { name: METAD_LISTEN_CLUSTER, value: ":21001" }
            - { name: METAD_INITIAL_CLUSTER, value: {{ join "," $members | quote }} }
            - { name: METAD_CLUSTER_TOKEN_FILE, value: /etc/metad/secret/cluster-token }
            - { name: METAD_MANAGE_TOKEN_FILE, value: /etc/metad/secret/manage-token }
            - { name: METAD_TLS_CERT, value: /etc/metad/secret/node-$(METAD_ID).crt }
            - { name: METAD_TLS_KEY, value: /etc/metad/secret/node-$(METAD_ID).key }
            - { name: METAD_TLS_CA, value: /etc/metad/secret/ca.crt }
            # For metadctl in `kubectl exec`.
            - { name: METADCTL_ENDPOINTS, value: "https://localhost:9611" }
            - { name: METADCTL_CA, value: /etc/metad/secret/ca.crt }
            - { name: METADCTL_TOKEN_FILE, value: /etc/metad/secret/manage-token }
          # A rollout or a drain takes the next voter when this one is ready. By then the others must find its new address.
          readinessProbe:
            httpGet: { path: /current, port: manage, scheme: HTTPS }
            initialDelaySeconds: {{ add $voters.dnsCacheSeconds 5 }} # and the time to dial again
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $voters.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ $voters.storage }} }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-voters
  labels: {{- include "metad.voterLabels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "metad.voterLabels" . | nindent 6 }}
