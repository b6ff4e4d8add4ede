"""Tests `cluster export` and `cluster apply`. In the variant `kafka`, the brokers are Apache Kafka."""
import json
import subprocess
import unittest
from pathlib import Path

import pytest

from tests.support.cluster import Broker, free_ports
from tests.support.programs import BARNABAS
from tests.support.sasl_clients import PLAIN_MODULE
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import STATE, Terminal
from tests.support.variants import Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('tmux')]
SOFTWARE = THIS_BUILD
LARGE_TOPICS = 510
FILE = Path(STATE.name, 'f.yaml')
AUTHORIZER = ['authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users=User:ANONYMOUS']
CONFIRM = ('--confirm', 'cluster')

WRITTEN = '''\
topics:
- name: no
  partitions: 2
  configs: &shared
    retention.ms: 7d
    cleanup.policy: compact , delete
- name: 1e3
  configs:
    <<: *shared
    retention.ms: 010
    preallocate: TRUE
    min.cleanable.dirty.ratio: 0.12345678901234567890
    leader.replication.throttled.replicas: "*"
    follower.replication.throttled.replicas: ["0:1", "0:2"]
acls:
- {principal: "User:CN=é b,O=%41", resource: topic:shop.*, operations: [consumer]}
- {principal: User:*, resource: group:a b%2A, operations: all, permission: deny, host: 10.0.0.1}
quotas:
- {user: "*", client: 010, limits: {produce: 10MB, request_percentage: 1e3}}
- {ip: 10.0.0.1, limits: {connections: 5}}
'''
EXPORTED = '''\
defaults: {}
topics:
- name: "1e3"
  partitions: 1
  replication_factor: 1
  configs:
    cleanup.policy: compact,delete
    leader.replication.throttled.replicas: "*"
    min.cleanable.dirty.ratio: "0.12345678901234568"
    preallocate: "true"
    retention.ms: "10"
- name: "no"
  partitions: 2
  replication_factor: 1
  configs:
    cleanup.policy: compact,delete
    retention.ms: "604800000"
acls:
- principal: User:*
  resource: group:a%20b%2A
  permission: deny
  host: "10.0.0.1"
  operations: [All]
- principal: "User:CN=\\xE9 b,O=%41"
  resource: topic:shop.*
  permission: allow
  host: "*"
  operations: [Describe, Read]
quotas:
- ip: "10.0.0.1"
  limits:
    connection_creation_rate: "5"
- user: "*"
  client: "010"
  limits:
    producer_byte_rate: "10000000"
    request_percentage: "1000"
'''


def acl(user, operation, resource, permission='allow'):
    return {'principal': 'User:' + user, 'operations': [operation], 'resource': resource, 'permission': permission}


class Case(unittest.TestCase):
    maxDiff = None
    address = '127.0.0.1:1'

    def start(self, *settings):
        """Starts an empty cluster, in which a command without `as_ann` is a super user."""
        self.doCleanups()
        broker = Broker(software=SOFTWARE)
        self.addCleanup(broker.close)
        sasl, controller = ('127.0.0.1:%d' % port for port in free_ports(2))
        broker.settings += [
            'node.id=1', 'process.roles=broker,controller', 'controller.quorum.voters=1@' + controller, *settings,
            'listeners=PLAINTEXT://%s,SASL://%s,CONTROLLER://%s' % (broker.address, sasl, controller), 'sasl.enabled.mechanisms=PLAIN',
            'listener.security.protocol.map=SASL:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
            'listener.name.sasl.plain.sasl.jaas.config=%s user_ann="hush";' % PLAIN_MODULE]
        self.address = broker.start().address
        login = Path(broker.root, 'ann')
        login.touch(0o600)
        login.write_text('security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n'
                         'sasl.jaas.config=%s username="ann" password="hush";\n' % PLAIN_MODULE)
        self.as_ann = ('-b', sasl, '--command-config', str(login))

    def console(self, *args, status=0):
        done = subprocess.run([BARNABAS, '-b', self.address, '--timeout', '60', *args], capture_output=True, encoding='utf-8', timeout=600)
        self.assertEqual(done.returncode, status, done.stdout[-3000:] + done.stderr)
        self.assertNotIn('Sanitizer', done.stderr)
        return done.stdout if 'export' in args or 'json' in args else done.stdout + done.stderr

    def apply(self, file, *args, status=0):
        FILE.write_text(file if isinstance(file, str) else json.dumps(file), encoding='utf-8')
        return self.console('cluster', 'apply', str(FILE), *args, status=status)

    def export(self, *args, status=0):
        return self.console('cluster', 'export', *args, status=status)


class Files(Case):
    def test_errors_have_a_line_and_need_no_cluster(self):
        rule = 'acls:\n- principal: %s\n  resource: %s\n  operations: [%s]\n'
        bomb = 'incomplete: [&a0 {}, %s]\n<<: *a12' % ', '.join('&a%d {<<: [%s]}' % (i + 1, '*a%d ,' % i * 9) for i in range(12))
        for text, error in (
                ('', ':1: the file is empty'),
                ('topics:\n', ':1: topics: expected a list'),
                ('topics: []\ntopics: []', ':2: duplicate key topics; see line 1'),
                ('topics: []\n---\nacls: []', ':2: expected only one YAML document'),
                ('topics:\n- name: a\n  partition: 1', ':3: unknown key partition'),
                ('topics:\n- name: a\n  partitions: 1e3', ':3: partitions: 1e3: expected a number'),
                ('topics:\n- partitions: 1', ':2: the key name is missing'),
                ('topics:\n- name: a.b\n- name: a0\n- name: a_b', ':4: duplicate topic'),
                ('topics:\n- name: a\n  configs:\n    retention.ms:', ':4: retention.ms: expected one value'),
                ('topics:\n- name: a\n  configs:\n    retention.ms: no', ':4: retention.ms=no: expected milliseconds'),
                ('topics:\n- name: *\n', 'write * as "*"'),
                ('topics:\n- name: \x01', ':2: invalid YAML'),
                ('topics: !include a', ':1: tags are not supported'),
                (rule % ('ann', 'cluster', 'All'), ':2: Could not parse principal: it must have the form'),
                (rule % ('User:a', 'read', 'All'), ':3: expected a resource'),
                (rule % ('User:a', 'cluster', 'Reed'), ':4: Reed: expected'),
                (rule % ('User:a', 'cluster', ''), ':4: expected operations'),
                ('quotas:\n- limits: {fetch: 1}', ':2: expected a user'),
                ('quotas:\n- {user: a, limits: {fetch: 1}}\n- {user: a, limits: {consumer_byte_rate: 2}}', ':3: duplicate quota'),
                ('exclude: {topics: ["a*"]}\ntopics:\n- name: ab', ':3: ab is listed, but line 1 excludes it'),
                ('defaults: {log.roll.ms: 1}\nexclude: {defaults: ["log.*"]}', ':1: log.roll.ms is listed, but line 2'),
                (rule % ('User:a', 'topic:t', 'All') + 'exclude: {acls: [t]}', ':2: t is listed, but line 5'),
                ('exclude: {topics: ["^tmp"]}', ':1: exclude: expected a name'),
                ('exclude: {topics: [%s]}' % ('a,' * 257), 'at most 256'),
                ('exclude: {groups: [a]}', ':1: unknown key groups'),
                ('topics:\n- {name: a, state: gone}', ':2: state: expected'),
                ('topics:\n- {name: a, state: absent, partitions: 1}', ':2: an absent topic has only a name'),
                ('topics:\n- {name: "a*", state: absent}', ':2: an absent topic needs its exact name'),
                ('&a {<<: *a }', ':1: merge keys are nested'),
                (bomb, 'once its aliases are expanded'),
                ('[' * 100000, '16 levels'),
                ('#' * (17 << 20), 'larger than 16 MiB')):
            with self.subTest(error):
                self.assertIn(error, self.apply(text, status=2))
        self.assertIn('covers only', self.apply('prefix: shop.', '--prune', '--prefix', 's', status=2))
        self.assertEqual(self.export('--timeout', '0.1', status=3), '')

    def test_round_trip(self):
        self.start(*AUTHORIZER)
        self.assertEqual(json.loads(self.apply(WRITTEN, '--dry-run', '--format', 'json', status=4))['result'], 'drift')
        self.apply(WRITTEN)
        self.assertIn('Nothing to do', self.apply(WRITTEN))
        # Apache Kafka lists the minimum that its controller has stored like an operator's.
        defaults = 'defaults:\n  min.insync.replicas: "1"' if SOFTWARE is KAFKA else 'defaults: {}'
        exported = EXPORTED.replace('defaults: {}', defaults)
        self.assertEqual(self.export(), exported)
        self.apply(self.export('--format', 'json'), '--prune', '--dry-run')
        self.start(*AUTHORIZER)
        self.apply(exported)
        self.assertEqual(self.export(), exported)

    def test_only_acls_and_quotas(self):
        self.start(*AUTHORIZER)
        self.apply(WRITTEN)
        self.apply({'acls': [acl('ann', operation, 'cluster') for operation in ('Describe', 'DescribeConfigs')]}, '--confirm', 'lockout')
        whole = json.loads(self.export('--format', 'json'))
        rights = self.export('--only', 'acls,quotas', *self.as_ann)  # It is complete, although ACLs hide the topics from this user.
        self.export('--only', 'acls,users', status=2)
        self.start(*AUTHORIZER)
        self.apply({'topics': [{'name': 'kept'}]})
        self.apply(rights, '--prune', '--confirm', 'lockout')
        copy = json.loads(self.export('--format', 'json', '--only', 'topics,acls,quotas'))
        self.assertEqual([topic['name'] for topic in copy.pop('topics')], ['kept'])
        self.assertEqual(copy, {section: whole[section] for section in ('acls', 'quotas')})

    def test_a_refused_change_prevents_all_others(self):
        self.start()
        self.apply('topics: [{name: old, partitions: 2}]\nacls: []')
        before = self.export()
        for text, error in (
                ('- name: old\n  partitions: 1', ':4: .*cannot be reduced'),
                ('- name: old\n  replication_factor: 2', ':4: .*not enough live brokers'),
                ('defaults:\n  log.retension.ms: 1', ':4: .*unknown config'),
                ('defaults:\n  node.id: 2', ':4: .*read-only'),
                ('defaults:\n  ssl.key.password: fake', ':4: .*hide its value'),
                ('defaults:\n  log.preallocate: no', ':4: default log.preallocate'),
                ('- name: new\n  replication_factor: 2', ':4: topic new'),
                ('- name: old\n  configs:\n    retension.ms: 1', ':5: .*unknown config'),
                ('- name: old\n  configs:\n    flush.ms: 1\n    preallocate: no', ':6: config old preallocate'),
                ('- name: new\n  configs:\n    flush.ms: 1\n    preallocate: no', ':6: config new preallocate'),
                ('quotas:\n- {ip: 10.0.0.1, limits: {connections: 0.5}}', ':4: quota ip'),
                ('acls:\n- ' + json.dumps(acl('a', 'Read', 'topic:a')), ':4: .*authorizer.class.name')):
            with self.subTest(error):
                self.assertRegex(self.apply('topics:\n- name: first\n' + text, status=1), 'f.yaml' + error)
        self.assertEqual(self.export(), before)


class Changes(Case):
    def test_destructive_configs(self):
        self.start()
        cases = {'lower': ('retention.ms', '2d', '1d', True), 'higher': ('retention.ms', '1d', '-1', False),
                 'finite': ('retention.bytes', '-1', '1TB', True), 'local': ('local.retention.ms', None, '1h', True),
                 'below-default': ('retention.ms', None, '6d', True), 'above-default': ('retention.ms', None, '8d', False),
                 'remove-long': ('retention.ms', '8d', None, True), 'remove-short': ('retention.ms', '6d', None, False),
                 'policy': ('cleanup.policy', 'compact,delete', None, True), 'same-policy': ('cleanup.policy', None, 'delete', False)}
        old, new = ({'topics': [{'name': name, 'configs': {row[0]: row[i]}} for name, row in cases.items()]} for i in (1, 2))
        self.apply(old)
        output = self.apply(new, status=1)
        self.assertIn('requires --confirm cluster', output)
        self.assertEqual({line.split()[1]: '[destructive]' in line for line in output.splitlines() if line.startswith('  config')},
                         {name: row[3] for name, row in cases.items()})

    def test_prune_and_undo(self):
        self.start(*AUTHORIZER)
        names = ('a.kept', 'a.gone', 'b', '_schemas')
        old = {'topics': [{'name': name, 'configs': {'flush.ms': 5}} for name in names],
               'acls': [acl('x', 'Read', 'topic:' + name) for name in names],
               'quotas': [{'user': name, 'limits': {'fetch': 5}} for name in names]}
        self.apply(old)

        def changes(file, *args, status=4):
            return [row['name'] for row in json.loads(self.apply(file, *args, '--format', 'json', status=status))['changes'] if not row['skip_reason']]

        self.apply('topics: [{name: a.kept}]\nacls: []', '--dry-run')
        self.apply(self.export('--prefix', 'a.'), '--prune', '--dry-run')
        self.assertEqual(changes('topics: []', '--prune', '--dry-run'), ['topic a.gone', 'topic a.kept', 'topic b'])
        self.assertEqual(changes({**dict.fromkeys(old, []), 'exclude': dict.fromkeys(old, ['a.*', '_*'])}, '--prune', '--dry-run'),
                         ['topic b', 'quota user=b consumer_byte_rate', 'acl allow User:x Read topic:b'])
        new = {'topics': [{'name': 'a.kept', 'partitions': 2}, {'name': 'a.new', 'configs': {'flush.ms': 6}}],
               'acls': old['acls'][:1], 'quotas': [{'user': 'a.kept', 'limits': {'fetch': 6}}]}
        self.assertEqual(changes(new, '--prune', '--prefix', 'a.', *CONFIRM, status=0), [
            'config a.kept flush.ms', 'topic a.new', 'config a.new flush.ms', 'topic a.kept', 'topic a.gone',
            'quota user=a.kept consumer_byte_rate', 'quota user=a.gone consumer_byte_rate', 'acl allow User:x Read topic:a.gone'])
        self.assertRegex(self.console('change', 'undo', 'last', status=1), r'4 restored, 3 left out.\n.*`barnabas topic delete \S+ -b \S+`')
        old['topics'].append(new['topics'][1])
        self.assertEqual(changes(old, '--prune', '--dry-run'), ['topic a.gone', 'config a.gone flush.ms'])

    def test_prompt(self):
        self.start()
        FILE.write_text('topics: [{name: typed}]')
        terminal = Terminal('%s -b %s --interval 0.5' % (BARNABAS, self.address), 120, 30)
        self.addCleanup(terminal.close)
        terminal.expect('1 broker')
        terminal.keys(':cluster apply %s' % FILE, 'Enter')
        terminal.expect('topic typed .*new')
        terminal.expect('y: apply')
        terminal.keys('y')
        terminal.expect('the cluster matches the file')
        self.assertIn('typed', self.export())


class Rights(Case):
    def test_limited_user(self):
        self.start(*AUTHORIZER)
        rights = [acl('ann', operation, 'topic:a.*') for operation in ('Create', 'Describe', 'AlterConfigs')]
        self.apply({'topics': [{'name': 'b'}], 'acls': rights})
        self.apply('topics: [{name: a.1, configs: {flush.ms: 5}}]', *self.as_ann)
        partial = self.export(*self.as_ann, status=3)
        self.assertRegex(partial, '(?s)^incomplete:.*hide topics.*ACLs are hidden.*quotas are hidden.*name: a.1')
        self.assertIn('cannot prune with an incomplete export', self.apply(partial, '--prune', status=2))
        self.apply({'acls': [acl('ann', operation, 'cluster') for operation in ('Describe', 'DescribeConfigs')]}, '--confirm', 'lockout')
        self.export(*self.as_ann, status=3)
        before = self.export(*self.as_ann, '--prefix', 'a.')
        new = {'topics': [{'name': 'a.2'}]}
        self.assertIn('lacks Delete on topic a.1', self.apply(new, '--prune', *CONFIRM, *self.as_ann, status=1))
        self.assertIn('lacks Alter on the cluster', self.apply({**new, 'acls': [acl('x', 'Read', 'topic:a.2')]}, *self.as_ann, status=1))
        self.assertEqual(self.export('--prefix', 'a.'), before)

    def test_the_operator_keeps_its_rights_until_the_end(self):
        self.start(*AUTHORIZER, 'allow.everyone.if.no.acl.found=true')
        # The first of these on the cluster would lock ann out if a batch ended before her own.
        others = [acl('a%d' % i, 'Describe', 'cluster') for i in range(600)] + [acl('ann', 'All', 'topic:t', 'deny')]
        self.assertIn('--confirm lockout', self.apply({'acls': others}, *CONFIRM, *self.as_ann, status=1))
        self.apply({'acls': others + [acl('ann', 'All', 'cluster')]}, *self.as_ann)
        self.assertIn('hide topics', self.export(*self.as_ann, status=3))
        replaced = {'acls': [acl('ann', operation, 'cluster') for operation in ('Alter', 'DescribeConfigs')],
                    'quotas': [{'user': 'x', 'limits': {'fetch': 5}}]}
        self.apply(replaced, '--prune', *CONFIRM, *self.as_ann)
        self.apply(replaced, '--prune', '--dry-run')


@pytest.mark.only_in_variants('takes long')
class Large(Case):
    def test_many_topics(self):
        self.start()
        count = LARGE_TOPICS
        old, new = ({'topics': [{'name': 't%04d' % i, 'partitions': 1, 'replication_factor': 1,
                                 'configs': {'flush.ms': value, 'flush.messages': value}} for i in range(count)], 'quotas': []}
                    for value in ('5', '6'))
        self.assertIn('Nothing was applied', self.apply({'topics': old['topics'] + [{'name': 'z z'}]}, status=1))
        self.assertIn('501 of %d done' % (3 * count), self.apply(old))
        self.apply(new)
        self.apply(new, '--prune', '--dry-run')
        self.console('change', 'undo', 'last')
        self.assertEqual(json.loads(self.export('--format', 'json'))['topics'], old['topics'])
        self.apply('topics: []', '--prune', *CONFIRM)


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
large = Variant('long', 'interop', only=['Large'], LARGE_TOPICS=5000)
