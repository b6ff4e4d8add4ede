"""Two producers of librdkafka that are not idempotent. tests/support/leader_moves.py describes the arguments, the input and the output."""
import os
import select
import sys
import time

from confluent_kafka import Producer

BROKERS, TOPIC, PARTITIONS, PER_SECOND = sys.argv[1:3] + [int(word) for word in sys.argv[3:]]
sent = failed = longest_s = 0


def on_delivery(error, message):
    global failed, longest_s
    failed += error is not None
    longest_s = max(longest_s, message.latency() or 0)


producers = {acks: Producer({'bootstrap.servers': BROKERS, 'acks': acks, 'on_delivery': on_delivery, 'log_level': 2}) for acks in ('1', 'all')}
began, command = time.monotonic(), None
while command not in (b'q', b''):
    while sent <= (time.monotonic() - began) * PER_SECOND:
        for acks, producer in producers.items():
            producer.produce(TOPIC, 'librdkafka acks=%s:%d' % (acks, sent), partition=sent % PARTITIONS)
            producer.poll(0)
        sent += 1
    if select.select([0], [], [], 0.004)[0]:
        command = os.read(0, 1)
        for producer in producers.values():
            producer.flush()
        print(sent, failed, int(longest_s * 1000), flush=True)
        longest_s = 0
