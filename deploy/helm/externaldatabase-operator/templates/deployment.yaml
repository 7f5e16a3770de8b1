{{- include "edb.check" . }}
{{- $fullname := include "edb.fullname" . }}
{{- $read := concat (list "/app/dist" "/home/nonroot" "/var/run/secrets/kubernetes.io/serviceaccount" "/var/run/secrets/eks.amazonaws.com/serviceaccount" "/var/run/secrets/pods.eks.amazonaws.com/serviceaccount" "/etc/externaldatabase") .Values.allowRead }}
{{- $token := and (eq .Values.provider "http") .Values.http.tokenSecret.name }}
{{- $tls := .Values.tls.secretName }}
{{- $webIdentity := .Values.webIdentity.enabled }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $fullname }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "edb.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      app: {{ $fullname }}
  template:
    metadata:
      labels:
        {{- include "edb.labelsWith" (list . .Values.podLabels (dict "app" $fullname)) | nindent 8 }}
      annotations:
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if $tls }}
        prometheus.io/scheme: https
        {{- end }}
    spec:
      serviceAccountName: {{ include "edb.serviceAccountName" . }}
      automountServiceAccountToken: true
      # Makes the pause container process 1. As process 1, Deno would lose a SIGTERM that arrives while it boots.
      shareProcessNamespace: true
      # On shutdown, the operator waits up to 50 seconds for provider calls to finish.
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        {{- with include "edb.runAsUser" . }}
        runAsUser: {{ . }}
        runAsGroup: {{ . }}
        {{- end }}
        seccompProfile:
          type: RuntimeDefault
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      nodeSelector:
        {{- include "edb.nodeSelector" .Values.nodeSelector | nindent 8 }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- if kindIs "slice" .Values.topologySpreadConstraints }}
        {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
        {{- else }}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: {{ $fullname }}
        {{- end }}
      {{- with .Values.sidecars }}
      initContainers:
        {{- range . }}
        - {{- toYaml (merge (dict "restartPolicy" "Always") .) | nindent 10 }}
        {{- end }}
      {{- end }}
      containers:
        - name: operator
          image: {{ include "edb.image" . | quote }}
          {{- with .Values.image.pullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          # Repeats the image's entry point in order to set the V8 flags, and the allowed hosts and paths.
          command:
            - deno
            - run
            - --cached-only
            - --no-prompt
            - --v8-flags={{ include "edb.v8Flags" . }}
            - --allow-env=EDB_*,AWS_*,KUBERNETES_SERVICE_HOST,KUBERNETES_SERVICE_PORT,KUBECONFIG,HOME,POD_NAME,POD_NAMESPACE,HTTP_PROXY,HTTPS_PROXY,ALL_PROXY,NO_PROXY,http_proxy,https_proxy,all_proxy,no_proxy
            - --ignore-env
            - --allow-read={{ join "," $read }}
            - --allow-net{{ if .Values.allowNet }}=$(ALLOWED_HOSTS),[::]:8080{{ end }}
            - main.ts
          args:
            - start
            - --leader-elect
            - --lease-name={{ $fullname }}
            - --listen=0.0.0.0:8080
            {{- with .Values.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          env:
            {{- if .Values.allowNet }}
            # Every host:port that the operator can connect to or listen on.
            - name: ALLOWED_HOSTS
              value: {{ include "edb.allowedHosts" . | quote }}
            {{- end }}
            # Replaces the cluster-specific IP address with a name that --allow-net can list.
            - name: KUBERNETES_SERVICE_HOST
              value: kubernetes.default.svc
            - name: KUBERNETES_SERVICE_PORT
              value: "443"
            - name: EDB_PROVIDER
              value: {{ .Values.provider }}
            {{- if .Values.jobs.enabled }}
            - name: EDB_JOB_NAMESPACE
              value: {{ include "edb.jobNamespace" . }}
            - name: EDB_JOB_POD
              value: {{ include "edb.jobPod" . | quote }}
            {{- end }}
            {{- if eq .Values.provider "http" }}
            - name: EDB_CLOUD_URL
              value: {{ .Values.http.url | quote }}
            {{- if $token }}
            - name: EDB_CLOUD_TOKEN_FILE
              value: /etc/externaldatabase/token
            {{- end }}
            {{- end }}
            {{- if $webIdentity }}
            - name: AWS_WEB_IDENTITY_TOKEN_FILE
              value: /var/run/secrets/eks.amazonaws.com/serviceaccount/token
            - name: AWS_ENDPOINT_URL_STS
              value: {{ .Values.webIdentity.stsUrl | quote }}
            {{- with .Values.awsRds.roleArn }}
            # EKS does not add this variable to a container that already names a token file.
            - name: AWS_ROLE_ARN
              value: {{ quote . }}
            {{- end }}
            {{- end }}
            {{- if not .Values.dashboard.enabled }}
            - name: EDB_DASHBOARD
              value: "false"
            {{- end }}
            {{- if .Values.httpAuth.enabled }}
            - name: EDB_HTTP_AUTH
              value: kubernetes
            {{- end }}
            {{- if $tls }}
            - name: EDB_TLS_CERT_FILE
              value: /etc/externaldatabase/http/tls.crt
            - name: EDB_TLS_KEY_FILE
              value: /etc/externaldatabase/http/tls.key
            {{- end }}
            {{- with .Values.namespaces }}
            - name: EDB_NAMESPACE
              value: {{ join "," . | quote }}
            {{- end }}
            {{- range $key, $value := .Values.operator }}
            {{- if not (kindIs "invalid" $value) }}
            - name: EDB_{{ $key | snakecase | upper }}
              value: {{ $value | toString | quote }}
            {{- end }}
            {{- end }}
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: http
              containerPort: 8080
          startupProbe:
            httpGet: { path: /healthz, port: http{{ if $tls }}, scheme: HTTPS{{ end }} }
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: { path: /healthz, port: http{{ if $tls }}, scheme: HTTPS{{ end }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http{{ if $tls }}, scheme: HTTPS{{ end }} }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          {{- if or $token $tls $webIdentity .Values.extraVolumeMounts }}
          volumeMounts:
            {{- if $token }}
            - name: provider
              mountPath: /etc/externaldatabase
              readOnly: true
            {{- end }}
            {{- if $tls }}
            - name: http-certificate
              mountPath: /etc/externaldatabase/http
              readOnly: true
            {{- end }}
            {{- if $webIdentity }}
            # The name and the path are those of IRSA, so EKS adds no second volume.
            - name: aws-iam-token
              mountPath: /var/run/secrets/eks.amazonaws.com/serviceaccount
              readOnly: true
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- end }}
      {{- if or $token $tls $webIdentity .Values.extraVolumes }}
      volumes:
        {{- with $token }}
        - name: provider
          projected:
            sources:
              - secret:
                  name: {{ . }}
                  items: [{ key: {{ $.Values.http.tokenSecret.key | quote }}, path: token }]
        {{- end }}
        {{- with $tls }}
        - name: http-certificate
          secret:
            secretName: {{ . }}
        {{- end }}
        {{- if $webIdentity }}
        - name: aws-iam-token
          projected:
            sources:
              - serviceAccountToken:
                  audience: {{ .Values.webIdentity.audience | quote }}
                  expirationSeconds: 3600
                  path: token
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
