"""Tests that the client history checker detects each injected anomaly and accepts valid histories."""
import unittest

from tests.support import client_history
from tests.support.client_history import Writer


def lines_of(*acked):
    """Builds a producer history from one (partition, acknowledged offset) pair per record."""
    return ['send %d %d 0' % (i, partition) for i, (partition, _) in enumerate(acked)] + \
        ['ok %d %d %d 0' % (i, partition, offset) for i, (partition, offset) in enumerate(acked) if offset is not None]


class Anomalies(unittest.TestCase):
    def setUp(self):
        # Starts from a valid history: six records in two partitions, four of them consumed.
        self.lines = lines_of((0, 0), (1, 0), (0, 1), (1, 1), (0, 2), (1, 2))
        self.final = [(0, 0, 'a:0'), (0, 1, 'a:2'), (0, 2, 'a:4'), (1, 0, 'a:1'), (1, 1, 'a:3'), (1, 2, 'a:5')]
        self.reads = [(0, 0, 'a:0'), (1, 1, 'a:3'), (0, 1, 'a:2'), (1, 2, 'a:5')]
        self.idempotent = True

    def verify(self):
        return client_history.verify([Writer('a', self.lines, self.idempotent)], {'r': self.reads}, self.final)

    def assert_anomalies(self, *anomalies):
        self.assertEqual(sorted(self.verify()), sorted(anomalies))

    def test_valid(self):
        self.assert_anomalies()

    def test_valid_with_unknown_and_failed(self):
        self.lines += ['send 6 0 0', 'info 6 0 0 timed out', 'send 7 0 0', 'fail 7 0 0 never left']
        self.assert_anomalies()
        self.final.append((0, 3, 'a:6'))
        self.assert_anomalies()

    def test_lost_write(self):
        self.final.remove((0, 1, 'a:2'))
        self.reads.remove((0, 1, 'a:2'))
        self.assert_anomalies('lost-write', 'hole')

    def test_unseen(self):
        self.final.remove((0, 2, 'a:4'))
        self.assert_anomalies('unseen')

    def test_lost_read(self):
        self.lines += ['send 6 0 0', 'info 6 0 0 timed out']
        self.reads += [(0, 2, 'a:4'), (0, 3, 'a:6')]
        self.assert_anomalies('lost-read')

    def test_wrong_offset(self):
        self.lines = lines_of((0, 0), (1, 0), (0, 1), (1, 1), (0, 2), (1, 3))
        self.assert_anomalies('wrong-offset')

    def test_offset_not_known(self):
        """librdkafka reports success without an offset when it infers delivery from a later acknowledgement."""
        self.lines = lines_of((0, 0), (1, 0), (0, -1001), (1, 1), (0, 2), (1, 2))
        self.assert_anomalies()
        self.final.remove((0, 1, 'a:2'))
        self.reads.remove((0, 1, 'a:2'))
        self.assert_anomalies('lost-write', 'hole')

    def test_inconsistent_offsets(self):
        self.lines += ['send 6 0 0', 'info 6 0 0 timed out']
        self.reads[2] = (0, 1, 'a:6')
        self.assert_anomalies('inconsistent-offsets')

    def test_duplicate(self):
        self.final.append((0, 3, 'a:4'))
        self.assert_anomalies('duplicate')

    def test_duplicate_allowed_without_idempotence(self):
        self.idempotent = False
        self.final.append((0, 3, 'a:0'))
        self.assert_anomalies()

    def test_phantom(self):
        self.final.append((0, 3, 'b:0'))
        self.assert_anomalies('phantom')

    def test_phantom_of_another_partition(self):
        self.lines += ['send 6 1 0', 'info 6 1 0 timed out']
        self.final.append((0, 3, 'a:6'))
        self.assert_anomalies('phantom')

    def test_g1a(self):
        self.lines += ['send 6 0 0', 'fail 6 0 0 never left']
        self.final.append((0, 3, 'a:6'))
        self.assert_anomalies('G1a')

    def test_nonmonotonic_send(self):
        self.lines = lines_of((0, 0), (1, 0), (0, 2), (1, 1), (0, 1), (1, 2))
        self.final[1:3] = [(0, 1, 'a:4'), (0, 2, 'a:2')]
        self.reads[2] = (0, 2, 'a:2')
        self.assertIn('nonmonotonic-send', self.verify())

    def test_reordered(self):
        self.lines += ['send 6 0 0', 'send 7 0 0', 'info 6 0 0 timed out', 'info 7 0 0 timed out']
        self.final += [(0, 3, 'a:7'), (0, 4, 'a:6')]
        self.assert_anomalies('reordered')

    def test_nonmonotonic_poll(self):
        self.reads.append((1, 1, 'a:3'))
        self.assert_anomalies('nonmonotonic-poll')

    def test_poll_skip(self):
        self.reads.remove((0, 1, 'a:2'))
        self.reads.append((0, 2, 'a:4'))
        self.assert_anomalies('poll-skip')

    def test_hole(self):
        self.lines += ['send 6 0 0', 'info 6 0 0 timed out']
        self.final.append((0, 4, 'a:6'))
        self.assert_anomalies('hole')

    def test_explains(self):
        self.final.remove((0, 2, 'a:4'))
        self.assertEqual(client_history.explain(self.verify()), 'unseen (1)\n    0@2: a:4')
