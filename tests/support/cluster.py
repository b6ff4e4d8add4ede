"""Starts nodes and clusters. What they run (software.py) and where they run (hosts.py) are parameters.

Nodes are killed and their files removed automatically; see resources.py.
"""
import collections
import errno
import json
import os
import random
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import time

from tests.support import resources
from tests.support.hosts import Clock, Network, SmallDisk
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS, CLOCK_SHIFTER
from tests.support.software import CLUSTER_ID, THIS_BUILD
from tests.support.tmux_driver import Terminal

# Uses the network threads whatever the load.
ALWAYS_OFFLOAD = 'network.threads.min.load.percent=0'
# Lets the controller drain and fill brokers until the host's disk is 94 % full.
ANY_DISK_USAGE = 'self.healing.disk.threshold.percent=99'
# Setting these defaults explicitly turns off the faster failure detection. A broker that is delayed for a few seconds
# then keeps its leaderships and stays in its ISRs.
EARLY_ACKS_ONE = 'log.acks.one.early.response=true'  # Lets a producer with acks=1 get ahead of the followers.
KAFKA_TIMEOUTS = ('broker.session.timeout.ms=9000', 'replica.lag.time.max.ms=30000')
DEFAULT_SETTINGS = []  # These precede the settings of each new node. They come from --setting and the marker network_threads.
CLOSED_LOGS = collections.deque(maxlen=10)  # Keeps the logs of closed nodes for the report of a failed test.


def read(path):
    with open(path) as file:
        return file.read()


def write_volume(folder, files):
    """Creates or updates a ConfigMap or Secret mount from {path: text}, with the links of the kubelet's AtomicWriter."""
    os.makedirs(folder, exist_ok=True)
    version = tempfile.mkdtemp(prefix='..2026_01_31_12_00_00.', dir=folder)
    for name, contents in files.items():
        os.makedirs(os.path.dirname(f'{version}/{name}'), exist_ok=True)
        with open(f'{version}/{name}', 'w') as file:
            file.write(contents)
        os.chmod(file.name, 0o440)
    previous = os.path.islink(folder + '/..data') and os.path.realpath(folder + '/..data')
    os.symlink(os.path.basename(version), folder + '/..data_tmp')
    os.rename(folder + '/..data_tmp', folder + '/..data')
    for name in set(os.listdir(version)) - set(os.listdir(folder)):
        os.symlink('..data/' + name, f'{folder}/{name}')
    if previous:
        shutil.rmtree(previous)


def open_logs():
    """Returns (title, end of the log) for each node that has been started and is not closed."""
    return [node.log_section() for node in resources.OPEN if isinstance(node, Broker) and node.starts > 0]


def wait_for(description, condition, seconds=60, max_pause_s=0.25):
    """Polls until the condition returns a true value, and returns that value.

    A condition that starts a program takes CPU time from the nodes, so a slow condition is polled less often.
    """
    end = time.monotonic() + seconds
    while True:
        started = time.monotonic()
        if result := condition():
            return result
        if time.monotonic() > end:
            logs = ''.join('\n%s:\n%s' % (title, log[-2000:]) for title, log in open_logs())
            raise AssertionError('timed out after %d s waiting for: %s%s' % (seconds, description, logs))
        time.sleep(min(0.02 + 4 * (time.monotonic() - started), max_pause_s))


class LineCounter:
    """Counts the complete lines of a growing file that start with a prefix. Each call reads only the new data."""

    def __init__(self, path, prefix):
        self.path, self.prefix = path, prefix
        self.at = self.lines = 0

    def __call__(self):
        with open(self.path, 'rb') as file:
            file.seek(self.at)
            new = file.read()
        new = new[:new.rfind(b'\n') + 1]
        self.at += len(new)
        self.lines += sum(line.startswith(self.prefix) for line in new.split(b'\n')[:-1])
        return self.lines


VIEW_COMMANDS = {'overview': 'cluster describe', 'brokers': 'broker list', 'topics': 'topic list', 'partitions': 'partition list',
                 'groups': 'group list --details', 'group': 'group describe', 'quorum': 'quorum describe',
                 'events': 'cluster describe --events', 'reassignments': 'partition list --reassignments', 'clients': 'client list',
                 'transactions': 'transaction list', 'transaction': 'transaction describe', 'users': 'user list', 'acls': 'acl list',
                 'quotas': 'quota list', 'certificates': 'cluster describe --certificates', 'configs': 'cluster describe --config',
                 'log-dirs': 'broker list --dirs', 'damage': 'partition list --damage', 'messages': 'topic tail', 'contexts': 'cluster list'}


def view_command(view):
    """Returns the words of the command that prints a view. `view` may also be a command."""
    return VIEW_COMMANDS.get(view, view).split()


def parse_listing(output):
    """Returns what a listing could read, without the element that stands for the unknown rows of an empty, incomplete one.

    Returns None if the named object is missing.
    """
    document = json.loads(output or 'null')
    if isinstance(document, dict) and document.keys() == {'error', 'message'}:
        return None
    if not isinstance(document, list):
        return document
    return [row for row in document if any(row[key] is not None for key in row.keys() - {'incomplete', 'not_checked'})]


def in_sync_of(partition):
    """Returns the ISR of a row of `barnabas partition list`, as a set."""
    return {replica['broker'] for replica in partition['replicas'] if replica['in_sync']}


def no_sampling(view):
    """Rates and response times take a second poll, which a test asks for with its own --sample."""
    return ['--sample', '0'] if view == 'brokers' else []


def kcat_options(args):
    """With -e, kcat ends after an empty fetch, which would wait for 500 ms."""
    return ['-Xfetch.wait.max.ms=50', *args] if '-e' in args else list(args)


def reserve_port(port):
    """Returns false if the port is in use or reserved. The reservation lasts until the calling test or fixture ends."""
    reservation = socket.socket(socket.AF_UNIX)
    try:
        reservation.bind('\0barnabas-test-port-%d' % port)
        with socket.socket() as probe:
            probe.bind(('127.0.0.1', port))
    except OSError as error:
        reservation.close()
        if error.errno != errno.EADDRINUSE:
            raise
        return False
    resources.register(reservation)
    return True


def free_port_range(count):
    """Returns the first of `count` consecutive unused ports below the kernel's ephemeral range.

    While a broker is down, the kernel could give a port in that range to an outgoing connection, and the broker
    could then not restart. Until the calling test or fixture ends, no other call in any process returns these ports, even if
    they are not bound.
    """
    first_ephemeral = int(read('/proc/sys/net/ipv4/ip_local_port_range').split()[0])
    while True:
        first = random.randrange(12000, max(first_ephemeral, 20000) - count)
        if all(map(reserve_port, range(first, first + count))):
            return first


def free_ports(count):
    """Returns `count` distinct ports of free_port_range()."""
    return [free_port_range(1) for _ in range(count)]


class Broker:
    """A node with a temporary data directory. Its attributes may be changed between starts.

    settings    KEY=VALUE strings. The last value of a key counts.
    software    THIS_BUILD, older_release() or KAFKA.
    host        One of a Network's hosts. By default the node uses free ports on loopback.
    own_clock   Gives the node a Clock, `clock`.
    disk_bytes  Puts the data directory on a SmallDisk, `disk`.
    """

    def __init__(self, *settings, software=THIS_BUILD, host=None, own_clock=False, disk_bytes=None, data_dir=None):
        assert not (disk_bytes and data_dir), 'disk_bytes and data_dir exclude each other'
        self.software, self.host = software, host
        self.disk = SmallDisk(disk_bytes) if disk_bytes else None
        self.root = tempfile.mkdtemp(prefix='barnabas-test.')
        self.clock = Clock(self.root) if own_clock else None
        self.data = self.disk.path if self.disk else data_dir or os.path.join(self.root, 'data')
        self.more_dirs = []  # Log directories in addition to `data`.
        self.log_dir = self.root  # The directory for the log messages.
        self.port, self.controller_port = (9092, 9093) if host else free_ports(2)
        ip_address = host.ip_address if host else '127.0.0.1'
        self.address = '%s:%d' % (ip_address, self.port)
        self.controller_address = '%s:%d' % (ip_address, self.controller_port)
        self.settings = [*DEFAULT_SETTINGS, *settings]
        self.node_id = int(dict(setting.split('=', 1) for setting in settings).get('node.id', 1))
        self.config_file = None  # A file that replaces `settings`, `address` and the directories.
        self.cluster_id, self.format_args = CLUSTER_ID, []  # For format().
        self.wrapper = []  # A command that executes the node's command, such as ['prlimit', '--nofile=64'].
        self.options = []  # Further arguments, such as '--verbose'.
        self.environment = {}  # Further variables.
        self.preload = []  # Libraries for LD_PRELOAD.
        self.process = None
        self.starts = 0
        resources.register(self)

    def on_host(self, command):
        """Returns a command that runs `command` with the node's host, clock and environment."""
        variables, preload = dict(self.environment), list(self.preload)
        if self.clock:
            variables['CLOCK_OFFSET_FILE'] = self.clock.file
            preload.append(CLOCK_SHIFTER)
        if preload:
            assert all(map(os.path.exists, preload)), 'one of %s is missing; build the target test_programs' % preload
            asan_options = variables.get('ASAN_OPTIONS', os.environ.get('ASAN_OPTIONS', ''))
            variables.update(LD_PRELOAD=':'.join(preload), ASAN_OPTIONS=asan_options + ':verify_asan_link_order=0')
        env = ['env', *('%s=%s' % pair for pair in variables.items())] if variables else []
        return [*(self.host.prefix if self.host else []), *self.wrapper, *env, *command]

    def arguments(self):
        return self.on_host(self.software.command(self) + self.options)

    def format(self, *options):
        """Formats the log directories. The first start() does so if the node runs Kafka or has `format_args`."""
        command = [*self.software.format_command(self), '--cluster-id', self.cluster_id, *self.format_args, *options]
        done = subprocess.run(self.on_host(command), capture_output=True, text=True)
        assert done.returncode == 0, 'node %d could not be formatted:\n%s%s' % (self.node_id, done.stdout, done.stderr)
        return self

    def start(self, wait=True):
        if self.starts == 0 and self.software.needs_format(self) and not os.path.exists(os.path.join(self.data, 'meta.properties')):
            self.format()
        self.starts += 1
        self.out_path = os.path.join(self.root, 'out.%d' % self.starts)
        self.log_path = os.path.join(self.log_dir, 'log.%d' % self.starts)
        with open(self.out_path, 'w') as out, open(self.log_path, 'w') as log:
            self.process = subprocess.Popen(self.arguments(), stdout=out, stderr=log, stdin=subprocess.DEVNULL)
        if wait:
            self.wait_ready()
        return self

    def wait_ready(self, seconds=None):
        end = time.monotonic() + (seconds or self.software.start_timeout_s)
        while not self.software.is_ready(self):
            if not self.is_running() or time.monotonic() > end:
                raise AssertionError('node %d did not start:\n%s' % (self.node_id, (self.out() + self.log())[-20000:]))
            time.sleep(self.software.poll_interval_s)

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def connect(self, **options):
        return Conn(self.address, **options)

    def log_section(self):
        title = 'log of node %d (%s), start %d' % (self.node_id, self.address, self.starts)
        try:
            with open(self.log_path, 'rb') as file:
                file.seek(max(os.path.getsize(self.log_path) - 6000, 0))
                return title, file.read().decode(errors='replace')
        except OSError as error:  # Some tests put the log on a disk that they break.
            return title, str(error)

    def log(self):
        return read(self.log_path)

    def wait_log(self, text):
        wait_for('node %d logs "%s"' % (self.node_id, text), lambda: text in self.log())

    def out(self):
        return read(self.out_path)

    def kill9(self):
        self.process.kill()
        self.process.wait()

    def stop(self, seconds=60):
        """Sends SIGTERM and returns the exit code."""
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
        return self.process.wait(seconds)

    def close(self):
        resources.unregister(self)
        if self.is_running():
            self.kill9()
        if self.starts > 0 and os.path.exists(self.root):
            CLOSED_LOGS.append(self.log_section())
        shutil.rmtree(self.root, ignore_errors=True)
        resources.close(self.disk)

    def kcat(self, *args, data=None, seconds=120):
        done = subprocess.run(['kcat', '-b', self.address, *kcat_options(args)], input=data, capture_output=True,
                              timeout=seconds)
        if done.returncode != 0:
            raise AssertionError('kcat %s: %s\nbroker:\n%s' % (' '.join(args), done.stderr.decode(errors='replace'),
                                                              self.log()[-4000:]))
        return done.stdout

    def console(self, view, *args, seconds=30):
        done = subprocess.run([BARNABAS, '-b', self.address, *view_command(view), '--format', 'json', *no_sampling(view), *args],
                              capture_output=True, timeout=seconds)
        if done.returncode not in (0, 3) or not done.stdout:
            raise AssertionError('barnabas, view %s: %s' % (view, done.stderr.decode()))
        return parse_listing(done.stdout)


class Cluster:
    """Nodes with the ids 1 to `count` and a static quorum. `brokers` is ordered by node id.

    controllers   The number of nodes that are also controllers; by default all.
    own_hosts     Runs each node on its own host of a new Network, `network`.
    large_frames  The option of that Network.
    node_options  The options of each Broker: software, own_clock and disk_bytes.
    """
    broker_type = Broker  # A test may add its own methods to the nodes.
    client_settings = ()  # KEY=VALUE settings for kcat and other librdkafka clients.
    console_options = ()

    def __init__(self, count, *settings, controllers=None, own_hosts=False, large_frames=False, **node_options):
        self.network = Network(count, large_frames) if own_hosts else None
        self.root = tempfile.mkdtemp(prefix='barnabas-test.')
        self.brokers = []
        for node_id in range(1, count + 1):
            if own_hosts:
                node_options['host'] = self.network.hosts[node_id]
            self.brokers.append(self.broker_type('node.id=%d' % node_id, *settings, **node_options))
        voters = self.brokers[:controllers]
        self.voters = ','.join('%d@%s' % (node.node_id, node.controller_address) for node in voters)
        for node in self.brokers:
            roles, listeners = 'broker', 'PLAINTEXT://' + node.address
            if node in voters:
                roles, listeners = 'broker,controller', listeners + ',CONTROLLER://' + node.controller_address
            after_id = node.settings.index('node.id=%d' % node.node_id) + 1
            node.settings[after_id:after_id] = ['process.roles=' + roles, 'listeners=' + listeners,
                                                'controller.listener.names=CONTROLLER', 'controller.quorum.voters=' + self.voters]
        resources.register(self)
        self.bootstrap = ','.join(broker.address for broker in self.brokers)

    def start(self):
        for broker in self.brokers:
            broker.start(wait=False)
        for broker in self.brokers:
            broker.wait_ready()
        return self

    def broker(self, node_id):
        return self.brokers[node_id - 1]

    def logs(self):
        return '\n'.join('broker %d:\n%s' % (b.node_id, b.log()[-3000:]) for b in self.brokers if b.starts > 0)

    def kcat(self, *args, data=None, seconds=120):
        settings = ['-X' + setting for setting in self.client_settings]
        done = subprocess.run(['kcat', '-b', self.bootstrap, *settings, *kcat_options(args)], input=data, capture_output=True,
                              timeout=seconds)
        if done.returncode != 0:
            raise AssertionError('kcat %s: %s\n%s' % (' '.join(args), done.stderr.decode(errors='replace'), self.logs()))
        return done.stdout

    def console(self, view, *args):
        """Returns the JSON output of the command for a view, even if it is incomplete, or None if the cluster is unreachable."""
        done = subprocess.run([BARNABAS, '-b', self.bootstrap, *self.console_options, *view_command(view), '--format', 'json', *no_sampling(view), *args],
                              capture_output=True, timeout=60)
        if done.returncode not in (0, 3):
            raise AssertionError('barnabas, view %s: %s' % (view, done.stderr.decode()))
        if done.returncode == 3 and view in ('damage', 'transactions'):
            return None  # Tests rely on what these lists do not contain.
        return parse_listing(done.stdout)

    def command(self, *args, data=''):
        """Runs a console command, which must succeed, and returns its output. The default timeout is too short for a busy machine."""
        done = subprocess.run([BARNABAS, '-b', self.bootstrap, '--timeout', '30', *self.console_options, *args], input=data,
                              capture_output=True, text=True, timeout=120, env=dict(os.environ, XDG_STATE_HOME=self.root))
        if done.returncode != 0:
            raise AssertionError('barnabas %s: %s%s\n%s' % (' '.join(args), done.stdout, done.stderr, self.logs()))
        return done.stdout

    def until(self, description, condition, seconds=60):
        """Polls until the condition returns a true value, and returns that value. Most conditions start a console, which
        takes CPU time from the brokers, so the interval grows.
        """
        started = time.monotonic()
        end = started + seconds
        while True:
            result = condition()
            if result:
                return result
            if time.monotonic() > end:
                raise AssertionError('timed out after %d s waiting for: %s\n%s\n%s' % (seconds, description, self.console('partitions'), self.logs()))
            time.sleep(min(0.1 + (time.monotonic() - started) / 10, 0.5))

    def partitions(self, topic):
        """Returns {partition number: its JSON object from `barnabas partition list`}, or {} for an unknown
        topic.
        """
        return {row['partition']: row for row in self.console('partitions') or [] if row['topic'] == topic}

    def replicas_agree(self, topic, rows):
        """Returns true if the in-sync replicas report the leaders and ISRs of `rows`.

        The console reads from the broker with the newest metadata, but a test's next request may reach another one. Only
        bootstrap servers are asked, and none if they need a login.
        """
        if '--command-config' in self.console_options:
            return True
        expected = {(topic, number): (row['leader'], in_sync_of(row)) for number, row in rows.items()}
        members = set().union(*map(in_sync_of, rows.values()))

        def view_of(node):
            with node.connect(seconds=10) as conn:
                return {key: (leader, set(isr)) for key, (leader, isr) in conn.partitions(topic).items()}
        try:
            return all(view_of(node) == expected for node in self.brokers
                       if node.node_id in members and node.address in self.bootstrap.split(','))
        except OSError:
            return False

    def wait_in_sync(self, topic, count, replicas=None, seconds=60):
        """Waits until `count` partitions each have a leader and an ISR of size `replicas` (default: all nodes), and until the
        brokers in those ISRs know that. Returns the result of partitions().
        """
        want = replicas or len(self.brokers)

        def all_in_sync():
            rows = self.partitions(topic)
            return len(rows) == count and all(
                row['leader'] and len(in_sync_of(row)) == want for row in rows.values()) and self.replicas_agree(topic, rows) and rows
        return self.until('%s: %d partitions have an ISR of size %d' % (topic, count, want), all_in_sync, seconds)

    def active_controller(self):
        quorum = self.until('a quorum leader', lambda: (self.console('quorum') or {}).get('leader'))
        return self.broker(quorum)

    def terminal(self, *args, **size):
        """Opens the console's screens in a Terminal."""
        return Terminal(shlex.join([BARNABAS, '-b', self.bootstrap, *self.console_options, *args]), **size)

    def close(self):
        resources.unregister(self)
        for broker in self.brokers:
            broker.close()
        shutil.rmtree(self.root, ignore_errors=True)
        resources.close(self.network)
