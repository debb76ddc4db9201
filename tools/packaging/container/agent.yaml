# One agent on each host. A client's pod mounts the hostPath /run/driftlock-agent at the same place, with readOnly: true.
# With Docker or Podman: --pid=host --network=host --cgroupns=host -v /sys/fs/cgroup:/sys/fs/cgroup:ro
# -v /run/driftlock-agent:/run/driftlock-agent for the agent, and
# -v /run/driftlock-agent:/run/driftlock-agent:ro for clients. Do not give clients /run/driftlock: a node's admin socket is there.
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
      # The agent matters most when its host is short of memory, and must run wherever a client may.
      priorityClassName: system-node-critical
      tolerations: [{operator: Exists}]
      # Deaths are reported without hostPID and privileges. Warnings need both, to see other pods' control groups.
      # The end of a whole container in which `driftlock run` is not process 1 is seen only with hostPID.
      hostPID: true
      # The probe times requests on the host's interfaces.
      hostNetwork: true
      containers:
        - name: agent
          image: driftlock:1.0.0
          command: [driftlock, agent]
          securityContext: {runAsUser: 0, privileged: true, readOnlyRootFilesystem: true}
          resources:
            requests: {cpu: 50m, memory: 32Mi}
          volumeMounts:
            - {name: run, mountPath: /run/driftlock-agent}
            - {name: former, mountPath: /run/driftlock}  # only for pods that still mount this path
            - {name: groups, mountPath: /sys/fs/cgroup, readOnly: true}
      volumes:
        - {name: run, hostPath: {path: /run/driftlock-agent, type: DirectoryOrCreate}}
        - {name: former, hostPath: {path: /run/driftlock, type: DirectoryOrCreate}}
        - {name: groups, hostPath: {path: /sys/fs/cgroup, type: Directory}}
