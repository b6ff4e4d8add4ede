"""Tests request_fields.py on a small schema: python3 -m tests.lint.request_fields_self_test"""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from tests.lint import request_fields
from tests.support.programs import ROOT

SCHEMA = '''request a_request versions 0-2 key 1
  id int32 0-
  name string 0-
  topics []topic 0-
    id int32 0-
    count int32 0-
  retired int32 0
  future int32 2-
response a_response versions 0-2 key 1
  id int32 0-
metadata a_record versions 0 key 1
'''
SOURCE = '''#include "common/base/prelude.h"
#include "messages/a.h"
struct other_request { int id; };
void use(int), look(const void *), fill(void *);
void f(struct a_request *r, const struct a_request *c, struct a_response *response, struct other_request *other) { %s; }
'''
# A statement, and the fields that it reads without the prefix "a_request".
CASES = [
    ('use(r->id)', '.id'),
    ('use(r->name.size)', '.name'),
    ('look(&r->name)', '.name'),
    ('use(c->topics.count)', '.topics'),
    ('use(r->topics.items[0].count)', '.topics _topic.count'),
    ('FOR_EACH_ITEM(topic, r->topics) { use(topic->id); }', '.topics _topic.id'),
    ('r->topics.items[0].id = c->id', '.id'),
    ('use(response->id + other->id)', ''),
    ('r->id = 1; r->id++; r->id |= 2; r->name.size = 0; fill(&r->name)', ''),
    ('*r = (struct a_request){.id = 1}', ''),
    ('ITEMS_RESERVE(NULL, r->topics, 1); r->topics.items[r->topics.count++].id = 1', ''),
    ('fill(&r->topics.items[r->topics.count - 1])', ''),
    ('c->topics.items[0].id = 1', ''),
    ('use(sizeof c->id); __typeof__(c->name) copy', ''),
]


class RequestFieldsTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        self.wire = self.root / 'common/wire'
        (self.wire / 'schema').mkdir(parents=True)
        (self.wire / 'schema/a.msg').write_text(SCHEMA)
        (self.wire / 'api_versions.txt').write_text('a 1\n')

    def read_by(self, statement):
        (self.wire / 'a.c').write_text(SOURCE % statement)
        return request_fields.fields_read([self.wire / 'a.c'], ['-D_GNU_SOURCE', f'-I{ROOT}', f'-I{self.root}'])

    def test_reads(self):
        subprocess.run([sys.executable, ROOT / 'common/wire/generate.py', '.', 'api_versions.txt', 'schema/a.msg'], cwd=self.wire, check=True)
        for statement, expected in CASES:
            with self.subTest(statement):
                self.assertEqual(self.read_by(statement), {'a_request' + name for name in expected.split()})
        with self.assertRaisesRegex(RuntimeError, 'no member named'):
            self.read_by('use(r->misspelt)')

    def test_only_implemented_versions_count(self):
        self.assertEqual(request_fields.request_fields(self.root),
                         {'a_request.id', 'a_request.name', 'a_request.topics', 'a_request_topic.id', 'a_request_topic.count'})

    def test_listing(self):
        for listing, expected in (('A reason.\n  a unread', '^$'), ('', 'no broker code reads a.unread'),
                                  ('A reason.\n\n  a unread', 'has no reason'), ('A reason.\n  a unread read', 'a.read is read'),
                                  ('A reason.\n  a unread gone', 'a.gone is not'), ('A reason.\n  a unread unread', 'listed twice')):
            with self.subTest(listing):
                self.assertRegex('\n'.join(request_fields.findings({'a.read', 'a.unread'}, {'a.read'}, listing)), expected)


if __name__ == '__main__':
    request_fields.skip_without_clang()
    unittest.main()
