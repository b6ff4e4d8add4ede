"""Records what the console prints, returns and sends, and compares that with a file.

A test gets a Transcript from the fixture `transcript`, connects it to a cluster, and runs commands. When the test ends,
the transcript must equal recorded/NAME.txt beside the test's file. REGENERATE=1 rewrites that file. Its lines are:

    $ topic delete orders     the command
    ...                       its standard output
    ! ...                     its standard error
    > DeleteTopics ...        a request that may change something
    + {...}                   a line of its plan in the change journal
    = 2                       its exit status, unless that is 0

Whatever differs between two runs, such as times, ids and ports, is masked.
"""

import csv
import difflib
import functools
import getpass
import io
import itertools
import json
import os
import re
import select
import shlex
import shutil
import socket
import struct
import subprocess
import tempfile
import threading
import uuid
from pathlib import Path

from tests.console.socks_proxy import Proxy
from tests.support import resources
from tests.support.cluster import ANY_DISK_USAGE, KAFKA_TIMEOUTS, Cluster, free_port_range, wait_for
from tests.support.programs import BARNABAS, CONSOLE_DRIVER, MOCK_CLUSTER
from tests.support.protocol_codec import Reader, find_api, own_messages

SCREENS = Path(__file__).with_name('screens')
JOURNAL_ENTRIES = '.local/state/barnabas/plans/*.jsonl'
READING_APIS = re.compile(
    r'ApiVersions|Metadata|FindCoordinator|Sasl.*|(List|Inspect|Read|Relay).*|.*(Describe|Fetch).*'
)
# The number of these writes depends on the time that a change takes. test_shared_changes.py checks them.
STORES_A_CHANGE = re.compile(r'AlterSharedEntry (Operation=1 )?Id="\d{8}-\d{6}-\d\d[a-z]{4}"')
NODE_SETTINGS = (
    *KAFKA_TIMEOUTS,
    ANY_DISK_USAGE,
    'broker.session.timeout.ms=60000',
    'auto.create.topics.enable=false',
    'auto.leader.rebalance.enable=false',
    'group.initial.rebalance.delay.ms=0',
    'group.streams.initial.rebalance.delay.ms=0',
    *(f'group.{kind}.{bound}session.timeout.ms=900000' for kind in ('consumer', 'streams') for bound in ('', 'max.')),
    'offsets.topic.num.partitions=1',
    'transaction.state.log.num.partitions=1',
    'share.coordinator.state.topic.num.partitions=1',
)
AUTHORIZER = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer'
PLAIN_LOGIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="secret"'
# The JSON fields and CSV columns that hold measurements.
MEASURED = (
    r'\w*(?:latency|response|age|elapsed|duration|lag|eta|poll|idle|behind)\w*_(?:ms|us)'
    r'|\w*disk_\w*bytes|behind|rebalances|port|pid'
)
MASKS = [
    (
        r'"plan":.*?"cluster_id"|"time":"[^}]*?"ssh_connection":null,',
        lambda found: '"cluster_id"' * found[0].startswith('"plan'),
    ),
    (r'(?m)^warning +broker \d is slow.*\n|"warning": "broker \d is slow[^"]*", ', ''),  # The machine is busy.
    (r'(?m)^barnabas: (waiting: |.*\d+ of \d+ done).*\n', ''),  # Reports of progress depend on the time.
    (rf'(\bby |"user": ?"){re.escape(getpass.getuser())}\b', r'\1<user>'),
    (rf'("(?:author|updated_by)": ?"){re.escape(getpass.getuser())}\b', r'\1<user>'),
    (r'\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|\+00:?00)?', '<time>'),
    (r'(?<![\d:.])\d\d:\d\d:\d\d(\.\d+)?', '<time>'),
    (r'\b\d{8}-\d{6}[-\w]*', '<change>'),
    (r'\b[12]\d{12}\b', '<ms>'),
    (r'(?<![\w-])(?=[\w-]*[A-Z])[\w-]{21}[AQgw](?![\w-])', '<id>'),
    (r'\b(in|after|for|took) [\d.]+ ?m?s\b', r'\1 <duration>'),
    (r'\b[\d.]+ ?m?s ago\b', '<duration> ago'),
    (r'(?m)(?<=  )~?\d+[smh](?=  |$)|~\d+[smh]\b', '<duration>'),
    (rf'("(?:{MEASURED})": ?)[\d.]+', r'\1#'),
]
NUMBER = re.compile(r'(?<![\w.-])-?\d+([,.]\d+)*(e[-+]?\d+)?( ?([KMGT]i?B|B|[kMG]|ms|s|m|h)\b)?')


@functools.cache
def changing_apis():
    """Returns {API key: name}."""
    names = {
        message.key: name.removesuffix('Request')
        for name, message in own_messages().items()
        if name.endswith('Request')
    }
    return {key: name for key, name in names.items() if not READING_APIS.fullmatch(name)}


def format_struct(layout, values):
    """Omits the timeout, and the fields that have their default value."""
    return ' '.join(
        f'{field.name}={format_value(field, values[field.name])}'
        for field in layout.fields
        if values.get(field.name, field.default) != field.default and field.name != 'TimeoutMs'
    )


def format_value(field, value):
    if isinstance(value, list):
        return '[' + ', '.join(format_value(field, element) for element in value) + ']'
    if isinstance(value, dict):
        return '{' + format_struct(field.struct, value) + '}'
    if isinstance(value, bytes):
        return '<records>' if field.name == 'Records' else f'<{len(value)} bytes>'
    return '<id>' if isinstance(value, uuid.UUID) else json.dumps(value)


def format_request(frame):
    key, version = struct.unpack_from('>hh', frame)
    api, reader = find_api(changing_apis()[key]), Reader(frame)
    api.request_header.decode(reader, 2 if version in api.request.flexible else 1)
    return f'{api.name} {format_struct(api.request, api.request.decode(reader, version))}'


class RequestRecorder(Proxy):
    """Adds the changing requests that pass through it to `changes`."""

    def __init__(self, changes):
        self.changes, self.keys, self.lock = changes, changing_apis(), threading.Lock()
        self.open_connections = set()
        super().__init__({})

    def forward(self, client, node):
        self.open_connections.add(client)
        try:
            self.forward_and_record(client, node)
        finally:
            self.open_connections.remove(client)

    def forward_and_record(self, client, node):
        pending = b''
        for sock in client, node:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            for sock in select.select([client, node], [], [])[0]:
                try:
                    if not (data := sock.recv(1 << 18)):
                        return
                    if sock is client:
                        pending = self.take_requests(pending + data)
                    (node if sock is client else client).sendall(data)
                except OSError:
                    return

    def take_requests(self, data):
        """Returns the bytes after the last whole request."""
        while len(data) >= (end := 4 + int.from_bytes(data[:4])):
            line = format_request(data[4:end]) if int.from_bytes(data[4:6]) in self.keys else None
            if line is not None and not STORES_A_CHANGE.match(line):
                with self.lock:
                    self.changes.append(line)
            data = data[end:]
        return data


def order_requests(requests):
    """Consecutive requests of one API may go to several brokers at once, and may be retried."""
    runs = itertools.groupby(requests, lambda line: (line.split()[0], 'ValidateOnly' in line))
    lines = [line for _, run in runs for line in sorted(set(run))]
    # After a change, the console may exit before or after it has sent its next validation.
    while lines and 'ValidateOnly' in lines[-1] and not all('ValidateOnly' in line for line in lines):
        lines.pop()
    return lines


def join_json(text):
    """Puts each element or member of an indented document on one line."""
    return re.sub(r'\n {3,}|\n  (?=[\]}])', ' ', text)


def mask_csv(text):
    rows, out = list(csv.reader(io.StringIO(text))), io.StringIO()
    measured = {
        place for place, name in enumerate(rows[0] if rows else []) if re.fullmatch(MEASURED, name.rpartition('.')[2])
    }
    if not measured:
        return text
    rows[1:] = [['#' if cell and place in measured else cell for place, cell in enumerate(row)] for row in rows[1:]]
    csv.writer(out, lineterminator='\n').writerows(rows)
    return out.getvalue()


class Transcript:
    def __init__(self, path):
        self.path, self.lines, self.changes = path, [], []
        self.folder = Path(tempfile.mkdtemp(prefix='barnabas-test.'))
        resources.on_close(lambda: shutil.rmtree(self.folder))
        self.proxy = resources.register(RequestRecorder(self.changes))
        self.cluster = None
        self.services = []  # Functions that remove and return the changing requests that an HTTP service has received.
        self.replacements = {str(self.folder): '/home', self.proxy.address: '127.0.0.1:11080'}
        self.masks = list(MASKS)
        self.settings = {}
        self.environment = {
            'PATH': os.environ['PATH'],
            'HOME': str(self.folder),
            'USER': 'operator',
            'TZ': 'UTC',
            'LC_ALL': 'C.UTF-8',
            **{
                name: value
                for name, value in os.environ.items()
                if name.endswith('SAN_OPTIONS') or name.startswith('GCOV')
            },
        }

    def configure(self, settings):
        """Adds settings to the default context of console.ini."""
        self.settings |= settings
        lines = ''.join(f'{key} = {value}\n' for key, value in self.settings.items())
        self.write('.config/barnabas/console.ini', '[default]\n' + lines)

    def write(self, name, content):
        """Creates a file in the console's working directory. Anything but text is written as JSON."""
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        path.chmod(0o600)

    def use_mock(self, **changes):
        """Connects to an idle mock of Apache Kafka. `changes` replace members of its file; see mock/mock.h."""
        layout = json.loads((SCREENS / 'cluster.json').read_text())
        layout['topics'] = [topic | {'rate': 0, 'count': min(topic.get('count', 1), 2)} for topic in layout['topics']]
        self.write('mock.json', layout | {'lagging': []} | changes)
        port = free_port_range(8)
        mock = subprocess.Popen([MOCK_CLUSTER, self.folder / 'mock.json', str(port)], stdout=subprocess.PIPE, text=True)
        resources.on_close(lambda: (mock.terminate(), mock.communicate()))
        self.replacements |= {f'127.0.0.1:{port + n}': f'127.0.0.1:1909{n + 1}' for n in range(8)}
        self.configure({'bootstrap.servers': mock.stdout.readline().strip(), 'socks5': self.proxy.address})
        return self

    def new_nodes(self, count, *settings, controllers=1, label='node'):
        """Returns a cluster that has not been started, and masks its addresses and directories."""
        cluster = Cluster(count, *NODE_SETTINGS, *settings, controllers=controllers)
        for node in cluster.brokers:
            node.cluster_id, node.format_args = 'TestTestTestTestTest' + label[0] + 'A', ['--ignore-formatted']
            self.replacements |= {
                node.address: f'{label}{node.node_id}:9092',
                node.controller_address: f'{label}{node.node_id}:9093',
                node.root: f'/{label}{node.node_id}',
            }
        return cluster

    def use_cluster(self, cluster):
        self.cluster = cluster
        self.configure({'bootstrap.servers': cluster.broker(1).address, 'socks5': self.proxy.address})
        return self

    def use_nodes(self, count, *settings, **options):
        """Starts real nodes, and connects to them."""
        return self.use_cluster(self.new_nodes(count, *settings, **options).start())

    def use_node_with_login(self, *settings):
        """Starts a node with an authorizer, and logs in as its super user ann."""
        self.use_nodes(
            1,
            'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
            'inter.broker.listener.name=PLAINTEXT',
            'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
            'sasl.mechanism.inter.broker.protocol=PLAIN',
            f'listener.name.plaintext.plain.sasl.jaas.config={PLAIN_LOGIN} user_ann="secret";',
            AUTHORIZER,
            'super.users=User:ANONYMOUS;User:ann',
            *settings,
        )
        self.configure(
            {'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'PLAIN', 'sasl.jaas.config': PLAIN_LOGIN + ';'}
        )

    def call(self, api, version, **fields):
        """Sends a request to the first node until its response has no error code, and returns that."""

        def attempt():
            with self.cluster.broker(1).connect() as conn:
                response = conn.call(api, version, **fields)
            return not re.search(r"ErrorCode': [^0]", str(response)) and response

        return wait_for(f'{api} succeeds', attempt)

    def create_topic(self, name, *replicas, settings=()):
        """Creates a topic with one partition for each list of brokers, since the controller's placement is random."""
        assignments = [{'PartitionIndex': number, 'BrokerIds': brokers} for number, brokers in enumerate(replicas)]
        configs = [dict(zip(('Name', 'Value'), setting.split('=', 1), strict=True)) for setting in settings]
        topic = {
            'Name': name,
            'NumPartitions': -1,
            'ReplicationFactor': -1,
            'Assignments': assignments,
            'Configs': configs,
        }
        self.call('CreateTopics', 4, Topics=[topic], TimeoutMs=60000)
        self.settle()

    def settle(self):
        """Waits until no replica is moving, and all running nodes agree on the partitions."""

        def read(node):
            with node.connect() as conn:
                moving = conn.call('ListPartitionReassignments', 0, TimeoutMs=30000, Topics=None)['Topics']
                return None if moving else conn.metadata()

        def is_settled():
            first, *others = (read(node) for node in self.cluster.brokers if node.is_running())
            return first is not None and all(other == first for other in others)

        if self.cluster is not None and len(self.cluster.brokers) > 1:
            wait_for('the nodes agree', is_settled)

    def execute(self, arguments, stdin='', program=BARNABAS):
        return subprocess.run(
            [program, *arguments],
            cwd=self.folder,
            env=self.environment,
            input=stdin,
            capture_output=True,
            encoding='utf-8',
            errors='backslashreplace',
            timeout=240,
            check=False,
        )

    def attempt(self, line, stdin=''):
        """Runs a command without recording it."""
        options = ['--timeout', '60', '--sample', '0'] if self.settings else []
        return self.execute([*options, *shlex.split(line)], stdin)

    def prepare(self, *lines, stdin=''):
        """Runs commands that must succeed, without recording them."""
        for line in lines:
            done = self.attempt(line, stdin)
            assert done.returncode == 0, f'{line}: {done.stdout}{done.stderr}'
        self.take_changes()
        self.settle()

    def wait_until(self, line, pattern):
        """Repeats a command until its output matches, and returns that run without recording it."""
        return wait_for(
            f'{line} prints {pattern}', lambda: re.search(pattern, (done := self.attempt(line)).stdout) and done, 240, 1
        )

    def take_changes(self):
        wait_for("the console's last request is recorded", lambda: not self.proxy.open_connections)
        changes = order_requests(self.changes) + [line for take in self.services for line in take()]
        self.changes.clear()
        return changes

    def mask_names(self, text):
        for old, new in self.replacements.items():
            text = text.replace(old, new)
        return text

    def mask(self, text):
        text = self.mask_names(text)
        for pattern, replacement in self.masks:
            text = re.sub(pattern, replacement, text)
        return text

    def add(self, title, done, keeps_numbers=True):
        """Records a finished command."""
        output = (
            join_json(done.stdout)
            if '--format json' in title
            else mask_csv(done.stdout)
            if '--format csv' in title
            else done.stdout
        )
        text = self.mask(output)
        if text != output and '--help' not in title:  # The widths of columns depend on the masked values.
            text = re.sub(r'(?<=\S)  +', '  ', text)
        text += ''.join(f'! {line}\n' for line in self.mask(done.stderr).splitlines())
        if not keeps_numbers:
            text = re.sub(r' +', ' ', NUMBER.sub('#', text))
        changes = self.take_changes()
        self.lines += ['$ ' + self.mask(title), *text.splitlines(), *('> ' + self.mask(line) for line in changes)]
        self.lines += [f'= {done.returncode}'] * (done.returncode != 0) + ['']
        if changes:
            self.settle()

    def run(self, *lines, stdin='', keeps_numbers=True):
        """Records commands. Without `keeps_numbers` all numbers are masked, for an output full of measurements."""
        for line in lines:
            self.add(line, self.attempt(line, stdin), keeps_numbers)

    def show(self, *lines, **options):
        """Records commands in each output format."""
        for line in lines:
            self.run(line, line + ' --format json', line + ' --format csv', **options)

    def change(self, line, undo=None, **options):
        """Records the preview of a change, the change, and its plan in the change journal.

        With `undo`, which holds any options that this needs, it also undoes the change.
        """
        self.run(line + ' --dry-run --kafka-command', **options)
        earlier = set(self.folder.glob(JOURNAL_ENTRIES))
        self.run(line + ' --format json', **options)
        for path in sorted(set(self.folder.glob(JOURNAL_ENTRIES)) - earlier):
            plan = self.mask(path.read_text()).splitlines()
            plan = itertools.takewhile(lambda entry: '"planned"' not in entry, plan)
            self.lines[-1:-1] = [
                '+ ' + (entry if options.get('keeps_numbers', True) else NUMBER.sub('#', entry)) for entry in plan
            ]
        if undo is not None:
            self.run(f'change undo last {undo}'.strip(), **options)

    def show_file(self, name):
        self.lines += ['$ cat ' + name, *self.mask(join_json((self.folder / name).read_text())).splitlines(), '']

    def complete(self, *lines):
        """Records what Tab offers in a shell."""
        for line in lines:
            done = self.execute(['__complete', 'barnabas ' + line])
            done.stdout = ' '.join(done.stdout.splitlines()) + '\n'
            self.add(line + '<Tab>', done)

    def complete_from_cluster(self, line, candidates):
        """Completion gives the cluster only a second, so a busy machine may need several attempts."""
        wait_for(
            f'Tab after "{line}" offers {candidates}',
            lambda: self.execute(['__complete', 'barnabas ' + line]).stdout.split() == candidates.split(),
            240,
        )

    def find_confirmation(self, line):
        """Returns the command with the --confirm that it asks for, which is a hash for a selection of objects."""
        name = re.search(r'requires --confirm (\S+)', self.attempt(line).stderr)[1]
        self.take_changes()
        self.replacements[name] = '<confirmation>'
        return f'{line} --confirm {name}'

    def capture(self, steps, *options):
        """Returns the screen after each of `steps`, a list of lists of script lines; see driver/script.h."""
        script = [line for number, step in enumerate(steps) for line in (*step, f'save-screen screen-{number}')]
        self.write('script', '\n'.join(['size 100x40', *script, '']))
        done = self.execute(['--script', 'script', '--no-recording', *options], program=CONSOLE_DRIVER)
        assert done.returncode == 0, done.stderr
        return [(self.folder / f'screen-{number}').read_text() for number in range(len(steps))]

    def show_screens(self, steps, *options, skipped=()):
        """Records the screen after each step, without the lines that the step has left as they were.

        A step that starts with a colon or a slash is typed, followed by Enter. Any other names keys.
        """
        script = [[f'type {step}', 'keys Enter'] if step[0] in ':/' else [f'keys {step}'] for step in steps]
        previous = []
        for step, screen in zip(steps, self.capture(script, *options), strict=True):
            screen = re.sub(r'(?<=127\.0\.0\.1:)\d{5}', '#####', self.mask_names(screen)).splitlines()
            changed = [new for new, old in itertools.zip_longest(screen, previous) if new != old]
            if step not in skipped:
                self.lines += ['$ ' + step, *(line for line in changed if line and re.search(r'\w', line)), '']
            previous = screen

    def check(self):
        text = ''.join(line.rstrip() + '\n' for line in self.lines)
        if os.environ.get('REGENERATE'):
            self.path.parent.mkdir(exist_ok=True)
            self.path.write_text(text)
        recorded = self.path.read_text().splitlines()
        difference = '\n'.join(difflib.unified_diff(recorded, text.splitlines(), str(self.path), 'now', lineterm=''))
        if difference:
            raise AssertionError(
                'the behaviour has changed; if that is intended, run with REGENERATE=1:\n' + difference
            )
