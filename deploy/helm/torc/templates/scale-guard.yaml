{{- if .Values.rolloutGuard.enabled }}
# Refuses a replica count that would stop a member, whether it comes from kubectl scale, a rollback or a GitOps tool.
# It is evaluated once for each pod. Scaling to 0 is allowed, because that stops the whole cluster on purpose.
#
# Kubernetes does not know which pods are members. A ready pod always is one. A pod that is not ready has left, has yet
# to join, or is a member that is down. So it needs the annotation torc/removable in the two cases in which the count is
# probably outdated: when the autoscaler owns the count, and when the pod template changes too, as in a rollback.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: scale.{{ include "torc.globalName" . }}
  labels:
    {{- include "torc.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: v1
    kind: Pod
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [statefulsets, statefulsets/scale]
  variables:
    # A Scale object leaves out a count of 0.
    - name: count
      expression: object.spec.?replicas.orValue(0)
    - name: isStopped
      expression: >-
        variables.count > 0 && (oldObject == null || variables.count < oldObject.spec.?replicas.orValue(0))
        && params.metadata.?generateName.orValue('') == object.metadata.name + '-'
        && int(params.metadata.name.substring(size(object.metadata.name) + 1)) >= variables.count
    - name: isReady
      expression: params.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
    - name: isAutoscaled
      expression: params.metadata.?annotations['torc/autoscaled'].orValue('') == 'true'
    - name: isByAutoscaler
      expression: >-
        variables.isAutoscaled && request.userInfo.username
        == 'system:serviceaccount:' + params.metadata.namespace + ':' + params.spec.serviceAccountName
    - name: isRemovable
      expression: params.metadata.?annotations['torc/removable'].orValue('') == 'true'
    - name: changesTemplate
      expression: oldObject == null || (has(object.spec.template) && object.spec.template != oldObject.spec.template)
    - name: oldFactor
      expression: "oldObject == null ? '' : oldObject.metadata.?annotations['torc/replication-factor'].orValue('')"
  validations:
    - expression: "!variables.isStopped || variables.isByAutoscaler || !variables.isReady"
      messageExpression: >-
        'this replica count would stop ' + params.metadata.name + ', which is a member of the Torc cluster. Keep the '
        + 'current count, or run torc leave for its node first'
    - expression: >-
        !variables.isStopped || variables.isByAutoscaler || variables.isRemovable
        || !(variables.isAutoscaled || variables.changesTemplate)
      messageExpression: >-
        'this replica count would stop ' + params.metadata.name + ', which may be a member of the Torc cluster. Keep '
        + 'the current count or, if its node is no member, annotate the pod with torc/removable=true'
    - expression: >-
        variables.oldFactor == ''
        || object.metadata.?annotations['torc/replication-factor'].orValue(variables.oldFactor) == variables.oldFactor
      messageExpression: >-
        'replicationFactor must stay ' + variables.oldFactor + ', because it names the pods that created the cluster. '
        + 'Use torc replicas to change the number of replicas'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: scale.{{ include "torc.globalName" . }}
  labels:
    {{- include "torc.labels" . | nindent 4 }}
spec:
  policyName: scale.{{ include "torc.globalName" . }}
  validationActions: [Deny]
  paramRef:
    selector:
      matchLabels:
        {{- include "torc.selector" . | nindent 8 }}
    parameterNotFoundAction: Allow
  # By name, because a Scale object has no labels.
  matchResources:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace | quote }}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ include "torc.name" . }}]
{{- end }}
