# Has the user, the directory and the defaults of the official Redis image, whose registry the test cluster cannot reach.
ARG DEBIAN
FROM ${DEBIAN}
RUN groupadd --system --gid 999 redis && useradd --system --uid 999 --gid redis redis \
  && apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends redis-server \
  && rm -rf /var/lib/apt/lists/* \
  && install -d -o redis -g redis /data
VOLUME /data
WORKDIR /data
CMD [ "$(id -u)" != 0 ] || as="setpriv --reuid=redis --regid=redis --init-groups"; exec $as redis-server --protected-mode no
