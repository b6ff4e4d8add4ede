"""An operator's questions, counted in keystrokes and seconds, on the demo's cluster with the demo's traffic. Each is asked from the first
screen, at 80x24, as it stands when the console is opened."""
import configparser
import os
import signal
import subprocess
import threading
import time
import unittest

import apache  # finds tests/integration
import cluster
from tmux import Terminal

INI = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', '..', 'conf', 'demo', 'broker.ini')


def demo_settings():
    ini = configparser.ConfigParser()
    ini.read(INI)
    own = ('process.roles', 'controller.listener.names')  # the cluster's
    return ['%s=%s' % item for item in ini['broker'].items() if item[0] not in own]


class Questions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.servers = cluster.Cluster(3, *demo_settings()).start()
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
        groups = cls.servers.console('groups') or []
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
        self.terminal = Terminal('%s -b %s' % (cluster.BARNABAS, self.servers.bootstrap), columns=80, rows=24)
        self.terminal.expect('records/s')

    def tearDown(self):
        self.terminal.close()

    def ask(self, question, most_keys, *steps):
        """Each step: a key, and what the screen then says."""
        began = time.monotonic()
        for key, answer in steps:
            self.terminal.keys(key)
            said = self.terminal.expect(answer)
        seconds = time.monotonic() - began
        print('%s: keys %d, seconds %.1f: %s' % (question, len(steps), seconds, said.group(0).strip()))
        self.assertLessEqual(len(steps), most_keys)
        return seconds

    def test_1_is_a_broker_safe_to_restart(self):
        self.ask('is broker 2 safe to restart', 2, ('2', r'^ +2 +127.* yes\b'))

    def test_2_evacuate_and_restore(self):
        self.ask('evacuate broker 1 and restore it', 6, ('2', r'^ +1 +127.* up'), ('E', '^y: '), ('y', r'^(Evacuated|Done).*$'),
                 ('Escape', 'restart'), ('E', '^y: '), ('y', r'^(Restored|Undone|Done).*$'))

    def test_3_which_follower_lags(self):
        self.terminal.keys('4')  # its lag is counted from what it said when it was last looked at
        self.terminal.expect(r'^letters .*\b3:[0-9]')
        self.terminal.keys('1')
        stopped = self.servers.broker(3).process
        stopped.send_signal(signal.SIGSTOP)
        try:
            self.servers.until('an ISR without it', lambda: all(
                not r['in_sync'] for row in self.servers.partitions('letters').values() for r in row['replicas'] if r['broker'] == 3))
            self.terminal.expect('^health +(warning|critical)')
            seconds = self.ask('which follower lags', 2, ('4', 'barnabas partitions'), ('!', r'^letters .*\b3:<?[1-9][0-9]*.*$'))
            self.assertLess(seconds, 5)
        finally:
            stopped.send_signal(signal.SIGCONT)
            self.servers.wait_in_sync('letters', 6)

    def test_4_why_is_a_group_stuck(self):
        for client in self.clients:
            client.send_signal(signal.SIGSTOP)
        self.terminal.keys('5')
        self.terminal.expect('^readers .* (stalled|stopped)', seconds=60)
        self.terminal.keys('1')
        self.terminal.expect('records/s')
        self.ask('why is group readers stuck', 3, ('5', '^readers'), ('Enter', r'^letters .*(stalled|stopped).*$'))


if __name__ == '__main__':
    unittest.main(verbosity=2)
