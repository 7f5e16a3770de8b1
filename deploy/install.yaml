# Generated from the Helm chart by `deno task generate`. Do not edit.
---
apiVersion: v1
kind: Namespace
metadata:
  name: externaldatabase-system
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
# Uses maxUnavailable, because minAvailable would block node drains when there is only one replica.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: externaldatabase-operator
  namespace: externaldatabase-system
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: externaldatabase-operator
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: externaldatabase-operator
  namespace: externaldatabase-system
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
---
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
          description: ID of the provider account
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
          priority: 1
          description: Reason of the Ready condition
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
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
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: externaldatabases.crd.my.domain
spec:
  group: crd.my.domain
  names:
    kind: ExternalDatabase
    listKind: ExternalDatabaseList
    plural: externaldatabases
    singular: externaldatabase
    shortNames:
      - edb
    categories:
      - databases
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Engine
          type: string
          jsonPath: .spec.engine
        - name: Version
          type: string
          jsonPath: .spec.version
        - name: Size
          type: integer
          jsonPath: .spec.sizeGb
          description: Requested storage size in GiB
        - name: State
          type: string
          jsonPath: .status.state
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Synced
          type: string
          jsonPath: .status.conditions[?(@.type=="Synced")].status
          description: Whether the database matches the spec
        - name: Endpoint
          type: string
          jsonPath: .status.endpoint
        - name: Class
          type: string
          jsonPath: .status.className
          priority: 1
          description: Class that manages the database
        - name: ProviderId
          type: string
          jsonPath: .status.providerId
          priority: 1
          description: ID of the database at the provider
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
          priority: 1
          description: Reason of the Ready condition
        - name: SyncReason
          type: string
          jsonPath: .status.conditions[?(@.type=="Synced")].reason
          priority: 1
          description: Reason of the Synced condition
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      selectableFields:
        - jsonPath: .status.providerId
      schema:
        openAPIV3Schema:
          type: object
          description: ExternalDatabase represents a database in a cloud or on a server outside the cluster. The operator creates the database, keeps it in sync with the spec, and applies the deletion policy when the resource is deleted.
          properties:
            spec:
              type: object
              properties:
                engine:
                  type: string
                  minLength: 1
                  maxLength: 63
                  pattern: ^[A-Za-z][A-Za-z0-9-]*$
                  description: Database engine, such as postgres or mysql. If you change it after the database exists, the operator reports the change but does not apply it.
                version:
                  type: string
                  minLength: 1
                  maxLength: 63
                  pattern: ^[0-9A-Za-z][0-9A-Za-z._+-]*$
                  description: Engine version, such as 14.2. A prefix such as 14 matches any 14.x version. The operator never downgrades a database.
                sizeGb:
                  type: integer
                  minimum: 1
                  maximum: 65536
                  description: Minimum storage size in GiB. A larger database is left at its size.
                databaseName:
                  description: "Name of the database on a PostgreSQL or MySQL server: up to 63 lowercase letters, digits, _ and -. On MySQL, it must start with the prefix in the class's parameters.prefix (db_ by default). A name that is taken is reported as a Conflict. If you change it after the database exists, the operator reports the change but does not apply it. Default: a generated name."
                  type: string
                  minLength: 1
                  maxLength: 253
                extensions:
                  description: Extensions to install on a PostgreSQL server, in this order. The class must list them in allowed.extensions. Removing an entry does not drop the extension.
                  maxItems: 32
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 63
                instanceClass:
                  description: "RDS instance class, such as db.m7g.large. A change restarts the database. Default: the class's instanceClass parameter."
                  type: string
                  maxLength: 63
                  pattern: ^db\.[a-z0-9.-]+$
                parameters:
                  description: Overrides class parameters for this database. The class must list them in allowed.parameters. After you remove an entry, the database is compared with the class's value again.
                  type: object
                  additionalProperties:
                    type: string
                    maxLength: 255
                  maxProperties: 16
                tags:
                  description: "Up to 16 tags for the database, on RDS only. The class's tags take precedence. The prefixes db.my.domain/, kubernetes.io/, aws: and rds: are reserved."
                  type: object
                  additionalProperties:
                    type: string
                restoreFrom:
                  description: Creates the database from a snapshot, on RDS only. If you change it after the database exists, the operator reports the change but does not apply it.
                  type: object
                  properties:
                    snapshot:
                      type: string
                      maxLength: 253
                      pattern: ^[A-Za-z][A-Za-z0-9:-]*$
                      description: Name of the snapshot, not its ARN. If this namespace did not create the snapshot's source database, an administrator must grant access in the class's spec.adoption.
                  required:
                    - snapshot
                deletionPolicy:
                  description: "What happens to the database when this resource is deleted. Delete: delete it, on the postgres and mysql providers after recoveryWindow. Retain: keep it. Snapshot: take a final snapshot (see status.finalSnapshot), then delete it. Default: Retain for an adopted database. For a created database, the class default applies. If the class has none, the default is Snapshot on RDS and Delete elsewhere."
                  type: string
                  enum:
                    - Delete
                    - Retain
                    - Snapshot
                recoveryWindow:
                  description: "How long a deletion can be undone, such as 7d. The operator locks the database, and purges it after this time unless the resource is applied again. 0s drops it at once. Only for the postgres and mysql providers. Default: the class default, else 7d."
                  type: string
                  maxLength: 32
                  pattern: ^([0-9]{1,5}[smhd])+$
                deletionProtection:
                  description: If true, the operator does not delete the database, regardless of deletionPolicy. Set it to false to let a blocked deletion continue. The value is also applied to the provider's deletion protection, if supported. If unset, the provider's setting is left unchanged.
                  type: boolean
                managementPolicy:
                  description: "How much the operator manages. Full: create, update and delete the database. ObserveOnly: report the state of the database named by providerId, and never modify, tag or delete it. Default: Full."
                  type: string
                  enum:
                    - Full
                    - ObserveOnly
                driftPolicy:
                  description: "What to do when the database differs from the spec. Repair: update the database. Report: only report the difference. Default: Report for an adopted database. For a created database, the class default, else Repair."
                  type: string
                  enum:
                    - Repair
                    - Report
                onMissing:
                  description: "What to do when the database is deleted outside the operator. Recreate: create a new database, empty or from restoreFrom. Report: only report the loss. Default: Report if the database was adopted or restoreFrom is set. Otherwise, the class default. If the class has none, the default is Report on the postgres, mysql and aws-rds providers and Recreate elsewhere."
                  type: string
                  enum:
                    - Recreate
                    - Report
                ifExists:
                  description: "What to do when the provider account already holds a database from another resource with the same namespace and name, such as an earlier resource or one in another cluster. Report: report that database and create nothing. Adopt: take it over, if it is the only such database and adoption is authorized. Create: create a new database, empty or from restoreFrom. Unless this is Create, a database that is within its recoveryWindow is recovered instead. Default: the class default, else Report."
                  type: string
                  enum:
                    - Report
                    - Adopt
                    - Create
                pollInterval:
                  x-kubernetes-validations:
                    - rule: self == '1d' || size(self) <= 32 && self.matches('^([0-9]{1,5}(s|m|h))+$') && duration(self) >= duration('10s') && duration(self) <= duration('24h')
                      message: pollInterval must be a duration from 10s to 24h, such as 30s, 5m or 1h30m
                  description: "How often to check the database for drift, from 10s to 24h. Default: the class default, else the operator's --poll-interval flag."
                  type: string
                  maxLength: 32
                className:
                  description: Name of the ExternalDatabaseClass that selects the provider account. If you change it after provisioning starts, the operator reports the change but does not apply it. If unset or empty, the default class is used. If there is no default class, the provider account configured by the operator's flags is used.
                  type: string
                  maxLength: 253
                  pattern: ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?)?$
                providerId:
                  description: ID of an existing database to adopt instead of creating one. On RDS, it can also be the instance's name or ARN. Changing it switches the resource to the new database and keeps the previous one. If this namespace did not create the database, an administrator must grant access in the class's spec.adoption.
                  type: string
                  minLength: 1
                  maxLength: 253
                connectionSecretRef:
                  description: Requests a connection Secret with the keys type, provider, host, port, database, username, password and uri, and where they apply, jdbc-uri, owner, sslmode and ca.crt. With providers that always require a password, the Secret is created even if this field is unset.
                  type: object
                  properties:
                    name:
                      description: "Name of the Secret, in the resource's namespace. Default: the resource's name followed by -connection."
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    labels:
                      description: Up to 32 labels for the Secret. Keys that belong to the operator or Kubernetes are not allowed.
                      type: object
                      additionalProperties:
                        type: string
                    annotations:
                      description: Up to 32 annotations for the Secret. Keys that belong to the operator or Kubernetes are not allowed.
                      type: object
                      additionalProperties:
                        type: string
                    extraKeys:
                      description: "Up to 32 additional keys for the Secret. A value can refer to the Secret's standard keys as $(NAME). For example, DATABASE_URL: $(uri) copies the connection URI."
                      type: object
                      additionalProperties:
                        type: string
                users:
                  description: Up to eight additional database users, each with its own connection Secret. Removing a user or changing its access disables its logins and ends its sessions, but drops no object. Only for the postgres and mysql providers.
                  maxItems: 8
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        maxLength: 30
                        pattern: ^[a-z]([a-z0-9-]{0,28}[a-z0-9])?$
                        description: Unique name of the user in this resource. The username on the server is generated.
                      access:
                        type: string
                        enum:
                          - Owner
                          - ReadWrite
                          - ReadOnly
                        description: "What the user can do, including in tables that are created later. Owner: everything that the main user can. ReadWrite: read and change data, but not the schema. ReadOnly: read data."
                      secretRef:
                        description: Options for the user's Secret, which has the same keys as the connection Secret.
                        type: object
                        properties:
                          name:
                            description: "Name of the Secret, in the resource's namespace. Default: the resource's name followed by a hyphen and the user's name."
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                          labels:
                            description: Up to 32 labels for the Secret. Keys that belong to the operator or Kubernetes are not allowed.
                            type: object
                            additionalProperties:
                              type: string
                          annotations:
                            description: Up to 32 annotations for the Secret. Keys that belong to the operator or Kubernetes are not allowed.
                            type: object
                            additionalProperties:
                              type: string
                          extraKeys:
                            description: "Up to 32 additional keys for the Secret. A value can refer to the Secret's standard keys as $(NAME). For example, DATABASE_URL: $(uri) copies the connection URI."
                            type: object
                            additionalProperties:
                              type: string
                    required:
                      - name
                      - access
                rotation:
                  description: Rotates the passwords in the resource's Secrets on a schedule.
                  type: object
                  properties:
                    interval:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]{1,5}[smhd])+$
                      description: How often to rotate the password, such as 30d, measured from when the current password appeared in the Secret. At least 1s, and at least the class's allowed.minRotationInterval.
                    overlap:
                      description: How long the previous credentials keep working after the Secret gets new ones, such as 1h. If set, each rotation switches the Secret between two database users, and the next rotation waits until the overlap ends. Only for the postgres and mysql providers. If unset, the previous password stops working at once.
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]{1,5}[smhd])+$
                  required:
                    - interval
                paused:
                  description: If true, the operator makes no changes at the provider, even when this resource is deleted.
                  type: boolean
              required:
                - engine
                - version
                - sizeGb
              description: Desired state of the database.
              x-kubernetes-validations:
                - rule: |-
                    oldSelf.hasValue() ||
                    !has(self.managementPolicy) ||
                    self.managementPolicy != 'ObserveOnly' ||
                    has(self.providerId)
                  message: spec.providerId is required when managementPolicy is ObserveOnly; set it to the ID of the database to observe
                  fieldPath: .providerId
                  optionalOldSelf: true
                  reason: FieldValueRequired
            status:
              type: object
              properties:
                state:
                  description: Lifecycle state of the resource.
                  type: string
                  enum:
                    - Pending
                    - Creating
                    - Available
                    - Drifted
                    - Deleting
                    - Finalized
                endpoint:
                  description: Address of the database, as host:port.
                  type: string
                  maxLength: 1024
                providerId:
                  description: ID of the database at the provider.
                  type: string
                  maxLength: 253
                resourceUid:
                  description: UID of the resource that recorded providerId. Set as soon as provisioning starts, after which the class cannot change. It differs from metadata.uid after a restore from a backup.
                  type: string
                  maxLength: 253
                identifier:
                  description: Name of the database at the provider, such as the RDS DB instance identifier. If a blue/green switchover gives this name to another database, the resource switches to that database.
                  type: string
                  maxLength: 253
                previousIdentifier:
                  description: The identifier before the database was last renamed.
                  type: string
                  maxLength: 253
                resolvedProviderId:
                  description: The database ID that spec.providerId resolved to, if that field holds a name or ARN. The name is looked up only once, because another database could take the same name later. Under ObserveOnly, it is looked up again if the database is retired by a blue/green switchover or deleted.
                  type: object
                  properties:
                    name:
                      type: string
                      maxLength: 253
                      description: The value of spec.providerId.
                    id:
                      type: string
                      maxLength: 253
                      description: ID of the database that had this name.
                  required:
                    - name
                    - id
                supersededProviderId:
                  description: Set if spec.providerId names a database that an RDS blue/green switchover replaced. While spec.providerId has this value, the operator ignores it and manages the replacement.
                  type: string
                  maxLength: 253
                policies:
                  description: Policies that the operator remembers, so that editing the class cannot weaken the protection of an existing database.
                  type: object
                  properties:
                    deletionPolicy:
                      description: The safest default for spec.deletionPolicy that the class has had. Does not apply to an adopted database.
                      type: string
                      enum:
                        - Snapshot
                        - Retain
                    onMissing:
                      description: Set if the default for spec.onMissing has ever been Report.
                      type: string
                      enum:
                        - Report
                    driftPolicy:
                      description: The default for spec.driftPolicy of an adopted database. Set if an earlier resource with this namespace and name created the database.
                      type: string
                      enum:
                        - Repair
                        - Report
                    recoveryWindow:
                      description: The recovery window in effect. It is the longest that the class has allowed since spec.recoveryWindow last changed.
                      type: string
                      maxLength: 32
                    requestedRecoveryWindow:
                      description: The value of spec.recoveryWindow from which recoveryWindow was computed.
                      type: string
                      maxLength: 32
                repointingTo:
                  description: ID of the database that the resource is switching to after a change to spec.providerId.
                  type: string
                  maxLength: 253
                copies:
                  description: IDs of up to 10 other databases that carry this resource's tags, such as replicas and restored snapshots. The operator never modifies or deletes them.
                  maxItems: 10
                  type: array
                  items:
                    type: string
                    maxLength: 253
                lostProviderId:
                  description: ID of the last database that went missing and was replaced by a new one. See lastRecreateTime.
                  type: string
                  maxLength: 253
                providerState:
                  description: State of the database as reported by the provider.
                  type: string
                  maxLength: 253
                account:
                  description: ID of the provider account that holds the database.
                  type: string
                  maxLength: 1024
                server:
                  description: Identity of the SQL server that was sent the create request. Set only until providerId is.
                  type: string
                  maxLength: 64
                className:
                  description: The ExternalDatabaseClass that manages the database. Unset for the account configured by the operator's flags.
                  type: string
                  maxLength: 253
                incarnation:
                  description: Sequence number of the current database, which increases each time it is recreated. Unset means 1.
                  type: integer
                  minimum: 1
                  format: int32
                adopted:
                  description: True when the database was adopted rather than created.
                  type: boolean
                observeOnly:
                  description: True if this resource has only observed the database and has never modified or tagged it.
                  type: boolean
                finalSnapshot:
                  description: Name of the final snapshot taken before the database is deleted.
                  type: string
                  maxLength: 63
                deletingProviderId:
                  description: ID of the database being deleted. Recorded before the delete request is sent.
                  type: string
                  maxLength: 253
                provisioningFailures:
                  description: Number of consecutive databases that failed before becoming available.
                  type: integer
                  minimum: 0
                  format: int32
                recreateCount:
                  description: Number of consecutive times that the database went missing and was recreated. A higher count delays the next recreation.
                  type: integer
                  minimum: 0
                  format: int32
                lastRecreateTime:
                  description: When the operator last started to recreate a missing database.
                  type: string
                  format: date-time
                observedGeneration:
                  description: The metadata.generation that the operator last reconciled, or 0 for a new resource.
                  type: integer
                  minimum: 0
                  format: int32
                observed:
                  description: Properties of the database as last reported by the provider.
                  type: object
                  properties:
                    engine:
                      description: Engine of the database.
                      type: string
                      maxLength: 253
                    version:
                      description: Version that the database runs.
                      type: string
                      maxLength: 253
                    sizeGb:
                      description: Storage size in GiB.
                      type: integer
                      format: int32
                    instanceClass:
                      description: Instance class, on RDS.
                      type: string
                      maxLength: 253
                    passwordSecret:
                      description: Where the provider keeps a password that it manages. On RDS, the ARN of a Secrets Manager secret.
                      type: string
                      maxLength: 1024
                    used:
                      description: Used storage as a quantity, such as 11Mi. It is rounded up, and updated when it changes by a tenth or crosses sizeGb. Set only for providers that do not enforce sizeGb.
                      type: string
                      maxLength: 32
                updateAttempts:
                  description: Updates that were sent to the provider and have not taken effect yet.
                  maxItems: 32
                  type: array
                  items:
                    type: object
                    properties:
                      field:
                        type: string
                        maxLength: 63
                        description: The field being updated.
                      attempts:
                        type: integer
                        minimum: 0
                        format: int32
                        description: Number of updates sent for the desired value.
                      desired:
                        type: string
                        maxLength: 63
                        description: The value that the updates request, or its checksum if it is long. When this value changes, the attempts count is reset.
                      lastAttemptTime:
                        type: string
                        format: date-time
                        description: When the last update was sent.
                      failure:
                        description: What the provider logged about a disruptive update that it accepted but did not apply.
                        type: string
                        maxLength: 512
                    required:
                      - field
                      - attempts
                      - desired
                      - lastAttemptTime
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - field
                binding:
                  description: Reference to the connection Secret, following the Service Binding specification (servicebinding.io).
                  type: object
                  properties:
                    name:
                      type: string
                      maxLength: 253
                      description: Name of the Secret.
                    id:
                      description: ID of the database to which the password was applied.
                      type: string
                      maxLength: 253
                    revision:
                      description: Opaque ID of the password last applied to the database. The Secret has a matching annotation.
                      type: string
                      maxLength: 63
                    rotation:
                      description: Last handled value of the db.my.domain/rotate-password annotation.
                      type: string
                      maxLength: 262144
                    nextRotationTime:
                      description: When the next rotation starts.
                      type: string
                      format: date-time
                    overlapEndTime:
                      description: When the credentials from before the last rotation stop working. See spec.rotation.overlap.
                      type: string
                      format: date-time
                  required:
                    - name
                userBindings:
                  description: References to the Secrets of spec.users. A removed user is listed until its access is revoked.
                  maxItems: 16
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        maxLength: 253
                        description: Name of the Secret.
                      id:
                        description: ID of the database to which the password was applied.
                        type: string
                        maxLength: 253
                      revision:
                        description: Opaque ID of the password last applied to the database. The Secret has a matching annotation.
                        type: string
                        maxLength: 63
                      rotation:
                        description: Last handled value of the db.my.domain/rotate-password annotation.
                        type: string
                        maxLength: 262144
                      nextRotationTime:
                        description: When the next rotation starts.
                        type: string
                        format: date-time
                      overlapEndTime:
                        description: When the credentials from before the last rotation stop working. See spec.rotation.overlap.
                        type: string
                        format: date-time
                      user:
                        type: string
                        maxLength: 30
                        description: The name in spec.users.
                    required:
                      - name
                      - user
                lastHandledReconcile:
                  description: Last handled value of the db.my.domain/reconcile annotation.
                  type: string
                  maxLength: 262144
                lastHandledConfirmation:
                  description: Last handled value of the db.my.domain/confirm-absence annotation.
                  type: string
                  maxLength: 262144
                conditions:
                  description: Current conditions of the database. The dashboard explains each reason at /reasons. To wait for the database, use kubectl wait --for=condition=Ready.
                  maxItems: 16
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        minLength: 1
                        maxLength: 316
                        description: "Type of the condition. Ready: the database can be used. Synced: the database matches the spec. WithinQuota: its data fits in sizeGb (only for providers that do not enforce the size). Reconciling: work is in progress. Stalled: user action is needed. The last two are present only while true."
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                        description: Status of the condition. Unknown if the operator cannot read the database.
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
              description: Observed state of the database. Set by the operator.
              default:
                observedGeneration: 0
          x-kubernetes-validations:
            - rule: |-
                has(self.spec) ||
                (oldSelf.hasValue() && !has(oldSelf.value().spec))
              message: spec is required; set at least engine, version and sizeGb
              fieldPath: .spec
              reason: FieldValueRequired
              optionalOldSelf: true
---
# Users who can view or edit a namespace get the same access to its ExternalDatabases, but cannot write status.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-view
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    verbs: [get, list, watch]
  # Applies only through a ClusterRoleBinding. Tenants must not read classes: adoption grants list other tenants' database IDs.
  - apiGroups: [crd.my.domain]
    resources: [externaldatabaseclasses]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-edit
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    verbs: [create, update, patch, delete, deletecollection]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-operator
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
rules:
  # An admission policy limits patches to the operator's own finalizers.
  - apiGroups: [crd.my.domain]
    resources: [externaldatabaseclasses]
    verbs: [get, list, watch, patch]
  - apiGroups: [crd.my.domain]
    resources: [externaldatabaseclasses/status]
    verbs: [patch]
  # The operator retains databases if their resources are deleted because the CRD is being deleted.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [externaldatabases.crd.my.domain]
    verbs: [get]
  # The UID of kube-system is the cluster ID in database tags.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [kube-system]
    verbs: [get]
---
# Reconciling resources and recording Events.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-operator-resources
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
rules:
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    verbs: [get, list, watch, patch]
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases/status]
    verbs: [patch]
  # Exempts the operator from the admission policy that protects its finalizer.
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases/finalizers]
    verbs: [update]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # The UID and labels of a namespace identify its tenant. A RoleBinding grants this for its own namespace only.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
---
# Managing connection Secrets.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-operator-connections
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, create, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: externaldatabase-operator
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: externaldatabase-operator
subjects:
  - kind: ServiceAccount
    name: externaldatabase-operator
    namespace: externaldatabase-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: externaldatabase-operator-connections
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: externaldatabase-operator-connections
subjects:
  - kind: ServiceAccount
    name: externaldatabase-operator
    namespace: externaldatabase-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: externaldatabase-operator-resources
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: externaldatabase-operator-resources
subjects:
  - kind: ServiceAccount
    name: externaldatabase-operator
    namespace: externaldatabase-system
---
# Leader election.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: externaldatabase-operator-lease
  namespace: externaldatabase-system
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [externaldatabase-operator]
    verbs: [get, update, watch]
  # RBAC cannot restrict create requests by name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: externaldatabase-operator-lease
  namespace: externaldatabase-system
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: externaldatabase-operator-lease
subjects:
  - kind: ServiceAccount
    name: externaldatabase-operator
    namespace: externaldatabase-system
---
# Serves the dashboard, probes and metrics.
apiVersion: v1
kind: Service
metadata:
  name: externaldatabase-operator
  namespace: externaldatabase-system
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
    app: externaldatabase-operator
spec:
  # Headless, because the leader and the standby report different metrics and must be scraped separately.
  clusterIP: None
  selector:
    app: externaldatabase-operator
  ports:
    - name: http
      port: 8080
      targetPort: http
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: externaldatabase-operator
  namespace: externaldatabase-system
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
spec:
  replicas: 2
  selector:
    matchLabels:
      app: externaldatabase-operator
  template:
    metadata:
      labels:
        app: externaldatabase-operator
      annotations:
        prometheus.io/port: "8080"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: externaldatabase-operator
      automountServiceAccountToken: true
      # On shutdown, the operator waits up to 50 seconds for provider calls to finish.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: externaldatabase-operator
      containers:
        - name: operator
          image: "externaldatabase-operator:0.1.0"
          # Repeats the image's entry point in order to set the allowed hosts and paths.
          command:
            - deno
            - run
            - --cached-only
            - --no-prompt
            - --v8-flags=--heap-growing-percent=30,--max-semi-space-size=16
            - --allow-env=EDB_*,AWS_*,KUBERNETES_SERVICE_HOST,KUBERNETES_SERVICE_PORT,KUBECONFIG,HOME,POD_NAME,POD_NAMESPACE
            - --ignore-env
            - --allow-read=/app/dist,/home/nonroot,/var/run/secrets/kubernetes.io/serviceaccount,/var/run/secrets/eks.amazonaws.com/serviceaccount,/var/run/secrets/pods.eks.amazonaws.com/serviceaccount,/etc/externaldatabase
            - --allow-net=$(ALLOWED_HOSTS),[::]:8080
            - main.ts
          args:
            - start
            - --leader-elect
            - --lease-name=externaldatabase-operator
            - --listen=0.0.0.0:8080
          env:
            # Every host:port that the operator can connect to or listen on.
            - name: ALLOWED_HOSTS
              value: "kubernetes.default.svc:443,0.0.0.0:8080"
            # Replaces the cluster-specific IP address with a name that ALLOWED_HOSTS can list.
            - name: KUBERNETES_SERVICE_HOST
              value: kubernetes.default.svc
            - name: KUBERNETES_SERVICE_PORT
              value: "443"
            - name: EDB_PROVIDER
              value: none
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          ports:
            - name: http
              containerPort: 8080
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
# RBAC cannot restrict writes by Secret type. Without this policy, the operator's token could create a
# service-account-token Secret and obtain the token of any ServiceAccount.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: externaldatabase-operator-secrets
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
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
      expression: request.userInfo.username.matches('^system:serviceaccount:.*externaldatabase-operator$')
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
# RBAC cannot restrict a patch to finalizers. Without this policy, the operator's token could point a class at
# another Secret or server, or grant adoptions.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: externaldatabase-operator-classes
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [crd.my.domain]
        apiVersions: ["*"]
        resources: [externaldatabaseclasses]
        operations: [UPDATE]
  matchConditions:
    - name: operator
      expression: request.userInfo.username.matches('^system:serviceaccount:.*externaldatabase-operator$')
  variables:
    - name: before
      expression: oldObject.metadata.?finalizers.orValue([])
    - name: after
      expression: object.metadata.?finalizers.orValue([])
  validations:
    - expression: >-
        object.?spec == oldObject.?spec && object.metadata.?labels == oldObject.metadata.?labels &&
        object.metadata.?annotations == oldObject.metadata.?annotations &&
        object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
        (variables.before + variables.after).all(name, (name in variables.before && name in variables.after) ||
        name == 'db.my.domain/in-use' || name.startsWith('in-use.db.my.domain/'))
      reason: Forbidden
      message: The operator can change only its own finalizers on a class.
---
# Kubernetes cannot undo an accepted deletion, so a protected resource must be refused at admission.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: externaldatabase-operator-deletion-protection
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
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
# A resource that disappears without the operator's cleanup leaves a usable database that no quota counts.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: externaldatabase-operator-finalizer
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [crd.my.domain]
        apiVersions: ["*"]
        resources: [externaldatabases]
        operations: [UPDATE, DELETE]
  variables:
    - name: hadFinalizer
      expression: "'db.my.domain/finalizer' in oldObject.metadata.?finalizers.orValue([])"
    - name: keepsFinalizer
      expression: "'db.my.domain/finalizer' in object.metadata.?finalizers.orValue([])"
    - name: terminating
      expression: has(oldObject.metadata.deletionTimestamp)
    # The status shows that the resource has a database, or that a create may have been sent.
    - name: started
      expression: >-
        (oldObject.?status.?providerId.hasValue() || oldObject.?status.?className.hasValue()) &&
        !oldObject.?status.?observeOnly.orValue(false)
    - name: pinnedClass
      expression: oldObject.metadata.?annotations[?'db.my.domain/class'].orValue('')
    - name: exempt
      expression: >-
        authorizer.group('crd.my.domain').resource('externaldatabases').subresource('finalizers')
        .namespace(oldObject.metadata.namespace).name(oldObject.metadata.name).check('update').allowed()
    # The garbage collector may update everything, but tenants direct it with owner references.
    - name: collectable
      expression: >-
        size(oldObject.metadata.?ownerReferences.orValue([])) > 0 ||
        request.userInfo.username == 'system:serviceaccount:kube-system:generic-garbage-collector'
  validations:
    # kubectl replace removes the finalizer from a live resource. That is allowed, and the operator restores it.
    - expression: >-
        request.operation != 'UPDATE' || !variables.terminating || !variables.hadFinalizer ||
        variables.keepsFinalizer || variables.exempt
      reason: Forbidden
      message: >-
        The operator has not finished deleting this resource, so its finalizer cannot be removed.
        The resource's conditions show what the deletion is waiting for.
    - expression: >-
        request.operation != 'DELETE' || variables.terminating || variables.hadFinalizer || !variables.started ||
        (!variables.collectable && variables.exempt)
      reason: Forbidden
      message: >-
        The resource may own a database but lacks the finalizer db.my.domain/finalizer.
        Try again after the operator has restored it.
    # Until the status shows it, only the finalizer and the annotation show that a create or adoption may be under way, and in which class.
    - expression: >-
        request.operation != 'UPDATE' || !variables.hadFinalizer || variables.started || variables.pinnedClass == '' ||
        (variables.keepsFinalizer && object.metadata.?annotations[?'db.my.domain/class'].orValue('') == variables.pinnedClass) ||
        variables.exempt
      reason: Forbidden
      message: >-
        The operator may be creating or adopting the database, so its finalizer and the annotation db.my.domain/class cannot change.
        Try again later, or use kubectl apply.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: externaldatabase-operator-secrets
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
spec:
  policyName: externaldatabase-operator-secrets
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: externaldatabase-operator-classes
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
spec:
  policyName: externaldatabase-operator-classes
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: externaldatabase-operator-deletion-protection
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
spec:
  policyName: externaldatabase-operator-deletion-protection
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: externaldatabase-operator-finalizer
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
spec:
  policyName: externaldatabase-operator-finalizer
  validationActions: [Deny]
