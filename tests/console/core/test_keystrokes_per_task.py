"""Measures common operator tasks in keystrokes and seconds on the demo cluster. Each starts at the overview, at
80x24.
"""
import configparser
import os
import signal
import subprocess
import threading
import time
import unittest

import pytest

from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

INI = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', '..', '..', 'conf', 'demo', 'broker.ini')


def demo_settings():
    ini = configparser.ConfigParser()
    ini.read(INI)
    # The Cluster fixture supplies these two settings, so the demo's values are skipped.
    own = ('process.roles', 'controller.listener.names')
    return ['%s=%s' % item for item in ini['broker'].items() if item[0] not in own]


class OperatorTasks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(3, *demo_settings()).start()
        cls.clients = []
        cls.done = threading.Event()
        servers = cls.servers.bootstrap
        cls.producer = subprocess.Popen(['kcat', '-P', '-E', '-b', servers, '-t', 'letters', '-X', 'sticky.partitioning.linger.ms=0'],
                                        stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        cls.writer = threading.Thread(target=cls.write)
        cls.writer.start()
        cls.servers.wait_in_sync('letters', 6)
        for member in 1, 2:
            cls.clients.append(subprocess.Popen(
                ['kcat', '-E', '-b', servers, '-X', 'client.id=reader-%d' % member, '-X', 'auto.offset.reset=earliest', '-G', 'readers', 'letters'],
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        cls.servers.until('a group that has committed', cls.committed)

    @classmethod
    def write(cls):
        while not cls.done.wait(0.1):
            cls.producer.stdin.write(b'a line\n' * 20)
            cls.producer.stdin.flush()

    @classmethod
    def committed(cls):
        groups = cls.servers.console('groups', '--sample', '0') or []
        return [g for g in groups if g['group'] == 'readers' and len([o for o in g['offsets'] or [] if o['committed']]) == 6]

    @classmethod
    def tearDownClass(cls):
        cls.done.set()
        cls.writer.join()
        for client in cls.clients + [cls.producer]:
            client.kill()
            client.wait()
        cls.producer.stdin.close()
        cls.servers.close()

    def setUp(self):
        self.terminal = Terminal('%s -b %s' % (BARNABAS, self.servers.bootstrap), columns=80, rows=24)
        self.terminal.expect('Records/s')

    def tearDown(self):
        self.terminal.close()

    def run_task(self, task, max_keys, *steps):
        """Runs (key, expected screen pattern) steps, and prints the elapsed seconds."""
        began = time.monotonic()
        for key, pattern in steps:
            self.terminal.keys(key)
            match = self.terminal.expect(pattern)
        seconds = time.monotonic() - began
        print('%s: keys %d, seconds %.1f: %s' % (task, len(steps), seconds, match.group(0).strip()))
        self.assertLessEqual(len(steps), max_keys)

    @pytest.mark.slow
    def test_1_is_a_broker_safe_to_restart(self):
        self.run_task('is broker 2 safe to restart', 2, ('2', r'^ +2 +up .* yes\b'))

    def test_2_evacuate_and_restore(self):
        self.run_task('evacuate broker 1 and restore it', 13, ('2', r'^ +1 +up '), ('a', 'evacuate'), ('e', 'list: e'), ('v', 'list: ev'),
                      ('Enter', '^y: '), ('y', r'^(Evacuated|Done).*$'),
                      ('Escape', 'restart'), ('a', 'return'), ('r', 'list: r'), ('e', 'list: re'), ('t', 'list: ret'),
                      ('Enter', '^y: '), ('y', r'^(Restored|Undone|Done).*$'))

    def test_3_which_follower_lags(self):
        # Open the partitions view before pausing broker 3. The console computes the lag of an unresponsive
        # follower from the last offset that it sampled.
        self.terminal.keys('4')
        self.terminal.expect(r'^ +3 +(leader|follower) +yes +\d')
        self.terminal.keys('1')
        stopped = self.servers.broker(3).process
        stopped.send_signal(signal.SIGSTOP)
        try:
            self.servers.until('broker 3 leaves every ISR', lambda: all(
                not r['in_sync'] for row in self.servers.partitions('letters').values() for r in row['replicas'] if r['broker'] == 3))
            self.terminal.expect('^(warning|critical)')
            self.run_task('which follower lags', 2, ('4', 'barnabas partitions'), ('!', r'^letters .*\bbroker 3\b.*$'))
        finally:
            stopped.send_signal(signal.SIGCONT)
            self.servers.wait_in_sync('letters', 6)

    @pytest.mark.slow
    def test_4_why_is_a_group_stuck(self):
        # Until a group's commit interval is known, a stall takes longer to report than the members' sessions last.
        totals = set()

        def has_committed_repeatedly():
            totals.update(sum(offset['committed'] or 0 for offset in group['offsets']) for group in self.committed())
            return len(totals) > 6
        self.servers.until('several commits of each member', has_committed_repeatedly)
        for client in self.clients:
            client.send_signal(signal.SIGSTOP)
        self.terminal.keys('5')
        self.terminal.expect('^readers .* (stalled|stopped)', seconds=60)
        self.terminal.keys('1')
        self.terminal.expect('Records/s')
        self.run_task('why is group readers stuck', 3, ('5', '^readers'), ('Enter', r'^letters .*(stalled|stopped).*$'))
