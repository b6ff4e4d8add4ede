"""The broker's CPU time beside Apache Kafka's, on one node. Neither syncs records.

A workload is a generator. It prepares a node, and yields a title, a unit, the units of one run, and that run.
"""

import contextlib
import functools
import itertools
import json
import random
import time

from tests.bench.broker_helpers import BENCHMARK_KAFKA, cpu_us, wait_for
from tests.bench.cloud.runner import NO_SYNC
from tests.bench.features.contest import Contest
from tests.support import resources
from tests.support.cluster import Cluster
from tests.support.record_batch_builder import batch_of

CONNECTIONS = 25
KAFKA_WARM_UP_S = 10
MICROSECONDS = 'CPU µs'


class Node:
    def __init__(self, settings, **options):
        offsets = 'offsets.topic.num.partitions=5', 'offsets.topic.replication.factor=1'
        cluster = Cluster(1, NO_SYNC, *offsets, *settings, **options)
        self.broker = cluster.broker(1)
        if self.broker.software.is_kafka:
            self.broker.format()
        cluster.start()
        stack = resources.register(contextlib.ExitStack())
        self.connections = [stack.enter_context(self.broker.connect()) for _ in range(CONNECTIONS)]
        self.admin = self.connections[0]
        wait_for('the broker', lambda: self.admin.call('Metadata', 4, Topics=[])['Brokers'])

    def create_topic(self, name, configs=()):
        self.admin.create_topic(name, 1, 1, configs)
        query = offset_query(name, -1)
        wait_for('a leader', lambda: offset_in(self.admin.call('ListOffsets', 1, **query)) == 0)

    def call_all(self, api, version, requests):
        """Sends the requests over all connections, with one in flight on each. Returns the last response."""
        for group in itertools.batched(requests, CONNECTIONS, strict=False):
            for connection, fields in zip(self.connections, group, strict=False):
                connection.send_call(api, version, **fields)
            responses = [connection.call_response(api, version) for connection in self.connections[: len(group)]]
        return responses[-1]

    def write(self, topic, batches):
        for batch in batches:
            data = [{'Name': topic, 'PartitionData': [{'Index': 0, 'Records': batch}]}]
            response = self.admin.call('Produce', 7, Acks=-1, TimeoutMs=60000, TopicData=data)
            assert response['Responses'][0]['PartitionResponses'][0]['ErrorCode'] == 0, response

    def measure(self, units, run):
        before_us = cpu_us(self.broker)
        run()
        return (cpu_us(self.broker) - before_us) / units


def offset_query(topic, timestamp_ms):
    partitions = [{'PartitionIndex': 0, 'Timestamp': timestamp_ms}]
    return {'ReplicaId': -1, 'Topics': [{'Name': topic, 'Partitions': partitions}]}


def offset_in(response):
    return response['Topics'][0]['Partitions'][0]['Offset']


def events(count, rng):
    """Returns values of about 200 bytes."""

    def event():
        return {'user': rng.randrange(10**6), 'page': f'/shop/item/{rng.randrange(10**4)}', 'ms': rng.randrange(99)}

    return [json.dumps([event() for _ in range(4)]).encode() for _ in range(count)]


def seek(node):
    rng, first_ms, segment_bytes, records = random.Random(1), int(time.time() * 1000) - 10**6, 1 << 30, 16
    values = [rng.randbytes(1000) for _ in range(records)]
    count = segment_bytes // len(batch_of(values))
    node.create_topic('seek', [('segment.bytes', str(segment_bytes))])
    node.write('seek', (batch_of(values, timestamp_ms=first_ms + number) for number in range(count + 2)))
    time.sleep(10)  # Barnabas keeps the index of a segment in memory until that has been synced.
    places = [rng.randrange(count) for _ in range(2000)]

    def find_times():
        response = node.call_all('ListOffsets', 1, (offset_query('seek', first_ms + place) for place in places))
        assert offset_in(response) == places[-1] * records

    def fetch_query(place):
        partitions = [{'Partition': 0, 'FetchOffset': place * records, 'PartitionMaxBytes': 17000}]
        return {'ReplicaId': -1, 'MaxBytes': 17000, 'Topics': [{'Topic': 'seek', 'Partitions': partitions}]}

    def fetch():
        assert node.call_all('Fetch', 4, map(fetch_query, places))['Responses'][0]['Partitions'][0]['Records']

    yield 'Find an offset by time in a segment of 1 GiB', MICROSECONDS, len(places), find_times
    yield 'Fetch a batch of 16 kB from a random place in it', MICROSECONDS, len(places), fetch


def acls(node):
    stored, count, numbers = 100_000, 200, itertools.count()

    def creations(size):
        common = {'ResourceType': 2, 'ResourcePatternType': 3, 'Host': '*', 'Operation': 3, 'PermissionType': 3}
        return {
            'Creations': [
                {**common, 'ResourceName': f'orders-{number}', 'Principal': f'User:u{number % 500}'}
                for number in itertools.islice(numbers, size)
            ]
        }

    def create(requests, size):
        response = node.call_all('CreateAcls', 1, (creations(size) for _ in range(requests)))
        assert response['Results'][0]['ErrorCode'] == 0, response

    for _ in range(stored // 1000):
        create(1, 1000)
    yield f'Create one ACL among {stored:,}', MICROSECONDS, count, functools.partial(create, count, 1)


def patterns(node):
    stored, count, numbers = 3000, 200, itertools.count()
    for names in itertools.batched((f'team{number % 30}.{number}' for number in range(stored)), 100, strict=True):
        node.admin.create_topics(names, 1, 1)

    def join(requests):
        fields = {'MemberId': 'm', 'RebalanceTimeoutMs': 300000, 'SubscribedTopicNames': [], 'TopicPartitions': []}
        groups = (f'group-{number}' for number in itertools.islice(numbers, requests))
        joins = ({**fields, 'GroupId': group, 'SubscribedTopicRegex': r'team7\..*07'} for group in groups)
        return node.call_all('ConsumerGroupHeartbeat', 1, joins)['ErrorCode'] == 0

    def run():
        assert join(count)
        time.sleep(0.5)  # Kafka resolves the patterns after it has answered.

    node.admin.call('FindCoordinator', 1, Key='any')
    wait_for('the coordinators', lambda: all(join(1) for _ in range(20)))
    yield f'Subscribe by a pattern among {stored:,} topics', MICROSECONDS, count, run


def codecs(node):
    values = events(80, random.Random(1))
    size = len(batch_of(values))
    for topic, title, is_gzip, count in (
        ('producer', 'Produce gzip batches of 16 kB', True, 2000),
        ('gzip', 'Produce to a topic with compression.type=gzip', False, 500),
    ):
        node.create_topic(topic, [('compression.type', topic)])
        batch = batch_of(values, is_gzip=is_gzip)
        data = {'Acks': -1, 'TimeoutMs': 60000}
        data['TopicData'] = [{'Name': topic, 'PartitionData': [{'Index': 0, 'Records': batch}]}]
        node.write(topic, [batch])
        yield title, 'CPU s/GB', count * size / 1000, functools.partial(node.call_all, 'Produce', 7, [data] * count)


def contests(workload, settings, has_kafka):
    ours = Node(settings)
    kafka = Node(settings, software=BENCHMARK_KAFKA) if has_kafka else None
    theirs = workload(kafka) if kafka else None
    for title, unit, units, run in workload(ours):
        contest = Contest(title, unit, functools.partial(ours.measure, units, run))
        run()
        if kafka:
            *_, their_run = next(theirs)
            warm_s = time.monotonic() + KAFKA_WARM_UP_S
            while time.monotonic() < warm_s:
                their_run()
            contest.peer, contest.theirs = 'Kafka', functools.partial(kafka.measure, units, their_run)
        yield contest


AUTHORIZER = (
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
)
ROWS = {
    workload.__name__: functools.partial(contests, workload, settings)
    for workload, settings in ((seek, ()), (acls, AUTHORIZER), (patterns, ()), (codecs, ()))
}
