"""Tests the console with a KIP-848 consumer group: members, assignments and offset reset.

The test runs on Apache Kafka and on Barnabas.
"""
import json
import os
import subprocess
import time
import unittest

import pytest

from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD

pytestmark = [pytest.mark.long, pytest.mark.interop, pytest.mark.needs('java', 'kcat')]
TOPIC, GROUP, PARTITIONS = 'orders', 'modern', 4


class Groups(unittest.TestCase):
    software = KAFKA

    def setUp(self):
        self.broker, = Cluster(1, 'offsets.topic.replication.factor=1', 'group.consumer.heartbeat.interval.ms=500',
                               'group.consumer.min.heartbeat.interval.ms=500', software=self.software).start().brokers
        self.address = self.broker.address
        self.consumers = []

    def tearDown(self):
        for consumer in self.consumers:
            consumer.kill()
            consumer.wait()
        self.broker.close()

    def barnabas(self, *args, codes=(0, 1)):
        done = subprocess.run([BARNABAS, '-b', self.address, '--timeout', '60', *args], capture_output=True, text=True, timeout=90,
                              env={**os.environ, 'XDG_STATE_HOME': self.broker.root, 'XDG_CONFIG_HOME': self.broker.root})
        self.assertIn(done.returncode, codes, done.stderr)
        return done.stdout

    def group(self):
        """Returns the group's JSON, or None if the group does not exist yet."""
        return next(iter(json.loads(self.barnabas('group', 'describe', GROUP, '--format', 'json', codes=(0, 1, 3)) or '[]')), None)

    def until(self, condition, seconds=120):
        end = time.monotonic() + seconds
        while not condition(self.group()):
            self.assertLess(time.monotonic(), end, self.group())
            time.sleep(0.2)
        return self.group()

    def consume(self):
        self.consumers.append(subprocess.Popen(
            KAFKA.java('org.apache.kafka.tools.consumer.ConsoleConsumer', '--bootstrap-server', self.address, '--topic', TOPIC, '--group',
                        GROUP, '--from-beginning', '--command-property', 'group.protocol=consumer', '--command-property',
                        'auto.commit.interval.ms=100'), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

    def test_members_assignment_and_reset(self):
        self.barnabas('topic', 'create', TOPIC, str(PARTITIONS))
        text = ''.join('%d\n' % i for i in range(400)).encode()
        subprocess.run(['kcat', '-P', '-b', self.address, '-t', TOPIC], input=text, check=True, timeout=60)
        self.consume()
        self.consume()
        group = self.until(lambda g: g and g['members'] and len(g['members']) == 2 and g['state'] == 'Stable'
                           and sum(o['committed'] or 0 for o in g['offsets']) == 400)
        self.assertEqual((group['type'], group['protocol'], group['members_behind']), ('consumer', 'uniform', 0))
        self.assertEqual(group['epoch'], group['assigned_epoch'])
        assigned = [part['partition'] for member in group['members'] for part in member['partitions']]
        self.assertEqual(sorted(assigned), list(range(PARTITIONS)))
        self.assertEqual({len(member['partitions']) for member in group['members']}, {2})
        self.assertIn('the group has 2 active members', self.barnabas('group', 'reset', GROUP, 'earliest'))
        for consumer in self.consumers:
            consumer.terminate()
        self.until(lambda g: g['members'] == [] and g['state'] == 'Empty')
        self.assertIn('Reset: ', self.barnabas('group', 'reset', GROUP, 'earliest'))
        self.assertEqual(sum(o['committed'] for o in self.group()['offsets']), 0)
        self.barnabas('change', 'undo', 'last')
        self.assertEqual(sum(o['committed'] for o in self.group()['offsets']), 400)


class GroupsOnBarnabas(Groups):
    software = THIS_BUILD
