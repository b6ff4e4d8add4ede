"""A librdkafka consumer of JSON records that exits at the first value that is not JSON, and is started again.

    crashing_consumer.py BOOTSTRAP GROUP TOPIC PROTOCOL close|kill

It prints the offset of each processed record, and `crash`. It commits after every fifth record, so the committed offset can lie before the
bad one. With `kill` it ends by SIGKILL, and so stays a member until its session expires. It ends when its standard input closes.
"""
import json
import os
import select
import signal
import sys

import confluent_kafka

bootstrap, group, topic, protocol, ending = sys.argv[1:]


def is_dismissed(seconds):
    return bool(select.select([sys.stdin], [], [], seconds)[0])


def consume():
    settings = {'bootstrap.servers': bootstrap, 'group.id': group, 'group.protocol': protocol, 'auto.offset.reset': 'earliest',
                'enable.auto.commit': False, 'log_level': 0}
    if protocol == 'classic':
        settings.update({'session.timeout.ms': 2000, 'heartbeat.interval.ms': 300})
    consumer = confluent_kafka.Consumer(settings)
    consumer.subscribe([topic])
    while not is_dismissed(0):
        record = consumer.poll(0.1)
        if record is None or record.error():
            continue
        try:
            json.loads(record.value())
        except ValueError:
            print('crash', flush=True)
            if ending == 'kill':
                os.kill(os.getpid(), signal.SIGKILL)
            break
        print(record.offset(), flush=True)
        if record.offset() % 5 == 4:
            consumer.commit(record, asynchronous=False)
    consumer.close()


while not is_dismissed(4 if ending == 'kill' else 1):
    if os.fork() == 0:
        consume()
        os._exit(0)
    os.wait()
