#!/usr/bin/env python3
"""Writes COUNT transactions of 50 numbered records and aborts every second one.

    transactional_producer.py ADDRESS TOPIC FIRST COUNT
"""
import sys

from confluent_kafka import Producer

SIZE = 50


def main(address, topic, first, count):
    producer = Producer({'bootstrap.servers': address, 'transactional.id': 'handed-over'})
    producer.init_transactions(60)
    for n in range(first, first + count):
        producer.begin_transaction()
        for i in range(n * SIZE, (n + 1) * SIZE):
            producer.produce(topic, ('%06d%s' % (i, 't' * 900)).encode(), partition=0)
        assert producer.flush(60) == 0
        if n % 2 == 0:
            producer.commit_transaction(60)
        else:
            producer.abort_transaction(60)


if __name__ == '__main__':
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
