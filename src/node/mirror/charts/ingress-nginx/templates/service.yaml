{{- $service := .Values.controller.service }}
{{- if $service.enabled }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "chart.fullname" . }}-controller
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chart.labels" . | nindent 4 }}
    app.kubernetes.io/component: controller
  {{- with $service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  {{- if ne $service.type "ClusterIP" }}
  externalTrafficPolicy: {{ $service.externalTrafficPolicy | default "Cluster" }}
  {{- end }}
  {{- if and (eq $service.type "LoadBalancer") $service.loadBalancerIP }}
  loadBalancerIP: {{ $service.loadBalancerIP }}
  {{- end }}
  {{- with $service.externalIPs }}
  externalIPs: {{ toJson . }}
  {{- end }}
  selector:
    {{- include "chart.selector" . | nindent 4 }}
  ports:
    {{- range $name := list "http" "https" }}
    - name: {{ $name }}
      port: {{ get $service.ports $name }}
      targetPort: {{ $name }}
      {{- if and (ne $service.type "ClusterIP") (get $service.nodePorts $name) }}
      nodePort: {{ get $service.nodePorts $name }}
      {{- end }}
    {{- end }}
{{- end }}
