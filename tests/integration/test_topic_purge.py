"""After a confirmed `topic purge`, a search of every file and object finds no record (common/docs/backup.md)."""
import subprocess
import tempfile
import unittest

import pytest

from tests.support.backup_fixture import TIERED, BackupCluster, Transaction
from tests.support.s3_server import S3Server

pytestmark = pytest.mark.needs('kcat')
MARKER = 'a-record-to-erase'


class Purge(unittest.TestCase):
    def start(self, count, *settings):
        self.store = self.enterContext(tempfile.TemporaryDirectory())
        self.cluster = BackupCluster(self, count, {'rsm.config.storage.root': self.store}, 'one/', 'log.journal.bytes=4194304', *settings)
        return self.cluster

    def search(self):
        places = [self.store, *(broker.data for broker in self.cluster.brokers)]
        return subprocess.run(['grep', '-rlsF', MARKER, *places], capture_output=True, text=True).stdout

    def fill_journal(self):
        self.cluster.until('a record in a journal', lambda: self.cluster.write('orders', 0, MARKER) or '.barnabas-journal' in self.search())

    @pytest.mark.slow
    def test_one_broker_is_down(self):
        c = self.start(3)
        c.run('topic create orders 1 3 ' + TIERED)
        c.run('topic create other 1 3')
        self.fill_journal()
        c.wait_backed_up('orders')
        c.run('topic alter orders local.retention.ms=1h')
        c.write('orders', 0, MARKER)
        c.write('other', 0, 'kept')
        Transaction(c, 'open', [('orders', 0)])
        self.assertIn(self.store, self.search())
        c.broker(3).stop()
        c.run('topic delete orders --confirm orders')
        self.assertRegex(c.run('topic purge orders --confirm orders --timeout 4', 1), 'not confirmed.*broker 3 is down.* 0 done(?!(?s:.*)To continue)(?s:.*)waiting: ')
        self.assertIn('broker 3 is down', c.rows('topic list --deleted')[0]['purge'])
        self.assertIn(str(c.broker(3).data), self.search())
        c.broker(3).start()
        self.assertIn('no registered broker has', c.run('topic purge orders --confirm orders'))
        self.assertEqual(self.search(), '')
        self.assertEqual(c.rows('topic list --deleted'), [])
        self.assertEqual(len(c.read('other')), 10)

    @pytest.mark.slow
    def test_only_a_deleted_or_purged_topic_is_accepted(self):
        c = self.start(1)
        purge = 'topic purge orders --confirm orders'
        c.run('topic create orders 1 1')
        self.assertIn('delete it first', c.run(purge, 1))
        c.run('topic delete orders --confirm orders')
        first_id = c.rows('topic list --deleted')[0]['topic_id']
        self.assertIn('holds no deleted topic ordres', c.run('topic purge ordres --confirm ordres', 1))
        c.run(purge)
        self.assertIn('already purged', c.run(purge))
        c.run('topic create orders 1 1')
        self.assertIn('delete it first', c.run(purge, 1))
        c.run('topic purge %s --confirm %s' % (first_id, first_id))
        c.run('topic delete orders --confirm orders')
        c.run('topic create orders 1 1')
        c.run(purge)
        self.assertRegex(c.run(purge), '(?s)already purged.*Current state: .*existing topic of this name keeps')

    @pytest.mark.long
    @pytest.mark.disaster
    def test_a_renamed_tiered_topic_on_s3(self):
        s3 = self.enterContext(S3Server())
        c = BackupCluster(self, 1, s3.settings(), 'one/')
        c.run('topic create orders 1 1 ' + TIERED)
        c.write('orders', 0, MARKER)
        c.wait_backed_up('orders')
        c.run('topic delete orders --confirm orders')
        c.run('topic undelete orders --as renamed')
        c.run('topic purge orders --confirm orders', 1)
        c.run('topic delete renamed --confirm renamed')
        topic_id = c.rows('topic list --deleted')[0]['topic_id']
        self.assertEqual(s3.request('PUT', 'one/orders-%s/0/late.log' % topic_id, body=b'x')[0], 200)
        s3.kill()
        self.assertIn('not confirmed', c.run('topic purge renamed --confirm renamed --timeout 4', 1))
        s3.start()
        c.run('topic purge renamed --confirm renamed --timeout 90')
        self.assertEqual([key for key in s3.keys() if topic_id in key], [])

    @pytest.mark.long
    @pytest.mark.tenants
    def test_only_an_administrator_sees_the_source_of_a_copy(self):
        c = self.start(1, 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'allow.everyone.if.no.acl.found=true')
        c.run('topic create orders 1 1 ' + TIERED)
        c.write('orders', 0, MARKER)
        c.wait_backed_up('orders')
        c.run('backup restore orders --as copy --no-groups')
        c.run('backup claim --borrowed copy')
        c.run('topic delete copy --confirm copy')
        self.assertIn('restored from orders', c.run('topic purge copy --confirm copy'))
        c.run('acl create ANONYMOUS Describe,ClusterAction cluster --confirm cluster')
        preview = c.run('topic purge copy --dry-run', 1)
        self.assertIn('already purged', preview)
        self.assertNotIn('orders', preview)

    def test_after_the_hold_has_ended(self):
        c = self.start(1)
        c.run('topic create orders 1 1')
        self.fill_journal()
        c.run('topic delete orders --confirm orders')
        c.run('cluster alter deleted.topic.retention.ms=0 --confirm cluster')
        c.until('the audit line', lambda: 'audit: the controller ended the hold of deleted topic orders' in c.broker(1).log())
        self.assertIn('was lowered', c.broker(1).log())
        self.assertIn('--unheld', c.run('topic purge orders --confirm orders', 1))
        c.run('topic create orders 1 1')
        self.assertIn('but loses its notes', ' '.join(c.run('topic purge orders --unheld --dry-run').split()))
        c.run('topic purge orders --confirm orders --unheld')
        self.assertEqual(self.search(), '')
        c.until('the audit line', lambda: 'finished the purge of topic orders' in c.broker(1).log())
