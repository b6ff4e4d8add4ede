"""Tests searching, following and producing records on three nodes."""
import base64
import http.server
import json
import os
import pty
import socket
import ssl
import struct
import subprocess
import threading

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support import kafka_client, tmux_driver
from tests.support.cluster import Cluster, read, wait_for
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of, crc32c
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat', 'tmux', 'openssl')]
SOFTWARE = THIS_BUILD
# ORDER_BYTES is ORDER as written by the DatumWriter of Apache Avro for Python 1.11.1.
SCHEMA = {'type': 'record', 'name': 'Order', 'namespace': 'shop', 'fields': [
    {'name': 'id', 'type': 'long'}, {'name': 'by', 'type': 'string'}, {'name': 'price', 'type': 'double'},
    {'name': 'weight', 'type': 'float'}, {'name': 'paid', 'type': 'boolean'},
    {'name': 'state', 'type': {'type': 'enum', 'name': 'State', 'symbols': ['NEW', 'SHIPPED']}},
    {'name': 'tags', 'type': {'type': 'map', 'values': {'type': 'array', 'items': 'int'}}},
    {'name': 'blob', 'type': 'bytes', 'default': '\0'}, {'name': 'code', 'type': {'type': 'fixed', 'name': 'Code', 'size': 2}},
    {'name': 'parent', 'type': ['null', 'Order']}]}
ORDER = dict(id=-9007199254740993, by='Zo\u00eb "Z"\0', price=19.99, weight=0.1, paid=True, state='SHIPPED',
             tags={'a': [1, -2], 'b': []}, blob='0x00ff', code='0x6162',
             parent=dict(id=1, by='', price=0, weight=0, paid=False, state='NEW', tags={}, blob='0x', code='0x6162', parent=None))
ORDER_BYTES = bytes.fromhex('8180808080808020125a6fc3ab20225a22003d0ad7a370fd3340cdcccc3d010204026104020300026200000400ff6162'
                            '02020000000000000000000000000000000000616200')


def framed(schema_id, data):
    return struct.pack('>bi', 0, schema_id) + data


class Registry(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.paths.append(self.path)
        schema = {'/schemas/ids/1': SCHEMA, '/schemas/ids/2': 'string'}.get(self.path.split('?')[0])
        allowed = self.headers['Authorization'] in ('Basic ' + base64.b64encode(b'alice:secret').decode(), 'Bearer token')
        status, body = (401, {}) if not allowed else (200, {'schema': json.dumps(schema)}) if schema else (404, {'error_code': 40403})
        self.send_response(status)
        self.send_header('Content-Length', len(json.dumps(body)))
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *unused):
        pass


class Records(RecordsTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(3, 'offsets.topic.num.partitions=1', 'log.cleaner.backoff.ms=100', software=SOFTWARE).start()
        cls.addClassCleanup(cls.servers.close)

    def append(self, batch):
        with kafka_client.Conn(self.leader().address) as conn:
            wait_for('the append', lambda: conn.produce(self.topic, {0: batch})[0][0] == 0)

    def test_whole_log_is_searched(self):
        self.create(3)
        self.produce('-p', '0', '--key-separator', ':', data=b''.join(b'k%d:v%d\n' % (i, i) for i in range(11000)))
        self.produce('-p', '2', '-k', 'k7468', '-H', 'trace=9', 'elsewhere')
        self.assertCountEqual(self.values('--from', 'earliest', '--to', 'latest', '--key', 'k7468'), ['v7468', 'elsewhere'])
        self.assertRegex(self.stderr, 'complete: 2 matches in 11,001 records .*, all 3 partitions')
        for args, expected in (('-k k746', ['v746']), ('-k 0x6b37', ['v7']), ('--value sewh', ['elsewhere']), ('-H trace', ['elsewhere']),
                               ('-H trace=9 -k k7468', ['elsewhere']), ('-H trace=8', []), ('--from 5 --to 6', ['v5', 'v6']),
                               ('-p 0 --from -1', ['v10999']), ('-p 0 --limit 2', ['v0', 'v1'])):
            self.assertEqual(self.values(*args.split()), expected, args)
        self.assertRegex(self.stderr, 'stopped at --limit.*offsets 0 to 1; partition 0 only')
        self.assertEqual(self.consume('-p', '0', '--value', '0', '--jq', '.offset', '--limit', '400'), [i for i in range(11000) if '0' in str(i)][:400])
        self.assertRegex(self.stderr, '400 matches in 1,705 records.*offsets 0 to 1704;')
        self.assertEqual(self.barnabas('topic', 'tail', self.topic + ':0', 'earliest', '--format', 'csv').count('\n'), 11001)
        first, second, cancelled, found = self.screens(':messages %s-0 earliest' % self.topic, 'n', 'x', '/k7468')
        self.assertRegex(first, r'Paused: .*offsets 0 to 1999\n.* 18%.*n: next page')
        self.assertRegex(second, r'2000 .* k2000 +v2000')
        self.assertRegex(cancelled, 'Cancelled: .*offsets 0 to 3999')
        self.assertRegex(found, '(?s)Complete: 2 matches in 11,001 records.*v7468.*elsewhere')

    def test_time_range_with_unordered_timestamps(self):
        self.create(configs=[('retention.ms', '-1')])
        for minute in 1, 3, 9, 0, 4:
            batch = bytearray(batch_of([b'%d' % minute]))
            struct.pack_into('>qq', batch, 27, minute * 60000, minute * 60000)
            struct.pack_into('>I', batch, 17, crc32c(batch[21:]))
            self.append(batch)
        self.assertEqual(self.values('--from', '1970-01-01T00:02Z', '--to', '1970-01-01T00:04Z'), ['3', '4'])
        self.assertEqual(self.values('--from', '1h'), [])

    def test_codecs_and_records_larger_than_a_fetch(self):
        self.create(4, configs=[('max.message.bytes', '9000000')])
        codecs = ['gzip', 'snappy', 'lz4', 'zstd']
        for codec in codecs:
            self.servers.kcat('-P', '-t', self.topic, '-p', '0', '-z', codec, data=b'a' * 500)
        self.assertEqual([(r['compression'], r['value']) for r in self.consume()], [(codec, 'a' * 500) for codec in codecs])
        for partition in '03':
            self.produce('-p', partition, data=b'x' * 5000000 + b'end')
        self.assertEqual([len(value) for value in self.values('--value', 'xend')], [5000003] * 2)
        self.assertIn('5,000,003 bytes (truncated)', self.screens(':messages %s:3' % self.topic, 'Enter')[1])

    def test_compacted_topic(self):
        self.create(configs=[('cleanup.policy', 'compact'), ('segment.bytes', '1048576'), ('min.cleanable.dirty.ratio', '0')])
        self.produce('--key-separator', ':', 'kept:1', 'replaced:1', 'replaced:2')
        for key in 'replaced', 'last':
            self.produce('-k', key, data=b'x' * 600000)
        wait_for('compaction', lambda: [r['offset'] for r in self.consume()] == [0, 3, 4])
        self.assertEqual(self.consume('--from', '1', '--to', '2'), [])
        for args, offsets in ('--from -3', [0, 3, 4]), ('--from -2', [3, 4]), ('--from -3 --to -1', [0, 3]), ('--to -2', [0]):
            self.assertEqual([r['offset'] for r in self.consume(*args.split())], offsets, args)
        self.assertIn('Following: 3 records', self.screens(':messages %s-0 -3' % self.topic)[0])

    def start_blocked_scan(self):
        """Starts a scan of offsets 0 to 2999, which blocks on its output while it processes the first response."""
        self.produce(data=b''.join(b'%01000d\n' % i for i in range(3000)))
        scan = self.start('consume', '--format', 'raw')
        self.assertEqual(int(scan.stdout.readline()), 0)
        return scan

    def test_leader_crash(self):
        self.create(replicas=3)
        scan = self.start_blocked_scan()
        producer = self.start('produce')
        print('before', file=producer.stdin, flush=True)
        wait_for('the first record', lambda: self.values('--from', '3000'))
        self.servers.wait_in_sync(self.topic, 1)
        leader = self.leader()
        leader.kill9()
        self.addCleanup(leader.start)
        print('after', file=producer.stdin, flush=True)
        self.assertEqual([int(line) for line in scan.stdout], list(range(1, 3000)))
        self.assertEqual(scan.wait(), 0)
        self.assertEqual(producer.communicate(), ('Produced 2 records to %s\n' % self.topic, ''))
        self.assertEqual(self.values('--from', '3000'), ['before', 'after'])

    def test_retention_overtakes_the_scan(self):
        self.create()
        scan = self.start_blocked_scan()
        self.delete_records(2998)
        *_, last_before_gap, second_last, last = map(int, scan.stdout)
        self.assertEqual((second_last, last, scan.wait()), (2998, 2999, 1))
        self.assertRegex(scan.stderr.read(), '(?s)INCOMPLETE.*offsets %d to 2997 were deleted' % (last_before_gap + 1))
        self.assertEqual(len(self.consume()), 2)
        self.consume('-p', '0', '--from', '4000', status=1)
        self.assertIn('offset 4000 is beyond the end of the log', self.stderr)

    def test_offline_partition(self):
        self.create(3)
        self.produce('-p', '1', 'readable')
        leader = self.leader()
        leader.stop()
        self.addCleanup(leader.start)
        self.assertEqual(self.values('--timeout', '5', status=1), ['readable'])
        self.assertRegex(self.stderr, '(?s)INCOMPLETE.*2 of 3 partitions.*%s-0: not read: ' % self.topic)
        terminal = tmux_driver.Terminal('%s -b %s --timeout 60' % (BARNABAS, self.servers.bootstrap), 80, 24)
        self.addCleanup(terminal.close)
        terminal.expect('^critical ', 60)
        terminal.keys(':messages ' + self.topic, 'Enter', '/readable', 'Enter')
        terminal.expect(r' 50%  x: cancel', 60)  # The offline partition is not counted as searched.

    def test_follow_includes_new_partitions(self):
        self.create(2)
        self.produce('old')
        tail = self.start('consume', '--follow', '--format', 'raw')
        self.assertEqual(tail.stdout.readline(), 'old\n')
        self.barnabas('topic', 'alter', self.topic, '--partitions', '3', '--confirm', self.topic)
        for partition in '012':
            self.produce('-p', partition, partition)
            self.assertEqual(tail.stdout.readline(), partition + '\n')
        tail.terminate()
        self.assertRegex(tail.stderr.read(), 'stopped: 4 records .*all 3 partitions')

    def test_write_errors(self):
        """One record fails only when the buffer is flushed, and 3,000 fail while they are printed."""
        self.create()
        self.produce(data=(b'x' * 99 + b'\n') * 3000)
        unread, closed = os.pipe()
        os.close(unread)
        with open('/dev/full', 'w') as full, open(closed, 'w') as pipe:
            for output, message in (full, 'barnabas: cannot write to standard output: No space left on device\n'), (pipe, ''):
                for options in ['--limit', '1'], [], ['--format', 'json', '--limit', '1'], ['--format', 'json'], ['--follow']:
                    done = subprocess.run([*self.command, 'topic', 'consume', self.topic, *options], env=self.env, text=True,
                                          stdout=output, stderr=subprocess.PIPE, timeout=120)
                    self.assertEqual((done.returncode, done.stderr), (1, message), options)

    def test_group_opens_the_record_at_its_committed_offset(self):
        self.create()
        self.produce('first', 'poison', 'third')
        with kafka_client.Conn(self.leader().address) as conn:
            def commit():
                error, node = conn.find_coordinator('stuck')
                if error == 0:
                    with kafka_client.Conn(self.servers.broker(node).address) as coordinator:
                        return coordinator.commit_offsets('stuck', self.topic, {0: 1}) == {0: 0}
            wait_for('the commit', commit)
        self.assertRegex(self.screens('5', ':group stuck', 'Enter', 'Enter')[-1], '(?s)offset 1, .*poison')

    def test_partitioner_matches_java(self):
        """The reference is librdkafka's Java-compatible murmur2 partitioner."""
        self.create(7)
        lines = b''.join(b'%s%d:v\n' % (b'\xc3\xa9' * (i % 5), i) for i in range(200))
        self.produce('--key-separator', ':', data=lines)
        self.servers.kcat('-P', '-t', self.topic, '-K', ':', '-X', 'partitioner=murmur2', data=lines)
        placed = self.servers.kcat('-C', '-t', self.topic, '-e', '-f', '%k %p\n').splitlines()
        self.assertEqual((len(placed), len(set(placed))), (400, 200))

    def test_produce_errors(self):
        self.produce('a', status=1)
        self.consume(status=3)
        self.assertIn('not found', self.stderr)
        self.create(configs=[('max.message.bytes', '1000')])
        self.produce('-p', '1', 'a', status=1)
        self.produce('a' * 600, 'b' * 600, 'c' * 2000, 'd', status=1)
        self.assertRegex(self.stderr, '(?s)Produced 2 records.*max.message.bytes.*record 3 of the input')
        self.produce('--key-separator', ':', data=b'k:\nbad\nk:v\n', status=1)
        self.assertIn('record 2 does not contain the key separator', self.stderr)
        self.produce('-k', 'k', '--tombstone')
        self.assertEqual(self.values(), ['a' * 600, 'b' * 600, '', None])

    def test_safeguards_and_republish(self):
        self.create(3)
        self.configure('read.only = true')
        self.produce('no', status=1)
        self.assertIn('cannot produce: this console is read-only', self.screens(':produce %s no' % self.topic)[0])
        self.configure('protected = true')
        self.produce('no', '--confirm', 'test', status=1)
        self.produce('no', '--dry-run')
        audit = self.home + '/barnabas/audit.jsonl'
        os.mkdir(audit)
        self.produce('no', '--confirm', 'prod', status=1)
        self.assertIn('cannot write the audit log', self.stderr)
        os.rmdir(audit)
        shown = self.screens(':produce %s-1 key="private key" header=h=private private text' % self.topic, 'y', ':confirm test',
                             ':confirm prod', ':messages ' + self.topic, 'a r e p Enter Enter', ':confirm prod')
        self.assertIn('this cluster is protected', shown[2])
        self.assertIn('Produced 1 record to %s-1 at offset 1' % self.topic, shown[-1])
        self.assertEqual(self.servers.kcat('-C', '-t', self.topic, '-e', '-f', '%p|%k|%h|%s\n'), b'1|private key|h=private|private text\n' * 2)
        text = read(audit)
        self.assertEqual([json.loads(line)['result'] for line in text.splitlines()], [None, 'done'] * 2)
        self.assertNotIn('private', text)

    def test_several_topics(self):
        for self.topic in 'shop.b', 'shop.a', 'other', 'bank':
            self.create()
            self.produce('miss', 'hit')
        found = self.consume('shop.*', 'shop.a', '--value', 'hit')
        self.assertEqual([(record['topic'], record['offset']) for record in found], [('bank', 1), ('shop.a', 1), ('shop.b', 1)])
        self.assertIn('shop.b: complete: 1 match', self.stderr)
        self.assertEqual(self.values('shop.*', '--limit', '3'), ['miss', 'hit', 'miss'])
        self.assertEqual(self.values('bank-0', 'shop.a:0'), ['miss', 'hit'] * 2)
        self.assertEqual(self.values('absent', status=1), ['miss', 'hit'])
        self.assertIn('INCOMPLETE: 1 of 2 topics', self.stderr)
        self.assertEqual(self.values('absent.*', status=3) + self.values('other', '--follow', status=2), [])
        search = 'topic', 'consume', 'shop.*', '--value', 'hit'
        self.assertRegex(self.barnabas(*search), r'^topic   part .*\nshop.a     0 .*hit\nshop.b     0 .*hit\n$')
        self.assertEqual([row.split(',')[-1] for row in self.barnabas(*search, '--format', 'csv').splitlines()], ['topic', 'shop.a', 'shop.b'])
        self.produce(data=self.barnabas(*search, '--format', 'json').encode())
        self.assertEqual(self.values('--from', '2'), ['hit', 'hit'])
        self.assertIn('only in a shell', self.screens(':topic consume bank other')[0])

    def test_jq(self):
        self.create()
        orders = ['{"id": %d, "by": "Zo\u00eb\U0001f600", "items": [1, 2]}' % (2 ** 53 + i) for i in range(3)]
        self.produce('-k', 'k', *orders)
        select = 'select(.value.id? == 9007199254740993)'
        self.assertEqual(self.values('--jq', select), [orders[1]])
        self.assertEqual(self.consume('--jq', select + ' | .value | .id, .by'), [2 ** 53 + 1, 'Zo\u00eb\U0001f600'])
        self.assertEqual(self.barnabas('topic', 'consume', self.topic, '--format', 'raw', '--jq', select + ' | .key, .value.items'), 'k\n[1,2]\n')
        self.assertEqual(json.loads(self.barnabas('topic', 'tail', self.topic, '-2', '--format', 'json', '--jq', '.value.items[]')), [1, 2] * 2)
        self.consume('--jq', '.value.id + 1', status=1)
        self.assertIn('3 may be inexact: jq rounds 9007199254740992', self.stderr)
        self.consume('--jq', 'selct(.)', status=2)
        self.assertIn('invalid jq expression: selct/1 is not defined', self.stderr)
        self.produce('text')
        self.assertEqual(self.values('--jq', select.replace('?', ''), status=1), [orders[1]])
        self.assertRegex(self.stderr, '(?s)INCOMPLETE: 1 match in 4 records.*1 failed in jq: Cannot index string .*offset 3')
        self.configure('jq.output.mib = 1')
        self.consume('--jq', '("x" * 1000) as $text | range(1100) | $text', status=1)
        self.assertRegex(self.stderr, '(?s)offsets 3 to 3 not read.*stopped after 3 records in a row: the expression exceeded its 1 MiB of output')
        live, searched, detail = self.screens(":topic tail %s --jq '.value.id?'" % self.topic, '/key=k jq=%s | {n: .offset}' % select, 'Enter')
        self.assertIn('Complete: 1 match in 2 records', self.screens(':topic consume %s --to 1 --jq %s' % (self.topic, select))[0])
        self.assertRegex(live, '(?s)Following: 3 matches in 4 records.*k +9007199254740993')
        self.assertRegex(searched, '(?s)Complete: 1 match in 4 records.*k +{"n":1}')
        self.assertRegex(detail, '(?s)jq result.*"n": 1.*"id": 9007199254740993')

    def test_control_characters_are_escaped(self):
        self.create()
        controls = '\x1b\x07\x08\x7f\x9b\x85\u202e\u2066\u200f\u061c\u2028'
        for text in controls, controls[4:]:
            self.produce('-k', text, '-H', text + '=' + text, text)
        outputs = self.screens(':messages ' + self.topic, 'f', 'Enter')
        for form in 'table', 'csv', 'json', 'raw':
            master, terminal = pty.openpty()
            subprocess.run(self.command + ['topic', 'consume', self.topic, '--format', form], stdout=terminal, stderr=terminal, env=self.env, check=True)
            output = b''
            while b'complete' not in output:
                output += os.read(master, 65536)
            outputs.append(output.decode())
            os.close(master)
            os.close(terminal)
        for output in outputs:
            self.assertIn('\\u202e', output.lower())
            self.assertFalse(set(controls) & set(output))
        self.assertEqual(self.barnabas('topic', 'consume', self.topic, '-n', '1', '--format', 'raw'), controls + '\n')

    def start_registry(self):
        pem = self.home + '/registry.pem'
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=registry', '-addext',
                        'subjectAltName=IP:127.0.0.1', '-keyout', pem + '.key', '-out', pem], check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pem, pem + '.key')
        server = http.server.HTTPServer(('127.0.0.1', 0), Registry)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.paths = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.env['no_proxy'] = '*'
        return server, pem

    def test_avro(self):
        self.create()
        server, pem = self.start_registry()
        self.produce('--key-separator', '|', data=framed(2, b'\x04id') + b'|plain')
        self.append(batch_of([framed(1, ORDER_BYTES)] * 2 + [framed(3, b'unregistered')]))
        url = 'schema.registry.url = http://127.0.0.1:1,https://127.0.0.1:%d/\n' % server.server_port
        trusted = url + 'schema.registry.ssl.truststore.location = %s\n' % pem
        for settings, remedy in (url, 'ssl.truststore.location'), (trusted, 'HTTP 401'):
            self.configure(settings)
            self.assertEqual(self.consume('--value', 'SHIPPED', status=1), [])
            self.assertRegex(self.stderr, '(?s)INCOMPLETE.*4 not decoded.*' + remedy)
        inline = url + 'schema.registry.ssl.truststore.certificates = %s\n' % read(pem).replace('\n', ' ')
        for settings in (inline + 'schema.registry.basic.auth.user.info = alice:secret\nbearer.auth.token =',
                         trusted + 'basic.auth.user.info = alice:secret', trusted + 'bearer.auth.token = token'):
            self.configure(settings)
            server.paths.clear()
            self.assertEqual([json.loads(value) for value in self.values('--value', '"state":"SHIPPED"', status=1)], [ORDER] * 2)
            self.assertIn('1 not decoded: schema 3: it is not in the registry', self.stderr)
            self.assertIn('(first at partition 0, offset 3)', self.stderr)
            self.assertEqual(len(server.paths), 4)
        self.assertEqual(self.values('--key', 'id'), ['plain'])
        self.assertEqual(self.consume('--from', '1', '--to', '1', '--jq', '[.value.id, .decoded.value]'), [[ORDER['id'], 'schema']])
        self.assertIn('  "price": 19.99,', self.screens(':messages ' + self.topic, '/SHIPPED', 'Enter', 'a r e p Enter Enter', 'y')[2])
        self.assertEqual(self.servers.kcat('-C', '-t', self.topic, '-o', '4', '-e', '-f', '%s'), framed(1, ORDER_BYTES))
        self.append(batch_of([framed(1, ORDER_BYTES[:size]) for size in range(len(ORDER_BYTES))]))
        self.assertEqual(self.consume('--from', '5', '--value', 'SHIPPED', status=1), [])
        self.assertIn('%d not decoded' % len(ORDER_BYTES), self.stderr)

    def test_silent_registry_does_not_block_the_screen(self):
        self.create()
        self.append(batch_of([framed(1, ORDER_BYTES)]))
        with socket.create_server(('127.0.0.1', 0)) as silent:
            silent.settimeout(60)
            terminal = tmux_driver.Terminal('no_proxy=127.0.0.1 %s --timeout 600 --schema-registry http://127.0.0.1:%d'
                                            % (' '.join(self.command), silent.getsockname()[1]))
            self.addCleanup(terminal.close)
            terminal.keys('3', '/' + self.topic, 'Enter')
            terminal.expect('^' + self.topic)
            terminal.keys('t')
            with silent.accept()[0]:
                terminal.keys('x')
                terminal.expect('^Cancelled: 0 records')


kafka = Variant('long', 'manual', SOFTWARE=KAFKA)
