# One node. Its keys: kubectl create secret generic driftlock-keys --from-file=keys.toml
# Clients in the same namespace set DRIFTLOCK_SERVER=driftlock:4780.
apiVersion: v1
kind: Service
metadata:
  name: driftlock
spec:
  selector: {app: driftlock}
  # After a restart, holders must reach the node to reclaim their locks before it is ready.
  publishNotReadyAddresses: true
  ports:
    - {name: locks, port: 4780, protocol: UDP}
    - {name: http, port: 9478, protocol: TCP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: driftlock
spec:
  serviceName: driftlock
  replicas: 1  # Never more: two nodes that are no cluster would each grant every lock.
  selector:
    matchLabels: {app: driftlock}
  template:
    metadata:
      labels: {app: driftlock}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 4780
        fsGroupChangePolicy: OnRootMismatch  # else each start makes the node's secrets group-readable
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: driftlockd
          image: driftlock:1.0.0
          ports:
            - {name: locks, containerPort: 4780, protocol: UDP}
            - {name: http, containerPort: 9478}
          startupProbe:
            httpGet: {path: /livez, port: 9478}
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: 9478}
          readinessProbe:  # fails on a host without NTP or PTP
            httpGet: {path: /readyz, port: 9478}
            periodSeconds: 2
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: state, mountPath: /var/lib/driftlock}
            - {name: run, mountPath: /run/driftlock}
            - {name: keys, mountPath: /etc/driftlock/keys, readOnly: true}
      volumes:
        - {name: run, emptyDir: {}}
        - {name: keys, secret: {secretName: driftlock-keys, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
