"""Early compaction and compression of the coordinators' topics."""
import contextlib
import random
from pathlib import Path

import pytest

from tests.support.cluster import Broker, Cluster, wait_for
from tests.support.coordinator_calls import Transaction, call_coordinator, commit, committed, connect
from tests.support.retrying_client import GROUP, TRANSACTION

OFFSETS, TRANSACTIONS = '__consumer_offsets', '__transaction_state'
SETTINGS = ('offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1', 'log.cleaner.backoff.ms=100',
            'group.initial.rebalance.delay.ms=0')
MIB = 1 << 20
UNKNOWN_SERVER_ERROR = -1
ATTRIBUTES_LOW_BYTE, CODEC_MASK = 22, 7


def segments(node, topic):
    return sorted(Path(node.data, topic + '-0').glob('*.log'))


def wait_compacted(node, topic):
    def is_small():
        with contextlib.suppress(FileNotFoundError):
            sizes = [path.stat().st_size for path in segments(node, topic)]
            return 0 < sum(sizes) < 1.1 * MIB
    wait_for(f'node {node.node_id} compacts {topic}', is_small)


def write_superseded_records(client):
    """Writes 2 MB to each of the two topics. Returns the last epoch of a transactional id."""
    for offset in range(10):
        rows = [dict(PartitionIndex=0, CommittedOffset=offset, CommittedMetadata='m' * 4000)] * 50
        call_coordinator(client, GROUP, 'busy', 'OffsetCommit', 7, GroupId='busy', Topics=[dict(Name='t', Partitions=rows)])
    return [next_epoch(client) for _ in range(70)][-1]


def next_epoch(client):
    name = 'x' * 30000
    response = call_coordinator(client, TRANSACTION, name, 'InitProducerId', 1, TransactionalId=name, TransactionTimeoutMs=60000)
    return response['ProducerEpoch']


def test_existing_segments_are_compacted_without_an_append():
    node = Broker(*SETTINGS, 'log.cleaner.enable=false').start()
    assert node.connect().create_topic('t', 1, 1) == 0
    write_superseded_records(connect(node))
    node.stop()
    assert len(segments(node, OFFSETS)) == 1
    node.settings.remove('log.cleaner.enable=false')
    node.start()
    wait_compacted(node, OFFSETS)
    wait_compacted(node, TRANSACTIONS)


@pytest.mark.slow
def test_every_replica_compacts_and_keeps_the_state():
    """One replica is offline for a tombstone, two markers and the compaction. Each node then fails in turn."""
    cluster = Cluster(3, *SETTINGS, 'log.cleaner.delete.retention.ms=0').start()
    client = connect(*cluster.brokers)
    assert cluster.broker(1).connect().create_topic('t', 1, 3) == 0
    wait_for('the topic is known', lambda: all(node.connect().leaders('t') for node in cluster.brokers))
    commit(client, 'deleted', 't', 1)
    commit(client, 'aborted', 't', 2)
    aborted, completed = Transaction(client, 'aborted', ['t'], 3), Transaction(client, 'completed', ['t'], 4)
    cluster.broker(3).stop()
    call_coordinator(client, GROUP, 'deleted', 'DeleteGroups', 1, GroupsNames=['deleted'])
    write_superseded_records(client)
    # The next append creates the new segment's file.
    wait_for('a roll within the transactions', lambda: commit(client, 'busy', 't', 9) or len(segments(cluster.broker(1), OFFSETS)) > 1)
    aborted.end(False)
    completed.end(True)
    for _ in range(2):
        epoch = write_superseded_records(client)
        for node in cluster.brokers[:2]:
            wait_compacted(node, OFFSETS)
    cluster.broker(3).start()
    for node in cluster.brokers:
        for topic in OFFSETS, TRANSACTIONS:
            wait_for('a full ISR', lambda: all(len(each.connect().in_sync(topic)) == 3 for each in cluster.brokers))
            wait_compacted(node, topic)
        node.stop()
        assert [committed(client, group, 't') for group in ('deleted', 'aborted', 'completed', 'busy')] == [-1, 2, 4, 9]
        assert next_epoch(client) > epoch
        node.start()


def form_group(node, group, subscription, assignment):
    """Returns the error code of SyncGroup."""
    joined = call_coordinator(connect(node), GROUP, group, 'JoinGroup', 3, GroupId=group, SessionTimeoutMs=600000,
                              RebalanceTimeoutMs=600000, ProtocolType='test', Protocols=[dict(Name='range', Metadata=subscription)])
    member = joined['MemberId']
    return node.connect().call('SyncGroup', 2, GroupId=group, GenerationId=joined['GenerationId'], MemberId=member,
                               Assignments=[dict(MemberId=member, Assignment=assignment)])['ErrorCode']


@pytest.mark.parametrize('codec', [1, 2, 3, 4])
def test_the_size_limit_applies_after_compression(codec):
    """Apache Kafka 4.4.0 stores a group with 32 subscriptions to 600 topics, 1.2 MB in all, if a codec is set (KAFKA-19760)."""
    node = Broker(*SETTINGS, f'offsets.topic.compression.codec={codec}').start()
    topics = b''.join(b'company.region.inventory.public.table_number_%04d.changes' % index for index in range(600)) * 32
    assert form_group(node, 'large', topics, topics) == 0
    assert segments(node, OFFSETS)[0].read_bytes()[ATTRIBUTES_LOW_BYTE] & CODEC_MASK == codec
    assert form_group(node, 'incompressible', b'', random.Random(1).randbytes(len(topics))) == UNKNOWN_SERVER_ERROR
    assert form_group(node, 'beyond-the-ratio', b'', bytes(17 * MIB)) == UNKNOWN_SERVER_ERROR
    node.stop()
    node.start()
    group = call_coordinator(connect(node), GROUP, 'large', 'DescribeGroups', 0, Groups=['large'])['Groups'][0]
    assert group['GroupState'] == 'Stable' and group['Members'][0]['MemberAssignment'] == topics
