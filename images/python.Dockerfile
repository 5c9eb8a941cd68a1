# A ready-made Runtime for Python scripts; with the shell and git that builds and tests call.
ARG DEBIAN=debian:bookworm-slim@sha256:abd67ffcfa541b485a3dff59865ab629aa048a6c613e639d36e7456b0b229241
FROM ${DEBIAN}
# Node.js 25 and later, which actions/setup-node can download, need libatomic1.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get upgrade -y \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    bash ca-certificates git libatomic1 python-is-python3 python3 python3-pip python3-venv \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/log/* /usr/share/doc/* /usr/share/man/* /usr/share/locale/* \
  && useradd --uid 65532 --user-group --home-dir /workspace --no-create-home --shell /bin/bash kruntimes \
  && install -d -o 65532 -g 65532 /workspace /home
# Only the program is kept, so that uv does not count as a package of the image. Behind a proxy that inspects TLS, pass
# its CA certificates with `--secret id=ca,src=FILE`. They do not remain in the image.
ARG UV_VERSION=0.13.15
RUN --mount=type=secret,id=ca if [ -s /run/secrets/ca ]; then export PIP_CERT=/run/secrets/ca; fi \
  && pip install --no-cache-dir --only-binary :all: --target /tmp/uv "uv==$UV_VERSION" \
  && mv /tmp/uv/bin/uv /tmp/uv/bin/uvx /usr/local/bin/ && rm -rf /tmp/uv
# Without a virtual environment, `pip install` in a session writes to the session's own home directory.
ENV LANG=C.UTF-8 PYTHONUNBUFFERED=1 PIP_BREAK_SYSTEM_PACKAGES=1
# E2B's SDKs run commands in a login shell, which should find the programs that pip installs.
RUN echo 'PATH="$HOME/.local/bin:$PATH"' > /etc/profile.d/local-bin.sh
USER 65532:65532
WORKDIR /workspace
CMD ["python3"]
