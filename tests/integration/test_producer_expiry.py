"""A producer expires producer.id.expiration.ms after its last write, also across restarts, crashes and on a new replica.

Source: that setting's documentation in Apache Kafka 4.4.0. Release 0.12.0 began the period again in each of these cases.
Time passes by moving the clocks of the stopped nodes, because a node believes a downtime of up to an hour.
"""
import pathlib
import struct
import time

import pytest

from tests.interop.mixed_cluster import kafka_in_place_of
from tests.support.admin_requests import reassign
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.record_batch_builder import batch_of
from tests.support.software import KAFKA, THIS_BUILD, older_release

TOPIC = 'events'
PERIOD_MINUTES = 30
SETTINGS = (*KAFKA_TIMEOUTS, 'producer.id.expiration.ms=%d' % (PERIOD_MINUTES * 60000), 'producer.id.expiration.check.interval.ms=100',
            'transaction.partition.verification.enable=false', 'min.insync.replicas=1')
# The producer ids. The first one's records are from the future, and the second one's are two days old.
EARLY, LATE, OPEN = 1001, 1002, 1003
TIMESTAMPS_MS = {EARLY: int(time.time() + 50 * 60) * 1000, LATE: int(time.time() - 2 * 86400) * 1000, OPEN: None}


def produce(node, producer_id):
    """Sends the producer's first batch, and returns its offset."""
    is_open = producer_id == OPEN
    batch = batch_of([b'x'], **{'transactional_producer' if is_open else 'idempotent_producer': (producer_id, 0)},
                     timestamp_ms=TIMESTAMPS_MS[producer_id])
    with node.connect() as conn:
        error, offset = conn.produce(TOPIC, {0: batch}, TransactionalId='open' if is_open else None)[0]
    assert error == 0
    return offset


def describe_producers(node):
    """Returns None if the node has no replica yet."""
    with node.connect() as conn:
        response = conn.call('DescribeProducers', 0, Topics=[dict(Name=TOPIC, PartitionIndexes=[0])])
    partition = response['Topics'][0]['Partitions'][0]
    return partition['ActiveProducers'] if partition['ErrorCode'] == 0 else None


def producers(node):
    described = describe_producers(node)
    return None if described is None else {producer['ProducerId'] for producer in described}


def saved_times(node):
    path = pathlib.Path(node.data, TOPIC + '-0', '.barnabas-append-times')
    return path.read_bytes() if path.exists() else b''


def dated_end(node):
    """Returns the offset below which the saved times cover the records. broker/log/FORMAT.md describes the 25 entries."""
    entries = saved_times(node)[2:2 + 25 * 20]
    return max((entry[0] for entry in struct.iter_unpack('>qiq', entries[:len(entries) // 20 * 20])), default=0)


def produce_until_saved(node, producer_id):
    """An earlier change may also be saved meanwhile, so a changed file does not prove that it has this record's time."""
    offset = produce(node, producer_id)
    wait_for('the append times', lambda: dated_end(node) > offset)
    return offset


def restart_at(cluster, minute, crashes=False):
    for node in reversed(cluster.brokers):
        if crashes:
            node.kill9()
        else:
            assert node.stop() == 0
    for node in cluster.brokers:
        node.clock.set_offset(60 * minute)
    cluster.start()


def move_to(cluster, replicas):
    assert reassign(cluster, TOPIC, {0: replicas}) == (0, [0])
    cluster.until('the move', lambda: cluster.wait_in_sync(TOPIC, 1, replicas=len(replicas))[0]['leader'] == replicas[0])


@pytest.mark.parametrize('crashes', [False, True])
def test_the_period_continues_after_a_restart(crashes):
    cluster = Cluster(1, *SETTINGS, own_clock=True).start()
    node = cluster.broker(1)
    cluster.command('topic', 'create', TOPIC, '1', '1')
    produce_until_saved(node, OPEN)
    produce_until_saved(node, EARLY)
    restart_at(cluster, 20, crashes)
    cluster.wait_in_sync(TOPIC, 1, replicas=1)
    offset = produce_until_saved(node, LATE)
    assert producers(node) == {EARLY, LATE, OPEN}
    restart_at(cluster, 40, crashes)
    wait_for('the expiry', lambda: producers(node) == {LATE, OPEN})
    cluster.wait_in_sync(TOPIC, 1, replicas=1)
    assert produce(node, LATE) == offset
    restart_at(cluster, 55, crashes)
    wait_for('the expiry', lambda: producers(node) == {OPEN})


@pytest.mark.slow
@pytest.mark.parametrize('is_tiered', [False, True])
def test_the_period_continues_on_a_new_replica(is_tiered, tmp_path):
    tiering = ('remote.log.storage.system.enable=true', 'remote.backup.interval.ms=2000',
               'rsm.config.storage.root=%s' % tmp_path, 'remote.log.manager.task.interval.ms=200',
               'log.retention.check.interval.ms=200', 'rlmm.config.remote.log.metadata.topic.num.partitions=1',
               'rlmm.config.remote.log.metadata.topic.replication.factor=1', 'rlmm.config.remote.log.metadata.topic.min.isr=1')
    cluster = Cluster(2, *SETTINGS, *tiering * is_tiered, controllers=1, own_clock=True).start()
    old, new = cluster.brokers
    cluster.command('topic', 'create', TOPIC, '1', '1', 'retention.ms=-1')
    move_to(cluster, [1])
    produce_until_saved(old, EARLY)
    restart_at(cluster, 20)
    cluster.wait_in_sync(TOPIC, 1, replicas=1)
    offset = produce_until_saved(old, LATE)
    if is_tiered:
        cluster.command('topic', 'alter', TOPIC, 'remote.storage.enable=true', 'local.retention.ms=1', 'local.retention.bytes=1',
                        'segment.ms=1')
    restart_at(cluster, 40)
    wait_for('the expiry', lambda: producers(old) == {LATE})
    restart_at(cluster, 41)
    if is_tiered:
        wait_for('the local deletion', lambda: {int(path.stem) for path in pathlib.Path(old.data, TOPIC + '-0').glob('*.log')} == {2})
    move_to(cluster, [2])
    assert producers(new) == {LATE}
    assert produce(new, LATE) == offset
    restart_at(cluster, 60)
    wait_for('the expiry', lambda: producers(new) == set())


@pytest.mark.long
@pytest.mark.needs('kcat')
@pytest.mark.parametrize('get_software', [pytest.param(lambda: KAFKA, marks=pytest.mark.interop, id='kafka'),
                                          pytest.param(older_release, marks=pytest.mark.upgrade, id='older')])
def test_other_brokers_read_the_producers(get_software):
    """A snapshot has an entry for a producer's last marker, and the directory has the append times."""
    cluster = Cluster(1, 'transaction.state.log.num.partitions=1').start()
    node = cluster.broker(1)
    cluster.command('topic', 'create', TOPIC, '1', '1')
    node.kcat('-P', '-t', TOPIC, '-m60', '-X', 'transactional.id=once', data=b'paid\n')
    # Until the coordinator has stored that the commit is complete, a restart would write the marker again.
    with node.connect() as conn:
        wait_for('the end of the commit', lambda: conn.call('DescribeTransactions', 0, TransactionalIds=['once'])[
            'TransactionStates'][0]['TransactionState'] == 'CompleteCommit')
    before = describe_producers(node)
    assert len(before) == 1 and node.stop() == 0 and saved_times(node)
    software = get_software()
    other = kafka_in_place_of(node) if software.is_kafka else node
    other.software = software
    for broker in other, node:
        broker.start()
        assert wait_for('the producers', lambda: describe_producers(broker)) == before
        broker.stop()
        node.software = THIS_BUILD
