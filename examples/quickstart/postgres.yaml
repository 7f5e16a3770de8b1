# A PostgreSQL server for trials only: its password is public, and its data is lost when the pod is deleted.
apiVersion: v1
kind: Secret
metadata:
  name: trial-postgres
  namespace: externaldatabase-system
stringData:
  password: trial-only
  # The operator reads this key, which holds one URL per server.
  servers: postgres://postgres:trial-only@trial-postgres.externaldatabase-system.svc:5432/postgres
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: trial-postgres
  namespace: externaldatabase-system
spec:
  selector:
    matchLabels: { app: trial-postgres }
  template:
    metadata:
      labels: { app: trial-postgres }
    spec:
      nodeSelector: { kubernetes.io/os: linux }
      securityContext:
        runAsNonRoot: true
        runAsUser: 999 # postgres
        runAsGroup: 999
        fsGroup: 999
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: postgres
          image: postgres:16
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            - name: POSTGRES_PASSWORD
              valueFrom:
                secretKeyRef: { name: trial-postgres, key: password }
            # PostgreSQL must own its data directory, and the volume itself belongs to root.
            - name: PGDATA
              value: /var/lib/postgresql/data/pgdata
          readinessProbe:
            tcpSocket: { port: 5432 }
            periodSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /var/lib/postgresql/data }
      volumes:
        - { name: data, emptyDir: {} }
---
apiVersion: v1
kind: Service
metadata:
  name: trial-postgres
  namespace: externaldatabase-system
spec:
  selector: { app: trial-postgres }
  ports:
    - port: 5432
