"""Nodes without any replication setting replicate new topics, and add replicas when brokers join.

Apache Kafka 4.4.0 gives such a topic one replica. tests/broker/test_default_replication.c covers the rules one by one.
"""

import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.admin_requests import reassign
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.record_batch_builder import batch_of
from tests.support.software import CLUSTER_ID, KAFKA, THIS_BUILD, older_release

pytestmark = pytest.mark.needs('kcat')
INTERNAL_TOPICS = ('__consumer_offsets', '__transaction_state')
FEW_PARTITIONS = ('offsets.topic.num.partitions=3', 'transaction.state.log.num.partitions=3')
TOPIC_RESOURCE = 2
DEFAULT = -1


def min_isr_of(node, topic):
    resource = {'ResourceType': TOPIC_RESOURCE, 'ResourceName': topic, 'ConfigurationKeys': ['min.insync.replicas']}
    with node.connect() as conn:
        configs = conn.call('DescribeConfigs', 2, Resources=[resource])['Results'][0]['Configs']
    return int(configs[0]['Value']) if configs else None


def sizes_of(node, topic):
    """Returns the set of (replicas, in-sync replicas) that the topic's partitions have."""
    with node.connect() as conn:
        return {(len(replicas), len(isr)) for _, replicas, isr in conn.metadata(topic).values()}


def wait_replicated(node, *topics):
    for topic in topics:
        wait_for(
            f'{topic} has three replicas in sync and a minimum of two',
            lambda topic=topic: sizes_of(node, topic) == {(3, 3)} and min_isr_of(node, topic) == 2,
            seconds=240,
        )


def start_first_node(cluster):
    """Creates the topic orders and the internal topics, and waits until they all take writes."""
    node = cluster.broker(1).start()
    with node.connect() as conn:
        assert conn.create_topic('orders', 1, DEFAULT) == 0
        for key_type in range(len(INTERNAL_TOPICS)):
            wait_for('a coordinator', lambda key_type=key_type: conn.find_coordinator('key', key_type)[0] == 0)
        wait_for('the first write', lambda: conn.produce('orders', {0: batch_of([b'first'])})[0][0] == 0)
        wait_for('the first commit', lambda: conn.commit_offsets('group', 'orders', {0: 0})[0] == 0)
    return node


def write_until(stop, node):
    """Writes with acks=1 and acks=all, and commits offsets, without a retry. Returns the number of records."""
    count = 0
    with node.connect() as conn:
        while not stop.wait(0.01):
            for acks in (1, -1):
                error, _ = conn.produce('orders', {0: batch_of([b'x' * 100])}, Acks=acks)[0]
                assert error == 0, f'a write with acks={acks} failed with error {error}'
                count += 1
            assert conn.commit_offsets('group', 'orders', {0: count}) == {0: 0}
    return count


def grow_under_traffic(cluster, *topics):
    """Starts nodes 2 and 3, and waits until the topics have grown. Returns the number of records written meanwhile."""
    stop = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write_until, stop, cluster.broker(1))
        try:
            cluster.broker(2).start()
            cluster.broker(3).start()
            wait_replicated(cluster.broker(1), *topics)
        finally:
            stop.set()
        return writer.result()


def test_an_automatically_created_topic_survives_a_lost_disk():
    cluster = Cluster(3).start()
    cluster.kcat('-P', '-t', 'orders', data=b'paid\n' * 100)
    wait_replicated(cluster.broker(1), 'orders')
    leader = cluster.broker(cluster.wait_in_sync('orders', 1)[0]['leader'])
    leader.kill9()
    shutil.rmtree(leader.data)
    cluster.wait_in_sync('orders', 1, replicas=2)
    assert cluster.kcat('-C', '-t', 'orders', '-c', '100') == b'paid\n' * 100


@pytest.mark.slow
def test_one_node_grows_to_three_without_a_refused_write():
    cluster = Cluster(3, controllers=1)
    node = start_first_node(cluster)
    assert sizes_of(node, 'orders') == {(1, 1)}
    count = grow_under_traffic(cluster, 'orders', *INTERNAL_TOPICS)
    assert count > 0
    assert len(cluster.kcat('-C', '-t', 'orders', '-e').splitlines()) == 1 + count


def test_only_an_explicit_command_replaces_the_default_minimum(tmp_path):
    cluster = Cluster(3).start()
    cluster.command('topic', 'create', 'orders')
    exported = cluster.command('cluster', 'export')
    assert 'min.insync.replicas' not in exported.split('topics:')[1]
    (tmp_path / 'cluster.yaml').write_text(exported.replace('orders', 'copy'))
    cluster.command('cluster', 'apply', str(tmp_path / 'cluster.yaml'))
    wait_replicated(cluster.broker(1), 'orders', 'copy')
    cluster.command('cluster', 'alter', 'min.insync.replicas=1')
    wait_for('the minimum that was chosen', lambda: min_isr_of(cluster.broker(1), 'orders') == 1)


@pytest.mark.slow
def test_the_console_knows_that_adding_replicas_refuses_no_write():
    cluster = Cluster(3, controllers=1)
    with cluster.broker(1).start().connect() as conn:
        assert conn.create_topic('orders', 1, 1, [('min.insync.replicas', '2')]) == 0
    cluster.broker(2).start()
    cluster.broker(3).start()
    preview = cluster.command('topic', 'alter', 'orders', '--replication-factor', '3', '--dry-run')
    assert 'orders' in preview and 'until the new replicas catch up' not in preview
    assert cluster.broker(2).stop() == 0
    assert reassign(cluster, 'orders', {0: [1, 2]}) == (0, [0])
    wait_for('the reassignment', lambda: sizes_of(cluster.broker(1), 'orders') == {(2, 1)})
    cluster.kcat('-P', '-t', 'orders', data=b'paid\n')
    assert cluster.console('overview')['under_min_isr_partitions'] == 0


@pytest.mark.slow
@pytest.mark.interop
def test_an_upgraded_node_grows_only_its_internal_topics():
    cluster = Cluster(3, *FEW_PARTITIONS, controllers=1)
    cluster.broker(1).software = older_release()
    node = start_first_node(cluster)
    assert node.stop() == 0
    node.software = THIS_BUILD
    node.start()
    with node.connect() as conn:
        wait_for('a commit', lambda: conn.commit_offsets('group', 'orders', {0: 0})[0] == 0)
    grow_under_traffic(cluster, *INTERNAL_TOPICS)
    assert (sizes_of(node, 'orders'), min_isr_of(node, 'orders')) == ({(1, 1)}, 1)


@pytest.mark.slow
@pytest.mark.interop
@pytest.mark.parametrize('other', ['previous release', 'Kafka'])
def test_other_software_reads_the_same_minimum(other):
    cluster = Cluster(3, *KAFKA_TIMEOUTS, 'cluster.id=' + CLUSTER_ID, controllers=1)
    cluster.broker(3).software = KAFKA if other == 'Kafka' else older_release()
    cluster.start()
    with cluster.broker(1).connect() as conn:
        assert conn.create_topic('orders', 1, DEFAULT) == 0
    wait_replicated(cluster.broker(3), 'orders')
