"""Puts a real cluster into an incident, and compares the live overview with `barnabas cluster check`."""
import os
import re
import struct
import subprocess
import time
import unittest

from tests.support.cluster import wait_for
from tests.support.kafka_client import Conn, text
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

EXIT_STATUS = {'notice': 0, 'warning': 1, 'critical': 2}


def sized(data):
    return struct.pack('>i', len(data)) + data


def advised_commands(output):
    return re.findall(r": (barnabas (?:[^;'\\\n]|\\.|'[^']*')*)", output)


def run_in_shell(command):
    path = os.path.dirname(BARNABAS) + os.pathsep + os.environ['PATH']
    return subprocess.run(['bash', '-c', command], env=dict(os.environ, PATH=path), capture_output=True, text=True, timeout=120)


class IncidentTest(unittest.TestCase):
    def start(self, cluster):
        self.cluster = cluster
        self.addCleanup(cluster.close)
        cluster.start()
        self.terminal = Terminal('%s -b %s --interval 0.5' % (BARNABAS, cluster.bootstrap), 200, 50)
        self.addCleanup(self.terminal.close)

    def barnabas(self, *args, status=0, address=None):
        done = subprocess.run([BARNABAS, '-b', address or self.cluster.bootstrap, *args], capture_output=True, text=True, timeout=120)
        if status is not None:
            self.assertEqual(done.returncode, status, (args, done.stdout, done.stderr))
        return done

    def change(self, *args):
        self.barnabas('--timeout', '60', *args)

    def expect_output(self, args, status, *patterns, address=None):
        """Repeats a command until it has the exit status and prints all patterns."""
        end = time.monotonic() + 60
        while True:
            done = self.barnabas(*args, status=None, address=address)
            if done.returncode == status and all(re.search(pattern, done.stdout, re.MULTILINE) for pattern in patterns):
                return
            self.assertLess(time.monotonic(), end, (patterns, done))
            time.sleep(0.2)

    def expect_causes(self, severity, *causes):
        self.expect_output(['cluster', 'check'], EXIT_STATUS[severity], *['^%s +%s' % (severity, cause) for cause in causes])
        for cause in causes:
            self.terminal.expect('%s +%s' % (severity, cause), 60)

    def expect_on_screen(self, keys, *patterns):
        self.terminal.keys(*keys)
        for pattern in patterns:
            self.terminal.expect(pattern, 60)
        self.terminal.keys('1')

    def commit(self, group, topic, offset, join=True):
        """Commits an offset of partition 0. With `join`, a member keeps that partition and never commits again."""
        partition = struct.pack('>i', 1) + text(topic) + struct.pack('>ii', 1, 0)

        def attempt():
            with Conn(self.cluster.broker(1).address) as conn:
                error, node = conn.find_coordinator(group)
            if error:
                return False
            with Conn(self.cluster.broker(node).address) as conn:
                generation, member = -1, ''
                if join:
                    subscription = struct.pack('>hi', 0, 1) + text(topic) + sized(b'')
                    joined = conn.call('JoinGroup', 2, GroupId=group, SessionTimeoutMs=900000, RebalanceTimeoutMs=1000,
                                       ProtocolType='consumer', Protocols=[dict(Name='range', Metadata=subscription)])
                    if joined['ErrorCode']:
                        return False
                    generation, member = joined['GenerationId'], joined['MemberId']
                    conn.call('SyncGroup', 0, GroupId=group, GenerationId=generation, MemberId=member,
                              Assignments=[dict(MemberId=member, Assignment=b'\0\0' + partition + sized(b''))])
                return conn.commit_offsets(group, topic, {0: offset}, generation, member) == {0: 0}
        wait_for('group %s commits' % group, attempt)
