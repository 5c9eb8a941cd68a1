# For the flag --audit-policy-file of the API server: who wrote the status of which object. A write against the rules, which only
# the permission `override` allows, has the annotation NAME-runs-status/against-the-rules (NAME is the platform's name).
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived, ResponseStarted]
rules:
  - level: Metadata
    verbs: [update, patch]
    resources:
      - group: kruntimes.io
        resources: ["*/status"]
  # Everything else; put rules of your own here.
  - level: None
