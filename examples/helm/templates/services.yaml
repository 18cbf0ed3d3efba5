{{- $guests := .Values.guests }}
{{- if and $guests.nodePort (eq $guests.type "ClusterIP") }}
{{- fail "guests.nodePort needs guests.type NodePort or LoadBalancer" }}
{{- end }}
{{- if and $guests.loadBalancerSourceRanges (ne $guests.type "LoadBalancer") }}
{{- fail "guests.loadBalancerSourceRanges needs guests.type LoadBalancer" }}
{{- end }}
# For guests: voters and learners that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "metad.labels" . | nindent 4 }}
  {{- with $guests.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ $guests.type }}
  {{- if ne $guests.type "ClusterIP" }}
  # metad knows a guest by its address. The default policy would replace it with that of a Kubernetes node.
  externalTrafficPolicy: Local
  {{- end }}
  {{- with $guests.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "metad.labels" . | nindent 4 }}
  ports:
    - name: metadata
      port: {{ $guests.port }}
      targetPort: metadata
      {{- with $guests.nodePort }}
      nodePort: {{ . }}
      {{- end }}
---
# For operators and programs: voters that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-manage
  labels: {{- include "metad.voterLabels" . | nindent 4 }}
spec:
  selector: {{- include "metad.voterLabels" . | nindent 4 }}
  ports:
    - { name: manage, port: 9611, targetPort: manage }
---
# For members: a name for each voter, also while it starts or stops.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-voters
  labels: {{- include "metad.voterLabels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "metad.voterLabels" . | nindent 4 }}
  ports:
    - { name: cluster, port: 21001, targetPort: cluster }
