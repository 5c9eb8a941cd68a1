# A ready-made Runtime for CI jobs with `runs-on: ubuntu-latest`: the compilers and tools that most jobs expect on GitHub's runners.
# Unlike the other images, it needs Debian 13. Programs that are built for Ubuntu 24.04 do not run with the C library of Debian 12.
ARG DEBIAN_13=debian:trixie-slim@sha256:a29215f6a35e51e22adffa17f89e9d2ef06214e64a2bad10d765c46aea49f11f
FROM --platform=$BUILDPLATFORM ${DEBIAN_13} AS packages
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates npm \
  && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY package-lock.json images/install-node.sh ./
ARG TARGETARCH
# Behind a proxy that inspects TLS, pass its CA certificates with `--secret id=ca,src=FILE`. They do not remain in the image.
# Corepack's own links would replace Yarn. A job creates them with `corepack enable`.
RUN --mount=type=secret,id=ca if [ -s /run/secrets/ca ]; then export NODE_EXTRA_CA_CERTS=/run/secrets/ca; fi \
  && ./install-node.sh "$TARGETARCH" \
  && npm install --global --prefix /node --ignore-scripts --no-bin-links corepack@0.34.6 yarn@1.22.22 \
  && ln -s ../lib/node_modules/corepack/dist/corepack.js /node/bin/corepack \
  && ln -s ../lib/node_modules/yarn/bin/yarn.js /node/bin/yarn \
  && chmod a+x /node/bin/*

FROM ${DEBIAN_13}
# The package lists stay in the image, because jobs often run `sudo apt-get install` without `apt-get update`. Some packages cannot be
# installed without the directories for manual pages.
RUN for section in 1 2 3 4 5 6 7 8; do mkdir -p /usr/share/man/man$section; done \
  && echo 'debconf debconf/frontend select Noninteractive' | debconf-set-selections \
  && echo 'APT::Get::Assume-Yes "true";' > /etc/apt/apt.conf.d/90assume-yes \
  && apt-get update \
  && apt-get upgrade \
  && apt-get install --no-install-recommends \
    bash bc brotli bsdextrautils bzip2 ca-certificates curl file gawk git git-lfs gnupg iproute2 jq less locales lsb-release lz4 \
    netbase netcat-openbsd openssh-client parallel pigz procps psmisc rsync shellcheck sudo time tree tzdata unzip wget xz-utils zip zstd \
    autoconf automake bison build-essential cmake flex libtool ninja-build patchelf pkg-config \
    libffi-dev libpq-dev libsqlite3-dev libssl-dev libyaml-dev zlib1g-dev \
    pipx python-is-python3 python3 python3-dev python3-pip python3-venv \
    default-jdk-headless golang-go maven rustup \
    postgresql-client redis-tools sqlite3 \
  && localedef -i en_US -f UTF-8 en_US.UTF-8 \
  && rm -rf /var/cache/apt/* \
  && useradd --uid 65532 --user-group --home-dir /workspace --no-create-home --shell /bin/bash kruntimes \
  && install -d -o 65532 -g 65532 /workspace /home
# sudo works only if the Runtime allows it. apt needs the Pod's proxy settings.
RUN printf '%s\n' 'kruntimes ALL=(ALL:ALL) NOPASSWD: ALL' \
    'Defaults env_keep += "http_proxy https_proxy no_proxy HTTP_PROXY HTTPS_PROXY NO_PROXY"' > /etc/sudoers.d/kruntimes \
  && chmod 0440 /etc/sudoers.d/kruntimes \
  && visudo --check --quiet
# Without a virtual environment, `pip install` writes to the Run's own home directory.
ENV LANG=C.UTF-8 PIP_BREAK_SYSTEM_PACKAGES=1 JAVA_HOME=/usr/lib/jvm/default-java RUSTUP_HOME=/usr/local/rustup
ARG CONDA_CHANNEL=https://conda.anaconda.org/conda-forge
ARG RUSTUP_DIST_SERVER=https://static.rust-lang.org
# The setup actions download Python and Java with micromamba. rustup verifies the checksums that its server publishes.
RUN --mount=type=secret,id=ca if [ -s /run/secrets/ca ]; then export SSL_CERT_FILE=/run/secrets/ca CURL_CA_BUNDLE=/run/secrets/ca; fi \
  && case $(dpkg --print-architecture) in \
    amd64) platform=linux-64 checksum=8761c382127e6363bd9e0a2451aa3ef90d071a79133f736e2f759a3bf13040dd ;; \
    arm64) platform=linux-aarch64 checksum=e705ffeed90ce0659eb546e4b1e1028c9eaf0bc9cc854867b19ac5ce0ba5852f ;; \
    *) echo "the CI image supports only amd64 and arm64" >&2; exit 1 ;; \
  esac \
  && curl --fail --silent --show-error --location --output /tmp/micromamba "$CONDA_CHANNEL/$platform/micromamba-2.9.0-0.tar.bz2" \
  && echo "$checksum  /tmp/micromamba" | sha256sum --check \
  && tar -xjf /tmp/micromamba -C /usr/local --no-same-owner bin/micromamba \
  && rm /tmp/micromamba \
  && rustup toolchain install stable --profile minimal --component clippy --component rustfmt --no-self-update \
  && rustup default stable \
  && chmod -R a+rX "$RUSTUP_HOME"
COPY --from=packages /node /usr/local
USER 65532:65532
WORKDIR /workspace
CMD ["bash"]
