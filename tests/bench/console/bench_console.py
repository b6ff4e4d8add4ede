"""Benchmarks the console against a mock cluster, by default of 10,000 topics, 40,000 partitions and 2,000 groups.

    python3 -m tests.bench.console.bench_console [BUILD_DIR [TOPICS [GROUPS]]]

Reports startup time, key-to-redraw latency with fast and slow brokers, terminal output per refresh, memory, CPU
and request rate. The mock runs in a separate process, so its CPU time is excluded. The last step measures the
CPU load that the console's polling puts on a real barnabasd.

The targets are the first screen in 200 ms, a key in 50 ms, 64 MB, 2,000 bytes per idle refresh, and on each broker
20 requests/s and 1 % of a core.
"""
import fcntl
import json
import os
import pty
import re
import select
import signal
import statistics
import struct
import subprocess
import sys
import tempfile
import termios
import time

from tests.support.cluster import Broker
from tests.support.programs import BUILD
from tests.support.software import Barnabas

BUILD_DIR = sys.argv[1] if len(sys.argv) > 1 else str(BUILD)
TOPICS = int(sys.argv[2]) if len(sys.argv) > 2 else 10000
GROUPS = int(sys.argv[3]) if len(sys.argv) > 3 else 2000
BROKERS = 6


def cluster(folder, **more):
    path = os.path.join(folder, 'cluster.json')
    topics = [{'name': 'topic-%d', 'count': TOPICS, 'partitions': 4, 'replicas': 3, 'min_insync': 2, 'rate': 2.5}]
    groups = [{'name': 'group-%d', 'count': GROUPS, 'topic': 'topic-%d', 'members': 2, 'lag': 30}]
    with open(path, 'w') as out:
        json.dump({'cluster_id': 'large', 'brokers': BROKERS, 'topics': topics, 'groups': groups, **more}, out)
    return path


def cpu_seconds(pid):
    with open('/proc/%d/stat' % pid) as stat:
        fields = stat.read().rsplit(')', 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK')


class Mock:
    def __init__(self, path):
        self.process = subprocess.Popen([BUILD_DIR + '/tests/support/mock_cluster', path], stdout=subprocess.PIPE, text=True)
        self.bootstrap = self.process.stdout.readline().strip()

    def counts(self):
        self.process.send_signal(signal.SIGUSR1)
        counts = {}
        for line in self.process.stdout:
            if line == 'end\n':
                return counts
            name, count = line.split()
            counts[name] = int(count)
        raise RuntimeError('the mock cluster exited')

    def close(self):
        self.process.terminate()
        self.process.wait()


class Console:
    """Runs the console on a pseudo-terminal and counts the bytes that it writes."""

    def __init__(self, bootstrap, folder):
        self.started = time.monotonic()
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.environ.update(TERM='xterm-256color', LC_ALL='C.UTF-8', XDG_STATE_HOME=folder)
            os.execv(BUILD_DIR + '/console/barnabas', ['barnabas', '-b', bootstrap])
        fcntl.ioctl(self.fd, termios.TIOCSWINSZ, struct.pack('HHHH', 50, 160, 0, 0))
        self.bytes = 0

    def read(self, seconds):
        """Returns the available output, waiting up to `seconds` for some to arrive."""
        ready, _, _ = select.select([self.fd], [], [], seconds)
        data = os.read(self.fd, 1 << 16) if ready else b''
        self.bytes += len(data)
        return data

    def until(self, pattern, seconds=30):
        seen = b''
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            seen += self.read(0.05)
            if re.search(pattern, seen):
                return time.monotonic()
        raise RuntimeError('timed out waiting for output matching %r' % pattern)

    def drain(self, seconds):
        before = self.bytes
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.read(0.05)
        return self.bytes - before

    def key(self, key):
        """Presses a key and returns the seconds until the first byte of output."""
        while self.read(0):
            pass
        began = time.monotonic()
        os.write(self.fd, key)
        while not self.read(5):
            raise RuntimeError('no redraw after key %r' % key)
        return time.monotonic() - began

    def cpu_seconds(self):
        return cpu_seconds(self.pid)

    def memory(self):
        with open('/proc/%d/status' % self.pid) as status:
            return int(re.search(r'VmHWM:\s+(\d+)', status.read()).group(1)) / 1024

    def close(self):
        os.kill(self.pid, signal.SIGTERM)
        os.waitpid(self.pid, 0)
        os.close(self.fd)


def key_latency(console, count=40):
    """Measures the time from a cursor key press to the redraw. All "down" presses come before the "up" presses,
    because alternating them could leave the screen unchanged.
    """
    times = []
    for key in (b'j', b'k'):
        for _ in range(count):
            times.append(console.key(key) * 1000)
            console.drain(0.035)  # The pause spreads the key presses over the refresh cycle.
    return 'median %.1f ms, max %.1f ms' % (statistics.median(times), max(times))


def measure_polling_cost(folder, seconds=30):
    """Measures the CPU use of an idle broker, with and without a console showing the partitions view."""
    node = Broker(software=Barnabas(BUILD_DIR + '/broker/barnabasd')).start()
    broker, bootstrap = node.process, node.address
    barnabas = [BUILD_DIR + '/console/barnabas', '-b', bootstrap]
    subprocess.run(barnabas + ['cluster', 'check', '--wait', '--timeout', '30'], check=True, stdout=subprocess.DEVNULL)
    for i in range(TOPICS * 4 // 1000):
        subprocess.run(barnabas + ['topic', 'create', 'watched-%d' % i, '1000', '1'], check=True, stdout=subprocess.DEVNULL)
    console = None
    spent = []
    for watched in (False, True):
        if watched:
            console = Console(bootstrap, folder)
            console.until(rb'Data flow')
            os.write(console.fd, b'4')
            console.drain(10)
        before = cpu_seconds(broker.pid)
        if watched:
            console.drain(seconds)
        else:
            time.sleep(seconds)
        spent.append((cpu_seconds(broker.pid) - before) * 100 / seconds)
    console.close()
    broker.terminate()
    broker.wait()
    print('a broker with %d partitions, CPU: %.2f %% idle, %.2f %% with a console connected' % (TOPICS * 4 // 1000 * 1000, spent[0], spent[1]))


def main():
    with tempfile.TemporaryDirectory() as folder:
        mock = Mock(cluster(folder))
        console = Console(mock.bootstrap, folder)
        painted = console.until(rb'barnabas') - console.started
        filled = console.until(rb'Data flow') - console.started
        print('%d topics, %d partitions, %d groups, %d brokers; load %.1f' % (TOPICS, TOPICS * 4, GROUPS, BROKERS, os.getloadavg()[0]))
        print('first screen %.0f ms, first cluster data %.0f ms' % (painted * 1000, filled * 1000))
        os.write(console.fd, b'4')
        console.until(rb'topic-0')
        console.drain(5)
        print('partitions screen, key-to-redraw latency: ' + key_latency(console))
        before, cpu, began = mock.counts(), console.cpu_seconds(), time.monotonic()
        written = console.drain(20)
        spent = time.monotonic() - began
        after = mock.counts()
        requests = {name: after[name] - before.get(name, 0) for name in after if after[name] != before.get(name, 0)}
        print('idle: %.0f bytes of terminal output per refresh (2 s), %.2f CPU-s per minute' %
              (written / (spent / 2), (console.cpu_seconds() - cpu) * 60 / spent))
        print('polling: %.1f requests/s per broker; %s' % (sum(requests.values()) / spent / BROKERS, requests))
        os.write(console.fd, b'5')
        console.drain(5)
        print('groups screen, key-to-redraw latency: ' + key_latency(console))
        console.drain(60)
        print('memory after %.0f s: %.1f MiB peak' % (time.monotonic() - console.started, console.memory()))
        console.close()
        mock.close()
        mock = Mock(cluster(folder, faults=[{'delay_ms': 5000}]))
        console = Console(mock.bootstrap, folder)
        console.until(rb'barnabas')
        os.write(console.fd, b'4')
        console.drain(1)
        times = []
        for key in (b'3', b'1', b'2', b'5', b'4', b'?', b'?') * 4:
            times.append(console.key(key) * 1000)
            console.drain(0.3)
        print('with responses delayed by 5 s, key-to-redraw latency: median %.1f ms, max %.1f ms' % (statistics.median(times), max(times)))
        console.close()
        mock.close()
        measure_polling_cost(folder)


if __name__ == '__main__':
    main()
