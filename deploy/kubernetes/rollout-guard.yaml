# Makes rollouts obey the disruption budget. With podManagementPolicy: Parallel, the StatefulSet controller would
# replace a healthy pod while another one is down. This policy refuses that deletion, and the controller tries again.
# OrderedReady is no alternative, because it recreates no pod while an earlier one is down.
# Both objects are cluster-wide, and serve every namespace that has these manifests.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: torc-rollout-guard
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
  variables:
    - name: isReady
      expression: >-
        !has(oldObject.metadata.deletionTimestamp) && has(oldObject.status.conditions)
        && oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
    - name: isScaledAway
      expression: >-
        int(oldObject.metadata.name.substring(oldObject.metadata.name.lastIndexOf('-') + 1))
        >= params.status.expectedPods
  validations:
    - expression: "!variables.isReady || params.status.disruptionsAllowed > 0 || variables.isScaledAway"
      message: another Torc pod is down, so the rollout waits until all pods are ready
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: torc-rollout-guard
spec:
  policyName: torc-rollout-guard
  validationActions: [Deny]
  # The budget in the pod's own namespace.
  paramRef:
    name: torc
    parameterNotFoundAction: Allow
  matchResources:
    objectSelector:
      matchLabels:
        app: torc
