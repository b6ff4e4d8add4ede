"""After a confirmed `topic purge`, a search of every file and object finds no record (broker/docs/deleted-topics.md)."""
import subprocess
import tempfile
import unittest

import pytest

from tests.support.backup_fixture import TIERED, BackupCluster, Transaction

pytestmark = pytest.mark.needs('kcat')
MARKER = 'a-record-to-erase'


class Purge(unittest.TestCase):
    def start(self, count):
        self.store = self.enterContext(tempfile.TemporaryDirectory())
        self.cluster = BackupCluster(self, count, {'rsm.config.storage.root': self.store}, 'one/', 'log.journal.bytes=4194304')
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
        c.run('topic alter-config orders local.retention.ms=1h')
        c.write('orders', 0, MARKER)
        c.write('other', 0, 'kept')
        Transaction(c, 'open', [('orders', 0)])
        self.assertIn(self.store, self.search())
        c.broker(3).stop()
        c.run('topic delete orders --confirm orders')
        self.assertRegex(c.run('topic purge orders --confirm orders --timeout 4', 1), 'not confirmed.*broker 3 is down.* 0 done(?!(?s:.*)To resume)(?s:.*)waiting: ')
        self.assertIn('broker 3 is down', c.rows('topic list-deleted')[0]['purge'])
        self.assertIn(str(c.broker(3).data), self.search())
        c.broker(3).start()
        self.assertIn('erased on every', c.run('topic purge orders --confirm orders'))
        self.assertEqual(self.search(), '')
        self.assertEqual(c.rows('topic list-deleted'), [])
        self.assertEqual(len(c.read('other')), 10)

    def test_after_the_hold_has_ended(self):
        c = self.start(1)
        c.run('topic create orders 1 1')
        self.fill_journal()
        c.run('topic delete orders --confirm orders')
        c.run('cluster alter-config deleted.topic.retention.ms=0 --confirm cluster')
        c.until('the audit line', lambda: 'audit: the controller ended the hold of deleted topic orders' in c.broker(1).log())
        self.assertIn('was lowered', c.broker(1).log())
        self.assertIn('check the spelling', c.run('topic purge orders --confirm orders'))
        self.assertEqual(self.search(), '')
        c.until('the audit line', lambda: 'finished the purge of topic orders' in c.broker(1).log())
