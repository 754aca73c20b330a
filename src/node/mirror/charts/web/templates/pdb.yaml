{{- if .Values.pdb.create }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "chart.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chart.labels" . | nindent 4 }}
spec:
  {{- with toString .Values.pdb.minAvailable }}
  minAvailable: {{ . }}
  {{- else }}
  maxUnavailable: {{ toString .Values.pdb.maxUnavailable | default "1" }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "chart.selector" . | nindent 6 }}
{{- end }}
