"""Starts and stops broker processes for tests. Remaining brokers are killed when the script exits."""
import atexit
import errno
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

BARNABASD = os.environ.get('BARNABASD', 'build/release/broker/barnabasd')
BARNABAS = os.environ.get('BARNABAS', 'build/release/console/barnabas')
# The console with --mock and --script, from the same build directory.
CONSOLE_DRIVER = os.path.abspath(os.path.join(os.path.dirname(BARNABAS), '../tests/console/console_driver'))
# Forces num.network.threads, whose default depends on the number of cores, and uses the threads whatever the load.
NETWORK_THREADS = os.environ.get('NETWORK_THREADS')
ALWAYS_OFFLOAD = 'network.threads.min.load.percent=0'
# Lets the controller drain and fill brokers until the host's disk is 94 % full.
ANY_DISK_USAGE = 'self.healing.disk.threshold.percent=99'
# Setting these defaults explicitly turns off the faster failure detection. A broker that is delayed for a few seconds
# then keeps its leaderships and stays in its ISRs.
KAFKA_TIMEOUTS = ('broker.session.timeout.ms=9000', 'replica.lag.time.max.ms=30000')
LIVE = []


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


def wait_for(description, condition, seconds=60):
    """Polls until the condition returns a true value, and returns that value."""
    end = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > end:
            logs = ''.join('\nnode %d:\n%s' % (node.node_id, node.log()[-2000:]) for node in LIVE if node.starts > 0)
            raise AssertionError('timed out after %d s waiting for: %s%s' % (seconds, description, logs))
        time.sleep(0.02)
    return result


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
                 'events': 'cluster list-events', 'reassignments': 'partition list-reassignments', 'clients': 'client list',
                 'transactions': 'transaction list', 'transaction': 'transaction describe', 'users': 'user list', 'acls': 'acl list',
                 'quotas': 'quota list', 'certificates': 'cluster list-certificates', 'configs': 'cluster describe-config',
                 'log-dirs': 'broker list-dirs', 'damage': 'partition list-damage', 'messages': 'topic tail', 'contexts': 'cluster list'}


def view_command(view):
    """Returns the words of the command that prints a view. `view` may also be a command."""
    return VIEW_COMMANDS.get(view, view).split()


def parse_listing(output):
    """Returns what a listing could read, without the element that stands for the unknown rows of an empty, incomplete one."""
    document = json.loads(output or 'null')
    if not isinstance(document, list):
        return document
    return [row for row in document if any(row[key] is not None for key in row.keys() - {'incomplete', 'not_checked'})]


def no_sampling(view):
    """Rates and response times take a second poll, which a test asks for with its own --sample."""
    return ['--sample', '0'] if view == 'brokers' else []


def free_ports(count):
    """Returns `count` distinct unused ports below the kernel's ephemeral range.

    While a broker is down, the kernel could give a port in that range to an outgoing connection, and the broker
    could then not restart. Until this process ends, no other call in any test returns these ports, even if they
    are not bound.
    """
    first_ephemeral = int(read('/proc/sys/net/ipv4/ip_local_port_range').split()[0])
    ports = []
    while len(ports) < count:
        port = random.randrange(12000, max(first_ephemeral, 20000))
        reservation = socket.socket(socket.AF_UNIX)
        try:
            reservation.bind('\0barnabas-test-port-%d' % port)
            with socket.socket() as probe:
                probe.bind(('127.0.0.1', port))
        except OSError as error:
            reservation.close()
            if error.errno != errno.EADDRINUSE:
                raise
        else:
            reservation.detach()  # The descriptor stays open.
            ports.append(port)
    return ports


class Broker:
    """A barnabasd process on loopback with a temporary data directory."""

    def __init__(self, *settings, data_dir=None):
        self.root = tempfile.mkdtemp(prefix='barnabas-test.')
        self.data = data_dir or os.path.join(self.root, 'data')
        self.more_dirs = []  # Log directories in addition to `data`.
        self.log_dir = self.root  # The directory for the log messages.
        self.port = free_ports(1)[0]
        self.address = '127.0.0.1:%d' % self.port
        self.settings = (['num.network.threads=' + NETWORK_THREADS, ALWAYS_OFFLOAD] if NETWORK_THREADS else []) + list(settings)
        self.node_id = int(dict(setting.split('=', 1) for setting in settings).get('node.id', 1))
        self.process = None
        self.starts = 0
        LIVE.append(self)

    def arguments(self):
        args = [BARNABASD, '--data-dir', ','.join([self.data, *self.more_dirs]), '--set', 'listeners=PLAINTEXT://' + self.address]
        for setting in self.settings:
            args += ['--set', setting]
        return args

    def start(self, wait=True):
        self.starts += 1
        self.out_path = os.path.join(self.root, 'out.%d' % self.starts)
        self.log_path = os.path.join(self.log_dir, 'log.%d' % self.starts)
        with open(self.out_path, 'w') as out, open(self.log_path, 'w') as log:
            self.process = subprocess.Popen(self.arguments(), stdout=out, stderr=log, stdin=subprocess.DEVNULL)
        if wait:
            self.wait_ready()
        return self

    def wait_ready(self, seconds=60):
        end = time.monotonic() + seconds
        while 'address' not in read(self.out_path):
            if self.process.poll() is not None or time.monotonic() > end:
                raise AssertionError('broker did not start:\n' + self.log())
            time.sleep(0.01)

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
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        shutil.rmtree(self.root, ignore_errors=True)
        if self in LIVE:
            LIVE.remove(self)

    def kcat(self, *args, data=None, seconds=120):
        done = subprocess.run(['kcat', '-b', self.address] + list(args), input=data, capture_output=True,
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
    """A cluster of combined broker/controller nodes on loopback. `brokers` is ordered by node id."""
    broker_type = Broker
    client_settings = ()  # KEY=VALUE settings for kcat and other librdkafka clients.
    console_options = ()

    def __init__(self, count, *settings):
        self.root = tempfile.mkdtemp(prefix='barnabas-test.')
        ports = free_ports(2 * count)
        voters = ','.join('%d@127.0.0.1:%d' % (i + 1, ports[count + i]) for i in range(count))
        self.brokers = []
        for i in range(count):
            broker = self.broker_type(
                'node.id=%d' % (i + 1), 'process.roles=broker,controller',
                'listeners=PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d' % (ports[i], ports[count + i]),
                'controller.listener.names=CONTROLLER', 'controller.quorum.voters=' + voters, *settings)
            broker.port = ports[i]
            broker.address = '127.0.0.1:%d' % broker.port
            broker.controller_address = '127.0.0.1:%d' % ports[count + i]
            self.brokers.append(broker)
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
        done = subprocess.run(['kcat', '-b', self.bootstrap, *settings, *args], input=data, capture_output=True, timeout=seconds)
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
        """Runs a console command, which must succeed, and returns its output."""
        done = subprocess.run([BARNABAS, '-b', self.bootstrap, *self.console_options, *args], input=data, capture_output=True,
                              text=True, timeout=120, env=dict(os.environ, XDG_STATE_HOME=self.root))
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

    def wait_in_sync(self, topic, count, replicas=None, seconds=60):
        """Waits until `count` partitions each have a leader and an ISR of size `replicas` (default: all nodes)."""
        want = replicas or len(self.brokers)

        def all_in_sync():
            rows = self.partitions(topic)
            return len(rows) == count and all(
                row['leader'] and sum(r['in_sync'] for r in row['replicas']) == want for row in rows.values()) and rows
        return self.until('%s: %d partitions have an ISR of size %d' % (topic, count, want), all_in_sync, seconds)

    def active_controller(self):
        quorum = self.until('a quorum leader', lambda: (self.console('quorum') or {}).get('leader'))
        return self.broker(quorum)

    def close(self):
        for broker in self.brokers:
            broker.close()
        shutil.rmtree(self.root, ignore_errors=True)


def close_all():
    for broker in list(LIVE):
        broker.close()


atexit.register(close_all)


def need(*programs):
    """Skips the script (exit code 77) if a required program is missing."""
    missing = [name for name in programs if shutil.which(name) is None]
    if missing:
        print('SKIPPED: needs ' + ', '.join(missing))
        sys.exit(77)
