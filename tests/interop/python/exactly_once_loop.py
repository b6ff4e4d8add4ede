"""The librdkafka version of java/src/ExactlyOnceLoop.java. Usage: exactly_once_loop.py BOOTSTRAP NAME"""
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

BOOTSTRAP, NAME = sys.argv[1:]
COORDINATOR_ERRORS = (KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS,
                      KafkaError._TRANSPORT, KafkaError._TIMED_OUT, KafkaError._WAIT_COORD)


def retry(function, *args):
    while True:
        # In librdkafka 2.12.1, send_offsets_to_transaction occasionally hangs beyond its timeout. A restart must not
        # change the output.
        restart = threading.Timer(30, os.execv, [sys.executable, [sys.executable, *sys.argv]])
        restart.start()
        try:
            return function(*args, 10)
        except KafkaException as exception:
            error = exception.args[0]
            if error.fatal() or error.txn_requires_abort() or not (error.retriable() or error.code() in COORDINATOR_ERRORS):
                raise
            time.sleep(0.1)
        finally:
            restart.cancel()


config = {'bootstrap.servers': BOOTSTRAP, 'reconnect.backoff.max.ms': 500, 'log_level': 2}
producer = Producer({**config, 'transactional.id': NAME})
consumer = Consumer({**config, 'group.id': NAME, 'auto.offset.reset': 'earliest', 'enable.auto.commit': False,
                     'session.timeout.ms': 6000, 'heartbeat.interval.ms': 500})
retry(producer.init_transactions)
records, count = [], 0
# Records that were polled before a rebalance are delivered again after it.
consumer.subscribe(['input'], on_revoke=lambda *_: records.clear())
while True:
    records.clear()
    while (record := consumer.poll(0 if records else 1)) is not None:
        if not record.error():
            records.append(record)
    if not records:
        continue
    count += 1
    producer.begin_transaction()
    try:
        for record in records:
            producer.produce(NAME, str(2 * int(record.value())), partition=record.partition())
        offsets = {record.partition(): TopicPartition('input', record.partition(), record.offset() + 1) for record in records}
        retry(producer.send_offsets_to_transaction, list(offsets.values()), consumer.consumer_group_metadata())
        time.sleep(0.1)
        if count % 5 != 0:
            retry(producer.commit_transaction)
            continue
    except KafkaException as exception:
        print('Aborting after', exception, flush=True)
    retry(producer.abort_transaction)  # This raises after a fatal error, which fails the test.
    consumer.assign([TopicPartition('input', assigned.partition) for assigned in consumer.assignment()])
