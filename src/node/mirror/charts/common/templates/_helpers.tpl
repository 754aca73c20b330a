{{/* The name of the release's objects. */}}
{{- define "chart.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{ .Values.fullnameOverride | trunc 55 | trimSuffix "-" }}
{{- else if contains .Chart.Name .Release.Name -}}
{{ .Release.Name }}
{{- else -}}
{{ printf "%s-%s" .Release.Name .Chart.Name | trunc 55 | trimSuffix "-" }}
{{- end -}}
{{- end -}}

{{- define "chart.selector" -}}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/name: {{ .Chart.Name }}
{{- end -}}

{{- define "chart.labels" -}}
{{ include "chart.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{/* The fields of a Pod's spec that choose its node, from the values that are passed. */}}
{{- define "chart.placement" -}}
{{- range $field := list "nodeSelector" "tolerations" "affinity" }}
{{- with get $ $field }}
{{ $field }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}

{{/* A line for each given value that the chart doesn't have. */}}
{{- define "chart.warnings" -}}
{{- $known := .Files.Get "known-values.yaml" | fromYaml -}}
{{- include "chart.unknown" (dict "given" .Values "known" $known "prefix" "") -}}
{{- end -}}

{{/* Values whose default is an empty map may have any keys, and so may those that $isOpen names. */}}
{{- define "chart.unknown" -}}
{{- range $key, $value := .given }}
{{- $known := get $.known $key }}
{{- $path := print $.prefix $key }}
{{- $isKnown := hasKey $.known $key }}
{{- $hasKeys := and (kindIs "map" $value) (not (empty $value)) }}
{{- $isOpen := or (empty $known) (not (kindIs "map" $known)) (has $key (list "resources" "nodeSelector")) }}
{{- if and $hasKeys (not (and $isKnown $isOpen)) }}
{{- include "chart.unknown" (dict "given" $value "known" (default dict $known) "prefix" (print $path ".")) }}
{{- else if not $isKnown }}
WARNING: The value {{ $path }} has no effect in kubedrill.
{{- end }}
{{- end }}
{{- end -}}
