apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: driftlock
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow  # a pod that is not ready must not block its host's drain
  selector:
    matchLabels: {app: driftlock}
---
# Outgoing traffic is not limited, because etcd may be anywhere.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: driftlock
spec:
  podSelector:
    matchLabels: {app: driftlock}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 4780, protocol: UDP}]
      from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: {driftlock/client: "true"}
        - namespaceSelector: {}  # the agent reports a death from its own address too
          podSelector:
            matchLabels: {app: driftlock-agent}
    - ports: [{port: 4780, protocol: TCP}]  # admin.address: operators, and teams for their history
      from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: {driftlock/client: "true"}
    - ports: [{port: 4782, protocol: UDP}]
      from:
        - podSelector:
            matchLabels: {app: driftlock}
    - ports: [{port: 9478, protocol: TCP}]
      from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: {driftlock/metrics: "true"}
