"""Tests fields and headers as the columns of records, and how a record is laid out and coloured."""
import json
import pathlib
import re
import shlex

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support.cluster import Cluster
from tests.support.tmux_driver import Terminal

pytestmark = pytest.mark.slow
VALUES = ['{"id": 18446744073709551615, "total": 19.90, "to": {"first name": "Zo\\u00eb"}, "a.b": "=1", "lines": [{"sku": "x,\\"]"}]}',
          '{\n  "lines": [],\n  "total": -2e1,\n  "note": "\\u001b[2J"\n}', '{"total": 100}', '{"total": 1', 'plain', None]


class RecordColumns(RecordsTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(1).start()
        cls.addClassCleanup(cls.servers.close)

    def fill(self, values):
        self.create()
        records = [{'key': '{"n": %d}' % i, 'value': value, 'headers': [{'key': 'h', 'value': 'v%d' % k} for k in range(i % 3)]}
                   for i, value in enumerate(values)]
        self.produce('--input-format', 'json', data='\n'.join(map(json.dumps, records)).encode())

    def print(self, columns, *options, **more):
        return self.barnabas('topic', 'consume', self.topic, '--columns', columns, *options, **more)

    def open(self, columns, rows, *environment):
        terminal = Terminal(shlex.join([*environment, *self.command]), columns=columns, rows=rows)
        self.addCleanup(terminal.close)
        terminal.keys('3')
        terminal.select(self.topic)
        terminal.keys(':topic tail ' + self.topic, 'Enter')
        return terminal

    def test_shell(self):
        self.fill(VALUES)
        self.assertEqual(self.print('offset,value.total,headers.h,key.n').splitlines(), [
            'offset  value.total  headers.h  key.n', '0       19.90                   0', '1       -2e1         v0         1',
            '2       100          v0, v1     2', '3                               3', '4                    v0         4',
            '5                    v0, v1     5'])
        self.assertEqual(self.print('value.id,value.to.first_name,value.a.b,value.lines[0].sku,value.lines.1', '--to', '0', '--format', 'csv').splitlines()[1:],
                         ['18446744073709551615,Zoë,\'=1,"x,""]",'])
        self.assertIn('no record has value.lines.1', self.stderr)
        self.assertEqual(self.consume('--columns', 'topic,value.id,value.lines,value.note', '--to', '1'), [
            {'topic': self.topic, 'value.id': 2 ** 64 - 1, 'value.lines': [{'sku': 'x,"]'}], 'value.note': None},
            {'topic': self.topic, 'value.id': None, 'value.lines': [], 'value.note': '0x1b5b324a'}])
        self.assertNotIn('\x1b', self.print('value.note,value'))
        self.assertEqual(self.print('value.twice', '--from', '2', '--to', '2', '--jq', '{twice: (.value.total * 2)}').split(), ['value.twice', '200'])
        self.assertEqual(self.barnabas('topic', 'tail', self.topic, '-1', '--columns', 'offset,size', '--format', 'csv').split(), ['offset,size', '5,'])
        self.assertEqual(self.print('offset', '--value', 'absent', '--format', 'csv').split(), ['offset'])

    def test_invalid_lists(self):
        for arguments, reason in ((['total'], 'use value.FIELD'), (['value.'], 'no column'), ([','], 'expected a list'), (['key,key'], 'given twice'),
                                  (['key', '--key-separator', ':'], 'requires --format raw'), (['value.' + 'x' * 200], 'at most 127 bytes'),
                                  ([','.join('value.%d' % i for i in range(25))], '24 columns')):
            self.print(*arguments, status=2)
            self.assertIn(reason, self.stderr)

    def test_screen(self):
        self.fill(VALUES)
        _, chosen, ordered, _, found, usual = self.screens(':messages %s-0 0' % self.topic, ':columns offset, value.total headers.h', ':sort total',
                                                           ':write rows.csv', '/100', ':columns')
        self.assertRegex(chosen, r'offset +total +headers.h\n +0 +19.90 *\n +1 +-2e1 +v0')
        self.assertRegex(ordered, r'(?s)100 .*19.90 *\n.*-2e1|-2e1 .*19.90 *\n.*100')
        self.assertEqual(pathlib.Path(self.home, 'rows.csv').read_text().splitlines()[0], 'offset,value.total,headers.h')
        self.assertRegex(found, r'offset +total +headers.h\n +2 +100 +v0, v1')
        self.assertRegex(usual, 'key +value')

    def test_odd_record_stays_marked(self):
        self.fill(['{"total": 1}'] * 5 + ['plain'])
        self.assertRegex(self.screens(':messages %s-0 0' % self.topic, ':columns offset,value.total')[1], r'5 +\[not JSON\]')

    def test_pane_and_proposed_columns(self):
        self.fill([json.dumps({'order': 'o-%d' % i, 'customer': 'c', 'status': 'paid', 'total': i, 'last': True}) for i in range(59)])
        terminal = self.open(160, 45)
        terminal.expect(r'(?s)key, \d+ bytes +value, \d+ bytes.*"order": "o-58",.*"last": true *\S?\n[^\n]*}')
        terminal.keys('C-w')
        terminal.expect(':columns part,offset,time,key,value.order,value.customer,value.status,value.total,value.last,headers.h')
        terminal.keys('Enter')
        terminal.expect(r'o-58 +c +paid +58 +true +v0')

    def test_hint_and_proposal_on_a_tombstone(self):
        self.fill(['{"total": 1}', None])
        terminal = self.open(80, 24)
        terminal.expect(r'(?s)Ctrl\+W: fields as columns.*Following: 2 records')
        terminal.keys('C-w')
        terminal.expect(':columns part,offset,time,key,value.total')
        terminal.keys('Enter')
        terminal.expect_gone(r'Ctrl\+W')

    def test_colours(self):
        """The second line of the wrapped string looks like JSON, but is still a part of the string."""
        self.fill([json.dumps({'name': 'text', 'long': 'x' * 60 + ' inner: 42, ' * 3})] * 2)
        terminal = self.open(160, 45, 'NO_COLOR=', 'TERM=tmux-256color')

        def colours(word):
            return re.findall(r'\x1b\[38;5;(\d+)m[^\x1b]*' + word, terminal.styled_screen())

        terminal.expect('(?s)Following: 2 records.*"name": "text",\\s*\\S?$')
        names, texts = colours('"name"'), colours('"text"')
        self.assertEqual((len(names), len(set(names)), len(texts), len(set(texts + names))), (2, 1, 2, 2))
        terminal.keys('Enter')
        terminal.expect('message of')
        self.assertEqual(colours('"name"'), names[:1])
        rest = terminal.expect(r'^([a-z0-9:, ]*42, ")$')[1]
        self.assertIn(rest, terminal.styled_screen())  # No escape sequence divides it.
