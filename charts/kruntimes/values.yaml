# The kruntimes image. Every component runs from it, including the agent in each Runtime Pod.
image:
  # Image repository.
  repository: kruntimes/kruntimes
  # Image tag. Defaults to the `appVersion` of the chart.
  tag: ""
  # Image digest, in the form `sha256:...`. Takes precedence over the tag.
  digest: ""
  # Image pull policy. If empty, Kubernetes chooses the policy based on the tag.
  pullPolicy: ""

# Names of Secrets in the release namespace that are used to pull the kruntimes image.
imagePullSecrets: []

# Prefix for the names of the objects that the chart creates. Defaults to the release name if it contains `kruntimes`, and to
# `RELEASE-kruntimes` otherwise.
fullnameOverride: ""

# The control plane consists of the CRDs, admission control, the scheduler and the controller. A cluster has one control plane.
controlPlane:
  # Installs the control plane. Helm automatically omits it from a second release in the same cluster. If your tool only renders
  # templates, set this to `false` for the second release. A second release can add a console, but not a gateway, and must set
  # `runExtensionAPI.enabled` to `false`.
  enabled: true

# Deletes finished Runs, WorkflowRuns and Batches that have no TTL. `scripts/install.sh` sets all three values for a first installation.
# See docs/concepts/retention.md.
retention:
  # How long finished work is kept, for example `720h`. If empty, there is no age limit.
  maxAge: ""
  # Number of finished objects that each namespace keeps, including one Run for each workflow step. If 0, there is no limit.
  maxObjects: 0
  # Number of latest successful runs, and of latest failed runs, that each Workflow keeps beyond `maxObjects`. If this is not 0 and
  # you have set a limit, the retention also overrides the default history limits of schedules.
  runsPerWorkflow: 0

# The archive stores finished WorkflowRuns in PostgreSQL.
archive:
  # Name of a Secret in the release's namespace that contains the connection string. The Secret is mounted at `/archive`, so it
  # can also provide certificates. If empty, the archive is disabled. Enabling or disabling it replaces all Runtime Pods.
  secretName: ""
  # Key of the connection string in the Secret. The format is `postgresql://USER:PASSWORD@HOST/DATABASE?sslmode=verify-full`.
  secretKey: uri
  # How long an archived run stays in the cluster after it finishes, for example `24h`. If empty, the run stays as long as it
  # would without the archive.
  clusterRetention: ""
  # How long a run stays in the archive after it finishes, for example `2160h`. If empty, the run is kept forever.
  retention: ""

# OpenTelemetry tracing.
tracing:
  # URL to which the controller sends a trace of each WorkflowRun, using OTLP over HTTP. For example,
  # `http://collector.monitoring:4318/v1/traces`. If empty, no traces are sent.
  endpoint: ""

# The CustomResourceDefinitions (CRDs) of kruntimes.
crds:
  # Installs the CRDs. They are kept when you uninstall the release. Set this to `false` if you install them another way.
  install: true

# The scheduler assigns Runs to Pods. One replica is the leader, and the others are on standby.
scheduler: &component # Number of replicas.
  replicas: 2
  # Log level: `debug`, `info`, `warn` or `error`.
  logLevel: info
  # Resource requests and limits of each replica.
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 1Gi }
  # Additional labels for the Pods.
  podLabels: {}
  # Additional annotations for the Pods.
  podAnnotations: {}
  # Node selector for the Pods.
  nodeSelector: {}
  # Tolerations for the Pods.
  tolerations: []
  # Affinity rules for the Pods.
  affinity: {}
  # Topology spread constraints for the Pods. If empty, the Pods are spread across nodes and zones where possible.
  topologySpreadConstraints: []
  # Name of the PriorityClass for the Pods.
  priorityClassName: ""
  # Additional environment variables, as a list of core/v1 EnvVars. For a proxy or a private certificate authority, see
  # docs/operations/managed-clusters.md#use-an-http-proxy.
  env: []
  # Additional volumes for the Pods.
  volumes: []
  # Additional volume mounts for the container.
  volumeMounts: []
  # Fields that replace the same fields of the Pods' security context. By default, the Pods run as user and group 65532. To remove
  # a default, set the field to `null`.
  podSecurityContext: {}
  # Fields that replace the same fields of the container's security context, which meets the `restricted` Pod Security Standard.
  securityContext: {}

# The controller reconciles Runtimes, workspaces and workflows. One replica is the leader, and the others are on standby.
controller:
  <<: *component
  # How long the workspace of a job is kept after the job finishes, so that you can inspect its files.
  jobWorkspaceTTL: 1h
  # How often the artifacts of each Runtime are garbage collected. The artifacts of a deleted Run are removed unless another
  # object still refers to them or they are newer than this interval. Changing this value replaces all Pods of the Runtimes that
  # have an artifact store.
  artifactSweepInterval: 1h
  # How long a WorkflowAction is kept after it has been processed.
  actionTTL: 24h

# The admission webhook validates objects before they are stored. All replicas serve requests.
webhook:
  <<: *component
  # Resource requests and limits of each replica.
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  # What happens to requests for Runs, Runtimes and workspaces while the webhook is unavailable: `Fail` or `Ignore`. Regardless of
  # this value, requests that need a permission check, such as Runs that use a workspace, are rejected. Other workflow objects are accepted,
  # because the controller validates them again.
  failurePolicy: Fail
  # Removes `metadata.managedFields` from new Runs, except those created by server-side apply. This makes each write of a Run
  # cheaper for the API server. Set this to `false` to keep the record of which client wrote each field. Defaults to
  # `true`, or to `false` if `webhook.clientCAConfigMap` is set. With `webhook.clientCAConfigMap`, fair sharing between submitters
  # requires `true`.
  trimRuns: null
  # Name of a ConfigMap whose `ca.crt` is the certificate authority (CA) that signed the API server's client certificate. If set,
  # the webhook rejects all other clients, so configure the API server first (see docs/operations/security.md). It logs the
  # clients that it rejects, and reloads the CA without a restart. If empty, the webhook accepts requests from any client that can
  # reach it.
  clientCAConfigMap: ""
  # The host network, for clusters whose API server cannot reach Pods, such as EKS with an overlay network.
  hostNetwork:
    # Runs the Pods in the network of their nodes. Each replica needs a separate node. See docs/operations/managed-clusters.md.
    enabled: false
    # Port on the node that the API server calls.
    port: 9443
    # Port on the node for probes and metrics.
    metricsPort: 9480
  # Serving certificates for the webhook and the extension API server. The same CA signs both.
  tls:
    # Where the certificates come from: `chart`, `secret` or `cert-manager`. With `chart`, the chart generates them and keeps them
    # across upgrades. Do not use `chart` with GitOps tools, because each rendering would generate new certificates. With
    # `secret`, you provide them in `existingSecret`.
    source: chart
    # Name of a `kubernetes.io/tls` Secret with a certificate for `SERVICE.NAMESPACE.svc`. Required if `source` is `secret`.
    existingSecret: ""
    # PEM certificate of the CA that signed the certificate in `existingSecret`. Required if `source` is `secret`.
    caBundle: ""
    # The issuer to use if `source` is `cert-manager`, as `{ name, kind, group }`. If empty, the chart creates a self-signed CA
    # and an issuer for it.
    issuerRef: {}
    # Number of days for which a certificate is valid if `source` is `chart`. To renew a certificate, delete its Secret and
    # upgrade the release.
    validDays: 3650

# The extension API server serves the logs of Runs (`logs.kruntimes.io`), sessions (`sessions.kruntimes.io`), function calls
# (`functions.kruntimes.io`), uploads (`uploads.kruntimes.io`), the results of Batches (`results.kruntimes.io`) and artifacts
# (`artifacts.kruntimes.io`) through the Kubernetes API server. All replicas serve requests.
# As with any aggregated API, no namespace in the cluster can be deleted while all replicas are unavailable.
runExtensionAPI:
  # Installs the extension API server. Only one release in a cluster can own these APIs, so set this to `false` for any other
  # release.
  enabled: true
  <<: *component
  # Resource requests and limits of each replica.
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 1Gi }
  # Name of the PriorityClass for the Pods.
  priorityClassName: system-cluster-critical
  # The host network, for clusters whose API server cannot reach Pods, such as EKS with an overlay network.
  hostNetwork:
    # Runs the Pods in the network of their nodes. Each replica needs a separate node. See docs/operations/managed-clusters.md.
    enabled: false
    # Port on the node that the API server calls.
    port: 8443
    # Port on the node for probes and metrics.
    metricsPort: 8480
  # Serving certificate for the extension API server. Set these values only if `webhook.tls.source` is `secret`.
  tls:
    # Name of a `kubernetes.io/tls` Secret with a certificate for `SERVICE.NAMESPACE.svc`. Required if `webhook.tls.source` is
    # `secret`.
    existingSecret: ""
    # PEM certificate of the CA that signed the certificate in `existingSecret`. Defaults to `webhook.tls.caBundle`.
    caBundle: ""

# The web console (see docs/operations/installation.md#install-the-console-for-a-team). Anyone who has a token for the cluster can log in. The console acts with the permissions
# of that user, and has no permissions itself. All replicas serve requests.
console:
  # Installs the console.
  enabled: false
  <<: *component
  # Resource requests and limits of each replica.
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  # Serving certificate for the console.
  tls:
    # Name of a `kubernetes.io/tls` Secret with a certificate for the host name at which users open the console. If empty, a
    # certificate for `SERVICE.NAMESPACE.svc` is issued according to `webhook.tls.source`, and any proxy in front of the console
    # must trust its CA.
    existingSecret: ""
  # Single sign-on with OpenID Connect (OIDC), in addition to logging in with a token.
  oidc:
    # URL of an OIDC issuer that the API server trusts. If empty, single sign-on is disabled.
    issuerURL: ""
    # ID of the OIDC client. Register the client with the redirect URI `https://HOST/login/callback`.
    clientID: ""
    # Name of a Secret that holds the client secret under the key `client-secret`. Leave this empty for a public client.
    existingSecret: ""
    # Scopes to request. Add `groups` if your issuer includes groups only with that scope. To issue a refresh token, Dex, Microsoft
    # Entra ID, Okta and Auth0 need `offline_access`. Omit that scope for Google. Keycloak does not need it.
    scopes: [openid, profile, email]
    # Additional parameters for the authorization request. Set `{ prompt: consent }` if your issuer requires consent for
    # `offline_access`. To issue a refresh token, Google needs `{ access_type: offline, prompt: consent }`.
    authParams: {}
    # Name of a ConfigMap whose `ca.crt` is the CA that signed the issuer's certificate. Leave this empty if the certificate is
    # publicly trusted.
    caConfigMap: ""
  # Login sessions of the console.
  session:
    # Name of a Secret that holds 32 random bytes under the key `key`, which encrypt the login cookies. If empty, the chart
    # generates a key and keeps it across upgrades. Set this if you use a GitOps tool, because each rendering would generate a new
    # key and log out every user.
    existingSecret: ""

# The gateway lets programs outside the cluster call functions, submit tasks and connect to sessions (see docs/reference/gateway.md). All
# replicas serve requests.
gateway:
  # Installs the gateway.
  enabled: false
  <<: *component
  # Resource requests and limits of each replica.
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 512Mi }
  # URL at which clients reach the gateway, for example `https://runtimes.example.com`. Defaults to the address of the gateway's
  # Service, which only works inside the cluster.
  url: ""
  # Publishes the URL in the ConfigMap `kruntimes-gateway` in the `kube-public` namespace, where `krt` and the SDKs look for it.
  # Only one release in a cluster can do this.
  advertise: true
  # Origins of the web pages that may call the gateway from a browser (CORS), for example `[https://app.example.com]`.
  allowedOrigins: []
  # Name of a ConfigMap whose `ca.crt` is the CA that signs the client certificates of users. These users can then call functions
  # and connect to sessions without a token. Anyone who has the CA's private key can act as any user at the gateway. If the
  # cluster's CA signs the certificates, use `kube-root-ca.crt`.
  clientCAConfigMap: ""
  # Serving certificate for the gateway.
  tls:
    # Name of a `kubernetes.io/tls` Secret with a certificate for the host name in `gateway.url`. If empty, a certificate for that
    # host name and for `SERVICE.NAMESPACE.svc` is issued according to `webhook.tls.source`.
    existingSecret: ""
    # PEM certificate of the CA that signed the gateway's certificate. Set this if clients do not already trust that CA.
    caBundle: ""
  # URLs for the servers that run inside sessions. Port forwarding works without these settings.
  ports:
    # Domain whose subdomains serve the ports of sessions, for example `sandbox.example.net`. Add `:PORT` if clients do not
    # connect to port 443. Use a domain that hosts nothing else, and point `*.DOMAIN` at the Service `RELEASE-gateway-ports`.
    # If empty, port URLs are off.
    domain: ""
    # Serving certificate for port URLs.
    tls:
      # Name of a `kubernetes.io/tls` Secret with a certificate for `*.DOMAIN`. If empty, the certificate is issued according to
      # `webhook.tls.source`.
      existingSecret: ""
    # The key that signs port URLs and the tokens of E2B sandboxes.
    signingKey:
      # Name of a Secret whose `key` has at least 32 random bytes. If empty, the chart generates a key and keeps it across
      # upgrades. Set this if you render the chart without access to the cluster, as Argo CD does.
      existingSecret: ""
  # An API for programs that use E2B's SDKs. See docs/reference/e2b.md.
  e2b:
    # Serves the E2B-compatible API on the Service `RELEASE-gateway-e2b`.
    enabled: false
    # Domain whose subdomains serve the API and the sandboxes, for example `e2b.example.net`. Add `:PORT` if clients do not connect
    # to port 443. Use a domain that hosts nothing else, and point `*.DOMAIN` at the Service. `getHost()` and signed URLs need a domain.
    domain: ""
    # If you have no domain, the one URL at which clients reach the Service. Defaults to the address of the Service, which only
    # works inside the cluster.
    url: ""
    # `Pod` gives each sandbox an isolated Pod. With `None`, sandboxes share Pods, and can read each other's files.
    isolation: Pod
    # Lets anyone who knows a sandbox's ID reach its ports without a token, as E2B does. Users who can list Runs can see the IDs.
    publicPorts: false
    # Runtime names by template name. The SDKs use these two templates by default. Any other template name is the name of a Runtime.
    templates: { base: python, code-interpreter-v1: python-data }
    # Serving certificate for the API.
    tls:
      # Name of a `kubernetes.io/tls` Secret with a certificate for `*.DOMAIN`, or for the host name in `url`. If empty, the
      # certificate is issued according to `webhook.tls.source`.
      existingSecret: ""
      # PEM certificate of the CA that signed the certificate. Set this if clients do not already trust that CA.
      caBundle: ""

# A receiver starts Workflows for webhooks from senders that know a shared secret. See docs/concepts/triggers.md#webhooks.
receiver:
  # The existing namespaces that get a receiver, for example `{ my-team: { workflows: [build] } }`. `workflows` lists the Workflows
  # that the receiver can start. `secretName` (default `webhook-secrets`) names a Secret with a key for each Workflow. To serve
  # HTTPS, set `tlsSecretName` to a `kubernetes.io/tls` Secret. With `acceptToken: true`, a sender can send the secret as a token
  # instead of signing with it.
  namespaces: {}
  <<: *component
  # Resource requests and limits of each replica.
  resources:
    requests: { cpu: 10m, memory: 96Mi }
    limits: { memory: 512Mi }

# Rate limits for webhook deliveries. Each replica of the gateway applies them to each user, and each replica of a receiver to each
# Workflow. A burst can use the limit of 10 seconds at once.
deliveryLimits:
  # Deliveries per second, including those that are skipped.
  deliveriesPerSecond: 200
  # Deliveries per second that start a run.
  runsPerSecond: 10

# The agent runs in every Runtime Pod. Changing these values replaces all Pods of all Runtimes. The old Pods are drained first.
agent:
  # Names of the Secrets that Runtime Pods use to pull the kruntimes image. They must exist in every namespace that has Runtimes.
  imagePullSecrets: []
  # Resource requests and limits of the agent container.
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }

# ValidatingAdmissionPolicies, which the API server enforces.
policies:
  # Installs the policies that restrict which component can make each status change. For example, an agent can only update the
  # Runs on its own Pod. The policies that protect identities and approvals are always installed.
  enabled: true
  # Requires a user who creates a WorkflowAction to have the matching verb (`suspend`, `resume`, `stop`, `terminate`, `retry` or `skip`)
  # on the WorkflowRun.
  workflowActionVerbs: false

# Permissions for users.
rbac:
  # Adds permissions for kruntimes resources to the default ClusterRoles `view`, `edit` and `admin`.
  aggregateToDefaultRoles: true
  # The users and groups that can read the gateway's address, and whose function calls the API server forwards. Calling a function
  # also requires the verb `call`. Replace the default if your cluster rejects bindings to `system:authenticated`, as GKE can.
  clientSubjects:
    - { apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:authenticated" }

# Settings for a cluster that is restored from the backup of another cluster (see docs/operations/backup.md).
restore:
  # The clusters whose data in artifact stores this cluster can read, as a list of `{ uid, takeOwnership }`. `uid` is the UID of
  # that cluster's `kube-system` namespace. With `takeOwnership: true`, this cluster also deletes the data that none of its objects
  # refer to. Changing this value replaces all Pods of the Runtimes that have an artifact store.
  previousClusters: []

# Compatibility with Istio's sidecars.
istio:
  # Makes the sidecars ignore calls from the API server and calls to agents, which strict mutual TLS would block. kruntimes
  # encrypts these calls itself. Changing this value replaces all Pods of all Runtimes.
  enabled: false

# Protection against voluntary disruptions, such as node drains.
podDisruptionBudgets:
  # Creates a PodDisruptionBudget for each component that has more than one replica.
  enabled: true

# Restrictions on incoming traffic to the components.
networkPolicies:
  # Creates a NetworkPolicy for each component.
  enabled: true
  # Sources from which the API server calls the webhook and the extension API server, as a list of NetworkPolicyPeers. For
  # example, `[{ ipBlock: { cidr: 10.0.0.10/32 } }]`. If empty, all sources are allowed, because a Pod selector cannot match the
  # API server.
  apiServerFrom: []
  # Sources that may scrape metrics, as a list of NetworkPolicyPeers. The default allows every Pod in the cluster. With
  # `metrics.podMonitor.enabled`, these sources can also scrape the agents.
  metricsFrom:
    - namespaceSelector: {}

# API Priority and Fairness.
flowSchemas:
  # Creates FlowSchemas that exempt open sessions from the API server's concurrency limits, and that give the scheduler and the
  # controller the same priority as their Kubernetes counterparts.
  enabled: true

# Integration with Prometheus and Grafana.
metrics:
  # Alerting rules.
  prometheusRule:
    # Creates a PrometheusRule with the alerts in `monitoring/alerts.yaml`. Requires the Prometheus Operator.
    enabled: false
    # Additional labels for the PrometheusRule.
    labels: {}
  # The Grafana dashboard.
  dashboard:
    # Creates a ConfigMap with the dashboard in `monitoring/dashboard.json`.
    enabled: false
    # Additional labels for the ConfigMap. The default is the label that Grafana's sidecar looks for.
    labels: { grafana_dashboard: "1" }
  # Scraping of the components' metrics.
  serviceMonitor:
    # Creates a ServiceMonitor for each component. Requires the CRDs of the Prometheus Operator.
    enabled: false
    # How often Prometheus scrapes the metrics.
    interval: 30s
    # Timeout for each scrape.
    scrapeTimeout: 10s
    # Additional labels for the ServiceMonitors.
    labels: {}
  # Scraping of the agents' metrics.
  podMonitor:
    # Creates a PodMonitor for the agents in all namespaces, and lets `networkPolicies.metricsFrom` reach their metrics port.
    # Requires the CRDs of the Prometheus Operator.
    enabled: false
    # How often Prometheus scrapes the metrics.
    interval: 30s
    # Timeout for each scrape.
    scrapeTimeout: 10s
    # Additional labels for the PodMonitor.
    labels: {}
