#!/usr/bin/env python3
"""Prints "ready", writes each line of its input to the topic `lines` in a transaction, and prints "committed" or "aborted".

    line_transactions.py ADDRESS
"""
import sys

from confluent_kafka import KafkaException, Producer

TIMEOUT_S = 60


def main(address):
    producer = Producer({'bootstrap.servers': address, 'transactional.id': 'lines'})
    producer.init_transactions(TIMEOUT_S)
    print('ready', flush=True)
    for line in sys.stdin:
        producer.begin_transaction()
        producer.produce('lines', line.strip())
        try:
            producer.commit_transaction(TIMEOUT_S)
            print('committed')
        except KafkaException as error:
            print(error, file=sys.stderr)
            producer.abort_transaction(TIMEOUT_S)  # This raises an exception after a fatal error.
            print('aborted')


if __name__ == '__main__':
    main(sys.argv[1])
