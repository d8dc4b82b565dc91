# docker build -f operator/packaging/Dockerfile -t openpools .
FROM node:24-slim AS release
WORKDIR /source
COPY . .
RUN node tools/bootstrap.mjs tools/release.ts --to /release

FROM node:24-slim
COPY --from=release /release/open-pools-*[0-9] /opt/openpools/
# The user "node" has the keys in /data. The operator's user has /state, and can read /shared.
RUN useradd --system --uid 1001 --gid node operator-user \
  && install -d -o node -g node -m 700 /data /backup \
  && install -d -o node -g node -m 750 /shared \
  && install -d -o operator-user -g node -m 700 /state \
  && ln -s /shared/settings.env /state/settings.env
USER node
ENV OPENPOOLS_DATA_DIR=/data
EXPOSE 8640
ENTRYPOINT ["/opt/openpools/openpools"]
CMD ["--help"]
