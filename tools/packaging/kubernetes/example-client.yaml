# A client that reaches its host's agent under the level `restricted`, which forbids hostPath in a pod but allows a claim.
# An administrator makes one such volume for each namespace. It has no node affinity, so each pod gets its own host's folder.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: driftlock-agent-for-driftlock
spec:
  capacity: {storage: 1Mi}
  accessModes: [ReadOnlyMany]
  storageClassName: ""
  claimRef: {namespace: driftlock, name: driftlock-agent}
  hostPath: {path: /run/driftlock-agent, type: DirectoryOrCreate}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: driftlock-agent
  namespace: driftlock
spec:
  accessModes: [ReadOnlyMany]
  storageClassName: ""
  volumeName: driftlock-agent-for-driftlock
  resources:
    requests: {storage: 1Mi}
---
apiVersion: v1
kind: Pod
metadata:
  name: example-client
  namespace: driftlock
  labels: {driftlock/client: "true"}  # for the network policy
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 4780
    runAsGroup: 4780
    fsGroup: 4780
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: job
      image: driftlock:0.2.0
      command: [driftlock, run, nightly, --, echo, holds nightly]
      env:
        - {name: DRIFTLOCK_SERVER, value: "driftlock.driftlock.svc:4780"}
        - {name: DRIFTLOCK_KEY_FILE, value: /etc/driftlock/keys/client.key}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: key, mountPath: /etc/driftlock/keys, readOnly: true}
        - {name: agent, mountPath: /run/driftlock-agent, readOnly: true}
  volumes:
    - {name: key, secret: {secretName: driftlock-client, defaultMode: 0440}}
    - {name: agent, persistentVolumeClaim: {claimName: driftlock-agent, readOnly: true}}
