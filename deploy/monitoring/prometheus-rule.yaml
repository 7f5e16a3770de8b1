# The rules of alerts.yaml for the Prometheus operator. Made by deno task docs:write.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: externaldatabase-operator
  labels:
    app.kubernetes.io/name: externaldatabase-operator
spec:
  groups:
    - name: externaldatabase
      rules:
        - alert: ExternalDatabaseOperatorDown
          expr: absent(leader_election_master_status{name="externaldatabase"})
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: No operator is scraped
            description: No process of the operator gives metrics. Databases go on serving, but nothing is created, repaired or deleted. Look
              at the pods of the Deployment and at the scrape's own errors.
        - alert: ExternalDatabaseNotLeading
          expr: max without (instance, pod) (leader_election_master_status{name="externaldatabase"}) == 0
          for: 3m
          labels:
            severity: critical
          annotations:
            summary: No process of the operator works
            description: "All that run stand by: nobody holds the Lease, or somebody who is not scraped. The readiness page of a pod (/readyz)
              says who holds it or why it cannot be had; look also at the rights on leases."
        - alert: ExternalDatabaseKubernetesUnreachable
          expr: time() - externaldatabase_kubernetes_contact_timestamp_seconds > 300 or (externaldatabase_resources_synced == 0 and ignoring
            (name) leader_election_master_status == 1)
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: The operator does not see its resources
            description: "The Kubernetes API gives no sign of life, or the resources cannot be listed: the CustomResourceDefinition is
              missing, or the rights are. Edits of resources are not seen meanwhile. /readyz says why."
        - alert: ExternalDatabaseNoList
          expr: time() - externaldatabase_last_list_timestamp_seconds > 3 * externaldatabase_list_period_seconds + 60
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: The databases of {{ $labels.database_class }} were not listed for {{ $value | humanizeDuration }}
            description: "No complete list of the account for three periods: drift and lost databases are not noticed, and the conditions
              become Unknown. Look at the provider, its credentials, and the operator's log (\"Failed to list the databases\")."
        - alert: ExternalDatabaseThrottled
          expr: rate(externaldatabase_cloud_throttled_seconds_total[10m]) > 0.5
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The cloud throttles {{ $labels.database_class }} {{ $value | humanizePercentage }} of the time
            description: The account's limit of calls is used up, by this operator or by others. Ask for a higher limit, lower --rate or
              --concurrency so that others get their share, or lengthen --poll-interval.
        - alert: ExternalDatabaseQueueSlow
          expr: histogram_quantile(0.9, sum without (instance, pod)
            (rate(externaldatabase_cloud_queue_duration_seconds_bucket{lane="urgent"}[15m]))) > 30 unless ignoring (lane) sum
            without (instance, pod) (rate(externaldatabase_cloud_throttled_seconds_total[15m])) > 0.2
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: Urgent calls of {{ $labels.database_class }} wait {{ $value | humanizeDuration }} for their turn
            description: Edits and deletions wait for their call to the cloud. Raise --rate or --concurrency (or the class's own limits) as
              far as the account's limit allows.
        - alert: ExternalDatabaseCreatesFailing
          expr: sum without (instance, pod, reason) (externaldatabase_attention{reason=~"CreateFailed|ProvisioningFailed"}) > 0
          for: 15m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} databases cannot be created"
            description: "The provider refuses the create or fails while it makes the database. `kubectl get edb -A` shows which; the
              condition says what the provider answered: often a spec that it does not take, or a quota."
        - alert: ExternalDatabaseWaitsForPerson
          expr: sum without (instance, pod) (externaldatabase_attention{reason!~"CreateFailed|ProvisioningFailed|MassAbsence"}) > 0
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} resources wait for a person: {{ $labels.reason }}"
            description: They will hardly go on by themselves. docs/reasons.md says for each reason what it means and what to do; the page and
              `kubectl describe edb` say it for each resource.
        - alert: ExternalDatabaseMassAbsence
          expr: externaldatabase_mass_absence > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: Databases of {{ $labels.database_class }} turned absent together; {{ $value }} are held back
            description: Far more often a wrong account, region or credential than a loss. Nothing is created anew meanwhile. Check these; if
              the databases are truly gone, annotate their resources with db.my.domain/confirm-absence.
        - alert: ExternalDatabaseReplaced
          expr: externaldatabase_replaced > 0 and time() - externaldatabase_last_replacement_timestamp_seconds < 86400
          labels:
            severity: critical
          annotations:
            summary: A missing database was replaced by an empty one in the last 24 hours
            description: The data is gone. The dashboard lists the affected resources, and status.lostProviderId names the lost database.
              Restore a backup, grant the namespace access to it, and set spec.providerId to the restored database.
        - alert: ExternalDatabaseOrphans
          expr: externaldatabase_orphans > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} databases of {{ $labels.database_class }} have no resource any more"
            description: "A finalizer was removed by force, or a namespace's backup was not restored. They cost money and hold data. The log
              and /api/orphans name them: adopt each by spec.providerId, or delete it at the provider."
        - alert: ExternalDatabaseTimeToReadyBurn
          expr: 1 - sum without (instance, pod, le) (increase(externaldatabase_time_to_ready_seconds_bucket{le=~"900([.]0)?"}[1h])) / sum
            without (instance, pod) (increase(externaldatabase_time_to_ready_seconds_count[1h])) > 0.3
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanizePercentage }} of the new databases of {{ $labels.database_class }} took longer than 15 minutes"
            description: The goal is that 95 % are Ready within 15 minutes of their resource; at this rate a month's allowance is gone in five
              days. Look at the provider's own times, at throttling and at the queue.
        - alert: ExternalDatabaseCreatingLong
          expr: externaldatabase_oldest_unready_seconds > 2700
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: A new resource has been waiting for its database for {{ $value | humanizeDuration }}
            description: It is neither refused nor paused, and still not Ready. `kubectl get edb -A` sorted by age shows it; its message says
              what is waited for.
        - alert: ExternalDatabaseReconcileErrors
          expr: sum without (instance, pod) (rate(controller_runtime_reconcile_errors_total{controller="externaldatabase"}[10m])) / sum
            without (instance, pod, result) (rate(controller_runtime_reconcile_total{controller="externaldatabase"}[10m])) > 0.5
            and sum without (instance, pod)
            (increase(controller_runtime_reconcile_errors_total{controller="externaldatabase"}[10m])) > 30
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanizePercentage }} of the operator's work fails"
            description: More than half of the effects end in an error and are tried again. externaldatabase_retries_total says which effects
              and which class of error; the log has the messages.
        - alert: ExternalDatabaseActorCrashes
          expr: increase(controller_runtime_reconcile_panics_total{controller="externaldatabase"}[15m]) > 0
          labels:
            severity: warning
          annotations:
            summary: The operator fails on a resource
            description: A defect of the operator, contained to that resource (condition ActorFailed), which is tried again from the cluster's
              state. Please report the log line "An actor crashed".
        - alert: ExternalDatabaseEventLoopLag
          expr: histogram_quantile(0.9, rate(deno_event_loop_delay_seconds_bucket[5m])) > 0.5
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The operator's event loop is {{ $value | humanizeDuration }} late
            description: The process has too little processor time, or too much to do. Past 10 seconds it may lose its Lease. Raise the
              container's CPU request or limit.
        - alert: ExternalDatabaseMemory
          expr: deno_heap_used_bytes / deno_heap_limit_bytes > 0.85 or process_resident_memory_bytes / (1024 * 1024 * 1024) > 0.9
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The operator uses {{ $value | humanizePercentage }} of its memory
            description: At the limit the process is ended and another one begins anew. Raise the container's limit.
        - alert: ExternalDatabaseCertificate
          expr: externaldatabase_tls_certificate_expiry_timestamp_seconds - time() < 7 * 86400 or
            increase(externaldatabase_tls_reload_failures_total[1h]) > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The certificate of the operator's HTTP server expires within a week, or its successor cannot be used
            description: Metrics and page will not be reachable. The log says why a new pair cannot be used; look at the issuer, at the
              Secret, and at what is mounted.
        - alert: ExternalDatabaseAccessReviewsFail
          expr: rate(externaldatabase_http_access_total{outcome="failed"}[10m]) > 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The API server does not answer who may see metrics and the page
            description: Requests are refused with 503 meanwhile. The operator needs to create tokenreviews and subjectaccessreviews
              (deploy/components/http-access).
