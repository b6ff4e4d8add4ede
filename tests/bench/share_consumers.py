"""Compares the CPU time per acknowledged record of Barnabas and Apache Kafka, with share consumers on one partition.

    python3 -m tests.bench.share_consumers [CONSUMERS [PAIRS [WARM_UP_ROUNDS]]]

In each round, a new group of 20 consumers reads a backlog of 100 MB, in batches of 16 kB as the Java producer writes them.
The consumers send what the Java client sends by default: each ShareFetch asks for 500 records and accepts the previous ones.
They send no heartbeats. There are rows for two record sizes, without fsync and with an fsync before each acknowledgement.

The brokers take turns, and the figures are medians. Kafka's JIT compiler threads are not counted.
BARNABASD selects the binary. Use an idle machine.

The target is a third of Kafka's CPU time.
"""
import itertools
import select
import sys

from tests.bench import broker_helpers as helpers
from tests.bench.broker_helpers import BENCHMARK_KAFKA, wait_for
from tests.support.cluster import Cluster
from tests.support.kafka_client import Conn
from tests.support.protocol_codec import load_apis
from tests.support.record_batch_builder import batch
from tests.support.software import CLUSTER_ID, THIS_BUILD

NEVER = 2 ** 63 - 1
SETTINGS = ['log.flush.interval.messages=%d' % NEVER, 'share.coordinator.state.topic.num.partitions=1',
            'share.coordinator.state.topic.replication.factor=1', 'share.coordinator.state.topic.min.isr=1']
BACKLOG_BYTES, BATCH_BYTES, RECORD_SIZES = 100_000_000, 16_000, (100, 1000)
ACCEPT = 1
GROUP_NUMBERS = itertools.count()


class Client:
    def __init__(self, apis, address):
        self.apis, self.conn, self.pending = apis, Conn(address), None

    def send(self, api, version, **body):
        self.pending = self.apis[api], version
        frame = self.apis[api].encode_request(version, 1, 'bench', body)
        self.conn.sock.sendall(len(frame).to_bytes(4, 'big') + frame)

    def receive(self):
        api, version = self.pending
        return api.decode_response(version, 1, self.conn.receive(int.from_bytes(self.conn.receive(4), 'big')))

    def call(self, api, version, **body):
        self.send(api, version, **body)
        return self.receive()


def consume(client, group, member, topic_id):
    """A generator that sends a request, and then yields how many records the previous one has acknowledged."""
    acquired, confirmed = [], 0
    for epoch in itertools.count():
        batches = [dict(FirstOffset=one['FirstOffset'], LastOffset=one['LastOffset'], AcknowledgeTypes=[ACCEPT]) for one in acquired]
        topics = [dict(TopicId=topic_id, Partitions=[dict(AcknowledgementBatches=batches)])] if batches or epoch == 0 else []
        client.send('ShareFetch', 2, GroupId=group, MemberId=member, ShareSessionEpoch=epoch, MaxWaitMs=500, MinBytes=1,
                    MaxBytes=50 << 20, MaxRecords=500, BatchSize=500, Topics=topics)
        yield confirmed
        response = client.receive()
        results = [one for topic in response['Responses'] for one in topic['Partitions']]
        assert not response['ErrorCode'] and not any(one['ErrorCode'] or one['AcknowledgeErrorCode'] for one in results), response
        confirmed = sum(one['LastOffset'] + 1 - one['FirstOffset'] for one in acquired)
        acquired = results[0]['AcquiredRecords'] if results else []
        assert all(one['DeliveryCount'] == 1 for one in acquired), 'a record was delivered twice'


class Side:
    def __init__(self, apis, kind):
        self.apis, self.cluster = apis, Cluster(1, *SETTINGS, software=kind).start()
        self.broker = self.cluster.broker(1)
        self.admin = Client(apis, self.broker.address)
        self.topics = {size: self.fill_topic(size) for size in RECORD_SIZES}
        wait_for('the share coordinator', lambda: self.admin.call(
            'FindCoordinator', 6, KeyType=2, CoordinatorKeys=['g:%s:0' % CLUSTER_ID])['Coordinators'][0]['ErrorCode'] == 0)

    def fill_topic(self, record_bytes):
        name, records = 't%d' % record_bytes, batch(BATCH_BYTES // record_bytes, record_bytes)
        assert self.admin.conn.create_topic(name, 1, 1) == 0
        for _ in range(BACKLOG_BYTES // BATCH_BYTES):
            wait_for('a record batch', lambda: self.admin.conn.produce(name, {0: records})[0][0] == 0)
        return self.admin.call('Metadata', 12, Topics=[dict(Name=name)])['Topics'][0]['TopicId']

    def measure(self, consumer_count, record_bytes):
        """Returns the broker's CPU time per acknowledged record in nanoseconds."""
        group, topic_id, total = 'g%d' % next(GROUP_NUMBERS), self.topics[record_bytes], BACKLOG_BYTES // record_bytes
        wait_for('the state of the group', lambda: self.admin.call('InitializeShareGroupState', 0, GroupId=group, Topics=[
            dict(TopicId=topic_id, Partitions=[dict(StartOffset=0)])])['Results'][0]['Partitions'][0]['ErrorCode'] == 0)
        clients = [Client(self.apis, self.broker.address) for _ in range(consumer_count)]
        before = helpers.cpu_us(self.broker)
        consumers = {client.conn.sock: consume(client, group, 'm%d' % i, topic_id) for i, client in enumerate(clients)}
        acknowledged = sum(map(next, consumers.values()))
        while acknowledged < total:
            ready = select.select(consumers, [], [], 60)[0] or sys.exit('the broker did not respond within 60 s')
            acknowledged += sum(next(consumers[sock]) for sock in ready)
        used_us = helpers.cpu_us(self.broker) - before
        for sock in consumers:
            sock.close()
        return 1000 * used_us / total


def compare(consumer_count=20, pairs=5, warm_up_rounds=40):
    apis = load_apis()
    sides = [Side(apis, kind) for kind in (BENCHMARK_KAFKA, THIS_BUILD)]
    for i in range(warm_up_rounds):  # The cost should have stopped falling.
        cost = sides[0].measure(consumer_count, RECORD_SIZES[0])
        print('warming up Kafka: round %d of %d, %.0f ns per record' % (i + 1, warm_up_rounds, cost), file=sys.stderr)
    for label, interval in ('no fsync', NEVER), ('fsync', 1):
        for side in sides:
            assert side.admin.conn.set_broker_config('', 'log.flush.interval.messages', str(interval)) == 0
        for size in RECORD_SIZES:
            rounds = [[side.measure(consumer_count, size) for side in sides] for _ in range(1 + pairs)]
            helpers.report('%d bytes, %s' % (size, label), 'ns', rounds[1:])
    for side in sides:
        side.cluster.close()


if __name__ == '__main__':
    if not all(argument.isdigit() for argument in sys.argv[1:]):
        sys.exit(__doc__)
    compare(*map(int, sys.argv[1:]))
