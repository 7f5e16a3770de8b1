# Made from src/api/class_schema.ts by `deno task crds`; do not edit.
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
        - name: Account
          type: string
          jsonPath: .status.account
          priority: 1
          description: Identity of the provider account
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
          priority: 1
          description: Why it is ready or not
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          description: "A class of external databases: the provider account that they are made in, with its credentials, and what a resource of the class may ask for. The one whose annotation db.my.domain/is-default-class is true holds for resources that name none."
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
                    - aws-rds
                    - local
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: provider cannot change, as databases would be looked for in another cloud; create another class
                      reason: FieldValueForbidden
                  description: "The kind of cloud: simulated, http, postgres, aws-rds or local. Cannot change."
                parameters:
                  description: Settings of the provider, such as url for http or region for aws-rds; docs/classes.md lists them. Condition Accepted names the one that is not right.
                  type: object
                  additionalProperties:
                    type: string
                    maxLength: 4096
                  maxProperties: 64
                credentialsSecretRef:
                  description: "The Secret with the credentials: token for http; servers, one URL a line, for postgres; AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN for aws-rds. It is watched: a rotation is used at once."
                  type: object
                  properties:
                    namespace:
                      description: "Namespace of the Secret. Default: the operator's own."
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
                  description: What a resource may ask for. One that asks for more is told so (reason NotAllowed) and nothing is created; a database that is there already is left as it is.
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
                                description: How the label relates to values.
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
                      description: "Deletion policies that a resource may set. A deletion with another policy is blocked. Default: all policies."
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
                      description: "Engines that a database of this class may have. Default: all that the provider knows."
                      maxItems: 32
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 63
                    versions:
                      description: "Versions that may be asked for, each standing for all that begin with it: 16 allows 16.2."
                      maxItems: 64
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 63
                    sizeGb:
                      description: Sizes that may be asked for.
                      type: object
                      properties:
                        min:
                          description: Smallest size in GiB.
                          type: integer
                          minimum: 1
                          maximum: 65536
                        max:
                          description: Largest size in GiB.
                          type: integer
                          minimum: 1
                          maximum: 65536
                adoption:
                  description: Grants that let a namespace adopt or observe databases that it did not create. No grant overrides a live owner in this cluster.
                  maxItems: 256
                  type: array
                  items:
                    type: object
                    properties:
                      namespace:
                        type: string
                        minLength: 1
                        maxLength: 63
                        description: Namespace whose resources receive the grant.
                      providerIds:
                        description: IDs of the databases that the namespace may adopt or observe.
                        maxItems: 256
                        type: array
                        items:
                          type: string
                          minLength: 1
                          maxLength: 253
                      fromCluster:
                        description: Cluster ID in the database's tags. Without providerIds, grants every database of the namespace with the same name in that cluster.
                        type: string
                        minLength: 1
                        maxLength: 256
                    required:
                      - namespace
                    x-kubernetes-validations:
                      - rule: has(self.providerIds) || has(self.fromCluster)
                        message: a grant needs providerIds, fromCluster or both
                defaults:
                  description: What holds where a resource's spec says nothing.
                  type: object
                  properties:
                    deletionPolicy:
                      description: The deletionPolicy of resources that name none and whose database was created rather than adopted.
                      type: string
                      enum:
                        - Delete
                        - Retain
                        - Snapshot
                    driftPolicy:
                      description: The driftPolicy of resources that name none and whose database was created rather than adopted.
                      type: string
                      enum:
                        - Repair
                        - Report
                    onMissing:
                      description: The onMissing of resources that name none and whose database was created rather than adopted.
                      type: string
                      enum:
                        - Recreate
                        - Report
                    ifExists:
                      description: The ifExists policy of resources that do not set one.
                      type: string
                      enum:
                        - Report
                        - Adopt
                        - Create
                    pollInterval:
                      x-kubernetes-validations:
                        - rule: size(self) <= 32 && self.matches('^([0-9]{1,5}(s|m|h))+$') && duration(self) >= duration('10s') && duration(self) <= duration('24h')
                          message: pollInterval must be a duration from 10s to 24h, such as 30s, 5m or 1h30m
                      description: "How often the databases of this class are looked at when nothing changes, from 10s to 24h. Default: the operator's --poll-interval."
                      type: string
                      maxLength: 32
                rateLimit:
                  description: Bounds of the calls to this class's account.
                  type: object
                  properties:
                    concurrency:
                      description: "Calls to the provider under way at once. Default: the operator's --concurrency."
                      type: integer
                      minimum: 1
                      maximum: 4096
                    perSecond:
                      description: "Calls to the provider a second. Default: the operator's --rate."
                      type: integer
                      minimum: 1
                      maximum: 100000
              required:
                - provider
              description: Where databases of this class are made, and within which bounds.
            status:
              type: object
              properties:
                account:
                  description: Identity of the provider account, as it last said itself.
                  type: string
                  maxLength: 1024
                observedGeneration:
                  description: The metadata.generation that the operator last acted on.
                  type: integer
                  minimum: 0
                  format: int32
                conditions:
                  description: "Accepted: the spec can be used, its parameters included. Ready: the account answers."
                  maxItems: 16
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        minLength: 1
                        maxLength: 316
                        description: "Accepted: the spec can be used. Ready: the account answers."
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                        description: Unknown while nobody can say.
                      observedGeneration:
                        description: The metadata.generation that this condition was set for.
                        type: integer
                        minimum: 0
                        format: int32
                      lastTransitionTime:
                        type: string
                        format: date-time
                        description: When status last changed.
                      reason:
                        type: string
                        minLength: 1
                        maxLength: 1024
                        description: Why, in one CamelCase word, for machines.
                      message:
                        type: string
                        maxLength: 32768
                        description: Why, for people.
                    required:
                      - type
                      - status
                      - lastTransitionTime
                      - reason
                      - message
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
              description: What the operator says of the class. Written by the operator alone.
              default: {}
