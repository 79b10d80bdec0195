# Gives each pod a name, by which nodes and cluster clients reach it.
apiVersion: v1
kind: Service
metadata:
  name: torc-peers
spec:
  clusterIP: None
  # A node is ready when it has met the others, so they need its name before.
  publishNotReadyAddresses: true
  selector:
    app: torc
  ports:
    - name: peers
      port: 7379
    - name: http
      port: 8379
---
# Any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: torc
spec:
  selector:
    app: torc
  ports:
    - name: redis
      port: 6379
    - name: http
      port: 8379
