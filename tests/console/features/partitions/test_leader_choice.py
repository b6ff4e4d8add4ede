"""The choice of new leaders beside a slow follower or an evacuated broker, refused handovers, and --force."""
import os
import re
import subprocess

import pytest

from tests.support.cluster import EARLY_ACKS_ONE, Cluster
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of

PARTITIONS = range(4)


@pytest.fixture
def cluster():
    """Broker 1 leads `clicks`. Broker 3 is next in the assignment and in the ISR, but lacks records of each partition."""
    cluster = Cluster(3, 'broker.session.timeout.ms=9000', 'replica.lag.time.max.ms=600000', 'auto.leader.rebalance.enable=false',
                      EARLY_ACKS_ONE)
    cluster.broker(3).settings += ['replica.fetch.min.bytes=50000000', 'replica.fetch.wait.max.ms=300000',
                                   'replica.socket.timeout.ms=400000']
    cluster.start()
    with cluster.broker(1).connect() as conn:
        assignments = [dict(PartitionIndex=p, BrokerIds=[1, 3, 2]) for p in PARTITIONS]
        conn.call('CreateTopics', 4, Topics=[dict(Name='clicks', NumPartitions=-1, ReplicationFactor=-1, Assignments=assignments)],
                  TimeoutMs=30000)
    cluster.wait_in_sync('clicks', len(PARTITIONS))
    cluster.until('broker 3 lags', lambda: write(cluster) and all(
        'broker 3 is a slow follower' in cluster.command('partition', 'elect', 'clicks-%d' % p, '--to', '3', '--dry-run') for p in PARTITIONS))
    return cluster


def write(cluster):
    """Writes a record to each partition with acks=1. Returns their total length, or 0 after an error."""
    with cluster.broker(1).connect() as conn:
        results = conn.produce('clicks', {p: batch_of([b'click']) for p in PARTITIONS}, Acks=1).values()
    return 0 if any(error for error, _ in results) else sum(offset + 1 for _, offset in results)


def state(cluster, topic='clicks'):
    """Returns each partition's leader, replicas and ISR."""
    with cluster.broker(2).connect() as conn:
        return [value for _, value in sorted(conn.metadata(topic).items())]


def leaders(cluster, topic='clicks'):
    return {leader for leader, _, _ in state(cluster, topic)}


def words(text):
    return ' '.join(text.split())


def test_an_evacuation_avoids_a_slow_follower_and_lasts(cluster):
    written = write(cluster)
    output = words(cluster.command('broker', 'evacuate', '1'))
    assert 'broker 2 gets 4 leaders' in output and 'ordinary election' not in output
    cluster.until('broker 2 leads', lambda: leaders(cluster) == {2})
    cluster.until('all records are readable', lambda: cluster.kcat('-C', '-t', 'clicks', '-e').count(b'click') == written)

    assert [row['in_maintenance'] for row in cluster.console('brokers')] == [True, False, False]
    assert re.search(r'1 +\S+ +maintenance', cluster.command('broker', 'list'))
    cluster.command('topic', 'create', 'views', '6', '3')
    cluster.wait_in_sync('views', 6)
    assert leaders(cluster, 'views') == {2, 3}
    plan = cluster.command('cluster', 'balance-leaders', '--dry-run')
    assert not re.search(r'leader \d -> 1', plan), plan
    assert 'run: barnabas broker return-leaders 1' in words(cluster.command('cluster', 'describe', '--sample', '0'))


def test_an_evacuation_avoids_a_slow_follower_where_it_has_caught_up(cluster):
    with cluster.broker(1).connect() as conn:
        conn.call('CreateTopics', 4, TimeoutMs=30000, Topics=[
            dict(Name='idle', NumPartitions=-1, ReplicationFactor=-1, Assignments=[dict(PartitionIndex=0, BrokerIds=[1, 3, 2])])])
    cluster.until('the report of broker 1 changes the plan', lambda: write(cluster) and
                  'broker 2 gets 5 leaders' in words(cluster.command('broker', 'evacuate', '1', '--dry-run')))


@pytest.mark.slow
def test_a_refused_handover_is_explained_and_can_be_forced(cluster):
    done = subprocess.run([BARNABAS, '-b', cluster.bootstrap, '--timeout', '30', 'partition', 'elect', 'clicks-0', '--to', '3'], text=True,
                          capture_output=True, timeout=120, env=dict(os.environ, XDG_STATE_HOME=cluster.root))
    output = words(done.stdout + done.stderr)
    assert done.returncode == 1, output
    assert re.search(r'broker 3 lacks \d+ record', output)
    assert 'broker 3 is too far behind broker 1' in output and 'is now its first replica' in output
    assert 'partition elect clicks-0 --force' in output
    change = re.search(r'change continue (\S+)', output)[1]
    assert '1 to change' in cluster.command('change', 'continue', change, '--dry-run')
    cluster.command('change', 'undo', change)
    cluster.until('the old order', lambda: state(cluster)[0][:2] == (1, [1, 3, 2]))
    assert 'ordinary election (forced)' in words(cluster.command('partition', 'elect', 'clicks-0', '--to', '3', '--force'))
    cluster.until('broker 3 leads', lambda: state(cluster)[0][0] == 3)


@pytest.mark.slow
@pytest.mark.parametrize('command', [('elect', 'clicks-0'), ('elect', 'clicks-0', '--to', '3')])
def test_force_completes_a_reassignment_whose_handover_fails(cluster, command):
    with cluster.broker(1).connect() as conn:
        conn.call('AlterPartitionReassignments', 0, TimeoutMs=30000,
                  Topics=[dict(Name='clicks', Partitions=[dict(PartitionIndex=0, Replicas=[3])])])
    cluster.until('the handover fails', lambda: any('for a reassignment failed' in node.log() for node in cluster.brokers))
    cluster.command('partition', *command, '--force')
    cluster.until('the reassignment ends', lambda: state(cluster)[0][:2] == (3, [3]))


@pytest.mark.slow
@pytest.mark.needs('tmux')
def test_the_picker_avoids_a_slow_follower_and_the_prompt_can_force(cluster):
    terminal = cluster.terminal()
    terminal.expect('slow follower')
    terminal.keys('4')
    terminal.expect('clicks')
    terminal.keys('L')
    terminal.expect(r'\[2\]')
    terminal.keys('Enter')
    terminal.expect('Make broker 2 the leader')
    terminal.keys('n')
    terminal.expect_gone('Make broker 2 the leader')
    terminal.keys(':', 'partition elect clicks-0 --to 3 --force', 'Enter')
    terminal.expect(r'ordinary election \(forced\)')
    terminal.expect('y: change leader')
    terminal.keys('y')
    terminal.expect('Broker 3 leads clicks-0')
