"""librdkafka, aiokafka and kafka-python with their default settings. ../clients.py describes the input and the output.

Usage: client.py librdkafka|aiokafka|kafka-python produce|consume BOOTSTRAP TOPIC [SETTING=VALUE...]

Only the consumer of librdkafka takes settings.
"""

import asyncio
import functools
import os
import select
import sys
import threading

lazy import aiokafka
lazy import confluent_kafka
lazy import kafka

LIBRARY, ROLE, BOOTSTRAP, TOPIC, *SETTINGS = sys.argv[1:]


def print_line(*words):
    """Uses one write, because several threads print."""
    os.write(1, (' '.join(map(str, words)) + '\n').encode())


def print_result(value, error):
    if error:
        print_line('failed', value.decode(), repr(error))
    else:
        print_line('acknowledged', value.decode())


def print_record(value, partition, offset):
    print_line('received', value.decode(), partition, offset)


def is_input_open():
    return not select.select([sys.stdin], [], [], 0)[0]


def produce_with_librdkafka():
    producer = confluent_kafka.Producer({'bootstrap.servers': BOOTSTRAP})

    def serve_callbacks():
        while True:
            producer.poll(1)

    threading.Thread(target=serve_callbacks, daemon=True).start()
    for value in map(bytes.strip, sys.stdin.buffer):
        try:
            producer.produce(TOPIC, value, value, on_delivery=lambda error, record: print_result(record.value(), error))
        except confluent_kafka.KafkaException as error:
            print_result(value, error)


def consume_with_librdkafka():
    settings = dict(setting.split('=', 1) for setting in SETTINGS)
    with confluent_kafka.Consumer({'bootstrap.servers': BOOTSTRAP, 'group.id': TOPIC} | settings) as consumer:
        consumer.subscribe([TOPIC])
        while is_input_open():
            record = consumer.poll(1)
            if record is None:
                continue
            if record.error():
                print_line('error', record.error())
            else:
                print_record(record.value(), record.partition(), record.offset())


async def produce_with_aiokafka():
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with aiokafka.AIOKafkaProducer(bootstrap_servers=BOOTSTRAP.split(',')) as producer:
        while value := (await lines.readline()).strip():
            try:
                delivery = await producer.send(TOPIC, value, value)
            except aiokafka.errors.KafkaError as error:
                print_result(value, error)
            else:
                delivery.add_done_callback(lambda done, value=value: print_result(value, done.exception()))


async def consume_with_aiokafka():
    async with aiokafka.AIOKafkaConsumer(TOPIC, bootstrap_servers=BOOTSTRAP.split(','), group_id=TOPIC) as consumer:
        while is_input_open():
            for records in (await consumer.getmany(timeout_ms=1000)).values():
                for record in records:
                    print_record(record.value, record.partition, record.offset)


def produce_with_kafka_python():
    producer = kafka.KafkaProducer(bootstrap_servers=BOOTSTRAP.split(','))
    for value in map(bytes.strip, sys.stdin.buffer):
        delivery = producer.send(TOPIC, value, value)
        delivery.add_callback(lambda _, value=value: print_result(value, None))
        delivery.add_errback(functools.partial(print_result, value))


def consume_with_kafka_python():
    with kafka.KafkaConsumer(TOPIC, bootstrap_servers=BOOTSTRAP.split(','), group_id=TOPIC) as consumer:
        while is_input_open():
            for records in consumer.poll(timeout_ms=1000).values():
                for record in records:
                    print_record(record.value, record.partition, record.offset)


{
    ('librdkafka', 'produce'): produce_with_librdkafka,
    ('librdkafka', 'consume'): consume_with_librdkafka,
    ('aiokafka', 'produce'): lambda: asyncio.run(produce_with_aiokafka()),
    ('aiokafka', 'consume'): lambda: asyncio.run(consume_with_aiokafka()),
    ('kafka-python', 'produce'): produce_with_kafka_python,
    ('kafka-python', 'consume'): consume_with_kafka_python,
}[LIBRARY, ROLE]()
