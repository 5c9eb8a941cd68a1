# Runs a script from a private Git repository. The credentials are in a Secret that the Runtime lists. Only the agent in the Pod
# reads the credentials; the script cannot. Fill in your own repository, commit and token before you run this example:
#
#   npx --no -- krt local run examples/private-repository --follow
apiVersion: v1
kind: Secret
metadata:
  name: git-login
type: kubernetes.io/basic-auth
stringData:
  username: ci
  password: a-token-of-your-git-server
---
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  secrets: [git-login]
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: build
spec:
  runtime: bash
  timeout: 2m
  source:
    repoURL: https://git.example.com/team/project.git
    # A branch, a tag or a full commit SHA.
    commitSHA: main
    credentialsSecretName: git-login
  mode:
    task:
      entrypoint: build.sh
