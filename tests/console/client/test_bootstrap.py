"""The console reaches a live bootstrap address that comes after silent ones, as kafka-topics 4.4.0 does.

Nothing is timed: there are so many silent addresses that trying them one after another could not end within the timeout.
"""
import os
import socket
import subprocess
import unittest

import pytest

from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS

pytestmark = pytest.mark.needs('unshare')
SILENT = ['127.0.1.%d' % number for number in range(1, 81)]
LIVE = '127.0.1.200'  # getaddrinfo() would sort 127.0.0.1 first.


class SilentAddresses(unittest.TestCase):
    def setUp(self):
        self.servers = Cluster(1)
        self.addCleanup(self.servers.close)
        broker = self.servers.broker(1)
        broker.settings = [setting.replace('PLAINTEXT://127.0.0.1', 'PLAINTEXT://' + LIVE) for setting in broker.settings]
        self.port = broker.port
        self.servers.start()
        for host in SILENT:
            # A full accept queue drops further attempts, as a host does that is switched off.
            self.enterContext(socket.create_server((host, self.port), backlog=0))
            self.enterContext(socket.create_connection((host, self.port)))

    def create_topic(self, hosts, prefix=()):
        bootstrap = ','.join('%s:%d' % (host, self.port) for host in hosts)
        done = subprocess.run([*prefix, BARNABAS, '-b', bootstrap, '--timeout', '60', 'topic', 'create', 'orders'],
                              capture_output=True, text=True, env=dict(os.environ, XDG_STATE_HOME=self.servers.root))
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_entries_of_the_list(self):
        self.create_topic([*SILENT, LIVE])

    def test_addresses_of_one_name(self):
        hosts = os.path.join(self.servers.root, 'hosts')
        with open(hosts, 'w') as file:
            file.writelines(host + ' kafka.test\n' for host in [*SILENT[:20], LIVE])
        private = ['unshare', '-rm', 'sh', '-c', 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
        if LIVE not in subprocess.run([*private, 'getent', 'ahosts', 'kafka.test'], capture_output=True, text=True).stdout:
            self.skipTest('needs a private /etc/hosts')
        self.create_topic(['kafka.test'], private)
