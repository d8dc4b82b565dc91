# docker build -f packaging/Dockerfile -t openpools .
FROM node:24-slim AS release
WORKDIR /source
COPY . .
RUN node scripts/bootstrap.mjs scripts/release.ts --to /release

FROM node:24-slim
COPY --from=release /release/open-pools-*[0-9] /opt/openpools/
RUN mkdir /data && chown node:node /data
USER node
ENV OPENPOOLS_DATA_DIR=/data
VOLUME /data
EXPOSE 8640
ENTRYPOINT ["/opt/openpools/openpools"]
CMD ["--help"]
