"""Probes a cluster with librdkafka. Whether these operations succeed is the truth against which verdicts are tested."""
import concurrent.futures
import contextlib
import functools
import itertools
import logging
import threading
import time

from tests.support import resources
from tests.support.downloads import LazyModule, confluent_kafka as kafka

admin = LazyModule('confluent_kafka.admin')
CHANGE_METADATA = 'change metadata'
RECORD_BYTES = 1000
TIMEOUT_S = 8


class Clients:
    """Repeats each operation, such as "write orders-2", every few seconds, with `burst` records for each partition.

    The topics are orders, which a group reads; profiles, which is compacted; and payments, which is written in transactions.
    """

    def __init__(self, cluster, burst=1):
        self.cluster, self.burst = cluster, burst
        self.partitions = range(len(cluster.broker_nodes))
        kinds = 'write orders', 'write profiles', 'connect and write orders', 'read orders'
        operations = ['%s-%d' % pair for pair in itertools.product(kinds, self.partitions)]
        # The (start, end) times of each operation's successes.
        self.successes = {name: [] for name in (*operations, 'commit offsets', 'commit transaction', CHANGE_METADATA)}
        self.acknowledged = set()  # The (topic, partition, key) of each record.
        self.numbers, self.stopping = itertools.count(), threading.Event()
        loops = self._produce, self._connect_and_produce, self._consume, self._transact, self._change_metadata
        pool = concurrent.futures.ThreadPoolExecutor(len(loops))
        self.loops = list(map(pool.submit, loops))
        resources.register(self)

    def succeeded(self, start, end=float('inf')):
        """Returns the operations that had a success which lay wholly between two times."""
        for loop in self.loops:
            if loop.done():
                loop.result()  # A defect in a loop must not pass for an outage.
        return {name for name, times in self.successes.items() if any(start <= began and ended <= end for began, ended in times)}

    def failed(self, start, end=float('inf')):
        """Returns the operations that had no success at all between two times."""
        return {name for name, times in self.successes.items() if not any(start <= ended <= end for _, ended in times)}

    def _record(self, operation, started, error=None):
        if error:
            logging.debug('%s: %s', operation, error)
        else:
            self.successes[operation].append((started, time.monotonic()))

    @contextlib.contextmanager
    def _attempt(self, operation):
        started = time.monotonic()
        try:
            yield
            self._record(operation, started)
        except kafka.KafkaException as error:
            self._record(operation, started, str(error))

    def _config(self, client_id, *settings):
        """The delays are too short to look like an outage, and long enough that retries take little CPU time."""
        return dict(setting.split('=', 1) for setting in (
            'bootstrap.servers=' + self.cluster.bootstrap, 'client.id=' + client_id, 'log_level=0', 'reconnect.backoff.max.ms=2000',
            'topic.metadata.refresh.interval.ms=5000', 'metadata.max.age.ms=900000', 'socket.connection.setup.timeout.ms=5000',
            'reconnect.backoff.ms=1000', 'retry.backoff.ms=400', 'topic.metadata.refresh.fast.interval.ms=400',
            'socket.timeout.ms=%d' % (TIMEOUT_S * 1000), *self.cluster.client_settings, *settings))

    def _producer(self, client_id, *settings):
        return kafka.Producer(self._config(client_id, 'acks=all', 'message.timeout.ms=%d' % (TIMEOUT_S * 1000), *settings))

    def _send(self, producer, topic, operation=None):
        """Writes to every partition, and returns the records in the form of `acknowledged`."""
        def on_delivery(place, error, _):
            self._record('%s %s-%d' % (operation, *place[:2]), started, error)
            if not error:
                self.acknowledged.add(place)
        started, records = time.monotonic(), []
        for partition, _ in itertools.product(self.partitions, range(self.burst)):
            key = b'%d' % (started // 5 if topic == 'profiles' else next(self.numbers))
            records.append((topic, partition, key))
            report = functools.partial(on_delivery, records[-1]) if operation else None
            try:
                producer.produce(topic, bytes(RECORD_BYTES), key, partition, on_delivery=report)
            except kafka.KafkaException as error:
                if not report:
                    raise
                report(str(error), None)
        return records

    def _produce(self):
        # An idempotent producer would stop all partitions after a timeout of one.
        producer = self._producer('shop')
        while not self.stopping.is_set():
            self._send(producer, 'orders', 'write')
            self._send(producer, 'profiles', 'write')
            for _ in range(4):
                time.sleep(0.5)
                producer.poll(0)

    def _connect_and_produce(self):
        while not self.stopping.wait(6):
            producer = self._producer('job')
            self._send(producer, 'orders', 'connect and write')
            producer.flush(TIMEOUT_S)
            del producer

    def _consume(self):
        def on_commit(error, partitions):
            self._record('commit offsets', time.monotonic(), error or next((p.error for p in partitions if p.error), None))
        config = self._config('billing', 'group.id=billing', 'auto.offset.reset=earliest', 'auto.commit.interval.ms=2000',
                              'session.timeout.ms=10000', 'fetch.wait.max.ms=2000')
        with contextlib.closing(kafka.Consumer(dict(config, on_commit=on_commit))) as consumer:
            consumer.subscribe(['orders'])
            while not self.stopping.is_set():
                started = time.monotonic()
                for partition, error in {record.partition(): record.error() for record in consumer.consume(10000, 0.5)}.items():
                    self._record('read orders-%s' % partition, started, error)

    def _transact(self):
        idle = None  # A producer is replaced after any error, as if its application had restarted.
        while not self.stopping.wait(3):
            with self._attempt('commit transaction'):
                producer, idle = idle, None
                if producer is None:
                    producer = self._producer('checkout', 'transactional.id=checkout')
                    producer.init_transactions(TIMEOUT_S)
                producer.begin_transaction()
                records = self._send(producer, 'payments')
                producer.commit_transaction(TIMEOUT_S)
                self.acknowledged.update(records)
                idle = producer

    def _change_metadata(self):
        """Shows whether the quorum works. The change of a broker's setting goes through that broker, so each gets its turn."""
        def on_done(started, future):
            self._record(CHANGE_METADATA, started, future.exception())
        client = admin.AdminClient(self._config('operator', *self.cluster.admin_settings))
        nodes = itertools.cycle(self.cluster.broker_nodes)
        while not self.stopping.wait(1.5):
            entry = admin.ConfigEntry('log.cleaner.backoff.ms', str(15000 + next(self.numbers) % 997),
                                      incremental_operation=admin.AlterConfigOpType.SET)
            resource = admin.ConfigResource('broker', str(next(nodes).node_id), incremental_configs=[entry])
            done = functools.partial(on_done, time.monotonic())
            future = client.incremental_alter_configs([resource], request_timeout=TIMEOUT_S)[resource]
            future.add_done_callback(done)
            client.poll(0)

    def missing_records(self):
        """Reads all topics, and returns the places of the records that were acknowledged before the call and are not there."""
        missing = set(self.acknowledged)
        config = self._config('audit', 'group.id=audit', 'enable.auto.commit=false', 'isolation.level=read_committed')
        with contextlib.closing(kafka.Consumer(config)) as consumer:
            consumer.assign([kafka.TopicPartition(*pair, kafka.OFFSET_BEGINNING) for pair in {place[:2] for place in missing}])
            progressed = time.monotonic()
            while missing and time.monotonic() < progressed + 60:
                for record in consumer.consume(10000, 0.5):
                    if (place := (record.topic(), record.partition(), record.key())) in missing:
                        missing.remove(place)
                        progressed = time.monotonic()
        return sorted(missing)

    def close(self):
        self.stopping.set()
        concurrent.futures.wait(self.loops, 5)
