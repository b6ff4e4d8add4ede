"""Compares the previews of changes of replicas with what then happens on real nodes.

The expected values come from the metadata, as kcat reads it, and from the sizes of the segment files."""
import glob
import json
import os

import pytest

from tests.console import rack_fixture
from tests.support.cluster import ANY_DISK_USAGE, Cluster
from tests.support.record_batch_builder import batch_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope='module')
def nodes():
    cluster = Cluster(4, ANY_DISK_USAGE, 'broker.heartbeat.interval.ms=300', 'self.healing.fill.mode=off',
                      'deleted.topic.retention.ms=0', controllers=1)  # An earlier test's held topic would keep its broker registered.
    for node, rack in zip(cluster.brokers, 'aabb'):
        node.settings.append('broker.rack=' + rack)
    cluster.environment = dict(os.environ, XDG_STATE_HOME=cluster.root, XDG_CONFIG_HOME=cluster.root)
    return cluster.start()


class Topic:
    def __init__(self, nodes, name):
        self.nodes, self.name = nodes, name

    def run(self, line, status=0):
        return rack_fixture.run(self.nodes, *line.replace('TOPIC', self.name).split(), '--format', 'json', status=status)

    def create(self, *layout, records=20):
        assignments = [dict(PartitionIndex=i, BrokerIds=ids) for i, ids in enumerate(layout)]
        with self.nodes.broker(1).connect() as connection:
            connection.call('CreateTopics', 7, TimeoutMs=30000, Topics=[dict(
                Name=self.name, NumPartitions=-1, ReplicationFactor=-1, Assignments=assignments, Configs=[dict(Name='min.insync.replicas', Value='2')])])
        self.nodes.wait_in_sync(self.name, len(layout), len(layout[0]))
        for i in range(len(layout)):
            self.nodes.kcat('-P', '-t', self.name, '-p', str(i), data=(b'x' * 999 + b'\n') * records)

    def state(self, key='replicas'):
        found = json.loads(self.nodes.kcat('-L', '-J', '-t', self.name))['topics'][0]['partitions']
        return {p['partition']: [replica['id'] for replica in p[key]] for p in found}

    def size(self, partition, broker):
        return sum(map(os.path.getsize, glob.glob('%s/%s-%d/*.log' % (self.nodes.broker(broker).data, self.name, partition))))

    def check(self, line, confirm=None, is_sized=True, preview_status=0):
        """Previews a command, runs it, and compares the two. Returns the preview."""
        before = self.state()
        sizes = {(p, broker): self.size(p, broker) for p in before for broker in before[p]}
        preview = self.run(line + ' --dry-run', preview_status)
        if confirm:
            assert 'requires --confirm' in str(self.run(line, status=1))
        assert self.state() == before
        self.run(line + (' --confirm ' + confirm if confirm else ''))
        moves = {row['partition']: row['replicas_after'] or self.original for row in preview['changes'] if 'replicas_after' in row}
        after = {**before, **moves}
        assert after != before
        self.nodes.until('the previewed moves %s' % moves, lambda: self.state() == after)
        gone = [size for (p, broker), size in sizes.items() if broker not in after[p]]
        figures = preview['consequences']
        assert figures.get('deleted_copies', 0) == len(gone)
        assert figures.get('deleted_copy_bytes', 0) == (sum(gone) if is_sized else None)
        assert figures['remaining_copies'] == min(len(after[p]) for p in moves)
        self.nodes.until('the previewed ISR', lambda: figures['remaining_in_sync'] == min(len(isr) for p, isr in self.state('isrs').items() if p in moves))
        return preview

    def check_goal(self, line, **options):
        preview = self.check(line, **options)
        assert 'its plan has %d move' % preview['consequences']['deleted_copies'] in str(preview)

    def await_goal(self, name, state):
        self.nodes.until(name, lambda: (name, state) in [(goal['goal'], goal['state']) for goal in self.run('healing describe')['goals']])

    def kill(self, broker):
        self.nodes.broker(broker).kill9()
        self.nodes.until('the fencing', lambda: len(json.loads(self.nodes.kcat('-L', '-J'))['brokers']) == 3)


@pytest.fixture
def topic(nodes, request):
    for node in nodes.brokers:
        if not node.is_running():
            node.start()
    topic = Topic(nodes, request.node.name)
    yield topic
    topic.run('topic delete TOPIC --confirm TOPIC')


def test_dropping_copies_needs_confirmation(topic, tmp_path):
    topic.create([1, 2, 3], [2, 3, 1])
    assert 'losing the broker loses the data' in str(topic.check('partition reassign TOPIC-1 2', 'TOPIC'))
    assert topic.nodes.console('topic list')[0]['replication_factor'] == 1
    assert 'uneven replicas' in topic.nodes.command('topic', 'list')
    topic.check('change undo last')
    assert 'whenever one replica is down' in str(topic.check('topic alter TOPIC --replication-factor 2', 'TOPIC'))
    topic.check('topic alter TOPIC --replication-factor 3')
    topic.check('change undo last', 'TOPIC')
    topic.check('partition reassign TOPIC-0 1,4')
    (tmp_path / 'plan').write_text(json.dumps(dict(version=1, partitions=[dict(topic=topic.name, partition=0, replicas=[2])])))
    topic.check('partition reassign @%s/plan' % tmp_path, 'cluster')


def test_apply(topic, tmp_path):
    topic.create([1, 2, 3], [2, 3, 1])
    exported = topic.nodes.command('cluster', 'export')
    (tmp_path / 'cluster.yaml').write_text(exported.replace('replication_factor: 3', 'replication_factor: 2'))
    topic.check('cluster apply %s/cluster.yaml' % tmp_path, 'cluster', preview_status=4)


def test_drain_and_fill(topic):
    topic.create([1, 3], [3, 2], [2, 3], [3, 1])
    topic.check_goal('broker drain 3')
    topic.check_goal('broker fill 3')


def test_rebalance(topic):
    topic.create([1, 3], [2, 3], [3, 1], [3, 2])
    topic.check_goal('cluster rebalance')


def test_rack_repair(topic):
    topic.create([1, 2], [4, 3])
    topic.await_goal('rack', 'proposed')
    topic.check_goal('healing accept rack')
    topic.await_goal('rack', 'done')


def test_min_isr_and_rebuild_with_a_dead_broker(topic):
    topic.create([1, 2, 4], [3, 4, 1])
    topic.kill(4)
    topic.nodes.wait_in_sync(topic.name, 2, 2)
    raised = topic.run('topic alter TOPIC min.insync.replicas=3 --confirm TOPIC')
    assert raised['plan']['remaining'] == '2 of 3 in sync at worst (%s-0), min ISR 3: writes will fail' % topic.name
    with topic.nodes.broker(1).connect() as connection:
        topic.nodes.until('NOT_ENOUGH_REPLICAS', lambda: connection.produce(topic.name, {0: batch_of([b'x'])})[0][0] == 19)
    topic.await_goal('rebuild', 'waiting')
    topic.check_goal('healing accept rebuild 4', is_sized=False)


@pytest.mark.needs('tmux')
def test_offline_partition(topic):
    """The partition goes offline under an open preview, of which nothing changes but the need for a confirmation."""
    def is_enabled():
        return 'Nothing to do' in str(topic.run(change + ' --dry-run'))

    topic.create([1], [4])
    change = 'topic alter %s unclean.leader.election.enable=true' % topic.name
    terminal = topic.nodes.terminal(columns=132, rows=38)
    terminal.await_data()
    terminal.keys(':' + change, 'Enter')
    terminal.expect('y: apply')
    topic.kill(4)
    terminal.expect('The cluster has changed')
    terminal.keys('y')
    terminal.expect('nothing was sent')
    terminal.expect('an unknown number of records in 1 offline partition')
    terminal.keys('y')
    terminal.expect('Type ' + topic.name)
    assert not is_enabled()
    terminal.keys(topic.name, 'Enter')
    topic.nodes.until('the setting', is_enabled)
    assert topic.run('topic delete TOPIC --dry-run')['plan']['records'].startswith('deletes an unknown number of records (20 in')


def test_reassignment_to_a_dead_broker(topic):
    """See https://github.com/cruise-control-for-kafka/cruise-control/issues/664."""
    topic.original = [1, 2, 3]
    topic.create(topic.original, topic.original)
    topic.kill(4)
    with topic.nodes.broker(1).connect() as connection:
        connection.call('AlterPartitionReassignments', 0, TimeoutMs=30000,
                        Topics=[dict(Name=topic.name, Partitions=[dict(PartitionIndex=i, Replicas=[1, 2, 4]) for i in (0, 1)])])
    topic.nodes.until('the reassignments', lambda: 4 in topic.state()[1])
    topic.check('partition reassign TOPIC-1 cancel', is_sized=False)
    topic.check_goal('broker drain 4', is_sized=False)
    assert topic.run('broker unregister 4 --confirm 4')['consequences']['deleted_copies'] == 0
    assert topic.state() == {0: topic.original, 1: topic.original}
