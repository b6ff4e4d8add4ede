"""Three nodes lose all their disks, and a new cluster restores them with the commands of common/docs/backup.md.

STORE is `directory` (the default), `azurite`, or a kind of server in tests/support/s3_server.py.
"""
import shlex
import tempfile
import time
import unittest

import pytest

from tests.support import guide_steps
from tests.support.azurite import Azurite
from tests.support.backup_fixture import TARGET, TIERED, BackupCluster, Transaction
from tests.support.s3_server import S3Server
from tests.support.variants import Variant

pytestmark = pytest.mark.needs('kcat')
STORE = 'directory'
TRANSACTIONAL = [('orders', 0), ('orders', 1), ('plain', 0), ('state', 0)]
DIVERGING = [('unclean', 0), ('unclean-plain', 0)]
PARTITIONS = TRANSACTIONAL + DIVERGING
TOPICS = sorted(dict(PARTITIONS))


class Disaster(unittest.TestCase):
    maxDiff = None

    def write_transactions(self, old):
        """Two transactions overlap, and stay open for longer than the target, so that they can span segments."""
        for topic, partition in PARTITIONS:
            old.write(topic, partition, 'first')
        old.wait_backed_up(*TOPICS)
        aborted = Transaction(old, 'aborted', TRANSACTIONAL)
        committed = Transaction(old, 'committed', TRANSACTIONAL)
        time.sleep(1)
        aborted.end(False)
        committed.end(True)
        Transaction(old, 'aborted-again', TRANSACTIONAL).end(False)

    def compact(self, old):
        """Returns the records of the topic before compaction."""
        old.write('state', 0, 'newer', 5)
        old.kcat('-P', '-t', 'state', '-K:', '-Z', data=b'key-7:\n')
        old.wait_backed_up('state')
        records = old.read('state')
        old.run('topic alter state min.compaction.lag.ms=0 --confirm state')
        old.until('compaction', lambda: len(old.read('state')) == 10)
        return records

    def elect_uncleanly(self, old):
        """Broker 1 backs up records that broker 2 lacks, and broker 2 then writes others at their offsets."""
        topics = dict(DIVERGING)
        old.run('cluster alter remote.backup.election.timeout.ms=0 --confirm cluster')  # Broker 2 would load them.
        for topic in topics:
            old.run('partition reassign %s-0 1,2 --confirm %s' % (topic, topic))
        old.broker(2).stop()
        for topic in topics:
            old.write(topic, 0, 'discarded', 30)
        old.wait_backed_up(*topics)
        old.broker(1).stop()
        old.broker(2).start()
        for topic in topics:
            old.until('an unclean election', lambda: old.partitions(topic).get(0, {}).get('leader') == 2 or
                      old.attempt('partition elect --unclean %s-0 --confirm %s-0' % (topic, topic)).returncode == 0)
            old.write(topic, 0, 'elected')
        old.broker(1).start()
        old.wait_in_sync('orders', 3)

    def follow_guide(self, new, step):
        return ''.join(new.run(shlex.join(words[1:])) for words in guide_steps.commands('backup.md', 'Recovering from a disaster', step, {}))

    @pytest.mark.slow
    def test_all_disks_are_lost(self):
        store = ({'rsm.config.storage.root': self.enterContext(tempfile.TemporaryDirectory())} if STORE == 'directory'
                 else self.enterContext(Azurite() if STORE == 'azurite' else S3Server(STORE)).settings())
        old = BackupCluster(self, 3, store, 'cluster-1/')
        old.run('topic create orders 3 3 retention.ms=30d ' + TIERED)  # One partition stays empty.
        old.run('topic create plain 1 3 ' + TARGET)
        old.run('topic create state 1 3 cleanup.policy=compact min.cleanable.dirty.ratio=0 min.compaction.lag.ms=1h ' + TARGET)
        old.run('topic create unclean 1 3 min.insync.replicas=1 ' + TIERED)
        old.run('topic create unclean-plain 1 3 min.insync.replicas=1 ' + TARGET)
        self.write_transactions(old)
        uncompacted = self.compact(old)
        self.elect_uncleanly(old)
        old.run('topic truncate orders-0 13 --confirm orders')  # This is within an aborted batch.
        old.run('topic truncate plain-0 4 --confirm plain')
        old.wait_backed_up(*TOPICS)
        old.commit('billing', 'orders', 0, 25)
        old.commit('ahead', 'orders', 1, 5)
        old.wait_for_checkpoint()

        # The last records of `orders` never reach the store, although a group has consumed them.
        old.run('topic alter orders remote.backup.target.ms=1h local.retention.ms=1h')
        old.write('orders', 1, 'exposed')
        acknowledged = time.monotonic()
        unfinished = Transaction(old, 'unfinished', [('orders', 0), ('plain', 0)])
        old.commit('ahead', 'orders', 1, old.read('orders', 1)[-1].offset + 1)
        old.commit('later', 'orders', 0, 25)
        old.until('saved offsets', lambda: 'groups: 3' in old.attempt('backup list').stdout)
        old.until('saved log starts', lambda: [row['log_start_offset'] for row in old.rows('backup list orders plain')] == [13, 0, 0, 4])
        original = {key: old.read(*key) for key in PARTITIONS}
        reported = {(topic, number): row for topic in TOPICS for number, row in old.partitions(topic).items()}
        age_ms = (time.monotonic() - acknowledged) * 1000
        self.assertGreaterEqual(old.status('orders')['exposure_ms'], age_ms)
        for broker in old.brokers:
            broker.process.kill()
        old.close()

        new = BackupCluster(self, 3, store, 'cluster-2/')
        self.assertRegex(self.follow_guide(new, 3), r'(?s)borrow.*orders-0  offsets 13 to 42.*orders-2  no records.*nothing was changed')
        self.assertEqual(new.partitions('orders'), {})
        self.follow_guide(new, 4)
        restored = {key: new.read(*key) for key in PARTITIONS}
        for key in PARTITIONS:
            expected = [record for record in original[key] if record.offset < reported[key]['backup']['end_offset']]
            self.assertTrue(expected, key)
            self.assertEqual({record.value.split('-')[0] for record in restored[key]} & {'aborted', 'discarded', 'unfinished'}, set())
            self.assertEqual(restored[key], expected, key)
            self.assertGreater(new.partitions(key[0])[key[1]]['leader_epoch'], reported[key]['leader_epoch'])
        self.assertLess(set(restored['state', 0]), set(uncompacted))
        lost = [record for key in PARTITIONS for record in original[key] if record not in restored[key]]
        self.assertEqual([record.value for record in lost], ['exposed-%d' % i for i in range(10)])
        self.assertEqual(new.committed('billing', 'orders', 0), 25)
        self.assertEqual(new.committed('ahead', 'orders', 1), 5)
        self.assertEqual(new.committed('later', 'orders', 0), 13)
        self.assertIn('retention.ms=2592000000', new.run('topic describe orders'))

        # The restored topics accept transactions, and no longer need the source after a take-over.
        later = Transaction(new, 'later', [('orders', 0), ('plain', 0)])
        later.end(True)
        self.assertGreater(later.producer[0], unfinished.producer[0])
        self.follow_guide(new, 6)
        self.assertEqual({row['restore']['borrowed_segments'] for row in new.rows('backup describe')}, {0})
        for key in ('orders', 0), ('plain', 0):
            new.until('the new records', lambda: new.read(*key)[-1].value == 'later-9')
            self.assertEqual(new.read(*key)[:-10], restored[key])


minio = Variant('long', 'disaster', STORE='minio')
seaweedfs = Variant('long', 'disaster', STORE='seaweedfs')
garage = Variant('long', 'disaster', STORE='garage')
azurite = Variant('long', 'disaster', STORE='azurite')
