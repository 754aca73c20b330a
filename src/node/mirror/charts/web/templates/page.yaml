{{- if .Values.page }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "chart.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chart.labels" . | nindent 4 }}
data:
  index.html: {{ printf "%v\n" .Values.page | quote }}
{{- end }}
