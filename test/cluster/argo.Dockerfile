# The controller and the executor of Argo Workflows, for benchmarks.
FROM localhost/kruntimes-base/debian:bookworm
COPY workflow-controller argoexec /usr/bin/
USER 8737
