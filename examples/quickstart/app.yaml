# A sample application that queries its database every ten seconds.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders-app
spec:
  selector:
    matchLabels: { app: orders-app }
  template:
    metadata:
      labels: { app: orders-app }
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: { kubernetes.io/os: linux }
      securityContext:
        runAsNonRoot: true
        runAsUser: 999 # postgres
        runAsGroup: 999
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: app
          image: postgres:16
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          command:
            - sh
            - -c
            - while psql "$DATABASE_URL" -Atc "SELECT 'Connected to ' || current_database()"; do sleep 10; done
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: { name: orders-connection, key: uri }
