# docker build -f operator/packaging/Dockerfile -t openpools .

# Development packages run only in this stage, and only the built page leaves it.
FROM --platform=$BUILDPLATFORM node:24-slim AS page
WORKDIR /source
COPY . .
RUN NODE_ENV=production node tools/bootstrap.mjs cli/page/build-process.ts > /page.json

FROM --platform=$BUILDPLATFORM node:24-slim AS release
WORKDIR /source
COPY . .
COPY --from=page /page.json /page.json
ARG TARGETARCH
RUN node tools/release.ts --page /page.json --to /release --platform "linux-$(echo "$TARGETARCH" | sed s/amd64/x64/)" \
  && mv /release/open-pools-*/ /openpools

# The release has its own Node, and the image has no other.
FROM debian:trixie-slim
COPY --from=release /openpools /opt/openpools/
# The user "node" has the keys in /data. The operator's user has /state, and can read /shared.
RUN useradd --create-home --uid 1000 node \
  && useradd --system --uid 1001 --gid node operator-user \
  && install -d -o node -g node -m 700 /data /backup \
  && install -d -o node -g node -m 750 /shared \
  && install -d -o operator-user -g node -m 700 /state \
  && ln -s /shared/settings.env /state/settings.env
USER node
ENV OPENPOOLS_DATA_DIR=/data
EXPOSE 8640
ENTRYPOINT ["/opt/openpools/openpools"]
CMD ["--help"]
