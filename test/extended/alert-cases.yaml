rule_files: [../../charts/kruntimes/monitoring/alerts.yaml]
tests:
  - name: a failure alerts across a change of leader, until a run succeeds
    interval: 1m
    input_series:
      - series: 'kruntimes_workflow_failing{workflow_namespace="team", workflow="nightly", pod="a"}'
        values: 1 1 1 stale
      - series: 'kruntimes_workflow_failing{workflow_namespace="team", workflow="nightly", pod="b"}'
        values: _ _ _ 1 1 1 1 0
    alert_rule_test:
      - alertname: KruntimesWorkflowFailing
        eval_time: 4m
        exp_alerts: []
      - alertname: KruntimesWorkflowFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, workflow_namespace: team, workflow: nightly }
            exp_annotations: { summary: "Workflow team/nightly is failing." }
      - alertname: KruntimesWorkflowFailing
        eval_time: 7m
        exp_alerts: []
  - name: a schedule alerts when it is 10 minutes late
    interval: 1m
    input_series:
      - series: 'kruntimes_workflow_schedule_delay_seconds{workflow_namespace="team", workflow="nightly"}'
        values: 0+60x12 0
    alert_rule_test:
      - alertname: KruntimesScheduleMissed
        eval_time: 9m
        exp_alerts: []
      - alertname: KruntimesScheduleMissed
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, workflow_namespace: team, workflow: nightly }
            exp_annotations: { summary: "Workflow team/nightly missed a scheduled time." }
      - alertname: KruntimesScheduleMissed
        eval_time: 13m
        exp_alerts: []
  - name: a stalled schedule alerts after 10 minutes, unless it is reported as missed
    interval: 1m
    input_series:
      - series: 'kruntimes_workflow_schedule_stall_seconds{workflow_namespace="team", workflow="allow"}'
        values: 0+60x12 0
      - series: 'kruntimes_workflow_schedule_delay_seconds{workflow_namespace="team", workflow="allow"}'
        values: 0+0x13
      - series: 'kruntimes_workflow_schedule_stall_seconds{workflow_namespace="team", workflow="forbid"}'
        values: 0+60x12 0
      - series: 'kruntimes_workflow_schedule_delay_seconds{workflow_namespace="team", workflow="forbid"}'
        values: 0+60x12 0
    alert_rule_test:
      - alertname: KruntimesScheduleStalled
        eval_time: 9m
        exp_alerts: []
      - alertname: KruntimesScheduleStalled
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, workflow_namespace: team, workflow: allow }
            exp_annotations: { summary: "The scheduled runs of Workflow team/allow are not finishing." }
      - alertname: KruntimesScheduleStalled
        eval_time: 13m
        exp_alerts: []
  - name: one rejected delivery alerts for 15 minutes, and skipped deliveries do not
    interval: 1m
    input_series:
      - series: 'kruntimes_receiver_deliveries_total{namespace="team", pod="a", result="Skipped"}'
        values: 0+300x20
      - series: 'kruntimes_receiver_deliveries_total{namespace="team", pod="a", result="TooManyRequests"}'
        values: 0 0 1x18
      - series: 'kruntimes_gateway_deliveries_total{namespace="kruntimes", pod="b", result="Invalid"}'
        values: 0 0 1x18
    alert_rule_test:
      - alertname: KruntimesDeliveriesRejected
        eval_time: 1m
        exp_alerts: []
      - alertname: KruntimesDeliveriesRejected
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: team, result: TooManyRequests }
            exp_annotations:
              summary: "A receiver or the gateway in team rejected webhook deliveries: TooManyRequests."
          - exp_labels: { severity: warning, namespace: kruntimes, result: Invalid }
            exp_annotations:
              summary: "A receiver or the gateway in kruntimes rejected webhook deliveries: Invalid."
      - alertname: KruntimesDeliveriesRejected
        eval_time: 18m
        exp_alerts: []
  - name: objects of all kinds count together
    interval: 1m
    input_series:
      - series: 'kruntimes_stored_objects{kind="Run"}'
        values: 45000+0x40
      - series: 'kruntimes_stored_objects{kind="WorkflowRun"}'
        values: 0+0x20 6000+0x20
    alert_rule_test:
      - alertname: KruntimesTooManyObjects
        eval_time: 20m
        exp_alerts: []
      - alertname: KruntimesTooManyObjects
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "The cluster has more than 50,000 Runs, WorkflowRuns and Batches." }
  - name: a store alerts for bytes and for inodes
    interval: 1m
    input_series:
      - series: 'kubelet_volume_stats_available_bytes{namespace="bytes", persistentvolumeclaim="store-runtimes"}'
        values: 10+0x10
      - series: 'kubelet_volume_stats_capacity_bytes{namespace="bytes", persistentvolumeclaim="store-runtimes"}'
        values: 100+0x10
      - series: 'kubelet_volume_stats_inodes_free{namespace="bytes", persistentvolumeclaim="store-runtimes"}'
        values: 90+0x10
      - series: 'kubelet_volume_stats_inodes{namespace="bytes", persistentvolumeclaim="store-runtimes"}'
        values: 100+0x10
      - series: 'kruntimes_runtime_desired_replicas{namespace="kruntimes", runtime_namespace="bytes"}'
        values: 1+0x10
      - series: 'kubelet_volume_stats_available_bytes{namespace="inodes", persistentvolumeclaim="store-runtimes"}'
        values: 90+0x10
      - series: 'kubelet_volume_stats_capacity_bytes{namespace="inodes", persistentvolumeclaim="store-runtimes"}'
        values: 100+0x10
      - series: 'kubelet_volume_stats_inodes_free{namespace="inodes", persistentvolumeclaim="store-runtimes"}'
        values: 10+0x10
      - series: 'kubelet_volume_stats_inodes{namespace="inodes", persistentvolumeclaim="store-runtimes"}'
        values: 100+0x10
      - series: 'kruntimes_runtime_desired_replicas{namespace="kruntimes", runtime_namespace="inodes"}'
        values: 1+0x10
      - series: 'kubelet_volume_stats_available_bytes{namespace="healthy", persistentvolumeclaim="store-runtimes"}'
        values: 30+0x10
      - series: 'kubelet_volume_stats_capacity_bytes{namespace="healthy", persistentvolumeclaim="store-runtimes"}'
        values: 100+0x10
      - series: 'kubelet_volume_stats_inodes_free{namespace="healthy", persistentvolumeclaim="store-runtimes"}'
        values: 30+0x10
      - series: 'kubelet_volume_stats_inodes{namespace="healthy", persistentvolumeclaim="store-runtimes"}'
        values: 100+0x10
      - series: 'kruntimes_runtime_desired_replicas{namespace="kruntimes", runtime_namespace="healthy"}'
        values: 1+0x10
      - series: 'kubelet_volume_stats_available_bytes{namespace="unrelated", persistentvolumeclaim="store-runtimes"}'
        values: 10+0x10
      - series: 'kubelet_volume_stats_capacity_bytes{namespace="unrelated", persistentvolumeclaim="store-runtimes"}'
        values: 100+0x10
      - series: 'kubelet_volume_stats_inodes_free{namespace="unrelated", persistentvolumeclaim="store-runtimes"}'
        values: 10+0x10
      - series: 'kubelet_volume_stats_inodes{namespace="unrelated", persistentvolumeclaim="store-runtimes"}'
        values: 100+0x10
    alert_rule_test:
      - alertname: KruntimesStoreFillingUp
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: bytes, persistentvolumeclaim: store-runtimes }
            exp_annotations: { summary: "The artifact store in namespace bytes is more than 80% full." }
          - exp_labels: { severity: warning, namespace: inodes, persistentvolumeclaim: store-runtimes }
            exp_annotations: { summary: "The artifact store in namespace inodes is more than 80% full." }
  - name: an unavailable API of kruntimes alerts after 2 minutes, and other APIs do not
    interval: 1m
    input_series:
      - series: 'aggregator_unavailable_apiservice{name="v1alpha1.logs.kruntimes.io"}'
        values: 0 0 0 0 1 1 1 1
      - series: 'aggregator_unavailable_apiservice{name="v1beta1.metrics.k8s.io"}'
        values: 1+0x7
    alert_rule_test:
      - alertname: KruntimesExtensionAPIUnavailable
        eval_time: 5m
        exp_alerts: []
      - alertname: KruntimesExtensionAPIUnavailable
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "The run-extension-api is unavailable, so logs cannot be read and no namespace can be deleted."
