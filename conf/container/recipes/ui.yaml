# Kafbat UI at http://127.0.0.1:8080, with the three nodes of ../compose.yaml; see common/docs/recipes.md.
#
#   docker compose -f conf/container/recipes/ui.yaml up
name: barnabas
include: [../compose.yaml]

services:
  ui:
    image: ghcr.io/kafbat/kafka-ui:v1.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:8080:8080"]
    depends_on:
      node-1: {condition: service_healthy}
      node-2: {condition: service_healthy}
      node-3: {condition: service_healthy}
    environment:
      KAFKA_CLUSTERS_0_NAME: barnabas
      KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS: node-1:9092,node-2:9092,node-3:9092
      # With registry.yaml and connect.yaml:
      # KAFKA_CLUSTERS_0_SCHEMAREGISTRY: http://registry:8081
      # KAFKA_CLUSTERS_0_KAFKACONNECT_0_NAME: connect
      # KAFKA_CLUSTERS_0_KAFKACONNECT_0_ADDRESS: http://connect:8083
