"""Evacuates and drains two brokers with one plan. No leader or replica may go from one of them to the other."""

import collections
import json

import pytest

from tests.support.cluster import ANY_DISK_USAGE, KAFKA_TIMEOUTS, Cluster
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = pytest.mark.slow
SOFTWARE = THIS_BUILD
kafka = Variant('long', 'interop', SOFTWARE=KAFKA)


def layout(cluster):
    """Returns each partition's leader and replicas."""
    with cluster.broker(1).connect() as conn:
        return [value[:2] for _, value in sorted(conn.metadata('orders').items())]


def leaders(cluster):
    return collections.Counter(leader for leader, _ in layout(cluster))


def change(cluster, line):
    return json.loads(cluster.command(*line.split(), '--format', 'json'))


@pytest.fixture(scope='module')
def started():
    settings = ANY_DISK_USAGE, 'auto.leader.rebalance.enable=false', *KAFKA_TIMEOUTS
    cluster = Cluster(4, *settings, software=SOFTWARE).start()
    rows = [
        {'PartitionIndex': index, 'BrokerIds': [index % 4 + 1, (index + 1 + index // 4) % 4 + 1]} for index in range(12)
    ]
    with cluster.broker(1).connect() as conn:
        request = {'Name': 'orders', 'NumPartitions': -1, 'ReplicationFactor': -1, 'Assignments': rows}
        conn.call('CreateTopics', 4, Topics=[request], TimeoutMs=60000)
    cluster.wait_in_sync('orders', 12, replicas=2)
    return cluster


@pytest.fixture
def cluster(started):
    """Each test ends with an undo, which must restore the layout."""
    before = layout(started)
    yield started
    started.until('the former layout', lambda: layout(started) == before)


@pytest.mark.parametrize('way_back', ['change undo last', 'broker return-leaders 3,4'])
@pytest.mark.parametrize('option', ['', '--force'])
def test_an_evacuation_skips_what_only_the_other_broker_could_lead(cluster, option, way_back):
    with pytest.raises(AssertionError) as failure:
        cluster.command('broker', 'evacuate', '3,4', *option.split())
    assert str(failure.value).count('skipped: the other in-sync replicas are evacuated too') >= 2
    assert 'Evacuate the leaders of brokers 3,4' in str(failure.value)
    cluster.until('brokers 3 and 4 lead only those', lambda: leaders(cluster) == {1: 5, 2: 5, 3: 1, 4: 1})
    cluster.command(*way_back.split())


def test_a_drain_copies_nothing_to_the_other_broker(cluster):
    plan = change(cluster, 'broker drain 3,4 --dry-run')
    assert [set(row['replicas_after']) for row in plan['changes']] == [{1, 2}] * 10
    assert change(cluster, 'broker drain 3,4')['result'] == 'done'
    cluster.until('all replicas have moved', lambda: all(set(ids) == {1, 2} for _, ids in layout(cluster)))
    cluster.command('change', 'undo', 'last')


def test_a_drain_that_leaves_too_few_brokers_is_refused_as_a_whole(cluster):
    with pytest.raises(AssertionError, match='Cannot reassign'):
        cluster.command('broker', 'drain', '2,3,4')


def test_chosen_leaders_move_to_a_broker_and_off_it(cluster):
    selection = 'partition move-leader --filter replicas~1'
    moved = change(cluster, f'{selection} --to 1')
    cluster.until('broker 1 leads all its partitions', lambda: leaders(cluster)[1] == 6)
    cluster.command('change', 'undo', moved['id'])
    moved = change(cluster, 'partition move-leader orders --off 1')
    cluster.until('broker 1 leads nothing', lambda: leaders(cluster)[1] == 0)
    cluster.command('change', 'undo', moved['id'])


@pytest.mark.parametrize(('brokers', 'error'), [('3,9', 'broker 9 does not exist'), ('3,3', 'different broker ids')])
def test_a_wrong_list_changes_nothing(cluster, brokers, error):
    with pytest.raises(AssertionError, match=error):
        cluster.command('broker', 'evacuate', brokers)
