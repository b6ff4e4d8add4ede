"""The librdkafka and kafka-python clients of ../test_secure_clients.py. The first argument names the library."""
import itertools
import os
import sys
import threading
import time
import traceback
import unittest

import confluent_kafka
import kafka
from kafka.net.sasl.oauth import AbstractTokenProvider

LIBRARY, CA, KEYSTORE, *CASES = sys.argv[1:]


def report(name, value):
    os.write(1, b'%s %s\n' % (name.encode(), value))


def run_librdkafka(name, address, method, secret):
    config = {'bootstrap.servers': address, 'security.protocol': 'SSL', 'ssl.ca.location': CA, 'broker.address.family': 'v4'}
    if method == 'MTLS':
        config |= {'ssl.key.location': KEYSTORE, 'ssl.certificate.location': KEYSTORE}
    elif method != 'TLS':
        config |= {'security.protocol': 'SASL_SSL', 'sasl.mechanism': method}
        config |= {'oauth_cb': lambda _: (secret, time.time() + 3000)} if method == 'OAUTHBEARER' else {'sasl.username': name, 'sasl.password': secret}
    producer = confluent_kafka.Producer(config | {'enable.idempotence': True})
    consumer = confluent_kafka.Consumer(config | {'group.id': name, 'auto.offset.reset': 'earliest'})

    def send(topic, value):
        errors = []
        producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        return errors[0]

    error = send('forbidden-' + name, b'x')
    assert error.code() == confluent_kafka.KafkaError.TOPIC_AUTHORIZATION_FAILED, error
    consumer.subscribe([name])
    for number in itertools.count():
        error = send(name, b'%d' % number)
        assert error is None, error
        for record in consumer.consume(100, 0.1):
            assert record.error() is None, record.error()
            report(name, record.value())


def run_kafka_python(name, address, method, secret):
    class Tokens(AbstractTokenProvider):
        def token(self):
            return secret

    config = dict(bootstrap_servers=address, security_protocol='SSL', ssl_cafile=CA)
    if method == 'MTLS':
        config.update(ssl_certfile=KEYSTORE, ssl_keyfile=KEYSTORE)
    elif method != 'TLS':
        config.update(security_protocol='SASL_SSL', sasl_mechanism=method, sasl_plain_username=name, sasl_plain_password=secret,
                      sasl_oauth_token_provider=Tokens())
    with unittest.TestCase().assertRaises(kafka.errors.TopicAuthorizationFailedError):
        producer = kafka.KafkaProducer(**config)
        producer.send('forbidden-' + name, b'x').get()
    consumer = kafka.KafkaConsumer(name, group_id=name, auto_offset_reset='earliest', **config)
    for number in itertools.count():
        producer.send(name, b'%d' % number).get()
        report(name, next(consumer).value)
        time.sleep(0.1)


def exit_on_error(failure):
    traceback.print_exception(failure.exc_value)
    os._exit(1)


threading.excepthook = exit_on_error
for case in CASES:
    threading.Thread(target=run_librdkafka if LIBRARY == 'librdkafka' else run_kafka_python, args=case.split(',')).start()
threading.Event().wait()
