"""Evacuations that the controller runs, on real nodes. test_evacuate_broker.py also has the method that reorders replicas."""
import collections
import os
import subprocess

import pytest

from tests.support.cluster import ANY_DISK_USAGE, Cluster
from tests.support.programs import BARNABAS

SETTINGS = [ANY_DISK_USAGE, 'auto.leader.rebalance.enable=false', 'min.insync.replicas=1']


class Operators:
    """Runs each command as on another machine, whose change journal is empty, unless a machine is named."""

    def __init__(self, cluster, folder):
        self.cluster = cluster
        self.folder = folder
        self.topics = {}
        self.count = 0

    def run(self, line, status=0, machine=None):
        """Each machine has an operator of its own."""
        self.count += 1
        state = self.folder / (machine or 'machine-%d' % self.count)
        done = subprocess.run([BARNABAS, '-b', self.cluster.bootstrap, '--timeout', '30', *line.split()], text=True, capture_output=True,
                              env={**os.environ, 'XDG_STATE_HOME': str(state), 'SUDO_USER': state.name}, timeout=120)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr

    def create(self, topic, partitions, replicas):
        self.run('topic create %s %d %d' % (topic, partitions, replicas))
        self.topics[topic] = (partitions, replicas)
        self.cluster.wait_in_sync(topic, partitions, replicas)

    def wait_in_sync(self):
        for topic, sizes in self.topics.items():
            self.cluster.wait_in_sync(topic, *sizes)

    def rows(self):
        return {(topic, number): row for topic in self.topics for number, row in self.cluster.partitions(topic).items()}

    def replicas(self):
        return {name: [r['broker'] for r in row['replicas']] for name, row in self.rows().items()}

    def leaders(self, topic):
        return collections.Counter(row['leader'] for row in self.cluster.partitions(topic).values())

    def await_leaders(self, topic, expected):
        self.cluster.until('the leaders %s of %s' % (expected, topic), lambda: self.leaders(topic) == expected)

    def await_preferred(self):
        self.cluster.until('preferred leaders', lambda: all(r['leader'] == r['replicas'][0]['broker'] for r in self.rows().values()))
        self.cluster.until('no mark', lambda: self.marks() == ([], []))

    def marks(self):
        healing = self.cluster.console('healing', 'describe')
        return [m['broker'] for m in healing['maintenance']], [(e['broker'], e['state']) for e in healing['evacuations']]


@pytest.fixture
def start(tmp_path):
    clusters = []

    def start_cluster(count, **options):
        clusters.append(Cluster(count, *SETTINGS, **options))
        return Operators(clusters[-1].start(), tmp_path)
    yield start_cluster
    for cluster in clusters:
        cluster.close()


@pytest.mark.slow
def test_two_evacuations_end_in_either_order_from_any_machine(start):
    ops = start(4, controllers=3)
    ops.create('orders', 24, 3)
    for first, second in (1, 2), (2, 1):
        before = ops.replicas()
        assert 'Evacuated: ' in ops.run('broker evacuate 1')
        assert 'broker 2 leads 0 partitions' in ops.run('broker evacuate 2')
        new_topics = {'three-%d' % first: 3, 'two-%d' % first: 2}
        for topic, replicas in new_topics.items():
            ops.create(topic, 12, replicas)
        ops.cluster.until('leaders only on brokers 3 and 4', lambda: {r['leader'] for r in ops.rows().values()} == {3, 4})
        assert before.items() <= ops.replicas().items()
        before = ops.replicas()
        report = ops.run('cluster check')
        assert 'barnabas broker return-leaders' in report and 'not preferred' not in report and 'away from' not in report
        assert 'is evacuated' in ops.run('partition elect', status=1)
        assert 'Restored: ' in ops.run('broker return-leaders %d' % first)
        assert ops.leaders('orders')[second] == 0
        ops.run('broker return-leaders %d' % second)
        ops.await_preferred()
        assert ops.replicas() == before
        ops.await_leaders('orders', dict.fromkeys([1, 2, 3, 4], 6))
        for topic in new_topics:
            ops.await_leaders(topic, dict.fromkeys([1, 2, 3, 4], 3))
        assert 'Nothing to do' in ops.run('broker return-leaders %d' % first)
    events = ops.run('cluster describe --events')
    assert 'leaders moved off broker 1, by ANONYMOUS' in events and ' to broker 1, by ANONYMOUS' in events, events


@pytest.mark.slow
def test_a_return_outlasts_the_controller_and_the_brokers_absence(start):
    ops = start(4, controllers=3)
    ops.create('orders', 12, 3)
    ops.run('broker evacuate 4')
    ops.cluster.broker(4).stop()
    ops.cluster.until('broker 4 is out of sync', lambda: not any(r['broker'] == 4 and r['in_sync'] for row in ops.rows().values()
                                                                 for r in row['replicas']))
    text = ops.run('broker return-leaders 4', status=1)
    assert 'the broker is down' in text and 'Partly done' in text
    assert ops.marks() == ([], [(4, 'returning')])
    controller = ops.cluster.active_controller()
    controller.kill9()
    controller.start()
    ops.cluster.broker(4).start()
    ops.cluster.until('the return of the leaders', lambda: ops.leaders('orders')[4] == 3)
    ops.cluster.until('no mark', lambda: ops.marks() == ([], []))


def test_a_partition_without_a_successor_is_reported_and_moves_later(start):
    ops = start(3)
    ops.create('single', 3, 1)
    ops.create('pair', 1, 2)
    ops.run('partition reassign pair-0 1,2')
    ops.cluster.until('the new replicas', lambda: ops.replicas()['pair', 0] == [1, 2])
    ops.wait_in_sync()
    ops.run('partition elect pair-0')
    ops.run('broker evacuate 2 --no-maintenance', status=1)
    assert ops.marks() == ([], [(2, 'evacuated')])
    text = ops.run('broker evacuate 1', status=1, machine='ann')
    assert 'the replication factor is 1' in text and 'the other in-sync replicas are evacuated too' in text
    assert 'Partly done: 0 changed, 2 left out' in text
    assert 'cannot move now' in ops.run('broker evacuate 1', status=1)
    ops.run('broker return-leaders 2')
    ops.await_leaders('pair', {2: 1})
    assert 'is evacuated' in ops.run('partition elect pair-0 --to 1', status=1)
    assert 'Undone: 1 partition' in ops.run('change undo last', machine='ann')
    ops.await_preferred()


@pytest.mark.slow
def test_all_forms_and_undo_set_and_clear_the_same_mark(start):
    ops = start(3)
    ops.create('orders', 12, 3)
    before = ops.replicas()
    ops.run('broker evacuate 1 --mark-only')
    ops.await_leaders('orders', {2: 6, 3: 6})
    ops.run('broker return-leaders 1 --mark-only')
    ops.await_preferred()
    ops.run('broker evacuate 1 --no-maintenance')
    assert ops.marks() == ([], [(1, 'evacuated')])
    ops.run('broker return-leaders 1')
    ops.await_preferred()
    ops.run('broker evacuate 1')
    ops.run('broker return-leaders 1', machine='bob')
    ops.run('change undo last', machine='bob')
    assert ops.marks() == ([1], [(1, 'evacuated')])
    ops.await_leaders('orders', {2: 6, 3: 6})
    assert ops.replicas() == before


@pytest.mark.slow
def test_an_undo_does_not_end_an_earlier_mark(start):
    ops = start(3)
    ops.create('orders', 3, 3)
    for command in 'broker evacuate 1', 'broker evacuate 1 --mark-only':
        ops.run('broker evacuate 1 --no-maintenance')
        assert 'change undo' not in ops.run(command, machine='ann')
        assert 'had a mark before' in ops.run('change undo last', status=1, machine='ann')
        assert ops.marks() == ([1], [(1, 'evacuated')])
        ops.run('broker return-leaders 1')
        ops.await_preferred()


@pytest.mark.slow
def test_a_return_says_if_the_replicas_are_still_reordered(start):
    ops = start(3)
    ops.create('orders', 6, 3)
    for machine, first_result in ('ann', 'Undone: '), (None, 'again to give it an even share'):
        ops.run('broker evacuate 1 --force', machine='ann')
        ops.run('broker evacuate 1', machine='ann')
        assert first_result in ops.run('broker return-leaders 1', machine=machine)
        ops.run('broker return-leaders 1')
        ops.await_leaders('orders', {1: 2, 2: 2, 3: 2})


@pytest.mark.long
def test_a_forced_evacuation_is_ended_from_another_machine(start):
    ops = start(4, controllers=3)
    ops.create('orders', 24, 3)
    # The option --force reorders replicas. Another machine can only give the broker an even share.
    ops.run('broker evacuate 1 --force')
    ops.run('broker return-leaders 1')
    ops.cluster.until('an even share', lambda: ops.leaders('orders')[1] == 6)
    ops.await_preferred()
