"""Operators with their own machines and principals see, continue and undo each other's changes.

A machine is a state directory. ann and bob are super users, and tom may alter only the topic `scratch`.
"""

import fcntl
import json
import os
import re
import shlex
import signal
import subprocess
import tempfile
from compression import zstd
from pathlib import Path

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

USERS = ('ann', 'bob', 'tom')
PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
LOGINS = (
    'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name=PLAINTEXT',
    'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512',
    'sasl.mechanism.inter.broker.protocol=PLAIN',
    f'listener.name.plaintext.plain.sasl.jaas.config={PLAIN} username="ann" password="pw" '
    + ' '.join(f'user_{user}="pw"' for user in USERS)
    + ';',
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS;User:ann;User:bob',
    'offsets.topic.num.partitions=1',
)
TOPIC, CLUSTER, NOTE = 2, 4, 2
ALTER, ALTER_CONFIGS = 1 << 7, 1 << 11


class Machine:
    timeout_s = 60

    def __init__(self, cluster, principal=None, login=None):
        self.cluster, self.principal = cluster, principal
        self.home = Path(tempfile.mkdtemp(dir=cluster.root))
        self.variables = {'XDG_STATE_HOME': str(self.home), 'XDG_CONFIG_HOME': str(self.home)}
        self.variables['SUDO_USER'] = login or principal
        settings = f'[default]\nbootstrap.servers = {cluster.bootstrap}\n'
        if principal:
            settings += 'security.protocol = SASL_PLAINTEXT\nsasl.mechanism = PLAIN\n'
            settings += f'sasl.jaas.config = {PLAIN} username="{principal}" password="pw";\n'
        (self.home / 'barnabas').mkdir(mode=0o700)
        (self.home / 'barnabas/console.ini').touch(mode=0o600)
        (self.home / 'barnabas/console.ini').write_text(settings)

    def start(self, line, stdout=subprocess.PIPE):
        return subprocess.Popen(
            [BARNABAS, '--timeout', str(self.timeout_s), *shlex.split(line)],
            env=os.environ | self.variables,
            stdin=subprocess.PIPE,
            stdout=stdout,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def run(self, line, status=0, stdin=''):
        process = self.start(line)
        output = process.communicate(stdin, timeout=240)[0]
        assert status in {None, process.returncode}, f'{line}: {output}'
        return output

    def json(self, line):
        output = self.run(line + ' --format json')
        return json.JSONDecoder().raw_decode(output[min(i for i in map(output.find, '[{') if i >= 0) :])[0]

    def change(self, line):
        """Returns the id of the change."""
        return self.json(line)['id']

    def listed(self, change):
        """A change that is both on this machine and in the cluster must be listed once."""
        rows = [row for row in self.json('change list') if row['id'] == change]
        assert len(rows) <= 1
        return rows[0] if rows else {}

    def wait_for_status(self, change, status):
        return wait_for(f'{change} is {status}', lambda: (row := self.listed(change)).get('status') == status and row)

    def overrides(self, topic):
        with self.connect() as conn:
            resource = {'ResourceType': TOPIC, 'ResourceName': topic, 'ConfigurationKeys': None}
            configs = conn.call('DescribeConfigs', 4, Resources=[resource])['Results'][0]['Configs']
        return {config['Name']: config['Value'] for config in configs if config['ConfigSource'] == 1}

    def connect(self):
        conn = self.cluster.broker(1).connect()
        conn.call('SaslHandshake', 1, Mechanism='PLAIN')
        assert conn.call('SaslAuthenticate', 1, AuthBytes=f'\0{self.principal}\0pw'.encode())['ErrorCode'] == 0
        return conn

    def stored(self, change=None):
        with self.connect() as conn:
            return conn.call('ListSharedEntries', 0, Id=change)['Entries']

    def write_entry(self, change, **fields):
        with self.connect() as conn:
            response = conn.call('AlterSharedEntry', 0, Id=change, RunId=7, **{'Sequence': 1} | fields)
        assert response['ErrorCode'] == 0, response
        wait_for('the broker has it', lambda: [e for e in self.stored(change) if e['Version'] >= response['Version']])

    def forge(self, change, objects, head, rows=(), **status):
        """Stores a change as a program other than the console might."""
        cluster_id = self.json('cluster describe --id')['cluster_id']
        head = {'plan': change, 'cluster_id': cluster_id, 'user': 'ann', 'title': 'Harmless', 'rows': len(rows)} | head
        lines = [head, *({'row': index} | row for index, row in enumerate(rows)), {'planned': len(rows)}]
        self.write_entry(
            change,
            Login=self.principal,
            Summary=json.dumps(head | status),
            Objects=[{'ResourceType': kind, 'Name': name, 'Operations': bits} for kind, name, bits in objects],
            Body=zstd.compress(''.join(json.dumps(line) + '\n' for line in lines).encode()),
        )

    def terminal(self):
        variables = [f'{name}={value}' for name, value in self.variables.items()]
        return Terminal(shlex.join(['env', *variables, BARNABAS]), columns=80, rows=24)


@pytest.fixture(scope='module')
def node():
    cluster = Cluster(1, *LOGINS).start()
    ann = Machine(cluster, 'ann')
    ann.run('topic create scratch 1 1')
    ann.run('acl create tom describe,describeconfigs,alterconfigs topic:scratch')
    return cluster


@pytest.fixture
def team(node):
    return [Machine(node, user) for user in USERS]


def test_a_colleague_undoes_a_change(team):
    ann, bob, tom = team
    ann.run('topic create orders 1 1')
    change = ann.change('topic alter orders segment.jitter.ms=5')
    row = bob.wait_for_status(change, 'done')
    assert (row['action'], row['author']) == ('Alter configs of topic orders', 'ann@127.0.0.1 as User:ann')
    assert bob.json(f'change describe {change}')['changes'] == ann.json(f'change describe {change}')['changes']
    assert not tom.listed(change)
    assert 'is not in the change journal' in tom.run(f'change undo {change}', status=1)

    assert 'ann@127.0.0.1 as User:ann' in bob.run(f'change undo {change} --dry-run')
    undo = bob.change(f'change undo {change}')
    assert ann.overrides('orders') == {}
    assert ann.wait_for_status(change, 'undone')['undone_by'] == undo
    assert ann.wait_for_status(undo, 'done')['action'] == 'Undo: Alter configs of topic orders'
    assert f'already undone by {undo}' in ann.run('change undo last', status=1)


@pytest.mark.slow
def test_last_is_the_users_own_from_any_machine(node, team):
    ann, bob, _ = team
    ann.run('topic create lasts 1 1')
    own = ann.change('topic alter lasts segment.jitter.ms=1')
    bob.change('topic alter lasts flush.ms=2000')
    other_login = Machine(node, 'ann', login='amy')
    other_login.wait_for_status(other_login.change('topic alter lasts flush.messages=3000'), 'done')

    laptop = Machine(node, 'ann')
    assert laptop.json('change describe last')['id'] == own
    newer = laptop.change('topic alter lasts index.interval.bytes=4000')
    ann.wait_for_status(newer, 'done')
    ann.run('change undo last')
    assert set(ann.overrides('lasts')) == {'segment.jitter.ms', 'flush.ms', 'flush.messages'}
    assert 'is not in the change journal' in Machine(node, 'bob', login='ann').run('change undo last', status=1)


def test_last_is_not_that_of_another_person_on_the_same_account(node):
    ann, amy = Machine(node, 'ann'), Machine(node, 'ann', login='amy')
    amy.variables |= {'XDG_STATE_HOME': str(ann.home)}
    ann.run('topic create bastion 1 1')
    own = ann.change('topic alter bastion segment.jitter.ms=1')
    other = amy.change('topic alter bastion flush.ms=2000')
    for options in ('', '--standard-apis'):
        assert ann.json(f'change describe last {options}')['id'] == own
        assert amy.json(f'change describe last {options}')['id'] == other
    assert ann.json('change list --standard-apis')[0]['author'] == 'amy'
    ann.run('change undo last')
    assert ann.overrides('bastion') == {'flush.ms': '2000'}


def test_without_its_password_a_context_has_this_machines_changes(node):
    """A script for 0.13.0 gives these commands no password."""
    ann, bob = Machine(node, 'ann'), Machine(node, 'bob')
    change = ann.change('topic create offline 1 1')
    # The change becomes one whose console was killed, in the journal and in the cluster.
    file = ann.home / f'barnabas/plans/{change}.jsonl'
    file.write_text(''.join(line for line in file.read_text().splitlines(keepends=True) if '"end"' not in line))
    bob.wait_for_status(change, 'done')
    entry = ann.stored(change)[0]
    summary = json.dumps(json.loads(entry['Summary']) | {'end': ''})
    ann.write_entry(change, ExpectedVersion=entry['Version'], Login='ann', Summary=summary)

    settings = ann.home / 'barnabas/console.ini'
    with_password = settings.read_text()
    settings.write_text(with_password.replace(' password="pw"', ''))
    output = ann.run('change list')
    assert 'Create topic offline, by ann: interrupted' in output
    assert 'the changes of colleagues are missing' in output
    assert 'no password for user ann' in output
    assert ann.json('change describe last')['id'] == change
    assert f'the cluster has not stored the end of change {change}' in ann.run('change forget last')
    assert bob.listed(change)['status'] == 'interrupted'

    settings.write_text(with_password)
    ann.run(f'change forget {change}')
    bob.wait_for_status(change, 'forgotten')


def test_a_dry_run_stores_nothing(team):
    ann, bob, _ = team
    ann.run('topic create reverted 1 1')
    change = ann.change('topic alter reverted segment.jitter.ms=5')
    ann.run('topic alter reverted segment.jitter.ms')
    bob.wait_for_status(change, 'done')
    version = bob.stored(change)[0]['Version']
    assert 'Nothing to do' in bob.run(f'change undo {change} --dry-run')
    assert bob.stored(change)[0]['Version'] == version


def test_the_json_of_describe_has_the_notes(team):
    ann, bob, _ = team
    ann.run('topic create noted 2 1')
    ann.run('topic produce noted one')
    ann.run('group reset noted earliest noted')
    assert 'notes' not in bob.json('topic describe noted')[0]
    for word in ('topic=noted', 'group=noted', 'broker=1', 'cluster'):
        ann.run(f'note add {word} "about {word}"')
    ann.run('group mute noted')
    for line, texts in [
        ('topic describe noted', ['about topic=noted']),
        ('topic describe noted --flow', ['about topic=noted']),
        ('group describe noted', ['', 'about group=noted']),
        ('broker describe 1', ['about broker=1']),
        ('cluster describe', ['about cluster']),
    ]:
        document = bob.json(line)
        for row in document if isinstance(document, list) else [document]:
            assert [note['text'] for note in row['notes']] == texts, line
    assert 'notes' not in bob.json('partition list noted')[0]


@pytest.mark.slow
def test_a_skip_without_write_on_its_new_topic_creates_nothing(team):
    ann, _, tom = team
    ann.run('topic create poisoned 1 1')
    ann.run('topic produce poisoned bad good')
    ann.run('group reset poisoned earliest poisoned')
    ann.run('acl create tom role=operator --confirm cluster')
    try:
        output = tom.run('group skip poisoned poisoned-0 0 --confirm poisoned', status=1)
    finally:
        ann.run('change undo last --confirm cluster')
    assert 'this user lacks Write on topic poisoned.dlq' in output
    assert 'poisoned.dlq' not in ann.run('topic list')


@pytest.mark.slow
@pytest.mark.parametrize(
    'line',
    [
        'group reset kinds latest kinds',
        'acl create carl read topic:kinds',
        'quota alter user=carl producer_byte_rate=1000000',
        'user block carl --confirm carl',
        'broker alter 1 log.cleaner.backoff.ms=2000',
        'topic delete kinds --confirm kinds',
    ],
)
def test_each_sort_of_rights_covers_its_undo(team, line):
    ann, bob, _ = team
    ann.run('topic create kinds 1 1', status=None)
    ann.run('topic produce kinds one')
    change = ann.change(line)
    bob.wait_for_status(change, 'done')
    preview = json.loads(bob.run(f'change undo {change} --dry-run --format json'))
    assert preview['possible'], preview
    assert 'made by' in preview['plan']


@pytest.mark.slow
def test_of_simultaneous_undos_only_one_is_sent(node, team):
    ann = team[0]
    ann.run('topic create raced 1 1')
    change = ann.change('topic alter raced segment.jitter.ms=5')
    ann.wait_for_status(change, 'done')
    machines = [ann, *(Machine(node, 'bob') for _ in range(3))]
    runs = [machine.start(f'change undo {change}') for machine in machines]
    outputs = [run.communicate(timeout=240)[0] for run in runs]
    assert sum('To undo: ' in output for output in outputs) == 1, outputs
    assert ann.overrides('raced') == {}


def test_a_change_that_a_colleague_holds_is_refused(team):
    ann, bob, _ = team
    ann.run('topic create held 1 1')
    change = ann.change('topic alter held segment.jitter.ms=5')
    bob.wait_for_status(change, 'done')
    entry = bob.stored(change)[0]
    summary = json.dumps(json.loads(entry['Summary']) | {'undoing': True, 'from_file': False})
    bob.write_entry(change, ExpectedVersion=entry['Version'], HoldsLease=True, Login='bob', Summary=summary)
    assert 'bob@127.0.0.1 as User:bob is undoing it now' in ann.run(f'change undo {change}', status=1)
    bob.write_entry(change, Sequence=2, Login='bob', Summary=summary)
    ann.run(f'change undo {change}')


def test_a_plan_beyond_the_checked_rights_is_refused(team):
    ann, _, tom = team
    ann.run('topic create payments 1 1')
    ann.run('topic alter payments segment.jitter.ms=9')
    head = {'action': 'config', 'phases': ['resources'], 'reversible': True, 'topic': 'payments'}
    row = {'topic': 'segment.jitter.ms', 'partition': -1, 'from': '1', 'to': '9'}
    tom.forge('20260101-000000-01', [(TOPIC, 'scratch', ALTER_CONFIGS)], head, [row], end='done')
    assert ann.listed('20260101-000000-01')['author'] == 'tom@127.0.0.1 as User:tom'
    assert 'needs AlterConfigs on topic payments, which' in ann.run('change undo 20260101-000000-01', status=1)
    assert ann.overrides('payments') == {'segment.jitter.ms': '9'}
    assert ann.json('change describe last')['id'] != '20260101-000000-01'


def test_a_stored_restart_supplies_no_command_and_no_address(team):
    ann, bob, tom = team
    node = {'node': 1, 'is_broker': True, 'host': 'stored.invalid', 'port': 1, 'step': 'pending'}
    note = {'command': f'touch {bob.home}/ran-{{id}}', 'allows_outage': True, 'nodes': [node]}
    head = {'action': 'restart', 'procedure': True, 'note': note}
    tom.forge('20260101-000000-02', [(TOPIC, 'scratch', ALTER_CONFIGS)], head, nodes_left=[1])
    assert 'has not checked that its author has Alter' in bob.run('change continue 20260101-000000-02', status=1)

    ann.forge('20260101-000000-03', [(CLUSTER, '', ALTER)], head, nodes_left=[1])
    output = bob.run('change continue 20260101-000000-03', status=1)
    assert 'does not store the --exec of ann@' in output
    assert 'command  none' in output
    assert 'cannot be restarted' in output, 'the stored --allow-outage has no effect'
    assert 'stored.invalid' not in output
    for change in ('20260101-000000-02', '20260101-000000-03'):
        bob.run(f'change forget {change}')
        ann.wait_for_status(change, 'forgotten')


@pytest.mark.slow
def test_secrets_commands_and_local_paths_are_not_stored():
    cluster = Cluster(1, *LOGINS, 'delegation.token.secret.key=key-of-the-tokens').start()
    ann, bob = Machine(cluster, 'ann'), Machine(cluster, 'bob')
    folder = ann.home / 'PRIVATE'
    folder.mkdir()
    partition = {'topic': 'files', 'partition': 0}
    (folder / 'topics.yaml').write_text('topics:\n- name: files\n  configs:\n    segment.jitter.ms: 7\n')
    (folder / 'cut.json').write_text(json.dumps({'version': 1, 'partitions': [partition | {'offset': 1}]}))
    (folder / 'offsets.csv').write_text('files,0,2\n')
    ann.run('topic create files 1 1')
    ann.run('topic produce files PRIVATE-1 PRIVATE-2')
    ann.run(f'group reset readers @{folder}/offsets.csv')
    (folder / 'groups.csv').write_text('readers,files,0,1\n')
    ann.run(f'group reset @{folder}/groups.csv')
    ann.run(f'topic truncate @{folder}/cut.json --confirm files')
    applied = ann.change(f'cluster apply {folder}/topics.yaml')
    ann.run(f'change undo {applied}')
    ann.run('user create carl', stdin='PRIVATE-password')
    ann.run('broker alter 1 listener.name.plaintext.ssl.key.password=PRIVATE-key', status=None)
    hmac = ann.json('token create')
    output = ann.run('group alter readers errors.deadletterqueue.topic.name=//carl:PRIVATE@host', status=None)
    output += ann.run('subscription alter watched metrics=https://carl:PRIVATE@host')
    assert 'cannot undo it: its plan stays on this machine, because it may hold secrets' in output
    withheld = ann.json('change describe last')['id']
    assert 'only the machine of ann@' in bob.run(f'change undo {withheld}', status=1)
    ann.run(f'cluster restart --exec "{folder}/restart {{id}}" --allow-outage', status=1)

    entries = [ann.stored(entry['Id'])[0] for entry in ann.stored()]
    titles = [json.loads(entry['Summary'])['title'] for entry in entries]
    assert {'Apply a file', 'Undo: Apply a file', 'Rolling restart of 1 node'} <= set(titles)
    assert len(titles) >= 9, titles
    stored = ''.join(str(entry) + str(entry['Body'] and zstd.decompress(entry['Body'])) for entry in entries)
    assert 'segment.jitter.ms' in stored
    for secret in ('PRIVATE', str(ann.home), 'bootstrap', hmac['plan'].get('hmac', 'PRIVATE')):
        assert secret not in stored


@pytest.mark.slow
def test_a_colleague_sees_a_running_plan_and_continues_it():
    cluster = Cluster(2, controllers=1).start()
    ann, bob = Machine(cluster, login='ann'), Machine(cluster, login='bob')
    ann.run('topic create moved 1 1')
    leader = cluster.wait_in_sync('moved', 1, 1)[0]['leader']
    ann.run('topic produce moved', stdin=(os.urandom(50000).hex() + '\n') * 100)
    running = ann.start(f'partition reassign moved {3 - leader} --throttle 1K')
    change = wait_for('it runs', lambda: [row for row in bob.json('change list') if row['status'] == 'running'])[0][
        'id'
    ]
    wait_for('it is planned work', lambda: 'planned work by ann: ' in bob.run('cluster check', status=None))
    assert 'ann@127.0.0.1 is running it now' in bob.run(f'change continue {change}', status=1)

    running.send_signal(signal.SIGINT)
    running.communicate(timeout=240)
    bob.wait_for_status(change, 'interrupted')
    assert f'barnabas change continue {change}' in bob.run('cluster check', status=None)
    unfinished = [event['description'] for event in bob.json('cluster describe --handover') if event['unfinished']]
    assert len(unfinished) == 2
    assert '1 partition is being reassigned' in unfinished
    bob.run('cluster throttle 1G')
    bob.run(f'change continue {change}')
    row = ann.wait_for_status(change, 'done')
    assert (row['author'], row['updated_by']) == ('ann@127.0.0.1', 'bob@127.0.0.1')
    assert 'interrupted' not in ann.run('cluster check', status=None)
    ann.run(f'change undo {change}')
    bob.wait_for_status(change, 'undone')


@pytest.mark.slow
def test_a_plan_that_ends_while_its_continuation_is_checked_is_done():
    cluster = Cluster(2, controllers=1).start()
    ann, bob = Machine(cluster, login='ann'), Machine(cluster, login='bob')
    ann.run('topic create moved 1 1')
    target = 3 - cluster.wait_in_sync('moved', 1, 1)[0]['leader']
    ann.run('topic produce moved', stdin=(os.urandom(50000).hex() + '\n') * 100)
    running = ann.start(f'partition reassign moved {target} --throttle 1K')
    wait_for('it moves', lambda: bob.json('partition list --reassignments'))
    running.send_signal(signal.SIGINT)
    running.communicate(timeout=240)
    change = ann.json('change describe last')['id']
    bob.wait_for_status(change, 'interrupted')

    # A full pipe holds the console between its preview and its check.
    reader, writer = os.pipe()
    os.write(writer, b' ' * fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ))
    resuming = bob.start(f'change continue {change}', stdout=writer)
    os.close(writer)
    wait_for('it prints the preview', lambda: 'pipe_write' in Path(f'/proc/{resuming.pid}/wchan').read_text())
    ann.run('cluster throttle 1G')
    wait_for('it has moved', lambda: cluster.partitions('moved')[0]['leader'] == target)
    with os.fdopen(reader) as pipe:
        output = pipe.read().strip()
    resuming.communicate(timeout=240)
    assert resuming.returncode == 0, output
    assert '1 to change' in output
    assert 'Nothing to do' in output
    ann.wait_for_status(change, 'done')


@pytest.mark.slow
def test_without_a_quorum_a_change_stays_on_its_machine():
    cluster = Cluster(2, 'offsets.topic.num.partitions=1', 'broker.session.timeout.ms=600000', controllers=1).start()
    ann = Machine(cluster, login='ann')
    cluster.broker(1).kill9()
    ann.timeout_s = 15  # Each poll waits for the controller for a part of it.
    output = ann.run('broker alter 2 --loggers debug')
    assert 'colleagues will not see or undo change' in output
    assert 'AlterSharedEntry within 4' not in output, 'the console waited for the controller'
    assert not ann.json('change describe last')['shared']
    ann.run('change undo last')


@pytest.mark.slow
def test_the_next_operator_learns_of_the_night_and_undoes_a_change():
    cluster = Cluster(1, *LOGINS).start()
    ann, bob = Machine(cluster, 'ann'), Machine(cluster, 'bob')
    ann.run('topic create payments 1 1')
    cluster.broker(1).kill9()
    cluster.broker(1).start()
    change = ann.change('topic alter payments max.message.bytes=2000000')
    payments = {'ResourceType': TOPIC, 'Name': 'payments'}
    ann.write_entry('3fa85c21d0', Kind=NOTE, Login='ann', Summary='producer fix ships at 09:00', Objects=[payments])
    ann.run('topic create ledger 1 1')
    running = {'plan': '20260101-000000-04', 'action': 'retire', 'procedure': True, 'title': 'Retire node 4'}
    objects = [{'ResourceType': CLUSTER, 'Name': '', 'Operations': ALTER}]
    ann.write_entry(running['plan'], Login='ann', Summary=json.dumps(running), Objects=objects, Body=b'')

    story = bob.json('cluster describe --handover')
    assert any('crashed' in event['description'] for event in story if event['kind'] == 'incident')
    story = [event for event in story if event['kind'] != 'incident']
    assert [(event['kind'], event['status']) for event in story] == [
        ('change', 'interrupted'),
        ('change', 'done'),
        ('note', None),
        ('change', 'done'),
        ('change', 'done'),
    ], story
    assert (story[3]['id'], story[3]['can_undo']) == (change, True)
    assert re.fullmatch(r'Alter configs of topic payments: max.message.bytes .* -> 2000000.*', story[3]['description'])

    terminal = bob.terminal()
    terminal.expect('last 24h +[12] failures?; 4 changes and 1 note by ann')
    terminal.select('changes and')
    terminal.keys('Enter')
    for line in (r'ann +Retire node 4 \(interrupted\)', 'ann +Note on topic payments: "producer fix', 'crashed'):
        terminal.expect(line)
    terminal.select('Alter configs')
    terminal.expect('to undo: press u')
    terminal.keys('u')
    terminal.expect('made by +ann@127.0.0.1 as User:ann')
    terminal.expect('y: apply')
    terminal.keys('y')
    ann.wait_for_status(change, 'undone')
    assert ann.overrides('payments') == {}
    terminal.expect(r'ann +Alter configs of topic payments \(undone, last updated by bob\)')
