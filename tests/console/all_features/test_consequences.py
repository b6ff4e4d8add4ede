"""Compares the figures of each destructive command's preview with what then happens on a real node.

The expected values are read from the node's log offsets, its files and a consumer, and not through the console.
"""
import contextlib
import json
import pathlib
import re
import shlex
import socket
import subprocess
import threading
import time

import pytest

from tests.console import socks_proxy
from tests.console.all_features import test_undo
from tests.support.cluster import ANY_DISK_USAGE, Cluster, free_ports, wait_for
from tests.support.mock_connect import SINK, MockConnect
from tests.support.programs import ROOT
from tests.support.record_batch_builder import batch_of

pytestmark = pytest.mark.needs('kcat')
HOUR_MS = 3600000
LATEST, EARLIEST, EARLIEST_LOCAL, LATEST_TIERED = -1, -2, -4, -5
COVERED = set()
# These need a damaged log, a backup, several nodes or a stuck group.
ELSEWHERE = {'partition skip-damage': 'tests/integration/test_damage.py', 'backup purge': 'tests/integration/test_restore_points.py',
             'partition elect --unclean': 'tests/console/features/partitions/test_unclean_election.py', 'group skip': 'tests/console/features/groups/test_group_skip.py'}
WITHOUT_FIGURES = {'quota delete', 'policy delete', 'cluster alter --downgrade-feature', 'broker unregister', 'quorum remove-voter',
                   'broker unregister --controller'}
# These only sound destructive: they create objects, set offsets that an undo restores, or change a login's validity.
KEEP_DATA = {'connector reset', 'topic undelete --strays', 'token delete', 'group reset --create-share'}
REPLICA_COMMANDS = {'partition reassign', 'topic alter --replication-factor'}  # See test_replica_consequences.py.


def covers(*commands):
    COVERED.update(commands)
    return lambda test: test


def test_every_destructive_command_has_a_case():
    destructive = {name for name, row in test_undo.ACTIONS.items() if '--confirm' in getattr(row, 'arguments', '')
                   or re.search(r'delete|purge|reset|skip|deny|\bblock', name)} - KEEP_DATA
    assert destructive - COVERED - WITHOUT_FIGURES - REPLICA_COMMANDS == set(ELSEWHERE)
    for path in ELSEWHERE.values():
        assert "['consequences']" in (ROOT / path).read_text()


class Node:
    def __init__(self, store):
        self.store = store
        self.cluster = Cluster(
            1, ANY_DISK_USAGE, 'log.retention.check.interval.ms=200', 'log.initial.task.delay.ms=0', 'log.cleaner.backoff.ms=200',
            'log.segment.delete.delay.ms=0', 'offsets.topic.replication.factor=1', 'offsets.topic.num.partitions=1',
            'transaction.state.log.num.partitions=1', 'transaction.state.log.replication.factor=1', 'transaction.state.log.min.isr=1',
            'remote.log.storage.system.enable=true', 'rsm.config.storage.root=%s' % store, 'remote.log.manager.task.interval.ms=200',
            'rlmm.config.remote.log.metadata.topic.replication.factor=1', 'rlmm.config.remote.log.metadata.topic.min.isr=1',
            'rlmm.config.remote.log.metadata.topic.num.partitions=1', 'super.users=User:ANONYMOUS', 'sasl.enabled.mechanisms=SCRAM-SHA-256',
            'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT',
            'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'deleted.topic.retention.ms=86400000')
        broker = self.cluster.broker(1)
        self.login_address = '127.0.0.1:%d' % free_ports(1)[0]
        broker.settings = [s + ',SASL_PLAINTEXT://' + self.login_address if re.match(r'(advertised\.)?listeners=', s) else s
                           for s in broker.settings]
        self.cluster.start()
        self.data = pathlib.Path(broker.data)
        self.conn = broker.connect(client_id='checkout')
        self.conn.call('FindCoordinator', 1, Key='billing', KeyType=0)

    def run(self, line):
        return json.loads(self.cluster.command(*shlex.split(line), '--format', 'json', '--timeout', '60', data='fake-password\n'))

    def fill(self, topic, *configs):
        """Writes four segments of ten records each, which are 7, 5, 3 and 1 hours old. Group TOPIC-readers has read five."""
        assert self.conn.create_topic(topic, 1, 1, [c.split('=') for c in ('segment.ms=%d' % HOUR_MS, *configs)]) == 0
        for hours in 7, 5, 3, 1:
            batch = batch_of([b'x' * 100] * 10, keys=[b'%d' % n for n in range(10)], timestamp_ms=int(time.time() * 1000) - hours * HOUR_MS)
            wait_for('a write', lambda: self.conn.produce(topic, {0: batch})[0][0] == 0)
        wait_for('a commit', lambda: self.conn.commit_offsets(topic + '-readers', topic, {0: 5}) == {0: 0})

    def offset(self, topic, which=EARLIEST):
        topics = [dict(Name=topic, Partitions=[dict(PartitionIndex=0, CurrentLeaderEpoch=-1, Timestamp=which)])]
        return self.conn.call('ListOffsets', 9, ReplicaId=-1, Topics=topics)['Topics'][0]['Partitions'][0]['Offset']

    def size(self, pattern, root=None):
        try:
            return sum(path.stat().st_size for path in (root or self.data).glob(pattern))
        except FileNotFoundError:
            return self.size(pattern, root)

    def consume(self, topic, *options):
        return self.cluster.kcat('-C', '-t', topic, '-e', '-q', *options).splitlines()

    def check_deletion(self, topic, line, records):
        before = self.size(topic + '-0/*.log')
        result = self.run(line)
        figures = result['consequences']
        assert (figures['records'], figures['unread_records']) == (records, records - 5), result['plan']
        wait_for('the deletion', lambda: self.offset(topic) == records)
        wait_for('the freed bytes', lambda: before - self.size(topic + '-0/*.log') == figures['local_bytes'])
        return result['plan']


@pytest.fixture(scope='module')
def node(tmp_path_factory):
    return Node(tmp_path_factory.mktemp('store'))


@pytest.mark.parametrize('noun, target', [('cluster', ''), ('broker', '1')])
def test_a_default_applies_to_the_topics_that_inherit_it(node, noun, target):
    """The other tests' records are younger than eight hours."""
    old = batch_of([b'x'] * 10, keys=[b'k'] * 10, timestamp_ms=int(time.time() * 1000) - 48 * HOUR_MS)
    topics = {noun: [], noun + '.own': [('retention.ms', '-1')], noun + '.compact': [('cleanup.policy', 'compact')]}
    for topic, configs in topics.items():
        assert node.conn.create_topic(topic, 1, 1, configs) == 0
        wait_for('a write', lambda: node.conn.produce(topic, {0: old})[0][0] == 0)
    result = node.run('%s alter %s log.retention.ms=1d --confirm %s' % (noun, target, target or noun))
    assert result['plan']['records'] == '7 days to 1 day: deletes about 10 records'
    wait_for('the deletion', lambda: [node.offset(topic) for topic in topics] == [10, 0, 0])
    assert node.run('change undo last')['consequences'] == {}


def test_retention_by_time(node):
    node.fill('aged')
    with pytest.raises(AssertionError, match='(?s)7 days to 10 minutes: deletes about 40 records.*requires --confirm aged'):
        node.run('topic alter aged retention.ms=604800')
    plan = node.check_deletion('aged', "topic alter 'age*' retention.ms=4h --confirm 'age*'", 20)
    assert plan['records'] == '7 days to 4 hours: deletes about 20 records, of which aged-readers has not read 15'
    assert plan['used by'] == 'producer checkout at 127.0.0.1; group aged-readers'
    assert 'deleted data does not return' in plan['undo']


def test_retention_by_size(node):
    node.fill('sized')
    node.check_deletion('sized', 'topic alter sized retention.bytes=%d --confirm sized' % (node.size('sized-0/*.log') // 4), 30)


def test_a_file_with_a_retention_for_each_topic(node, tmp_path):
    node.fill('first')
    node.fill('second')
    topics = [dict(name=name, configs={'retention.ms': age}) for name, age in (('first', '6h'), ('second', '2h'))]
    (tmp_path / 'topics.json').write_text(json.dumps(dict(topics=topics)))
    figures = node.run('cluster apply %s/topics.json --confirm cluster' % tmp_path)['consequences']
    assert (figures['records'], figures['unread_records'], figures['unread_groups']) == (40, 25, 2)
    wait_for('the deletion', lambda: [node.offset('first'), node.offset('second')] == [10, 30])


def test_an_undo_that_enables_retention(node):
    node.fill('undone', 'cleanup.policy=compact', 'min.compaction.lag.ms=%d' % (24 * HOUR_MS))
    assert node.run('topic alter undone retention.ms=6h --confirm undone')['consequences']['records'] == 0
    longer = node.run('topic alter undone retention.ms=2d')['id']
    assert node.run('topic alter undone cleanup.policy --confirm undone')['consequences']['records'] == 0
    node.check_deletion('undone', 'change undo %s --confirm undone' % longer, 10)


def test_cleanup_policy(node):
    node.fill('keyed', 'cleanup.policy=compact', 'min.compaction.lag.ms=%d' % (24 * HOUR_MS), 'retention.ms=%d' % (6 * HOUR_MS))
    node.check_deletion('keyed', 'topic alter keyed cleanup.policy=delete min.compaction.lag.ms=0 --confirm keyed', 10)
    assert 'up to 30 records' in node.run('topic alter keyed cleanup.policy=compact --confirm keyed')['plan']['records']
    wait_for('the compaction', lambda: len(node.consume('keyed')) < 30)


def test_compaction_lag(node):
    node.fill('lagged', 'cleanup.policy=compact', 'min.compaction.lag.ms=%d' % (24 * HOUR_MS))
    with pytest.raises(AssertionError, match=r"requires --confirm 'lagge\*'"):
        node.run('topic alter lagge* min.compaction.lag.ms=0')
    assert 'up to 40 records' in node.run('topic alter lagged min.compaction.lag.ms=0 --confirm lagged')['plan']['records']
    wait_for('the compaction', lambda: len(node.consume('lagged')) < 40)


def test_local_retention_and_the_end_of_tiering(node):
    node.fill('tiered', 'remote.storage.enable=true')
    before = node.size('tiered-0/*.log')
    figures = node.run('topic alter tiered local.retention.ms=4h')['consequences']
    assert figures == {'local_bytes': before // 2, 'remote_bytes': 0}
    wait_for('the local deletion', lambda: node.offset('tiered', EARLIEST_LOCAL) == 20 and node.size('tiered-0/*.log') == before // 2)
    wait_for('the last upload', lambda: node.offset('tiered', LATEST_TIERED) == 29)
    remote = node.size('**/tiered-*/**/*.log', node.store)
    line = 'topic alter tiered remote.storage.enable=false remote.log.delete.on.disable=true'
    assert node.run(line + ' --dry-run --standard-apis')['consequences']['records'] == 20
    figures = node.run(line + ' --confirm tiered')['consequences']
    assert (figures['records'], figures['local_bytes'], figures['remote_bytes']) == (20, 0, remote)
    wait_for('the deletion', lambda: node.offset('tiered') == 20 and node.size('**/tiered-*/**/*.log', node.store) == 0)


@covers('topic truncate')
def test_truncation(node):
    node.fill('cut')
    figures = node.run('topic truncate cut 20 --dry-run --standard-apis')['consequences']
    assert (figures['records'], figures['unread_records'], figures['producers']) == (20, 15, None)
    node.check_deletion('cut', 'topic truncate cut 20 --confirm cut', 20)


@covers('topic delete', 'topic undelete', 'topic purge', 'set-aside purge')
@pytest.mark.slow
def test_deleted_topics(node):
    node.fill('gone')
    lowered = node.run('topic alter gone deleted.topic.retention.ms=1h --confirm gone')
    assert 'to 1 hour: a deleted topic is erased sooner' in lowered['plan']['recovery']
    size = node.size('gone-0/*.log')
    result = node.run('topic delete gone --confirm gone')
    assert result['consequences'] == dict(records=40, unread_records=35, unread_groups=1, local_bytes=size, remote_bytes=0, producers=1, groups=1)
    assert result['plan']['undo'].startswith('possible until')
    assert node.conn.create_topic('gone', 1, 1) == 0
    node.cluster.kcat('-P', '-t', 'gone', data=b'a\nb\n')
    assert node.run('topic undelete gone --replace --confirm gone')['consequences']['records'] == 2
    assert len(node.consume('gone')) == 40
    held = 'gone-0.*/*'
    for purge in 'topic purge gone', 'set-aside purge topic=gone':
        if purge.startswith('set-aside'):
            node.run('topic delete gone --confirm gone')
        wait_for('the size of the held files', lambda: node.run(purge + ' --dry-run')['consequences'].get('local_bytes') == node.size(held) > 0, 30)
        node.run(purge + ' --confirm gone')
        wait_for('the erasure', lambda: node.size(held) == 0)


def test_a_shorter_hold_names_the_topics_that_it_purges(node):
    assert node.conn.create_topic('held', 2, 1) == 0
    node.cluster.kcat('-P', '-t', 'held', data=b'x\n')
    node.run('topic delete held --confirm held')
    line = 'cluster alter --confirm cluster deleted.topic.retention.ms'
    wait_for('the held topic', lambda: node.run(line + '=1 --dry-run')['plan']['purges'] == 'topic held')
    assert node.run(line + '=1h')['consequences'] == {'topics': 0} and node.size('held-*/*.log') > 0
    assert node.run(line + '=1')['consequences'] == {'topics': 1}
    wait_for('the erasure', lambda: node.size('held-*/*.log') == 0)
    node.run(line)


@covers('topic alter --partitions')
def test_keys_that_move(node):
    assert node.conn.create_topic('grown', 4, 1) == 0
    keys = b''.join(b'%d:x\n' % n for n in range(1000))
    node.cluster.kcat('-P', '-t', 'grown', '-K:', data=keys)
    percent = node.run('topic alter grown --partitions 6 --confirm grown')['consequences']['moved_keys_percent']
    node.cluster.kcat('-P', '-t', 'grown', '-K:', data=keys)
    assert len(set(node.consume('grown', '-f', '%k %p\n'))) - 1000 == pytest.approx(10 * percent, abs=50)


@covers('group reset', 'group delete')
def test_offsets(node):
    def backlog(reset):
        response = node.conn.call('OffsetFetch', 1, GroupId='read-readers', Topics=[dict(Name='read', PartitionIndexes=[0])])
        offset = response['Topics'][0]['Partitions'][0]['CommittedOffset']
        return len(node.consume('read', '-o', str(offset) if offset >= 0 else reset))

    node.fill('read')
    for line in 'reset read-readers latest', 'reset read-readers 2', 'delete read-readers --confirm read-readers':
        with node.cluster.broker(1).connect() as conn:  # A reset is refused while a committer without membership is connected.
            assert conn.commit_offsets('read-readers', 'read', {0: 5}) == {0: 0}
        figures = node.run('group ' + line)['consequences']
        assert figures == dict(skipped_records=max(35 - backlog('end'), 0), repeated_records=max(backlog('beginning') - 35, 0))


@covers('transaction abort')
def test_aborted_records(node):
    node.fill('paid')
    producer = subprocess.Popen(['kcat', '-b', node.cluster.bootstrap, '-P', '-t', 'paid', '-X', 'transactional.id=payments',
                                 '-X', 'transaction.timeout.ms=600000'], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        producer.stdin.write(b'x\n' * 7 + b'y' * 100000)  # kcat reads its input in blocks.
        producer.stdin.flush()
        wait_for('an open transaction', lambda: node.offset('paid', LATEST) == 47)
        figures = node.run('transaction abort payments --confirm payments')['consequences']
    finally:
        producer.kill()
        producer.communicate()
    assert figures['records'] == len(node.consume('paid', '-X', 'isolation.level=read_uncommitted')) - len(node.consume('paid')) == 7


@covers('connector delete', 'connector reset --all')
@pytest.mark.slow
def test_connectors(node, monkeypatch):
    monkeypatch.setenv('no_proxy', '*')
    node.fill('sunk')
    assert node.conn.commit_offsets('connect-archive', 'sunk', {0: 30}) == {0: 0}
    connect = MockConnect(cluster_id=node.conn.call('Metadata', 12, Topics=[])['ClusterId'])
    try:
        connect.add('archive', SINK, topics='sunk')
        preview = 'topic delete sunk --dry-run --connect-url ' + connect.url
        wait_for('the connector', lambda: node.run(preview)['plan']['used by'].endswith('; connector archive'))
        deletion = 'connector delete archive --connect-url ' + connect.url
        wait_for('its backlog', lambda: node.run(deletion + ' --dry-run')['consequences'] == dict(topics=1, unread_records=10))
        connect.commit('archive', 'sunk', 0, 30)
        node.run('connector stop archive --connect-url ' + connect.url)
        figures = node.run('connector reset --all archive --connect-url ' + connect.url)['consequences']
        assert connect.read_offsets('archive') == []
        unread = len(node.consume('sunk', '-o', '30'))
        assert figures == dict(skipped_records=unread, repeated_records=len(node.consume('sunk')) - unread)
        node.run(deletion)
        wait_for('no connector', lambda: node.run(preview)['consequences']['connectors'] == 0)
    finally:
        connect.close()


@covers('acl delete', 'acl create --deny', 'user delete', 'user block')
def test_connected_clients(node):
    node.fill('private')
    node.run('user create alice')
    node.run('acl create alice read topic:private')
    login = 'security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-256 sasl.username=alice sasl.password=fake-password client.id=report'
    with subprocess.Popen(['kcat', '-b', node.login_address, '-C', '-u', '-t', 'private', *['-X' + s for s in login.split()]],
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as consumer:
        try:
            assert consumer.stdout.readline()
            for line in 'acl delete alice --dry-run', 'acl create --deny alice write topic:private', 'user delete alice --dry-run', 'user block alice':
                assert node.run(line)['plan']['connected'] == 'client report at 127.0.0.1'
            assert consumer.wait(60) != 0
        finally:
            consumer.kill()
    assert node.run('acl delete alice')['consequences'] == {'clients': 0}


def test_hidden_figures_are_unknown(node, tmp_path):
    node.fill('tenant')
    node.run('user create bob')
    node.run('acl create bob all topic:tenant')
    (tmp_path / 'bob').write_text('security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config='
                                  'org.apache.kafka.common.security.scram.ScramLoginModule required username="bob" password="fake-password";\n')
    result = node.run('topic truncate tenant 20 --confirm tenant -b %s --command-config %s/bob' % (node.login_address, tmp_path))
    assert {name: n for name, n in result['consequences'].items() if n is not None} == dict(records=20, remote_bytes=0)
    assert 'a group may not have read' in result['plan']['records']
    node.run('acl create bob alter-configs cluster --confirm cluster')
    result = node.run('cluster alter log.retention.ms=1 --dry-run -b %s --command-config %s/bob' % (node.login_address, tmp_path))
    assert 'an unknown number of records (20 in the partitions that could be counted)' in result['plan']['records']
    assert result['consequences']['records'] is None


class SlowSurveyProxy(socks_proxy.Proxy):
    """Delays the requests that only a survey sends, and therefore also those that follow on their connection."""
    KEYS = 1, 2, 9, 15, 16, 35, 20001  # Fetch, ListOffsets, OffsetFetch, DescribeGroups, ListGroups, DescribeLogDirs, DescribeStatistics

    def __init__(self, delay_s):
        self.delay_s = delay_s
        super().__init__({})

    def forward(self, client, broker):
        if client.recv(3, socket.MSG_PEEK) == b'GET':
            return super().forward(client, broker)

        def forward_responses():
            with contextlib.suppress(OSError):
                while data := broker.recv(65536):
                    client.sendall(data)

        threading.Thread(target=forward_responses, daemon=True).start()
        with client.makefile('rb') as requests, contextlib.suppress(OSError):
            while size := requests.read(4):
                frame = requests.read(int.from_bytes(size, 'big'))
                time.sleep(self.delay_s if int.from_bytes(frame[:2], 'big') in self.KEYS else 0)
                broker.sendall(size + frame)


@pytest.mark.long
@pytest.mark.parametrize('delay_s, has_connect', [(2, False), (0.6, True)])
def test_a_slow_survey_does_not_prevent_the_change(node, monkeypatch, delay_s, has_connect):
    """A Connect worker that never answers makes the survey repeat its poll."""
    monkeypatch.setenv('no_proxy', '*')
    topic = 'slow%d' % delay_s
    node.fill(topic)
    with contextlib.closing(SlowSurveyProxy(delay_s)) as proxy, socket.create_server(('127.0.0.1', 0)) as worker:
        options = ['--connect-url', 'http://%s:%d' % worker.getsockname()] if has_connect else []
        node.cluster.command('topic', 'alter', topic, 'retention.ms=4h', '--confirm', topic, '--timeout', '5',
                             '--socks5', proxy.address, *options)
    wait_for('the deletion', lambda: node.offset(topic) == 20)


@pytest.mark.needs('tmux')
def test_the_dialog_counts_and_survives_a_producer(node):
    node.fill('shown')
    terminal = node.cluster.terminal(columns=80, rows=24)
    terminal.await_data()
    terminal.keys(':topic alter shown retention.ms=4h', 'Enter')
    terminal.expect(r'Alter configs of topic shown *\nrecords +7 days to 4 hours: deletes about 20 records')
    assert node.conn.commit_offsets('shown-readers', 'shown', {0: 9}) == {0: 0}
    node.cluster.kcat('-P', '-t', 'shown', data=b'new\n')
    terminal.keys('y')
    terminal.expect('Type shown')
    terminal.keys('shown', 'Enter')
    wait_for('the deletion', lambda: node.offset('shown') == 20)
