# Kafbat UI at http://127.0.0.1:8080, read-only, for a cluster with TLS and SCRAM; see common/docs/recipes.md.
# Copy this file to the directory in which `barnabas user provision ui` has written its files.
name: barnabas-ui

services:
  ui:
    image: ghcr.io/kafbat/kafka-ui:v1.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:8080:8080"]
    configs: [{source: ca, target: /etc/barnabas-ca.pem}]
    environment:
      KAFKA_CLUSTERS_0_NAME: barnabas
      KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS: ${BOOTSTRAP:?set it to bootstrap.servers of ui.kcat}
      KAFKA_CLUSTERS_0_READONLY: "true"
      KAFKA_CLUSTERS_0_PROPERTIES_SECURITY_PROTOCOL: SASL_SSL
      KAFKA_CLUSTERS_0_PROPERTIES_SSL_TRUSTSTORE_TYPE: PEM
      KAFKA_CLUSTERS_0_PROPERTIES_SSL_TRUSTSTORE_LOCATION: /etc/barnabas-ca.pem
      KAFKA_CLUSTERS_0_PROPERTIES_SASL_MECHANISM: SCRAM-SHA-512
      KAFKA_CLUSTERS_0_PROPERTIES_SASL_JAAS_CONFIG: >-
        org.apache.kafka.common.security.scram.ScramLoginModule required
        username="ui" password="${PASSWORD:?set it to sasl.password of ui.kcat}";

configs:
  ca: {file: ui-ca.pem}
