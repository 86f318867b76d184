# Three nodes on one machine, for programs in the same network of Compose:
#   export QUORD_PASSWORD=... QUORD_TOKEN=quord1-$(openssl rand -hex 16)
#   docker compose -f deploy/compose.yaml up --wait
name: quord

x-node: &node
  image: ${QUORD_IMAGE:-quord}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  mem_limit: 2g
  stop_grace_period: 45s
  environment:
    QUORD_INIT: "true"
    QUORD_JOIN: quord1,quord2,quord3
    QUORD_PASSWORD: ${QUORD_PASSWORD:?set it to the password of clients}
    QUORD_TOKEN: ${QUORD_TOKEN:?set it to quord1- and 32 random hexadecimal digits}
  healthcheck:
    test: [CMD, quord, probe, readyz]
    interval: 5s
    start_period: 10m

services:
  quord1:
    <<: *node
    command: [serve, --advertise, quord1]
    volumes: [quord1:/data]
    ports: ["127.0.0.1:7001:6379"]
  quord2:
    <<: *node
    command: [serve, --advertise, quord2]
    volumes: [quord2:/data]
    ports: ["127.0.0.1:7002:6379"]
  quord3:
    <<: *node
    command: [serve, --advertise, quord3]
    volumes: [quord3:/data]
    ports: ["127.0.0.1:7003:6379"]

volumes: {quord1: {}, quord2: {}, quord3: {}}
