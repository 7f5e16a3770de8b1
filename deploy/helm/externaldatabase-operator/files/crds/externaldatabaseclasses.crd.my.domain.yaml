# Generated from src/api/ by `deno task generate`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: externaldatabaseclasses.crd.my.domain
spec:
  group: crd.my.domain
  names:
    kind: ExternalDatabaseClass
    listKind: ExternalDatabaseClassList
    plural: externaldatabaseclasses
    singular: externaldatabaseclass
    shortNames:
      - edbclass
    categories:
      - databases
  scope: Cluster
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Provider
          type: string
          jsonPath: .spec.provider
        - name: Default
          type: string
          jsonPath: .metadata.annotations.db\.my\.domain/is-default-class
        - name: Accepted
          type: string
          jsonPath: .status.conditions[?(@.type=="Accepted")].status
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Account
          type: string
          jsonPath: .status.account
          priority: 1
          description: ID of the provider account
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          priority: 1
          description: Message of the Ready condition
      schema:
        openAPIV3Schema:
          type: object
          description: 'ExternalDatabaseClass defines a provider account, its credentials, and the limits and defaults for its databases. Resources without spec.className use the class annotated with db.my.domain/is-default-class: "true".'
          properties:
            spec:
              type: object
              properties:
                provider:
                  type: string
                  enum:
                    - simulated
                    - http
                    - postgres
                    - mysql
                    - aws-rds
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: provider is immutable; create a new class to use a different provider
                      reason: FieldValueForbidden
                  description: Provider that hosts the databases. Immutable.
                parameters:
                  description: Provider-specific settings, such as url for http or region for aws-rds. The Accepted condition reports invalid parameters.
                  type: object
                  additionalProperties:
                    type: string
                    maxLength: 4096
                  maxProperties: 64
                credentialsSecretRef:
                  description: "Secret that holds the provider credentials. Changes take effect without a restart. Its keys depend on the provider. For http: token. For postgres: servers, with one URL per line, or host, port, username, password, database and sslmode; optionally ca.crt. For mysql: servers, with one URL per line, or host, port, username, password, database and sslmode; optionally ca.crt. For aws-rds: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_SESSION_TOKEN."
                  type: object
                  properties:
                    namespace:
                      description: "Namespace of the Secret. Default: the operator's namespace."
                      type: string
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      description: Name of the Secret.
                  required:
                    - name
                allowed:
                  description: Limits on the resources that use this class. A resource that exceeds them reports the reason NotAllowed, and its database is not created or changed.
                  type: object
                  properties:
                    namespaceSelector:
                      description: "Selects the namespaces that may use this class. Default: all namespaces."
                      type: object
                      properties:
                        matchLabels:
                          description: Labels that the namespace must have.
                          type: object
                          additionalProperties:
                            type: string
                            maxLength: 63
                          maxProperties: 64
                        matchExpressions:
                          description: Requirements that the namespace's labels must all meet.
                          maxItems: 64
                          type: array
                          items:
                            type: object
                            properties:
                              key:
                                type: string
                                minLength: 1
                                maxLength: 317
                                description: Label key.
                              operator:
                                type: string
                                enum:
                                  - In
                                  - NotIn
                                  - Exists
                                  - DoesNotExist
                                description: How to test the label. In and NotIn compare it with the values list. Exists and DoesNotExist check only whether it is set.
                              values:
                                description: Label values, for In and NotIn.
                                maxItems: 256
                                type: array
                                items:
                                  type: string
                                  maxLength: 63
                            required:
                              - key
                              - operator
                    deletionPolicies:
                      description: "Deletion policies that a resource may set. If a resource that sets any other policy is deleted, the deletion waits until its policy is allowed. Default: all policies."
                      minItems: 1
                      maxItems: 3
                      type: array
                      items:
                        type: string
                        enum:
                          - Delete
                          - Retain
                          - Snapshot
                    engines:
                      description: "Allowed engines. Default: all engines that the provider supports."
                      maxItems: 32
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 63
                    versions:
                      description: "Allowed versions. Each entry is a prefix, so 16 allows 16.2. Default: all versions."
                      maxItems: 64
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 63
                    extensions:
                      description: "PostgreSQL extensions that a resource may request. Default: none."
                      maxItems: 128
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 63
                    instanceClasses:
                      description: "Values that spec.instanceClass may have. An empty list forbids the field. Default: any value."
                      maxItems: 64
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 63
                    parameters:
                      description: "Parameters that a resource may override in spec.parameters. Default: none."
                      maxItems: 16
                      type: array
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            minLength: 1
                            maxLength: 63
                            description: Name of a parameter that the provider supports per database.
                          values:
                            description: "Values that a resource may set. Default: any valid value."
                            minItems: 1
                            maxItems: 64
                            type: array
                            items:
                              type: string
                              maxLength: 255
                        required:
                          - name
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                    sizeGb:
                      description: Allowed range of storage sizes.
                      type: object
                      properties:
                        min:
                          description: Minimum size in GiB.
                          type: integer
                          minimum: 1
                          maximum: 65536
                        max:
                          description: Maximum size in GiB.
                          type: integer
                          minimum: 1
                          maximum: 65536
                    minRotationInterval:
                      description: "Shortest rotation.interval. A resource that sets a shorter one reports NotAllowed, and rotates at this interval. Default: 1h."
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]{1,5}[smhd])+$
                    recoveryWindow:
                      description: Allowed range of recoveryWindow. A resource outside it reports NotAllowed, and the nearest allowed value applies.
                      type: object
                      properties:
                        min:
                          description: "Shortest window. Default: 0s."
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]{1,5}[smhd])+$
                        max:
                          description: "Longest window. Default: 30d, or defaults.recoveryWindow if that is longer."
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]{1,5}[smhd])+$
                tags:
                  description: Up to 16 tags for every database of this class, for aws-rds only. They override a resource's tags with the same key.
                  type: object
                  additionalProperties:
                    type: string
                adoption:
                  description: Each entry grants one namespace permission to adopt, observe or restore databases that it did not create. A database that another resource in this cluster still owns cannot be adopted or observed.
                  maxItems: 256
                  type: array
                  items:
                    type: object
                    properties:
                      namespace:
                        type: string
                        minLength: 1
                        maxLength: 63
                        description: Namespace whose resources may adopt or observe the databases, and restore the snapshots, that this entry selects.
                      providerIds:
                        description: IDs of the databases that the namespace may adopt or observe, and names of the snapshots that it may restore.
                        maxItems: 256
                        type: array
                        items:
                          type: string
                          minLength: 1
                          maxLength: 253
                      fromCluster:
                        description: Limits access to databases and snapshots that are tagged with this cluster ID. If providerIds is unset, the namespace gets access to all that belonged to a namespace of the same name in that cluster.
                        type: string
                        minLength: 1
                        maxLength: 256
                    required:
                      - namespace
                    x-kubernetes-validations:
                      - rule: has(self.providerIds) || has(self.fromCluster)
                        message: a grant needs providerIds, fromCluster or both
                copyGrants:
                  description: Each entry lets other namespaces copy databases of this class with spec.restoreFrom.database. It gives them no other access.
                  maxItems: 256
                  type: array
                  items:
                    type: object
                    properties:
                      namespace:
                        type: string
                        minLength: 1
                        maxLength: 63
                        description: Namespace of the resources that may be copied.
                      names:
                        description: "Names of the resources that may be copied. Default: all in the namespace."
                        maxItems: 256
                        type: array
                        items:
                          type: string
                          minLength: 1
                          maxLength: 253
                      targetNamespaceSelector:
                        type: object
                        properties:
                          matchLabels:
                            description: Labels that the namespace must have.
                            type: object
                            additionalProperties:
                              type: string
                              maxLength: 63
                            maxProperties: 64
                          matchExpressions:
                            description: Requirements that the namespace's labels must all meet.
                            maxItems: 64
                            type: array
                            items:
                              type: object
                              properties:
                                key:
                                  type: string
                                  minLength: 1
                                  maxLength: 317
                                  description: Label key.
                                operator:
                                  type: string
                                  enum:
                                    - In
                                    - NotIn
                                    - Exists
                                    - DoesNotExist
                                  description: How to test the label. In and NotIn compare it with the values list. Exists and DoesNotExist check only whether it is set.
                                values:
                                  description: Label values, for In and NotIn.
                                  maxItems: 256
                                  type: array
                                  items:
                                    type: string
                                    maxLength: 63
                              required:
                                - key
                                - operator
                        description: Selects the namespaces that may receive a copy, and so read all of its data. An empty selector matches every namespace.
                    required:
                      - namespace
                      - targetNamespaceSelector
                defaults:
                  description: Defaults for fields that a resource does not set.
                  type: object
                  properties:
                    deletionPolicy:
                      description: Default deletionPolicy. Does not apply to adopted databases.
                      type: string
                      enum:
                        - Delete
                        - Retain
                        - Snapshot
                    driftPolicy:
                      description: Default driftPolicy for databases that the operator creates. Adopted databases default to Report.
                      type: string
                      enum:
                        - Repair
                        - Report
                    onMissing:
                      description: Default onMissing policy. Does not apply to adopted or restored databases.
                      type: string
                      enum:
                        - Recreate
                        - Report
                    recoveryWindow:
                      description: "Default recoveryWindow, for the postgres and mysql providers. Default: 7d."
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]{1,5}[smhd])+$
                    ifExists:
                      description: Default ifExists policy.
                      type: string
                      enum:
                        - Report
                        - Adopt
                        - Create
                    pollInterval:
                      x-kubernetes-validations:
                        - rule: self == '1d' || size(self) <= 32 && self.matches('^([0-9]{1,5}(s|m|h))+$') && duration(self) >= duration('10s') && duration(self) <= duration('24h')
                          message: pollInterval must be a duration from 10s to 24h, such as 30s, 5m or 1h30m
                      description: "How often to poll the databases of this class, from 10s to 24h. Default: the operator's --poll-interval flag."
                      type: string
                      maxLength: 32
                rateLimit:
                  description: Limits on calls to this class's provider account.
                  type: object
                  properties:
                    concurrency:
                      description: "Maximum number of concurrent provider calls. Default: the operator's --concurrency flag."
                      type: integer
                      minimum: 1
                      maximum: 4096
                    perSecond:
                      description: "Maximum provider calls per second. Default: the operator's --rate flag."
                      type: integer
                      minimum: 1
                      maximum: 100000
              required:
                - provider
              description: Provider, credentials, limits and defaults of the class.
            status:
              type: object
              properties:
                account:
                  description: ID of the provider account that the class's credentials belong to, as last reported by the provider.
                  type: string
                  maxLength: 1024
                servers:
                  description: The servers of a postgres or mysql class, sorted by address.
                  maxItems: 1024
                  type: array
                  items:
                    type: object
                    properties:
                      address:
                        type: string
                        maxLength: 300
                        description: The host:port that the operator connects to.
                      identity:
                        description: The first part of the ID of each database on the server.
                        type: string
                        maxLength: 64
                      version:
                        description: The version that the server last reported.
                        type: string
                        maxLength: 253
                      reachable:
                        type: boolean
                        description: Whether the operator could log in and query the server.
                      databases:
                        description: Number of managed databases on the server at the last poll, including retained and recoverable ones.
                        type: integer
                        minimum: 0
                        format: int32
                      message:
                        description: Why the server is not used or takes no new databases.
                        type: string
                        maxLength: 1024
                    required:
                      - address
                      - reachable
                observedGeneration:
                  description: The metadata.generation that the operator last reconciled.
                  type: integer
                  minimum: 0
                  format: int32
                conditions:
                  description: Current conditions. Accepted means that the spec and its parameters are valid. Ready means that the operator can reach the provider account.
                  maxItems: 16
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        minLength: 1
                        maxLength: 316
                        description: "Type of the condition: Accepted, Ready, Configured, ConnectionVerified, Reconciling or Stalled."
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                        description: Status of the condition. Ready is Unknown until the provider first responds.
                      observedGeneration:
                        description: The metadata.generation that this condition was set for.
                        type: integer
                        minimum: 0
                        format: int32
                      lastTransitionTime:
                        type: string
                        format: date-time
                        description: When the condition's status last changed.
                      reason:
                        type: string
                        minLength: 1
                        maxLength: 1024
                        description: Machine-readable reason for the status, in CamelCase.
                      message:
                        type: string
                        maxLength: 32768
                        description: Human-readable explanation of the status.
                    required:
                      - type
                      - status
                      - lastTransitionTime
                      - reason
                      - message
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
              description: Observed state of the class. Set by the operator.
              default:
                observedGeneration: 0
