# Prometheus alerting rules. docs/operations/monitoring.md explains how to respond to each alert.
groups:
  - name: kruntimes
    rules:
      - alert: KruntimesNoScheduler
        expr: >-
          absent(kruntimes_scheduler_runs)
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "No scheduler is active, so Runs stay Pending." }
      - alert: KruntimesNoController
        expr: >-
          absent(kruntimes_controller_queue_depth)
        for: 2m
        labels: { severity: critical }
        annotations:
          { summary: "No controller is active, so workflows do not progress and Runtimes are not reconciled." }
      - alert: KruntimesNoWebhook
        expr: >-
          absent(kruntimes_webhook_certificate_expiry_timestamp_seconds)
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "The admission webhook is unavailable, so Runs cannot be created." }
      # The API server exports this metric. It also covers a network or a certificate that blocks healthy Pods.
      - alert: KruntimesExtensionAPIUnavailable
        expr: >-
          max(aggregator_unavailable_apiservice{name=~".+[.]kruntimes[.]io"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          { summary: "The run-extension-api is unavailable, so logs cannot be read and no namespace can be deleted." }
      - alert: KruntimesRunsWait
        expr: >-
          histogram_quantile(0.9, sum by (le) (rate(kruntimes_run_queue_seconds_bucket[10m]))) > 30
          or (sum(kruntimes_scheduler_runs{state="pending"}) > 0 and sum(rate(kruntimes_run_queue_seconds_count[10m])) == 0)
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "Runs are waiting a long time to be scheduled." }
      - alert: KruntimesRunsLost
        expr: >-
          sum(increase(kruntimes_run_failures_total{reason=~"NodeLost|AttemptLost|Pod.+|WorkspaceLost"}[15m])) > 3
        for: 0m
        labels: { severity: warning }
        annotations: { summary: "Runs are failing because of Pod or node failures." }
      - alert: KruntimesStoreFailing
        expr: >-
          sum(increase(kruntimes_run_failures_total{reason="ArtifactStoreUnavailable"}[15m])) > 0
          or sum(increase(kruntimes_agent_store_errors_total[15m])) > 10
        for: 0m
        labels: { severity: warning }
        annotations: { summary: "An artifact store is unavailable or is rejecting requests." }
      # The kubelet exports the usage of volumes. The last clause selects the namespaces that have Runtimes.
      - alert: KruntimesStoreFillingUp
        expr: >-
          min by (namespace, persistentvolumeclaim) (
          kubelet_volume_stats_available_bytes{persistentvolumeclaim=~"store-.+"} / kubelet_volume_stats_capacity_bytes < 0.2
          or kubelet_volume_stats_inodes_free{persistentvolumeclaim=~"store-.+"} / kubelet_volume_stats_inodes < 0.2)
          and on (namespace) label_replace(kruntimes_runtime_desired_replicas, "namespace", "$1", "runtime_namespace", "(.+)")
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The artifact store in namespace {{ $labels.namespace }} is more than 80% full." }
      - alert: KruntimesTooManyObjects
        expr: >-
          sum(max by (kind) (kruntimes_stored_objects)) > 50000
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The cluster has more than 50,000 Runs, WorkflowRuns and Batches." }
      - alert: KruntimesWorkflowFailing
        expr: >-
          max by (workflow_namespace, workflow) (kruntimes_workflow_failing) == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Workflow {{ $labels.workflow_namespace }}/{{ $labels.workflow }} is failing." }
      - alert: KruntimesScheduleMissed
        expr: >-
          max by (workflow_namespace, workflow) (kruntimes_workflow_schedule_delay_seconds) > 600
        for: 0m
        labels: { severity: warning }
        annotations:
          { summary: "Workflow {{ $labels.workflow_namespace }}/{{ $labels.workflow }} missed a scheduled time." }
      # With Forbid, a stalled run also delays the next run, which the previous alert reports.
      - alert: KruntimesScheduleStalled
        expr: >-
          max by (workflow_namespace, workflow) (kruntimes_workflow_schedule_stall_seconds) > 600
          unless max by (workflow_namespace, workflow) (kruntimes_workflow_schedule_delay_seconds) > 600
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "The scheduled runs of Workflow {{ $labels.workflow_namespace }}/{{ $labels.workflow }} are not finishing."
      - alert: KruntimesDeliveriesRejected
        expr: >-
          sum by (namespace, result) (
          increase(kruntimes_receiver_deliveries_total{result!~"Started|Duplicate|Skipped"}[15m])
          or increase(kruntimes_gateway_deliveries_total{result!~"Started|Duplicate|Skipped"}[15m])) > 0
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "A receiver or the gateway in {{ $labels.namespace }} rejected webhook deliveries: {{ $labels.result }}."
      - alert: KruntimesRuntimeDegraded
        expr: >-
          sum(kruntimes_runtimes{state="degraded"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "A Runtime's Pods cannot be created or started." }
      - alert: KruntimesControllerBehind
        expr: >-
          max(kruntimes_controller_queue_depth) > 500
          or histogram_quantile(0.9, sum by (le) (rate(kruntimes_watch_lag_seconds_bucket[10m]))) > 10
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The controller is falling behind." }
      - alert: KruntimesArchiveFailing
        expr: >-
          min(kruntimes_archive_up) == 0 or max(kruntimes_archive_oldest_waiting_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Finished WorkflowRuns are not being archived, so they are not cleaned up." }
      - alert: KruntimesArchiveMismatch
        expr: >-
          max(kruntimes_archive_mismatch) == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "The configured database is not this cluster's archive, so cleanup is paused." }
      - alert: KruntimesRunsNotArchived
        expr: >-
          sum(increase(kruntimes_archive_lost_runs_total[1h])) > 0
        for: 0m
        labels: { severity: warning }
        annotations: { summary: "Finished WorkflowRuns were deleted without being archived." }
      - alert: KruntimesCertificateExpires
        expr: >-
          min({__name__=~"kruntimes_.+_certificate_expiry_timestamp_seconds"}) - time() < 14 * 86400
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "A certificate expires within 14 days." }
