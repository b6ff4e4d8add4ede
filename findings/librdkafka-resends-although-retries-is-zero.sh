#!/usr/bin/env bash
# With retries=0 and without idempotence, librdkafka 2.0.2 and 2.15.0 still send a record again after NOT_LEADER_OR_FOLLOWER.
# A leader also returns that error for a record that it has appended, if it loses the leadership while it waits for the
# followers. So retries=0 does not give at-most-once delivery, and a reported NOT_ENOUGH_REPLICAS, which a broker returns
# before it appends, does not prove that the record is absent. The second attempt waits for about retry.backoff.ms.
#
# The broker is librdkafka's own mock cluster, which answers successive Produce requests with the listed errors.
# The output seen is at the end of this file.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 -m venv "$work/venv"
cat > "$work/produce.py" <<'PYTHON'
import ctypes
import glob
import sys
from ctypes import c_int, c_int64, c_size_t, c_void_p

PRODUCE_API_KEY, COPY_PAYLOAD, NOT_LEADER, NOT_ENOUGH_REPLICAS = 0, 2, 6, 19
library = ctypes.CDLL(*glob.glob(sys.argv[1] + '/confluent_kafka.libs/librdkafka*'))
text = ctypes.create_string_buffer(1000)


def call(name, *args, result=c_int):
    function = getattr(library, 'rd_kafka_' + name)
    function.restype = result
    return c_void_p(function(*args)) if result is c_void_p else function(*args)


def name_of(error):
    return call('err2name', error, result=ctypes.c_char_p).decode()


@ctypes.CFUNCTYPE(None, c_void_p, ctypes.POINTER(c_int), c_void_p)
def on_delivery(client, message, opaque):
    has_waited = call('message_latency', message, result=c_int64) >= 800_000
    print(call('version_str', result=ctypes.c_char_p).decode(), ', '.join(map(name_of, errors)), 'gives', name_of(message[0]),
          'after the backoff' if has_waited else 'at once')


conf = call('conf_new', result=c_void_p)
for name, value in {'test.mock.num.brokers': '1', 'retries': '0', 'retry.backoff.ms': '1000', 'log_level': '0'}.items():
    assert call('conf_set', conf, name.encode(), value.encode(), text, c_size_t(len(text))) == 0, text.value
call('conf_set_dr_msg_cb', conf, on_delivery)
producer = call('new', 0, conf, text, c_size_t(len(text)), result=c_void_p)
cluster = call('handle_mock_cluster', producer, result=c_void_p)
topic = call('topic_new', producer, b't', None, result=c_void_p)
for errors in [NOT_LEADER], [NOT_LEADER, NOT_ENOUGH_REPLICAS], [NOT_ENOUGH_REPLICAS]:
    call('mock_push_request_errors', cluster, PRODUCE_API_KEY, c_size_t(len(errors)), *errors)
    assert call('produce', topic, 0, COPY_PAYLOAD, b'v', c_size_t(1), None, c_size_t(0), None) == 0
    while call('outq_len', producer):
        call('poll', producer, 100)
PYTHON
for version in 2.0.2 2.15.0; do
    # Only the bundled C library is loaded, so the wheel for Python 3.11 works with any interpreter.
    "$work/venv/bin/pip" install -q --disable-pip-version-check --no-deps --only-binary :all: --python-version 3.11 \
        --target "$work/$version" "confluent-kafka==$version"
    timeout 60 "$work/venv/bin/python" "$work/produce.py" "$work/$version" >> "$work/output"
done
cat "$work/output"
diff - "$work/output" <<'EXPECTED' || { echo 'the behaviour has changed' >&2; exit 1; }
2.0.2 NOT_LEADER_FOR_PARTITION gives NO_ERROR after the backoff
2.0.2 NOT_LEADER_FOR_PARTITION, NOT_ENOUGH_REPLICAS gives NOT_ENOUGH_REPLICAS after the backoff
2.0.2 NOT_ENOUGH_REPLICAS gives NOT_ENOUGH_REPLICAS at once
2.15.0 NOT_LEADER_FOR_PARTITION gives NO_ERROR after the backoff
2.15.0 NOT_LEADER_FOR_PARTITION, NOT_ENOUGH_REPLICAS gives NOT_ENOUGH_REPLICAS after the backoff
2.15.0 NOT_ENOUGH_REPLICAS gives NOT_ENOUGH_REPLICAS at once
EXPECTED
