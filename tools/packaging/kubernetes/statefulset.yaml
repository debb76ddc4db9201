apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: driftlock
spec:
  serviceName: driftlock-nodes
  replicas: 3
  podManagementPolicy: Parallel  # after an outage, a node is ready only once a majority runs
  minReadySeconds: 10  # a restarted node gets its slots back before the next one stops
  selector:
    matchLabels: {app: driftlock}
  template:
    metadata:
      labels: {app: driftlock}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30  # more than cluster.drain_ms
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: driftlock}
      securityContext:
        runAsNonRoot: true
        runAsUser: 4780
        runAsGroup: 4780
        fsGroup: 4780
        fsGroupChangePolicy: OnRootMismatch  # else each start makes the node's secrets group-readable
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: driftlockd
          image: driftlock
          command: [/bin/sh, /etc/driftlock/config/start]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: ETCD_ENDPOINTS
              valueFrom: {configMapKeyRef: {name: driftlock-etcd, key: ETCD_ENDPOINTS}}
          ports:
            - {name: locks, containerPort: 4780, protocol: UDP}
            - {name: admin, containerPort: 4780, protocol: TCP}
            - {name: peers, containerPort: 4782, protocol: UDP}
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
          resources:  # no limit of processor time: a throttled node loses its ownership lease
            requests: {cpu: 500m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: state, mountPath: /var/lib/driftlock}
            - {name: run, mountPath: /run/driftlock}
            - {name: config, mountPath: /etc/driftlock/config, readOnly: true}
            - {name: keys, mountPath: /etc/driftlock/keys, readOnly: true}
      volumes:
        - {name: run, emptyDir: {}}
        - {name: config, configMap: {name: driftlock-config}}
        - {name: keys, secret: {secretName: driftlock-keys, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
