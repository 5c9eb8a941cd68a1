# The included artifact store: the S3 server versitygw, copied to your registry so that the cluster needs no other registry.
ARG VERSITYGW=ghcr.io/versity/versitygw:v1.12.0
FROM ${VERSITYGW}
USER 65532:65532
