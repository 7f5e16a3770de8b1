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
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (!oldSelf.hasValue())
                      message: provider is immutable; create a new class to use a different provider
                      optionalOldSelf: true
                  description: Provider that hosts the databases. Immutable.
                parameters:
                  description: Provider-specific settings, such as url for http or region for aws-rds. The Accepted condition reports invalid parameters.
                  type: object
                  additionalProperties:
                    type: string
                    maxLength: 4096
                  maxProperties: 64
                credentialsSecretRef:
                  description: "Secret that holds the provider credentials. Changes take effect without a restart. Its keys depend on the provider. For http: token. For postgres: servers, with one URL per line, or host, port, username, password, database and sslmode; optionally ca.crt. The parameters host, port and sslmode override those keys. For mysql: servers, with one URL per line, or host, port, username, password, database and sslmode; optionally ca.crt. The parameters host, port and sslmode override those keys. For aws-rds: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_SESSION_TOKEN."
                  type: object
                  properties:
                    namespace:
                      description: "Namespace of the Secret. Default: the operator's namespace."
                      type: string
                      maxLength: 63
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))
                          message: must have only lowercase letters, digits and hyphens, and start and end with a letter or digit, such as team-a
                          optionalOldSelf: true
                    name:
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"))
                          message: must have only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit, such as my-name
                          optionalOldSelf: true
                      description: Name of the Secret.
                  required:
                    - name
                backups:
                  description: Backs up every database of this class to a bucket, for postgres only. The BackupsReady condition reports problems with the bucket.
                  type: object
                  properties:
                    url:
                      type: string
                      maxLength: 512
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^(s3:[/][/][a-z0-9][a-z0-9.-]*([/][A-Za-z0-9_][A-Za-z0-9_.=-]*)*[/]?|file:[/][/][/].+)$"))
                          message: must have the form s3://bucket/prefix, with a lowercase bucket name, and only letters, digits, _, ., = and - in the prefix
                          optionalOldSelf: true
                      description: Where the backups are stored, as s3://bucket/prefix. With the flag --local-jobs, a file:// URL also works.
                    secretRef:
                      type: object
                      properties:
                        namespace:
                          description: "Namespace of the Secret. Default: the operator's namespace."
                          type: string
                          maxLength: 63
                          x-kubernetes-validations:
                            - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))
                              message: must have only lowercase letters, digits and hyphens, and start and end with a letter or digit, such as team-a
                              optionalOldSelf: true
                        name:
                          type: string
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"))
                              message: must have only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit, such as my-name
                              optionalOldSelf: true
                          description: Name of the Secret.
                      required:
                        - name
                      description: Secret with the key ageIdentity, and either AWS_ROLE_ARN or both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. It can also have AWS_SESSION_TOKEN, AWS_ENDPOINT_URL, AWS_REGION and ca.crt. ageIdentity holds the current encryption key, followed by any older ones. Keep a copy outside the cluster, because no backup can be read without it.
                    serverSideEncryption:
                      description: "The encryption that each upload asks S3 for, if the bucket's policy demands that. Default: aws:kms with kmsKeyId, and otherwise the bucket's own."
                      type: string
                      enum:
                        - AES256
                        - aws:kms
                    kmsKeyId:
                      description: The KMS key for aws:kms, as the bucket's policy names it.
                      type: string
                      maxLength: 2048
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[!-~]+$"))
                          message: must be the ID or the ARN of a KMS key, without spaces
                          optionalOldSelf: true
                    interval:
                      description: "Time between two scheduled backups of a database. Default: 24h."
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$") && 24 * duration(self.replace('d', 'h')).getSeconds() - 23 * duration(self.replace('d', 'ns')).getSeconds() >= 1)
                          message: must be a duration of at least 1s, such as 30d, 12h or 1h30m
                          optionalOldSelf: true
                    startTime:
                      description: Time of day in UTC from which the intervals count, such as "02:00". By default, they count from each database's last scheduled backup.
                      type: string
                      maxLength: 5
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([01][0-9]|2[0-3]):[0-5][0-9]$"))
                          message: must be a time in UTC, such as "02:00"
                          optionalOldSelf: true
                    keep:
                      description: "How long a backup is kept. It must be at least the interval. A database's newest backup and its newest verified one stay while it exists. Default: 14d."
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$") && 24 * duration(self.replace('d', 'h')).getSeconds() - 23 * duration(self.replace('d', 'ns')).getSeconds() >= 1)
                          message: must be a duration of at least 1s, such as 30d, 12h or 1h30m
                          optionalOldSelf: true
                    monthlyAfter:
                      description: Age after which only one scheduled backup of each UTC month stays, until keep. It must be at least the interval and 1d, and less than keep. While it is set, keep cannot be shortened. By default, every backup stays until keep.
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$"))
                          message: must be a duration in whole days, hours, minutes and seconds, such as 30d, 12h or 1h30m
                          optionalOldSelf: true
                    verifyInterval:
                      description: "Time between two trials, each of which loads a database's newest backup into a staging database. 0s turns trials off. Default: 7d."
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$"))
                          message: must be a duration in whole days, hours, minutes and seconds, such as 30d, 12h or 1h30m
                          optionalOldSelf: true
                    verifyMaxSizeGb:
                      description: "Size in GiB up to which a trial also loads a database's rows. That needs free disk on its server for the data and the WAL. Other trials load only the schema. Default: 0."
                      type: integer
                      minimum: 0
                      maximum: 65536
                  required:
                    - url
                    - secretRef
                  x-kubernetes-validations:
                    - rule: "oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || ((!(has(self.keep) ? self.keep : '14d').matches(\"^([0-9]{1,5}[smhd]){1,5}$\") || !(has(self.interval) ? self.interval : '24h').matches(\"^([0-9]{1,5}[smhd]){1,5}$\") || 24 * duration((has(self.keep) ? self.keep : '14d').replace('d', 'h')).getSeconds() - 23 * duration((has(self.keep) ? self.keep : '14d').replace('d', 'ns')).getSeconds() >= 24 * duration((has(self.interval) ? self.interval : '24h').replace('d', 'h')).getSeconds() - 23 * duration((has(self.interval) ? self.interval : '24h').replace('d', 'ns')).getSeconds()))"
                      message: keep (default 14d) must not be shorter than interval (default 24h). The unit m means minutes, so write 30d for a month
                      optionalOldSelf: true
                    - rule: "oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (!has(self.monthlyAfter) || (!self.monthlyAfter.matches(\"^([0-9]{1,5}[smhd]){1,5}$\") || !'1d'.matches(\"^([0-9]{1,5}[smhd]){1,5}$\") || 24 * duration(self.monthlyAfter.replace('d', 'h')).getSeconds() - 23 * duration(self.monthlyAfter.replace('d', 'ns')).getSeconds() >= 24 * duration('1d'.replace('d', 'h')).getSeconds() - 23 * duration('1d'.replace('d', 'ns')).getSeconds()) && (!self.monthlyAfter.matches(\"^([0-9]{1,5}[smhd]){1,5}$\") || !(has(self.interval) ? self.interval : '24h').matches(\"^([0-9]{1,5}[smhd]){1,5}$\") || 24 * duration(self.monthlyAfter.replace('d', 'h')).getSeconds() - 23 * duration(self.monthlyAfter.replace('d', 'ns')).getSeconds() >= 24 * duration((has(self.interval) ? self.interval : '24h').replace('d', 'h')).getSeconds() - 23 * duration((has(self.interval) ? self.interval : '24h').replace('d', 'ns')).getSeconds()) && (!self.monthlyAfter.matches(\"^([0-9]{1,5}[smhd]){1,5}$\") || !(has(self.keep) ? self.keep : '14d').matches(\"^([0-9]{1,5}[smhd]){1,5}$\") || 24 * duration(self.monthlyAfter.replace('d', 'h')).getSeconds() - 23 * duration(self.monthlyAfter.replace('d', 'ns')).getSeconds() < 24 * duration((has(self.keep) ? self.keep : '14d').replace('d', 'h')).getSeconds() - 23 * duration((has(self.keep) ? self.keep : '14d').replace('d', 'ns')).getSeconds()))"
                      message: "monthlyAfter must be at least 1d and interval, and less than keep (default 14d), as in {keep: 365d, monthlyAfter: 14d}"
                      optionalOldSelf: true
                    - rule: "oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (!oldSelf.hasValue() || !has(oldSelf.value().monthlyAfter) || (!(has(self.keep) ? self.keep : '14d').matches(\"^([0-9]{1,5}[smhd]){1,5}$\") || !(has(oldSelf.value().keep) ? oldSelf.value().keep : '14d').matches(\"^([0-9]{1,5}[smhd]){1,5}$\") || 24 * duration((has(self.keep) ? self.keep : '14d').replace('d', 'h')).getSeconds() - 23 * duration((has(self.keep) ? self.keep : '14d').replace('d', 'ns')).getSeconds() >= 24 * duration((has(oldSelf.value().keep) ? oldSelf.value().keep : '14d').replace('d', 'h')).getSeconds() - 23 * duration((has(oldSelf.value().keep) ? oldSelf.value().keep : '14d').replace('d', 'ns')).getSeconds()))"
                      message: a shorter keep would erase monthly backups. To do that on purpose, first remove only monthlyAfter and apply the class, and then shorten keep
                      optionalOldSelf: true
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (!has(self.kmsKeyId) || !has(self.serverSideEncryption) || self.serverSideEncryption != 'AES256')
                      message: AES256 takes no key. Remove kmsKeyId, or set serverSideEncryption to aws:kms
                      optionalOldSelf: true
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
                                x-kubernetes-list-type: atomic
                            required:
                              - key
                              - operator
                          x-kubernetes-list-type: atomic
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (!has(self.matchLabels) || self.matchLabels.all(key, key.matches("^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\\/)?[A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?$") && self.matchLabels[key].matches("^([A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?)?$")))
                          message: "must have valid label keys and values in matchLabels, such as example.com/team: team-a"
                          optionalOldSelf: true
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (!has(self.matchExpressions) || self.matchExpressions.all(e, (e.operator in ['In', 'NotIn']) == (has(e.values) && size(e.values) > 0)))
                          message: must have values for the operators In and NotIn, and none for Exists and DoesNotExist
                          optionalOldSelf: true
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
                      x-kubernetes-list-type: atomic
                    engines:
                      description: "Allowed engines. Default: all engines that the provider supports."
                      maxItems: 32
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 63
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, item.matches("^[A-Za-z][A-Za-z0-9-]*$")))
                          message: must start with a letter and have only letters, digits and hyphens, such as postgres
                          optionalOldSelf: true
                      x-kubernetes-list-type: atomic
                    versions:
                      description: "Allowed versions. Each entry is a prefix, so 16 allows 16.2. Default: all versions."
                      maxItems: 64
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 63
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, item.matches("^[0-9A-Za-z][0-9A-Za-z._+-]*$")))
                          message: must start with a digit or letter and have only digits, letters and ._+-, such as "16" or "8.0.36"
                          optionalOldSelf: true
                      x-kubernetes-list-type: atomic
                    extensions:
                      description: "PostgreSQL extensions that a resource may request. Default: none."
                      maxItems: 128
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 63
                      x-kubernetes-list-type: atomic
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
                            x-kubernetes-list-type: atomic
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
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (!has(self.min) || !has(self.max) || self.min <= self.max)
                          message: min must not be greater than max
                          optionalOldSelf: true
                    maxUsers:
                      description: "Most additional users (spec.users) of each database. A user beyond this number gets no login or Secret, and its resource reports NotAllowed. Users that a database already has keep working. Default: 8."
                      type: integer
                      minimum: 0
                      maximum: 8
                    minPasswordLength:
                      description: "Fewest characters of a password in a passwordSecretRef. A shorter one is not applied, and its resource reports PasswordUnavailable. The server gets only a hash, so its own password policy does not apply. Default: no minimum."
                      type: integer
                      minimum: 1
                      maximum: 255
                    minRotationInterval:
                      description: "Shortest rotation.interval. A resource that sets a shorter one reports NotAllowed, and rotates at this interval. Default: 1h."
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$"))
                          message: must be a duration in whole days, hours, minutes and seconds, such as 30d, 12h or 1h30m
                          optionalOldSelf: true
                    recoveryWindow:
                      description: Allowed range of recoveryWindow. A resource outside it reports NotAllowed, and the nearest allowed value applies.
                      type: object
                      properties:
                        min:
                          description: "Shortest window. Default: 0s."
                          type: string
                          maxLength: 32
                          x-kubernetes-validations:
                            - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$"))
                              message: must be a duration in whole days, hours, minutes and seconds, such as 30d, 12h or 1h30m
                              optionalOldSelf: true
                        max:
                          description: "Longest window. Default: 30d, or defaults.recoveryWindow if that is longer."
                          type: string
                          maxLength: 32
                          x-kubernetes-validations:
                            - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$"))
                              message: must be a duration in whole days, hours, minutes and seconds, such as 30d, 12h or 1h30m
                              optionalOldSelf: true
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (!has(self.min) || !self.min.matches("^([0-9]{1,5}[smhd]){1,5}$") || !has(self.max) || !self.max.matches("^([0-9]{1,5}[smhd]){1,5}$") || 24 * duration(self.min.replace('d', 'h')).getSeconds() - 23 * duration(self.min.replace('d', 'ns')).getSeconds() <= 24 * duration(self.max.replace('d', 'h')).getSeconds() - 23 * duration(self.max.replace('d', 'ns')).getSeconds())
                          message: min must not be longer than max
                          optionalOldSelf: true
                tags:
                  description: Up to 16 tags for every database of this class, for aws-rds only. They override a resource's tags with the same key.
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
                recovery:
                  description: Lets a re-created namespace, or a cluster that replaces a lost one, get the earlier databases back.
                  type: object
                  properties:
                    namespaceMatch:
                      description: "Whether a namespace that is deleted and created again gets its databases back. UID: no, it counts as another tenant. Name: yes, it gets the locked and retained databases and the snapshots. Do not use Name if another team could reuse a namespace's name, or if re-created namespaces should start empty, as in CI. Default: UID."
                      type: string
                      enum:
                        - UID
                        - Name
                    previousClusters:
                      description: IDs of lost clusters that this one replaces. Add an ID only if that cluster no longer exists. Otherwise, this cluster takes databases that are still in use. List a lost cluster even if this one has the same ID. The lost clusters' databases and snapshots return to the namespaces of the same name, and their locked databases are purged. Remove an entry once its databases are back or, if that cluster took backups, when you remove its folder from the bucket.
                      maxItems: 64
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 256
                      x-kubernetes-list-type: set
                adoption:
                  description: Each entry grants one namespace permission to adopt, observe or restore databases that it did not create. A namespace can have one entry. A database that another resource in this cluster still owns cannot be adopted or observed.
                  maxItems: 256
                  type: array
                  items:
                    type: object
                    properties:
                      namespace:
                        type: string
                        maxLength: 63
                        x-kubernetes-validations:
                          - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))
                            message: must have only lowercase letters, digits and hyphens, and start and end with a letter or digit, such as team-a
                            optionalOldSelf: true
                        description: Namespace whose resources may adopt or observe the databases, and restore the snapshots, that this entry selects.
                      providerIds:
                        maxItems: 256
                        type: array
                        items:
                          type: string
                          minLength: 1
                          maxLength: 253
                        x-kubernetes-list-type: set
                        description: IDs of the databases that the namespace may adopt or observe, and names of the snapshots that it may restore. To import a database on a PostgreSQL or MySQL server, you can give its name, such as legacy. A database that the operator created needs its full ID.
                    required:
                      - namespace
                      - providerIds
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - namespace
                  default: []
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
                        x-kubernetes-list-type: atomic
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
                                  x-kubernetes-list-type: atomic
                              required:
                                - key
                                - operator
                            x-kubernetes-list-type: atomic
                        description: Selects the namespaces that may receive a copy, and so read all of its data. It must not be empty.
                    required:
                      - namespace
                      - targetNamespaceSelector
                  x-kubernetes-validations:
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, item.__namespace__.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$")))
                      message: each namespace must have only lowercase letters, digits and hyphens, and start and end with a letter or digit, such as team-a
                      optionalOldSelf: true
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, has(item.targetNamespaceSelector.matchLabels) && size(item.targetNamespaceSelector.matchLabels) > 0 || has(item.targetNamespaceSelector.matchExpressions) && size(item.targetNamespaceSelector.matchExpressions) > 0))
                      message: 'each targetNamespaceSelector must not be empty, because every namespace could then read the data. Select a label, such as matchLabels: {preview: "true"}'
                      optionalOldSelf: true
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !has(item.targetNamespaceSelector.matchLabels) || item.targetNamespaceSelector.matchLabels.all(key, key.matches("^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\\/)?[A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?$") && item.targetNamespaceSelector.matchLabels[key].matches("^([A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?)?$"))))
                      message: "each targetNamespaceSelector must have valid label keys and values in matchLabels, such as example.com/team: team-a"
                      optionalOldSelf: true
                    - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.all(item, !has(item.targetNamespaceSelector.matchExpressions) || item.targetNamespaceSelector.matchExpressions.all(e, (e.operator in ['In', 'NotIn']) == (has(e.values) && size(e.values) > 0))))
                      message: each targetNamespaceSelector must have values for the operators In and NotIn, and none for Exists and DoesNotExist
                      optionalOldSelf: true
                  default: []
                  x-kubernetes-list-type: atomic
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
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$"))
                          message: must be a duration in whole days, hours, minutes and seconds, such as 30d, 12h or 1h30m
                          optionalOldSelf: true
                    pollInterval:
                      description: "How often to poll the databases of this class, from 10s to 24h. Default: the operator's --poll-interval flag."
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.matches("^([0-9]{1,5}[smhd]){1,5}$") && 24 * duration(self.replace('d', 'h')).getSeconds() - 23 * duration(self.replace('d', 'ns')).getSeconds() >= 10 && 24 * duration(self.replace('d', 'h')).getSeconds() - 23 * duration(self.replace('d', 'ns')).getSeconds() <= 86400)
                          message: must be a duration from 10s to 24h, such as 30s, 5m or 1h30m
                          optionalOldSelf: true
                rateLimit:
                  description: Limits on calls to this class's provider.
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
              x-kubernetes-validations:
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'simulated' || !has(self.allowed) || !has(self.allowed.parameters) || self.allowed.parameters.all(p, p.name in []))
                  message: with provider simulated, allowed.parameters must be empty
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'simulated' || !has(self.tags))
                  message: provider simulated does not support tags; remove spec.tags
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'simulated' || !has(self.backups))
                  message: provider simulated does not support backups; remove spec.backups
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'http' || !has(self.allowed) || !has(self.allowed.parameters) || self.allowed.parameters.all(p, p.name in []))
                  message: with provider http, allowed.parameters must be empty
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'http' || !has(self.tags))
                  message: provider http does not support tags; remove spec.tags
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'http' || !has(self.backups))
                  message: provider http does not support backups; remove spec.backups
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'postgres' || !has(self.allowed) || !has(self.allowed.parameters) || self.allowed.parameters.all(p, p.name in ["encoding","locale","collation","connectionLimit"]))
                  message: with provider postgres, allowed.parameters can list only encoding, locale, collation, connectionLimit
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'postgres' || !has(self.tags))
                  message: provider postgres does not support tags; remove spec.tags
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'mysql' || !has(self.allowed) || !has(self.allowed.parameters) || self.allowed.parameters.all(p, p.name in ["encoding","collation","connectionLimit"]))
                  message: with provider mysql, allowed.parameters can list only encoding, collation, connectionLimit
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'mysql' || !has(self.tags))
                  message: provider mysql does not support tags; remove spec.tags
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'mysql' || !has(self.backups))
                  message: provider mysql does not support backups; remove spec.backups
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'aws-rds' || !has(self.allowed) || !has(self.allowed.parameters) || self.allowed.parameters.all(p, p.name in ["instanceClass","multiAz","backupRetentionDays","storageType","maxAllocatedStorage","parameterGroup"]))
                  message: with provider aws-rds, allowed.parameters can list only instanceClass, multiAz, backupRetentionDays, storageType, maxAllocatedStorage, parameterGroup
                  optionalOldSelf: true
                - rule: oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()]) || (self.provider != 'aws-rds' || !has(self.backups))
                  message: provider aws-rds does not support backups; remove spec.backups
                  optionalOldSelf: true
              description: Provider, credentials, limits and defaults of the class.
            status:
              type: object
              properties:
                account:
                  description: ID of the cloud account that the class's credentials belong to. On PostgreSQL and MySQL servers, the provider's name.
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
                      cordoned:
                        description: True if the server's URL has cordoned=true, so that it gets no new databases, except for copies that fit nowhere else.
                        type: boolean
                      databases:
                        description: Number of managed databases on the server at the last poll or created since, including retained and locked ones.
                        type: integer
                        minimum: 0
                        format: int32
                      held:
                        description: For a cordoned server, those databases. A drain uses this list to name what remains.
                        maxItems: 500
                        type: array
                        items:
                          type: object
                          properties:
                            id:
                              type: string
                              maxLength: 253
                              description: ID of the database.
                            state:
                              type: string
                              enum:
                                - Live
                                - Retained
                                - Deleted
                                - Moved
                                - Returned
                                - Unreadable
                              description: Live if a resource has it, in any cluster. Deleted if it can still be undeleted. Moved if a move left it behind. Returned if it was recovered while its server was lost. Unreadable if its record is invalid.
                            resource:
                              description: Its last resource, as namespace/name.
                              type: string
                              maxLength: 320
                            purgeAt:
                              description: When its recovery window ends.
                              type: string
                              format: date-time
                              maxLength: 64
                          required:
                            - id
                            - state
                        x-kubernetes-list-type: atomic
                      message:
                        description: Why the server is not used or takes no new databases.
                        type: string
                        maxLength: 1024
                    required:
                      - address
                      - reachable
                  x-kubernetes-list-type: atomic
                backups:
                  description: What the bucket has beyond the backups of existing databases. kubectl edb recover reports it.
                  type: object
                  properties:
                    complete:
                      type: boolean
                      description: False while a server or a part of the bucket has not been read, so that there may be more unrecovered databases.
                    unrecoveredCount:
                      type: integer
                      minimum: 0
                      format: int32
                      description: Number of unrecovered databases, including those that are not listed.
                    unrecovered:
                      maxItems: 50
                      type: array
                      items:
                        type: object
                        properties:
                          namespace:
                            type: string
                            maxLength: 63
                            description: Namespace of its last resource.
                          name:
                            type: string
                            maxLength: 253
                            description: Name of its last resource.
                          id:
                            type: string
                            maxLength: 253
                            description: ID of the database, or its key in the bucket if its last backup cannot be read.
                          paths:
                            maxItems: 16
                            type: array
                            items:
                              type: string
                              maxLength: 1024
                            description: URLs of the folders with its backups.
                            x-kubernetes-list-type: atomic
                          lastBackupAt:
                            type: string
                            format: date-time
                            description: When its last backup began.
                            maxLength: 64
                          problem:
                            description: Set if the operator does not watch the namespace, or cannot read a server's record of the database, which may then not be lost.
                            type: string
                            maxLength: 1024
                        required:
                          - namespace
                          - name
                          - id
                          - paths
                          - lastBackupAt
                      description: The databases that no resource has, and that exist only as backups of this cluster or a previous one. It omits those that were purged, skipped, restored into a resource with their name, replaced or taken over.
                      x-kubernetes-list-type: atomic
                    takenOver:
                      description: The clusters outside previousClusters that have the newest data of databases that would otherwise be unrecovered.
                      maxItems: 20
                      type: array
                      items:
                        type: object
                        properties:
                          cluster:
                            type: string
                            maxLength: 63
                            description: ID of the cluster.
                          count:
                            type: integer
                            minimum: 1
                            format: int32
                            description: Number of databases.
                          names:
                            maxItems: 50
                            type: array
                            items:
                              type: string
                              maxLength: 317
                            description: The first of them, as namespace/name.
                            x-kubernetes-list-type: atomic
                        required:
                          - cluster
                          - count
                          - names
                      x-kubernetes-list-type: atomic
                    folders:
                      description: The folders below the URL that may be a cluster's, except for those in previousClusters. Unset if they are unknown or too many.
                      maxItems: 200
                      type: array
                      items:
                        type: string
                        maxLength: 63
                      x-kubernetes-list-type: atomic
                    otherClusters:
                      maxItems: 20
                      type: array
                      items:
                        type: object
                        properties:
                          id:
                            type: string
                            maxLength: 63
                            description: ID of the cluster.
                          lastBackupAt:
                            type: string
                            format: date-time
                            description: When its last backup began.
                            maxLength: 64
                          databases:
                            type: integer
                            minimum: 0
                            format: int32
                            description: Number of databases that have backups there.
                          bytes:
                            type: integer
                            minimum: 0
                            description: Total size of their newest dumps.
                          server:
                            description: The server that its last backup is from, if that can be read.
                            type: string
                            maxLength: 300
                        required:
                          - id
                          - lastBackupAt
                          - databases
                          - bytes
                      description: The other clusters that have backups in the bucket, except for those in previousClusters.
                      x-kubernetes-list-type: atomic
                    missingClusters:
                      description: The entries of previousClusters that have no backups below the URL. Either the URL is wrong, or they took none.
                      maxItems: 64
                      type: array
                      items:
                        type: string
                        maxLength: 256
                      x-kubernetes-list-type: atomic
                  required:
                    - complete
                    - unrecoveredCount
                    - unrecovered
                    - otherClusters
                observedSecret:
                  description: The Secret of a postgres or mysql class. kubectl edb server uses this to find it, and to wait.
                  type: object
                  properties:
                    namespace:
                      type: string
                      maxLength: 63
                      description: Namespace in which the operator looks for it.
                    resourceVersion:
                      description: The version whose servers the operator last checked.
                      type: string
                      maxLength: 128
                  required:
                    - namespace
                observedGeneration:
                  description: The metadata.generation that the operator last reconciled.
                  type: integer
                  minimum: 0
                  format: int32
                lastHandledReconcile:
                  description: The last value of the class's reconcile annotation after which the operator has read the servers and the bucket, or failed to.
                  type: string
                  maxLength: 262144
                conditions:
                  description: Current conditions. Accepted means that the spec and its parameters are valid. Ready means that the operator can use the provider and all of its servers, and that the bucket does not block new databases.
                  maxItems: 16
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        minLength: 1
                        maxLength: 316
                        description: "Type of the condition: Accepted, Ready, Configured, ConnectionVerified, BackupsReady, Reconciling or Stalled."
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
              description: Observed state of the class. Set by the operator.
              default:
                observedGeneration: 0
          x-kubernetes-validations:
            - rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
              message: spec is required; set at least provider
              fieldPath: .spec
              reason: FieldValueRequired
              optionalOldSelf: true
