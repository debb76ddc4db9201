# Lets clients reach their host's agent under the level `restricted`, which forbids hostPath in a pod but allows a claim.
# An administrator makes one such volume for each namespace. It has no node affinity, so each pod gets its own host's folder.
# A client mounts the claim at /run/driftlock-agent, with readOnly: true.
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
