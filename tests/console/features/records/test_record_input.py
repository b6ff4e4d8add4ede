"""Tests the input of `topic produce` and `group reset`, as users save it, and the refusals that precede any write."""

import json
import os
import pathlib
import pty
import struct
import subprocess
import time

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support import kafka_client
from tests.support import text_variants as variants
from tests.support.cluster import Cluster, wait_for
from tests.support.programs import BARNABASD
from tests.support.record_batch_builder import batch_of
from tests.support.schema_registry_fixture import Registry

DAY_MS = 86400000
RECORDS = [('k0', 'order "0" }', [('h', '1')]), ('k1', 'Zoë\\', [('h', '1')])]
NAMES_THE_FORMAT = '--input-format json'


def reformat(name, cause=None, **style):
    def apply(text, _):
        return ''.join(json.dumps(json.loads(line), **style) + '\n' for line in text.splitlines())

    return variants.Edit(name, apply, cause)


def as_array(name, cause=None, **style):
    def apply(text, _):
        return json.dumps([json.loads(line) for line in text.splitlines()], **style) + '\n'

    return variants.Edit(name, apply, cause)


def reformattings(cause):
    return [
        reformat('json.dumps', cause),
        reformat('sorted keys', cause, sort_keys=True, separators=(',', ':')),
        reformat('jq .', cause, indent=2, ensure_ascii=False),
        as_array('an array on one line', cause, separators=(',', ':')),
        as_array('an indented array', cause, indent=4),
    ]


def read_terminal(command, env=None):
    """Returns what the command prints to a terminal, which must fit into the terminal's buffer."""
    master, terminal = pty.openpty()
    subprocess.run(command, stdout=terminal, stderr=terminal, env=env, timeout=120, check=False)
    os.write(terminal, b'END')
    output = b''
    while not output.endswith(b'END'):
        output += os.read(master, 65536)
    os.close(master)
    os.close(terminal)
    return output.decode()


class OneNode(RecordsTest):
    @classmethod
    def setUpClass(cls):
        settings = 'offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1'
        cls.servers = Cluster(1, *settings).start()
        cls.addClassCleanup(cls.servers.close)

    def setUp(self):
        super().setUp()
        self.topic = self.id().split('.test_')[-1]
        self.next_offset = 0

    def create_other(self, suffix, *args, **options):
        own, self.topic = self.topic, self.topic + suffix
        self.create(*args, **options)
        other, self.topic = self.topic, own
        return other

    def append(self, batch, partition=0, **fields):
        with kafka_client.Conn(self.leader().address) as conn:
            wait_for('the append', lambda: conn.produce(self.topic, {partition: batch}, **fields)[partition][0] == 0)

    def attempt(self, *args, data=b''):
        done = subprocess.run(
            [*self.command, *args], input=data, capture_output=True, env=self.env, timeout=120, check=False
        )
        if done.returncode != 0:
            self.assertIn(done.returncode, (1, 2), done.stderr)
            raise variants.RefusedError((done.stdout + done.stderr).decode())
        return done.stdout.decode()

    def read_new_records(self, *options):
        records = self.consume('--from', str(self.next_offset), *options)
        self.next_offset += len(records)
        return [(r['key'], r['value'], [(h['key'], h['value']) for h in r['headers']]) for r in records]

    def producing(self, *options, reading=()):
        """What a refused input has written would appear in the next result."""

        def read(data):
            self.attempt('topic', 'produce', self.topic, *options, data=data)
            return self.read_new_records(*reading)

        return read

    def export(self, *options):
        """Returns RECORDS, from another topic, as `topic consume` prints them."""
        source = self.topic + '.source'
        if not hasattr(self, 'has_source'):
            self.has_source = self.create_other('.source')
            self.barnabas(
                'topic', 'produce', source, '--key-separator', ':', '-H', 'h=1', *(f'{k}:{v}' for k, v, _ in RECORDS)
            )
        return self.barnabas('topic', 'consume', source, *options)


class Produce(OneNode):
    def test_variants_of_lines(self):
        self.create()
        read = self.producing('--key-separator', ':')
        records = variants.check_variants('k0:paid\nk1: Zoë \n', [variants.BLANK_LINES], read)
        self.assertEqual(records, [('k0', 'paid', []), ('k1', ' Zoë ', [])])

    def test_variants_of_values_with_a_schema(self):
        self.create()
        registry = Registry()
        self.addCleanup(registry.close)
        registry.add(self.topic + '-value', {'type': 'record', 'name': 'A', 'fields': [{'name': 'id', 'type': 'long'}]})
        self.env['no_proxy'] = '*'
        url = '--schema-registry', registry.url
        edits = [
            variants.BLANK_LINES,
            variants.TRAILING_SPACES,
            variants.replace('indented lines', '^{', '  {'),
            reformat('jq .', 'one line', indent=2),
            as_array('an indented array', 'one line', indent=2),
        ]
        read = self.producing(*url, '--value-schema', 'latest', reading=url)
        records = variants.check_variants('{"id": 1}\n{"id": 2}\n', edits, read)
        self.assertEqual([value for _, value, _ in records], ['{"id":1}', '{"id":2}'])

    def test_variants_of_a_detected_export(self):
        self.create()
        edits = [variants.BLANK_LINES, variants.TRAILING_SPACES, *reformattings(NAMES_THE_FORMAT)]
        edits.append(variants.prepend('a note', '# exported today\n', 'other text before'))
        self.assertEqual(variants.check_variants(self.export('--format', 'json'), edits, self.producing()), RECORDS)

    def test_variants_of_a_named_export(self):
        self.create()
        clean = self.export('--format', 'json')
        read = self.producing('--input-format', 'json')
        self.assertEqual(
            variants.check_variants(clean, [variants.BLANK_LINES, variants.TRAILING_SPACES], read), RECORDS
        )
        for edit in reformattings(None):
            self.assertEqual(
                read(edit.apply(clean, None).replace('\n', '\r\n').encode('utf-8-sig')), RECORDS, edit.name
            )
        self.produce('--input-format', 'json', data=b'{\n"value": "a"\n}\n{\n"value": "b"\n{"value": "c"}\n', status=1)
        self.assertIn('line 4: expected one JSON object', self.stderr)
        self.assertEqual(self.read_new_records(), [])

    def test_other_output_of_the_console_is_refused(self):
        self.create()
        outputs = [self.export(), self.export().split('\n', 1)[1], self.export('--format', 'csv').replace('\r', '')]
        for columns in 'value', 'key,value', 'offset,value.total':
            outputs += [self.export('--columns', columns, '--format', form) for form in ('table', 'csv', 'json')]
        record = json.loads(self.export('--format', 'json').splitlines()[0])
        for names in 'value', 'key value', 'offset value', 'value headers', 'key partition', 'key value timestamp_ms':
            outputs.append(json.dumps({name: record[name] for name in names.split()}))  # As by jq -c '{key,value}'.
        for output in outputs:
            self.produce(data=output.encode(), status=1)
            self.assertRegex(self.stderr, 'looks like .* topic consume.*--input-format lines', output)
        self.produce('--header', 'a=b', data=self.export('--format', 'json').encode(), status=1)
        self.assertIn('have their own keys and headers', self.stderr)
        self.assertEqual(self.read_new_records(), [])
        self.produce('--input-format', 'lines', data=outputs[0].encode())
        self.assertEqual(self.values(), outputs[0].splitlines())

    def test_json_over_several_lines_is_refused(self):
        self.create()
        for text in '{"a": 1,\n "b": 2}\n', '{"a": {\n"b": 2}}\n', '{"a": [\r\n1]}\r\n', '[{"a": 1},\n{"a": 2}]\n':
            self.produce(data=text.encode(), status=1)
            self.assertIn('spans several lines', self.stderr)
        self.assertEqual(self.values(), [])

    def test_ordinary_lines_are_no_export(self):
        self.create()
        lines = [
            'value',
            'key,value',
            '{"key":"value"}',
            '{"type":"click","value":"b"}',
            '{"id":1,"key":"a","value":"b"}',
            '{"offset":10,"size":5}',
            '{ "value": 1 }',
            '{"value":21.5,"timestamp_ms":1}',
            '{"cut":',
            '[1]',
        ]
        for line in lines:
            self.produce(data=line.encode() + b'\n')
        self.assertEqual(self.values(), lines)

    def test_only_the_mark_and_a_cr_before_lf_are_dropped(self):
        self.create()
        self.produce(data='\ufeff\ufeffa\r\r\n\r\n\ufeffb\rc\nd\r'.encode())
        self.assertEqual(self.values(), ['\ufeffa\r', '', '\ufeffb\rc', 'd\r'])
        self.produce('--input-format', 'lines', data=b'\xff\xfe\0\n')
        self.assertEqual(self.consume('--from', '4')[0]['value_hex'], 'fffe00')

    def test_lines_are_streamed(self):
        self.create()
        producer = self.start('produce')
        print('first', file=producer.stdin, flush=True)
        self.assertEqual(wait_for('the first record', self.values), ['first'])


class Expiry(OneNode):
    def test_old_records_are_refused_before_any_write(self):
        self.create(2, configs=[('retention.ms', '-1')])
        self.append(batch_of([b'new'] * 3))
        self.append(batch_of([b'old'], timestamp_ms=int(time.time() * 1000) - 10 * DAY_MS))
        to = self.create_other('.out')
        export = self.barnabas('topic', 'consume', self.topic, '--format', 'json').encode()
        # With this rate, each record is a chunk of its own.
        for words in ['copy', self.topic, to, '--rate', '10'], ['copy', self.topic, to, '--dry-run'], ['produce', to]:
            self.barnabas('topic', *words, data=export, status=1)
            self.assertRegex(self.stderr, 'expire at once: it is 10d old.* 7d; add --new-timestamps.*--allow-expiry')
        self.assertEqual(self.barnabas('topic', 'consume', to), '')
        for options, copied, expired in (
            (['--from', '7d'], 3, 0),
            (['--new-timestamps'], 4, 0),
            (['--allow-expiry'], 4, 1),
        ):
            result = json.loads(self.barnabas('topic', 'copy', self.topic, to, *options, '--format', 'json'))
            self.assertEqual((result['copied'], result['expired']), (copied, expired))
        self.assertIn('Produced 4', self.barnabas('topic', 'produce', to, '--allow-expiry', data=export))

    def test_more_than_retention_bytes_is_refused(self):
        self.create()
        self.append(batch_of([b'x' * 600] * 2))
        to = self.create_other('.out', configs=[('retention.bytes', '1000')])
        self.barnabas('topic', 'copy', self.topic, to, status=1)
        self.assertRegex(self.stderr, 'nothing was copied: .*retention.bytes')

    @pytest.mark.slow
    def test_a_large_copy_checks_the_first_selected_record_of_each_partition(self):
        self.create(2, configs=[('retention.ms', '-1')])
        self.produce('-p', '0', data=(b'x' * 900000 + b'\n') * 80)
        self.append(batch_of([b'old'], timestamp_ms=1000, headers={b'h': b''}))
        self.append(batch_of([b'new'], headers={b'h': b''}), partition=1)
        to = self.create_other('.out')
        self.barnabas('topic', 'copy', self.topic, to, '--header', 'h', status=1)
        self.assertRegex(self.stderr, 'nothing was copied: .*offset 80: the record would expire')
        self.assertIn('Copied 81 records', self.barnabas('topic', 'copy', self.topic, to, '--to', '79'))

    def test_unreadable_retention(self):
        self.servers = Cluster(
            1,
            'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
            'allow.everyone.if.no.acl.found=true',
        ).start()
        self.command[2] = self.servers.bootstrap
        self.create()
        self.barnabas('acl', 'create', 'User:ANONYMOUS', 'write', 'topic:' + self.topic)
        self.produce('--input-format', 'json', data=b'{"value": "new"}')
        self.produce('--input-format', 'json', data=b'{"value": "old", "timestamp_ms": 1000}', status=1)
        self.assertIn('cannot be read (TOPIC_AUTHORIZATION_FAILED)', self.stderr)


class Registries(OneNode):
    def test_a_copy_keeps_only_ids_that_mean_the_same(self):
        def price(*names):
            return {'type': 'record', 'name': 'Price', 'fields': [{'name': name, 'type': 'long'} for name in names]}

        def copy(*options, status=0):
            self.barnabas('topic', 'copy', self.topic, to, '--to-context', 'staging', *options, status=status)

        def copied():
            output = self.barnabas('-c', 'staging', 'topic', 'consume', to, '--format', 'raw')
            return [json.loads(line) for line in output.splitlines()]

        self.create()
        to = self.create_other('.out')
        source, other = Registry(), Registry()
        self.addCleanup(source.close)
        self.addCleanup(other.close)
        self.env['no_proxy'] = '*'
        self.configure(
            f'schema.registry.url = {source.url}\n'
            f'[staging]\nbootstrap.servers = {self.servers.bootstrap}\nschema.registry.url = {other.url}'
        )
        source.add(self.topic + '-value', price('units', 'cents'))
        value = {'units': 5, 'cents': 99}
        # The key starts like the id 0x20202020, which no registry has.
        self.produce('--value-schema', 'latest', '--key-separator', '|', data=b'\0    |' + json.dumps(value).encode())
        copy(status=1)
        self.assertRegex(self.stderr, 'nothing was copied: .*the value has schema 1, which is missing')
        other.failures = [401]
        copy('--dry-run', status=1)
        self.assertIn('cannot compare schema 1', self.stderr)
        entry = other.add(to + '-value', price('cents', 'units'))
        copy(status=1)
        self.assertRegex(self.stderr, 'which is another schema .*--value-schema SCHEMA.*--no-validate')
        export = self.barnabas('topic', 'consume', self.topic, '--format', 'json').encode()
        self.barnabas('-c', 'staging', 'topic', 'produce', to, '--value-schema', 'latest', data=export)
        copy('--no-validate')
        self.assertEqual(copied(), [value, {'units': 99, 'cents': 5}])
        entry['schema'] = json.dumps(price('units', 'cents'), indent=2)
        copy()
        self.assertEqual(copied()[2], value)


class Consume(OneNode):
    def call_coordinator(self, key, body, error_at):
        def attempt():
            with kafka_client.Conn(self.leader().address) as conn:
                conn.find_coordinator(self.topic, 1)
                data = conn.request(key, 0, kafka_client.text(self.topic) + body).data
                return data[error_at:][:2] == b'\0\0' and data

        return wait_for('the coordinator', attempt)

    def test_aborted_and_open_records_are_marked_or_omitted(self):
        self.create()
        self.produce('{"n": 1042}')
        for _ in 'aborted', 'open':  # InitProducerId aborts the previous transaction.
            producer = self.call_coordinator(22, struct.pack('>i', 600000), -12)[-10:]
            self.call_coordinator(
                24, producer + struct.pack('>i', 1) + kafka_client.text(self.topic) + struct.pack('>ii', 1, 0), -2
            )
            batch = batch_of([b'{"n": 4711}'], transactional_producer=struct.unpack('>qh', producer))
            self.append(batch, TransactionalId=self.topic)
        terminal = self.servers.terminal('--no-recording')
        self.addCleanup(terminal.close)
        terminal.expect('^barnabas')
        terminal.keys(*f':messages {self.topic}', 'Enter')
        terminal.expect('4711')
        terminal.keys(*':columns value.n', 'Enter')
        terminal.expect(r'^\[aborted\] 4711')
        for name, has_marks in ('page.csv', False), ('page.json', True), ('page.txt', True):
            terminal.keys(*f':write {self.home}/{name}', 'Enter')
            terminal.expect(f'^exported to .*{name}')
            page = pathlib.Path(self.home, name).read_text()
            self.assertIn('1042', page)
            self.assertEqual(('4711' in page, 'uncommitted' in page), (has_marks, has_marks), name)
        omitting = ['--columns value.n --format csv', '--columns value.n --format json', '--jq .value.n --format json']
        marking = [
            '--jq .value.n',
            '--jq .value.n --format csv',
            '--columns value.n',
            '--columns value.n,transaction --format json',
        ]
        for verb in 'consume', 'tail':
            for form in omitting + marking:
                output = self.barnabas('topic', verb, self.topic, *form.split())
                self.assertIn('1042', output)
                shown = [('aborted' in line, 'uncommitted' in line) for line in output.splitlines() if '4711' in line]
                self.assertEqual(shown, [] if form in omitting else [(True, False), (False, True)], form)
                self.assertEqual('were omitted' in self.stderr, form in omitting)
            self.assertEqual(
                self.barnabas('topic', verb, self.topic, *omitting[0].split(), '--uncommitted').count('4711'), 2
            )

    def test_unix_time_is_no_position(self):
        self.create(2)
        self.produce('a')
        to = self.create_other('.out')
        for option, number in ('--from', '1700000000123'), ('--to', '1700000000'):
            for words in ['consume', self.topic], ['copy', self.topic, to]:
                self.barnabas('topic', *words, option, number, status=1)
                self.assertIn('if it is a Unix time, write 2023-11-14T22:13:20.', self.stderr)
        self.assertEqual(self.values('--to', '9999999999'), ['a'])
        self.assertEqual(self.barnabas('topic', 'consume', to), '')

    def test_dump_log_escapes_only_on_a_terminal(self):
        self.create()
        text = '\x1b[31m\n\x9b\u202e'
        self.produce('-k', text, '-H', text + '=1', text)
        (segment,) = pathlib.Path(self.leader().data).glob(f'**/{self.topic}-0/*.log')
        command = [BARNABASD, 'dump-log', '--print-data-log', segment]
        self.assertEqual(read_terminal(command).count(r'\u001B[31m\u000A\u009B\u202E'), 3)
        self.assertEqual(subprocess.run(command, capture_output=True, check=True).stdout.count(text.encode()), 3)

    def test_errors_cannot_control_the_terminal(self):
        output = read_terminal([*self.command, 'topic', 'produce', 'a', '--input-format', '\x1b[31m'], self.env)
        self.assertIn('--input-format ?[31m', output)


class Offsets(OneNode):
    def setUp(self):
        super().setUp()
        self.create(2)
        for partition in 0, 1:
            self.append(batch_of([b'v'] * 9), partition)

    def preview(self, data):
        path = pathlib.Path(self.home, 'offsets.csv')
        path.write_bytes(data)
        return self.attempt('group', 'reset', f'@{path}', '--dry-run', '--format', 'csv')

    def test_variants_of_the_offsets_file(self):
        clean = f'billing,{self.topic},0,5\nmy group,{self.topic},1,7\n'
        edits = [
            variants.prepend('a header', 'Group ID,TOPIC,partition,Offset\n'),
            variants.replace('quotes', r'[^,\n]+', r'"\g<0>"'),
            variants.replace('spaces', ',', ' , '),
            variants.append('empty rows', ',,,\n'),
            variants.replace('an empty column', r'(?<=.)$', ','),
            variants.prepend('a comment', '# before the release\n'),
            variants.BLANK_LINES,
            variants.replace('semicolons', ',', ';'),
            variants.replace('only spaces', ',', ' ', ':1: .*separate the fields by commas'),
            variants.prepend('a title', 'Offsets of billing\n', ':1: .*remove any title'),
            variants.prepend('an unknown column', 'consumer,topic,partition,offset\n', ':1: .*unknown .*"consumer"'),
            variants.replace('a row as a comment', '^billing', '#billing', ':1: .*a comment or a group id'),
            variants.replace('Latin-1', 'billing', variants.latin1('Zoë'), ':1: .*as UTF-8'),
            variants.replace('a formatted number', ',7$', ',"7,000"', ':2: .*plain digits, not "7,000"'),
            variants.replace('a Unix time', ',7$', ',1700000000123', ':2: offset 1700000000123 is beyond the end'),
        ]
        self.assertEqual(variants.check_variants(clean, edits, self.preview), clean)

    def test_names_stay_text_and_return(self):
        groups = ['=1+1', "'=1+1", '-a', ' b ', '#c', 'd;"e"', 'red\x1b[31m', 'Zoë']
        with kafka_client.Conn(self.leader().address) as conn:
            for group in groups:
                wait_for(
                    'the commit',
                    lambda g=group: (
                        conn.find_coordinator(g)[0] == 0 and conn.commit_offsets(g, self.topic, {0: 3}) == {0: 0}
                    ),
                )
        words = 'group', 'reset', '*', 'current', '--dry-run', '--format', 'csv'
        export = self.barnabas(*words)
        self.assertEqual(
            sorted(line.removesuffix(f',{self.topic},0,3') for line in export.splitlines()),
            sorted(["'=1+1", "''=1+1", "'-a", '" b "', '"#c"', '"d;""e"""', 'red\x1b[31m', 'Zoë']),
        )
        self.assertIn('red?[31m', read_terminal([*self.command, *words], self.env))
        pathlib.Path(self.home, 'offsets.csv').write_text(export.replace(',0,3', ',0,4'))
        self.barnabas('group', 'reset', '@offsets.csv')
        self.assertEqual(self.barnabas(*words), export.replace(',0,3', ',0,4'))
        self.env['LC_ALL'] = 'C'
        self.assertIn('Zoë', self.barnabas('group', 'list', '--format', 'csv', '--sample', '0'))


class Settings(OneNode):
    def test_value_with_a_space_before_its_unit(self):
        self.create()
        self.barnabas('topic', 'alter', self.topic, 'retention.ms=14', 'days', 'segment.bytes=1Gi')
        settings = json.loads(self.barnabas('topic', 'describe', '--config', self.topic, '--format', 'json'))
        self.assertIn('"1209600000"', json.dumps(settings))
        self.barnabas('topic', 'alter', self.topic, 'retention.ms=6', 'months', '--confirm', self.topic, status=2)
        self.assertIn('retention.ms=6 months: expected', self.stderr)

    def test_bits_are_not_bytes(self):
        for line in (
            'cluster throttle 400Mb',
            'broker drain 1 --throttle 400Mb',
            'topic copy a b --rate 400Mbit',
            'quota alter user=a produce=400Mb/s',
            'topic alter a retention.bytes=4Gb',
        ):
            self.barnabas(*line.split(), status=2)
            self.assertIn('Mb means bits', self.stderr)

    def test_truncation_refuses_a_future_time(self):
        self.barnabas('topic', 'truncate', 'a', '2999-01-01', '--confirm', 'a', status=2)
        self.assertIn('in the future', self.stderr)

    def test_unusable_dead_letter_topic_is_refused(self):
        def assign(topic, status):
            return self.barnabas(
                'group', 'alter', 'workers', 'errors.deadletterqueue.topic.name=' + topic, status=status
            )

        self.assertIn('does not start with "dlq."', assign('jobs.dlq', 1))
        self.assertIn('topic create dlq.jobs errors.deadletterqueue.group.enable=true', assign('dlq.jobs', 1))
        self.barnabas('topic', 'create', 'dlq.jobs')
        self.assertIn('topic alter dlq.jobs errors.deadletterqueue.group.enable=true', assign('dlq.jobs', 1))
        self.barnabas('topic', 'alter', 'dlq.jobs', 'errors.deadletterqueue.group.enable=true')
        self.assertNotIn('dropped', assign('dlq.jobs', 0))
