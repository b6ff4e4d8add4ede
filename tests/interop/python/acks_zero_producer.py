"""A producer with acks=0. tests/interop/test_acks_zero.py describes the input and the output.

Usage: acks_zero_producer.py librdkafka|kafka-python|aiokafka BROKERS TOPIC [KEY=VALUE for librdkafka...]
"""

import asyncio
import sys

import aiokafka
import confluent_kafka
import kafka

LIBRARY, BROKERS, TOPIC, *SETTINGS = sys.argv[1:]


def print_error(error, _record=None):
    if error is not None:
        print(repr(error), flush=True)


def write_with_librdkafka():
    config = {'bootstrap.servers': BROKERS, 'acks': 0, 'log_level': 2, 'on_delivery': print_error}
    producer = confluent_kafka.Producer(config | dict(setting.split('=', 1) for setting in SETTINGS))
    for value in map(bytes.strip, sys.stdin.buffer):
        producer.produce(TOPIC, value, value)
        producer.poll(0)
    producer.flush()


def write_with_kafka_python():
    producer = kafka.KafkaProducer(bootstrap_servers=BROKERS.split(','), acks=0)
    for value in map(bytes.strip, sys.stdin.buffer):
        producer.send(TOPIC, value, value).add_errback(print_error)
    producer.close()


async def write_with_aiokafka():
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with aiokafka.AIOKafkaProducer(bootstrap_servers=BROKERS.split(','), acks=0) as producer:
        while value := (await lines.readline()).strip():
            delivery = await producer.send(TOPIC, value, value)
            delivery.add_done_callback(lambda done: print_error(done.exception()))


match LIBRARY:
    case 'librdkafka':
        write_with_librdkafka()
    case 'kafka-python':
        write_with_kafka_python()
    case 'aiokafka':
        asyncio.run(write_with_aiokafka())
