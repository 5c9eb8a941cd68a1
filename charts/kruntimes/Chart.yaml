apiVersion: v2
name: kruntimes
description: Runs scripts, workflows, sandboxes and functions on warm Pods. Install this chart once per cluster.
type: application
# `npm run generate` copies both versions from package.json.
version: 0.7.0
appVersion: 0.7.0
# Required for native sidecars, selectable fields on custom resources, and Pod identity in bound tokens.
kubeVersion: ">=1.32.0-0"
keywords: [workflow, jobs, ci, batch]
