"""Mirrors topics with every kind of gap from Apache Kafka, from Kafka with ZooKeeper and from Barnabas, and reads them with five clients.

Each client program takes an address, a group and topics. It consumes with read_committed, commits automatically, and prints
"TOPIC PARTITION OFFSET TIMESTAMP KEY VALUE HEADER=VALUE..." for each record, with bytes in hexadecimal. It exits on any error.
The tests of one source share its clusters, and the last one promotes the topics.
"""
import collections
import re
import time

import pytest

from tests.interop.differential import batch_codec
from tests.interop.mirror_fixture import (CODECS, DESTINATION_RIGHTS, KAFKA_2_8, SOURCE_RIGHTS, SOURCES, TOPIC, Mirror, Process, Producer,
                                          Workload, fetch_batches, group_offsets, log_starts, new_node, retried, set_configs, stable_ends,
                                          start_secured, stored_records)
from tests.interop.mixed_cluster import call, stop_and_check
from tests.support.cluster import read, wait_for
from tests.support.downloads import INTEROP, go_command, node_command, python_command
from tests.support.java import java_client
from tests.support.software import THIS_BUILD

pytestmark = pytest.mark.interop

CLIENTS = {'java': lambda: java_client('PrintingConsumer', 'consumer', log_level='error'),
           'librdkafka': lambda: python_command(INTEROP / 'python/printing_consumer.py'),
           'franz-go': lambda: [*go_command('printing_consumer'), 'franz-go'],
           'kafka-go': lambda: [*go_command('printing_consumer'), 'kafka-go'],
           'kafkajs': lambda: node_command('printing_consumer.js')}
# The source's broker settings, and the topic settings that inherit them. No value is a default.
INHERITED = {'log.retention.hours=2000': ('retention.ms', '7200000000'), 'log.retention.bytes=5000000000': ('retention.bytes', '5000000000'),
             'message.max.bytes=3000000': ('max.message.bytes', '3000000'), 'log.segment.bytes=50000000': ('segment.bytes', '50000000'),
             'log.cleaner.delete.retention.ms=200000000': ('delete.retention.ms', '200000000')}
TOPICS = (*Workload.TOPICS, 'tailed')
OLD_FORMATS = {'v0': '0.9.0', 'v1': '0.10.2', 'upgraded': '0.10.2'}  # Topics, and their message.format.version.
GROUP_CONFIG = 32


@pytest.fixture(scope='module', params=['kafka', 'barnabas', pytest.param('kafka-2.8', marks=pytest.mark.long)])
def workload(request):
    source = start_secured(new_node(SOURCES[request.param], *INHERITED), SOURCE_RIGHTS)
    filled = Workload(source)
    with source.connect() as conn:
        assert not any(conn.create_topics(['tailed', 'emptied'], 1, 1).values())
        Producer(source, {('emptied', 0): []}).send('emptied', 0, [filled.entry(b'key')] * 9)
        assert conn.delete_records('emptied', 0, 9) == 0
    return filled


@pytest.fixture(scope='module')
def mirror(workload):
    running = Mirror(workload.node, start_secured(new_node(THIS_BUILD), DESTINATION_RIGHTS))
    running.wait_copied(*TOPICS)
    return running


class Consumer(Process):
    def __init__(self, group, node, command):
        self.node = node
        retried(node, 'FindCoordinator', 1, Key=group)
        super().__init__(group, node.root, [*command, node.address, group, *TOPICS])

    def records(self):
        """Returns {(topic, partition): [(offset, the rest of the line)]}."""
        records = {}
        for line in read(self.out_path).split('\n')[:-1]:
            topic, partition, offset, rest = line.split(' ', 3)
            records.setdefault((topic, int(partition)), []).append((int(offset), rest))
        return records

    def wait_last_records(self, expected):
        def unread():
            records = self.records()
            return [key for key in expected if key not in records or records[key][-1][0] < expected[key][-1].offset]
        self.wait('no unread partitions', unread, [])


def as_printed(expected):
    return {key: [(record.offset, ' '.join([str(record.timestamp), (record.key or b'').hex(), (record.value or b'').hex(),
                                            *('%s=%s' % (name.decode(), value.hex()) for name, value in record.headers)]))
                  for record in records] for key, records in expected.items()}


def check_records(workload, mirror):
    mirror.wait_copied(*TOPICS)
    for (topic, partition), records in workload.expected().items():
        assert stored_records(mirror.destination, topic, partition) == records, (topic, partition)
        for batch in fetch_batches(mirror.destination, topic, partition, records[0].offset):
            assert batch['ProducerId'] == -1 and not batch['Attributes'] & batch_codec.TRANSACTIONAL, batch
            if batch['Entries'] and not batch['Attributes'] & batch_codec.CONTROL:
                assert batch['Attributes'] & batch_codec.CODEC_MASK == partition, batch


def test_records_arrive_equal(workload, mirror):
    check_records(workload, mirror)
    mirror.wait_copied('emptied')
    starts = {('emptied', 0): 9, **{('plain', codec): 3 + codec for codec in CODECS}}
    assert log_starts(mirror.destination, 'plain', 'emptied') == log_starts(mirror.source, 'plain', 'emptied') == starts


def test_inherited_settings_arrive(mirror):
    for topic, own in ('plain', {}), ('compacted', {'cleanup.policy': 'compact'}):
        result, = call(mirror.destination, 'DescribeConfigs', 1, Resources=[dict(ResourceType=TOPIC, ResourceName=topic, ConfigurationKeys=None)])['Results']
        expected = dict(INHERITED.values(), **own)
        assert {config['Name']: config['Value'] for config in result['Configs'] if config['Name'] in expected} == expected


def tail_transactions(workload, mirror):
    """Each step is copied by itself, so the consumers get many responses in a row without a record.

    librdkafka 2.0.2 and 2.12.1 would report MSG_SIZE_TOO_LARGE after 11 responses with only empty batches.
    """
    for is_committed in [True] * 15 + [False] * 25 + [True, False] * 5 + [False] * 15:
        workload.first.send('tailed', 0, [workload.entry(b'key')])
        workload.first.end_transaction(is_committed)
        mirror.wait_copied('tailed')


@pytest.fixture(scope='module')
def consumers(workload, mirror):
    """{client: (its consumer of the source, its consumer of the destination)}, which have been running during further transactions.

    The two have different groups, because the mirror copies the offsets of the source's group.
    """
    pairs = {client: (Consumer(client + '-source', mirror.source, command()), Consumer(client + '-destination', mirror.destination, command()))
             for client, command in CLIENTS.items()}
    for pair in pairs.values():
        for consumer in pair:
            consumer.wait_last_records(workload.expected())
    tail_transactions(workload, mirror)
    workload.open.end_transaction(True)
    check_records(workload, mirror)
    return pairs


@pytest.mark.parametrize('client', CLIENTS)
def test_client_reads_as_on_source(workload, mirror, consumers, client):
    def lags(consumer):
        offsets = group_offsets(consumer.node, consumer.name)
        ends = stable_ends(mirror.source, *TOPICS)
        if client == 'franz-go':  # It does not commit past a marker, and so shows lag on Kafka too.
            ends = {key: records[-1].offset + 1 for key, records in workload.expected().items()}
        if client == 'kafkajs':  # It commits past a marker only when it has processed a record of some partition.
            workload.write(workload.plain, 'append-time')
            ends = {key: end for key, end in ends.items() if key[0] != 'append-time'}
        return {key: end - offsets.get(key, 0) for key, end in ends.items() if offsets.get(key) != end}

    for consumer in consumers[client]:
        consumer.wait('no lag', lambda: lags(consumer), {})
    expected = workload.expected()
    for consumer in consumers[client]:
        consumer.wait_last_records(expected)
    on_source, on_destination = (consumer.records() for consumer in consumers[client])
    if client != 'kafka-go':
        assert on_source == on_destination == as_printed(expected)
        return
    # kafka-go 0.4.51 also delivers markers and aborted records, and ignores LogAppendTime.
    for key, records in expected.items():
        committed = {record.offset for record in records}
        data = [line for line in on_destination[key] if not line[1].endswith(' 00000001 000000000000')]
        assert data == [line for line in on_source[key] if line[0] in committed] and len(data) == len(records), key
        assert dict(on_destination[key]).keys() <= dict(on_source[key]).keys(), key


@pytest.mark.usefixtures('consumers')
def test_share_consumer_reads_to_the_end(workload, mirror):
    def lags():
        group, = call(mirror.destination, 'DescribeShareGroupOffsets', 1, Groups=[dict(GroupId='share', Topics=None)])['Groups']
        return {(topic['TopicName'], row['PartitionIndex']): row['Lag'] for topic in group['Topics'] for row in topic['Partitions']}

    set_configs(mirror.destination, 'share', {'share.auto.offset.reset': 'earliest', 'share.isolation.level': 'read_committed'}, GROUP_CONFIG)
    consumer = Consumer('share', mirror.destination, java_client('PrintingConsumer', 'share', log_level='error'))
    consumer.wait('every record', consumer.records, as_printed(workload.expected()))
    consumer.wait('no lag', lags, dict.fromkeys(workload.expected(), 0))


def test_promotion_waits_for_an_idle_source(workload, mirror, consumers):
    mirror.promote(*TOPICS, refusal='nothing was promoted: group .* is active')
    offsets = {}
    for on_source, on_destination in consumers.values():
        on_source.close()
        on_destination.close()
        group, = call(mirror.source, 'DescribeGroups', 3, Groups=[on_source.name])['Groups']
        call(mirror.source, 'LeaveGroup', 3, GroupId=on_source.name, Members=[dict(MemberId=member['MemberId']) for member in group['Members']])
        offsets[on_source.name] = group_offsets(mirror.source, on_source.name)
    workload.write(workload.open, 'open')
    mirror.promote(*TOPICS, refusal='nothing was promoted: .*open transaction')
    workload.open.end_transaction(True)
    mirror.promote(*TOPICS, 'emptied')
    check_records(workload, mirror)
    assert {group: group_offsets(mirror.destination, group) for group in offsets} == offsets
    assert mirror.stop() == 0, mirror.log()

    ends = stable_ends(mirror.source, 'ends-in-abort')
    producer = Producer(mirror.destination, workload.committed, 'first')
    workload.write(producer, 'ends-in-abort', [b'key'])
    producer.end_transaction(True)
    for key, end in ends.items():
        assert workload.committed[key][-1].offset == end and stored_records(mirror.destination, *key) == workload.committed[key]
    stop_and_check(mirror.destination)


def test_a_fetch_quota_of_kafka_is_no_failure():
    """Kafka answers a Fetch that exceeds the quota without any partition. A failure is logged once it has lasted for 10 seconds."""
    source, committed = new_node(SOURCES['kafka']).start(), collections.defaultdict(list)
    with source.connect() as conn:
        assert not any(conn.create_topics(['busy', 'idle'], 1, 1).values())
    quota = dict(Entity=[dict(EntityType='client-id', EntityName='barnabas-mirror')], Ops=[dict(Key='consumer_byte_rate', Value=50000.0, Remove=False)])
    assert call(source, 'AlterClientQuotas', 0, Entries=[quota])['Entries'][0]['ErrorCode'] == 0
    for topic, count in ('busy', 12), ('idle', 1):
        for _ in range(count):
            Producer(source, committed).send(topic, 0, [(int(time.time() * 1000), b'key', bytes(100000), [])])
    mirror = Mirror(source, new_node(THIS_BUILD).start())
    mirror.wait('the end, or an error', lambda: 'cannot read' in mirror.log() or stable_ends(mirror.destination, 'busy') == {('busy', 0): 12})
    assert 'cannot read' not in mirror.log()
    assert stored_records(mirror.destination, 'busy', 0) == committed['busy', 0]


@pytest.mark.long
def test_old_formats_are_refused_by_name():
    source, committed = new_node(KAFKA_2_8).start(), collections.defaultdict(list)
    producer = Producer(source, committed)

    def write(topic):
        producer.send(topic, 0, [(int(time.time() * 1000), b'key', b'value', [])])

    for topic, release in {**OLD_FORMATS, 'current': '2.8'}.items():
        with source.connect() as conn:
            assert conn.create_topic(topic, 1, 1, [('message.format.version', release)]) == 0
        write(topic)
    set_configs(source, 'upgraded', {'message.format.version': '2.8'})
    with source.connect() as conn:  # The broker applies the change later. Byte 16 of a batch is its format.
        wait_for('format v2', lambda: write('upgraded') or conn.fetch('upgraded', 0, committed['upgraded', 0][-1].offset, 1000)[16] == 2)
    mirror = Mirror(source, new_node(THIS_BUILD).start())
    refusal = 'message format v0 or v1'
    for topic in OLD_FORMATS:
        mirror.wait('a report with "%s"' % refusal, lambda: bool(re.match(
            'stopped .*' + refusal, group_offsets(mirror.destination, 'barnabas-mirror', 'Metadata').get((topic, 0), ''))))
        assert re.search('%s-0 has stopped.*%s' % (topic, refusal), mirror.log()), mirror.log()
        assert stable_ends(mirror.destination, topic) == {(topic, 0): 0}
    write('current')
    mirror.wait_copied('current')
    assert stored_records(mirror.destination, 'current', 0) == committed['current', 0]

    with source.connect() as conn:  # The remedy that the message names.
        assert conn.delete_records('upgraded', 0, committed['upgraded', 0][-1].offset) == 0
    mirror.wait_copied('upgraded')
    assert stored_records(mirror.destination, 'upgraded', 0) == committed['upgraded', 0][-1:]
