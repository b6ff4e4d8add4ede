"""Helpers for the tests that read, search and produce records."""
import json
import os
import subprocess
import tempfile
import unittest

from tests.support import kafka_client
from tests.support.cluster import read, wait_for
from tests.support.programs import BARNABAS, CONSOLE_DRIVER


class RecordsTest(unittest.TestCase):
    """A subclass sets `servers` to a running Cluster. Each test has its own topic name and home directory."""

    def setUp(self):
        home = tempfile.TemporaryDirectory()
        self.addCleanup(home.cleanup)
        self.home = home.name
        self.topic = self.id().split('.test_')[-1][:16]
        self.env = dict(os.environ, XDG_STATE_HOME=self.home, XDG_CONFIG_HOME=self.home, LC_ALL='C.UTF-8')
        self.command = [BARNABAS, '-b', self.servers.bootstrap, '--timeout', '30']

    def create(self, partitions=1, replicas=1, configs=()):
        with kafka_client.Conn(self.servers.brokers[0].address) as conn:
            self.assertEqual(conn.create_topic(self.topic, partitions, replicas, configs), 0)
        for broker in self.servers.brokers:
            with kafka_client.Conn(broker.address) as conn:
                wait_for('the topic', lambda: (self.topic, 0) in conn.leaders())

    def leader(self, partition=0):
        with kafka_client.Conn(self.servers.brokers[0].address) as conn:
            return self.servers.broker(conn.leaders(self.topic)[self.topic, partition])

    def delete_records(self, before):
        with kafka_client.Conn(self.leader().address) as conn:
            conn.delete_records(self.topic, 0, before)

    def configure(self, text):
        os.makedirs(self.home + '/barnabas', exist_ok=True)
        with open(self.home + '/barnabas/console.ini', 'w') as file:
            file.write('[prod]\nbootstrap.servers = %s\n%s\n' % (self.servers.bootstrap, text))
        self.command[1:3] = ['-c', 'prod']

    def barnabas(self, *args, status=0, data=b'', program=None):
        """Returns standard output, and stores standard error in self.stderr."""
        done = subprocess.run(self.command + list(args), executable=program, input=data, capture_output=True, env=self.env, cwd=self.home,
                              timeout=120)
        self.stderr = done.stderr.decode()
        self.assertEqual(done.returncode, status, self.stderr)
        self.assertNotIn('Sanitizer', self.stderr)
        return done.stdout.decode()

    def start(self, verb, *args):
        process = subprocess.Popen(['timeout', '--foreground', '120', *self.command, 'topic', verb, self.topic, *args], env=self.env, text=True,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.terminate)
        return process

    def produce(self, *args, **options):
        return self.barnabas('topic', 'produce', self.topic, *args, **options)

    def consume(self, *args, **options):
        return [json.loads(line) for line in self.barnabas('topic', 'consume', self.topic, '--format', 'json', *args, **options).splitlines()]

    def values(self, *args, **options):
        return [record['value'] for record in self.consume(*args, **options)]

    def screens(self, *steps):
        """Returns the screen after each step. A step that starts with : or / is typed; any other lists keys."""
        with open(self.home + '/script', 'w') as file:
            for i, step in enumerate(steps):
                file.write(('type %s\nkeys Enter\n' if step[0] in ':/' else 'keys %s\n') % step + 'save-screen %d\n' % i)
        self.barnabas('--no-recording', '--script', 'script', program=CONSOLE_DRIVER)
        return [read('%s/%d' % (self.home, i)) for i in range(len(steps))]
