# Runs the operator beside the clients of eth-docker, whose network and names it uses:
#   docker compose -f packaging/compose.yaml run --rm --service-ports keys init
#   docker compose -f packaging/compose.yaml up -d
# ETH_NETWORK, EL_RPC_NODE and CL_NODE name other clients.
# The signer and the operator have two users and two volumes. Only the signer's has the keys.
x-confined: &confined
  image: openpools
  read_only: true
  tmpfs:
    - /tmp
  cap_drop:
    - ALL
  security_opt:
    - no-new-privileges:true
  ulimits:
    core: 0

# All other settings are in /data/settings.env.
x-nodes: &nodes
  OPENPOOLS_LISTEN: /ip4/0.0.0.0/tcp/8640
  OPENPOOLS_RPC_URL: ${EL_RPC_NODE:-http://execution:8545}
  OPENPOOLS_BEACON_URL: ${CL_NODE:-http://consensus:5052}

services:
  openpools-signer:
    <<: *confined
    build: &build
      context: ..
      dockerfile: packaging/Dockerfile
    user: node
    restart: unless-stopped
    # Hands the operator two files: the settings, and the key with which it reaches the signer.
    entrypoint:
      - sh
      - -c
      - install -m 640 /data/settings.env /data/signer-access.key /shared && exec /opt/openpools/openpools signer
    environment:
      <<: *nodes
      # The port is not published, and answers nobody without that key.
      OPENPOOLS_SIGNER_HOST: 0.0.0.0
    volumes:
      - data:/data
      - shared:/shared

  openpools:
    <<: *confined
    # The signer's service builds the image.
    pull_policy: never
    user: operator-user
    restart: unless-stopped
    stop_grace_period: 30s
    depends_on:
      - openpools-signer
    command: [run]
    environment:
      <<: *nodes
      OPENPOOLS_DATA_DIR: /state
      OPENPOOLS_SIGNER: openpools-signer:8650
      OPENPOOLS_SIGNER_KEY_FILE: /shared/signer-access.key
      # For Prometheus and the beacon node, in Docker's network. The port is not published.
      OPENPOOLS_HTTP_HOST: 0.0.0.0
    # Only an operator that has registered an address needs them.
    ports: &ports
      - ${OPENPOOLS_PORT:-8640}:8640/tcp
      - ${OPENPOOLS_PORT:-8640}:8640/udp
    volumes:
      - state:/state
      - shared:/shared:ro
    healthcheck:
      test: [CMD, node, -e, "fetch('http://127.0.0.1:8645/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 60s
      start_period: 10m

  # For commands that need the keys: init, register, backup, restore and others. "up" leaves it out.
  keys:
    <<: *confined
    build: *build
    profiles: [commands]
    user: node
    environment:
      <<: *nodes
      OPENPOOLS_URL: http://openpools:8645
    ports: *ports
    volumes:
      - data:/data

volumes:
  data:
  shared:
  state:

networks:
  default:
    name: ${ETH_NETWORK:-eth-docker_default}
    external: true
