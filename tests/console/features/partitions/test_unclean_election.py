"""The preview and the outcome of unclean elections.

Source: KIP-966 prefers the most complete log, whereas Kafka's PartitionChangeBuilder elects the first live replica.
PARTITIONS sets the size of the topic that is recovered in one go.
"""
import re
import unittest

import pytest

from tests.console import rack_fixture
from tests.console.rack_fixture import BROKER, CONTROLLER
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat')]
SOFTWARE = THIS_BUILD
PARTITIONS = 6


class UncleanElection(unittest.TestCase):
    def test_most_complete_log_wins(self):
        cluster = rack_fixture.start(self, [(CONTROLLER, None)] + [(BROKER, None)] * 3, 'min.insync.replicas=1', 'auto.leader.rebalance.enable=false',
                                     software=SOFTWARE)

        def run(command, status=0):
            return rack_fixture.run(cluster, *command.split(), status=status)

        def wait_for_preview(command, text):
            return cluster.until(text, lambda: re.search(text, rack_fixture.spawn(cluster, *command.split(), '--dry-run').communicate()[0])).string

        def count_records(topic):
            return len(cluster.kcat('-C', '-t', topic, '-e', '-q').splitlines())

        sizes = {'orders': 1, 'named': 1, 'bulk': PARTITIONS}
        for topic, count in sizes.items():
            run('topic create %s %d 3' % (topic, count))
            cluster.wait_in_sync(topic, count, replicas=3)
        for topic in 'orders', 'named':
            run('partition reassign %s-0 2,3,4' % topic)
            run('partition elect %s-0 --to 2' % topic)
        epochs = {}
        for node, records in (2, 137), (3, 4800), (4, 100):
            for topic, count in sizes.items():
                rows = cluster.wait_in_sync(topic, count, replicas=5 - node)
                cluster.kcat('-P', '-t', topic, '-K:', '-X', 'enable.idempotence=true', data=b''.join(b'%d:x\n' % i for i in range(records)))
                epochs[topic, node] = rows[0]['leader_epoch']
            cluster.broker(node).stop()
        cluster.broker(2).start()
        cluster.broker(3).start()

        logs = r'\(2: epoch %d, end 137; 3: epoch %d, end 4937; 4: down\)' % (epochs['orders', 2], epochs['orders', 3])
        loss = 'an unknown number of records, including 0 on live replicas, and any from offset 4937 on unavailable broker 4'
        preview = wait_for_preview('partition elect --unclean orders-0', 'orders-0  elect 3 ' + logs)
        self.assertIn('at risk    ' + loss, preview)
        self.assertIn('lost permanently' if SOFTWARE.is_kafka else 'set-aside', preview)
        figures = run('partition elect --unclean orders-0 --dry-run --format json')['consequences']
        self.assertIsNone(figures['records'])
        for target, name in ('topic alter orders', 'orders'), ('cluster alter', 'cluster'):
            self.assertIn('requires --confirm ' + name, run(target + ' unclean.leader.election.enable=true', 1))
        self.assertIn('broker 4 has no live replica', run('partition elect --unclean orders-0 4', 1))
        self.assertIn('--confirm orders-0', run('partition elect --unclean orders-0', 1))
        self.assertRegex(run('partition elect --unclean orders-0 --confirm orders-0'), 'broker 3 leads orders-0.\n.*1 of 1 online; lost: ' + loss)
        self.assertEqual(count_records('orders'), 4937 - figures['discarded_records'])
        self.assertEqual([replica['broker'] for replica in cluster.wait_in_sync('orders', 1, replicas=2)[0]['replicas']], [2, 3, 4])
        self.assertIn('already has a leader', run('partition elect --unclean orders-0', 1))

        named = 'partition elect --unclean named-0 2 --confirm named-0'
        if SOFTWARE.is_kafka:
            self.assertRegex(run(named), '(?s)elect 2, losing 4,800.*lost: .* at least 4,800 on live')
        else:
            self.assertIn('the controller would elect broker 3', run(named, 1))

        self.assertRegex(run('partition elect --unclean --confirm cluster'), r' (\S+) of \1 online; lost: an unknown number of records, including 0 on live replicas')
        self.assertEqual(count_records('bulk'), 4937)
        wait_for_preview('partition elect --unclean', 'Nothing to do')

        if not SOFTWARE.is_kafka:
            # Broker 3 reuses the offsets of the 100 records that only broker 4 has.
            cluster.kcat('-P', '-t', 'orders', '-X', 'enable.idempotence=true', data=b'y\n' * 200)
            cluster.broker(3).stop()
            cluster.wait_in_sync('orders', 1, replicas=1)
            cluster.broker(2).stop()
            cluster.broker(3).start()
            cluster.broker(4).start()
            wait_for_preview('partition elect --unclean orders-0', 'elect 3, losing 100')
            figures = run('partition elect --unclean orders-0 --confirm orders-0 --format json')['consequences']
            self.assertEqual((figures['records'], figures['discarded_records'], count_records('orders')), (None, 100, 5137))
            item, = cluster.until('discarded records', lambda: [row for row in cluster.console('set-aside list') or [] if row['topic'] == 'orders'])
            self.assertEqual(cluster.command('set-aside', 'consume', item['id'], '--format', 'raw'), 'x\n' * 100)
            run('set-aside purge %s --confirm orders' % item['id'])


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
bulk = Variant('long', 'interop', PARTITIONS=2500)
