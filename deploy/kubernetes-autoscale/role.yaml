# What the controller asks of Kubernetes, and no more. A Role cannot name claims by a pattern: the pods may
# delete any claim of their namespace, so give Torc a namespace of its own.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: torc
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: torc-autoscale
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [torc]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [torc]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: torc-autoscale
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: torc-autoscale
subjects:
  - kind: ServiceAccount
    name: torc
