# Has the user, the directories and the defaults of the official PostgreSQL image, whose registry the test cluster cannot reach.
ARG DEBIAN
FROM ${DEBIAN}
ENV PGDATA=/var/lib/postgresql/data PATH=/usr/sbin:/usr/bin:/usr/lib/postgresql/15/bin LANG=C.UTF-8
RUN groupadd --system --gid 999 postgres && useradd --system --uid 999 --gid postgres --home-dir /var/lib/postgresql postgres \
  && mkdir -p /usr/share/man/man1 /usr/share/man/man7 /etc/postgresql-common/createcluster.d \
  && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.d/none.conf \
  && apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends postgresql-15 \
  && rm -rf /var/lib/apt/lists/* \
  && install -d -o postgres -g postgres -m 1777 /var/lib/postgresql "$PGDATA" \
  && install -d -o postgres -g postgres -m 3777 /var/run/postgresql
VOLUME /var/lib/postgresql/data
COPY start-postgres.sh /
STOPSIGNAL SIGINT
CMD ["bash", "/start-postgres.sh"]
