# Made from src/api/schema.ts by `deno task crds`; do not edit.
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
          description: Wanted size of the storage in GiB
        - name: State
          type: string
          jsonPath: .status.state
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Synced
          type: string
          jsonPath: .status.conditions[?(@.type=="Synced")].status
          description: Whether the database is as the spec asks
        - name: Endpoint
          type: string
          jsonPath: .status.endpoint
        - name: Class
          type: string
          jsonPath: .status.className
          priority: 1
          description: "Class that the database is of; none: the operator's flags"
        - name: ProviderId
          type: string
          jsonPath: .status.providerId
          priority: 1
          description: Identifier at the provider
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
          priority: 1
          description: Why it is ready or not
        - name: SyncReason
          type: string
          jsonPath: .status.conditions[?(@.type=="Synced")].reason
          priority: 1
          description: Why it is as the spec asks or not
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          description: "An external database: a database in a cloud, or on a server outside the cluster, that the operator creates, keeps as spec asks, and deletes."
          properties:
            spec:
              type: object
              properties:
                engine:
                  type: string
                  minLength: 1
                  maxLength: 63
                  pattern: ^[A-Za-z][A-Za-z0-9-]*$
                  description: Database engine, such as postgres or mysql. A change after the database exists is reported and not applied.
                version:
                  type: string
                  minLength: 1
                  maxLength: 63
                  pattern: ^[0-9A-Za-z][0-9A-Za-z._+-]*$
                  description: Engine version, such as 14.2. A prefix (14) accepts every version that starts with it. Never lowered.
                sizeGb:
                  type: integer
                  minimum: 1
                  maximum: 65536
                  description: Minimum storage size in GiB. A larger database is left at its size.
                deletionPolicy:
                  description: "What happens to the database when this resource is deleted. Snapshot: it is deleted once a final snapshot was taken, which status.finalSnapshot names. Default: Retain for an adopted database. For a created database, the class default, else Snapshot on RDS and Delete elsewhere."
                  type: string
                  enum:
                    - Delete
                    - Retain
                    - Snapshot
                deletionProtection:
                  description: While true the operator does not delete the database, whatever deletionPolicy says; false lets a deletion that waits go on. Kept at the provider too where it can be; absent leaves the provider's own as it is.
                  type: boolean
                managementPolicy:
                  description: "ObserveOnly: the database of providerId is looked at and never changed, not even by a tag; deleting this resource leaves it as it is. Default: Full."
                  type: string
                  enum:
                    - Full
                    - ObserveOnly
                driftPolicy:
                  description: "What happens when the database differs from this spec. Default: Repair for a created database, Report for an adopted one."
                  type: string
                  enum:
                    - Repair
                    - Report
                onMissing:
                  description: "What happens when the database is gone though this resource lives. Default: Recreate for a created database, Report for an adopted one."
                  type: string
                  enum:
                    - Recreate
                    - Report
                ifExists:
                  description: "What to do when the account already holds a database that another resource with this namespace and name created. Report: create nothing. Adopt: take it over, if exactly one matches and adoption is authorized. Create: create a new, empty database. Default: the class default, else Report."
                  type: string
                  enum:
                    - Report
                    - Adopt
                    - Create
                pollInterval:
                  x-kubernetes-validations:
                    - rule: size(self) <= 32 && self.matches('^([0-9]{1,5}(s|m|h))+$') && duration(self) >= duration('10s') && duration(self) <= duration('24h')
                      message: pollInterval must be a duration from 10s to 24h, such as 30s, 5m or 1h30m
                  description: "How often the database is looked at when nothing changes, from 10s to 24h. Default: the operator's --poll-interval."
                  type: string
                  maxLength: 32
                className:
                  description: "Name of the ExternalDatabaseClass that selects the provider account. A change after provisioning starts is reported and not applied. If unset or empty: the default class, else the account configured by the operator's flags."
                  type: string
                  maxLength: 253
                  pattern: ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?)?$
                providerId:
                  description: ID of an existing database to adopt instead of creating one. Changing it repoints the resource and retains the previous database. A database that this namespace did not create needs a grant on the class.
                  type: string
                  minLength: 1
                  maxLength: 253
                connectionSecretRef:
                  description: "Asks for a Secret that holds all that a client needs to connect: type, provider, host, port, database, username, password and uri. Where the provider's databases are of no use without, there is one by default."
                  type: object
                  properties:
                    name:
                      description: "Name of the Secret, in the resource's namespace. Default: the resource's name with -connection."
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                paused:
                  description: While true the operator changes nothing at the cloud, not even for a deletion.
                  type: boolean
              required:
                - engine
                - version
                - sizeGb
              description: What the database is to be.
              x-kubernetes-validations:
                - rule: |-
                    oldSelf.hasValue() ||
                    !has(self.managementPolicy) ||
                    self.managementPolicy != 'ObserveOnly' ||
                    has(self.providerId)
                  message: "spec.providerId is required where managementPolicy is ObserveOnly: it names the database to look at"
                  fieldPath: .providerId
                  optionalOldSelf: true
                  reason: FieldValueRequired
            status:
              type: object
              properties:
                state:
                  description: Where the resource is in its life.
                  type: string
                  enum:
                    - Pending
                    - Creating
                    - Available
                    - Drifted
                    - Deleting
                    - Finalized
                endpoint:
                  description: host:port to connect to.
                  type: string
                  maxLength: 1024
                providerId:
                  description: Identifier of the database at the provider.
                  type: string
                  maxLength: 253
                resourceUid:
                  description: UID of the resource that recorded providerId. It differs from metadata.uid after a restore from a backup.
                  type: string
                  maxLength: 253
                identifier:
                  description: Name of the database at the provider, such as the RDS DB instance identifier. The resource follows this name in a switchover.
                  type: string
                  maxLength: 253
                previousIdentifier:
                  description: The identifier before the database was last renamed.
                  type: string
                  maxLength: 253
                supersededProviderId:
                  description: The value of spec.providerId that a switchover made obsolete. The operator ignores this value in the spec.
                  type: string
                  maxLength: 253
                defaultDeletionPolicy:
                  description: The safest default deletion policy that the class has set for this database. Editing the class never weakens it; spec.deletionPolicy overrides it.
                  type: string
                  enum:
                    - Snapshot
                    - Retain
                repointingTo:
                  description: ID of the database that the resource is being repointed to.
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
                  description: ID of the last database that went missing and was replaced by an empty one. See lastRecreateTime.
                  type: string
                  maxLength: 253
                providerState:
                  description: The provider's own word for the database's state.
                  type: string
                  maxLength: 253
                account:
                  description: Identity of the provider account that holds the database.
                  type: string
                  maxLength: 1024
                className:
                  description: The ExternalDatabaseClass that the database is of; absent means the account of the operator's own flags.
                  type: string
                  maxLength: 253
                incarnation:
                  description: Counts the databases created for this resource; absent means 1.
                  type: integer
                  minimum: 1
                  format: int32
                adopted:
                  description: True when the database was adopted rather than created.
                  type: boolean
                observeOnly:
                  description: "True while the database was only ever observed: nothing of this resource was written on it."
                  type: boolean
                finalSnapshot:
                  description: Name of the final snapshot that a deletion takes, or has taken, before it deletes the database.
                  type: string
                  maxLength: 63
                deletingProviderId:
                  description: Identifier of the database whose deletion was, or is about to be, asked for.
                  type: string
                  maxLength: 253
                provisioningFailures:
                  description: Databases in a row that failed before they were ever available.
                  type: integer
                  minimum: 0
                  format: int32
                recreateCount:
                  description: Databases in a row that were gone at the provider and were created anew; each makes the next wait longer.
                  type: integer
                  minimum: 0
                  format: int32
                lastRecreateTime:
                  description: When the last database of those that losses counts was given up.
                  type: string
                  format: date-time
                observedGeneration:
                  description: The metadata.generation that the operator last acted on.
                  type: integer
                  minimum: 0
                  format: int32
                observed:
                  description: What the provider last said of the database.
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
                      description: Size of its storage in GiB.
                      type: integer
                      format: int32
                    usedGb:
                      description: What it holds, in GiB rounded up, where sizeGb is a quota that nothing enforces.
                      type: integer
                      format: int32
                updateAttempts:
                  description: Repairs that have not taken effect yet.
                  maxItems: 8
                  type: array
                  items:
                    type: object
                    properties:
                      field:
                        type: string
                        enum:
                          - version
                          - sizeGb
                          - deletionProtection
                        description: The field of spec that was repaired.
                      attempts:
                        type: integer
                        minimum: 0
                        format: int32
                        description: Repairs sent for this wanted value.
                      desired:
                        type: string
                        maxLength: 63
                        description: The wanted value, as text. Another one starts a new count.
                      lastAttemptTime:
                        type: string
                        format: date-time
                        description: When the last repair was sent.
                    required:
                      - field
                      - attempts
                      - desired
                      - lastAttemptTime
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - field
                binding:
                  description: The Secret to connect by, as servicebinding.io asks of a provisioned service.
                  type: object
                  properties:
                    name:
                      type: string
                      maxLength: 253
                      description: Name of the Secret.
                    id:
                      description: Identifier of the database that the password was set at.
                      type: string
                      maxLength: 253
                    revision:
                      description: Opaque name of the password that was last set there; the Secret carries that of the one it holds.
                      type: string
                      maxLength: 63
                    rotation:
                      description: The db.my.domain/rotate-password annotation last acted on.
                      type: string
                      maxLength: 262144
                  required:
                    - name
                lastHandledReconcile:
                  description: The db.my.domain/reconcile annotation last acted on.
                  type: string
                  maxLength: 262144
                lastHandledConfirmation:
                  description: The db.my.domain/confirm-absence annotation last acted on.
                  type: string
                  maxLength: 262144
                conditions:
                  description: "What holds of the database now, and why. What each reason means, and what to do: on the operator's page, under /reasons. Wait with: kubectl wait --for=condition=Ready."
                  maxItems: 16
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        minLength: 1
                        maxLength: 316
                        description: "Ready: the database can be used now. Synced: it is as this resource asks. WithinQuota: it holds no more than sizeGb, where nothing enforces that."
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                        description: Unknown while the database cannot be read.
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
              description: What the operator says of the database. Written by the operator alone.
              default: {}
          x-kubernetes-validations:
            - rule: |-
                has(self.spec) ||
                (oldSelf.hasValue() && !has(oldSelf.value().spec))
              message: "spec is required: give at least engine, version and sizeGb"
              fieldPath: .spec
              reason: FieldValueRequired
              optionalOldSelf: true
