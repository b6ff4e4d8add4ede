"""A backup has the start offsets of share groups. This release and the previous one restore each other's backups."""

import tempfile
import unittest

import pytest

from tests.support.backup_fixture import TARGET, BackupCluster
from tests.support.share_consumer import ShareConsumer
from tests.support.software import THIS_BUILD, older_release

pytestmark = pytest.mark.needs('kcat')


class ShareGroupBackup(unittest.TestCase):
    def restore(self, writer, reader):
        """Returns a cluster that runs `reader`, and has restored what one with `writer` saved."""
        store = {'rsm.config.storage.root': self.enterContext(tempfile.TemporaryDirectory())}
        setting = 'share.coordinator.state.topic.num.partitions=1'
        old = BackupCluster(self, 1, store, 'old/', setting, software=writer)
        old.run('topic create jobs 1 1 ' + TARGET)
        old.write('jobs', 0, 'job')
        old.run('group reset --create-share workers 4 jobs')
        old.commit('audit', 'jobs', 0, 7)
        old.wait_backed_up('jobs')
        old.wait_for_checkpoint()
        old.brokers[0].kill9()
        new = BackupCluster(self, 1, store, 'new/', setting, software=reader)
        new.run('backup restore jobs --source old/')
        assert new.committed('audit', 'jobs') == 7
        return new

    @pytest.mark.slow
    def test_workers_get_their_unfinished_records(self):
        worker = ShareConsumer(self.restore(THIS_BUILD, THIS_BUILD).client, 'workers', 'jobs', 0)
        assert worker.poll(set(range(4, 10))) and min(worker.received) == 4

    @pytest.mark.long
    @pytest.mark.upgrade
    def test_the_previous_release_neither_saves_nor_restores_a_share_group(self):
        for writer, reader in (THIS_BUILD, older_release()), (older_release(), THIS_BUILD):
            with self.restore(writer, reader).brokers[0].connect() as conn:
                assert [group['GroupId'] for group in conn.call('ListGroups', 4)['Groups']] == ['audit']
