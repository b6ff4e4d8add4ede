"""Scripts rely on the JSON fields and on the places of the CSV columns, which output_fields.json records.

It began as the output of release 0.13.0. REGENERATE=1 adds new fields and columns, and never removes or moves one.
"""

import csv
import json
import os
import re
import shlex
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.console.mock_registry import KARAPACE, MockRegistry
from tests.support.backup_fixture import TARGET, BackupCluster, Transaction
from tests.support.cluster import ANY_DISK_USAGE, wait_for
from tests.support.mock_connect import SINK, MockConnect
from tests.support.programs import BARNABAS

RELEASED = Path(__file__).with_name('output_fields.json')
# These appear only when they apply, and in CSV after all other columns.
ANNOTATIONS = 'lower_bounds', 'stale_ms', 'incomplete', 'not_checked'
# The keys of these objects are data or descriptive text.
MAPS = 'plan', 'config', 'settings', 'overrides', 'connectors', 'files'
# The arguments of the commands that need some. The others that list, describe or check run without.
ARGUMENTS = {
    'topic describe': 'orders',
    'topic describe --schema': 'orders-0',
    'partition describe': 'orders-0',
    'group describe': 'billing',
    'group describe --members': 'app',
    'group describe --tasks': 'app',
    'group describe --topology': 'app',
    'group check': 'billing',
    'broker describe': '1',
    'broker check': '1',
    'change describe': 'last',
    'acl check': 'ann read topic:orders',
    'schema describe': 'orders-value',
    'schema check': 'orders-value order.avsc',
    'connector describe': 'archive',
    'transaction describe': 'payments',
}
# The other commands and arguments with an output of their own. Actions differ only by their kind of change.
OTHERS = [
    'backup list orders',
    'backup list orders --points',
    'group list --details',
    'cluster what-if --broker 1',
    'topic tail orders',
    'topic consume orders --limit 1',
    'topic produce copies paid',
    'topic copy orders copies',
    'group mute billing',
    'group unmute billing',
    'topic mute orders',
    'note add cluster text',
    'topic alter orders retention.ms=1h --dry-run',
    'group reset billing earliest --dry-run',
    'topic truncate orders --dry-run',
    'mirror failover mirrored --dry-run',
    'cluster restart --exec unused-{id} --allow-outage --dry-run',
    'cluster bundle bundle.tar.gz',
    'user provision shop read=orders --dry-run',
]


def read_manual():
    """Returns the names of the commands that list, describe or check."""
    manual = subprocess.check_output([BARNABAS, '--help=man'], text=True).replace('\\-', '-')
    return re.findall(r'^\.B ([\w-]+ (?:list|describe|check)(?: --[\w-]+)?)', manual, re.MULTILINE)


def list_lines():
    return [
        f'{name} {ARGUMENTS.get(name, ARGUMENTS.get(name.partition(" --")[0], ""))}'.strip() for name in read_manual()
    ] + OTHERS


def find_fields(value, path=''):
    """Yields the path of each field, such as "[].replicas[].broker", and that of each object with a dot after it."""
    if isinstance(value, list):
        for element in value:
            yield from find_fields(element, path + '[]')
    elif isinstance(value, dict) and path.rpartition('.')[2] not in MAPS:
        yield path + '.'
        for key in sorted(value.keys() - ANNOTATIONS):
            yield f'{path}.{key}'
            yield from find_fields(value[key], f'{path}.{key}')


def read_reference():
    """Returns the generated tables of --help=json by their headings. They have the fields of every object."""
    page = subprocess.check_output([BARNABAS, '--help=json'], text=True)
    tables = re.findall(r'\n## (.+)\n(?:(?!## ).*\n)*?\| Field \| Unit .*\n((?:\|.*\n)+)', page)
    assert len(dict(tables)) == len(tables), 'two sections have the same heading'
    return {name: re.findall(r'^\| `(.+?)` \| (.+?) \|', rows, re.MULTILINE) for name, rows in tables}


def find_breaks(released, current):
    """The fields of an object that this output lacks, as in an empty array, are left to the test of the reference."""
    fields, columns = current['json'], current['csv']
    breaks = [
        f'the field {field} is gone'
        for field in released['json']
        if field not in fields and field.rpartition('.')[0] + '.' in fields
    ]
    if fields and released['json'] and fields[0] != released['json'][0]:
        breaks.append(f'the document starts with {fields[0]} instead of {released["json"][0]}')
    return breaks + [
        f'column {place + 1} is no longer {column}'
        for place, column in enumerate(released['csv'])
        if columns[place : place + 1] != [column]
    ]


def remember(section, name, value):
    released = json.loads(RELEASED.read_text())
    released[section][name] = value
    sections = (
        f'{json.dumps(title)}: {{\n'
        + ',\n'.join(f'{json.dumps(key)}: {json.dumps(row)}' for key, row in sorted(rows.items()))
        + '\n}'
        for title, rows in released.items()
    )
    RELEASED.write_text('{' + ',\n'.join(sections) + '}\n')


class Outputs(unittest.TestCase):
    def setUp(self):
        self.folder = folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / 'store').mkdir()
        self.cluster = cluster = BackupCluster(
            self,
            1,
            {'rsm.config.storage.root': str(folder / 'store')},
            'one/',
            ANY_DISK_USAGE,
            'deleted.topic.retention.ms=86400000',
            'super.users=User:ANONYMOUS',
            'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        )
        registry, connect = MockRegistry(KARAPACE), MockConnect()
        self.addCleanup(registry.close)
        self.addCleanup(connect.close)
        connect.add('archive', SINK, topics='orders')
        connect.commit('archive', 'orders', 0, 3)
        (folder / 'barnabas').mkdir()
        (folder / 'barnabas/console.ini').write_text(
            f'[one]\nbootstrap.servers = {cluster.bootstrap}\n'
            f'schema.registry.url = {registry.url}\nconnect.url = {connect.url}\n'
        )
        self.create_objects()

    def run_line(self, line):
        environment = dict(os.environ, XDG_STATE_HOME=str(self.folder), XDG_CONFIG_HOME=str(self.folder), no_proxy='*')
        return subprocess.run(
            [BARNABAS, '--timeout', '60', '--sample', '0', *shlex.split(line)],
            cwd=self.folder,
            env=environment,
            input='a long password\n',
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )

    def change(self, line):
        done = self.run_line(line)
        assert done.returncode == 0, f'{line}: {done.stdout}{done.stderr}'

    def create_objects(self):
        for fields in [], [{'name': 'note', 'type': 'string', 'default': ''}]:
            (self.folder / 'order.avsc').write_text(json.dumps({'type': 'record', 'name': 'Order', 'fields': fields}))
            self.change('schema create orders-value order.avsc')
        for line in (
            f'topic create orders 1 1 remote.backup.history.ms=1d {TARGET}',
            'topic create copies 1 1',
            'topic create old 1 1',
            'topic produce old paid',
            'topic delete old --confirm old',
            'user create ann',
            'user block bob --confirm bob',
            'acl create ann read topic:orders',
            'quota alter user=ann produce=1MB',
            'policy alter team- partitions=1..4',
            'subscription alter senders metrics=*',
            "topic produce orders '{}' --key k --header h=v --value-schema latest",
        ):
            self.change(line)
        self.cluster.wait_backed_up('orders')
        self.change('group reset billing latest orders')
        Transaction(self.cluster, 'payments', [('copies', 0)])
        conn = self.enterContext(self.cluster.broker(1).connect())
        assert conn.create_topic('mirrored', 1, 1, [('mirror.source', 'source-cluster/AAAAAAAAAAAAAAAAAAAAAQ')]) == 0
        topology = {'Epoch': 0, 'Subtopologies': [{'SubtopologyId': '0', 'SourceTopics': ['orders']}]}
        wait_for(
            'a streams group',
            lambda: (
                conn.call(
                    'StreamsGroupHeartbeat',
                    0,
                    GroupId='app',
                    MemberId='m',
                    MemberEpoch=0,
                    RebalanceTimeoutMs=300000,
                    Topology=topology,
                    ActiveTasks=[],
                    StandbyTasks=[],
                    WarmupTasks=[],
                    ProcessId='p',
                )['ErrorCode']
                == 0
            ),
        )

    def read_output(self, line):
        done = self.run_line(line + ' --format json')
        assert done.stdout, f'{line}: {done.stderr}'
        header = next(csv.reader(self.run_line(line + ' --format csv').stdout.splitlines()), [])
        return {
            'json': sorted(set(find_fields(json.loads(done.stdout)))),
            'csv': [column for column in header if column.partition('.')[0] not in ANNOTATIONS],
        }

    @pytest.mark.slow
    def test_commands_keep_their_fields_and_columns(self):
        released, lines = json.loads(RELEASED.read_text())['commands'], list_lines()
        assert released.keys() <= set(lines)
        for line in lines:
            with self.subTest(line):
                old, new = released.get(line, {'json': [], 'csv': []}), self.read_output(line)
                assert not find_breaks(old, new)
                if os.environ.get('REGENERATE'):
                    remember('commands', line, {'json': sorted({*old['json'], *new['json']}), 'csv': new['csv']})
                else:
                    assert line in released and old['csv'] == new['csv'], (
                        'add the new command or columns with REGENERATE=1'
                    )


def test_the_reference_keeps_its_fields_and_units():
    released, current = json.loads(RELEASED.read_text())['reference'], read_reference()
    for name in released.keys() | current.keys():
        old, new = released.get(name, {}), dict(current.get(name, ()))
        assert not old.items() - new.items(), f'the table {name} has lost or changed fields'
        if os.environ.get('REGENERATE'):
            remember('reference', name, new)
        else:
            assert old == new, f'add the new fields of {name} with REGENERATE=1'


@pytest.mark.parametrize(
    ('document', 'columns', 'count'),
    [
        ([{'a': 1, 'b': {'c': 2, 'new': 3}}], ['a', 'b.c', 'b.new'], 0),
        ([{'a': 1, 'b': None}], ['a', 'b.c'], 0),
        ([{'a': 1, 'b': {'renamed': 2}}], ['a', 'b.c'], 1),
        ({'a': 1, 'b': {'c': 2}}, ['a', 'b.c'], 1),
        ([{'a': 1, 'b': {'c': 2}}], ['a', 'new', 'b.c'], 1),
        ([{'a': 1, 'b': {'c': 2}}], ['a'], 1),
    ],
)
def test_only_additions_are_allowed(document, columns, count):
    released = {'json': sorted(set(find_fields([{'a': 1, 'b': {'c': 2}}]))), 'csv': ['a', 'b.c']}
    assert len(find_breaks(released, {'json': sorted(set(find_fields(document))), 'csv': columns})) == count
