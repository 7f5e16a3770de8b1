# Generated from src/api/ by `deno task generate`. Do not edit.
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
          jsonPath: .status.observed.version
          description: Version that the database runs
        - name: Size
          type: integer
          jsonPath: .spec.sizeGb
          description: Requested storage size in GiB
        - name: Used
          type: string
          jsonPath: .status.observed.used
          description: Used storage, on PostgreSQL and MySQL servers
        - name: State
          type: string
          jsonPath: .status.state
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.status!="True")].reason
          description: Reason of the first condition that is not True. Empty if all is well
        - name: Backup
          type: date
          jsonPath: .status.lastBackupAt
          description: Age of the last backup
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Synced
          type: string
          jsonPath: .status.conditions[?(@.type=="Synced")].status
          priority: 1
          description: Whether the database matches the spec
        - name: Class
          type: string
          jsonPath: .status.className
          priority: 1
          description: Class that manages the database
        - name: Endpoint
          type: string
          jsonPath: .status.endpoint
          priority: 1
          description: Host and port of the database
        - name: ProviderId
          type: string
          jsonPath: .status.providerId
          priority: 1
          description: ID of the database at the provider
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.status!="True")].message
          priority: 1
          description: Message of that condition
      schema:
        openAPIV3Schema:
          type: object
          description: ExternalDatabase represents a database in a cloud or on a server outside the cluster. The operator creates the database, keeps it in sync with the spec, and applies the deletion policy when the resource is deleted.
          properties:
            apiVersion:
              type: string
              maxLength: 253
            kind:
              type: string
              maxLength: 253
            metadata:
              type: object
              properties:
                name:
                  type: string
                  maxLength: 253
                generateName:
                  type: string
                  maxLength: 253
            spec:
              type: object
              properties:
                engine:
                  type: string
                  maxLength: 63
                  x-kubernetes-validations:
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[A-Za-z][A-Za-z0-9-]*$"))
                      message: must start with a letter and have only letters, digits and hyphens, such as postgres
                      optionalOldSelf: true
                  description: Database engine, such as postgres or mysql. If you change it after the database exists, the operator reports the change but does not apply it.
                version:
                  type: string
                  maxLength: 63
                  x-kubernetes-validations:
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[0-9A-Za-z][0-9A-Za-z._+-]*$"))
                      message: must start with a digit or letter and have only digits, letters and ._+-, such as "16" or "8.0.36"
                      optionalOldSelf: true
                  description: Engine version, such as 14.2. A prefix such as 14 matches any 14.x version. The operator never downgrades a database.
                sizeGb:
                  type: integer
                  minimum: 1
                  maximum: 65536
                  description: Storage size in GiB. Cloud storage never shrinks. On a PostgreSQL or MySQL server, it is a quota that can be lowered.
                databaseName:
                  description: "Name of the database on a PostgreSQL or MySQL server: up to 63 lowercase letters, digits, _ and -. On MySQL, it must start with the prefix in the class's parameters.prefix (db_ by default). A name that is taken is reported as a Conflict. If you change it after the database exists, the operator reports the change but does not apply it. Default: a generated name."
                  type: string
                  maxLength: 63
                  x-kubernetes-validations:
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z][a-z0-9_-]{0,62}$"))
                      message: must start with a lowercase letter and have at most 63 lowercase letters, digits, _ and -, such as my_orders
                      optionalOldSelf: true
                username:
                  description: "Name of the main user's login on a PostgreSQL or MySQL server. It must start with the class's parameters.usernamePrefix (db_ by default), and has at most 32 characters on MySQL. A name that is taken is reported as a Conflict. It is fixed once the login exists, and cannot be combined with rotation.overlap. Default: a generated name."
                  type: string
                  maxLength: 63
                  x-kubernetes-validations:
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z][a-z0-9_-]{0,62}$"))
                      message: must start with a lowercase letter and have at most 63 lowercase letters, digits, _ and -, such as my_orders
                      optionalOldSelf: true
                extensions:
                  description: Extensions to install on a PostgreSQL server, in this order. The class must list them in allowed.extensions. Removing an entry does not drop the extension.
                  maxItems: 32
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 63
                  x-kubernetes-list-type: atomic
                parameters:
                  description: Overrides class parameters for this database, such as instanceClass on RDS. The class must list them in allowed.parameters. After you remove an entry, the database is compared with the class's value again.
                  type: object
                  additionalProperties:
                    type: string
                    maxLength: 255
                  maxProperties: 16
                tags:
                  description: "Up to 16 tags for the database, on RDS only. The class's tags take precedence. The prefixes db.my.domain/, kubernetes.io/, aws: and rds: are reserved."
                  type: object
                  maxProperties: 16
                  additionalProperties:
                    type: string
                    maxLength: 256
                    x-kubernetes-validations:
                      - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[\\p{L}\\p{Z}\\p{N}_.:/=+@-]{0,256}$"))
                        message: a value must have at most 256 letters, digits, spaces and _.:/=+-@, such as Team A
                        optionalOldSelf: true
                  x-kubernetes-validations:
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("(?i)^(db\\.my\\.domain\\/|kubernetes\\.io\\/|aws:|rds:|__proto__$)")))
                      message: "keys that start with db.my.domain/, kubernetes.io/, aws: or rds: are reserved"
                      optionalOldSelf: true
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, item.matches("^[\\p{L}\\p{N}_.:/=+@-]([\\p{L}\\p{Z}\\p{N}_.:/=+@-]{0,126}[\\p{L}\\p{N}_.:/=+@-])?$")))
                      message: a key must have 1 to 128 letters, digits, inner spaces and _.:/=+-@, such as cost-center
                      optionalOldSelf: true
                restoreFrom:
                  description: Creates the database as a copy of another resource's database, or from a snapshot. If you change it after the database exists, the operator reports the change but does not apply it.
                  type: object
                  properties:
                    database:
                      description: The resource whose database is copied, on PostgreSQL and RDS.
                      type: object
                      properties:
                        name:
                          type: string
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"))
                              message: must have only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit, such as my-name
                              optionalOldSelf: true
                          description: Name of the ExternalDatabase.
                        namespace:
                          description: "Its namespace. For another namespace, an administrator must allow the copy in spec.copyGrants of the source's class. Default: this resource's namespace."
                          type: string
                          maxLength: 63
                          x-kubernetes-validations:
                            - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))
                              message: must have only lowercase letters, digits and hyphens, and start and end with a letter or digit, such as team-a
                              optionalOldSelf: true
                      required:
                        - name
                    time:
                      description: "Copies the database as it was at this time, such as 2026-03-01T09:30:00Z, on RDS only. Default: the latest restorable time."
                      type: string
                      maxLength: 40
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^(?:(?:\\d\\d[2468][048]|\\d\\d[13579][26]|\\d\\d0[48]|[02468][048]00|[13579][26]00)-02-29|\\d{4}-(?:(?:0[13578]|1[02])-(?:0[1-9]|[12]\\d|3[01])|(?:0[469]|11)-(?:0[1-9]|[12]\\d|30)|(?:02)-(?:0[1-9]|1\\d|2[0-8])))T(?:(?:[01]\\d|2[0-3]):[0-5]\\d:[0-5]\\d(?:\\.\\d+)?(?:Z|([+-](?:[01]\\d|2[0-3]):[0-5]\\d)))$"))
                          message: must be a date and time with a time zone, such as 2026-03-01T09:30:00Z
                          optionalOldSelf: true
                    point:
                      description: Copies this entry of the source's status.restorePoints instead of its live data, on PostgreSQL only. The source must have this resource's namespace. A backup must be in the bucket of this resource's class. Replaced data on the source's current server cannot be copied.
                      type: string
                      maxLength: 30
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^(backup[/][0-9]{8}T[0-9]{6}Z-[0-9a-f]{6}|(replaced|moved|returned)[/][0-9]{8}T[0-9]{6}[.][0-9]{3}Z)$"))
                          message: must be a name in the source's status.restorePoints, such as backup/20260301T093000Z-1a2b3c
                          optionalOldSelf: true
                    snapshot:
                      description: Name of an RDS snapshot, not its ARN. If this namespace did not create the snapshot's source database, an administrator must grant access in the class's spec.adoption.
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[A-Za-z][A-Za-z0-9:-]*$"))
                          message: must start with a letter and have only letters, digits, hyphens and colons, such as orders-final
                          optionalOldSelf: true
                backupPolicy:
                  description: "Whether the database is backed up, if its class has spec.backups. Scheduled: at the class's interval, and on request. None: never, and all its backups expire. Default: Scheduled."
                  type: string
                  enum:
                    - Scheduled
                    - None
                deletionPolicy:
                  description: "What happens to the database when this resource is deleted. Delete: delete it. The postgres and mysql providers lock it first, and drop it after recoveryWindow. Retain: keep it. Snapshot: take a final snapshot (see status.finalSnapshot), then delete it. Default: Retain for an adopted database. For a created database, the class default applies. If the class has none, the default is Snapshot on RDS and Delete elsewhere."
                  type: string
                  enum:
                    - Delete
                    - Retain
                    - Snapshot
                recoveryWindow:
                  description: "How long a deletion can be undone, such as 7d. The operator locks the database, and purges it after this time unless the resource is applied again. 0s drops it at once. A database that the operator did not create is locked, but never dropped. Only for the postgres and mysql providers. Default: the class default, else 7d."
                  type: string
                  maxLength: 32
                  x-kubernetes-validations:
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$"))
                      message: must be a duration in whole days, hours, minutes and seconds, such as 30d, 12h or 1h30m
                      optionalOldSelf: true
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
                  description: "What to do when the database differs from the spec. Repair: update the database. Report: only report the difference. Connection limits are applied with either policy. Default: Report for an adopted database. For a created database, the class default, else Repair."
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
                pollInterval:
                  description: "The longest time between two checks for drift, from 10s to 24h. All databases of a class are also checked at the class's interval, so a longer value does not delay repairs; use driftPolicy to stop them. Ready becomes Unknown after three of these intervals without a successful check. Default: the class default, else the operator's --poll-interval flag."
                  type: string
                  maxLength: 32
                  x-kubernetes-validations:
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$") && 24 * duration(self.replace('d', 'h')).getSeconds() - 23 * duration(self.replace('d', 'ns')).getSeconds() >= 10 && 24 * duration(self.replace('d', 'h')).getSeconds() - 23 * duration(self.replace('d', 'ns')).getSeconds() <= 86400)
                      message: must be a duration from 10s to 24h, such as 30s, 5m or 1h30m
                      optionalOldSelf: true
                className:
                  description: Name of the ExternalDatabaseClass that decides where the database runs. If you change it after provisioning starts, the operator reports the change but does not apply it. If unset or empty, the default class is used.
                  type: string
                  maxLength: 253
                  x-kubernetes-validations:
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$"))
                      message: must have only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit, such as my-name
                      optionalOldSelf: true
                providerId:
                  description: ID of an existing database to adopt instead of creating one. On PostgreSQL and MySQL servers, it can also be the database's name, and on RDS, the instance's name or ARN. Changing it switches the resource to the new database and keeps the previous one. If this namespace did not create the database, an administrator must grant access in the class's spec.adoption.
                  type: string
                  minLength: 1
                  maxLength: 253
                connectionSecretRef:
                  description: Requests a connection Secret with the keys type, provider, host, port, database, username, password and uri, and where they apply, jdbc-uri, direct-uri, owner, sslmode and ca.crt. The postgres, mysql and aws-rds providers create the Secret even if this field is unset.
                  type: object
                  properties:
                    name:
                      description: "Name of the Secret, in the resource's namespace. Default: the resource's name followed by -connection."
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"))
                          message: must have only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit, such as my-name
                          optionalOldSelf: true
                    labels:
                      description: Up to 32 labels for the Secret. Keys that belong to the operator or Kubernetes are not allowed.
                      type: object
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                        x-kubernetes-validations:
                          - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?)?$"))
                            message: a label value must have up to 63 letters, digits, hyphens, underscores and dots, and start and end with a letter or digit, such as team-a
                            optionalOldSelf: true
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, item.matches("^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\\/)?[A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?$")))
                          message: a key must have up to 63 letters, digits, hyphens, underscores and dots, after an optional domain, such as team or example.com/team
                          optionalOldSelf: true
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^[^/]{254,}\\/")))
                          message: the domain of a key must have at most 253 characters
                          optionalOldSelf: true
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("(^|\\.)((db|crd)\\.my\\.domain|kubernetes\\.io|k8s\\.io)\\/") || item.matches("^app\\.kubernetes\\.io\\/")))
                          message: keys in the domains db.my.domain, crd.my.domain, kubernetes.io and k8s.io are reserved, except in app.kubernetes.io
                          optionalOldSelf: true
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^(app\\.kubernetes\\.io\\/managed-by)$")))
                          message: the key app.kubernetes.io/managed-by is reserved for the operator
                          optionalOldSelf: true
                    annotations:
                      description: Up to 32 annotations for the Secret. Keys that belong to the operator or Kubernetes are not allowed.
                      type: object
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 2048
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, item.matches("^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\\/)?[A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?$")))
                          message: a key must have up to 63 letters, digits, hyphens, underscores and dots, after an optional domain, such as team or example.com/team
                          optionalOldSelf: true
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^[^/]{254,}\\/")))
                          message: the domain of a key must have at most 253 characters
                          optionalOldSelf: true
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("(^|\\.)((db|crd)\\.my\\.domain|kubernetes\\.io|k8s\\.io)\\/") || item.matches("^app\\.kubernetes\\.io\\/")))
                          message: keys in the domains db.my.domain, crd.my.domain, kubernetes.io and k8s.io are reserved, except in app.kubernetes.io
                          optionalOldSelf: true
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^(app\\.kubernetes\\.io\\/managed-by)$")))
                          message: the key app.kubernetes.io/managed-by is reserved for the operator
                          optionalOldSelf: true
                    extraKeys:
                      description: "Up to 32 additional keys for the Secret. A value can refer to the Secret's standard keys as $(NAME). For example, DATABASE_URL: $(uri) copies the connection URI."
                      type: object
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 2048
                        x-kubernetes-validations:
                          - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([^$]|\\$+[^$(]|\\$\\$+\\(|\\$\\((type|provider|host|port|database|username|password|uri|jdbc-uri|direct-uri|sslmode|owner)\\))*\\$*$"))
                            message: "a reference must be $(NAME) with one of: type, provider, host, port, database, username, password, uri, jdbc-uri, direct-uri, sslmode, owner. Write $$( for a literal $("
                            optionalOldSelf: true
                          - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (size(self.replace('$$(', '_').split('$(')) <= 17)
                            message: a value can have at most 16 references
                            optionalOldSelf: true
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, item.matches("^[\\w.-]{1,253}$")))
                          message: a key must have up to 253 letters, digits, hyphens, underscores and dots, such as DATABASE_URL
                          optionalOldSelf: true
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^\\.$|^\\.\\.")))
                          message: a key must not be a dot or start with two dots
                          optionalOldSelf: true
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^(type|provider|host|port|database|username|password|uri|jdbc-uri|direct-uri|sslmode|owner|ca\\.crt|pending-password|__proto__)$")))
                          message: the keys type, provider, host, port, database, username, password, uri, jdbc-uri, direct-uri, sslmode, owner, ca.crt, pending-password, __proto__ are reserved for the operator. Use another, such as DB_PASSWORD
                          optionalOldSelf: true
                passwordSecretRef:
                  description: Takes the main user's password from a Secret of yours, instead of generating one. A new value there is a rotation. The operator never writes that Secret. It cannot be combined with rotation. Only for the postgres and mysql providers.
                  type: object
                  properties:
                    name:
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"))
                          message: must have only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit, such as my-name
                          optionalOldSelf: true
                      description: "Name of the Secret, in the resource's namespace. It must have the label db.my.domain/password: \"true\"."
                    key:
                      description: "Key that holds the password, which has 1 to 255 printable ASCII characters. Default: password."
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[\\w.-]{1,253}$"))
                          message: a key must have up to 253 letters, digits, hyphens, underscores and dots, such as DATABASE_URL
                          optionalOldSelf: true
                  required:
                    - name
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
                        x-kubernetes-validations:
                          - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z]([a-z0-9-]{0,28}[a-z0-9])?$"))
                            message: must have at most 30 lowercase letters, digits and hyphens, start with a letter and not end with a hyphen, such as app-user
                            optionalOldSelf: true
                        description: Unique name of the user in this resource.
                      username:
                        description: Name of the user's login on the server, with the same rules as spec.username.
                        type: string
                        maxLength: 63
                        x-kubernetes-validations:
                          - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z][a-z0-9_-]{0,62}$"))
                            message: must start with a lowercase letter and have at most 63 lowercase letters, digits, _ and -, such as my_orders
                            optionalOldSelf: true
                      access:
                        type: string
                        enum:
                          - Owner
                          - ReadWrite
                          - ReadOnly
                        description: "What the user can do, including in tables that are created later. Owner: everything that the main user can. ReadWrite: read and change data, but not the schema. ReadOnly: read data."
                      connectionLimit:
                        description: "How many connections the user can have at once. It can lower the database's connectionLimit parameter for this user, and never raises it. Default: that parameter, or unlimited if it is not set."
                        type: integer
                        minimum: 1
                        maximum: 999999
                      secretRef:
                        description: Options for the user's Secret, which has the same keys as the connection Secret.
                        type: object
                        properties:
                          name:
                            description: "Name of the Secret, in the resource's namespace. Default: the resource's name followed by a hyphen and the user's name."
                            type: string
                            maxLength: 253
                            x-kubernetes-validations:
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"))
                                message: must have only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit, such as my-name
                                optionalOldSelf: true
                          labels:
                            description: Up to 32 labels for the Secret. Keys that belong to the operator or Kubernetes are not allowed.
                            type: object
                            maxProperties: 32
                            additionalProperties:
                              type: string
                              maxLength: 63
                              x-kubernetes-validations:
                                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?)?$"))
                                  message: a label value must have up to 63 letters, digits, hyphens, underscores and dots, and start and end with a letter or digit, such as team-a
                                  optionalOldSelf: true
                            x-kubernetes-validations:
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, item.matches("^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\\/)?[A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?$")))
                                message: a key must have up to 63 letters, digits, hyphens, underscores and dots, after an optional domain, such as team or example.com/team
                                optionalOldSelf: true
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^[^/]{254,}\\/")))
                                message: the domain of a key must have at most 253 characters
                                optionalOldSelf: true
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("(^|\\.)((db|crd)\\.my\\.domain|kubernetes\\.io|k8s\\.io)\\/") || item.matches("^app\\.kubernetes\\.io\\/")))
                                message: keys in the domains db.my.domain, crd.my.domain, kubernetes.io and k8s.io are reserved, except in app.kubernetes.io
                                optionalOldSelf: true
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^(app\\.kubernetes\\.io\\/managed-by)$")))
                                message: the key app.kubernetes.io/managed-by is reserved for the operator
                                optionalOldSelf: true
                          annotations:
                            description: Up to 32 annotations for the Secret. Keys that belong to the operator or Kubernetes are not allowed.
                            type: object
                            maxProperties: 32
                            additionalProperties:
                              type: string
                              maxLength: 2048
                            x-kubernetes-validations:
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, item.matches("^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\\/)?[A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?$")))
                                message: a key must have up to 63 letters, digits, hyphens, underscores and dots, after an optional domain, such as team or example.com/team
                                optionalOldSelf: true
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^[^/]{254,}\\/")))
                                message: the domain of a key must have at most 253 characters
                                optionalOldSelf: true
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("(^|\\.)((db|crd)\\.my\\.domain|kubernetes\\.io|k8s\\.io)\\/") || item.matches("^app\\.kubernetes\\.io\\/")))
                                message: keys in the domains db.my.domain, crd.my.domain, kubernetes.io and k8s.io are reserved, except in app.kubernetes.io
                                optionalOldSelf: true
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^(app\\.kubernetes\\.io\\/managed-by)$")))
                                message: the key app.kubernetes.io/managed-by is reserved for the operator
                                optionalOldSelf: true
                          extraKeys:
                            description: "Up to 32 additional keys for the Secret. A value can refer to the Secret's standard keys as $(NAME). For example, DATABASE_URL: $(uri) copies the connection URI."
                            type: object
                            maxProperties: 32
                            additionalProperties:
                              type: string
                              maxLength: 2048
                              x-kubernetes-validations:
                                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([^$]|\\$+[^$(]|\\$\\$+\\(|\\$\\((type|provider|host|port|database|username|password|uri|jdbc-uri|direct-uri|sslmode|owner)\\))*\\$*$"))
                                  message: "a reference must be $(NAME) with one of: type, provider, host, port, database, username, password, uri, jdbc-uri, direct-uri, sslmode, owner. Write $$( for a literal $("
                                  optionalOldSelf: true
                                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (size(self.replace('$$(', '_').split('$(')) <= 17)
                                  message: a value can have at most 16 references
                                  optionalOldSelf: true
                            x-kubernetes-validations:
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, item.matches("^[\\w.-]{1,253}$")))
                                message: a key must have up to 253 letters, digits, hyphens, underscores and dots, such as DATABASE_URL
                                optionalOldSelf: true
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^\\.$|^\\.\\.")))
                                message: a key must not be a dot or start with two dots
                                optionalOldSelf: true
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !item.matches("^(type|provider|host|port|database|username|password|uri|jdbc-uri|direct-uri|sslmode|owner|ca\\.crt|pending-password|__proto__)$")))
                                message: the keys type, provider, host, port, database, username, password, uri, jdbc-uri, direct-uri, sslmode, owner, ca.crt, pending-password, __proto__ are reserved for the operator. Use another, such as DB_PASSWORD
                                optionalOldSelf: true
                      passwordSecretRef:
                        description: Takes the user's password from a Secret of yours, as spec.passwordSecretRef does.
                        type: object
                        properties:
                          name:
                            type: string
                            maxLength: 253
                            x-kubernetes-validations:
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"))
                                message: must have only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit, such as my-name
                                optionalOldSelf: true
                            description: "Name of the Secret, in the resource's namespace. It must have the label db.my.domain/password: \"true\"."
                          key:
                            description: "Key that holds the password, which has 1 to 255 printable ASCII characters. Default: password."
                            type: string
                            maxLength: 253
                            x-kubernetes-validations:
                              - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[\\w.-]{1,253}$"))
                                message: a key must have up to 253 letters, digits, hyphens, underscores and dots, such as DATABASE_URL
                                optionalOldSelf: true
                        required:
                          - name
                    required:
                      - name
                      - access
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                rotation:
                  description: When and how to rotate the passwords in the resource's Secrets.
                  type: object
                  properties:
                    interval:
                      description: How often to rotate the password, such as 30d, measured from when the current password appeared in the Secret. At least 1s, and at least the class's allowed.minRotationInterval. If unset, the password is rotated only on request.
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$") && 24 * duration(self.replace('d', 'h')).getSeconds() - 23 * duration(self.replace('d', 'ns')).getSeconds() >= 1)
                          message: must be a duration of at least 1s, such as 30d, 12h or 1h30m
                          optionalOldSelf: true
                    overlap:
                      description: How long the previous credentials keep working after the Secret gets new ones, such as 1h. If set, each rotation switches the Secret between two logins, so the username changes too, and the next rotation waits until the overlap ends. Only for the postgres and mysql providers. If unset, the previous password stops working at once.
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$"))
                          message: must be a duration in whole days, hours, minutes and seconds, such as 30d, 12h or 1h30m
                          optionalOldSelf: true
                paused:
                  description: If true, the operator makes no changes at the provider, even when this resource is deleted.
                  type: boolean
              required:
                - engine
                - version
                - sizeGb
              description: Desired state of the database.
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
                identifier:
                  description: Name of the database at the provider, such as the RDS DB instance identifier. If a blue/green switchover gives this name to another database, the resource switches to that database.
                  type: string
                  maxLength: 253
                policies:
                  description: The policies in effect, from the spec, the class and the origin of the database. Unset while the operator cannot determine them.
                  type: object
                  properties:
                    deletionPolicy:
                      type: string
                      enum:
                        - Delete
                        - Retain
                        - Snapshot
                      description: What deleting this resource does to the database.
                    recoveryWindow:
                      description: How long a deletion can be undone. Set only if deletionPolicy is Delete and the provider can lock a database.
                      type: string
                      maxLength: 32
                    onMissing:
                      type: string
                      enum:
                        - Recreate
                        - Report
                      description: What happens if the database is deleted outside the operator.
                    driftPolicy:
                      type: string
                      enum:
                        - Repair
                        - Report
                      description: What happens if the database differs from the spec.
                  required:
                    - deletionPolicy
                    - onMissing
                    - driftPolicy
                transfer:
                  description: The progress of the current copy, restore or move, or the answer to the last request for one.
                  type: object
                  properties:
                    phase:
                      type: string
                      enum:
                        - Checked
                        - Refused
                        - Queued
                        - Preparing
                        - Starting
                        - Stopping
                        - Filling
                        - Committing
                        - Finishing
                        - Aborting
                        - CleaningUp
                        - Complete
                        - Failed
                        - Canceled
                      description: Progress of the transfer. Checked and Refused answer a request without changing anything. Finishing follows the commit, which cannot be canceled. After Failed and Canceled, the data is unchanged.
                    kind:
                      description: What the transfer does. Unset if the request is invalid.
                      type: string
                      enum:
                        - Copy
                        - Restore
                        - Undo
                        - Move
                        - Recovery
                        - Backup
                        - ScheduledBackup
                        - Trial
                    request:
                      type: string
                      maxLength: 32
                      description: "ID of the request: a checksum of the annotation that this answers."
                    time:
                      type: string
                      format: date-time
                      description: When the phase began.
                      maxLength: 64
                    source:
                      description: The database that is read.
                      type: object
                      properties:
                        name:
                          type: string
                          maxLength: 317
                          description: The source's resource, as namespace/name.
                        uid:
                          type: string
                          maxLength: 253
                          description: UID of that resource.
                        providerId:
                          type: string
                          maxLength: 253
                          description: ID of its database.
                        className:
                          type: string
                          maxLength: 253
                          description: Class of that resource.
                        replaced:
                          description: Name of the restore point on a server that is read instead of the database in service.
                          type: string
                          maxLength: 63
                        backup:
                          description: ID of the backup that is read instead of the database.
                          type: string
                          maxLength: 32
                      required:
                        - name
                        - uid
                        - providerId
                        - className
                    target:
                      description: ID of the database that gets the data. For a move or a recovery, its ID on the new server.
                      type: string
                      maxLength: 253
                    attempt:
                      description: Number of the last attempt.
                      type: integer
                      minimum: 0
                      format: int32
                    failures:
                      description: Number of attempts that failed. The operator stops at five.
                      type: integer
                      minimum: 0
                      format: int32
                    message:
                      description: What the transfer waits for, or its result.
                      type: string
                      maxLength: 4096
                    sourceBytes:
                      description: Size of the source.
                      type: integer
                      minimum: 0
                    dataTime:
                      description: The moment that the data is from, which is the dump's snapshot.
                      type: string
                      format: date-time
                      maxLength: 64
                    backup:
                      description: ID of the backup that the last attempt writes.
                      type: string
                      maxLength: 32
                    notices:
                      description: What is lost or differs afterward, besides the data.
                      maxItems: 16
                      type: array
                      items:
                        type: string
                        maxLength: 4096
                      x-kubernetes-list-type: atomic
                    generation:
                      description: In the phase Checked, the counter that the request must name. Each accepted request raises it, so that an old one cannot run again.
                      type: integer
                      minimum: 0
                      format: int32
                    changedTypes:
                      description: In the phase Checked, the first few types that can have other OIDs after the restore. Some drivers then need a restart.
                      maxItems: 3
                      type: array
                      items:
                        type: string
                        maxLength: 253
                      x-kubernetes-list-type: atomic
                    fixes:
                      description: In the phase Refused, the SQL that an imported database needs before it can move.
                      maxItems: 32
                      type: array
                      items:
                        type: object
                        properties:
                          server:
                            type: string
                            maxLength: 4096
                            description: Address of the server to run the SQL on.
                          effect:
                            type: string
                            maxLength: 4096
                            description: What the SQL does.
                          sql:
                            type: string
                            maxLength: 4096
                            description: The statements.
                        required:
                          - server
                          - effect
                          - sql
                      x-kubernetes-list-type: atomic
                    copiedBytes:
                      description: In the phase Filling, the size of the target so far.
                      type: integer
                      minimum: 0
                    next:
                      description: In the phases Aborting and CleaningUp, the phase that follows the cleanup.
                      type: string
                      enum:
                        - Queued
                        - Complete
                        - Failed
                        - Canceled
                  required:
                    - phase
                    - request
                    - time
                transferHistory:
                  description: The last five transfers that were accepted, newest first. Checks and refused requests are not listed.
                  maxItems: 5
                  type: array
                  items:
                    type: object
                    properties:
                      phase:
                        type: string
                        enum:
                          - Complete
                          - Failed
                          - Canceled
                        description: The result.
                      kind:
                        description: What the transfer does. Unset if the request is invalid.
                        type: string
                        enum:
                          - Copy
                          - Restore
                          - Undo
                          - Move
                          - Recovery
                          - Backup
                          - ScheduledBackup
                          - Trial
                      request:
                        type: string
                        maxLength: 32
                        description: "ID of the request: a checksum of the annotation that this answers."
                      time:
                        type: string
                        format: date-time
                        description: When the transfer ended.
                        maxLength: 64
                      source:
                        description: The database that was read.
                        type: object
                        properties:
                          name:
                            type: string
                            maxLength: 317
                            description: The source's resource, as namespace/name.
                          providerId:
                            type: string
                            maxLength: 253
                            description: ID of its database.
                          replaced:
                            description: Name of the restore point on a server that is read instead of the database in service.
                            type: string
                            maxLength: 63
                          backup:
                            description: ID of the backup that is read instead of the database.
                            type: string
                            maxLength: 32
                        required:
                          - name
                          - providerId
                      target:
                        description: ID of the database that gets the data. For a move or a recovery, its ID on the new server.
                        type: string
                        maxLength: 253
                      failures:
                        description: Number of attempts that failed. The operator stops at five.
                        type: integer
                        minimum: 0
                        format: int32
                      message:
                        description: What the transfer waits for, or its result.
                        type: string
                        maxLength: 4096
                      dataTime:
                        description: The moment that the data is from, which is the dump's snapshot.
                        type: string
                        format: date-time
                        maxLength: 64
                      backup:
                        description: ID of the backup that the last attempt writes.
                        type: string
                        maxLength: 32
                      notices:
                        description: What is lost or differs afterward, besides the data.
                        maxItems: 16
                        type: array
                        items:
                          type: string
                          maxLength: 4096
                        x-kubernetes-list-type: atomic
                      generation:
                        description: The generation of the data after a restore or an undo. A server that reports a lower one has lost that transfer.
                        type: integer
                        minimum: 0
                    required:
                      - phase
                      - request
                      - time
                  x-kubernetes-list-type: atomic
                restorePoints:
                  description: "The data that can be restored, oldest first: the latest backups, and what restores, moves and recoveries have taken out of service. Copies are separate resources."
                  maxItems: 128
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        maxLength: 30
                        description: "Name of the restore point: backup/ID, replaced/TIME, moved/TIME or returned/TIME."
                      kind:
                        type: string
                        enum:
                          - Backup
                          - Replaced
                          - Moved
                          - Returned
                        description: Backup for a dump in the class's bucket. Replaced for data that a restore replaced. Moved for the database as a move left it. Returned for a lost database whose server came back after a recovery.
                      dataTime:
                        type: string
                        format: date-time
                        description: The moment that the data is from.
                        maxLength: 64
                      expiresAt:
                        description: The earliest time at which it can expire under the present settings. Data on a server is dropped only while the resource's database is in service. Unset while it is kept however old it is.
                        type: string
                        format: date-time
                        maxLength: 64
                      providerId:
                        description: ID of the database that was backed up, or of the one on an earlier server. Unset for replaced data on the current server.
                        type: string
                        maxLength: 253
                      bytes:
                        description: Size of a backup's compressed dump.
                        type: integer
                        minimum: 0
                      requested:
                        description: True for a backup that a user asked for.
                        type: boolean
                      monthly:
                        description: True for the backup of its month that outlasts the class's monthlyAfter, once no other can replace it.
                        type: boolean
                      empty:
                        description: True for a backup of an empty database. It gets no trial.
                        type: boolean
                      otherTimeline:
                        description: True for a backup from another branch of the database's history, such as that of a lost cluster that has returned.
                        type: boolean
                      trial:
                        type: string
                        enum:
                          - Schema
                          - Full
                        description: Kind of the trial. Schema loads the schema, and only reads the rows. Full loads both.
                      verifiedAt:
                        description: When a trial last loaded the backup.
                        type: string
                        format: date-time
                        maxLength: 64
                      trialFailedAt:
                        description: When the backup's last trial found that it cannot be loaded.
                        type: string
                        format: date-time
                        maxLength: 64
                    required:
                      - name
                      - kind
                      - dataTime
                  x-kubernetes-list-type: atomic
                lastBackupAt:
                  description: When the last backup of this database began. Backups of an earlier database or of another timeline do not count. Unset if none is known.
                  type: string
                  format: date-time
                  maxLength: 64
                copiedFrom:
                  description: The origin of the copy in spec.restoreFrom.database.
                  type: object
                  properties:
                    time:
                      description: The moment that the data is from. Set once the copy is complete, except on RDS.
                      type: string
                      format: date-time
                      maxLength: 64
                lostProviderId:
                  description: ID of the last database that went missing and was replaced by a new one.
                  type: string
                  maxLength: 253
                recoveryPoint:
                  description: While the resource awaits a recovery, the restore point that kubectl edb recover uses. It always has the newest data.
                  type: string
                  maxLength: 63
                recoveryProblem:
                  description: While the resource awaits a recovery, why it has no recoveryPoint, and what to do.
                  type: string
                  maxLength: 1024
                recoveryBlock:
                  description: Set instead of recoveryPoint if other clusters may have newer data, or the database's history has forked.
                  type: object
                  properties:
                    clusters:
                      maxItems: 20
                      type: array
                      items:
                        type: string
                        maxLength: 63
                      description: IDs of the clusters that may have newer data.
                      x-kubernetes-list-type: atomic
                    point:
                      description: The restore point that kubectl edb recover uses if --ignore-cluster names them all.
                      type: string
                      maxLength: 63
                    ends:
                      description: "Set instead of point at a fork: the end of each timeline. The command uses one if --ignore-cluster also rejects the others."
                      maxItems: 20
                      type: array
                      items:
                        type: object
                        properties:
                          cluster:
                            type: string
                            maxLength: 63
                            description: ID of the cluster that wrote it.
                          point:
                            description: Its restore point, unless that is doubtful.
                            type: string
                            maxLength: 63
                        required:
                          - cluster
                      x-kubernetes-list-type: atomic
                  required:
                    - clusters
                latestBackup:
                  description: What backup/latest means. Unset if that is the last backup in restorePoints.
                  type: object
                  properties:
                    point:
                      description: Name of the backup.
                      type: string
                      maxLength: 63
                    problem:
                      description: Why a person must name a backup instead.
                      type: string
                      maxLength: 1024
                providerState:
                  description: State of the database as reported by the provider.
                  type: string
                  maxLength: 253
                account:
                  description: ID of the cloud account that holds the database. On PostgreSQL and MySQL servers, the provider's name.
                  type: string
                  maxLength: 1024
                className:
                  description: The ExternalDatabaseClass that manages the database. Set once provisioning starts.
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
                finalSnapshot:
                  description: Name of the final snapshot taken before the database is deleted.
                  type: string
                  maxLength: 63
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
                    parameters:
                      description: The database's values of the parameters in spec.parameters.
                      type: object
                      additionalProperties:
                        type: string
                        maxLength: 255
                      maxProperties: 16
                    passwordSecret:
                      description: Where the provider keeps a password that it manages. On RDS, the ARN of a Secrets Manager secret.
                      type: string
                      maxLength: 1024
                    used:
                      description: Used storage as a quantity, such as 11Mi. It is rounded up, and updated when it changes by a tenth or crosses sizeGb. Set only for providers that do not enforce sizeGb.
                      type: string
                      maxLength: 32
                    connections:
                      description: How many connections each user of the database can have, if that is limited.
                      type: object
                      properties:
                        limit:
                          description: The database's connectionLimit, which applies to each user.
                          type: integer
                          format: int32
                        main:
                          description: The main user's limit.
                          type: integer
                          format: int32
                        users:
                          description: The limits of spec.users, by name.
                          type: object
                          additionalProperties:
                            type: integer
                            format: int32
                          maxProperties: 8
                    related:
                      description: IDs of up to 10 other databases that carry this resource's tags, such as replicas and restored snapshots. The operator never modifies or deletes them.
                      maxItems: 10
                      type: array
                      items:
                        type: string
                        maxLength: 253
                      x-kubernetes-list-type: atomic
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
                      maxLength: 64
                    overlapEndTime:
                      description: When the credentials from before the last rotation stop working. See spec.rotation.overlap.
                      type: string
                      format: date-time
                      maxLength: 64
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
                        maxLength: 64
                      overlapEndTime:
                        description: When the credentials from before the last rotation stop working. See spec.rotation.overlap.
                        type: string
                        format: date-time
                        maxLength: 64
                      user:
                        type: string
                        maxLength: 30
                        description: The name in spec.users.
                    required:
                      - name
                      - user
                  x-kubernetes-list-type: atomic
                lastHandledReconcile:
                  description: Last handled value of the db.my.domain/reconcile annotation.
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
                        description: "Type of the condition. Ready: the database can be used. Synced: the database matches the spec. WithinQuota: its data fits in sizeGb (only for providers that do not enforce the size). BackedUp: it has a recent backup (only if the class has backups). Reconciling: work is in progress. Stalled: user action is needed. The last two are present only while true."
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
                        maxLength: 64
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
                internal:
                  description: The operator's bookkeeping. These fields are unstable and can change in any release. Do not edit them or depend on them.
                  type: object
                  properties:
                    resourceUid:
                      description: UID of the resource that recorded providerId. Set as soon as provisioning starts, after which the class cannot change. It differs from metadata.uid after a restore from a backup.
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
                    firstProviderId:
                      description: ID that an imported database had before its first move or recovery.
                      type: string
                      maxLength: 253
                    repointingTo:
                      description: ID of the database that the resource is switching to after a change to spec.providerId.
                      type: string
                      maxLength: 253
                    server:
                      description: Identity of the server that was sent the create request. Set only until providerId is.
                      type: string
                      maxLength: 64
                    groupsWithoutRights:
                      description: The roles of users whose lost rights have been reported in a Warning.
                      maxItems: 2
                      type: array
                      items:
                        type: string
                        maxLength: 63
                      x-kubernetes-list-type: atomic
                    wasReady:
                      description: True if the resource has ever been Ready.
                      type: boolean
                    observeOnly:
                      description: True if this resource has only observed the database and has never modified or tagged it.
                      type: boolean
                    deletingProviderId:
                      description: ID of the database being deleted. Recorded before the delete request is sent.
                      type: string
                      maxLength: 253
                    provisioningFailures:
                      description: Number of consecutive databases that failed before becoming available.
                      type: integer
                      minimum: 0
                      format: int32
                    sourceFirstId:
                      description: If copySource is an imported database, the ID that it had before any move or recovery.
                      type: string
                      maxLength: 253
                    copySource:
                      description: The source of the copy in spec.restoreFrom.database. It is fixed before the database is created, so a retry never copies a different one. Unset if this resource took back a copy that already existed.
                      type: object
                      properties:
                        name:
                          type: string
                          maxLength: 317
                          description: The source's resource, as namespace/name.
                        uid:
                          type: string
                          maxLength: 253
                          description: UID of that resource.
                        providerId:
                          type: string
                          maxLength: 253
                          description: ID of its database.
                        className:
                          type: string
                          maxLength: 253
                          description: Class of that resource.
                        replaced:
                          description: Name of the restore point on a server that is read instead of the database in service.
                          type: string
                          maxLength: 63
                        backup:
                          description: ID of the backup that is read instead of the database.
                          type: string
                          maxLength: 32
                      required:
                        - name
                        - uid
                        - providerId
                        - className
                    scheduledTransfer:
                      description: The scheduled backup or trial that is running. Its result appears in the BackedUp condition.
                      type: object
                      properties:
                        phase:
                          type: string
                          enum:
                            - Queued
                            - Preparing
                            - Starting
                            - Stopping
                            - Filling
                            - Committing
                            - Finishing
                            - Aborting
                            - CleaningUp
                          description: Progress of the transfer.
                        kind:
                          description: What the transfer does. Unset if the request is invalid.
                          type: string
                          enum:
                            - Copy
                            - Restore
                            - Undo
                            - Move
                            - Recovery
                            - Backup
                            - ScheduledBackup
                            - Trial
                        request:
                          type: string
                          maxLength: 32
                          description: "ID of the request: a checksum of the annotation that this answers."
                        time:
                          type: string
                          format: date-time
                          description: When the phase began.
                          maxLength: 64
                        source:
                          description: The database that is read.
                          type: object
                          properties:
                            name:
                              type: string
                              maxLength: 317
                              description: The source's resource, as namespace/name.
                            uid:
                              type: string
                              maxLength: 253
                              description: UID of that resource.
                            providerId:
                              type: string
                              maxLength: 253
                              description: ID of its database.
                            className:
                              type: string
                              maxLength: 253
                              description: Class of that resource.
                            backup:
                              description: ID of the backup that is read instead of the database.
                              type: string
                              maxLength: 32
                          required:
                            - name
                            - uid
                            - providerId
                            - className
                        target:
                          description: ID of the database that gets the data. For a move or a recovery, its ID on the new server.
                          type: string
                          maxLength: 253
                        attempt:
                          description: Number of the last attempt.
                          type: integer
                          minimum: 0
                          format: int32
                        failures:
                          description: Number of attempts that failed. The operator stops at five.
                          type: integer
                          minimum: 0
                          format: int32
                        message:
                          description: What the transfer waits for, or its result.
                          type: string
                          maxLength: 4096
                        sourceBytes:
                          description: Size of the source.
                          type: integer
                          minimum: 0
                        dataTime:
                          description: The moment that the data is from, which is the dump's snapshot.
                          type: string
                          format: date-time
                          maxLength: 64
                        backup:
                          description: ID of the backup that the last attempt writes.
                          type: string
                          maxLength: 32
                        trial:
                          type: string
                          enum:
                            - Schema
                            - Full
                          description: Kind of the trial. Schema loads the schema, and only reads the rows. Full loads both.
                        finding:
                          description: For a trial, what a restore would lack.
                          type: string
                          maxLength: 4096
                        next:
                          description: In the phases Aborting and CleaningUp, the phase that follows the cleanup.
                          type: string
                          enum:
                            - Queued
                            - Complete
                            - Failed
                            - Canceled
                      required:
                        - phase
                        - request
                        - time
                    canceledBackups:
                      description: How often the scheduled backup that is due has given way to other work.
                      type: integer
                      minimum: 1
                      format: int32
                    backupFailure:
                      description: The scheduled backups that have failed in a row.
                      type: object
                      properties:
                        count:
                          type: integer
                          minimum: 1
                          format: int32
                          description: Number of attempts. A higher count delays the next.
                        time:
                          type: string
                          format: date-time
                          description: When the last one failed.
                          maxLength: 64
                        message:
                          type: string
                          maxLength: 1024
                          description: Why the last one failed.
                      required:
                        - count
                        - time
                        - message
                    trialFailure:
                      description: The trials in a row that ended without a result.
                      type: object
                      properties:
                        count:
                          type: integer
                          minimum: 1
                          format: int32
                          description: Number of attempts. A higher count delays the next.
                        time:
                          type: string
                          format: date-time
                          description: When the last one failed.
                          maxLength: 64
                        message:
                          type: string
                          maxLength: 1024
                          description: Why the last one failed.
                      required:
                        - count
                        - time
                        - message
                    diskFull:
                      description: The trial that filled the server's disk. It is not repeated before the class's verifyInterval.
                      type: object
                      properties:
                        trial:
                          type: string
                          enum:
                            - Schema
                            - Full
                          description: Kind of the trial. Schema loads the schema, and only reads the rows. Full loads both.
                        time:
                          type: string
                          format: date-time
                          description: When it ended.
                          maxLength: 64
                      required:
                        - trial
                        - time
                    lastBackupAt:
                      description: The time of the last backup, if the class no longer has backups.
                      type: string
                      format: date-time
                      maxLength: 64
                    lastBackup:
                      description: The last backup of the database's timeline. While the bucket lacks it, no older one is chosen.
                      type: object
                      properties:
                        name:
                          type: string
                          maxLength: 63
                          description: Name of its restore point.
                        time:
                          type: string
                          format: date-time
                          description: The moment that its data is from.
                          maxLength: 64
                        timeline:
                          type: string
                          maxLength: 63
                          description: The database's key in the bucket, and the start of the timeline.
                      required:
                        - name
                        - time
                        - timeline
                    timeline:
                      description: The database's tag db.my.domain/timeline.
                      type: string
                      maxLength: 256
                    recreateCount:
                      description: Number of consecutive times that the database went missing and was recreated. A higher count delays the next recreation.
                      type: integer
                      minimum: 0
                      format: int32
                    lastRecreateTime:
                      description: When the operator last started to recreate a missing database.
                      type: string
                      format: date-time
                      maxLength: 64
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
                            maxLength: 64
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
                    lastHandledConfirmation:
                      description: Last handled value of the db.my.domain/confirm-absence annotation.
                      type: string
                      maxLength: 262144
                    ignoresPredecessors:
                      description: Set if the resource started with an existing database. The databases of earlier resources are then neither reported nor kept for it.
                      type: boolean
                    skipped:
                      description: Checksums of the earlier databases that the resource has skipped. They stay skipped after the annotation db.my.domain/skip-database is removed.
                      type: string
                      maxLength: 256
                    rememberedPolicies:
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
                          description: The default for spec.driftPolicy, if an earlier resource with this namespace and name set one for the database.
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
              description: Observed state of the database. Set by the operator.
              default:
                observedGeneration: 0
          x-kubernetes-validations:
            - rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
              message: spec is required; set at least engine, version and sizeGb
              fieldPath: .spec
              reason: FieldValueRequired
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.managementPolicy) ||
                self.spec.managementPolicy != 'ObserveOnly' ||
                has(self.spec.providerId)
              message: spec.providerId is required when managementPolicy is ObserveOnly; set it to the ID of the database to observe
              fieldPath: .spec.providerId
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.restoreFrom) ||
                has(self.spec.restoreFrom.database) != has(self.spec.restoreFrom.snapshot)
              message: "spec.restoreFrom must have either database or snapshot, such as database: {name: orders}"
              fieldPath: .spec.restoreFrom
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.restoreFrom) ||
                !has(self.spec.restoreFrom.time) ||
                has(self.spec.restoreFrom.database)
              message: spec.restoreFrom.time requires spec.restoreFrom.database
              fieldPath: .spec.restoreFrom
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.restoreFrom) ||
                !has(self.spec.restoreFrom.point) ||
                has(self.spec.restoreFrom.database)
              message: spec.restoreFrom.point requires spec.restoreFrom.database
              fieldPath: .spec.restoreFrom
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.users) ||
                self.spec.users.all(a, (has(a.secretRef) && has(a.secretRef.name) ? a.secretRef.name : self.metadata.name + '-' + a.name) != (has(self.spec.connectionSecretRef) && has(self.spec.connectionSecretRef.name) ? self.spec.connectionSecretRef.name : self.metadata.name + '-' + 'connection') && self.spec.users.all(b, a.name == b.name || (has(a.secretRef) && has(a.secretRef.name) ? a.secretRef.name : self.metadata.name + '-' + a.name) != (has(b.secretRef) && has(b.secretRef.name) ? b.secretRef.name : self.metadata.name + '-' + b.name)))
              message: spec.users and spec.connectionSecretRef must each use a different Secret. The default names are the resource's name followed by -USER or -connection. Set another name in secretRef.name
              fieldPath: .spec.users
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.users) ||
                self.spec.users.all(a, !has(a.username) || (!has(self.spec.username) || a.username != self.spec.username) && self.spec.users.exists_one(b, has(b.username) && b.username == a.username))
              message: spec.users and spec.username must each use a different username
              fieldPath: .spec.users
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.rotation) ||
                has(self.spec.rotation.interval) ||
                has(self.spec.rotation.overlap)
              message: "spec.rotation must have interval or overlap, such as interval: 30d"
              fieldPath: .spec.rotation
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.rotation) ||
                !has(self.spec.rotation.overlap) ||
                !has(self.spec.username) && (!has(self.spec.users) || self.spec.users.all(a, !has(a.username)))
              message: spec.rotation.overlap changes the username with each rotation, so it cannot be combined with spec.username or spec.users[].username. Remove one of them
              fieldPath: .spec.rotation
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.rotation) ||
                !has(self.spec.passwordSecretRef) && (!has(self.spec.users) || self.spec.users.all(a, !has(a.passwordSecretRef)))
              message: spec.rotation generates passwords, so it cannot be combined with spec.passwordSecretRef or spec.users[].passwordSecretRef. Remove one of them
              fieldPath: .spec.rotation
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.connectionSecretRef) ||
                size((has(self.spec.connectionSecretRef) && has(self.spec.connectionSecretRef.name) ? self.spec.connectionSecretRef.name : self.metadata.name + '-' + 'connection')) <= 253
              message: spec.connectionSecretRef.name is required, because the default name would exceed 253 characters
              fieldPath: .spec.connectionSecretRef
              optionalOldSelf: true
            - rule: |-
                oldSelf.hasValue() ||
                !has(self.spec) ||
                !has(self.spec.users) ||
                self.spec.users.all(a, size((has(a.secretRef) && has(a.secretRef.name) ? a.secretRef.name : self.metadata.name + '-' + a.name)) <= 253)
              message: spec.users need a secretRef.name, because a default name would exceed 253 characters
              fieldPath: .spec.users
              optionalOldSelf: true
