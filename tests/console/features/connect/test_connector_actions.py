"""Tests the actions on connectors against the mock worker.

Every secret contains SECRET, which no output and no file of the console may contain.
"""
import json
import os
import pathlib
import shlex
import subprocess
import tempfile
import unittest

import pytest

from tests.support.cluster import Broker
from tests.support.mock_connect import BROKEN, SINK, SOURCE, MockConnect, undeclared_secrets
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

pytestmark = pytest.mark.needs('tmux')
SECRETS = {'connection.password': 'SECRET1', 'unlock.phrase': 'SECRET2', 'url': 'db://ann:SECRET3@host/a',
           'transforms': 's', 'transforms.s.type': 'shop.Sign', 'transforms.s.salt': 'SECRET4'}
UNDO = 'change undo last'
broker = cluster_id = None


def setUpModule():
    global broker, cluster_id
    broker = Broker().start()
    cluster_id = json.loads(console('topic create t 2 1 --format json'))['plan']['cluster'].split()[0]
    console('topic produce t-0', 'a\nb\nc\n')


class Actions(unittest.TestCase):
    def setUp(self):
        self.connect = MockConnect(cluster_id=cluster_id)
        self.addCleanup(self.connect.close)
        self.root = pathlib.Path(tempfile.mkdtemp(dir=broker.root))
        self.url = self.connect.url

    def tearDown(self):
        for path in self.root.glob('state/**/*.jsonl'):
            self.assertNotIn('SECRET', path.read_text(), path)
        self.assertNotIn('[hidden]', str(self.connect.requests))

    def do(self, line, status=0, expected=''):
        words = shlex.split(line if line.startswith('change') else 'connector ' + line)
        done = subprocess.run([BARNABAS, '-b', broker.address, '--connect-url', self.url, '--timeout', '60', *words], cwd=self.root,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120,
                              env=dict(os.environ, XDG_STATE_HOME=str(self.root / 'state'), no_proxy='*'))
        self.assertEqual(done.returncode, status, done.stdout)
        self.assertIn(expected, done.stdout)
        self.assertNotIn('SECRET', done.stdout)
        return done.stdout

    def refuse(self, line, expected, status=1):
        before = self.connect.changes()
        output = self.do(line, status, expected)
        self.assertEqual(self.connect.changes(), before)
        return output

    def sink(self, state='STOPPED', **settings):
        return self.connect.add('a', SINK, state, topics='t', **settings)

    def write(self, content):
        (self.root / 'file').write_text(content if isinstance(content, str) else json.dumps(content))

    def test_states(self):
        connector = self.connect.add('a b;?', SINK, topics='t')
        for line, state in ('pause "a b;?"', 'PAUSED'), ('stop "a b;?"', 'STOPPED'), (UNDO, 'PAUSED'), ('resume "a b;?"', 'RUNNING'):
            self.do(line)
            self.assertEqual(connector.state, state)
        connector.state = 'STOPPED'
        self.refuse(UNDO, 'changed since')

    def test_safeguards(self):
        self.sink('RUNNING')
        self.refuse('stop a --dry-run', 'RUNNING -> STOPPED', 0)
        self.refuse('stop a --read-only', 'read-only')
        self.refuse('stop b', 'does not exist')
        self.url = self.url.replace('//', '//ann:SECRET@')
        self.do('stop a')
        self.assertIn(self.connect.url, next(self.root.glob('state/**/audit.jsonl')).read_text())
        self.refuse('restart a', 'connector resume')
        self.url = 'http://127.0.0.1:1'
        self.refuse(UNDO, 'another server')

    def test_failed_requests(self):
        self.sink(**SECRETS)
        self.connect.failures = [('PATCH', 409, 'stale configuration'), ('PATCH', 400, 'x' * 440 + ' SECRET2 SECRET5')]
        self.do('alter a x=1', 1, 'try again')
        self.do('alter a unlock.phrase=SECRET5', 1, 'HTTP 400')
        self.connect.failures = [('PATCH', 403, 'SECRET2 is not allowed')]
        self.do('alter a x=1', 1, 'HTTP 403')
        self.connect.html = 200
        self.refuse('resume a', 'HTML')

    @pytest.mark.slow
    def test_unknown_outcome(self):
        self.sink()
        self.connect.failures = [('GET /connectors/a$', 409, 'rebalance'), ('/status', 500, 'rebalance'), ('/pause', 500, 'Request timed out')]
        self.assertNotIn('change continue', self.do('pause a', 3, 'Unknown outcome'))
        self.assertEqual(len(self.connect.changes()), 1)

    def test_restart(self):
        connector = self.sink('RUNNING', **{'tasks.max': '2'})
        self.connect.fail('a', 0)
        self.connect.fail('a', 1)
        self.do('restart a 1', 0, '1 running and 1 failed')
        self.refuse('restart a 2', 'no task 2')
        self.do('restart a failed')
        self.assertEqual(connector.traces, [None, None])
        self.refuse('restart a failed', 'Nothing to do', 0)
        self.refuse(UNDO, 'cannot be undone')

    def sinks(self, names, **settings):
        return [self.connect.add(name, SINK, topics='t', **settings) for name in names.split()]

    @pytest.mark.slow
    def test_restart_all_failed(self):
        sinks = self.sinks('a b c')
        self.connect.fail('a')
        self.connect.fail('c')
        self.refuse('restart * failed --dry-run', 'Restart 2 failed connectors', 0)
        self.refuse('restart a x', 'no connector matches x')
        self.refuse('restart a b 0', 'only one connector')
        self.do('restart * failed', 0, 'Done')
        self.assertEqual([sink.traces for sink in sinks], [[None]] * 3)
        self.assertEqual([change[1].split('/')[2] for change in self.connect.changes()], ['a', 'c'])
        self.refuse('restart * failed', 'Nothing to do', 0)
        self.refuse(UNDO, 'cannot be undone')

    @pytest.mark.slow
    def test_a_refusal_does_not_stop_the_others(self):
        sinks = self.sinks('a b c d e f', **SECRETS)
        sinks[4].state = 'PAUSED'
        self.connect.failures = [('/%s/stop' % name, 403, 'SECRET2 denied for ' + name) for name in 'acdf']
        self.do('stop * a', 1, '2 changed, 4 left out')
        self.assertEqual([sink.name for sink in sinks if sink.state == 'STOPPED'], ['b', 'e'])
        left_out = json.loads(self.do('change describe last --format json'))['left_out']
        self.assertEqual([(one['name'], 'HTTP 403' in one['reason']) for one in left_out], [(name, True) for name in 'acdf'])
        self.do(UNDO)
        self.assertEqual([sink.state for sink in sinks], ['RUNNING'] * 4 + ['PAUSED', 'RUNNING'])

    @pytest.mark.slow
    def test_an_unknown_outcome_stops_the_others(self):
        sinks = self.sinks('a b c')
        self.connect.failures = [('/b/pause', 500, 'Request timed out')]
        self.do('pause a b c', 3, 'connector b (request 2 of 3)')
        self.assertEqual([sink.state for sink in sinks], ['PAUSED', 'RUNNING', 'RUNNING'])

    def test_a_name_is_not_a_pattern(self):
        sinks = self.sinks('a* ab')
        self.do('pause a*')
        self.assertEqual([sink.state for sink in sinks], ['PAUSED', 'RUNNING'])

    @pytest.mark.slow
    def test_one_of_several_fails_again(self):
        self.sink('RUNNING', **BROKEN)
        self.sinks('b')
        self.connect.fail('b')
        self.assertRegex(self.do('restart a b failed', 1, '1 changed'), 'a .*task 0 has failed: UnknownHostException')

    def test_missing_topics(self):
        console('topic create orders 1 1')
        self.sink()
        for change, warning in (('topics=t,ordres', 'Topic ordres does not exist. Did you mean orders?'),
                                ('topics topics.regex=ordres.*', 'matches topics.regex. Did you mean orders?')):
            self.refuse('alter a --dry-run ' + change, warning, 0)
        self.refuse('create b connector.class=%s topics=ordres --dry-run' % SINK, 'Did you mean orders?', 0)
        for change in 'topics=t,orders', 'topics topics.regex=ord.*', 'topics=${env:T}', 'topics=x consumer.override.bootstrap.servers=far:9092':
            self.assertNotRegex(self.do('alter a --dry-run ' + change), 'does not exist|No topic')

    @pytest.mark.slow
    def test_restart_on_a_dead_worker(self):
        self.sink('RUNNING').orphaned = True
        self.assertNotIn('Done', self.do('restart a', 0, 'does not confirm a restart'))

    def test_uninstalled_plugin(self):
        self.sink(**{'unlock.phrase': 'SECRET', 'transforms.removed.salt': 'SECRET2'})
        self.connect.failures = [('/status', 400, 'SECRET')]
        self.refuse('delete a', 'HTTP 400')
        self.refuse('delete a', '--confirm a')
        self.connect.failures = [('GET /connector-plugins', 404, 'Unknown plugin')] * 99
        self.do('delete a --confirm a')
        self.refuse(UNDO, 'has secrets')

    def test_secret_in_an_offset(self):
        self.source('a')
        self.connect.offsets['a'] = {'{"password": "SECRET"}': {'row': 1}}
        self.refuse('reset --all a', '--confirm a')
        self.do('reset --all a --confirm a')

    @pytest.mark.slow
    def test_restart_does_not_help(self):
        self.sink('RUNNING', **BROKEN)
        self.refuse('resume a', 'restart a failed')
        self.do('restart a', 1, 'task 0 has failed: UnknownHostException')

    def test_failure_after_a_healthy_status(self):
        connector = self.sink('RUNNING', **SECRETS)
        read = connector.status

        def read_then_fail(worker):
            status = read(worker)
            if self.connect.changes():
                self.connect.fail('a', trace='Denied SECRET2, SECRET3 and SECRET5')
            return status
        connector.status = read_then_fail
        self.do('alter a unlock.phrase=SECRET5', 1, 'task 0 has failed: Denied [hidden]')

    def test_create(self):
        self.write({'name': 'a', 'initial_state': 'STOPPED', 'config': {'connector.class': SINK, 'tasks.max': 2, 'file': None, **SECRETS}})
        self.do('create @file topics=t --format json')
        connector = self.connect.connectors['a']
        self.assertEqual(connector.state, 'STOPPED')
        self.assertEqual(connector.config, {'name': 'a', 'connector.class': SINK, 'tasks.max': '2', 'topics': 't', **SECRETS})
        self.refuse('create @file', 'already exists')
        connector.config['topics'] = 'u'
        self.refuse(UNDO, 'changed since')
        connector.config['topics'] = 't'
        self.refuse(UNDO, '--confirm a')
        self.do(UNDO + ' --confirm a')
        self.assertEqual(self.connect.connectors, {})

    @pytest.mark.slow
    def test_invalid_connectors(self):
        self.write('connector.class = %s\ntopics: t\nunlock.phrase=SECRET\n' % SINK)
        for name, status in ('a/b', 1), ('a%', 1), ('..', 1), ('{x}', 2), ('"a "', 2), ('password=SECRET', 2):
            self.refuse('create %s @file' % name, 'name', status)
        self.assertEqual(self.refuse('create a @file tasks.max=SECRET', 'Not a number').count('Invalid value'), 1)
        self.refuse('create a @file x=${file:/missing:k}', 'cannot validate')
        self.refuse('create a @file x=[hidden]', 'is masked')
        self.refuse('create a @file unlock.phrase=****', 'to a mask')
        self.refuse('create a @file unlock.phrase:SECRET==', 'expected KEY=VALUE', 2)
        self.refuse('create a topics=t', 'connector.class is not set')
        self.do('create a @file topic.creation.default.partitions=1', 1, 'the connector has failed: ConfigException')
        for content, error in ('{"a": SECRET}', 'file:1'), ({'topics': ['t']}, 'expected a string'):
            self.write(content)
            self.refuse('create b @file', error, 2)

    def test_edit_and_undo(self):
        connector = self.sink(x='1', y='1', **SECRETS)
        before = dict(connector.config)
        self.do('alter a x y=2 z=2 unlock.phrase=SECRET5 connection.password=[hidden] url=db://ann:[hidden]@host/a')
        self.assertEqual(self.connect.changes()[0][2], {'x': None, 'y': '2', 'z': '2', 'unlock.phrase': 'SECRET5'})
        connector.config['y'] = '3'
        self.do(UNDO, 1, '2 restored, 2 left out')
        self.assertEqual(connector.config, {**before, 'y': '3', 'unlock.phrase': 'SECRET5'})
        self.refuse('alter a url=db://ann:[hidden]@other/a', 'is masked')
        self.refuse('alter a unlock.phrase SECRET', 'no such setting')
        self.refuse('alter a name=b', 'renamed')

    def test_undeclared_secrets(self):
        connector = self.sink(x='old-value', **undeclared_secrets('SECRET'))
        before = dict(connector.config)
        self.write(json.loads(self.do('describe a --format json'))['config'])
        self.do('alter a @file x=new-value "header.a=Bearer SECRET-9"')
        self.do(UNDO, 1, '1 restored, 1 left out')
        self.assertEqual(connector.config, {**before, 'header.a': 'Bearer SECRET-9'})
        self.connect.failures = [('PATCH', 400, 'bad-value is invalid')]
        self.do('alter a x=bad-value', 1, 'bad-value is invalid')
        self.do('delete a --confirm a')
        self.refuse(UNDO, 'has secrets')
        audit = next(self.root.glob('state/**/audit.jsonl')).read_text()
        self.assertIn('header.a', audit)
        self.assertNotIn('-value', audit)

    def test_worker_without_patch(self):
        connector, route = self.sink(x='1', **SECRETS), self.connect.route
        self.connect.route = lambda request, *rest: (200, {'version': '3.7.1'}) if request == ['GET'] else route(request, *rest)
        self.write({'connector.class': SINK, 'topics': 'u', 'unlock.phrase': '[hidden]'})
        self.do('alter a @file')
        self.assertEqual(self.connect.changes(), [
            ('PUT', '/connectors/a/config', {'name': 'a', 'connector.class': SINK, 'topics': 'u', 'unlock.phrase': 'SECRET2'})])
        connector.config['unlock.phrase'] = '****'
        self.refuse('alter a x=2', 'to a mask')

    def test_delete(self):
        config = self.sink('PAUSED', **{'connection.password': '${env:PASSWORD}'}).config
        self.do('delete a')
        self.do(UNDO)
        self.assertEqual((self.connect.connectors['a'].config, self.connect.connectors['a'].state), (config, 'PAUSED'))
        self.sink(**SECRETS)
        self.connect.failures = [('GET /connector-plugins/shop.Sign', 500, 'busy')]
        self.do('delete a --confirm a')
        self.refuse(UNDO, 'has secrets')

    @pytest.mark.slow
    def test_sink_offsets(self):
        self.sink()
        self.connect.commit('a', 't', 0, 1)
        for line, offsets in ('reset a t-0=latest t-1=0', [3, 0]), (UNDO, [1]), ('reset --all a', []), (UNDO, [1]):
            self.do(line)
            self.assertEqual([entry['offset']['kafka_offset'] for entry in self.connect.read_offsets('a')], offsets)

    def test_invalid_offsets(self):
        connector = self.sink()
        for words, error in ('t-0=4', 'spans 0 to 3'), ('t-2=0', 'not exist'), ('u-0=0', 'not read'), ('t-0=x', 'expected'), ('t-0=1 t:0=2', 'once'):
            self.refuse('reset a ' + words, error)
        self.refuse('reset a t-0=none', 'Nothing to do', 0)
        self.connect.cluster_id = 'other'
        self.refuse('reset a t-0=4 --dry-run', 'not checked', 0)
        connector.state = 'PAUSED'
        self.refuse('reset --all a', 'Stop it first')

    def source(self, keys):
        connector = self.connect.add('a', SOURCE, topic='t', **{'partition.keys': keys})
        connector.state = 'STOPPED'
        connector.start()

    def test_source_offsets(self):
        self.source('p,a')  # The worker's order, which is not alphabetical.
        self.write({'offsets': [{'partition': {'a': 'a-0', 'p': 'p-0'}, 'offset': {'row': 4}}]})
        for line, row in ('''reset a '{"a":"a-0","p":"p-0"}={"row":3}' ''', 3), ('reset --all a', None), (UNDO, 3), ('reset a @file', 4):
            self.do(line)
            self.assertEqual(self.connect.task_offset('a'), row and {'row': row})
        self.connect.offsets['a'][self.connect.task_key('a')] = {'row': 5}
        self.refuse(UNDO, 'changed since')

    def test_unreachable_source_offset(self):
        self.source('table,database')
        self.refuse('reset --all a', 'cannot reach')

    def test_several_from_the_menu(self):
        sinks = self.sinks('a b c')
        self.connect.fail('b')
        self.connect.fail('c')
        terminal = Terminal('no_proxy=127.0.0.1 %s -b %s --connect-url %s' % (BARNABAS, broker.address, self.url))
        self.addCleanup(terminal.close)
        terminal.await_data()
        for keys, pattern in (([':connectors', 'Enter'], 'FAILED'), (['a', 'all failed', 'Enter'], 'y: apply'),
                              (['y'], 'Done: Restart 2 failed'), (['Enter', 'g', 'Space', 'Space', 'a', 'stop', 'Enter'], 'y: apply'),
                              (['y'], 'Done: Stop 2 connectors')):
            terminal.keys(*keys)
            terminal.expect(pattern)
        self.assertEqual(sorted(sink.state for sink in sinks), ['RUNNING', 'STOPPED', 'STOPPED'])

    def test_keys_and_prompt(self):
        connector = self.sink('PAUSED')
        terminal = Terminal('no_proxy=127.0.0.1 %s -b %s --connect-url %s' % (BARNABAS, broker.address, self.url))
        self.addCleanup(terminal.close)
        terminal.await_data()
        for keys, pattern in (([':connectors', 'Enter'], 'PAUSED'), (['a', 'stop', 'Enter'], 'y: apply'),
                              (['y'], 'Done: Stop'), (['Enter'], 'sink +STOPPED'),
                              (['Enter'], 'topics=t'), (['G', '='], ':connector alter a topics=t'),
                              (['2 connection.password=SECRET x=1'], r'password=\*+ x=1'), (['Enter'], 'y: apply'),
                              (['y'], 'Done: Alter'), (['Enter', ':', 'Up', 'zz'], '^:connectorszz')):
            terminal.keys(*keys)
            self.assertNotIn('SECRET', terminal.expect(pattern).string)
        self.assertEqual((connector.config['topics'], connector.config['connection.password']), ('t2', 'SECRET'))


def console(line, text=None):
    return subprocess.check_output([BARNABAS, '-b', broker.address, '--timeout', '60', *line.split()], input=text, text=True)
