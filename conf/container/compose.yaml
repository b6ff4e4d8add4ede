# Three nodes without TLS or authentication, for development; see common/docs/containers.md.
#
#   docker compose -f conf/container/compose.yaml up --wait
#
# Clients on the host use 127.0.0.1:9092 to 9094. Clients in other services use node-1:9092 and so on.
name: barnabas

x-node: &node
  image: barnabas
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 2m
  user: "1000"
  read_only: true
  tmpfs: ["/tmp:mode=1777"] # for the console
  cap_drop: [ALL]

x-settings: &settings
  CLUSTER_ID: ${CLUSTER_ID:-YmFybmFiYXMtY29tcG9zZQ}
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@node-1:9093,2@node-2:9093,3@node-3:9093
  KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:19092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2

services:
  node-1:
    <<: *node
    # Only one service builds the image, which all three use.
    build:
      context: ../..
      dockerfile: conf/container/Containerfile
    ports: ["127.0.0.1:9092:19092"]
    volumes: ["data-1:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://node-1:9092,HOST://127.0.0.1:9092

  node-2:
    <<: *node
    ports: ["127.0.0.1:9093:19092"]
    volumes: ["data-2:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://node-2:9092,HOST://127.0.0.1:9093

  node-3:
    <<: *node
    ports: ["127.0.0.1:9094:19092"]
    volumes: ["data-3:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://node-3:9092,HOST://127.0.0.1:9094

volumes:
  data-1:
  data-2:
  data-3:
