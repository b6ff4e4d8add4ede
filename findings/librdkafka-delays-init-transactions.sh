#!/usr/bin/env bash
# With confluent-kafka 2.12.2 (librdkafka), init_transactions() on a new producer can idle for 500 ms although the broker is up.
# The client drops its bootstrap connection after the first Metadata response, finds no other connection, and waits for its
# coordinator query timer. The broker here is librdkafka's own mock cluster. Output seen:
#
#   a producer found no broker after a Metadata response, and took at least 500 ms: True
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 -m venv "$work/venv"
"$work/venv/bin/pip" install -q --disable-pip-version-check confluent-kafka==2.12.2
timeout 60 "$work/venv/bin/python" - <<'PYTHON'
import io
import logging
import time

from confluent_kafka import Producer

cluster = Producer({'test.mock.num.brokers': 1, 'log_level': 0})
broker, = cluster.list_topics('t', 10).brokers.values()


def is_delayed(name):
    log, logger = io.StringIO(), logging.Logger(name)
    logger.addHandler(logging.StreamHandler(log))
    began = time.monotonic()
    producer = Producer({'bootstrap.servers': f'{broker.host}:{broker.port}', 'transactional.id': name, 'debug': 'eos,protocol', 'logger': logger})
    producer.init_transactions(10)
    seconds = time.monotonic() - began
    producer.poll(0.1)
    return seconds >= 0.5 and 'No brokers available' in log.getvalue().partition('Received MetadataResponse')[2]


delayed = any(is_delayed(f't{i}') for i in range(10))
print('a producer found no broker after a Metadata response, and took at least 500 ms:', delayed)
assert delayed, 'the behaviour has changed'
PYTHON
