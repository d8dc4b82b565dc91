# Adds the operator to eth-docker (github.com/ethstaker/eth-docker). Name this file in CUSTOM_FILES
# of its .env, which becomes a part of COMPOSE_FILE. "With Docker" in docs/producers.md has the steps.
# It uses only eth-docker's own variables, because "./ethd update" drops all others from .env.
# The signer and the operator have two users and two volumes. Only the signer's has the keys.
x-openpools: &confined
  image: openpools:local
  pull_policy: never
  init: true
  read_only: true
  tmpfs:
    - /tmp
  cap_drop:
    - ALL
  security_opt:
    - no-new-privileges:true
  ulimits:
    core: 0
  logging:
    driver: json-file
    options:
      max-size: 100m
      max-file: "3"
      tag: "{{.ImageName}}|{{.Name}}|{{.ImageFullID}}|{{.FullID}}"

# All other settings are in /data/settings.env.
x-openpools-environment: &environment
  OPENPOOLS_LISTEN: /ip4/0.0.0.0/tcp/8640
  OPENPOOLS_RPC_URL: ${EL_RPC_NODE:-http://execution:8545}
  OPENPOOLS_BEACON_URL: ${CL_NODE:-http://consensus:5052}
  OPENPOOLS_BACKUP_DIR: /backup
  OPENPOOLS_LOG_FORMAT: text
  # Makes hints name the commands of Docker.
  OPENPOOLS_LAYOUT: compose

services:
  openpools-signer:
    <<: *confined
    build:
      # Relative to eth-docker's directory.
      context: ../open-pools
      dockerfile: operator/packaging/Dockerfile
    user: node
    restart: unless-stopped
    mem_limit: 2g
    # No swap: it would contain the key shares.
    memswap_limit: 2g
    # Hands the operator two files: the settings, and the key with which it reaches the signer.
    entrypoint:
      - sh
      - -c
      - install -m 640 /data/settings.env /data/signer-access.key /shared && exec /opt/openpools/openpools signer
    environment:
      <<: *environment
      # The port is not published, and the signer rejects connections without the access key.
      OPENPOOLS_SIGNER_HOST: 0.0.0.0
    volumes:
      - openpools-keys:/data
      - openpools-shared:/shared
      - openpools-backup:/backup
    labels:
      - logs.collect=true

  openpools:
    <<: *confined
    user: operator-user
    restart: unless-stopped
    stop_grace_period: 30s
    mem_limit: 4g
    depends_on:
      - openpools-signer
    command: [run]
    environment:
      <<: *environment
      OPENPOOLS_DATA_DIR: /state
      OPENPOOLS_SIGNER: openpools-signer:8650
      OPENPOOLS_SIGNER_KEY_FILE: /shared/signer-access.key
      # For Docker's network, through which Prometheus and the published port reach it.
      OPENPOOLS_HTTP_HOST: 0.0.0.0
    ports:
      # Only an operator that has registered an address needs it.
      - ${HOST_IP:-}:8640:8640/tcp
      # The status page, for this machine only.
      - 127.0.0.1:8645:8645/tcp
    volumes:
      - openpools-state:/state
      - openpools-shared:/shared:ro
    healthcheck:
      test:
        - CMD
        - /opt/openpools/runtime/node
        - -e
        - "fetch('http://127.0.0.1:8645/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"
      interval: 60s
      start_period: 10m
    labels:
      - metrics.scrape=true
      - metrics.path=/metrics
      - metrics.port=8645
      - metrics.instance=openpools
      - metrics.network=${NETWORK}
      - logs.collect=true

  # For commands, with the signer's volume. "up" leaves it out:
  #   docker compose run --rm openpools-cli init
  openpools-cli:
    <<: *confined
    profiles: [tools]
    user: node
    # Docker would log a command's output, including the recovery phrase.
    logging:
      driver: none
    environment:
      <<: *environment
      OPENPOOLS_URL: http://openpools:8645
    volumes:
      - openpools-keys:/data
      - openpools-backup:/backup

volumes:
  # You create it, on another disk. It has no default, which would lie on the disk of the keys.
  openpools-backup:
    external: true
  openpools-keys:
  openpools-shared:
  openpools-state:
