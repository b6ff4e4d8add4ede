#!/usr/bin/env bash
# The idempotent producer of librdkafka 2.0.2 and 2.15.0 can send a batch ahead of an earlier batch that it must retry.
# When a Produce request fails with a transport error, rd_kafka_msgbatch_handle_Produce_result decrements the
# partition's in-flight count before it requeues the records. If the leader has changed, the new leader's thread can
# send the following batch between the two steps, and the broker returns OUT_OF_ORDER_SEQUENCE_NUMBER. The error is
# fatal in 2.0.2. In 2.15.0 the error is not fatal, but the application must abort its transaction.
#
# The interval between the two steps is normally short, so a log callback pauses the old leader's thread there.
# The broker is librdkafka's own mock cluster. The producer is transactional because the mock cluster checks sequence
# numbers only for transactional producers. The batch that fails has sequence 1. Output seen:
#
#   2.0.2 first sends sequence 2 to the new leader: Broker received an out of order sequence number
#   2.0.2 commit fails with fatal error: sequence desynchronization
#   2.15.0 first sends sequence 2 to the new leader: Broker received an out of order sequence number
#   2.15.0 commit fails with abortable error: skipped sequence numbers
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 -m venv "$work/venv"
cat > "$work/produce.py" <<'PYTHON'
import ctypes
import glob
import os
import re
import sys
import threading
import time
from ctypes import byref, c_char_p, c_int, c_size_t, c_void_p

PRODUCE_API_KEY, COPY_PAYLOAD, TIMEOUT_S = 0, 2, 20
library = ctypes.CDLL(*glob.glob(sys.argv[1] + '/confluent_kafka.libs/librdkafka*'))
text = ctypes.create_string_buffer(1000)
log = []


def call(name, *args):
    return getattr(library, 'rd_kafka_' + name)(*args)


def create(name, *args):
    getattr(library, 'rd_kafka_' + name).restype = c_void_p
    return c_void_p(call(name, *args))


def wait_for_log(pattern):
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        if match := re.search(pattern, '\n'.join(log)):
            return match
        time.sleep(0.05)
    raise TimeoutError(f'librdkafka did not log "{pattern}"')


@ctypes.CFUNCTYPE(None, c_void_p, c_int, c_char_p, c_char_p)
def on_log(client, level, facility, message):
    log.append(message.decode())
    # The old leader's thread logs this line after it decrements the in-flight count and before it requeues the batch.
    if b'encountered error: Local: Broker transport failure' in message:
        wait_for_log(r'/2: .*Produce MessageSet')


def create_producer(settings):
    conf = create('conf_new')
    for name, value in settings.items():
        assert call('conf_set', conf, name.encode(), value.encode(), text, c_size_t(len(text))) == 0, text.value
    call('conf_set_log_cb', conf, on_log)
    return create('new', 0, conf, text, c_size_t(len(text)))


def produce(value):
    assert call('produce', topic, 0, COPY_PAYLOAD, value, c_size_t(len(value)), None, c_size_t(0), None) == 0


# Broker 1 is the old leader, broker 2 the new leader and broker 3 the transaction coordinator.
cluster = create('mock_cluster_new', create_producer({}), 3)
call('mock_topic_create', cluster, b't', 1, 3)
call('mock_partition_set_leader', cluster, b't', 0, 1)
call('mock_coordinator_set', cluster, b'transaction', b'x', 3)
servers = ctypes.string_at(create('mock_cluster_bootstraps', cluster)).decode()
producer = create_producer({'bootstrap.servers': servers, 'enable.idempotence': 'true', 'transactional.id': 'x',
                            'debug': 'msg,eos,queue,protocol'})
topic = create('topic_new', producer, b't', None)
assert not create('init_transactions', producer, TIMEOUT_S * 1000)
assert not create('begin_transaction', producer)
produce(b'sequence 0')
assert call('flush', producer, TIMEOUT_S * 1000) == 0

# The leader changes. The Metadata request goes first because it could otherwise wait behind the Produce request.
# The round-trip time keeps the producer unaware of the change until it has sent sequence 1.
call('mock_partition_set_leader', cluster, b't', 0, 2)
for broker_id in 1, 2, 3:
    call('mock_broker_set_rtt', cluster, broker_id, 2000)
log.clear()
threading.Thread(target=call, args=('metadata', producer, 0, topic, byref(c_void_p()), TIMEOUT_S * 1000)).start()
wait_for_log('Sent MetadataRequest')

# The producer still sends sequence 1 to broker 1, which does not append it. The response never arrives.
call('mock_broker_push_request_error_rtts', cluster, 1, PRODUCE_API_KEY, c_size_t(1), 0, 600_000)
produce(b'sequence 1')

# The producer learns of the new leader, whose thread correctly sends nothing while sequence 1 is in flight.
wait_for_log(r'/2: .*waiting for 1 in-flight request')
produce(b'sequence 2')

# Broker 1 disconnects. The round-trip time lets its thread finish with the failed batch before broker 2 responds.
call('mock_broker_set_rtt', cluster, 2, 1000)
call('mock_broker_set_down', cluster, 1)
sequence = wait_for_log(r'/2: .*Produce MessageSet.*BaseSeq (\d+)')[1]
response = wait_for_log(r'/2: .*BaseSeq \d+\) (?:encountered error: Broker: )?(delivered|[^(]+(?= \())')[1]
wait_for_log(r'InTransaction -> \w+Error')
error = create('commit_transaction', producer, TIMEOUT_S * 1000)
kind = 'fatal' if call('error_is_fatal', error) else 'abortable' if call('error_txn_requires_abort', error) else 'other'
reason = ctypes.string_at(create('error_string', error)).decode()
reason = re.sub(r'.* failed due to | with broker .*', '', reason)
version = ctypes.string_at(create('version_str')).decode()
print(f'{version} first sends sequence {sequence} to the new leader: {response}')
print(f'{version} commit fails with {kind} error: {reason}', flush=True)
# A normal exit would shut the interpreter down while librdkafka's threads still call on_log.
os._exit(0)
PYTHON
for version in 2.0.2 2.15.0; do
    # Only the bundled C library is loaded, so the wheel for Python 3.11 works with any interpreter.
    "$work/venv/bin/pip" install -q --disable-pip-version-check --no-deps --only-binary :all: --python-version 3.11 \
        --target "$work/$version" "confluent-kafka==$version"
    timeout 60 "$work/venv/bin/python" "$work/produce.py" "$work/$version" >> "$work/output"
done
cat "$work/output"
diff - "$work/output" <<'EXPECTED' || { echo 'the behaviour has changed' >&2; exit 1; }
2.0.2 first sends sequence 2 to the new leader: Broker received an out of order sequence number
2.0.2 commit fails with fatal error: sequence desynchronization
2.15.0 first sends sequence 2 to the new leader: Broker received an out of order sequence number
2.15.0 commit fails with abortable error: skipped sequence numbers
EXPECTED
