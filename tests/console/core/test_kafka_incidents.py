"""Incidents on three nodes of Apache Kafka 4.4.0: a share group and a lost quorum."""
import subprocess

import pytest

from tests.console.incident_fixture import IncidentTest
from tests.support.cluster import Cluster
from tests.support.software import KAFKA

pytestmark = [pytest.mark.long, pytest.mark.interop, pytest.mark.needs('java', 'kcat', 'tmux')]


class Incidents(IncidentTest):
    def share_group(self):
        def state():
            group, = self.cluster.console('group', 'workers') or [{}]
            return group.get('type'), [member['partitions'] for member in group.get('members') or []], [o['lag'] for o in group.get('offsets') or []]

        def has_consumed():
            self.cluster.kcat('-P', '-t', 'jobs', data=b'job\n')
            return state()[2] not in ([], [None])

        self.change('topic', 'create', 'jobs', '1', '3')
        consumer = subprocess.Popen(KAFKA.java('org.apache.kafka.tools.consumer.ConsoleShareConsumer', '--bootstrap-server', self.cluster.bootstrap,
                                         '--topic', 'jobs', '--group', 'workers'), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(consumer.wait)
        self.addCleanup(consumer.kill)
        self.cluster.until('a start offset', has_consumed, 120)
        self.cluster.until('one member without lag', lambda: state() == ('share', [[{'topic': 'jobs', 'partition': 0}]], [0]))
        consumer.terminate()
        consumer.wait()
        self.cluster.kcat('-P', '-t', 'jobs', data=b'job\n' * 500)
        self.cluster.until('a lag of 500', lambda: state() == ('share', [], [500]))
        self.expect_on_screen('5', 'workers .* share .* 500')
        self.change('group', 'reset', 'workers', 'latest')
        self.assertEqual(state(), ('share', [], [0]))

    def quorum_lost(self):
        for node in 2, 3:
            self.cluster.broker(node).kill9()
        self.expect_causes('critical', 'no controller: 2 of 3 voters unreachable')
        # A former leader knows that there is none, but a follower keeps naming the dead one.
        direct = self.barnabas('cluster', 'check', status=None, address=self.cluster.broker(1).controller_address)
        self.assertRegex(direct.stdout, 'critical +no controller|unknown .*controller . cannot be reached')

    def test_incidents(self):
        self.start(Cluster(3, 'offsets.topic.num.partitions=1', 'share.coordinator.state.topic.num.partitions=1', software=KAFKA))
        for incident in self.share_group, self.quorum_lost:
            with self.subTest(incident.__name__):
                self.terminal.keys('1')
                incident()
