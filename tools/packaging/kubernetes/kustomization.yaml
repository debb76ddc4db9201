# Three nodes over an etcd. docs/kubernetes.md tells how to make the four files that are missing here.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: driftlock
resources: [namespace.yaml, services.yaml, statefulset.yaml, policies.yaml]
images:
  - name: driftlock
    newTag: 1.0.0
# Generated names end in a hash of the content, so a change restarts the nodes one by one.
configMapGenerator:
  - name: driftlock-config
    files: [driftlockd.toml, start]
  - name: driftlock-etcd
    envs: [etcd.env]
secretGenerator:
  - name: driftlock-keys
    files: [keys.toml, cluster.key]
  - name: driftlock-client
    files: [client.key]
    options: {disableNameSuffixHash: true}
