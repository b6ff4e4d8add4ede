"""Balances leaders by traffic on real nodes, with a producer that writes at steady rates."""
import json
import subprocess
import threading

import pytest

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster

pytestmark = pytest.mark.slow
BALANCE = 'cluster', 'balance-leaders', '--by', 'traffic'


def leaders(cluster):
    return [row['leader'] for _, row in sorted(cluster.wait_in_sync('orders', 9).items())]


@pytest.fixture
def skewed():
    """Yields a cluster in which every broker leads three partitions, and those of broker 1, which alone have traffic."""
    cluster = Cluster(3, *KAFKA_TIMEOUTS, 'leader.imbalance.check.interval.seconds=1').start()
    cluster.command('topic', 'create', 'orders', '9', '3')
    busy = [partition for partition, leader in enumerate(leaders(cluster)) if leader == 1]
    producers = [subprocess.Popen(['kcat', '-b', cluster.bootstrap, '-P', '-t', 'orders', '-p', str(partition)], stdin=subprocess.PIPE, bufsize=0)
                 for partition in busy]
    stopped = threading.Event()

    def produce():
        while not stopped.wait(0.2):
            for producer in producers:
                producer.stdin.write(b'x' * 32767 + b'\n')

    thread = threading.Thread(target=produce)
    thread.start()
    yield cluster, busy
    stopped.set()
    thread.join()
    for producer in producers:
        producer.kill()
        producer.communicate()


@pytest.mark.parametrize('options', [(), ('--standard-apis',)], ids=['counted', 'estimated'])
def test_balance_stays_and_can_be_undone(skewed, options):
    cluster, busy = skewed
    original = leaders(cluster)
    result = json.loads(cluster.command(*BALANCE, *options, '--format', 'json'))
    assert ('estimated' in result['plan']['traffic']) == bool(options)
    assert result['done'] == 2
    assert [b['before']['bytes_per_second'] > 0 for b in result['brokers']] == [True, False, False]
    assert all(b['after']['bytes_per_second'] > 0 for b in result['brokers'])
    # The controller checks for preferred leaders ten times during this measurement.
    assert 'Nothing to do' in cluster.command(*BALANCE, *options)
    assert sorted(leaders(cluster)[partition] for partition in busy) == [1, 2, 3]
    cluster.command('change', 'undo', result['id'], *options)
    assert leaders(cluster) == original


def test_the_notice_leads_to_a_balance(skewed):
    cluster, _ = skewed
    terminal = cluster.terminal(columns=80, rows=24)
    terminal.expect('broker 1 leads 100% of the bytes', seconds=240)
    terminal.keys(':', ' '.join(BALANCE), 'Enter')
    terminal.expect('y:? balance')
    terminal.keys('y')
    terminal.expect('Done: 2 partitions')
    terminal.keys('Escape')
    terminal.expect_gone('Done: 2 partitions')
    terminal.expect_gone('traffic is uneven')
