# The schema registry Karapace at 127.0.0.1:8081, for a cluster with TLS and SCRAM; see common/docs/recipes.md.
# Copy this file to the directory in which `barnabas user provision registry` has written its files.
name: barnabas-registry

# Karapace keeps the schemas in the topic _schemas, reads it in a group with a random name, and elects its leader in another group. It
# commits no offsets, so the console cannot tell the lag of its group.
services:
  registry:
    image: ghcr.io/aiven-open/karapace:6.2.0
    command: [python3, -m, karapace]
    restart: unless-stopped
    ports: ["127.0.0.1:8081:8081"]
    configs: [{source: ca, target: /etc/barnabas-ca.pem}]
    environment:
      KARAPACE_KARAPACE_REGISTRY: "true"
      KARAPACE_HOST: 0.0.0.0
      KARAPACE_PORT: 8081
      KARAPACE_ADVERTISED_HOSTNAME: registry
      KARAPACE_LOG_LEVEL: WARNING
      KARAPACE_BOOTSTRAP_URI: ${BOOTSTRAP:?set it to bootstrap.servers of registry.kcat}
      # Karapace's default is one replica. -1 is the cluster's default.replication.factor.
      KARAPACE_REPLICATION_FACTOR: -1
      KARAPACE_SECURITY_PROTOCOL: SASL_SSL
      KARAPACE_SSL_CAFILE: /etc/barnabas-ca.pem
      KARAPACE_SASL_MECHANISM: SCRAM-SHA-512
      KARAPACE_SASL_PLAIN_USERNAME: registry
      KARAPACE_SASL_PLAIN_PASSWORD: ${PASSWORD:?set it to sasl.password of registry.kcat}

configs:
  ca: {file: registry-ca.pem}
