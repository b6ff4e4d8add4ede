"""Restore points undo the accidents that erased the backups of release 0.10.0, and a purge erases them."""
import json
import tempfile
import time
import unittest
from datetime import datetime, timezone
from pathlib import Path

import pytest

from tests.support import guide_steps
from tests.support.backup_fixture import TARGET, TIERED, BackupCluster, Transaction

pytestmark = [pytest.mark.needs('kcat'), pytest.mark.slow]
KINDS = {'plain': TARGET, 'tiered': TIERED}


def now():
    return datetime.fromtimestamp(time.time(), timezone.utc).isoformat(timespec='milliseconds')


class RestorePoints(unittest.TestCase):
    def setUp(self):
        self.store = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = BackupCluster(self, 1, {'rsm.config.storage.root': str(self.store)}, 'one/')
        self.command = self.cluster.run

    def fill(self, topic, settings, *labels):
        if settings is not None:
            self.command('topic create %s 1 1 %s' % (topic, settings))
        for label in labels:
            self.cluster.write(topic, 0, label)
            end = self.cluster.read(topic)[-1].offset + 1
            self.wait_for_point(topic, 'end_offset', end)
        return self.cluster.read(topic)

    def wait_for_point(self, topic, field, value):
        self.cluster.until('%s %s of %s' % (field, value, topic), lambda: [
            row[field] for row in self.cluster.rows('backup list ' + topic)] == [value])

    def stores(self, text, topic='*'):
        def contains(path):
            try:
                return text.encode() in path.read_bytes()
            except FileNotFoundError:
                return False
        return any(map(contains, self.store.glob('one/%s-*/*/*.log' % topic)))

    def restored(self, topic, at, name='copy'):
        self.command('backup restore %s --at %s --as %s --no-groups remote.backup.target.ms=-1' % (topic, at, name))
        return self.cluster.read(name)

    def compact(self, topic):
        self.command('topic alter %s cleanup.policy=compact min.cleanable.dirty.ratio=0 --confirm %s' % (topic, topic))
        self.cluster.until('an archive', lambda: list(self.store.glob('one/barnabas.backup/*/*/0/archive-*[0-9]')) and
                           self.cluster.rows('backup list ' + topic)[0]['segments'] == 1)

    def test_a_wrong_retention_is_undone_with_the_earlier_settings(self):
        for topic, settings in KINDS.items():
            records, before = self.fill(topic, settings, 'a', 'b'), now()
            self.command('topic alter %s retention.ms=1 --confirm %s' % (topic, topic))
            self.wait_for_point(topic, 'log_start_offset', 20)
            self.assertEqual(self.restored(topic, before, topic + '.copy'), records)
            self.assertNotRegex(self.command('cluster export --prefix %s.copy' % topic), r'(?<!local\.)retention\.ms\W+1\b')

    def test_going_back_as_in_the_guide(self):
        records, before = self.fill('orders', TARGET, 'a'), now()
        self.command('topic truncate orders --confirm orders')
        self.wait_for_point('orders', 'log_start_offset', 10)
        for words in guide_steps.commands('backup.md', 'Going back in time', 1, {}) + guide_steps.commands(
                'backup.md', 'Going back in time', 2, {'14:30': before}):
            self.cluster.command(*words[1:], '--timeout', '30')
        self.assertEqual(self.cluster.read('orders-before'), records)
        again = 'backup restore orders --as orders-before --no-groups --dry-run --at '
        self.assertIn('requested earlier', self.command(again + before))
        self.assertIn('choose another name', self.command(again + now(), 1))

    def test_each_listed_point_can_be_restored(self):
        self.fill('orders', TIERED, 'a')
        Transaction(self.cluster, 'aborted', [('orders', 0)]).end(False)
        records = self.fill('orders', None, 'b')
        points = self.cluster.rows('backup list orders --points')
        self.assertLessEqual({10, 31}, {point['end_offset'] for point in points})
        for number, point in enumerate(points):
            self.assertEqual(self.restored('orders', point['at'], 'copy%d' % number),
                             [record for record in records if record.offset < point['end_offset']])
        row = next(row for row in self.cluster.rows('backup list') if row['topic'] == 'orders')
        self.assertEqual((row['points'], row['stored_bytes']), (len(points), points[-1]['size_bytes']))
        self.assertRegex(self.command('backup restore orders --as early --at 2d', 1), 'no restore point at or before')
        self.assertIn('--at', self.command('backup restore orders --at 17', 2))

    def test_a_bad_compaction_is_undone_unless_its_archive_is_lost(self):
        records, before = self.fill('orders', TARGET, 'a', 'b'), now()
        self.compact('orders')
        self.assertEqual(self.restored('orders', before), records)
        archive = min(self.store.glob('one/barnabas.backup/*/*/0/archive-*'))
        archive.unlink()
        message = ' '.join(self.command('backup restore orders --as other --at ' + before, 1).split())
        self.assertIn(archive.name, message)
        nearest = message.split('nearest usable point is --at ')[1][:24]
        self.assertEqual(self.restored('orders', nearest, 'other'), records[10:])

    def test_a_purge_erases_deleted_records(self):
        self.fill('orders', TARGET, 'secret', 'public')
        self.assertIn('backup purge', self.command('topic truncate orders 10 --confirm orders'))
        self.wait_for_point('orders', 'log_start_offset', 10)
        self.command('backup purge orders', 1)
        self.assertIn('up to 0 records', self.command('backup purge orders --before 1h --confirm orders'))
        self.assertEqual(self.cluster.rows('backup list orders --points')[0]['log_start_offset'], 0)
        self.assertTrue(self.stores('secret'))
        self.assertEqual(json.loads(self.command('backup purge orders --dry-run --format json'))['consequences']['records'], 10)
        self.command('backup purge orders --confirm orders')
        self.assertIn('cannot be undone', self.command('change undo last', 1))
        self.cluster.until('the erasure', lambda: not self.stores('secret'))
        before = now()
        self.command('topic truncate orders --confirm orders')
        self.wait_for_point('orders', 'log_start_offset', 20)
        self.assertEqual(len(self.restored('orders', before)), 10)

    def test_a_deleted_topic_keeps_its_points_until_it_is_purged(self):
        self.command('cluster alter %s deleted.topic.retention.ms=0 --confirm cluster' % TARGET)
        records, before = self.fill('orders', '', 'first'), now()
        self.assertIn('restore points', self.command('topic delete orders --confirm orders'))
        self.assertIn('backup restore', self.command('topic undelete orders', 1))
        self.fill('orders', '', 'second', 'third')
        self.assertEqual(self.restored('orders', before), records)
        self.assertIsNotNone(self.cluster.rows('topic list --deleted')[0]['backup_expires_ms'])
        self.command('topic purge orders --confirm orders')
        self.cluster.until('the erasure', lambda: not self.stores('first'))
        self.assertTrue(self.stores('second'))
        self.assertIn('topics such as orders', self.command('cluster alter remote.backup.target.ms --confirm cluster', 1))
        self.assertIn('must be at least', self.command('cluster alter remote.backup.target.ms=0 --confirm cluster', 1))
        self.assertIn('for one broker', self.command('broker alter 1 remote.backup.target.ms=1h', 1))

    def test_a_deletion_uploads_the_newest_records_or_says_so(self):
        for topic in 'orders', 'late':
            self.fill(topic, 'remote.backup.target.ms=1h')
            self.wait_for_point(topic, 'end_offset', 0)
            self.cluster.write(topic, 0, 'newest')
        records = self.cluster.read('orders')
        self.command('topic delete orders --confirm orders')
        self.assertEqual(self.restored('orders', now()), records)
        (self.store / 'one').rename(self.store / 'away')
        (self.store / 'one').touch()
        self.assertIn('may lack the newest records', ' '.join(self.command('topic delete late --confirm late', 1).split()))
        self.assertEqual({row['topic']: row['incomplete_partitions'] for row in self.cluster.rows('topic list --deleted')},
                         {'orders': 0, 'late': 1})
        self.command('change undo last')
        self.assertEqual(len(self.cluster.read('late')), 10)

    def test_a_bulk_deletion_reports_an_incomplete_upload(self):
        self.command('topic create late 1 1 remote.backup.target.ms=1h')
        self.wait_for_point('late', 'end_offset', 0)
        self.cluster.kcat('-P', '-t', 'late', data=b'newest\n')
        (self.store / 'one').rename(self.store / 'away')
        (self.store / 'one').touch()
        delete = 'topic delete --filter topic=late '
        name = next(word for word in self.command(delete + '--dry-run').split() if word.startswith('1-topic'))
        self.assertIn('may lack the newest records', ' '.join(self.command(delete + '--confirm ' + name, 1).split()))

    def test_a_purge_spares_borrowed_segments(self):
        records = self.fill('orders', TIERED, 'a', 'b')
        self.command('backup restore orders --as first --borrow --no-groups')
        self.wait_for_point('first', 'end_offset', 20)
        self.command('backup restore first --as second --borrow --no-groups')
        self.fill('orders', None, 'later')
        for topic in 'first', 'orders':
            self.command('topic delete %s --confirm %s' % (topic, topic))
        self.assertRegex(self.command('topic purge first --confirm first', 1), '(?s)spared: second.*Stopped.*until you purge orders')
        self.assertRegex(self.command('topic purge first --confirm first', 1), '(?s)already purged.*borrowed segments were not erased')
        self.assertRegex(self.command('topic purge orders --confirm orders --timeout 4', 1), 'not confirmed.*backup claim --borrowed.*second')
        self.cluster.until('the erasure of the other segment', lambda: not self.stores('later'))
        self.assertEqual(self.cluster.read('second'), records)
        self.command('backup claim --borrowed second')
        self.command('topic purge orders --confirm orders')
        self.assertEqual(list(self.store.glob('one/orders-*/*/*')), [])
        self.command('backup list second --verify')

    def test_the_purge_of_an_unheld_topic_names_its_source(self):
        self.fill('orders', TIERED, 'a')
        for topic in 'first', 'second':
            self.command('backup restore orders --as %s --borrow --no-groups remote.backup.target.ms=-1 deleted.topic.retention.ms=0' % topic)
            self.command('topic delete %s --confirm %s' % (topic, topic))
        for topic in 'second', 'first', 'first':
            self.assertRegex(self.command('topic purge %s --unheld --confirm %s' % (topic, topic), 1),
                             '(?s)borrowed segments were not erased.*until you purge orders')
