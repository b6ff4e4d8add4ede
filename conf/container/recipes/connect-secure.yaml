# A Kafka Connect worker at 127.0.0.1:8083, for a cluster with TLS and SCRAM; see common/docs/recipes.md.
# Copy this file to the directory in which `barnabas user provision connect` has written its files.
name: barnabas-connect

# The worker keeps its state in three topics, and checks at each start that they are compacted.
services:
  connect:
    image: apache/kafka:4.4.0
    command: [/opt/kafka/bin/connect-distributed.sh, /etc/worker.properties]
    restart: unless-stopped
    ports: ["127.0.0.1:8083:8083"]
    configs:
      - {source: worker, target: /etc/worker.properties}
      - {source: ca, target: /etc/barnabas-ca.pem}
    volumes: ["./connect-plugins:/opt/connect-plugins:ro"]

configs:
  ca: {file: connect-ca.pem}
  worker:
    content: |
      listeners=http://0.0.0.0:8083
      rest.advertised.host.name=connect
      plugin.path=/opt/connect-plugins
      key.converter=org.apache.kafka.connect.storage.StringConverter
      value.converter=org.apache.kafka.connect.json.JsonConverter
      value.converter.schemas.enable=false
      group.id=connect
      config.storage.topic=connect-configs
      offset.storage.topic=connect-offsets
      status.storage.topic=connect-status
      bootstrap.servers=${BOOTSTRAP:?set it to bootstrap.servers of connect.kcat}

      # -1 is the cluster's default.replication.factor.
      config.storage.replication.factor=-1
      offset.storage.replication.factor=-1
      status.storage.replication.factor=-1

      # Connectors may not change the settings of their clients, which have the worker's password.
      connector.client.config.override.policy=None

      security.protocol=SASL_SSL
      ssl.truststore.type=PEM
      ssl.truststore.location=/etc/barnabas-ca.pem
      sasl.mechanism=SCRAM-SHA-512
      sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="connect" password="${PASSWORD:?set it to sasl.password of connect.kcat}";

      # The clients of the connectors do not inherit the login above.
      producer.security.protocol=SASL_SSL
      producer.ssl.truststore.type=PEM
      producer.ssl.truststore.location=/etc/barnabas-ca.pem
      producer.sasl.mechanism=SCRAM-SHA-512
      producer.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="connect" password="${PASSWORD}";

      consumer.security.protocol=SASL_SSL
      consumer.ssl.truststore.type=PEM
      consumer.ssl.truststore.location=/etc/barnabas-ca.pem
      consumer.sasl.mechanism=SCRAM-SHA-512
      consumer.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="connect" password="${PASSWORD}";

      admin.security.protocol=SASL_SSL
      admin.ssl.truststore.type=PEM
      admin.ssl.truststore.location=/etc/barnabas-ca.pem
      admin.sasl.mechanism=SCRAM-SHA-512
      admin.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="connect" password="${PASSWORD}";
