"""Operators with their own change journals restart and retire the nodes of one cluster at the same time.

An operator's --exec command only leaves a file and waits for it to go, so the test decides when a node stops.
"""

import json
import os
import signal
import subprocess
import time
from pathlib import Path

import pytest

from tests.console import rack_fixture
from tests.support.cluster import Cluster, wait_for
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD, older_release

pytestmark = pytest.mark.slow
SETTINGS = ['min.insync.replicas=2', 'broker.heartbeat.interval.ms=500', 'broker.session.timeout.ms=9000']
PATIENCE_S = 300
EVERY_CONTROLLER = pytest.mark.parametrize(
    'software',
    [
        pytest.param(lambda: THIS_BUILD, id='this'),
        pytest.param(older_release, id='previous', marks=[pytest.mark.long, pytest.mark.maintenance]),
        pytest.param(lambda: KAFKA, id='kafka', marks=[pytest.mark.long, pytest.mark.interop]),
    ],
)


class Operator:
    def __init__(self, cluster, name):
        self.cluster = cluster
        self.home = Path(cluster.root, name)
        self.home.mkdir()
        self.environment = dict(
            os.environ, XDG_STATE_HOME=str(self.home), XDG_CONFIG_HOME=str(self.home), SUDO_USER=name
        )
        self.process = None
        self.command = f'touch {self.home}/node-{{id}}; while [ -e {self.home}/node-{{id}} ]; do sleep 0.2; done'

    def arguments(self, line):
        return [BARNABAS, '-b', self.cluster.bootstrap, '--timeout', '60', *line.split()]

    def run(self, line, status=0):
        done = subprocess.run(
            self.arguments(line), env=self.environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False
        )
        assert status in {None, done.returncode}, done.stdout + done.stderr
        return done.stdout + done.stderr

    def start(self, line):
        with (self.home / 'output').open('w') as output:
            self.process = subprocess.Popen(
                [*self.arguments(line), '--exec', self.command],
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )

    def output(self):
        return (self.home / 'output').read_text()

    def stopping(self):
        """Returns the nodes for which this operator's command is running."""
        return [int(path.name.removeprefix('node-')) for path in self.home.glob('node-*')]

    def wait(self, what, condition):
        wait_for(what, lambda: condition() or self.process.poll() is not None, PATIENCE_S)
        assert condition(), self.output()

    def wait_for_command(self):
        self.wait('the command runs', self.stopping)
        return self.stopping()[0]

    def restart_node(self):
        node = self.cluster.broker(self.wait_for_command())
        if node.is_running():
            node.stop(PATIENCE_S)
        node.start(wait=False)
        (self.home / f'node-{node.node_id}').unlink()
        return node.node_id

    def finish(self):
        assert self.process.wait(PATIENCE_S) == 0, self.output()

    def kill(self):
        if self.process is not None and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
        for path in self.home.glob('node-*'):
            path.unlink()


def create_orders(cluster, layout):
    assignments = [{'PartitionIndex': index, 'BrokerIds': brokers} for index, brokers in enumerate(layout)]
    topic = {'Name': 'orders', 'NumPartitions': -1, 'ReplicationFactor': -1, 'Assignments': assignments}
    with cluster.broker(1).connect() as connection:
        connection.call('CreateTopics', 7, TimeoutMs=30000, Topics=[topic])


@pytest.fixture
def start():
    """Returns a function that starts a cluster, and returns it with two operators."""
    operators = []

    def start_cluster(software=THIS_BUILD, nodes=3, roles=None, layout=None, **options):
        cluster = Cluster(nodes, *SETTINGS, software=software, **options)
        if roles:
            rack_fixture.assign_roles(cluster, [(role, None) for role in roles])
        cluster.start()
        operators.extend(Operator(cluster, name) for name in ('ann', 'bob'))
        if layout:
            create_orders(cluster, layout)
        else:
            operators[0].run('topic create orders 3 3')
        cluster.wait_in_sync('orders', 3, 3)
        operators[0].run('broker check 1 --wait')
        return cluster, *operators

    yield start_cluster
    for operator in operators:
        operator.kill()


def make_quorum_dynamic(operator):
    """The controller refuses that until each voter has reported to it, which takes a moment after an election."""
    line = 'cluster alter --upgrade-feature kraft.version=1 --confirm cluster'
    wait_for('the voters have reported', lambda: 'has not reported' not in operator.run(line, status=None), PATIENCE_S)
    assert 'Nothing to do' in operator.run(line)


def leaders(cluster):
    return sorted(row['leader'] for row in cluster.console('partitions') if row['topic'] == 'orders')


def quotas(cluster):
    with cluster.broker(1).connect() as connection:
        return connection.call('DescribeClientQuotas', 1, Components=[], Strict=False)['Entries']


@EVERY_CONTROLLER
def test_of_two_restarts_at_once_one_waits(start, software):
    cluster, ann, bob = start(software())
    ann.start('cluster restart --broker 1')
    bob.start('cluster restart --broker 2')
    ann.wait('a command runs', lambda: ann.stopping() or bob.stopping())
    first, second = (ann, bob) if ann.stopping() else (bob, ann)
    node = first.stopping()[0]
    marked = f'broker {node} was marked for a restart'
    second.wait('the other restart waits', lambda: 'waiting until it is safe to stop: ' + marked in second.output())
    assert not second.stopping()

    for options in ('', ' --standard-apis'):
        assert 'is not safe to restart: ' + marked in second.run('broker check 3' + options, status=2)
    first.run(f'broker check {node} --wait')
    report = second.run('cluster check', status=None)
    assert f'broker {node} is being restarted by {first.home.name}@' in report
    assert 'return-leaders' not in report
    if software() is THIS_BUILD:
        assert f'planned work by {first.home.name}: Rolling restart of 1 node: 0 of 1 done, for ' in report
    assert 'partition elect' not in report
    assert 'barnabas-planned-outage' not in second.run('quota list') + second.run('cluster export', status=None)
    assert 'whose console is still running' in second.run(f'cluster end-outage {node}', status=1)
    assert not second.stopping()

    for operator in (first, second):
        operator.restart_node()
        operator.finish()
    assert leaders(cluster) == [1, 2, 3]
    assert 'marked' not in ann.run('broker check 3 --wait')


@EVERY_CONTROLLER
def test_another_operator_continues_with_their_own_command(start, software):
    cluster, ann, bob = start(software())
    ann.start('cluster restart --broker 1,2')
    node = ann.wait_for_command()
    cluster.broker(node).stop(PATIENCE_S)
    ann.kill()

    bob.start(f'cluster continue-restart {node}')
    assert [bob.restart_node(), bob.restart_node()] == [node, 3 - node]
    bob.finish()
    assert 'Rolling restart of 2 nodes' in bob.run('change list')
    assert not ann.stopping()
    assert str(ann.home) not in bob.output()
    assert leaders(cluster) == [1, 2, 3]
    assert 'marked' not in ann.run('broker check 3 --wait')


def find_change(operator, title):
    rows = json.loads(operator.run('change list --format json'))
    return next(row for row in rows if row['action'] == title)


def test_another_operator_continues_a_restart_by_its_id(start):
    cluster, ann, bob = start()
    ann.start('cluster restart --broker 1,2')
    first = ann.restart_node()
    ann.wait('the second command runs', lambda: ann.stopping() == [3 - first])
    title = 'Rolling restart of 2 nodes'
    wait_for('the progress is shown', lambda: find_change(bob, title)['progress'] == '1 of 2 done', PATIENCE_S)
    line = 'change continue ' + find_change(bob, title)['id']
    assert 'ann@127.0.0.1 is running it now' in bob.run(line, status=1)
    ann.kill()

    wait_for('the lease lapses', lambda: find_change(bob, title)['status'] == 'interrupted', PATIENCE_S)
    assert 'does not store the --exec of ann@' in bob.run(line + ' --dry-run')
    bob.start(line)
    assert bob.restart_node() == 3 - first
    bob.finish()
    assert 'has ended (continued by a later run)' in ann.run('change continue last', status=1)
    assert 'interrupted' not in ann.run('cluster check', status=None)
    assert leaders(cluster) == [1, 2, 3]


def test_an_abandoned_mark_stays_until_it_is_ended(start):
    cluster, ann, bob = start()
    ann.start('cluster restart --broker 1')
    ann.wait_for_command()
    ann.kill()
    wait_for(
        'the console counts as dead', lambda: 'cluster end-outage 1' in bob.run('broker check 2', status=2), PATIENCE_S
    )
    assert 'by ann@' in bob.run('cluster restart --broker 2', status=1)
    bob.run('broker evacuate 2 --mark-only')
    bob.run('broker return-leaders 2')

    bob.start('cluster restart --broker 2 --allow-outage')
    bob.restart_node()
    bob.finish()
    assert 'Dry run' in bob.run('cluster end-outage 1 --dry-run')
    assert 'Node 1 is no longer marked' in bob.run('cluster end-outage 1')
    assert 'End the restart of node 1' in bob.run('change list')
    assert leaders(cluster) == [1, 2, 3]
    bob.run('broker check 2 --wait')
    assert 'is not marked' in bob.run('cluster end-outage 1', status=1)


def test_the_next_restart_removes_the_mark_of_a_forgotten_one(start):
    _, ann, bob = start()
    ann.start('cluster restart --broker 1')
    ann.wait_for_command()
    ann.kill()
    assert 'cluster end-outage 1' in ann.run('change forget last')
    ann.run('broker return-leaders 1')
    bob.run('broker check 2', status=2)
    ann.start('cluster restart --broker 2')
    assert ann.wait_for_command() == 2


def test_a_retirement_and_a_restart_exclude_each_other(start):
    # Broker 1 receives no replicas during its restart, so the drain of broker 4 must not need it.
    cluster, ann, bob = start(nodes=4, controllers=4, layout=[[1, 2, 4], [3, 4, 1], [4, 1, 2]])
    make_quorum_dynamic(ann)
    ann.start('cluster restart --broker 1')
    ann.wait_for_command()
    bob.start('broker retire 4 --confirm 4')
    bob.wait('the retirement waits', lambda: 'waiting: broker 1 was marked for a restart' in bob.output())
    assert not bob.stopping()
    ann.restart_node()
    ann.finish()

    assert bob.wait_for_command() == 4
    assert 'broker 4 was marked for a retirement' in ann.run('broker check 2', status=2)
    assert 'planned work by bob: Retire node 4: step 2 of 3' in ann.run('cluster check', status=None)
    cluster.broker(4).stop(PATIENCE_S)
    (bob.home / 'node-4').unlink()
    bob.finish()
    wait_for('the retirement has ended', lambda: find_change(ann, 'Retire node 4')['status'] == 'done')
    assert 'marked' not in ann.run('broker check 2 --wait')


def test_a_voter_is_not_removed_while_the_rest_need_a_marked_one(start):
    _, ann, bob = start()
    make_quorum_dynamic(ann)
    ann.start('cluster restart --broker 1')
    ann.wait_for_command()
    removal = 'quorum remove-voter 3 --confirm 3 --allow-two-voters'
    for options in ('', ' --standard-apis'):
        assert 'Cannot remove the voter: broker 1 was marked for a restart' in bob.run(removal + options, status=1)
    ann.kill()
    wait_for('the refusal names the way out', lambda: 'cluster end-outage 1' in bob.run(removal, status=1), PATIENCE_S)
    bob.run('cluster end-outage 1')
    bob.run(removal)


def test_a_dedicated_controller_is_marked_and_started_by_another_operator(start):
    cluster, ann, bob = start(nodes=6, roles=[rack_fixture.BROKER] * 3 + [rack_fixture.CONTROLLER] * 3)
    ann.start('cluster restart --broker 4,5')
    node = ann.wait_for_command()
    bob.start('cluster restart --broker 6')
    bob.wait('the restart waits', lambda: f'safe to stop: node {node} was marked for a restart' in bob.output())
    bob.kill()
    bob.run('change forget last')
    bob.run('broker check 1 --wait')

    cluster.broker(node).stop(PATIENCE_S)
    ann.kill()
    bob.start(f'cluster end-outage {node}')
    assert bob.restart_node() == node
    bob.finish()
    assert f'not restarted: {9 - node}' in bob.output()

    bob.start(f'cluster restart --broker {cluster.active_controller().node_id}')
    bob.restart_node()
    bob.finish()
    assert 'marked' not in ann.run('cluster check', status=None)


def test_a_console_whose_clock_is_behind_is_not_taken_for_dead(start):
    cluster, _, bob = start()

    def renew_mark():
        """Stores a mark of node 1 as the console does under Apache Kafka, with a clock that is an hour behind."""
        names = {'user': 'barnabas-planned-outage', 'client-id': '1 @v9:00'}
        entry = {
            'Entity': [{'EntityType': kind, 'EntityName': name} for kind, name in names.items()],
            'Ops': [{'Key': 'controller_mutation_rate', 'Value': float(int(time.time()) - 3600), 'Remove': False}],
        }
        with cluster.broker(1).connect() as connection:
            assert connection.call('AlterClientQuotas', 1, Entries=[entry])['Entries'][0]['ErrorCode'] == 0

    renew_mark()
    wait_for('the mark is shown', lambda: 'abandoned' in bob.run('cluster check', status=None))
    bob.start('cluster end-outage 1')
    wait_for('the command ends', lambda: renew_mark() or bob.process.poll() is not None, PATIENCE_S)
    assert 'whose console is still running' in bob.output()
    assert 'Node 1 is no longer marked' in bob.run('cluster end-outage 1')
    wait_for('the quota is gone', lambda: not quotas(cluster))


@pytest.mark.long
@pytest.mark.maintenance
def test_an_upgrade_leaves_no_mark(start):
    cluster, ann, bob = start(older_release())
    ann.start('cluster restart')
    for _ in cluster.brokers:
        node = ann.wait_for_command()
        assert f'broker {node} was marked' in bob.run(f'broker check {node % 3 + 1}', status=2)
        cluster.broker(node).software = THIS_BUILD
        ann.restart_node()
    ann.finish()
    wait_for('the last quota is gone', lambda: not quotas(cluster))
    bob.run('broker check 1 --wait')


@pytest.mark.long
@pytest.mark.maintenance
@pytest.mark.parametrize('line', ['change continue last', 'cluster continue-restart 1'])
def test_the_last_mark_of_an_upgrade_outlasts_its_console(start, line):
    cluster, ann, bob = start(older_release())
    for node in cluster.brokers[1:]:
        node.stop(PATIENCE_S)
        node.software = THIS_BUILD
        node.start()
        cluster.wait_in_sync('orders', 3, 3)
    ann.start('cluster restart --broker 1')
    node = cluster.broker(ann.wait_for_command())
    ann.kill()
    node.stop(PATIENCE_S)
    node.software = THIS_BUILD
    node.start()
    cluster.wait_in_sync('orders', 3, 3)
    assert 'broker 1 was marked for a restart' in bob.run('broker check 2', status=2)

    operator = ann if line.startswith('change') else bob
    operator.start(line)
    if operator is bob:
        bob.restart_node()
    operator.finish()
    wait_for('the last quota is gone', lambda: not quotas(cluster))
    bob.run('broker check 2 --wait')
