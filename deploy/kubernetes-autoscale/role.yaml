# The minimal permissions for the autoscaler. A Role cannot match volume claims by a pattern, so the pods may delete any
# claim in their namespace. Give Torc a namespace of its own.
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
