"""Runs the console against a mock cluster with injected faults. It must report each error and stay responsive."""
import csv
import fcntl
import json
import os
import shlex
import signal
import socket
import struct
import subprocess
import tempfile
import time
import unittest

import pytest

from tests.support.cluster import read, view_command, wait_for
from tests.support.programs import BARNABAS, CONSOLE_DRIVER, MOCK_CLUSTER
from tests.support.tmux_driver import Terminal

SMALL = {
    'brokers': [{'id': 1, 'rack': 'a'}, {'id': 2}, {'id': 3}],
    'topics': [{'name': 'orders', 'partitions': 3, 'min_insync': 2, 'rate': 20}, {'name': 'audit', 'error': 29}],
    'groups': [{'name': 'readers', 'topic': 'orders', 'lag': 5}, {'name': 'modern', 'topic': 'orders', 'type': 'consumer', 'members': 2}],
}
POLLED_APIS = ['ApiVersions', 'Metadata', 'DescribeCluster', 'DescribeQuorum', 'ListOffsets', 'DescribeLogDirs', 'DescribeConfigs', 'ListGroups',
         'DescribeGroups', 'ConsumerGroupDescribe', 'OffsetFetch', 'ListPartitionReassignments']
VIEWS = ['overview', 'brokers', 'topics', 'partitions', 'groups', 'quorum', 'events', 'reassignments', 'configs', 'log-dirs', 'clients']


class Mock:
    def __init__(self, **more):
        self.file = tempfile.NamedTemporaryFile('w', suffix='.json')
        json.dump({**SMALL, **more}, self.file)
        self.file.flush()
        self.process = subprocess.Popen([MOCK_CLUSTER, self.file.name], stdout=subprocess.PIPE, text=True)
        self.bootstrap = self.process.stdout.readline().strip()

    def counts(self):
        self.process.send_signal(signal.SIGUSR1)
        counts = {}
        for line in self.process.stdout:
            if line == 'end\n':
                break
            name, count = line.split()
            counts[name] = int(count)
        return counts

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.process.terminate()
        self.process.wait()
        self.process.stdout.close()
        self.file.close()


def once(mock, view, *more, timeout_s=20):
    """The console reports a response as missing after a quarter of the timeout, so only tests that expect this shorten it."""
    done = subprocess.run([BARNABAS, '-b', mock.bootstrap, *view_command(view), '--timeout', str(timeout_s), '--sample', '0', *more],
                          capture_output=True, text=True, timeout=60)
    return done.returncode, done.stdout, done.stderr


def command(mock, folder, *args):
    return subprocess.run([BARNABAS, '-b', mock.bootstrap, '--sample', '0', *args], capture_output=True, text=True, timeout=60,
                          env={**os.environ, 'XDG_STATE_HOME': folder, 'XDG_CONFIG_HOME': folder})


class ConsoleOnAMock(unittest.TestCase):
    def test_every_view_in_every_format(self):
        with Mock() as mock:
            for view in VIEWS:
                # Like Apache Kafka, the mock does not report its clients. The user may not describe the topic "audit".
                gap = {'clients': '^barnabas: not checked: Only barnabasd reports.*\n$',
                       'events': '^barnabas: not checked: there is no history from nodes 1, 2, 3: .*\n$',
                       **dict.fromkeys(('overview', 'topics', 'partitions'), '^barnabas: not checked: .*AUTHORIZATION_FAILED\n$')}.get(view, '^$')
                status, table, errors = once(mock, view)
                self.assertEqual(status, 0, view)
                self.assertRegex(errors, '^(barnabas: the status of [0-9]+ groups? .*\n)?$' if view == 'groups' else gap)
                status, document, errors = once(mock, view, '--format', 'json')
                self.assertEqual(status, 0, view)
                self.assertRegex(errors, gap)
                document = json.loads(document)
                status, lines, errors = once(mock, view, '--format', 'csv')
                self.assertEqual(status, 0, view)
                self.assertRegex(errors, gap)
                rows = list(csv.reader(lines.splitlines()))
                self.assertEqual({len(row) for row in rows}, {len(rows[0])}, view)
                objects = [document] if 'verdict' in document else document
                if isinstance(objects, list) and objects:
                    self.assertEqual(len(rows), 1 + len(objects), view)
                    marks = {'lower_bounds', 'stale_ms'}
                    self.assertEqual({title.split('.')[0] for title in rows[0]} - marks, set(objects[0]) - marks, view)

    def test_topic_list_does_not_wait_for_a_lagging_group(self):
        with Mock() as mock:
            subprocess.run([BARNABAS, '-b', mock.bootstrap, 'topic', 'list'], capture_output=True, check=True)
            self.assertEqual(mock.counts()['ListGroups'], len(SMALL['brokers']))

    def test_field_tags_keep_their_meaning(self):
        """The file is a recording of SMALL from the first version that had field tags."""
        path = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'tagged_format.tape')
        groups, partitions = (json.loads(subprocess.check_output([BARNABAS, '--replay', path, *command.split(), '--format', 'json']))
                              for command in ('group list --details', 'partition list'))
        self.assertEqual({g['group']: sum(o['lag'] for o in g['offsets']) for g in groups}, {'modern': 0, 'readers': 15})
        self.assertEqual([(p['leader'], p['high_watermark'], p['replicas'][2]['size_bytes']) for p in partitions],
                         [(leader, 1033, 103300) for leader in (1, 2, 3)])

    def test_recording_without_field_tags_is_refused(self):
        path = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'original_format.tape')
        done = subprocess.run([BARNABAS, '--replay', path, 'group', 'list'], capture_output=True, text=True)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn('replay a recording with the version that wrote it', done.stderr)

    def test_missing_resource_is_an_error(self):
        with Mock() as mock:
            for args, message in ((('partitions', 'nosuch'), 'topic nosuch: not found'), (('group', 'nosuch'), 'group nosuch: not found'),
                                (('topic describe --config', 'nosuch'), 'topic nosuch: not found'), (('broker describe --config', '77'), 'broker 77: not found'),
                                (('partitions', 'audit'), 'topic audit: TOPIC_AUTHORIZATION_FAILED'),
                                (('messages', 'nosuch:0'), 'topic nosuch: not found')):
                for form in 'table', 'json', 'csv':
                    status, shown, errors = once(mock, *args, '--format', form)
                    self.assertEqual(status, 3, args)
                    if form == 'json' and shown:
                        error = 'not_found' if message.endswith('not found') else 'unknown'
                        self.assertEqual(json.loads(shown), {'error': error, 'message': message}, args)
                    else:
                        self.assertEqual(shown, '', args)
                    self.assertIn(message, errors)
            for args in ('partitions', 'orders'), ('group', 'readers'), ('topic describe --config', 'orders'), ('broker describe --config', '1'):
                self.assertEqual(once(mock, *args)[0], 0, args)

    @pytest.mark.slow
    def test_survives_faults_in_every_api(self):
        faults = [{'error': 29}, {'error': -1 & 0x7fff}, {'cut': True}, {'garbage': True}]
        for fault in faults:
            for api in POLLED_APIS:
                with Mock(faults=[{'api': api, **fault}]) as mock:
                    status, table, errors = once(mock, 'groups', timeout_s=2)
                    self.assertIn(status, (0, 3), (api, fault, errors))
                    self.assertNotIn('runtime error', errors)
                    if api in ('Metadata', 'ApiVersions') and fault.get('error') is None:
                        self.assertEqual(status, 3, (api, fault))
                        self.assertIn('barnabas: gave up', errors)

    def test_list_groups_failure_is_not_reported_as_not_found(self):
        """ListGroups fails on the coordinator but succeeds on the other two brokers."""
        for fault, reason in ({'mute': True}, 'request timed out'), ({'error': 15}, 'COORDINATOR_NOT_AVAILABLE'):
            with Mock(faults=[{'api': 'ListGroups', 'broker': 2, **fault}]) as mock, tempfile.TemporaryDirectory() as folder:
                for args in ('group', 'readers'), ('groups',):
                    errors = once(mock, *args, timeout_s=8)[2]
                    self.assertIn(reason, errors, args)
                    self.assertNotIn('not found', errors)
                for args in ('group', 'reset', 'readers', 'earliest'), ('group', 'delete', 'readers'):
                    done = command(mock, folder, *args)
                    self.assertIn('not all groups could be listed', done.stderr)
                    # Unlike a broker, the mock answers a request that follows the muted one on its connection.
                    self.assertRegex(done.stderr, reason + '|response has correlation id' * ('mute' in fault))
        brokers = [{'id': 1}, {'id': 2}, {'id': 3, 'dead': True}]
        offsets = {'name': '__consumer_offsets', 'partitions': 3, 'replicas': 1, 'min_insync': 1}
        with Mock(brokers=brokers, topics=[offsets], groups=[]) as mock:
            errors = once(mock, 'group', 'readers')[2]
            self.assertIn('__consumer_offsets-2 is offline', errors)
            self.assertNotIn('not found', errors)

    def test_errors_are_named_by_api_and_error(self):
        with Mock(faults=[{'api': 'ListGroups', 'error': 30}, {'api': 'DescribeLogDirs', 'error': 31}]) as mock:
            self.assertIn('ListGroups: GROUP_AUTHORIZATION_FAILED', once(mock, 'groups')[2])
            self.assertIn('DescribeLogDirs: CLUSTER_AUTHORIZATION_FAILED', once(mock, 'log-dirs')[2])

    def test_unavailable_reassignments_are_unknown(self):
        for fault in {'error': 31}, {'absent': True}:
            with Mock(faults=[{'api': 'ListPartitionReassignments', **fault}]) as mock:
                status, table, errors = once(mock, 'reassignments')
                self.assertIn('reassignment status is unknown', table)
                self.assertIn('barnabas: not checked: ListPartitionReassignments: ', errors)

    def test_partial_size_is_a_lower_bound(self):
        topics = [{'name': 'orders', 'partitions': 3, 'replicas': 3, 'min_insync': 2}]
        for broker, least in (3, '>='), (9, ''):
            with Mock(topics=topics, groups=[], faults=[{'api': 'DescribeLogDirs', 'broker': broker, 'error': 31}]) as mock:
                self.assertRegex(once(mock, 'topics')[1], r'orders +3 +3 +2 +%s\d+\.\d [KM]iB' % least)
                self.assertEqual(json.loads(once(mock, 'topics', '--format', 'json')[1])[0]['size_bytes'] is None, least == '>=')

    def test_groups_of_the_consumer_protocol(self):
        idle = {'name': 'idle', 'topic': 'still', 'type': 'consumer', 'members': 0, 'lag': 5}
        topics = SMALL['topics'] + [{'name': 'still', 'partitions': 2}]
        with Mock(topics=topics, groups=SMALL['groups'] + [idle]) as mock, tempfile.TemporaryDirectory() as folder:
            groups = {group['group']: group for group in json.loads(once(mock, 'groups', '--format', 'json')[1])}
            modern = groups['modern']
            self.assertEqual((modern['type'], modern['protocol'], modern['epoch'], modern['members_behind']), ('consumer', 'uniform', 7, 0))
            self.assertEqual([[part['partition'] for part in member['partitions']] for member in modern['members']], [[0, 2], [1]])
            self.assertEqual((groups['readers']['type'], groups['readers']['epoch']), ('classic', None))
            self.assertEqual(len(groups['readers']['members']), 1)
            done = command(mock, folder, 'group', 'reset', 'idle', 'earliest')
            self.assertEqual((done.returncode, done.stderr), (0, ''), done.stdout)
            self.assertEqual({row['committed'] for row in json.loads(once(mock, 'group', 'idle', '--format', 'json')[1])[0]['offsets']}, {0})
            self.assertIn('the group has 2 active members', command(mock, folder, 'group', 'reset', 'modern', 'earliest').stdout)

    def test_unsupported_api_is_reported(self):
        with Mock(faults=[{'api': 'ConsumerGroupDescribe', 'absent': True}]) as mock:
            status, table, errors = once(mock, 'groups')
            self.assertEqual(status, 0)
            self.assertRegex(errors, r'ConsumerGroupDescribe, broker \d: not supported by this broker')

    def test_a_topic_gets_more_replicas_and_fewer(self):
        topics = [{'name': 'orders', 'partitions': 4, 'replicas': 2, 'min_insync': 1}]
        with Mock(topics=topics, groups=[]) as mock, tempfile.TemporaryDirectory() as folder:
            def replicas():
                return [[r['broker'] for r in p['replicas']] for p in json.loads(once(mock, 'partitions', '--format', 'json')[1])]
            before = replicas()
            for count in '3', '1':
                done = command(mock, folder, 'topic', 'alter', 'orders', '--replication-factor', count, '--confirm', 'orders')
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                self.assertEqual({len(p) for p in replicas()}, {int(count)})
                self.assertEqual([p[0] for p in replicas()], [p[0] for p in before])
                done = command(mock, folder, 'change', 'undo', 'last', '--confirm', 'orders', '--kafka-command')
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                # The console prints the Kafka CLI commands that are equivalent to the undo. No leader changes, so
                # they must not include an election.
                self.assertNotIn('kafka-leader-election', done.stdout)
                self.assertEqual(replicas(), before)

    def test_permanent_auth_failure_exits_immediately(self):
        """SASL on a plaintext listener is a permanent failure, like a wrong password."""
        with Mock() as mock, tempfile.TemporaryDirectory() as folder, tempfile.NamedTemporaryFile('w') as properties:
            properties.write('security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n'
                             'sasl.jaas.config=x.PlainLoginModule required username="a" password="b";\n')
            properties.flush()
            login = '--command-config', properties.name, '--timeout', '3600'
            for args in ('broker', 'list'), ('cluster', 'check'), ('cluster', 'check', '--wait'), ('partition', 'elect'), ('broker', 'drain', '1'):
                done = command(mock, folder, *args, *login)
                self.assertEqual(done.returncode, 3, args)
                self.assertIn('the listener does not use SASL', done.stderr)
                self.assertNotIn('gave up', done.stderr)

    def test_transient_lag_is_not_a_warning(self):
        """A replica often leaves the ISR briefly, for example after a reassignment. cluster check must warn only if the
        replica stays out.
        """
        for back_after_ms, status in (700, 0), (0, 1):
            lagging = [{'broker': 3, 'out_of_sync': True, 'back_after_ms': back_after_ms}]
            topics = [{'name': 'orders', 'partitions': 3, 'min_insync': 2}]
            with Mock(lagging=lagging, topics=topics, groups=[]) as mock, tempfile.TemporaryDirectory() as folder:
                done = command(mock, folder, 'cluster', 'check')
                self.assertEqual(done.returncode, status, done.stdout + done.stderr)
                # cluster check reports "leaders not preferred" only if the preferred replica is back in the ISR and can
                # be elected.
                self.assertEqual('\nnotice    leaders not preferred (' in done.stdout, status == 0, done.stdout)

    def test_check_reports_failed_log_dir(self):
        with Mock(faults=[{'api': 'DescribeLogDirs', 'broker': 2, 'error': 56}]) as mock, tempfile.TemporaryDirectory() as folder:
            done = command(mock, folder, 'cluster', 'check')
            self.assertIn('broker 2 has a failed log directory', done.stdout + done.stderr)
            self.assertEqual(done.returncode, 1, done.stdout)
            self.assertEqual(json.loads(once(mock, 'overview', '--format', 'json')[1])['verdict'], 'warning')

    def test_check_needs_log_dirs_of_every_broker(self):
        topics = [{'name': 'orders', 'partitions': 3, 'min_insync': 2}]
        for broker in 1, 3:
            for fault, message in (({'mute': True}, 'DescribeLogDirs, broker %d: ' % broker),
                                ({'error': 31}, 'DescribeLogDirs: CLUSTER_AUTHORIZATION_FAILED: not checked, because this user lacks')):
                with Mock(topics=topics, groups=[], faults=[{'api': 'DescribeLogDirs', 'broker': broker, **fault}]) as mock, \
                        tempfile.TemporaryDirectory() as folder:
                    done = command(mock, folder, 'cluster', 'check')
                    self.assertEqual((done.returncode, message in done.stdout), (3, True), (broker, fault, done.stdout))

    def test_context_health_matches_overview(self):
        topics = [{'name': 'orders', 'partitions': 3, 'min_insync': 2}]
        for faults, reason in (([], ''), ([{'api': 'DescribeLogDirs', 'broker': 2, 'error': 56}], 'broker 2 has a failed log directory'),
                            ([{'broker': 2, 'mute': True}], 'broker 2 is not responding')):
            with Mock(brokers=[{'id': node} for node in (1, 2, 3)], topics=topics, groups=[], faults=faults) as mock, \
                    tempfile.TemporaryDirectory() as folder:
                os.mkdir(os.path.join(folder, 'barnabas'))
                with open(os.path.join(folder, 'barnabas', 'console.ini'), 'w') as file:
                    file.write('[prod]\nbootstrap.servers = %s\n' % mock.bootstrap)
                done = subprocess.run([BARNABAS, 'cluster', 'list', '--format', 'json'], capture_output=True, text=True, timeout=60,
                                      env={**os.environ, 'XDG_STATE_HOME': folder, 'XDG_CONFIG_HOME': folder})
                prod, = json.loads(done.stdout)
                self.assertEqual((prod['verdict'], prod['problem']), ('warning' if reason else 'ok', reason))

    def test_fenced_broker_without_replicas_is_listed(self):
        """A fenced broker without replicas appears only in DescribeCluster, and can be unregistered."""
        brokers = [{'id': 1}, {'id': 2}, {'id': 9, 'fenced': True}]
        with Mock(brokers=brokers, topics=[{'name': 'orders', 'replicas': 2}], groups=[]) as mock, tempfile.TemporaryDirectory() as folder:
            listed = json.loads(once(mock, 'brokers', '--format', 'json')[1])
            self.assertEqual([(b['broker'], b['state']) for b in listed], [(1, 'up'), (2, 'up'), (9, 'fenced')])
            done = command(mock, folder, 'cluster', 'check')
            self.assertEqual((done.returncode, 'broker 9 is running, but fenced' in done.stdout), (1, True), done.stdout)
            done = command(mock, folder, 'broker', 'unregister', '9', '--dry-run')
            self.assertEqual((done.returncode, done.stderr), (0, ''), done.stdout)

    def test_check_usage_error_exits_unknown(self):
        """Usage errors exit with 3 (unknown), because monitoring systems treat 2 as critical."""
        for args in (('--timeout', '0', 'cluster', 'check'), ('--nosuch', 'cluster', 'check', '--wait'), ('cluster', 'check', '--format', 'csv'), ('-c', 'nosuch', 'cluster', 'check'),
                      ('cluster', 'check', 'nosuch')):
            done = subprocess.run([BARNABAS, *args], capture_output=True, text=True, timeout=60)
            self.assertEqual((done.returncode, done.stdout), (3, ''), (args, done.stderr))

    def test_check_options_reject_commands(self):
        """Combining these options with a command is an error. Otherwise a user could mistake --replay for a dry
        run, or expect --wait to delay the command.
        """
        for option in ('--wait',), ('--replay', 'last'):
            with Mock() as mock, tempfile.TemporaryDirectory() as folder:
                done = command(mock, folder, *option, 'broker', 'evacuate', '1')
                self.assertIn(done.returncode, (2, 3))
                self.assertIn('does not apply to broker evacuate', done.stderr)
                self.assertEqual(mock.counts(), {})

    def test_unreadable_quorum_gives_unknown_health(self):
        """If DescribeQuorum fails, the brokers' metadata may be stale, so the health is "unknown". An older
        cluster that does not support DescribeQuorum at all is still reported as "ok".
        """
        topics = [{'name': 'orders', 'partitions': 3, 'min_insync': 2}]
        out_of_sync = [{'broker': 3, 'out_of_sync': True}]
        for fault, lagging, verdict in ({'error': 42}, [], 'unknown'), ({'error': 42}, out_of_sync, 'unknown'), ({'absent': True}, [], 'ok'):
            with Mock(topics=topics, groups=[], lagging=lagging, faults=[{'api': 'DescribeQuorum', **fault}]) as mock, \
                    tempfile.TemporaryDirectory() as folder:
                timeout = '20' if verdict == 'ok' else '2'  # With a short timeout, a delayed response would make the health unknown.
                done = command(mock, folder, 'cluster', 'check', '--timeout', timeout)
                self.assertEqual((done.returncode, done.stdout.split()[0]), (0 if verdict == 'ok' else 3, verdict), done.stdout + done.stderr)
                done = command(mock, folder, 'cluster', 'check', '--timeout', timeout, '--format', 'json')
                self.assertEqual(json.loads(done.stdout)['verdict'], verdict)
                done = command(mock, folder, 'cluster', 'describe', '--timeout', timeout, '--format', 'json')
                self.assertEqual(json.loads(done.stdout)['verdict'], verdict, fault)

    @pytest.mark.slow
    def test_health_is_fresh_on_every_screen(self):
        """Every screen must keep polling the quorum, or the health status would go stale."""
        with Mock() as mock:
            terminal = Terminal('%s -b %s --interval 0.5' % (BARNABAS, mock.bootstrap))
            terminal.expect('^ok ')  # The console draws its screens before it has sent any request.
            for key, view in (('4', 'partitions'), ('5', 'groups'), (':configs\r', 'configs'), ('?', 'help')):
                terminal.keys(key)
                terminal.expect('^barnabas ' + view)
                before = mock.counts()
                wanted = before['Metadata'] + 3  # Wait for two full polls after the one in progress.
                end = time.monotonic() + 60
                while mock.counts()['Metadata'] < wanted and time.monotonic() < end:
                    time.sleep(0.05)
                self.assertGreater(mock.counts()['DescribeQuorum'], before.get('DescribeQuorum', 0) + 1, view)
            terminal.close()

    def test_blocked_controller_request_does_not_stall_polling(self):
        """ListPartitionReassignments blocks without a controller. It must not delay the other requests to that
        broker.
        """
        with Mock(faults=[{'api': 'ListPartitionReassignments', 'delay_ms': 60000}]) as mock:
            terminal = Terminal('%s -b %s --interval 0.5' % (BARNABAS, mock.bootstrap))
            terminal.keys('4')
            for number in range(3):
                terminal.expect(r'^orders +%d +%d .* \d+ .*ok$' % (number, number + 1))
            terminal.close()

    def test_every_screen_can_be_written(self):
        with Mock() as mock, tempfile.TemporaryDirectory() as folder:
            terminal = Terminal('%s -b %s' % (BARNABAS, mock.bootstrap), 120)
            terminal.expect('^ok ')
            for view in VIEWS + ['contexts', 'group readers', 'messages orders:0']:
                terminal.keys(*':%s' % view, 'Enter')
                terminal.expect('^barnabas ' + view.split()[0])
                if 'messages' in view:
                    terminal.expect('^ +0 +[0-9]+  20')
                for ending in 'txt', 'csv', 'json':
                    path = '%s/%s.%s' % (folder, view.split()[0], ending)
                    terminal.keys(*':write %s' % path, 'Enter')
                    terminal.expect('^exported to ' + path)
                    with open(path) as file:
                        if ending == 'json':
                            json.load(file)
            terminal.close()

    def test_keys_work_with_unresponsive_brokers(self):
        with Mock(faults=[{'mute': True}]) as mock:
            terminal = Terminal('%s -b %s' % (BARNABAS, mock.bootstrap))
            for key, view in (('4', 'partitions'), ('5', 'groups'), ('?', 'help'), ('1', 'overview')):
                terminal.keys(key)
                terminal.expect('^barnabas ' + view)
            terminal.close()

    def test_slow_cluster_is_displayed(self):
        with Mock(faults=[{'delay_ms': 1200}]) as mock:
            terminal = Terminal('%s -b %s' % (BARNABAS, mock.bootstrap))
            terminal.keys('4')
            terminal.expect('^orders +0 +1 ')
            terminal.close()

    def test_the_title_shows_health(self):
        with Mock() as mock:
            terminal = Terminal('TERM=xterm-256color %s -b %s' % (BARNABAS, mock.bootstrap))
            terminal.expect('^ok ')
            wait_for('the title', lambda: 'barnabas: ok, mock' in terminal.tmux('display', '-p', '-t', 'test', '#{pane_title}'))
            terminal.close()

    def test_survives_garbage_and_disconnects(self):
        with Mock(faults=[{'api': 'ListOffsets', 'garbage': True}]) as mock:
            terminal = Terminal('%s -b %s --interval 0.5' % (BARNABAS, mock.bootstrap))
            terminal.keys('4')
            terminal.expect('^orders +0 +1 ')
            terminal.expect('malformed header in the response to ListOffsets')
            terminal.close()
        with Mock(faults=[{'api': 'ListGroups', 'cut': True}]) as mock:
            terminal = Terminal('%s -b %s --interval 0.5' % (BARNABAS, mock.bootstrap))
            terminal.keys('5')
            terminal.expect('peer closed the connection')
            terminal.keys('q')
            terminal.expect_gone('barnabas')
            terminal.close()

    def test_a_leader_is_elected_on_the_mock_itself(self):
        more = {'topics': [{'name': 'orders', 'partitions': 1, 'min_insync': 1}], 'groups': []}
        with tempfile.NamedTemporaryFile('w', suffix='.json') as file:
            json.dump({**SMALL, **more}, file)
            file.flush()
            terminal = Terminal('%s --mock %s --interval 0.5' % (CONSOLE_DRIVER, file.name))
            terminal.keys('4', 'g')
            terminal.expect('^orders +0 +1 ')
            terminal.keys('m')
            terminal.expect('^:partition reassign orders-0 1,2,3')
            terminal.keys('BSpace', 'BSpace', 'BSpace', 'BSpace', 'BSpace', *'2,1,3', 'Enter')
            terminal.expect('^y: apply')
            terminal.keys('y')
            terminal.expect('^(Reassignment started|Moved|Done).*orders-0')
            terminal.keys('Enter')
            terminal.expect(r'^orders +0 +1 \(preferred 2')
            terminal.keys('e')
            terminal.expect('^y: elect')
            terminal.keys('y')
            terminal.expect('^Elected: broker 2 leads orders-0')
            terminal.keys('Enter')
            terminal.expect('^orders +0 +2 +2,1,3')
            terminal.close()

    @pytest.mark.slow
    def test_request_rate_is_bounded(self):
        """The request rate stays bounded at any refresh interval."""
        topics = [{'name': 'topic-%d', 'count': 2500, 'partitions': 4, 'rate': 1}]
        groups = [{'name': 'group-%d', 'count': 500, 'topic': 'topic-%d', 'members': 1, 'lag': 3}]
        for interval in '2', '0.5':
            with Mock(brokers=3, topics=topics, groups=groups) as mock:
                terminal = Terminal('%s -b %s --interval %s' % (BARNABAS, mock.bootstrap, interval))
                terminal.keys('5')
                terminal.expect('^group-0 ')
                began, before = time.monotonic(), mock.counts()
                time.sleep(6)  # This is the window of the measurement. A busy machine can only lower the rate.
                wait_for('a request', lambda: mock.counts() != before)
                after, spent = mock.counts(), time.monotonic() - began
                requests = sum(after.values()) - sum(before.values())
                # Each of the three brokers must get fewer than 20 requests per second.
                self.assertLess(requests / spent / 3, 20)
                terminal.close()

    def test_mock_responds_in_order(self):
        """Like a real broker, the mock responds in request order on each connection."""
        with Mock(faults=[{'api': 'Metadata', 'delay_ms': 200}]) as mock:
            host, port = mock.bootstrap.split(',')[0].rsplit(':', 1)
            with socket.create_connection((host, int(port)), 10) as conn:
                for number, (api, body) in enumerate(((3, b'\0\0\0\0'), (18, b''))):
                    frame = struct.pack('>hhih', api, 0, number, -1) + body
                    conn.sendall(struct.pack('>i', len(frame)) + frame)
                responses = conn.makefile('rb')
                for number in range(2):
                    size, = struct.unpack('>i', responses.read(4))
                    self.assertEqual(struct.unpack('>i', responses.read(size)[:4])[0], number)
                responses.close()

    def test_plan_is_printed_before_execution(self):
        """A command must print its preview before it sends any change, even when stdout is a buffered pipe."""
        reader, writer = os.pipe()
        filler_bytes = os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
        with Mock() as mock, tempfile.TemporaryDirectory() as folder, open(reader) as output:
            command = subprocess.Popen([BARNABAS, '-b', mock.bootstrap, '--timeout', '60', 'broker', 'evacuate', '1'], stdout=writer,
                                       env={**os.environ, 'XDG_STATE_HOME': folder, 'XDG_CONFIG_HOME': folder})
            os.close(writer)
            # The full pipe stops the console at its first output, however late this process looks.
            wait_for('the first output', lambda: 'pipe_w' in read('/proc/%d/wchan' % command.pid))
            self.assertEqual(mock.counts().get('AlterPartitionReassignments', 0), 0)
            output.read(filler_bytes)
            self.assertEqual(output.readline(), 'Evacuate the leaders of broker 1\n')
            message = output.read()
            command.wait(120)
            # The preview was read above and must not be printed again.
            self.assertNotIn('Evacuate the leaders', message)
            self.assertEqual(command.returncode, 0, message)

    @pytest.mark.slow
    def test_election_waits_for_a_controller(self):
        """`partition elect` must wait for an active controller, because leader metadata may be stale without one.

        The console tests for a controller by sending ListPartitionReassignments. If that API is unsupported or
        not authorized, the console does not wait.
        """
        for fault, status, message in (({'mute': True}, 3, 'Waiting for an active controller'), ({'error': 41}, 3, 'Waiting for an active controller'),
                                    ({'error': 31}, 0, 'Nothing to do'), ({'absent': True}, 0, 'Nothing to do')):
            with Mock(faults=[{'api': 'ListPartitionReassignments', **fault}]) as mock, tempfile.TemporaryDirectory() as folder:
                for place in 'orders', 'orders:0':
                    done = command(mock, folder, 'partition', 'elect', place, '--timeout', '3' if status else '30')
                    self.assertIn(message, done.stdout + done.stderr, fault)
                    self.assertEqual(done.returncode, status, fault)

    def test_undo_rejects_another_cluster(self):
        """A change made on one cluster must not be undone on another, even if the group and topic names match."""
        more = {'topics': [{'name': 'still', 'partitions': 2, 'end': 100}], 'groups': [{'name': 'idle', 'topic': 'still', 'members': 0, 'lag': 5}]}
        with Mock(cluster_id='one', **more) as one, Mock(cluster_id='two', **more) as two, tempfile.TemporaryDirectory() as folder:
            self.assertEqual(command(one, folder, 'group', 'reset', 'idle', '50').returncode, 0)
            done = command(two, folder, 'change', 'undo', 'last')
            self.assertEqual((done.returncode, done.stdout), (1, ''), done.stderr)
            self.assertIn('was run on another cluster (one)', done.stderr)
            self.assertEqual(two.counts().get('OffsetCommit', 0), 0)
            self.assertEqual(command(one, folder, 'change', 'undo', 'last').returncode, 0)

    def test_missing_resource_is_reported_in_json(self):
        with Mock() as mock, tempfile.TemporaryDirectory() as folder:
            for args in ('partition', 'elect', 'nosuch:0'), ('group', 'reset', 'nosuch', 'earliest'), ('broker', 'return-leaders', '77'), ('topic', 'alter', 'nosuch', 'a=b'):
                done = command(mock, folder, *args, '--format', 'json')
                response = json.loads(done.stdout)
                self.assertEqual((done.returncode, done.stderr), (1, 'barnabas: %s\n' % response['message']), args)
                self.assertEqual((response['result'], response['action'], response['changes'], response['kafka_command']), ('refused', None, [], None))
                self.assertNotEqual(response['message'], '')

    def test_kafka_cli_command_is_never_truncated(self):
        """The console prints the equivalent Kafka CLI command for each action. It must never truncate that
        command, which could then affect the wrong topics.
        """
        topic = 'n' * 249
        with Mock(topics=[{'name': topic, 'partitions': 1}], groups=[]) as mock, tempfile.TemporaryDirectory() as folder:
            for times in 1, 9:
                done = command(mock, folder, 'partition', 'reassign', topic + ':0', '2,1,3', '--dry-run', '--kafka-command', '-b', ','.join([mock.bootstrap] * times))
                self.assertIn('"replicas":[2,1,3]}]}\')\n', done.stdout)

    def test_kafka_cli_command_is_safe_to_paste(self):
        """Shell metacharacters in a group id must be quoted."""
        evil = "a'; touch owned; '"
        with Mock(groups=[{'name': evil, 'topic': 'orders', 'members': 0}]) as mock, tempfile.TemporaryDirectory() as folder:
            for args in ('group', 'delete', evil), ('group', 'reset', evil, 'earliest'):
                done = command(mock, folder, *args, '--dry-run', '--kafka-command')
                line, = [line for line in done.stdout.splitlines() if line.startswith('Kafka CLI')]
                self.assertIn(evil, shlex.split(line))

    def test_a_restore_waits_for_a_controller(self):
        """`broker return-leaders` retries until its timeout while there is no active controller. A sanitizer build also checks
        that the retries leak no memory.
        """
        with tempfile.TemporaryDirectory() as folder:
            with Mock() as mock:
                self.assertEqual(command(mock, folder, 'broker', 'evacuate', '1').returncode, 0)
            # Run `broker return-leaders` against a mock cluster that has no active controller (error 41 is NOT_CONTROLLER).
            with Mock(faults=[{'api': 'ListPartitionReassignments', 'error': 41}]) as mock:
                done = command(mock, folder, 'broker', 'return-leaders', '1', '--timeout', '3')
                self.assertIn('Waiting for an active controller', done.stderr)
                self.assertEqual(done.returncode, 3, done.stderr)

    def test_interrupted_command_reports_progress(self):
        for api, message in (('ListPartitionReassignments', 'nothing was sent'),
                             ('AlterPartitionReassignments', 'requests already sent still take effect')):
            with Mock(faults=[{'api': api, 'mute': True}]) as mock, tempfile.TemporaryDirectory() as folder:
                command = subprocess.Popen([BARNABAS, '-b', mock.bootstrap, '--timeout', '120', 'broker', 'evacuate', '1'], stdout=subprocess.PIPE,
                                           stderr=subprocess.STDOUT, text=True, env={**os.environ, 'XDG_STATE_HOME': folder, 'XDG_CONFIG_HOME': folder})
                while command.poll() is None and mock.counts().get(api, 0) == 0:
                    time.sleep(0.05)
                command.send_signal(signal.SIGINT)
                self.assertIn(message, command.communicate(timeout=60)[0])
                self.assertEqual(command.returncode, 3)

    def test_partial_action_can_be_undone(self):
        """An evacuation reorders the replicas and then elects leaders. If the election fails, the user must still
        be able to undo the reordering.
        """
        with Mock(faults=[{'api': 'ElectLeaders', 'absent': True}]) as mock, tempfile.TemporaryDirectory() as folder:
            done = command(mock, folder, 'broker', 'evacuate', '1')
            self.assertRegex(done.stdout, 'Stopped: .*ElectLeaders: not supported by this broker')
            self.assertEqual(done.returncode, 1)
            done = command(mock, folder, 'broker', 'return-leaders', '1')
            self.assertEqual((done.returncode, done.stderr), (0, ''), done.stdout)

    @pytest.mark.slow
    def test_command_fails_when_cluster_is_lost(self):
        # The election gets no response, so that the command cannot finish before the mock is killed.
        faults = [{'api': 'ListPartitionReassignments', 'delay_ms': 300}, {'api': 'ElectLeaders', 'mute': True}]
        with Mock(faults=faults) as mock, tempfile.TemporaryDirectory(prefix='barnabas-away.') as folder:
            command = subprocess.Popen([BARNABAS, '-b', mock.bootstrap, '--timeout', '10', 'broker', 'evacuate', '1'], stdout=subprocess.PIPE, text=True,
                                       env={**os.environ, 'XDG_STATE_HOME': folder, 'XDG_CONFIG_HOME': folder})
            while mock.counts().get('AlterPartitionReassignments', 0) == 0:
                self.assertIsNone(command.poll())
                time.sleep(0.05)
            mock.process.kill()
            message, _ = command.communicate(timeout=120)
            self.assertRegex(message, 'its progress could not be read|Unknown outcome')
            self.assertNotEqual(command.returncode, 0)
