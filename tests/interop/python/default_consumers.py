"""Runs one consumer with default settings, and prints the value of each record, until its standard input ends.

default_consumers.py CLIENT BROKERS TOPIC
"""

import asyncio
import sys
import threading
from functools import partial

CLIENT, BROKERS, TOPIC = sys.argv[1:]
stopped = threading.Event()


def report(values):
    for value in values:
        print(value.decode(), flush=True)


def run_librdkafka(settings):
    from confluent_kafka import Consumer

    consumer = Consumer({'bootstrap.servers': BROKERS, 'group.id': TOPIC} | settings)
    consumer.subscribe([TOPIC])
    while not stopped.is_set():
        report(message.value() for message in consumer.consume(100, 0.2) if not message.error())
    consumer.close()


def run_kafka_python():
    from kafka import KafkaConsumer

    consumer = KafkaConsumer(TOPIC, bootstrap_servers=BROKERS, group_id=TOPIC)
    while not stopped.is_set():
        report(record.value for records in consumer.poll(200).values() for record in records)
    consumer.close()


async def run_aiokafka():
    from aiokafka import AIOKafkaConsumer

    async with AIOKafkaConsumer(TOPIC, bootstrap_servers=BROKERS, group_id=TOPIC) as consumer:
        while not stopped.is_set():
            fetched = await consumer.getmany(timeout_ms=200)
            report(record.value for records in fetched.values() for record in records)


def await_end_of_input():
    sys.stdin.read()
    stopped.set()


threading.Thread(target=await_end_of_input, daemon=True).start()
{
    'librdkafka': partial(run_librdkafka, {}),
    'librdkafka-cooperative': partial(run_librdkafka, {'partition.assignment.strategy': 'cooperative-sticky'}),
    'librdkafka-kip848': partial(run_librdkafka, {'group.protocol': 'consumer'}),
    'kafka-python': run_kafka_python,
    'aiokafka': lambda: asyncio.run(run_aiokafka()),
}[CLIENT]()
