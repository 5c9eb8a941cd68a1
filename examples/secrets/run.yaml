# A Run that gets a password from a Secret and a setting from a ConfigMap. The Runtime lists the Secrets and ConfigMaps that its
# Runs can use. Only the program receives the values, and the log shows *** instead of the password.
#
#   npx --no -- krt local run examples/secrets --follow
apiVersion: v1
kind: Secret
metadata:
  name: database
stringData:
  password: correct-horse-battery-staple
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
data:
  greeting: Good morning
---
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  secrets: [database]
  configMaps: [settings]
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: report
spec:
  runtime: bash
  env:
    - name: PASSWORD
      valueFrom:
        secretKeyRef: { name: database, key: password }
    - name: GREETING
      valueFrom:
        configMapKeyRef: { name: settings, key: greeting }
    # The ConfigMap has no `proxy` key. Because the reference is optional, the variable is left unset.
    - name: PROXY
      valueFrom:
        configMapKeyRef: { name: settings, key: proxy, optional: true }
  timeout: 1m
  source:
    inline: |
      echo "$GREETING, a password of ${#PASSWORD} characters"
      echo "this line would show it: $PASSWORD"
      echo "proxy: ${PROXY:-none}"
