"""Tests the schema commands and views.

For a real Karapace, run the class Karapace with --constant "REAL_URL='http://...'".
"""
import csv
import io
import json
import os
import pathlib
import random
import urllib.parse
import urllib.request

import pytest

from tests.console.mock_registry import APICURIO, KARAPACE, MockRegistry
from tests.console.records_fixture import RecordsTest
from tests.console.core.test_resource_use import Console
from tests.support.cluster import Cluster, read, wait_for
from tests.support.java import apicurio
from tests.support.variants import Variant

REAL_URL = None
CHECK_TIMES = False  # The limit on time needs an idle machine.
MONEY = 'syntax = "proto3";\nmessage Money {\n  int64 cents = 1;\n}\n'
PRICE = 'syntax = "proto3";\nimport "money.proto";\nmessage Price {\n  Money net = 1;\n}\n'


def record(**fields):
    return json.dumps({'type': 'record', 'name': 'Order', 'fields': [
        {'name': name, 'type': kind, 'default': 0 if kind == 'int' else ''} for name, kind in fields.items()]})


def setUpModule():
    os.environ['no_proxy'] = '*'
    RegistryTest.servers = Cluster(1).start()


class RegistryTest(RecordsTest):
    product = KARAPACE
    real_url = None

    def setUp(self):
        super().setUp()
        self.mock = MockRegistry(self.product)
        self.addCleanup(self.mock.close)
        self.url = self.real_url or REAL_URL or self.mock.url
        self.command += ['--schema-registry', self.url]
        self.topic += '.%s%d' % (self.product[0], os.getpid())
        self.subject = self.topic + '-value'
        self.call('PUT', '/config', compatibility='BACKWARD')

    def call(self, method, path, **body):
        request = urllib.request.Request(self.url + path, json.dumps(body).encode(), {'Content-Type': 'application/json'}, method=method)
        urllib.request.urlopen(request).close()

    def add(self, *schemas, subject=None, **more):
        for schema in schemas:
            self.call('POST', '/subjects/%s/versions' % urllib.parse.quote(subject or self.subject, safe=''), schema=schema, **more)

    def file(self, text, name='order.avsc'):
        pathlib.Path(self.home, name).write_text(text)
        return os.path.join(self.home, name)

    def schema(self, verb, *args, **options):
        return self.barnabas('schema', verb, self.subject, *args, **options) + self.stderr

    def rows(self, *args, **options):
        return json.loads(self.barnabas('schema', *args, '--format', 'json', **options))

    def level(self):
        row, = self.rows('list', self.topic)
        return row['compatibility'], row['compatibility_scope']


class Karapace(RegistryTest):
    def test_listings(self):
        self.add(record(a='int'), record(a='int', note='string'))
        self.add(record(), subject=self.topic + '-eu-value')
        self.add(record(), subject=self.topic + '-a/b ?%')
        self.command[2] = '127.0.0.1:1'  # No broker is needed.
        self.assertEqual([(row['subject'], row['version'], row['type'], row['compatibility']) for row in self.rows('list', self.topic)],
                         [(self.topic + '-a/b ?%', 1, 'AVRO', 'BACKWARD'), (self.subject, 2, 'AVRO', 'BACKWARD')])
        self.assertEqual(json.loads(self.schema('describe', '--text', '1')), json.loads(record(a='int')))
        self.assertRegex(self.schema('describe', '--diff'), r'(?s)from version 1 .*\n\+ +"name": "note"')
        self.assertRegex(self.schema('describe', '--diff', 'latest', '1'), r'\n- +"name": "note"')
        self.assertIn('no difference', self.schema('describe', '--diff', '2'))
        for args in ['list'], ['describe', self.subject], ['describe', '--text', self.subject], ['describe', '--diff', self.subject], ['check', self.subject, self.file(record())]:
            table = list(csv.DictReader(io.StringIO(self.barnabas('schema', *args, '--format', 'csv'))))
            self.assertTrue(table)
            self.assertEqual([list(row) for row in table], [list(row) for row in self.rows(*args)])
        self.assertIn('HTTP 404', self.schema('describe', '--text', '9', status=3))
        self.assertIn('absent', self.rows('describe', 'absent', status=3)[0]['incomplete'])
        self.schema('describe', '--text', '-1', status=2)

    def test_check(self):
        self.assertIn('does not exist yet', self.schema('check', self.file(record())))
        self.add(record(total='int'), record())
        changed = self.file(record(total='string'))
        self.assertIn('is compatible at level BACKWARD', self.schema('check', changed))
        self.call('PUT', '/config/' + self.subject, compatibility='BACKWARD_TRANSITIVE')
        self.assertRegex(str(self.rows('check', self.subject, changed, status=1)[0]['reasons']),
                         r"^\['(total|reader type[^']*)'\]$" if self.product == KARAPACE else r'^\[\]$')
        self.assertRegex(self.schema('check', self.file('"undefined"'), status=3), 'HTTP 422: .*request: /compatibility/')
        self.assertIn('order.avsc:2: not valid JSON', self.schema('check', self.file('{\n,'), status=2))
        self.assertIn('add avro, json or protobuf', self.schema('check', self.file('{}', 'a.json'), status=2))
        self.schema('check', self.file(record()), 'a=b', status=2)
        for kind, text, old in ('PROTOBUF', MONEY, 'int64'), ('JSON', '{"type":"object","properties":{"a":{"type":"number"}}}', 'number'):
            self.subject += kind
            self.add(text, schemaType=kind)
            self.assertIn('already version 1', self.schema('check', self.file(text, 'a'), kind.lower()))
            self.assertIn('NOT compatible', self.schema('check', self.file(text.replace(old, 'string'), 'a'), kind, status=1))

    def test_register(self):
        self.add(record())
        self.schema('create', self.file(record(total='int')), '--dry-run')
        self.assertEqual(len(self.rows('describe', self.subject)), 1)
        self.assertIn('the schema is version 2', self.schema('create', 'order.avsc'))
        self.assertIn('already version 2, the latest', self.schema('create', 'order.avsc'))
        self.assertIn('cannot be undone', self.barnabas('change', 'undo', 'last', status=1) + self.stderr)
        self.assertIn('would not make it the latest', self.schema('create', self.file(record()), status=1))
        self.assertRegex(self.schema('create', self.file(record(total='string')), status=1),
                         'reason:? +(total|reader type)' if self.product == KARAPACE else 'HTTP 409: Incompatible artifact: .*total')
        self.assertIn('NOT compatible', self.schema('create', 'order.avsc', '--dry-run', status=1))
        self.assertEqual([row['version'] for row in self.rows('describe', self.subject)], [2, 1])

    def test_avro_comments(self):
        """The file is sent as it is. Apicurio parses it with Java's Avro library, which accepts comments."""
        text = record(total='int').replace('{', '{\n// An order, in cents.\n', 1)
        self.assertIn(':2: not valid JSON', self.schema('create', self.file(text), 'json', status=2))
        self.assertIn(':4: not valid JSON', self.schema('create', self.file(text + '\n/*'), status=2))
        if self.product != KARAPACE:
            self.add(record())
            self.schema('check', self.file(text))
            self.assertIn('the schema is version 2', self.schema('create', 'order.avsc'))
            self.assertIn('// An order, in cents.', self.schema('describe', '--text'))

    def test_references(self):
        self.add(MONEY, MONEY + 'message Rate {}\n', subject=self.topic, schemaType='PROTOBUF')
        self.assertEqual(self.barnabas('schema', 'describe', '--text', self.topic, '1', '--format', 'raw'), self.rows('describe', '--text', self.topic, '1')[0]['schema'])
        reference = 'money.proto=%s:1' % self.topic
        self.assertIn('/versions/19', self.schema('create', self.file(PRICE, 'price.proto'), reference + '9', '--dry-run', status=1))
        self.schema('check', 'price.proto', reference[:-1] + '0', status=2)
        self.schema('create', self.file(PRICE + '// ' + self.topic, 'price.proto'), reference)
        self.assertEqual(self.rows('describe', self.subject)[0]['references'], [reference])
        self.assertEqual([row['referenced_by'] for row in self.rows('describe', self.topic)], [[], [self.subject + ':1']])
        self.assertIn('+ reference ' + reference, self.schema('describe', '--diff'))
        if self.product == APICURIO:  # It finds a schema by its text alone.
            self.assertIsNone(self.rows('check', self.subject, 'price.proto', reference[:-1] + '2')[0]['registered_version'])

    def test_levels(self):
        self.add(record())
        self.schema('alter', 'full', '--dry-run')
        self.assertEqual(self.level(), ('BACKWARD', 'global'))
        self.schema('alter', 'full')
        self.assertEqual(self.level(), ('FULL', 'subject'))
        self.barnabas('change', 'undo', 'last')
        self.assertEqual(self.level(), ('BACKWARD', 'global'))
        self.schema('alter', 'NONE', status=int(self.product == APICURIO))
        self.assertEqual(self.level(), ('BACKWARD', 'global') if self.product == APICURIO else ('NONE', 'subject'))
        if self.product == KARAPACE:
            self.call('PUT', '/config/' + self.subject, compatibility='FORWARD')
            self.assertIn('changed since', self.barnabas('change', 'undo', 'last', status=1))
        self.schema('alter', 'sideways', status=2)
        for subject in '', self.subject + '\r':
            self.barnabas('schema', 'alter', subject, 'NONE', status=2)

    def test_terminal(self):
        self.create()
        self.add(record(a='int'))
        with Console(self.servers.bootstrap, '--schema-registry', self.url, columns=120) as console:
            def see(keys, text):
                console.press(keys.encode())
                wait_for(text, lambda: os.write(console.fd, b'\x0c') and list(iter(console.read, b'')) and text.encode() in console.output)

            console.expect(b'overview')
            see('3', self.topic)
            see('/%s\raschemas\r' % self.topic, 'BACKWARD')
            see('\r', 'AVRO')
            os.write(console.fd, ('+%s %s\r' % (self.subject, self.file(record(a='int', note='string')))).encode())
            console.expect(b'compatible')
            wait_for('the new version', lambda: list(iter(console.read, b'')) is None or
                                     os.write(console.fd, b'y') and len(self.rows('describe', self.subject)) == 2)
            console.expect(b'Done')
            os.write(console.fd, b':')
            see('schema describe --text %s\r' % self.subject, '"note"')
            see('\r', 'from version 1')
            see(':write %s/diff.json\r' % self.home, 'exported')
            self.assertEqual(json.loads(read(self.home + '/diff.json')), self.rows('describe', '--diff', self.subject))
            see(':schema check %s %s\r' % (self.subject, self.file(record(a='string'))), 'NOT compatible')
            see(':schema check %s %s\r' % (self.subject, self.file(record(b='int'))), 'is compatible')
            self.assertEqual(console.quit(), 0)


class Apicurio(Karapace):
    product = APICURIO
    test_terminal = None


@pytest.mark.long
@pytest.mark.interop
class RealApicurio(Karapace):
    product = APICURIO

    @classmethod
    def setUpClass(cls):
        cls.real_url = cls.enterClassContext(apicurio())


class Limits(RegistryTest):
    def test_rules_are_shown(self):
        self.add(record(a='int'))
        self.add(record(a='int', b='int'), ruleSet={'domainRules': [{'name': 'hide', 'type': 'ENCRYPT', 'mode': 'WRITEREAD', 'tags': ['PII']}]})
        rule = 'hide (ENCRYPT on WRITEREAD, tag PII)'
        self.assertEqual([row['rules'] for row in self.rows('describe', self.subject)], [[rule], []])
        self.assertIn(rule, self.schema('describe'))
        self.assertIn('rule ' + rule, self.schema('describe', '--text'))
        self.assertIn('+ rule ' + rule, self.schema('describe', '--diff'))

    def test_errors(self):
        self.command[-1] = self.url.replace('//', '//alice:hunter2@')
        for fault, text in (((200, b'\n<html>'), 'HTTP 200 with HTML'), ((502, b'<html>'), 'HTTP 502 with HTML'), ((401, b''), 'basic.auth.user.info'),
                            ((404, 'No\x1b path'), 'No? path (Apicurio'), ((200, {}), "not a schema registry's"), ('disconnect', 'check schema.registry.url')):
            self.mock.faults[''] = fault
            self.assertIn(text, self.rows('list', status=3)[0]['incomplete'])
            self.assertNotIn('hunter2', self.stderr)
        self.mock.faults[''] = 'silent'
        self.assertIn('no response within 100 ms', self.schema('check', self.file(record()), '--timeout', '0.1', status=3))
        for password in 'hunter2', 'hunter2/x', 'hunter2,x,y':
            self.command[-1] = 'http://alice:%s@127.0.0.1:1' % password
            self.assertIn('the schema registry at http://127.0.0.1:1: ', self.schema('describe', status=3))
        del self.command[-2:]
        self.assertIn('--schema-registry', self.schema('describe', status=2))

    def test_a_temporary_failure_is_retried(self):
        self.add(record())
        self.mock.failures[:] = (503, b''), (429, b''), 'disconnect'
        self.assertEqual([row['subject'] for row in self.rows('list')], [self.subject])

    def test_only_a_refused_change_is_sent_again(self):
        self.mock.failing_methods = ['PUT']
        self.mock.failures[:] = [(503, b'')]
        self.assertRegex(self.schema('alter', 'FULL', status=3), '(?i)unknown')
        self.assertEqual(self.mock.levels, {})
        self.mock.failures[:] = [(429, b'')]
        self.schema('alter', 'FULL')
        self.assertEqual(self.mock.levels, {self.subject: 'FULL'})

    def test_a_token_stays_in_its_header(self):
        properties = pathlib.Path(self.home, 'client.properties')
        properties.touch(0o600)
        properties.write_text('bearer.auth.token=hunter2\\n')
        self.rows('list', '--command-config', str(properties))
        self.assertEqual(self.mock.headers.get_all('Authorization'), ['Bearer hunter2'])
        self.mock.requests.clear()
        properties.write_text('bearer.auth.token=hunter2\\r\\nX-Other: 1')
        self.rows('list', '--command-config', str(properties), status=3)
        self.assertRegex(self.stderr, 'bearer.auth.token: .* has a line end')
        self.assertEqual((self.mock.requests, 'hunter2' in self.stderr), ([], False))

    def test_a_url_cannot_swallow_the_path(self):
        self.mock.requests.clear()
        for suffix in '/#/', '/?x=1':
            self.command[-1] = self.url + suffix
            self.assertIn('no path can follow', self.rows('list', status=3)[0]['incomplete'])
        self.assertEqual(self.mock.requests, [])

    def test_more_subjects_than_apicurio_lists_by_default(self):
        self.create()
        self.mock.subjects = {self.subject: [], **{'other-%d' % number: [] for number in range(999)}}
        self.add(record())
        self.mock.max_subjects, self.mock.has_paging = 1000, True
        self.assertEqual(len(self.rows('list', self.topic)), 1)
        self.mock.subjects['last'] = []
        self.assertEqual(len(self.rows('list', self.topic)), 1)
        self.mock.has_paging = False
        self.rows('list', self.topic, status=3)
        self.assertIn('raise ccompat.max-subjects', self.stderr)

    def test_a_check_looks_for_references_in_the_subjects_context(self):
        self.add(MONEY, subject=':.shop:money', schemaType='PROTOBUF')
        price = pathlib.Path(self.home, 'price.proto')
        price.write_text(PRICE)
        self.subject = ':.shop:price'
        self.schema('check', str(price), 'money.proto=money:1')
        self.assertIn('GET /subjects/%3A.shop%3Amoney/versions/1', self.mock.requests)

    def test_a_comma_in_a_password_does_not_split_the_url(self):
        self.command[-1] = self.url.replace('http://', 'https://alice:hunter2,x@')
        self.rows('list', '--timeout', '0.3', status=3)
        self.assertEqual([request for request in self.mock.requests if request.startswith('GET')], [])
        self.command[-1] = self.command[-1].replace('https', 'http')
        self.assertNotIn('hunter2', self.schema('alter', 'FULL'))
        journal = ''.join(path.read_text() for path in pathlib.Path(self.home).rglob('*.jsonl'))
        self.assertEqual((self.url in journal, 'hunter2' in journal), (True, False))

    def test_a_copied_command_has_no_password(self):
        self.create()
        with Console(self.servers.bootstrap, '--schema-registry', self.url.replace('//', '//alice:hunter2@'), columns=250) as console:
            console.expect(b'overview')
            console.press(b'3')
            console.expect(self.topic.encode())
            console.press(b'/%s\rtacopy\rother\r' % self.topic.encode())
            console.expect(b'alice:[hidden]@')
            self.assertEqual(console.quit(), 0)

    def test_an_error_stays_in_its_view(self):
        self.add(record())
        self.mock.faults['GET .*/versions$'] = 500, b''
        self.assertEqual(['HTTP 500' in screen for screen in self.screens(':schemas', 'Enter', 'Esc')], [False, True, False])

    def test_a_new_subject_appears(self):
        self.add(record())
        with Console(self.servers.bootstrap, '--schema-registry', self.url) as console:
            console.expect(b'overview')
            console.press(b':schemas\r')
            console.expect(b'AVRO')
            self.add(record(), subject='zebra')
            console.expect(b'zebra')

    def test_a_diff_of_a_large_schema_is_minimal(self):
        self.add(*(record(**{'f%d' % i: 'int' for i in range(3000) if i != absent}) for absent in (5, 2900)))
        self.assertEqual(sum(None in row.values() for row in self.rows('describe', '--diff', self.subject)), 10)

    def test_control_characters_are_escaped(self):
        self.mock.add(self.subject, {'schema': '// \x1b[2J\n' + MONEY, 'schemaType': 'PROTOBUF'})
        self.assertEqual(self.schema('describe', '--text'), '// \\x1b[2J\n' + MONEY)

    @pytest.mark.slow
    def test_a_change_is_sent_once(self):
        self.command[-1] = 'http://127.0.0.1:1,%s,%s/' % (self.url, self.url)
        self.mock.faults['PUT'] = 'disconnect'
        self.assertRegex(self.schema('alter', 'FULL', status=3), '(?i)unknown')
        self.assertEqual(self.mock.requests.count('PUT /config/' + self.subject), 1)

    @pytest.mark.slow
    def test_a_change_is_read_back(self):
        self.mock.faults['POST /subjects/.*/versions'] = 200, {'id': 1}
        self.assertIn("not among the subject's versions", self.schema('create', self.file(record()), status=1))

    def test_a_diff_leads_to_the_new_version(self):
        rng = random.Random(1)
        texts = [[rng.choice('abcd') for _ in range(size)] for size in (1, 9, 30, 30, 2, 2500, 2600, 300, 280, 1)]
        for lines in texts:
            self.mock.add(self.subject, {'schema': '\n'.join(lines), 'schemaType': 'PROTOBUF'})
        for version in range(1, len(texts)):
            rows = self.rows('describe', '--diff', self.subject, str(version), str(version + 1))
            removed = {row['old_line'] for row in rows if row['new_line'] is None}
            lines = [line for number, line in enumerate(texts[version - 1], 1) if number not in removed]
            for row in rows:
                if row['old_line'] is None:
                    lines.insert(row['new_line'] - 1, row['text'])
            self.assertEqual(lines, texts[version])

    @pytest.mark.slow
    def test_ten_thousand_subjects(self):
        for i in range(10000):
            self.mock.add('s%04d-value' % i, {'schema': '"int"'})
        first, last, text = self.screens(':schemas', 'G', 'Enter')
        self.assertRegex(first, 's0000-value +AVRO')
        self.assertRegex(last, 's9999-value +AVRO')
        self.assertIn('versions of s9999-value', text)
        self.assertLess(len(set(self.mock.requests)), 200)
        self.assertRegex(self.screens(':schemas', '/S777')[-1], r'\b10 of')
        self.mock.faults['GET /subjects/s9'] = 'silent'
        with Console(self.servers.bootstrap, '--schema-registry', self.url, '--timeout', '600') as console:
            console.expect(b'overview')
            console.press(b':schemas\r')
            console.expect(b's0001')
            times = []
            search = (b'/', b'/'), (b'S', b'S'), (b'7', b'7'), (b'7', b'7'), (b'7', b'7')
            for key, shown in ((b'G', b's9999'), (b'g', b's0001')) * 7 + search + ((b'x', b'matches'), (b'\x7f', b's7779')) * 8:
                while console.read(0.01):
                    pass
                console.press(key)
                times.append(console.expect(shown))
            console.press(b'\r')
            self.assertEqual(console.quit(), 0)
        times.sort()
        print('10,000 subjects, from key press to repaint: median %.1f ms, slowest %.1f ms' % (times[len(times) // 2] * 1e3, times[-1] * 1e3))
        if CHECK_TIMES:
            self.assertLess(times[-1], 0.05)


timed = Variant('long', 'maintenance', only=['Limits'], CHECK_TIMES=True)
