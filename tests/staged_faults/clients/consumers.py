"""Runs each librdkafka consumer in a thread. applications.py describes the input and the output."""
import contextlib
import os
import struct
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition

MAX_BATCH_RECORDS = 500  # The default of max.poll.records in Java.
OUTPUT_LOCK = threading.Lock()


class Member(threading.Thread):
    def __init__(self, name):
        super().__init__(name=name)
        self.options, self.processed, self.busy_until, self.is_rewound = {'client.id': name}, [], 0, False

    def number(self, key):
        return float(self.options.get(key, 0))

    def report(self, *words):
        with OUTPUT_LOCK:
            print(' '.join(map(str, (self.name, *words))), flush=True)

    def report_processed(self):
        if self.processed:
            self.report('processed', *self.processed)
            self.processed.clear()

    def work(self):
        """Sleeps for several records at once, and makes up for a late wake-up, so that the rate does not depend on the machine's load."""
        now = time.monotonic()
        self.busy_until = max(self.busy_until, now - 0.5) + self.number('record_ms') / 1000
        if self.busy_until > now + 0.2:
            self.report_processed()
            time.sleep(self.busy_until - now)

    def handle_marked(self):
        self.report_processed()
        if 'exit' in self.options:
            self.report('crashing')
            if self.options['exit'] == 'kill':
                threading.Event().wait()
            raise KafkaException('the handler failed')
        time.sleep(self.number('job_ms') / 1000)

    def process(self, consumer, record):
        sequence, is_marked = struct.unpack_from('>i?', record.value())
        if is_marked and self.number('retry_ms'):
            self.report('retrying')
            consumer.seek(TopicPartition(record.topic(), record.partition(), record.offset()))
            self.report_processed()
            time.sleep(self.number('retry_ms') / 1000)
            return
        if is_marked:
            self.handle_marked()
        self.processed.append('%d:%d' % (record.partition(), sequence))
        if self.options.get('enable.auto.offset.store') == 'false':
            consumer.store_offsets(record)
        if self.options.get('enable.auto.commit') == 'false' and not self.is_rewound:
            consumer.commit(record, asynchronous=False)
            self.report_processed()
        self.work()

    def process_batch(self, consumer):
        """Returns the number of records. They are polled singly, because librdkafka may commit all that a poll has returned."""
        count = 0
        while count < MAX_BATCH_RECORDS and not self.number('stop') and (record := consumer.poll(0 if count else 1)) is not None:
            if not record.error():
                self.process(consumer, record)
                count += 1
            elif record.error().fatal() or record.error().code() == KafkaError._FATAL:
                raise KafkaException(record.error())
            else:
                self.report('error', record.error())
        self.report_processed()
        return count

    def consume(self, consumer):
        topics, assigned = self.options['topics'].split(','), []
        if self.number('assign'):
            consumer.assign([TopicPartition(topics[0], number) for number in range(int(self.number('assign')))])
        else:
            consumer.subscribe(topics)
        while not self.number('stop'):
            if self.number('rewind') and not self.is_rewound:
                self.is_rewound = True
                for entry in consumer.committed(consumer.assignment()):
                    consumer.seek(TopicPartition(entry.topic, entry.partition, max(entry.offset - int(self.number('rewind')), 0)))
                self.report('rewound')
            count = self.process_batch(consumer)
            if assigned != (current := [entry.partition for entry in consumer.assignment() if entry.topic == topics[0]]):
                assigned = current
                self.report('assigned', *assigned)
            if count and self.number('crash'):
                raise KafkaException('the handler failed')
            if count and self.number('batch_ms'):
                self.report('blocked')
                began = time.monotonic()
                while time.monotonic() < began + self.number('batch_ms') / 1000 and not self.number('stop'):
                    time.sleep(0.25)

    def run(self):
        settings = {key: value for key, value in dict(self.options).items() if '.' in key}
        while not self.number('stop'):
            try:
                with contextlib.closing(Consumer(settings)) as consumer:
                    self.consume(consumer)
            except KafkaException as error:
                self.report('error', error)
                if 'exit' in self.options:
                    os._exit(1)
                self.report('assigned')
                time.sleep(3)
        self.report('stopped')


members = {}
for name, *pairs in map(str.split, sys.stdin):
    member = members.setdefault(name, Member(name))
    member.options.update(pair.split('=') for pair in pairs)
    if member.ident is None:
        member.start()
os._exit(0)
