"""EchoClients.java for confluent-kafka-python."""
import os
import sys
import threading

from confluent_kafka import Consumer, Producer

BROKERS, *TOPICS = sys.argv[1:]
producers = {topic: Producer({'bootstrap.servers': BROKERS, 'enable.idempotence': True}) for topic in TOPICS}


def report(topic, text):
    os.write(1, ('%s %s\n' % (topic, text)).encode())


def consume(topic):
    consumer = Consumer({'bootstrap.servers': BROKERS, 'group.id': topic, 'auto.offset.reset': 'earliest',
                         'group.protocol': 'consumer' if 'kip848' in topic else 'classic'})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(0.5)
        if message is not None:
            report(topic, 'consumer error: ' + message.error().name() if message.error() else message.value().decode())
        producers[topic].poll(0)


for name in TOPICS:
    threading.Thread(target=consume, args=[name]).start()
for name, value in map(str.split, sys.stdin):
    producers[name].produce(name, value, on_delivery=lambda error, sent: error and report(sent.topic(), 'producer error: ' + error.name()))
os._exit(0)
