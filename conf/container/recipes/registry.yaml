# The schema registry Karapace at 127.0.0.1:8081, with the three nodes of ../compose.yaml; see common/docs/recipes.md.
#
#   docker compose -f conf/container/recipes/registry.yaml up
name: barnabas
include: [../compose.yaml]

services:
  registry:
    image: ghcr.io/aiven-open/karapace:6.2.0
    command: [python3, -m, karapace]
    restart: unless-stopped
    ports: ["127.0.0.1:8081:8081"]
    depends_on:
      node-1: {condition: service_healthy}
      node-2: {condition: service_healthy}
      node-3: {condition: service_healthy}
    environment:
      KARAPACE_KARAPACE_REGISTRY: "true"
      KARAPACE_HOST: 0.0.0.0
      KARAPACE_PORT: 8081
      KARAPACE_ADVERTISED_HOSTNAME: registry
      KARAPACE_LOG_LEVEL: WARNING
      KARAPACE_BOOTSTRAP_URI: node-1:9092,node-2:9092,node-3:9092
      KARAPACE_REPLICATION_FACTOR: 3
