# Adds Redis and a standby operator to compose.yaml. Name this file after that one in CUSTOM_FILES.
# It is a file and not a compose profile, because "./ethd up" and "./ethd down" skip the services of a profile:
# after an update, the standby would still run the old release.
x-openpools-failover: &failover
  depends_on:
    - openpools-redis
  environment:
    OPENPOOLS_REDIS_URL: redis://openpools-redis:6379
  networks:
    - default
    - openpools-redis

services:
  openpools: *failover

  openpools-standby:
    <<: *failover
    extends:
      # Relative to eth-docker's directory.
      file: ../open-pools/operator/packaging/compose.yaml
      service: openpools
    ports: !override
      - 127.0.0.1:8646:8645/tcp
    volumes:
      - openpools-standby-state:/state
    labels:
      - metrics.instance=openpools-standby

  openpools-redis:
    image: redis:8
    user: redis
    restart: unless-stopped
    read_only: true
    cap_drop:
      - ALL
    security_opt:
      - no-new-privileges:true
    mem_limit: 256m
    # It needs no password: only the two operators are in its network.
    command: [redis-server, --protected-mode, "no", --dir, /data, --appendonly, "yes"]
    networks:
      - openpools-redis
    volumes:
      - openpools-redis:/data

networks:
  openpools-redis:
    internal: true

volumes:
  openpools-redis:
  openpools-standby-state:
