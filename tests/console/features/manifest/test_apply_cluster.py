"""Tests `cluster apply` on four nodes in two racks, and compares its previews with what then happens."""
import json
import os
import signal
import subprocess
from pathlib import Path

import pytest

from tests.interop.connect_fixture import Worker
from tests.support.admin_requests import reassigning_topics
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = pytest.mark.slow
SOFTWARE = THIS_BUILD
CONFIRM = ('--confirm', 'cluster')
MIN_ISR = 'min.insync.replicas'
COMPACT = {'cleanup.policy': 'compact'}


class Nodes(Cluster):
    def launch(self, *args):
        return subprocess.Popen([BARNABAS, '-b', self.bootstrap, '--timeout', '60', '--format', 'json', *args], stdout=subprocess.PIPE,
                                text=True, env=dict(os.environ, XDG_STATE_HOME=self.root))

    def run(self, *args, status=0):
        process = self.launch(*args)
        output = process.communicate(timeout=300)[0]
        assert process.returncode == status, output
        return json.loads(output)

    def write(self, file):
        Path(self.root, 'f.yaml').write_text(json.dumps(file))
        return self.root + '/f.yaml'

    def apply(self, file, *args, status=0):
        return self.run('cluster', 'apply', self.write(file), *args, status=status)

    def names(self, prefix):
        return {t['name'] for t in self.run('cluster', 'export', '--prefix', prefix)['topics']}

    def replicas(self, name):
        return [[r['broker'] for r in p['replicas']] for _, p in sorted(self.partitions(name).items())]

    def fill(self, name, count):
        self.kcat('-P', '-t', name, '-p', '0', data=b'record\n' * count)

    def count(self, name):
        return self.kcat('-C', '-t', name, '-e').count(b'\n')

    def ask_coordinator(self, group, succeeds):
        def attempt(node):
            with node.connect() as connection:
                connection.find_coordinator(group)
                return succeeds(connection)
        wait_for('the coordinator of ' + group, lambda: any(map(attempt, self.brokers)))


@pytest.fixture(scope='module')
def nodes():
    nodes = Nodes(4, *KAFKA_TIMEOUTS, 'offsets.topic.num.partitions=1', 'group.initial.rebalance.delay.ms=0', 'log.initial.task.delay.ms=0',
                  'log.retention.check.interval.ms=200', 'deleted.topic.retention.ms=3600000', controllers=1, software=SOFTWARE)
    for node in nodes.brokers:
        node.settings.append('broker.rack=r%d' % (node.node_id % 2))
    return nodes.start()


def topic(name, partitions=1, factor=1, configs=()):
    return {'name': name, 'partitions': partitions, 'replication_factor': factor, 'configs': dict(configs)}


def steps(result):
    """Returns the changed objects in their order, with one entry for all reassignments of a topic."""
    return list(dict.fromkeys(row.get('name') or 'move ' + row['topic'] for row in result['changes'] if not row['skip_reason']))


def spared(result):
    return {row['name'].split()[1]: row['skip_reason'] for row in result['changes'] if row['skip_reason']}


def test_factors_change_between_the_two_min_isr_steps(nodes):
    old = {'topics': [topic('f.down', 2, 4, {MIN_ISR: 3}), topic('f.up', 11, 1, {MIN_ISR: 1})]}
    new = {'topics': [topic('f.down', 2, 3, {MIN_ISR: 2}), topic('f.up', 12, 2, {MIN_ISR: 2})]}
    nodes.apply(old)
    nodes.fill('f.up', 10)
    before = nodes.replicas('f.down') + nodes.replicas('f.up')
    result = nodes.apply(new, *CONFIRM)
    assert steps(result) == ['config f.down ' + MIN_ISR, 'move f.down', 'move f.up', 'config f.up ' + MIN_ISR, 'topic f.up']
    after = nodes.replicas('f.down') + nodes.replicas('f.up')
    assert list(map(len, after)) == [3] * 2 + [2] * 12
    assert all({broker % 2 for broker in replicas} == {0, 1} for replicas in after)
    assert [row['replicas_after'] for row in result['changes'] if 'topic' in row] == after[:-1]
    undone = nodes.run('change', 'undo', 'last', *CONFIRM, status=1)  # The new partition stays.
    assert steps(undone) == ['config f.up ' + MIN_ISR, 'move f.down', 'move f.up', 'config f.down ' + MIN_ISR]
    assert nodes.replicas('f.down') + nodes.replicas('f.up')[:-1] == before
    assert nodes.count('f.up') == 10
    nodes.command('topic', 'delete', 'f.up', '--confirm', 'f.up')  # Its two factors would make later exports incomplete.


def test_a_lower_factor_needs_confirmation_and_a_valid_file(nodes):
    nodes.apply({'topics': [topic('l.a', 2, 3), topic('l.app-s-changelog')]})
    new = {'prefix': 'l.', 'topics': [topic('l.a', 2, 1)]}
    nodes.apply(new, status=1)
    nodes.apply({**new, 'quotas': [{'ip': '10.0.0.1', 'limits': {'connections': 0.5}}]}, *CONFIRM, status=1)
    assert list(map(len, nodes.replicas('l.a'))) == [3, 3]
    result = nodes.apply(new, '--prune', *CONFIRM)
    assert list(map(len, nodes.replicas('l.a'))) == [1, 1]
    assert (result['consequences']['deleted_copies'], result['consequences']['remaining_copies']) == (4, 1)


def test_a_second_run_takes_over_a_throttled_copy(nodes):
    nodes.apply({'topics': [topic('slow')]})
    nodes.kcat('-P', '-t', 'slow', data=(b'x' * 100000 + b'\n') * 300)
    new = {'topics': [topic('slow', 1, 2, {MIN_ISR: 2})]}
    first = nodes.launch('cluster', 'apply', nodes.write(new), '--throttle', '10KB')
    try:
        wait_for('the reassignment', lambda: reassigning_topics(nodes))
    finally:
        first.send_signal(signal.SIGINT)
        first.communicate()
    assert first.returncode == 3
    interrupted = nodes.run('change', 'describe', 'last')['id']
    nodes.apply({'topics': []}, '--dry-run')
    assert nodes.run('change', 'describe', interrupted)['status'] == 'interrupted'
    assert steps(nodes.apply(new, '--throttle', '1GB')) == ['move slow', 'config slow ' + MIN_ISR]
    assert nodes.run('change', 'describe', interrupted)['status'] == 'superseded'
    nodes.wait_in_sync('slow', 1, replicas=2)
    assert '"0:' not in json.dumps(nodes.run('topic', 'describe', '--config', 'slow'))


def test_defaults(nodes):
    nodes.apply({'topics': [topic('d.inherits', configs={'retention.ms': '30d'}), topic('d.pins')]})
    old = nodes.run('cluster', 'export')['defaults']
    if SOFTWARE is KAFKA:  # It accepts an unknown config, and treats it as sensitive.
        with nodes.broker(1).connect() as connection:
            assert connection.set_broker_config('', 'plugin.password', 'fake') == 0
    new = {'defaults': {'log.retention.ms': '30d', 'log.roll.ms': '1d'},
           'topics': [topic('d.inherits', configs={'retention.ms': None}), topic('d.pins', configs={'retention.ms': '7d'})]}
    # No topic's retention falls, so this needs no confirmation.
    assert steps(nodes.apply(new)) == ['config d.pins retention.ms', 'default log.retention.ms', 'default log.roll.ms',
                                       'config d.inherits retention.ms']
    exported = nodes.run('cluster', 'export')
    assert exported['defaults'] == {**old, 'log.retention.ms': '2592000000', 'log.roll.ms': '86400000'}
    for unchanged in exported, {'quotas': []}, {'defaults': {}, 'prefix': 'log.'}:
        nodes.apply(unchanged, '--prune', '--dry-run')
    pruned = nodes.apply({'defaults': {}, 'exclude': {'defaults': ['*.roll.*']}}, '--prune', '--dry-run', status=4)
    assert steps(pruned) == ['default log.retention.ms']
    nodes.run('change', 'undo', 'last', *CONFIRM)
    assert nodes.run('cluster', 'export')['defaults'] == old
    assert '--confirm' in json.dumps(nodes.apply({'defaults': {'log.cleaner.delete.retention.ms': 1}}, status=1))


def test_retention_deletes_the_previewed_records(nodes):
    nodes.apply({'topics': [topic('short')]})
    nodes.fill('short', 40)
    assert nodes.apply({'topics': [topic('short', configs={'retention.ms': 1})]}, *CONFIRM)['consequences']['records'] == 40
    nodes.until('the records to expire', lambda: nodes.count('short') == 0)


def test_pruning(nodes):
    services = {'p.app-s-changelog', 'p.connect-offsets'}
    nodes.apply({'topics': [*map(topic, services), topic('p.read'), topic('p.idle'), topic('p.tmp1'), topic('p.blue', configs=COMPACT)]})
    nodes.fill('p.read', 30)
    nodes.fill('p.idle', 5)
    nodes.ask_coordinator('billing', lambda c: not any(c.commit_offsets('billing', 'p.read', {0: 18}).values()))
    file = {'prefix': 'p.', 'topics': [], 'exclude': {'topics': ['*.tmp?']}}
    assert set(spared(nodes.apply(file, '--prune', '--dry-run', status=4))) == services
    for pattern, also in ('p.id.*', {'p.idle'}), ('.*le', {'p.idle'}), ('p.id[.]*', set()):
        assert set(spared(nodes.apply({**file, 'exclude': {'topics': [pattern]}}, '--prune', '--dry-run', status=4))) == services | also
    # The protocol type is that of SchemaRegistryCoordinator in Confluent Schema Registry (commit 1d62a3aa).
    nodes.ask_coordinator('any', lambda c: not c.call('JoinGroup', 2, GroupId='any', SessionTimeoutMs=900000, RebalanceTimeoutMs=900000,
                                                      ProtocolType='sr', Protocols=[dict(Name='v0', Metadata=b'')])['ErrorCode'])
    output = nodes.command('cluster', 'apply', nodes.write(file), '--prune', *CONFIRM)
    hold = 'not held' if SOFTWARE is KAFKA else 'held for 60m'
    assert 'deletes up to 35 records, of which billing has not read 12' in output
    rows = {line.split()[1]: line for line in output.splitlines() if line.startswith('  topic ')}
    assert all(part in rows['p.read'] for part in (hold, '30 records', 'billing'))
    assert '5 records' in rows['p.idle'] and 'billing' not in rows['p.idle']
    assert 'spared: a schema registry' in rows['p.blue'] and 'p.tmp1' not in output
    assert nodes.names('p.') == services | {'p.blue', 'p.tmp1'}
    nodes.apply(file, '--prune', '--dry-run')
    nodes.apply({'topics': [{'name': '__consumer_offsets', 'state': 'absent'}]}, *CONFIRM, status=1)
    nodes.apply({'topics': [{'name': name, 'state': 'absent'} for name in (*services, 'p.never', 'p_blue')]}, *CONFIRM)
    assert nodes.names('p.') == {'p.blue', 'p.tmp1'}
    if SOFTWARE is not KAFKA:
        nodes.command('topic', 'undelete', 'p.read')
        assert nodes.count('p.read') == 30


def test_an_internal_topic_hides_no_other_topic():
    """A snapshot lists __consumer_offsets after orders, although its name sorts first."""
    node = Nodes(1, 'offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=1', software=SOFTWARE).start()
    file = {'topics': [topic('orders')]}
    node.apply(file)
    node.ask_coordinator('billing', lambda c: not any(c.commit_offsets('billing', 'orders', {0: 0}).values()))
    node.apply(file, '--prune', '--dry-run')


def test_a_remaining_difference_is_a_failure(nodes):
    nodes.apply({'topics': [topic('busy')]})
    nodes.kcat('-P', '-t', 'busy', data=(b'x' * 100000 + b'\n') * 300)
    process = nodes.launch('cluster', 'apply', nodes.write({'topics': [topic('busy', 1, 2), {'name': 'again', 'state': 'absent'}]}),
                           '--throttle', '10KB')
    try:
        wait_for('the reassignment', lambda: reassigning_topics(nodes))
        nodes.command('topic', 'create', 'again', '1', '1')
        nodes.command('cluster', 'throttle', 'off')
        assert '1 difference left' in process.communicate(timeout=300)[0]
        assert process.returncode == 1
    finally:
        process.kill()


@pytest.mark.long
@pytest.mark.interop
def test_a_real_connect_worker_keeps_topics_with_any_name(nodes):
    Worker(nodes.bootstrap, 'config.storage.topic=w.a', 'offset.storage.topic=w.b', 'status.storage.topic=w.c').start()
    reasons = spared(nodes.apply({'prefix': 'w.', 'topics': []}, '--prune', *CONFIRM))
    assert set(reasons) == nodes.names('w.') == {'w.a', 'w.b', 'w.c'}
    assert all('Kafka Connect' in reason for reason in reasons.values())


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
