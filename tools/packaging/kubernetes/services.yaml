# Clients read the slot map here, and then send to the pods' own addresses.
apiVersion: v1
kind: Service
metadata:
  name: driftlock
spec:
  selector: {app: driftlock}
  ports:
    - {name: locks, port: 4780, protocol: UDP}
    - {name: admin, port: 4780, protocol: TCP}
---
# Names each pod, for Prometheus and for people.
apiVersion: v1
kind: Service
metadata:
  name: driftlock-nodes
spec:
  clusterIP: None
  selector: {app: driftlock}
  publishNotReadyAddresses: true
  ports:
    - {name: http, port: 9478, protocol: TCP}
