# A ready-made Runtime for JavaScript and TypeScript: the Node.js version that kruntimes runs on, npm, and the tools of the bash image.
ARG DEBIAN=debian:bookworm-slim@sha256:abd67ffcfa541b485a3dff59865ab629aa048a6c613e639d36e7456b0b229241
FROM --platform=$BUILDPLATFORM ${DEBIAN} AS packages
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates npm \
  && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY package-lock.json images/install-node.sh ./
ARG TARGETARCH
# Behind a proxy that inspects TLS, pass its CA certificates with `--secret id=ca,src=FILE`. They do not remain in the image.
RUN --mount=type=secret,id=ca if [ -s /run/secrets/ca ]; then export NODE_EXTRA_CA_CERTS=/run/secrets/ca; fi \
  && ./install-node.sh "$TARGETARCH"

FROM ${DEBIAN}
# Node.js 25 and later, which actions/setup-node can download, need libatomic1.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get upgrade -y \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    bash ca-certificates curl git jq libatomic1 openssh-client unzip xz-utils \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/log/* /usr/share/doc/* /usr/share/man/* /usr/share/locale/* \
  && useradd --uid 65532 --user-group --home-dir /workspace --no-create-home --shell /bin/bash kruntimes \
  && install -d -o 65532 -g 65532 /workspace /home
COPY --from=packages /node /usr/local
ENV LANG=C.UTF-8
USER 65532:65532
WORKDIR /workspace
CMD ["node"]
