"""Compares the CPU time of two consoles on one real cluster of 100,000 partitions.

    python3 -m tests.bench.console.list_cpu BASELINE_CONSOLE [--standard-apis]

Refresh: both consoles show the same screen at the same time, while 1 % of the partitions are written and committed.
Key press: refreshing is paused, the list is sorted by rec/s, and filters that both consoles understand are typed key by key.
The exit status is 1 if a target is missed. BARNABAS and BARNABASD name the programs, which should be release builds.
"""
import argparse
import fcntl
import os
import pathlib
import pty
import struct
import subprocess
import sys
import termios
import threading
import time

from tests.bench.broker_helpers import wait_for
from tests.bench.console.large_cluster import Workload, report, run_workload
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster
from tests.support.programs import BARNABAS

INTERVAL_S, SETTLE_S, TIMEOUT_S = 1, 5, 30
MAX_REFRESH_RATIO, MAX_KEY_RATIO = 1.1, 1.5  # Against release 0.12.0. A key takes about 1 ms, which varies by 40 %.
# Filters that select all rows, a few and none.
FILTERS = 'orders', 'events.004', 'zz|yy'


class Console:
    def __init__(self, command, folder):
        self.terminal, side = pty.openpty()
        self.output = b''
        fcntl.ioctl(self.terminal, termios.TIOCSWINSZ, struct.pack('HHHH', 38, 132, 0, 0))
        self.process = subprocess.Popen(
            ['setsid', '--ctty', *command], stdin=side, stdout=side, stderr=side,
            env=dict(os.environ, TERM='xterm-256color', LC_ALL='C.UTF-8', XDG_STATE_HOME=folder, XDG_CONFIG_HOME=folder))
        os.close(side)
        threading.Thread(target=self.read_output, daemon=True).start()

    def read_output(self):
        try:
            while output := os.read(self.terminal, 1 << 16):
                self.output += output
        except OSError:  # The console has ended.
            pass

    def read_proc(self, name):
        return pathlib.Path('/proc/%d/%s' % (self.process.pid, name)).read_text()

    def cpu_ms(self):
        return int(self.read_proc('schedstat').split()[0]) / 1e6

    def press(self, keys):
        """Waits until the console has drawn and sleeps again."""
        self.output = b''
        os.write(self.terminal, keys.encode())
        deadline = time.monotonic() + TIMEOUT_S
        while not self.output or ') S ' not in self.read_proc('stat'):
            assert time.monotonic() < deadline and self.process.poll() is None, (keys, self.output[-2000:])
            time.sleep(0.01)

    def expect(self, text):
        """Ctrl+L repaints, so that the output has whole words."""
        wait_for(text, lambda: self.press('\f') or time.sleep(0.2) or text.encode() in self.output, TIMEOUT_S)

    def measure_keys(self):
        """Returns the mean CPU time of a key, in ms."""
        self.press(':sort rec/s\r')
        self.expect('▼')
        self.press(':refresh --pause\r')
        self.expect('PAUSED')
        time.sleep(INTERVAL_S)  # A poll may be under way.
        total_ms = 0
        for text in FILTERS:
            self.press('/')
            before_ms = self.cpu_ms()
            for key in text:
                self.press(key)
            total_ms += self.cpu_ms() - before_ms
            self.press('\x15\r')
        self.press(':refresh --pause\r')
        return total_ms / len(''.join(FILTERS))


def compare(what, times_ms, target):
    old, new = times_ms
    return report('%s: %.1f ms, baseline %.1f ms, ratio %.2f (target: at most %g)' % (what, new, old, new / old, target), new <= target * old)


def measure(consoles, workload, refreshes):
    results = []
    for console in consoles:
        console.expect('Topics')
    run_workload(workload, 2 * SETTLE_S, INTERVAL_S)
    for key, screen in ('1', 'overview'), ('3', 'topics'), ('4', 'partitions'), ('5', 'groups'):
        for console in consoles:
            console.press(key + '\f')
            console.expect(screen)
        run_workload(workload, SETTLE_S, INTERVAL_S)
        before, start = [console.cpu_ms() for console in consoles], time.monotonic()
        run_workload(workload, refreshes * INTERVAL_S, INTERVAL_S)
        count = (time.monotonic() - start) / INTERVAL_S
        results.append(compare(screen + ', refresh', [(c.cpu_ms() - ms) / count for c, ms in zip(consoles, before)], MAX_REFRESH_RATIO))
        if key != '1':
            results.append(compare(screen + ', key press', [console.measure_keys() for console in consoles], MAX_KEY_RATIO))
    return all(results)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('baseline', help='the console to compare with')
    parser.add_argument('--standard-apis', action='store_true', help='poll as on Apache Kafka')
    parser.add_argument('--partitions', type=int, default=100000, help='default: 100,000')
    parser.add_argument('--replicas', type=int, default=3, help='also the number of brokers (default: 3)')
    parser.add_argument('--groups', type=int, default=30, help='default: 30')
    parser.add_argument('--refreshes', type=int, default=15, help='for each screen (default: 15)')
    options = parser.parse_args()
    options.active = options.partitions // 100
    cluster = Cluster(options.replicas, 'offsets.topic.replication.factor=%d' % options.replicas, 'log.index.size.max.bytes=4096', *KAFKA_TIMEOUTS)
    consoles = []
    try:
        workload = Workload(cluster.start(), options)
        workload.step()
        arguments = ['-b', cluster.bootstrap, '--interval', str(INTERVAL_S)] + ['--standard-apis'] * options.standard_apis
        for name, program in ('baseline', options.baseline), ('current', BARNABAS):
            consoles.append(Console([program, *arguments], os.path.join(cluster.root, name)))
        return 0 if measure(consoles, workload, options.refreshes) else 1
    finally:
        for console in consoles:
            console.process.kill()
            console.process.wait()
        cluster.close()


if __name__ == '__main__':
    sys.exit(main())
