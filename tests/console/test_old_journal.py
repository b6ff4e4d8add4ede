"""The console reads, undoes and resumes changes that an earlier version journaled.

old_journal/ holds the files that commit d9ac3ecd wrote, before the journal's fields were renamed. Only the ids of the cluster and
the topic have been replaced, and two files were cut short as if the console had been killed.
"""
import json
import pathlib
import shutil
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / 'integration'))
import cluster_fixture

OLD = pathlib.Path(__file__).with_name('old_journal')


def prepare(servers, run):
    """Gives the cluster the state that the old journal started from."""
    run('topic', 'create', 'orders', '1', '3')
    servers.wait_in_sync('orders', 1)
    run('partition', 'reassign', 'orders-0', '1,2,3')
    run('partition', 'elect', 'orders')
    servers.kcat('-P', '-t', 'orders', '-p', '0', data=b'a\nb\n')
    servers.kcat('-G', 'billing', '-e', '-X', 'auto.offset.reset=earliest', 'orders')


class OldJournal(unittest.TestCase):
    def run_console(self, *args):
        return self.servers.command(*args)

    def changes(self):
        return json.loads(self.run_console('change', 'list', '--format', 'json'))[::-1]

    def test_old_entries(self):
        self.servers = cluster_fixture.Cluster(3, 'auto.leader.rebalance.enable=false', 'group.initial.rebalance.delay.ms=0',
                                               'offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=3',
                                               *cluster_fixture.KAFKA_TIMEOUTS).start()
        self.addCleanup(self.servers.close)
        run = self.run_console
        prepare(self.servers, run)
        run('topic', 'alter-config', 'orders', 'max.message.bytes=2000000')
        run('group', 'reset', 'billing', 'earliest', 'orders-0')
        run('quota', 'set', 'user=alice', 'produce=1000')

        plans = pathlib.Path(self.servers.root, 'barnabas', 'plans')
        config_change = next(text for text in (p.read_text() for p in plans.iterdir()) if 'max.message.bytes' in text)
        head, row = map(json.loads, config_change.splitlines()[:2])
        shutil.rmtree(plans)
        plans.mkdir()
        for old in OLD.iterdir():
            text = old.read_text().replace('CLUSTER_ID', head['cluster_id']).replace('TOPIC_ID', row['topic_id'])
            (plans / old.name).write_text(text)

        config, reset, quota, undone, undo, forgotten, interrupted = changes = self.changes()
        self.assertEqual([c['status'] for c in changes], ['done', 'done', 'done', 'undone', 'done', 'forgotten', 'interrupted'])
        self.assertEqual(undone['undone_by'], undo['id'])
        self.assertIn('Reset the offsets of group billing', run('change', 'list'))

        self.assertRegex(run('change', 'undo', config['id']), 'max.message.bytes +2000000.* -> ')
        self.assertNotIn('2000000', run('topic', 'describe-config', 'orders', '--format', 'json'))
        self.assertIn('orders-0  offset 0 -> 2', run('change', 'undo', reset['id']))
        run('change', 'undo', quota['id'])
        self.assertNotIn('alice', run('quota', 'list'))
        run('change', 'resume', interrupted['id'])
        self.assertEqual(self.servers.partitions('orders')[0]['leader'], 2)
        run('change', 'undo', interrupted['id'])
        self.assertEqual(self.servers.partitions('orders')[0]['leader'], 1)
        self.assertEqual([c['status'] for c in self.changes()[:7]], ['undone'] * 4 + ['done', 'forgotten', 'undone'])


if __name__ == '__main__':
    cluster_fixture.need('kcat')
    unittest.main()
