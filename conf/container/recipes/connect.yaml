# A Kafka Connect worker at 127.0.0.1:8083, with the three nodes of ../compose.yaml; see common/docs/recipes.md.
#
#   docker compose -f conf/container/recipes/connect.yaml up
name: barnabas
include: [../compose.yaml]

services:
  connect:
    image: apache/kafka:4.4.0
    command: [/opt/kafka/bin/connect-distributed.sh, /etc/worker.properties]
    restart: unless-stopped
    ports: ["127.0.0.1:8083:8083"]
    depends_on:
      node-1: {condition: service_healthy}
      node-2: {condition: service_healthy}
      node-3: {condition: service_healthy}
    configs: [{source: worker, target: /etc/worker.properties}]
    volumes: ["./connect-plugins:/opt/connect-plugins:ro"]

configs:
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
      bootstrap.servers=node-1:9092,node-2:9092,node-3:9092
