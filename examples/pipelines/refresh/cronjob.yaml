apiVersion: batch/v1
kind: CronJob
metadata:
  name: orders-refresh
spec:
  schedule: "0 3 * * *"
  timeZone: Etc/UTC
  # A missed refresh waits for the next night, instead of replacing staging's data during the day.
  startingDeadlineSeconds: 3600
  # Two runs would delete each other's copy.
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0
      # Five hours. A run that hangs would otherwise block every later night.
      activeDeadlineSeconds: 18000
      template:
        spec:
          serviceAccountName: orders-refresh
          restartPolicy: Never
          nodeSelector: { kubernetes.io/os: linux }
          containers:
            - name: refresh
              # Put your registry before this name.
              image: kubectl-edb:0.1.0
              command: [bash, /refresh/refresh.sh]
              resources:
                requests: { cpu: 100m, memory: 128Mi }
                limits: { memory: 512Mi }
              securityContext:
                runAsNonRoot: true
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
              volumeMounts:
                - { name: refresh, mountPath: /refresh }
                - { name: tmp, mountPath: /tmp }
          volumes:
            - { name: refresh, configMap: { name: orders-refresh } }
            - { name: tmp, emptyDir: {} }
