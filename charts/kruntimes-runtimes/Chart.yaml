apiVersion: v2
name: kruntimes-runtimes
description: Ready-made Runtimes for Bash, Python and Node.js, and an artifact store. Install this chart in each namespace that executes Runs.
type: application
# `npm run generate` copies both versions from package.json.
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.32.0-0"
keywords: [workflow, jobs, ci, batch]
