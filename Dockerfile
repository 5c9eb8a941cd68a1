# The platform: all server components (`kruntimes COMPONENT`) and what the injector brings into the images of Runtimes.
ARG DEBIAN=debian:bookworm-slim@sha256:abd67ffcfa541b485a3dff59865ab629aa048a6c613e639d36e7456b0b229241

# Downloads the packages for the target architecture. Older versions of buildah ignore `--platform` here, which is only slower.
FROM --platform=$BUILDPLATFORM ${DEBIAN} AS packages
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates npm \
  && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY package.json package-lock.json .npmrc images/install-node.sh ./
ARG TARGETARCH
# Behind a proxy that inspects TLS, pass its CA certificates with `--secret id=ca,src=FILE`. They do not remain in the image.
RUN --mount=type=secret,id=ca if [ -s /run/secrets/ca ]; then export NODE_EXTRA_CA_CERTS=/run/secrets/ca; fi \
  && ./install-node.sh "$(dpkg --print-architecture)" \
  && PATH="/node/bin:$PATH" npm ci --ignore-scripts --no-audit --cpu="$(echo "$TARGETARCH" | sed s/amd64/x64/)" \
  && rm -rf /root/.npm /node

# Compiles on the target architecture, because the bundle contains V8 bytecode.
FROM ${DEBIAN} AS bundle
# A bind mount would be faster, but buildah 1.28 finds no files in a stage that comes from its cache.
COPY --from=packages /source/node_modules /source/node_modules
COPY . /source
RUN cd /source && node_modules/node-linux-*/bin/node scripts/bundle.ts /dist && rm /dist/app/*.map

FROM ${DEBIAN} AS files
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get upgrade -y \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    binutils ca-certificates gcc git libc6-dev libnss-unknown libstdc++6 openssh-client tini \
  && rm -rf /var/lib/apt/lists/*
COPY images/launcher.c images/collect.sh /build/
COPY --from=bundle /dist/launcher.h /dist/node /dist/terminal.node /build/
RUN /build/collect.sh /build /image

FROM scratch
COPY --from=files /image /
COPY --from=bundle /dist/app /usr/lib/kruntimes/app
# krt, which `helm test` runs, reads its version two directories above the programs.
COPY package.json /usr/lib/
USER 65532:65532
ENV PATH=/usr/bin HOME=/tmp
# Node sizes its young generation by the container's memory limit. With 512 MiB, a Pod that prints a lot would spend half
# of its CPU time on garbage collection. The additional memory is allocated only when it is needed.
ENTRYPOINT ["/usr/lib/kruntimes/tini", "--", "/usr/lib/kruntimes/node", "--max-semi-space-size=16", "/usr/lib/kruntimes/app/kruntimes.cjs"]
