{{- /* For "helm template", which shows no notes. */ -}}
{{ include "chart.warnings" . | replace "\n" "\n# " }}
