# Gives each pod a name, by which nodes and cluster clients reach it.
apiVersion: v1
kind: Service
metadata:
  name: torc-peers
spec:
  clusterIP: None
  # A node becomes ready only after it has reached the others, so they need its name before that.
  publishNotReadyAddresses: true
  selector:
    app: torc
  ports:
    - name: peers
      port: 7379
    - name: http
      port: 8379
---
# Routes clients to any node that is ready.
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
