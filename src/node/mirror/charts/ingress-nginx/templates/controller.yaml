{{- $controller := .Values.controller -}}
apiVersion: apps/v1
kind: {{ $controller.kind }}
metadata:
  name: {{ include "chart.fullname" . }}-controller
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chart.labels" . | nindent 4 }}
    app.kubernetes.io/component: controller
spec:
  {{- if eq $controller.kind "Deployment" }}
  replicas: {{ $controller.replicaCount }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "chart.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "chart.labels" . | nindent 8 }}
        app.kubernetes.io/component: controller
        {{- with $controller.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations: {{ toJson $controller.podAnnotations }}
    spec:
      serviceAccountName: {{ include "chart.fullname" . }}
      hostNetwork: {{ $controller.hostNetwork }}
      dnsPolicy: {{ $controller.dnsPolicy }}
      {{- with include "chart.placement" $controller }}
      {{- trim . | nindent 6 }}
      {{- end }}
      containers:
        - name: controller
          image: registry.k8s.io/ingress-nginx/controller:v{{ .Chart.AppVersion }}
          args:
            - /nginx-ingress-controller
            - --publish-service={{ .Release.Namespace }}/{{ include "chart.fullname" . }}-controller
            - --controller-class={{ $controller.ingressClassResource.controllerValue }}
            - --ingress-class={{ $controller.ingressClass }}
            - --watch-ingress-without-class={{ $controller.watchIngressWithoutClass }}
          ports:
            {{- range $name, $port := dict "http" 80 "https" 443 }}
            - name: {{ $name }}
              containerPort: {{ $port }}
              {{- if $controller.hostPort.enabled }}
              hostPort: {{ get $controller.hostPort.ports $name }}
              {{- end }}
            {{- end }}
          resources: {{ toJson $controller.resources }}
          readinessProbe:
            httpGet: {path: /healthz, port: 10254}
