# The platform's image: scheduler, controller, webhook, and the agent and the injector in every Runtime Pod.
image:
  repository: kruntimes/kruntimes
  # Default: the appVersion of the chart.
  tag: ""
  # sha256:...; wins over the tag.
  digest: ""
  # Default: as Kubernetes chooses by the tag.
  pullPolicy: ""

# Names of Secrets of the release's namespace for that image.
imagePullSecrets: []

# Default: kruntimes, or RELEASE-kruntimes when the release has another name.
fullnameOverride: ""

controlPlane:
  # Kinds, admission, scheduler and controller, which a cluster has once. Helm leaves them out of a second release by itself; tools
  # that only render templates need false for that.
  enabled: true

tracing:
  # Where the controller sends a trace of each WorkflowRun (OTLP over HTTP), e.g. http://collector.monitoring:4318/v1/traces.
  endpoint: ""

crds:
  # The kinds, kept when the release is uninstalled. False when something else installs them.
  install: true

# Places Runs on Pods. One replica works, the others stand by.
scheduler: &component
  replicas: 2
  logLevel: info # debug, info, warn, error
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 1Gi }
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # Default: spread over nodes and zones where possible.
  topologySpreadConstraints: []
  priorityClassName: ""

# Keeps pools, workspaces and workflows as their objects say. One replica works, the others stand by.
controller:
  <<: *component
  # TTL that the workspace of a job gets when the job is over: time to look at its files.
  jobWorkspaceTTL: 1h
  # How often the artifacts of each Runtime are swept: those of Runs that are gone go, unless somebody still refers to
  # them. What is younger than this is left alone. A change replaces all Pods of Runtimes with an artifact store.
  artifactSweepInterval: 1h
  # How long a WorkflowAction is kept after it was answered.
  actionTTL: 24h
  # spec.shutdown of WorkflowRuns, and changes of spec.suspend after their start: honour, or ignore as the next release does.
  deprecatedSpecFields: honour

# Says no to objects before they are stored. All replicas work.
webhook:
  <<: *component
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  # What happens to Runs, Runtimes and workspaces while no replica answers: Fail or Ignore. Runs that use a workspace are
  # always refused then, workflows never: the controller checks them again.
  failurePolicy: Fail
  # Takes metadata.managedFields from new Runs, but for those of a server-side apply: their writes then cost the API server a quarter
  # less. false keeps the record of who wrote which field. Default: true, but false with clientCAConfigMap.
  trimRuns: null
  # A ConfigMap with ca.crt, the authority of the certificate by which the API server is to prove itself; nobody else is answered
  # then. The API server has to be told first: docs/install.md. Empty: whoever reaches the webhook is answered.
  clientCAConfigMap: ""
  # Of this one and of the runExtensionAPI: their certificates are of the same authority.
  tls:
    # One of: chart (made here, kept across upgrades; not for GitOps, where each rendering would make a new one),
    # secret (existingSecret), cert-manager.
    source: chart
    # secret: a kubernetes.io/tls Secret for SERVICE.NAMESPACE.svc, and the PEM of the authority that signed it.
    existingSecret: ""
    caBundle: ""
    # cert-manager: the issuer; default one of the chart's own that signs itself.
    issuerRef: {} # { name, kind, group }
    # chart: how long the certificate is good for, in days. Delete its Secret and upgrade to get a new one.
    validDays: 3650

# Serves the logs of Runs behind the API server (logs.kruntimes.io). All replicas work. While none of them answers, no namespace
# of the cluster can be deleted: that is how aggregated APIs are.
runExtensionAPI:
  # Exactly one release of a cluster may own the API: false for the others.
  enabled: true
  <<: *component
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 1Gi }
  priorityClassName: system-cluster-critical
  tls:
    # With webhook.tls.source=secret: a kubernetes.io/tls Secret for SERVICE.NAMESPACE.svc, and the PEM of the authority that
    # signed it (default: webhook.tls.caBundle).
    existingSecret: ""
    caBundle: ""

# The console in browsers, for everybody who has a token of the cluster (docs/console.md). It has no rights of its own. All replicas
# work.
console:
  enabled: false
  <<: *component
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  tls:
    # A kubernetes.io/tls Secret for the name by which people open it. Default: a certificate for SERVICE.NAMESPACE.svc from
    # webhook.tls.source; what is in front of the console has to trust its authority then.
    existingSecret: ""
  # Single sign-on, beside tokens: the issuer that the API server trusts, and a client with the redirect URI
  # https://HOST/login/callback.
  oidc:
    issuerURL: ""
    clientID: ""
    # A Secret whose `client-secret` is that of the client; empty for a public one.
    existingSecret: ""
    # Some issuers need `groups` to include groups, and most need `offline_access` to issue a refresh token (docs/console.md).
    scopes: [openid, profile, email]
    # Additional parameters of the authorization request, for example { prompt: consent }.
    authParams: {}
    # A ConfigMap with ca.crt, the authority of the issuer; empty when everybody trusts it.
    caConfigMap: ""
  session:
    # A Secret whose `key` has 32 random bytes: they encrypt the cookies of logins. Default: one of the chart's own, kept across
    # upgrades; not for GitOps, where each rendering would make a new one and log everybody out.
    existingSecret: ""

# The Runtime Gateway: functions and tasks for programs outside the cluster (docs/gateway.md). All replicas work.
gateway:
  enabled: false
  <<: *component
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 512Mi }
  # By which clients reach it, for example https://runtimes.example.com. Default: its Service, for programs in the cluster.
  url: ""
  # Writes that address into the ConfigMap kruntimes-gateway of namespace kube-public, where krt and the SDKs look for it. One
  # release of a cluster can.
  advertise: true
  # Origins of web pages that may call the gateway from a browser (CORS), for example [https://app.example.com].
  allowedOrigins: []
  # A ConfigMap whose ca.crt has signed certificates of users, who may then call functions and connect to sessions without a token.
  # Whoever has its key can be every user here. Where the cluster's own authority signs them: kube-root-ca.crt.
  clientCAConfigMap: ""
  tls:
    # A kubernetes.io/tls Secret for the name in the url, and the PEM of the authority that signed it if clients do not know that.
    # Default: a certificate for that name and SERVICE.NAMESPACE.svc from webhook.tls.source.
    existingSecret: ""
    caBundle: ""

# The agent in every Runtime Pod. A change replaces all Pods of all Runtimes, one pool at a time as each drains.
agent:
  # Secrets for the platform's image; they have to exist in every namespace that has Runtimes.
  imagePullSecrets: []
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }

# Admission policies of the API server itself: who may make which change of status, agents only that of their own Pod.
policies:
  enabled: true
  # Whoever creates a WorkflowAction needs its verb (suspend, resume, stop, terminate, retry) on that WorkflowRun.
  workflowActionVerbs: false

sessions:
  # Requires the verb create on runs/session, in addition to get, to connect to a session. Recommended: without it, a read-only role
  # with get on every resource can run commands in sessions (docs/security.md).
  requireCreate: false

rbac:
  # Adds rights on our kinds to the ClusterRoles view, edit and admin of the cluster.
  aggregateToDefaultRoles: true

podDisruptionBudgets:
  enabled: true

networkPolicies:
  enabled: true
  # From where the API server calls webhook and run-extension-api: NetworkPolicyPeers, as [{ ipBlock: { cidr: 10.0.0.10/32 } }].
  # Default: from everywhere, because it has no Pod that could be selected.
  apiServerFrom: []
  # Who may scrape metrics: NetworkPolicyPeers. Default: every Pod of the cluster.
  metricsFrom:
    - namespaceSelector: {}

flowSchemas:
  # API priority and fairness: open sessions hold no seats, and scheduler and controller rank with those of Kubernetes.
  enabled: true

metrics:
  # The alerts of monitoring/alerts.yaml, for the Prometheus operator.
  prometheusRule:
    enabled: false
    labels: {}
  # monitoring/dashboard.json as a ConfigMap, with the label that Grafana's sidecar looks for.
  dashboard:
    enabled: false
    labels: { grafana_dashboard: "1" }
  serviceMonitor:
    # Needs the CustomResourceDefinitions of the Prometheus operator.
    enabled: false
    interval: 30s
    scrapeTimeout: 10s
    labels: {}
