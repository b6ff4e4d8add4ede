"""Reads Kafka Connect from the shell and in the interactive console, against a mock worker and a mock cluster."""
import csv
import json
import os
import shutil
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.console.core.test_ui_with_faulty_cluster import Mock, command
from tests.support.certificates import Authority
from tests.support.mock_connect import BROKEN, SINK, SOURCE, MockConnect, undeclared_secrets
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

CAUSE = 'UnknownHostException: db.invalid'
# A name reveals the first secret, a plug-in's types the next two, and the form of the value the last.
SECRETS = {'api.token': 'hunter-one', 'unlock.phrase': 'hunter-two', 'transforms': 's', 'transforms.s.type': 'shop.Sign',
           'transforms.s.salt': 'hunter-three', 'connection.url': 'jdbc:pg://me:hunter-four@db/shop'}
LEAK = 'java.io.IOException: tried hunter-one hunter-two hunter-three hunter-four\n'


class Connect(unittest.TestCase):
    def setUp(self):
        self.kafka = self.enterContext(Mock(topics=[{'name': 'orders', 'partitions': 3}, {'name': 'other'}], groups=[
            {'name': 'connect-archive', 'topic': 'orders', 'lag': 5}, {'name': 'own', 'topic': 'orders', 'lag': 7, 'members': 0}]))
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.connect = self.start_worker()
        self.connect.add('numbers', SOURCE, topic='orders')
        self.connect.add('archive', SINK, topics='orders, other', **SECRETS)
        self.connect.add('search', SINK, topics='orders', **{'consumer.override.group.id': 'own'})
        self.options = ['--connect-url', self.connect.url]

    def start_worker(self, **options):
        worker = MockConnect(**options)
        self.addCleanup(worker.close)
        return worker

    def run_command(self, line, status=0):
        done = command(self.kafka, self.folder, '--timeout', '40', *self.options, *line.split())
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.assertNotIn('hunter', done.stdout + done.stderr)
        return done.stdout + ('' if '--format' in line else done.stderr)

    def read_json(self, line, status=0):
        return json.loads(self.run_command(line + ' --format json', status))

    def open_console(self, *options):
        if not shutil.which('tmux'):
            self.skipTest('tmux is not installed')
        terminal = Terminal(' '.join(['XDG_STATE_HOME=' + self.folder, BARNABAS, '-b', self.kafka.bootstrap, '--interval 0.5', *self.options, *options]), 150, 40)
        self.addCleanup(terminal.close)
        terminal.expect('3 brokers')
        return terminal

    def test_listings(self):
        self.assertEqual([(c['connector'], c['state'], c['topics'], c['lag'], c['config']) for c in self.read_json('connector list')],
                         [('archive', 'RUNNING', ['orders', 'other'], 15, None), ('numbers', 'RUNNING', ['orders'], None, None),
                          ('search', 'RUNNING', ['orders'], 21, None)])
        self.assertEqual([c['name'] for c in self.read_json('connector list other')], ['archive'])
        self.assertIn('connectors: archive reads, numbers writes, search reads\n', self.run_command('topic describe orders'))
        self.assertEqual(self.read_json('topic describe other')[0]['connectors'], {'archive': 'sink'})
        self.assertIn('connector search', self.run_command('group describe own').splitlines()[0])
        self.connect.commit('archive', 'orders', 10, 3)
        self.connect.commit('archive', 'orders', 2, 42)
        for line, key, value in (('list', 'status.worker', self.connect.worker), ('describe search', 'group', 'own'), ('list --plugins', 'class', SINK),
                                 ('describe --offsets archive', 'partition', 'orders-2'), ('describe --offsets numbers', 'offset', '{"row":10}')):
            self.assertEqual(next(csv.DictReader(self.run_command('connector %s --format csv' % line).splitlines()))[key], value)
            self.assertIn(value, self.run_command('connector ' + line))
        self.connect.add('reversed', SOURCE, topic='orders', **{'partition.keys': 'table,database'})
        self.assertIsNone(self.read_json('connector describe --offsets reversed')[0]['offset'])
        self.assertIn('connector absent: not found', self.run_command('connector describe --offsets absent', 3))
        self.assertEqual(self.connect.changes(), [])

    def test_health(self):
        self.connect.failures = [('/connectors', 500, 'rebalancing')]
        self.run_command('cluster check')
        self.connect.fail('search')
        self.assertRegex(self.run_command('cluster check', 1), 'task 0 of connector search failed: %s; see: barnabas .*describe search' % CAUSE)
        self.assertRegex(self.run_command('group check own', 1), 'connector search, no member .*lag 21.*connector describe search')
        self.run_command('cluster check --wait')  # Rolling restarts depend on this command.

    def test_secrets(self):
        self.connect.fail('archive', trace=LEAK)
        described = self.read_json('connector describe archive')
        self.assertEqual(described['cause'], 'IOException: tried' + ' [hidden]' * 4)
        self.assertEqual(described['config']['connection.url'], 'jdbc:pg://me:[hidden]@db/shop')
        self.assertIn('tried [hidden]', self.run_command('connector list'))
        self.connect.failures = [('/offsets', 500, LEAK)] * 99
        self.assertIn('HTTP 500', self.run_command('connector describe --offsets archive', 3))
        self.connect.connectors['archive'].config['api.token'] = 'hunter-one\nhunter-five'
        self.connect.failures = [('/offsets', 403, 'x' * 190 + ' hunter-one\nhunter-five')] * 99
        self.assertIn('HTTP 403', self.run_command('connector describe --offsets archive', 3))

    def test_unknown_types_are_hidden(self):
        self.connect.fail('archive', trace=LEAK)
        for plugin, status in ('Sign', 500), ('Sign', 404), ('Sink', 404), ('Sink', 403):
            self.connect.failures = [(plugin + '/config', status, 'no')] * 99
            self.assertRegex(self.run_command('connector describe archive'), '(?s)IOException: tried.*topics=orders.*report their type')

    def test_undeclared_secrets(self):
        self.connect.connectors['archive'].config.update(undeclared_secrets('hunter'))
        self.connect.fail('archive', trace='Tried Bearer hunter-new' + ''.join(' hunter-%d' % i for i in range(8)))
        cause = 'Tried Bearer' + ' [hidden]' * 9
        for form in 'table', 'json', 'csv':
            self.assertIn(cause, self.run_command('connector describe archive --format ' + form))
        self.assertIn('Tried Bearer [hidden]', self.run_command('cluster check', 1))
        terminal = self.open_console()
        terminal.expect('Tried Bearer')
        terminal.keys(':connector describe archive')
        terminal.keys('Enter')
        self.assertNotIn('hunter', terminal.expect('url.c=https://hooks').string)

    def test_replaced_secret_stays_hidden(self):
        self.connect.fail('archive', trace=LEAK)
        terminal = self.open_console()
        terminal.keys(':connectors', 'Enter')
        terminal.expect('archive +sink')
        terminal.keys('Enter')
        terminal.expect('config +api.token')
        self.connect.connectors['archive'].config.update({'unlock.phrase': 'new', 'x': 'changed'})
        self.assertNotIn('hunter', terminal.expect('x=changed').string)
        terminal.keys(':connector alter archive unlock.phrase=hunter "pwd=a;b hunter" y=1')
        self.assertNotIn('hunter', terminal.expect('y=1').string)

    def test_faulty_workers(self):
        self.connect.topic_tracking = False
        self.assertRegex(self.run_command('connector list'), 'not checked: .*topic.tracking.enable')
        self.connect.failures = [('/topics', 500, 'busy')] * 99
        self.assertIsNone(self.read_json('connector list', 3)[1]['topics'])
        self.connect.failures = [('/connectors', 200, 'another service')] * 99
        self.assertIn('not a list of connectors', self.run_command('connector list', 3))
        self.assertIsNone(self.read_json('topic describe other')[0]['connectors'])
        self.connect.html = 200
        self.assertIn('HTML instead of JSON', self.read_json('connector list --plugins', 3)[0]['incomplete'])
        self.connect.delay_s = 600
        self.assertIn('no response within', self.run_command('connector list --timeout 1', 3))
        self.assertIn('connectors may be missing: waiting for Connect', self.run_command('topic describe orders --timeout 10'))
        self.connect.close()
        self.assertRegex(self.run_command('cluster check', 1), 'cannot read Connect cluster default: .*connect.url')

    def test_connectors_are_listed_without_brokers(self):
        self.kafka.process.terminate()
        self.kafka.process.wait()
        self.assertRegex(self.run_command('connector list --timeout 2', 3), '(?s)archive +sink +RUNNING.*no broker is responding')

    @pytest.mark.slow
    def test_large_responses(self):
        self.connect.add_many(500)
        self.connect.add('huge', SINK, topics='t', query='x' * 10**6)
        self.connect.fail('huge', trace='a.Outer: %s\n%sCaused by: a.Inner: last\n' % ('y' * 10**5, '\tat a.B.c(B.java:1)\n' * 10**4))
        self.assertIn('7 more connectors failed', self.run_command('cluster check', 1))
        self.assertFalse([path for _, path, _ in self.connect.requests if path.endswith('/topics')])
        listed = self.read_json('connector list')
        self.assertEqual((len(listed), all(c['topics'] for c in listed)), (504, True))
        described = self.read_json('connector describe huge')
        self.assertEqual(described['cause'], 'Inner: last')
        self.assertLess(len(str(described)), 70000)

    def test_named_clusters(self):
        authority = Authority()
        east, west = self.start_worker(tls=authority.issue().keystore, basic='me:hunter'), self.start_worker(bearer='hunter')
        east.add('same', SINK, topics='a')
        west.add('same', SINK, topics='b', **BROKEN)
        path = Path(self.folder, 'barnabas/console.ini')
        path.parent.mkdir(0o700)
        text = f'''[prod]
bootstrap.servers = {self.kafka.bootstrap}
connect.east.url = {east.url}
connect.east.ssl.truststore.location = {authority.certificate}
connect.east.basic.auth.user.info = me:hunter
connect.west.url = http://127.0.0.1:1,{west.url}
connect.west.bearer.auth.token = hunter
'''
        path.write_text(text)
        self.options = []
        self.assertIn('use --connect-url', self.run_command('connector list', 2))
        self.options = ['-c', 'prod']
        self.assertEqual([c['connector'] for c in self.read_json('connector list')], ['east/same', 'west/same'])
        self.assertIn('west/same failed', self.read_json('cluster list')[0]['problem'])
        self.assertIn('as in east/same', self.run_command('connector describe same', 2))
        path.write_text(text.replace('east.basic', 'basic'))
        self.assertRegex(self.run_command('connector list', 3), '(?s)west/same.*HTTP 401')
        self.assertEqual(self.read_json('connector describe west/same')['config']['topics'], 'b')
        path.write_text(text.replace('east.basic', 'eats.basic'))
        self.assertIn('belongs to no Connect cluster', self.run_command('connector list', 2))

    def test_interactive_console_and_redacted_recording(self):
        terminal = self.open_console('--redact')
        terminal.keys(':connectors', 'Enter')
        terminal.expect(r'archive +sink +RUNNING +1/1 +15')
        self.connect.fail('archive')
        for keys, shown in (([], 'archive +sink +FAILED +0/1'), (['7'], 'connector archive +RUNNING -> 1 task FAILED'),
                            (['3'], r'orders .*archive reads'), (['1'], 'archive failed.*' + CAUSE)):
            terminal.keys(*keys)
            terminal.expect(shown)
        terminal.select('archive failed')
        for keys, shown in ((['Enter'], r'unlock.phrase=\[hidden\]'), ([':connector describe --offsets numbers', 'Enter'], '"row":10'),
                            ([':connector list --plugins', 'Enter'], 'shop.Sign')):
            terminal.keys(*keys)
            terminal.expect(shown)
        self.connect.html = 502
        terminal.keys(':connectors', 'Enter')
        terminal.expect('HTTP 502')
        terminal.expect('archive +sink +FAILED')
        # Events come from periodic samples, which can miss a short outage.
        terminal.keys('7')
        terminal.expect('connect default +unavailable')
        terminal.keys(':connectors', 'Enter')
        terminal.expect('archive +sink +FAILED')
        self.connect.html = None
        terminal.expect_gone('HTTP 502')
        terminal.keys('7')
        terminal.expect('connect default +available')
        terminal.quit()
        recorded = [command(self.kafka, self.folder, *line.split(), '--replay', 'last', '--format', 'json').stdout
                    for line in ('connector list', 'cluster describe --events', 'cluster describe')]
        self.assertIn(('FAILED', 15), [(c['state'], c['lag']) for c in json.loads(recorded[0])])
        self.assertIn('1 task FAILED', recorded[1])
        self.assertNotRegex(''.join(recorded), r'archive|search|orders|db\.invalid|shop\.|127\.0')

    def test_recording_without_connect(self):
        path = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', '..', 'core', 'tagged_format.tape')
        for line, status in (('topic describe orders', 0), ('connector list', 3), ('connector list --plugins', 3)):
            self.run_command('%s --replay %s' % (line, path), status)
