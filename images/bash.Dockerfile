# A ready-made Runtime for shell scripts: bash and the tools that most scripts call.
ARG DEBIAN=debian:bookworm-slim@sha256:abd67ffcfa541b485a3dff59865ab629aa048a6c613e639d36e7456b0b229241
FROM ${DEBIAN}
# Node.js 25 and later, which actions/setup-node can download, need libatomic1.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get upgrade -y \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    bash ca-certificates curl git jq libatomic1 openssh-client unzip xz-utils \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/log/* /usr/share/doc/* /usr/share/man/* /usr/share/locale/* \
  && useradd --uid 65532 --user-group --home-dir /workspace --no-create-home --shell /bin/bash kruntimes \
  && install -d -o 65532 -g 65532 /workspace /home
ENV LANG=C.UTF-8
USER 65532:65532
WORKDIR /workspace
CMD ["bash"]
