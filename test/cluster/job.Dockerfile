# Stands in for three images in the tests of isolated jobs: a Runtime's image with sudo, a job's container, and a database.
ARG DEBIAN
FROM ${DEBIAN}
RUN groupadd --system --gid 999 redis && useradd --system --uid 999 --gid redis redis && install -d -o redis -g redis /data \
  && apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends git redis-server sudo \
  && rm -rf /var/lib/apt/lists/* \
  && useradd --uid 65532 runner && echo 'runner ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/runner
# Like the official images of databases, it needs a password, has a directory that only user 999 can write, and switches to that user if
# it starts as root.
CMD sleep "${DELAY:-0}"; : "${PASSWORD:?set a password}"; cd /data; [ "$(id -u)" != 0 ] || as="setpriv --reuid=redis"; \
  exec $as redis-server --requirepass "$PASSWORD" --port "${PORT:-6379}"
