"""Pauses a follower under an acks=all producer. The follower must leave the ISR because of lag, without being
fenced, and rejoin after SIGCONT. tests/console/core/test_ui_with_real_cluster.py checks how the console displays this.
"""
import signal
import subprocess
import time
import unittest

import pytest

from tests.support.cluster import Cluster
from tests.support.programs import SEQUENCE_PRODUCER

pytestmark = pytest.mark.needs('kcat')


class Lag(unittest.TestCase):
    def setUp(self):
        self.servers = Cluster(3, 'num.partitions=1', 'default.replication.factor=3', 'min.insync.replicas=2',
                               'replica.lag.time.max.ms=2000', 'broker.session.timeout.ms=600000').start()
        self.producer = subprocess.Popen([SEQUENCE_PRODUCER, self.servers.bootstrap, 'n', '1000000000', '500'],
                                         stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.stopped = None
        # Wait for the first record, or the producer's initialization could block on the paused broker.
        self.servers.until('writing', lambda: (self.servers.partitions('n').get(0) or {}).get('high_watermark'))
        row = self.servers.wait_in_sync('n', 1)[0]
        # Choose a follower that is not the active controller.
        busy = {row['leader'], self.servers.active_controller().node_id}
        self.follower = [r['broker'] for r in row['replicas'] if r['broker'] not in busy][0]

    def tearDown(self):
        if self.stopped is not None:
            self.stopped.send_signal(signal.SIGCONT)
        self.producer.kill()
        self.producer.wait()
        self.servers.close()

    def row(self):
        return self.servers.until('the partition', lambda: self.servers.partitions('n').get(0))

    def replica(self):
        return [r for r in self.row()['replicas'] if r['broker'] == self.follower][0]

    @pytest.mark.slow
    def test_stopped_follower(self):
        self.stopped = self.servers.broker(self.follower).process
        self.stopped.send_signal(signal.SIGSTOP)
        started = time.monotonic()
        self.servers.until('the follower leaves the ISR', lambda: not self.replica()['in_sync'])
        print('the paused follower left the ISR after %.1f s' % (time.monotonic() - started), flush=True)
        leader, high_watermark = self.row()['leader'], self.servers.until('a high watermark', lambda: self.row()['high_watermark'])
        self.servers.broker(leader).wait_log('lagged for longer than replica.lag.time.max.ms')
        self.servers.until('writes continue', lambda: (self.row()['high_watermark'] or 0) > high_watermark + 1000)
        self.assertEqual(self.row()['leader'], leader)
        self.stopped.send_signal(signal.SIGCONT)
        self.stopped = None
        started = time.monotonic()
        self.servers.wait_in_sync('n', 1)
        print('the resumed follower rejoined the ISR after %.1f s' % (time.monotonic() - started), flush=True)
        self.producer.send_signal(signal.SIGTERM)
        self.assertEqual(self.producer.wait(60), 0)

        def has_caught_up():
            row = self.row()
            return {(r['lag'], r['end_offset']) for r in row['replicas']} == {(0, row['high_watermark'])}
        self.servers.until('every replica ends at the high watermark', has_caught_up)
