{{- if .Values.rolloutGuard.enabled }}
# Pauses a rollout while a pod is down. With podManagementPolicy: Parallel, the StatefulSet controller would replace a
# healthy pod regardless. These policies refuse that deletion, and the controller tries again. OrderedReady is no
# alternative, because it recreates no pod while an earlier one is down.
#
# Neither policy is enough alone. The first examines each other pod, so it cannot see that a pod is missing. The second
# reads the disruption budget, which counts missing pods. But once the last policy that reads budgets has been deleted,
# the API server (as of 1.34) does not refresh its copy of them until it restarts. That is why Helm keeps it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pods.{{ include "torc.globalName" . }}
  labels:
    {{- include "torc.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: v1
    kind: Pod
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [pods]
  matchConditions:
    - name: by-the-controller
      expression: >-
        request.userInfo.username in
        ['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager']
    - name: pod-is-ready
      expression: >-
        !has(oldObject.metadata.deletionTimestamp) && has(oldObject.status.conditions)
        && oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  variables:
    - name: otherIsReady
      expression: >-
        !has(params.metadata.deletionTimestamp) && has(params.status.conditions)
        && params.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  validations:
    - expression: variables.otherIsReady || params.metadata.name == oldObject.metadata.name
      message: another Torc pod is down, so the rollout waits until all pods are ready
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pods.{{ include "torc.globalName" . }}
  labels:
    {{- include "torc.labels" . | nindent 4 }}
spec:
  policyName: pods.{{ include "torc.globalName" . }}
  validationActions: [Deny]
  paramRef:
    selector:
      matchLabels:
        {{- include "torc.selector" . | nindent 8 }}
    parameterNotFoundAction: Allow
  matchResources:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace | quote }}
    objectSelector:
      matchLabels:
        {{- include "torc.selector" . | nindent 8 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: budget.{{ include "torc.globalName" . }}
  labels:
    {{- include "torc.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [pods]
  matchConditions:
    - name: by-the-controller
      expression: >-
        request.userInfo.username in
        ['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager']
    - name: pod-is-ready
      expression: >-
        !has(oldObject.metadata.deletionTimestamp) && has(oldObject.status.conditions)
        && oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  variables:
    - name: isScaledAway
      expression: >-
        int(oldObject.metadata.name.substring(oldObject.metadata.name.lastIndexOf('-') + 1))
        >= params.status.expectedPods
  validations:
    - expression: params.status.disruptionsAllowed > 0 || variables.isScaledAway
      message: another Torc pod is down, so the rollout waits until all pods are ready
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: budget.{{ include "torc.globalName" . }}
  labels:
    {{- include "torc.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  policyName: budget.{{ include "torc.globalName" . }}
  validationActions: [Deny]
  paramRef:
    name: {{ include "torc.name" . }}
    parameterNotFoundAction: Allow
  matchResources:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace | quote }}
    objectSelector:
      matchLabels:
        {{- include "torc.selector" . | nindent 8 }}
{{- end }}
