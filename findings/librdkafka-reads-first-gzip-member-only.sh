#!/usr/bin/env bash
# confluent-kafka 2.12.2 (librdkafka) decompresses only the first member of a gzip stream, although RFC 1952 allows
# several. The consumer skips the records in later members without an error. kafka-python 2.2.15 decodes all of them.
# The broker here is librdkafka's own mock cluster. Output seen:
#
#   kafka-python decodes: a b
#   librdkafka consumes: a c
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 -m venv "$work/venv"
"$work/venv/bin/pip" install -q --disable-pip-version-check confluent-kafka==2.12.2 kafka-python==2.2.15
timeout 60 "$work/venv/bin/python" - <<'PYTHON'
import gzip
import socket
import struct

from confluent_kafka import Consumer, Producer, TopicPartition
from kafka.record.default_records import DefaultRecordBatch
from kafka.record.util import calc_crc32c

producer = Producer({'test.mock.num.brokers': 1, 'log_level': 0})
broker, = producer.list_topics('t', 10).brokers.values()

# One batch of the records "a" and "b", each in its own gzip member.
members = b''.join(gzip.compress(bytes([14, 0, 0, 2 * i, 1, 2, value, 0])) for i, value in enumerate(b'ab'))
body = struct.pack('>hiqqqhii', 1, 1, 1000, 1000, -1, -1, -1, 2) + members
batch = struct.pack('>qiibI', 0, len(body) + 9, -1, 2, calc_crc32c(body)) + body
request = struct.pack('>hhihhhiih1siii', 0, 7, 1, 0, -1, 1, 10000, 1, 1, b't', 1, 0, len(batch)) + batch
with socket.create_connection((broker.host, broker.port)) as connection:
    connection.sendall(struct.pack('>i', len(request)) + request)
    connection.recv(1000)
producer.produce('t', b'c', partition=0)
producer.flush()

decoded = [record.value.decode() for record in DefaultRecordBatch(batch)]
consumer = Consumer({'bootstrap.servers': f'{broker.host}:{broker.port}', 'group.id': 'g'})
consumer.assign([TopicPartition('t', 0, 0)])
consumed = [str(message.error() or message.value().decode()) for message in consumer.consume(3, 5)]
consumer.close()
print('kafka-python decodes:', *decoded)
print('librdkafka consumes:', *consumed)
assert (decoded, consumed) == (['a', 'b'], ['a', 'c']), 'the behaviour has changed'
PYTHON
