"""Until its stored tables are converted, an upgraded cluster creates no topic that release 0.10.0 cannot serve."""
import re
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.support.backup_fixture import BackupCluster
from tests.support.software import THIS_BUILD, older_release

pytestmark = [pytest.mark.long, pytest.mark.upgrade, pytest.mark.needs('kcat')]
NEW_OPERATIONS = ('topic undelete held --as renamed', 'backup restore tiered --as with-groups --borrow')


class WayBack(unittest.TestCase):
    def switch_to(self, software, *settings):
        node = self.cluster.broker(1)
        self.assertEqual(node.stop(), 0)
        node.software, node.settings = software, [*self.settings, *settings]
        node.start()

    def has_versioned_progress(self):
        """Returns whether the metadata log has a restored partition's row in the format that release 0.10.0 cannot read."""
        segments = Path(self.cluster.broker(1).data, '__cluster_metadata-0').glob('*.log')
        return any(re.search(rb'-1011.[\w-]{22}:0.{1,2}@v0:', path.read_bytes(), re.DOTALL) for path in segments)

    def test_new_operations_wait_for_the_conversion(self):
        older, store = older_release(), self.enterContext(tempfile.TemporaryDirectory())
        cluster = self.cluster = BackupCluster(self, 1, {'rsm.config.storage.root': store}, '', software=older)
        self.settings = cluster.broker(1).settings
        self.switch_to(THIS_BUILD, 'metadata.upgrade.delay.ms=86400000')
        for topic in 'tiered', 'held':
            cluster.run('topic create %s 1 1 remote.storage.enable=true local.retention.ms=1 remote.backup.target.ms=500' % topic)
            cluster.write(topic, 0, topic)
        cluster.commit('readers', 'tiered', 0, 5)
        cluster.wait_backed_up('tiered', 'held')
        cluster.wait_for_checkpoint()
        cluster.run('topic delete held --confirm held')
        for operation in NEW_OPERATIONS:
            self.assertIn('set it to 0', cluster.run(operation, status=1))
        cluster.run('backup restore tiered --as without-groups --borrow --no-groups')
        self.assertFalse(self.has_versioned_progress())
        self.switch_to(older)
        self.assertEqual(len(cluster.read('without-groups')), 10)

        self.switch_to(THIS_BUILD, 'metadata.upgrade.delay.ms=86400000')
        cluster.run('cluster alter-config metadata.upgrade.delay.ms=0 --confirm cluster')
        cluster.broker(1).wait_log('converting the stored')
        for operation in NEW_OPERATIONS:
            cluster.run(operation)
        self.assertEqual([len(cluster.read(topic)) for topic in ('renamed', 'with-groups')], [10, 10])
        self.assertTrue(self.has_versioned_progress())
