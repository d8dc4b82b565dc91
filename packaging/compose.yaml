# Runs the operator beside the clients of eth-docker, whose network and names it uses:
#   docker compose -f packaging/compose.yaml run --rm --service-ports openpools init
#   docker compose -f packaging/compose.yaml up -d
# ETH_NETWORK, EL_RPC_NODE and CL_NODE name other clients.
services:
  openpools:
    image: openpools
    build:
      context: ..
      dockerfile: packaging/Dockerfile
    restart: unless-stopped
    stop_grace_period: 30s
    command: [run]
    # All other settings are in /data/settings.env.
    environment:
      # For Prometheus and the beacon node, in Docker's network. The port is not published.
      OPENPOOLS_HTTP_HOST: 0.0.0.0
      OPENPOOLS_LISTEN: /ip4/0.0.0.0/tcp/8640
      OPENPOOLS_RPC_URL: ${EL_RPC_NODE:-http://execution:8545}
      OPENPOOLS_BEACON_URL: ${CL_NODE:-http://consensus:5052}
    ports:
      - ${OPENPOOLS_PORT:-8640}:8640/tcp
    volumes:
      - data:/data
    read_only: true
    tmpfs:
      - /tmp
    cap_drop:
      - ALL
    security_opt:
      - no-new-privileges:true
    healthcheck:
      test: [CMD, node, -e, "fetch('http://127.0.0.1:8645/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 60s
      start_period: 10m

volumes:
  data:

networks:
  default:
    name: ${ETH_NETWORK:-eth-docker_default}
    external: true
