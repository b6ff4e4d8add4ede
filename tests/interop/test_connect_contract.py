"""Runs the same checks against tests/support/mock_connect.py (class Mock) and a Kafka Connect worker on barnabasd (class Real)."""
import unittest
import urllib.parse

import pytest

from tests.interop.connect_fixture import Api, Worker, await_value, start_broker
from tests.support.mock_connect import BROKEN, INSERT_FIELD, ROOT_CAUSE, SINK, SOURCE, VERSION, MockConnect

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]

PARTITION = {'database': 'database-0', 'table': 'table-0'}
SINK_CONFIG = {'connector.class': SINK, 'topics': 'input'}


class Contract:
    def setUp(self):
        self.name = self._testMethodName
        self.path = '/connectors/' + self.name
        self.addCleanup(self.api.send, 'DELETE', self.path)

    def same(self, found, expected):
        self.assertEqual(found, expected)

    def expect(self, status, method, path, body=None):
        found, reply = self.api.send(method, path, body)
        self.assertEqual(found, status, (method, path, body, str(reply)[:500]))
        return reply

    def await_states(self, *states):
        self.api.await_states(self.name, *states)

    def alter_offset(self, status, partition, offset):
        return self.expect(status, 'PATCH', self.path + '/offsets', {'offsets': [{'partition': partition, 'offset': offset}]})

    def test_worker(self):
        self.same(self.api.get('/')['version'], VERSION)
        self.same(self.api.get('/connector-plugins'), [{'class': SINK, 'type': 'sink', 'version': '1.0.0'},
                                                       {'class': SOURCE, 'type': 'source', 'version': '1.0.0'}])
        for plugin, secrets in (SINK, {'connection.password', 'unlock.phrase'}), ('Sign', {'salt'}), ('StringConverter', set()):
            self.same({key['name'] for key in self.api.get('/connector-plugins/%s/config' % plugin) if key['type'] == 'PASSWORD'}, secrets)
        self.expect(404, 'GET', '/connector-plugins/Missing/config')

    def test_missing_connector(self):
        for method, path in ('GET', ''), ('GET', '/status'), ('GET', '/offsets'), ('PUT', '/pause'), ('POST', '/restart'), ('DELETE', ''):
            self.same(set(self.expect(404, method, self.path + path)), {'error_code', 'message'})
        self.same(self.api.get(self.path + '/topics'), {self.name: {'topics': []}})

    def test_failed_task(self):
        self.api.create(self.name, SINK, topics='input', **BROKEN)
        self.await_states('RUNNING', 'FAILED')
        self.same(self.api.get('/connectors?expand=status,info')[self.name], {})
        listed = self.api.get('/connectors?expand=status&expand=info')[self.name]
        self.same(listed['info'], {'name': self.name, 'type': 'sink', 'config': dict(SINK_CONFIG, name=self.name, **BROKEN),
                                   'tasks': [{'connector': self.name, 'task': 0}]})
        self.same(set(listed['status']['connector']), {'state', 'worker_id', 'version'})
        self.same(set(listed['status']['tasks'][0]), {'id', 'state', 'worker_id', 'version', 'trace'})
        self.same(listed['status']['tasks'][0]['trace'].split('Caused by: ')[2].splitlines()[0], ROOT_CAUSE)
        self.same(self.api.get(self.path + '/topics')[self.name]['topics'], [])
        self.expect(404, 'GET', self.path + '/tasks-config')
        self.expect(204, 'POST', self.path + '/restart')
        self.expect(204, 'POST', self.path + '/tasks/0/restart')
        self.expect(404, 'POST', self.path + '/tasks/1/restart')
        self.await_states('RUNNING', 'FAILED')
        for action, state in ('pause', 'PAUSED'), ('resume', 'RUNNING'):
            self.expect(202, 'PUT', self.path + '/' + action)
            self.await_states(state, 'FAILED')
        self.same(self.expect(202, 'POST', self.path + '/restart?includeTasks=true')['tasks'][0]['state'], 'RESTARTING')
        self.expect(200, 'PATCH', self.path + '/config', {'connection.host': None})
        self.await_states('RUNNING', 'RUNNING')

    def test_states(self):
        self.api.create(self.name, SINK, 'STOPPED', topics='input')
        self.expect(409, 'POST', '/connectors', {'name': ' %s ' % self.name, 'config': SINK_CONFIG})
        self.await_states('STOPPED')
        self.expect(204, 'POST', self.path + '/restart')
        self.expect(200, 'PATCH', self.path + '/config', {'tasks.max': 2})
        self.await_states('STOPPED')
        for action, status, states in (('pause', 202, ['PAUSED']), ('resume', 202, ['RUNNING'] * 3), ('pause', 202, ['PAUSED'] * 3),
                                       ('stop', 204, ['STOPPED'])):
            self.expect(status, 'PUT', self.path + '/' + action)
            self.await_states(*states)

    def test_names(self):
        for name, created, read in ('a/b', 201, 400), ('a%b', 201, 400), ('a\\b', 201, 400), ('a{x}', 500, 200), ('a; é?', 201, 200):
            path = '/connectors/' + urllib.parse.quote(name, safe='')
            self.expect(created, 'POST', '/connectors', {'name': name, 'config': SINK_CONFIG, 'initial_state': 'STOPPED'})
            await_value(lambda: name in self.api.get('/connectors?expand=status'), True)
            self.same('<html>' in self.expect(read, 'GET', path), read == 400)
            self.same(self.expect(400 if read == 400 else 204, 'DELETE', path), '')

    def test_settings(self):
        self.api.create(self.name, SINK, 'STOPPED', topics='input', number=1, flag=True, **{'connection.password': 'secret'})
        config = self.api.get(self.path + '/config')
        self.same([config[key] for key in ('number', 'flag', 'connection.password')], ['1', 'true', 'secret'])
        for status, change in ((500, {'topics': ['a']}), (400, {'unknown': None}), (400, {'tasks.max': 'x'}), (400, {'name': 'other'}),
                               (400, {'connector.class': 'Missing'})):
            self.expect(status, 'PUT', self.path + '/config', config | change)

    def test_validation(self):
        path, config = '/connector-plugins/%s/config/validate' % SINK, dict(SINK_CONFIG, name='x')
        reply = self.api.call('PUT', path, config | {'unlock.phrase': 'a', 'transforms': 's', 'transforms.s.type': 'shop.Sign', 'transforms.s.salt': 'b'})
        self.same({key['value']['name'] for key in reply['configs'] if key['value'] and key['value']['value'] == '[hidden]'},
                  {'unlock.phrase', 'transforms.s.salt'})
        for errors, body in (0, config), (1, SINK_CONFIG), (2, config | {'tasks.max': 'x'}), (2, config | {'topics': ''}):
            self.same(self.api.call('PUT', path, body)['error_count'], errors)
        self.expect(500, 'PUT', path, {'name': 'x'})
        self.expect(500, 'PUT', path, config | {'unlock.phrase': '${file:/missing:key}'})
        self.expect(400, 'PUT', path, config | {'connector.class': SOURCE})

    def test_valid_settings_that_fail(self):
        for settings, states in (({'transforms': 'i', 'transforms.i.type': INSERT_FIELD}, ['RUNNING', 'FAILED']),
                                 ({'topic.creation.default.partitions': '1'}, ['FAILED']), ({'connection.password': None}, ['FAILED'])):
            self.api.create(self.name, SOURCE, topic='output', **settings)
            self.await_states(*states)
            self.expect(204, 'DELETE', self.path)
            self.await_states()

    def test_source_offsets(self):
        self.api.create(self.name, SOURCE, topic='output')
        await_value(lambda: self.api.get(self.path + '/offsets'), {'offsets': [{'partition': PARTITION, 'offset': {'row': 10}}]})
        self.alter_offset(400, PARTITION, {'row': 3})
        self.api.stop(self.name)
        self.expect(400, 'PATCH', self.path + '/offsets', {'offsets': []})
        self.alter_offset(200, dict(reversed(PARTITION.items())), {'row': 3})
        self.same(self.api.offsets(self.name), [{'row': 3}])
        self.alter_offset(500, PARTITION, {'row': 2**63})
        self.alter_offset(500, PARTITION, {'row': {'nested': 1}})
        self.alter_offset(200, PARTITION, {'row': 2**63 - 1})
        self.same(self.api.get(self.path + '/topics')[self.name]['topics'], ['output'])
        self.expect(204, 'DELETE', self.path)
        self.api.create(self.name, SOURCE, 'STOPPED', topic='output')
        self.same(self.api.offsets(self.name), [{'row': 2**63 - 1}])
        self.expect(200, 'DELETE', self.path + '/offsets')
        self.same(self.api.offsets(self.name), [])

    def test_colliding_keys_keep_their_order(self):
        self.api.create(self.name, SOURCE, 'STOPPED', topic='output')
        self.alter_offset(200, {'a': 1, 'q': 2}, {'row': 1})
        self.alter_offset(200, {'q': 2, 'a': 1}, {'row': 2})
        self.same(self.api.offsets(self.name), [{'row': 1}])

    def test_null_partition_is_not_listed(self):
        self.api.create(self.name, SOURCE, 'STOPPED', topic='output')
        self.alter_offset(200, None, {'row': 1})
        self.same(self.api.offsets(self.name), [])

    def test_unreachable_source_offset(self):
        self.api.create(self.name, SOURCE, topic='output', **{'partition.keys': 'table,database'})
        await_value(lambda: self.api.offsets(self.name), [None])
        self.api.stop(self.name)
        self.alter_offset(200, PARTITION, {'row': 3})
        self.same(self.api.offsets(self.name), [{'row': 3}])

    def test_sink_offsets(self):
        self.api.create(self.name, SINK, 'STOPPED', topics='other')
        partition = {'kafka_topic': 'input', 'kafka_partition': 0}
        self.alter_offset(200, partition, {'kafka_offset': '1000'})
        self.same(self.api.get(self.path + '/offsets')['offsets'], [{'partition': partition, 'offset': {'kafka_offset': 1000}}])
        self.alter_offset(400, partition, {'row': 1})
        self.expect(200, 'DELETE', self.path + '/offsets')
        self.same(self.api.offsets(self.name), [])
        self.alter_offset(500, partition, None)


class Mock(Contract, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        mock = MockConnect()
        cls.addClassCleanup(mock.close)
        cls.api = Api(mock.url)


class Real(Contract, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        broker = start_broker()
        broker.kcat('-P', '-t', 'input', data=b'record\n')
        cls.api = Worker(broker.address).start().api
