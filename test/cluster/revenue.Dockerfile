# The packages of examples/revenue and Matplotlib's font cache, for the Pods of Argo Workflows in benchmarks.
FROM localhost/kruntimes-python:test
USER 0
ENV MPLCONFIGDIR=/var/cache/matplotlib
COPY requirements.txt /tmp/
RUN --mount=type=secret,id=ca if [ -s /run/secrets/ca ]; then export PIP_CERT=/run/secrets/ca; fi \
  && pip install --no-cache-dir --only-binary :all: -r /tmp/requirements.txt \
  && python -c 'import matplotlib.pyplot' && chown -R 65532 "$MPLCONFIGDIR"
USER 65532:65532
