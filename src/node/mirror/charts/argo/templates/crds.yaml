{{- if .Values.crds.install }}
{{- range $kind := list @KINDS@ }}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: {{ lower $kind }}s.argoproj.io
  labels:
    {{- include "chart.labels" $ | nindent 4 }}
  {{- if $.Values.crds.keep }}
  annotations:
    helm.sh/resource-policy: keep
  {{- end }}
spec:
  group: argoproj.io
  scope: Namespaced
  names:
    kind: {{ $kind }}
    plural: {{ lower $kind }}s
    singular: {{ lower $kind }}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          description: A stand-in. Nothing acts on these objects.
          type: object
          x-kubernetes-preserve-unknown-fields: true
{{- end }}
{{- end }}
