# A script from a private Git repository: the credentials are in a Secret that the Runtime lists. Only the agent of the Pod
# reads them; the script gets none of it. Put your own repository, commit and token here before you try it:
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
    # A branch, a tag, or the full id of a commit.
    commitSHA: main
    credentialsSecretName: git-login
  mode:
    task:
      entrypoint: build.sh
