"""Tests `change undo` for every action in the command table, also after another operator's change.

ACTIONS='partition elect,acl create' selects rows.
"""
import glob
import itertools
import json
import os
import re
import shlex
import subprocess
import unittest
from dataclasses import dataclass
from typing import Callable

import pytest

from tests.support import resources
from tests.console.command_rows import command_rows
from tests.support.cluster import ANY_DISK_USAGE, KAFKA_TIMEOUTS, Broker, Cluster, free_ports, wait_for
from tests.support.programs import BARNABAS, ROOT
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import STATE, Terminal
from tests.support.variants import Variant

pytestmark = pytest.mark.needs('kcat', 'tmux')
SOFTWARE = THIS_BUILD
SETTINGS = ['auto.leader.rebalance.enable=false', 'offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=2',
            'transaction.state.log.num.partitions=1', 'transaction.state.log.replication.factor=2',
            'transaction.state.log.min.isr=1', 'group.initial.rebalance.delay.ms=0', 'super.users=User:ANONYMOUS',
            'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer']
# The replicas and leader of each partition. As after a restart, the preferred replica does not lead all of them.
LAYOUT = {'t-0': ([1, 2], 2), 't-1': ([1, 2], 1), 't-2': ([1, 2], 1), 't-3': ([2, 1], 1)}
cluster = None


def start_cluster():
    """Starts three nodes with topic t. Broker 1 has three log directories."""
    global cluster
    cluster = Cluster(3, ANY_DISK_USAGE, *KAFKA_TIMEOUTS, *SETTINGS, software=SOFTWARE)
    cluster.broker(1).more_dirs = [directory(2), directory(3)]
    cluster.start()
    run('topic create t %d 2' % len(LAYOUT))
    cluster.wait_in_sync('t', len(LAYOUT), replicas=2)
    for number in range(len(LAYOUT)):
        cluster.kcat('-P', '-t', 't', '-p', str(number), data=(b'x' * 9999 + b'\n') * 10)


def directory(number):
    return cluster.broker(1).data + ('' if number == 1 else str(number))


def execute(line, operator='ann', status=0):
    """Each operator has a login name and a change journal. {dN} stands for log directory N of broker 1, and {listener} for node 2's."""
    line = re.sub(r'\{d(\d)\}', lambda match: directory(int(match[1])), line)
    line = line.replace('{listener}', 'CONTROLLER://' + cluster.broker(2).controller_address)
    state = STATE.name if operator == 'ann' else os.path.join(STATE.name, operator)
    login = {} if operator == 'ann' else {'SUDO_USER': operator}
    done = subprocess.run([BARNABAS, '-b', cluster.bootstrap, '--timeout', '60', *shlex.split(line)], input='secret\n',
                          capture_output=True, text=True, timeout=180, env=dict(os.environ, XDG_STATE_HOME=state, **login))
    # These listings are polled while brokers stop and coordinators load.
    is_incomplete = done.stdout and 'the output is incomplete' in done.stderr and re.match('(partition|broker|group|transaction) ', line)
    assert done.returncode == (3 if is_incomplete else status), '%s: status %d\n%s%s' % (line, done.returncode, done.stdout, done.stderr)
    return done.stdout


def run(line, operator='bob', status=0):
    return json.loads(execute(line + ' --format json', operator, status))


def partitions():
    """Returns {name: (replicas, leader)} once every replica is in sync."""
    def settled():
        rows = run('partition list')
        return all(r['in_sync'] and not r['adding'] and not r['removing'] for row in rows for r in row['replicas']) and rows
    return {'%(topic)s-%(partition)d' % row: ([r['broker'] for r in row['replicas']], row['leader'])
            for row in wait_for('the end of all reassignments', settled)}


def reassign(name, replicas):
    run('partition reassign %s %s --confirm %s' % (name, ','.join(map(str, replicas)), name.rpartition('-')[0]))
    wait_for('the reassignment of ' + name, lambda: partitions()[name][0] == list(replicas))


def apply_layout():
    for mark in run('healing describe')['maintenance']:
        run('broker return-leaders %d --mark-only' % mark['broker'])
    for name, (replicas, leader) in partitions().items():
        if name in LAYOUT and (replicas, leader) != LAYOUT[name]:
            reassign(name, LAYOUT[name][0])
            run('partition elect %s --to %d' % (name, LAYOUT[name][1]))
            reassign(name, LAYOUT[name][0])


def reassign_elsewhere(name, before, after):
    others = [broker for broker in (1, 2, 3) if broker != before[1]]
    reassign(name, next(order for order in itertools.permutations(others) if list(order) != after[0]))


def directories():
    """Reads the locations of the replicas of broker 1 from its disk."""
    return {name: number for number in (1, 2, 3) for name in glob.glob('t-?', root_dir=directory(number))}


def gather_replicas():
    apply_layout()
    for number in 2, 3:
        run('broker uncordon 1 {d%d}' % number)
    for name, number in directories().items():
        if number != 1:
            run('partition reassign %s 1 --dir {d1}' % name)


def move_to_third_directory(name, before, after):
    run('partition reassign %s 1 --dir {d%d}' % (name, 6 - before - after))


def settings(command):
    return lambda: {row['name']: (row['value'], row['source']) for row in run(command)}


def offsets():
    return {'%(topic)s-%(partition)d' % row: row['committed'] for row in run('group describe g --sample 0')[0]['offsets']}


def share_offsets():
    groups = [group for group in run('group list --details --sample 0') if group['group'] == 'workers']
    return {'%(topic)s-%(partition)d' % row: row['committed'] for group in groups for row in group['offsets']}


def acls():
    return {'%(principal)s %(permission)s %(operation)s %(resource)s' % row: True for row in run('acl list')}


def quotas():
    return {row['quota']: row['limit'] for row in run('quota list')}


def credentials():
    return {row['principal'] + c['mechanism']: c['iterations'] for row in run('user list') for c in row['credentials']}


def features():
    return {row['name']: row['level'] for row in run('cluster describe --features')}


def voters():
    return {row['node']: row['endpoints'] for row in run('quorum describe')['voters']}


def commands(*lines):
    return lambda *_: [run(line) for line in lines]


def open_transaction():
    producer = subprocess.Popen(['kcat', '-b', cluster.bootstrap, '-P', '-t', 't', '-X', 'transactional.id=payments',
                                 '-X', 'transaction.timeout.ms=600000'], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
    resources.on_close(lambda: (producer.kill(), producer.communicate()))
    producer.stdin.write(b'x\n' * 50000)  # kcat reads its input in blocks.
    producer.stdin.flush()
    wait_for('an open transaction', lambda: 'Ongoing' in execute('transaction list --sample 0 --format json'))


def join_group():
    consumer = subprocess.Popen(['kcat', '-b', cluster.bootstrap, '-G', 'readers', '-X', 'group.instance.id=one', 't'],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        wait_for('a member', lambda: any(g['group'] == 'readers' and g['state'] == 'Stable' for g in run('group list --sample 0')))
    finally:
        consumer.kill()
        consumer.wait()


def is_up(broker):
    return any(row['broker'] == broker and row['state'] in ('up', 'slow') for row in run('broker list --sample 0'))


def start_fourth_broker():
    settings = dict(setting.split('=', 1) for setting in cluster.broker(1).settings)
    port = free_ports(1)[0]
    settings.update({'node.id': 4, 'process.roles': 'broker', 'listeners': 'PLAINTEXT://127.0.0.1:%d' % port})
    return Broker(*['%s=%s' % pair for pair in settings.items()], software=SOFTWARE).start()


def stop_fourth_broker():
    start_fourth_broker().stop()
    wait_for('broker 4 is fenced', lambda: not is_up(4))


def lose_last_in_sync_replica():
    fourth = start_fourth_broker()
    run('topic create lost 1 1')
    reassign('lost-0', [4, 3])
    cluster.broker(3).stop()
    cluster.wait_in_sync('lost', 1, replicas=1)
    fourth.stop()
    cluster.broker(3).start()
    wait_for('lost-0 is offline', lambda: cluster.partitions('lost')[0]['leader'] is None)
    wait_for('broker 3 is back', lambda: is_up(3))


def start_dynamic_quorum():
    """Replaces the cluster with a voter and an observer, unless that has been done."""
    global cluster
    if len(cluster.brokers) == 2:
        return
    cluster.close()
    cluster = Cluster(2, software=SOFTWARE)
    for node, option in zip(cluster.brokers, ['--standalone', '--no-initial-controllers']):
        node.settings = [re.sub(r'\d@', '', setting).replace('quorum.voters', 'quorum.bootstrap.servers') for setting in node.settings]
        node.format_args = [option]
    cluster.start()


def create_topic_without_undelete():
    commands('topic create old 1 1' + ('' if SOFTWARE.is_kafka else ' deleted.topic.retention.ms=0'))()


def add_voter(*_):
    start_dynamic_quorum()
    wait_for('node 2 follows the quorum', lambda: 2 in voters() or run('quorum describe')['observers'])
    run('quorum add-voter 2 {listener}')


@dataclass
class Reversible:
    arguments: str
    read: Callable  # Returns {object: value}.
    # Another operator's change. It receives the first changed object with its old and new value.
    intervene: Callable
    prepare: Callable = commands()
    confirm: str = ''
    conflicts: bool = True  # False if an object can only exist or not, so that the other operator restores it.


@dataclass
class Irreversible:
    arguments: str
    reason: str
    prepare: Callable = commands()


@dataclass
class Elsewhere:
    """An action that needs a special cluster. The named test covers its undo."""
    path: str


def of_partitions(arguments, prepare=apply_layout, **options):
    return Reversible(arguments, partitions, reassign_elsewhere, prepare, **options)


def of_settings(noun, target, key, other):
    """Sets `key` and one more setting. Then the other operator sets `key` again."""
    read = settings('%s describe --config %s' % (('broker', '2') if noun == 'cluster' else (noun, target)))
    command = '%s alter %s %s' % (noun, target, key)
    return Reversible('%s %s=2000000 %s' % (target, key, other), read, commands(command + '=9000000'), commands(command))


# Actions that disturb the cluster come last.
ACTIONS = {
    'partition elect --to': of_partitions('t-0 --to 1'),
    'partition move-leader': of_partitions('t-0 1'),
    'partition move-leader --to': of_partitions('t-0 --to 1'),
    'partition move-leader --spread': of_partitions('t'),
    'partition elect': of_partitions('t'),
    'partition reassign': of_partitions('t-0 1,3'),
    'topic alter --replication-factor': of_partitions('t --replication-factor 3', confirm='t'),
    # With --force, an evacuation reorders replicas. test_evacuations.py undoes those that the controller runs.
    'broker evacuate': of_partitions('1 --force'),
    'broker evacuate --no-maintenance': of_partitions('1 --force'),
    'broker return-leaders': of_partitions('2', lambda: (apply_layout(), run('broker evacuate 2 --force'))),
    'broker drain': of_partitions('2'),
    'broker fill': of_partitions('3'),
    'cluster balance-leaders': of_partitions(''),
    'cluster rebalance': of_partitions(''),
    'change undo': of_partitions('last', lambda: (apply_layout(), run('partition elect t-1 --to 2', 'ann'))),
    'schema create': Elsewhere('tests/console/features/schemas/test_registry.py'),
    'schema alter': Elsewhere('tests/console/features/schemas/test_registry.py'),
    'change continue': Elsewhere('tests/console/features/brokers/test_evacuate_broker.py'),
    'partition reassign --dir': Reversible('t-1 1 --dir {d2}', directories, move_to_third_directory, gather_replicas),
    'broker drain --dir': Reversible('1 --dir {d1}', directories, move_to_third_directory, gather_replicas),
    'broker cordon': Reversible('1 {d2}', settings('broker describe --config 1'), commands('broker cordon 1 {d3}'),
                                commands("broker uncordon 1 '*'")),
    'broker uncordon': Reversible('1 {d2}', settings('broker describe --config 1'), commands('broker cordon 1 {d3}'),
                                  commands("broker uncordon 1 '*'", 'broker cordon 1 {d2}')),
    # Kafka 4.4.0 reports 0.250 as 0.25.
    'topic alter': of_settings('topic', 't', 'max.message.bytes', 'min.cleanable.dirty.ratio=0.250'),
    'broker alter': of_settings('broker', '3', 'log.flush.interval.messages', 'log.index.interval.bytes=8192'),
    'cluster alter': of_settings('cluster', '', 'log.cleaner.delete.retention.ms', 'message.max.bytes=3000000'),
    'group alter': Reversible('g consumer.session.timeout.ms=50000 consumer.heartbeat.interval.ms=6000',
                                     settings('group describe --config g'), commands('group alter g consumer.session.timeout.ms=55000')),
    'subscription alter': Reversible('s metrics=a interval.ms=2000', lambda: run('subscription list')[0]['settings'],
                                            commands('subscription alter s metrics=b'),
                                            commands('subscription alter s metrics=c')),
    'broker alter --loggers': Reversible('2 WARN', lambda: {'root': settings('broker describe --loggers 2')()['root']},
                                       commands('broker alter --loggers 2 ERROR'), commands('broker alter --loggers 2 INFO')),
    'cluster alter --downgrade-feature': Reversible('group.version=0 transaction.version=1 --confirm cluster', features,
                                            commands('cluster alter --downgrade-feature transaction.version=0 --confirm cluster'),
                                            commands('cluster alter --upgrade-feature group.version=1 transaction.version=2')),
    'cluster alter --upgrade-feature': Reversible('group.version=1 transaction.version=1', features,
                                          commands('cluster alter --upgrade-feature transaction.version=2'),
                                          commands('cluster alter --downgrade-feature group.version=0 transaction.version=0 --confirm cluster'),
                                          confirm='cluster'),
    'group reset': Reversible('g 2 t', offsets, commands('group reset g 7 t-0'), commands('group reset g 5 t')),
    'group skip': Elsewhere('tests/console/features/groups/test_group_skip.py'),
    'group reset --create-share': Reversible('workers 2 t', share_offsets, commands('group reset workers 7 t-0')),
    'user create': Reversible('carol', credentials, commands('user alter carol scram-sha-256 iterations=8192'),
                              confirm='carol'),
    'acl create': Reversible('dave read,write topic:a', acls, commands('acl delete dave read'), conflicts=False),
    'acl create --deny': Reversible('erin read,write topic:a', acls, commands('acl delete erin read'), conflicts=False),
    'acl delete': Reversible('fred', acls, commands('acl create fred read topic:a'),
                             commands('acl create fred read,write topic:a'), conflicts=False),
    'quota alter': Reversible('user=gail fetch=1MB produce=2MB', quotas, commands('quota alter user=gail fetch=9MB'),
                            commands('quota alter user=gail fetch=3MB')),
    'quota delete': Reversible('user=gail', quotas, commands('quota alter user=gail fetch=9MB'),
                               commands('quota alter user=gail fetch=3MB produce=4MB')),
    'user alter': Irreversible('hugo', 'never reveal a credential', commands('user create hugo')),
    'user delete': Irreversible('iris --confirm iris', 'never reveal a credential', commands('user create iris')),
    'cluster throttle': Irreversible('500MB', 'set the rate again'),
    'topic create': Irreversible('new 1 1', 'may already hold records'),
    'topic alter --partitions': Irreversible('small --partitions 2 --confirm small', 'partitions cannot be removed', commands('topic create small 1 1')),
    'topic delete': Irreversible('old --confirm old', 'cannot be restored',
                                 create_topic_without_undelete),
    **dict.fromkeys(['topic undelete', 'topic purge'], Elsewhere('tests/integration/test_undelete.py')),
    **dict.fromkeys(['policy alter', 'policy delete'], Elsewhere('tests/console/features/security/test_security.py')),
    **dict.fromkeys(['user block', 'user unblock'], Elsewhere('tests/integration/test_user_block.py')),
    **dict.fromkeys(['backup restore', 'backup claim --borrowed', 'backup claim', 'backup claim --fork'], Elsewhere('tests/console/features/backups/test_backup.py')),
    'topic undelete --strays': Elsewhere('tests/integration/test_lost_metadata.py'),
    'backup purge': Elsewhere('tests/integration/test_restore_points.py'),
    'topic truncate': Irreversible('t-3 2 --confirm t', 'cannot be restored'),
    'cluster acknowledge-losses': Elsewhere('tests/console/features/overview/test_timeline.py'),
    'set-aside purge': Elsewhere('tests/console/features/set_aside/test_set_aside.py'),
    'group remove-member': Irreversible('readers one', 'only a consumer can join', join_group),
    'group delete': Irreversible('h --confirm h', 'does not keep the offsets', commands('group reset h 1 t')),
    'transaction abort': Irreversible('payments --confirm payments', 'cannot be committed', open_transaction),
    'mirror failover': Elsewhere('tests/console/features/mirror/test_mirror_failover.py'),
    'cluster apply': Elsewhere('tests/console/features/manifest/test_apply.py'),
    'partition skip-damage': Elsewhere('tests/integration/test_damage.py'),
    **dict.fromkeys(['healing accept', 'healing cancel', 'healing pause', 'healing resume', 'broker evacuate --mark-only',
                     'broker return-leaders --mark-only'], Elsewhere('tests/console/features/healing/test_healing.py')),
    **{'connector ' + verb: Elsewhere('tests/console/features/connect/test_connector_actions.py')
       for verb in ('create', 'alter', 'restart', 'pause', 'stop', 'resume', 'delete', 'reset', 'reset --all')},
    'token create': Elsewhere('tests/console/features/security/test_tokens.py'),
    'token renew': Elsewhere('tests/console/features/security/test_tokens.py'),
    'token delete': Elsewhere('tests/console/features/security/test_tokens.py'),
    'broker unregister': Irreversible('4 --confirm 4', 'start it again', stop_fourth_broker),
    'partition elect --unclean': Irreversible('lost-0 --confirm lost-0', 'are lost', lose_last_in_sync_replica),
    'quorum add-voter': Reversible('2 {listener}', voters, commands('quorum remove-voter 2 --confirm 2'), start_dynamic_quorum,
                                   confirm='2', conflicts=False),
    'quorum remove-voter': Reversible('2 --confirm 2', voters, add_voter, add_voter, conflicts=False),
    'broker unregister --controller': Elsewhere('tests/integration/test_setup.py'),
}


def command_line(name, row):
    """The option of a form stands among the arguments if it has a value."""
    return ' '.join([word for word in name.split() if not (word.startswith('--') and word in row.arguments.split())] + [row.arguments])


class Table(unittest.TestCase):
    def test_every_action_has_a_row(self):
        source = command_rows()
        actions = re.findall(r'\{"([a-z -]+)",(?:(?!\{").)*?\.action = ', source, re.DOTALL)
        self.assertEqual(len(actions), source.count('.action = '))
        self.assertEqual(sorted(name for name in actions if not name.endswith(' --off')), sorted(ACTIONS))  # Those have a verb too.
        for row in ACTIONS.values():
            if isinstance(row, Elsewhere):
                self.assertRegex((ROOT / row.path).read_text(), "'change', 'undo'|'change undo ")


@pytest.mark.long
@pytest.mark.interop
class Undo(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        start_cluster()

    def assert_state(self, row, expected):
        """Another broker may report the result of a command a moment later."""
        try:
            wait_for('', lambda: row.read() == expected, 10)
        except AssertionError:
            self.assertEqual(row.read(), expected)

    def change(self, name, row):
        """Returns the change's id, and the state before and after it."""
        row.prepare()
        before = row.read()
        result = run(command_line(name, row), 'ann')
        self.assertIsNone(result['irreversible_reason'])
        wait_for('the effect of ' + name, lambda: row.read() != before)
        return result['id'], before, row.read()

    def check_reversible(self, name, row):
        undo = 'change undo %s' + (' --confirm ' + row.confirm if row.confirm else '')
        change, before, _ = self.change(name, row)
        self.assertEqual(run(undo % change, 'ann')['left_out'], [])
        self.assert_state(row, before)
        self.assertIn('already undone', run(undo % change, 'ann', status=1)['message'])

        change, before, after = self.change(name, row)
        first = min(key for key in {**before, **after} if before.get(key) != after.get(key))
        row.intervene(first, before.get(first), after.get(first))
        wait_for("the other operator's change", lambda: row.read() != after)
        theirs = row.read()
        touched = [key for key in {**after, **theirs} if theirs.get(key) != after.get(key)]
        result = run(undo % change, 'ann', status=int(row.conflicts))
        expected = {**before, **{key: theirs.get(key) for key in touched}}
        self.assert_state(row, {key: value for key, value in expected.items() if value is not None})
        self.assertEqual(len(result['left_out']), int(row.conflicts), result)
        for omission in result['left_out']:
            self.assertIn('since', omission['reason'])
            self.assertNotRegex(result['message'], '^(Undone|Done)')
            self.assertRegex(execute(undo % change, status=1), '%s.*  left out: .*since' % re.escape(omission['name']))

    def check_irreversible(self, name, row):
        row.prepare()
        explanation = 'cannot be undone: .*' + row.reason
        self.assertRegex(execute(command_line(name, row) + ' --dry-run'), explanation)
        change = run(command_line(name, row), 'ann')['id']
        self.assertRegex(run('change undo ' + change, 'ann', status=1)['message'], explanation)
        self.assertRegex(execute('change describe ' + change), explanation)

    def test_actions(self):
        for name in os.environ['ACTIONS'].split(',') if 'ACTIONS' in os.environ else ACTIONS:
            with self.subTest(name):
                if isinstance(ACTIONS[name], Reversible):
                    self.check_reversible(name, ACTIONS[name])
                elif isinstance(ACTIONS[name], Irreversible):
                    self.check_irreversible(name, ACTIONS[name])


class History(unittest.TestCase):
    def test_a_change_is_opened_and_undone_with_keys(self):
        start_cluster()
        change = run('topic alter t segment.index.bytes=4096 segment.jitter.ms=5', 'ann')['id']
        run('topic alter t segment.jitter.ms=9')
        terminal = Terminal('%s -b %s' % (BARNABAS, cluster.bootstrap), columns=120)
        self.addCleanup(terminal.close)
        terminal.await_data()
        for keys, expected in [([':change list', 'Enter'], r'Alter configs of topic t +done +yes +2 '),
                               (['Down', 'Enter'], r'^segment.index.bytes +none +4096'),
                               (['a', 'continue', 'Enter'], 'cannot be continued'),
                               (['u'], r'segment.jitter.ms +left out: it has changed since, from 5 to 9'),
                               (['y'], r'^Partly undone: 1 restored, 1 left out'),
                               (['Space'], r'^status: partly undone'),
                               (['Escape'], r'Undo: Alter configs of topic t +partly done')]:
            terminal.keys(*keys)
            terminal.expect(expected)
        self.assertEqual([(row['name'], row['before'], row['after']) for row in run('change describe ' + change, 'ann')['changes']],
                         [('segment.index.bytes', None, '4096'), ('segment.jitter.ms', None, '5')])
        self.assertRegex(execute('change describe last'), r'segment.jitter.ms +left out: it has changed since')
        self.assertIn('is not in the change journal', run('change describe 1', 'ann', status=1)['message'])


kafka = Variant('long', 'interop', SOFTWARE=KAFKA, only=['Undo'])
