{{- $cluster := include "edb.clusterName" . }}
{{- $labels := include "edb.labels" . | nindent 4 }}
{{- if .Values.admissionPolicies.secrets }}
# RBAC cannot restrict writes by Secret type. Without this policy, the operator's token could create a
# service-account-token Secret and obtain the token of any ServiceAccount.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $cluster }}-secrets
  labels: {{- $labels }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        resources: [secrets]
        operations: [CREATE, UPDATE, DELETE]
  matchConditions:
    - name: operator
      {{- if .Values.admissionPolicies.relocatable }}
      expression: request.userInfo.username.matches('^system:serviceaccount:.*{{ include "edb.serviceAccountName" . }}$')
      {{- else }}
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ include "edb.serviceAccountName" . }}'
      {{- end }}
  validations:
    - expression: >-
        object == null || object.type.startsWith('servicebinding.io/') &&
        'db.my.domain/uid' in object.metadata.?labels.orValue({})
      reason: Forbidden
      message: The operator can write only Secrets that have a servicebinding.io/ type and the db.my.domain/uid label.
    # The annotation lets the operator restore a removed label. Earlier versions used an owner reference as the marker.
    - expression: >-
        oldObject == null || oldObject.type.startsWith('servicebinding.io/') && (
        'db.my.domain/uid' in oldObject.metadata.?labels.orValue({}) ||
        'db.my.domain/resource' in oldObject.metadata.?annotations.orValue({}) ||
        oldObject.metadata.?ownerReferences.orValue([]).exists(owner,
        owner.kind == 'ExternalDatabase' && owner.apiVersion.startsWith('crd.my.domain/')))
      reason: Forbidden
      message: The operator can modify or delete only its own connection Secrets.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $cluster }}-secrets
  labels: {{- $labels }}
spec:
  policyName: {{ $cluster }}-secrets
  validationActions: [Deny]
{{- end }}
{{- if .Values.admissionPolicies.deletionProtection }}
---
# Kubernetes cannot undo an accepted deletion, so a protected resource must be refused at admission.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $cluster }}-deletion-protection
  labels: {{- $labels }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [crd.my.domain]
        apiVersions: ["*"]
        resources: [externaldatabases]
        operations: [DELETE]
  validations:
    - expression: "!oldObject.?spec.?deletionProtection.orValue(false)"
      reason: Forbidden
      messageExpression: >-
        'Cannot delete ' + oldObject.metadata.name + ' while it is protected. Set spec.deletionProtection to false first.'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $cluster }}-deletion-protection
  labels: {{- $labels }}
spec:
  policyName: {{ $cluster }}-deletion-protection
  validationActions: [Deny]
{{- end }}
