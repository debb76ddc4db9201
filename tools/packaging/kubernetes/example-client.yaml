# A client that takes a lock once.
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
      image: driftlock:1.0.0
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
  volumes:
    - {name: key, secret: {secretName: driftlock-client, defaultMode: 0440}}
