# One agent on each host. A client's pod mounts the same hostPath at /run/driftlock.
# With Docker or Podman: --pid=host --cgroupns=host for the agent, and -v /run/driftlock:/run/driftlock for all.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: driftlock-agent
spec:
  selector:
    matchLabels: {app: driftlock-agent}
  template:
    metadata:
      labels: {app: driftlock-agent}
    spec:
      automountServiceAccountToken: false
      # Deaths are reported without hostPID and privileges. Warnings need both, to see other pods' control groups.
      hostPID: true
      containers:
        - name: agent
          image: driftlock:0.2.0
          command: [driftlock, agent]
          securityContext: {runAsUser: 0, privileged: true, readOnlyRootFilesystem: true}
          resources:
            requests: {cpu: 50m, memory: 32Mi}
          volumeMounts:
            - {name: run, mountPath: /run/driftlock}
      volumes:
        - {name: run, hostPath: {path: /run/driftlock, type: DirectoryOrCreate}}
