# Services in the shapes that Compose files give to the image of Redis.
name: redis

x-redis: &redis
  image: ${REDIS_IMAGE}
  # This is the default of Docker. Podman 4.3 would kill at once.
  stop_grace_period: 10s
  healthcheck:
    test: [CMD-SHELL, "redis-cli ping | grep PONG"]

services:
  plain:
    <<: *redis
    volumes: [plain:/data]
  shell:
    <<: *redis
    command: sh -c 'redis-server --appendonly yes --requirepass "$$SECRET"'
    environment: {SECRET: secret}
    volumes: [shell:/data]
    healthcheck:
      test: redis-cli -a "$$SECRET" ping | grep PONG
  of-root:
    <<: *redis
    command: --appendonly yes
    volumes: [/var/lib/of-root:/data]
  of-user:
    <<: *redis
    user: "1234:1234"
    volumes: [/var/lib/of-user:/data]
  read-only:
    <<: *redis
    command: [redis-server, --requirepass, secret, --save, "60 1", --loglevel, warning]
    environment: {REDISCLI_AUTH: secret}
    read_only: true
    cap_drop: [ALL]
    cap_add: [SETUID, SETGID, CHOWN, DAC_OVERRIDE]
    volumes: [read-only:/data]
  client:
    image: ${REDIS_IMAGE}
    command: sleep 3600
    stop_signal: SIGKILL

volumes: {plain: {}, shell: {}, read-only: {}}
