"""The backup commands, their refusals, and the health of backups. tests/integration/test_disaster.py checks the records."""
import contextlib
import os
import shutil
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

import pytest

from tests.console import socks_proxy
from tests.console.core.test_ui_with_faulty_cluster import Mock
from tests.integration import test_dropped_responses
from tests.support import guide_steps
from tests.support.backup_fixture import TARGET, TIERED, BackupCluster
from tests.support.kafka_client import Conn, text
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of

pytestmark = pytest.mark.needs('kcat')
AUTHORIZER = ['super.users=User:ANONYMOUS', 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer']
DESCRIBE_BACKUP, RESTORE_TOPIC = 20005, 20006
REQUEST_TIMED_OUT, THROTTLING_QUOTA_EXCEEDED = 7, 89


class BusyProxy(socks_proxy.Proxy):
    """Puts `error` into one response for each API key in `busy`."""

    def __init__(self, *busy):
        self.busy, self.error = list(busy), THROTTLING_QUOTA_EXCEEDED
        super().__init__({})

    def forward(self, client, broker):
        keys = {}

        def note(request):
            keys[request[4:8]] = int.from_bytes(request[:2], 'big')
            return True

        threading.Thread(target=test_dropped_responses.Proxy.forward, args=(client, broker, note), daemon=True).start()
        with broker.makefile('rb') as responses, contextlib.suppress(OSError):
            while size := responses.read(4):
                frame = responses.read(int.from_bytes(size, 'big'))
                if keys.get(frame[:4]) in self.busy:
                    self.busy.remove(keys[frame[:4]])
                    frame = frame[:9] + self.error.to_bytes(2, 'big') + frame[11:]
                client.sendall(size + frame)


class Backup(unittest.TestCase):
    def start(self, prefix, *settings):
        return BackupCluster(self, 1, {'rsm.config.storage.root': str(self.store)}, prefix, *AUTHORIZER, *settings)

    def setUp(self):
        self.store = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.old = self.start('old/')

    def fill(self, topic, settings, segments):
        self.old.run('topic create %s 1 1 %s' % (topic, settings))
        for number in range(segments):
            self.old.write(topic, 0, str(number))
            self.old.wait_backed_up(topic)
        return self.old.read(topic)

    def wait_for_check(self, cluster, text):
        cluster.until(text, lambda: text in cluster.attempt('cluster check --sample 0.1').stdout)
        cluster.run('cluster check --sample 0.1', 1)

    @pytest.mark.slow
    def test_a_topic_that_was_given_no_backup(self):
        def expect_after(command, *descriptions):
            self.old.run(command)
            self.old.until(command, lambda: descriptions == tuple(
                cause['description'] for cause in self.old.rows('cluster check')['causes'] if cause['key'] == 'backup_missing'))
        expect_after('topic create clicks 1 1')
        expect_after('topic create tiered 1 1 remote.storage.enable=true')
        expect_after('topic create orders 1 1 ' + TARGET, 'topic clicks has no backup')
        self.old.run('cluster check', 1)
        self.old.run('cluster check --wait')
        expect_after('topic create views 1 1', 'topic clicks and 1 more have no backup')
        expect_after('topic alter clicks remote.backup.target.ms=-1', 'topic views has no backup')
        expect_after('topic alter views remote.backup.target.ms=15m')
        expect_after('topic alter views remote.backup.target.ms remote.log.delete.on.disable=true --confirm views')
        expect_after('topic create carts 1 1', 'topic carts has no backup')
        expect_after('cluster alter remote.backup.target.ms=-1 --confirm cluster')
        expect_after('cluster alter remote.backup.target.ms=15m --confirm cluster')

    @pytest.mark.slow
    def test_only_the_end_of_a_possible_backup_needs_a_confirmation(self):
        def warns(command):
            return 'backups end' in self.old.attempt(command + ' remote.backup.target.ms=-1 --dry-run').stdout
        for topic in 'clicks 1 1', 'views 1 1', 'orders 1 1 ' + TARGET, 'carts 1 1 remote.log.delete.on.disable=true':
            self.old.run('topic create ' + topic)
        self.assertNotIn('erased', self.old.run('topic alter views remote.backup.target.ms=-1'))
        self.assertFalse(warns('cluster alter'))
        for arguments in 'orders', 'carts', 'clicks remote.log.delete.on.disable=true':
            self.assertIn('--confirm', self.old.attempt('topic alter %s remote.backup.target.ms=-1' % arguments).stderr)
        self.old.run('cluster alter remote.backup.target.ms=15m --confirm cluster')
        self.assertTrue(warns('topic alter clicks') and warns('cluster alter'))

    def test_set_up_as_in_the_guide(self):
        self.old.run('topic create orders 1 1')
        for step in 2, 3, 4:
            for words in guide_steps.commands('backup.md', 'Setting up backups', step, {'15m': '1s'}):
                self.old.command(*words[1:], '--timeout', '30')
            self.old.write('orders', 0, str(step))
            self.old.wait_backed_up('orders')
        self.old.run('topic alter orders remote.backup.target.ms remote.log.delete.on.disable=true --confirm orders')
        self.old.until('no backup', lambda: self.old.status('orders')['state'] == 'no backup')
        self.old.run('topic delete orders --confirm orders')
        self.assertEqual([row['topic'] for row in self.old.rows('topic list --deleted')], ['orders'])
        self.old.run('cluster alter deleted.topic.retention.ms=0', 1)
        self.old.run('cluster alter deleted.topic.retention.ms=0 --confirm cluster')
        self.old.until('the purge', lambda: not self.old.rows('topic list --deleted'))

    def test_only_brokers_write_remote_metadata_after_a_restore(self):
        self.fill('orders', TIERED, 1)
        self.old.close()
        new = self.start('new/', 'super.users=User:nobody', 'allow.everyone.if.no.acl.found=true')
        new.run('backup restore orders --source old/ --no-groups --confirm access')
        with Conn(new.brokers[0].address) as conn:
            def write_error():
                return conn.produce('__remote_log_metadata', {0: batch_of([b'harmless'])})[0][0]
            self.assertEqual(write_error(), 0)
            # CreateAcls: an ACL for another user ends everybody's access to the cluster resource.
            conn.request(30, 1, b'\0\0\0\1\4' + text('kafka-cluster') + b'\3' + text('User:other') + text('*') + b'\2\3')
            new.until('TOPIC_AUTHORIZATION_FAILED', lambda: write_error() == 29)

    @pytest.mark.slow
    def test_a_group_resumes_before_its_lost_output(self):
        old = self.old
        self.fill('input', TARGET, 1)
        self.fill('output', TARGET, 1)
        old.run('topic create unsaved 1 1')
        old.run('topic alter output remote.backup.target.ms=1h')
        old.commit('app', 'input', 0, 4)
        old.wait_for_checkpoint()
        old.write('output', 0, 'lost')
        old.commit('app', 'input', 0, 9)
        old.commit('later', 'input', 0, 9)
        old.until('saved offsets', lambda: 'groups: 2' in old.attempt('backup list').stdout)
        old.write('input', 0, 'more')
        old.wait_backed_up('input')
        old.close()
        new = self.start('new/')
        self.assertIn('in one command', new.run('backup restore input --source old/ --dry-run'))
        self.assertRegex(new.run('backup restore input output --source old/'),
                         r'(?s)repeat up to .* of output-0.*count repeated records twice.*transactions.*no backup +unsaved')
        self.assertEqual([new.committed(group, 'input') for group in ('app', 'later')], [4, 0])

    @pytest.mark.slow
    def test_restore_into_an_existing_cluster(self):
        old, new = self.old, self.start('new/')
        old.run('topic create scratch 2 1')
        old.run('acl create alice read,write topic:orders')
        old.run('quota alter user=alice produce=1000 fetch=2000')
        records = self.fill('orders', TIERED, 1)
        old.commit('billing', 'orders', 0, 3)
        old.until('a description', lambda: 'groups: 1, ACLs: 2, quotas: 2' in old.attempt('backup list').stdout)
        old.until('a check', lambda: [old.status(topic)['state'] for topic in ('orders', 'scratch')] == ['ok', 'no backup'])
        old.close()

        self.assertIn("'other/' has no backup", new.run('backup list --source other/', 3))
        self.assertRegex(new.run('backup list --source old/ --format csv'), r'orders,\S+,1,tiered,false,\d+,\S+\nscratch,\S+,2,none,false')
        self.assertIn('has no topic odrers', new.run('backup restore odrers --source old/', 1))
        self.assertIn('2 are selected', new.run("backup restore '*' --source old/ --as x", 1))
        new.run('topic create orders 1 1')
        self.assertRegex(new.run("backup restore '*' --source old/", 1), '(?s)not backed up.*orders  left out: the topic exists')
        self.assertEqual((new.read('orders'), len(new.partitions('scratch'))), ([], 2))

        restore = 'backup restore orders retention.ms=9d --source old/ --as copy --no-groups --borrow'
        self.assertIn('depends on', new.run(restore + ' --acls --quotas --dry-run --read-only'))
        self.assertNotIn('depends on', new.run(restore + ' remote.storage.enable=false --dry-run'))
        new.run(restore)
        self.assertEqual((new.read('copy'), new.committed('billing', 'copy')), (records, -1))
        self.assertEqual(new.rows('acl list') + new.rows('quota list'), [])
        self.assertIn('retention.ms=777600000', new.run('topic describe copy'))
        with self.assertRaisesRegex(AssertionError, 'cannot be undone'):
            new.command('change', 'undo', 'last')
        new.run('quota alter user=alice produce=5000')
        self.assertRegex(new.run(restore + ' --acls --quotas', 1), '(?s)requested earlier.*already set to 5000')
        self.assertEqual((len(new.rows('acl list')), sorted(row['limit'] for row in new.rows('quota list'))), (2, [2000, 5000]))

        self.assertEqual(new.status('copy')['state'], 'borrowing')
        self.assertRegex(new.run('cluster check --migration', 2), r"borrowed\s+from\s+the\s+key\s+prefix\s+'old/'")
        self.assertIn('no restored topic', new.run('backup claim --borrowed orders', 1))
        new.run('backup claim --borrowed copy')
        self.assertIn('Nothing to do', new.run('backup claim --borrowed copy'))
        self.assertNotIn('borrowed', new.run('cluster check --migration', 1))
        shutil.rmtree(self.store / 'old')
        new.broker(1).stop()
        new.start()
        self.assertEqual(new.read('copy'), records)

    def test_busy_broker(self):
        records = self.fill('orders', TIERED, 1)
        with contextlib.closing(BusyProxy(DESCRIBE_BACKUP, RESTORE_TOPIC, RESTORE_TOPIC)) as proxy:
            self.old.run('backup restore orders --as copy --no-groups --socks5 ' + proxy.address)
            self.assertEqual((proxy.busy, self.old.read('copy')), ([], records))
            proxy.busy = [DESCRIBE_BACKUP] * 100
            self.old.run('backup list --timeout 1 --socks5 ' + proxy.address, 3)
            proxy.busy, proxy.error = [RESTORE_TOPIC], REQUEST_TIMED_OUT
            self.assertIn('is not restored yet', self.old.run('backup restore orders --as in/valid --socks5 ' + proxy.address, 3))

    @pytest.mark.slow
    def test_gaps_and_damage(self):
        records = self.fill('orders', TIERED, 3)
        self.fill('plain', TARGET, 1)
        self.old.close()
        missing = sorted(self.store.glob('old/orders-*/0/*.log'))[1]
        missing.unlink()
        new = self.start('new/')
        self.assertIn(missing.name, new.run('backup list orders --source old/', 1))
        self.assertRegex(new.run('backup restore orders --source old/', 1), '--on-gap.*' + missing.name)
        for side, offsets, expected in ('before', '0 to 9', records[:10]), ('after', '20 to 29', records[20:]):
            self.assertRegex(new.run('backup restore orders --source old/ --as %s --on-gap keep-%s' % (side, side), 1),
                             '(?s)offsets %s.*has left out records' % offsets)
            self.assertEqual(new.read(side), expected)
            self.assertIn(missing.name, str(new.status(side)['restore']['differences']))

        damaged, = self.store.glob('old/plain-*/0/*.log')
        intact = damaged.read_bytes()
        damaged.write_bytes(intact[:-3] + b'bad')
        self.assertIn('Partly done', new.run('backup restore plain --source old/ --as cut --on-gap keep-before', 1))
        self.assertIn('Started', new.run('backup restore plain --source old/ --no-wait'))
        self.wait_for_check(new, 'the restore of plain is failing')
        self.assertRegex(new.run('backup describe'), '(?s)partitions done.*' + damaged.stem)
        damaged.write_bytes(intact)
        new.run('backup restore plain --source old/')
        self.assertEqual(len(new.read('plain')), 10)

        for description in self.store.glob('old/barnabas.backup/*/cluster/*'):
            description.write_bytes(b'damaged')
        self.assertNotIn('Try again', new.run('backup restore plain --source old/ --as open', 1))
        self.assertIn('omit --acls', new.run('backup restore plain --source old/ --as open --no-groups --acls', 1))
        self.assertIn('is damaged', new.run('backup restore plain --source old/ --as open --no-groups'))

    @pytest.mark.slow
    def test_cluster_with_the_lost_id_and_prefix(self):
        records = self.fill('orders', TIERED, 1)
        self.old.commit('billing', 'orders', 0, 3)
        self.old.until('a description', lambda: 'groups: 1' in self.old.attempt('backup list').stdout)
        cluster_id = self.old.rows('cluster check')['cluster_id']
        self.old.close()
        new = self.start('old/', 'cluster.id=' + cluster_id)
        new.run("backup restore '*'")
        self.assertEqual((new.read('orders'), new.committed('billing', 'orders')), (records, 3))
        new.wait_backed_up('orders')
        self.assertIn('requested earlier', new.run("backup restore '*'"))

    @pytest.mark.slow
    def test_two_clusters_with_one_prefix(self):
        records = self.fill('orders', TIERED, 1)
        old, new = self.old, self.start('old/')
        new.run('backup restore orders')
        self.assertEqual(new.read('orders'), records)
        self.assertIn('--confirm cluster', new.run('backup claim', 1))
        new.run('backup claim --confirm cluster')
        self.wait_for_check(old, 'owns the key prefix')
        old.write('orders', 0, 'exposed')
        self.wait_for_check(old, '1 topic misses its backup target')
        self.assertEqual(old.status('orders')['state'], 'target missed')
        self.assertRegex(old.run('topic list'), r'(?is)exposure.*\norders [^\n]* [\d.]+ ?s [^\n]*backup overdue')
        self.assertIn('one of these ids', old.run('backup list --source-cluster other', 3))
        old.run('backup claim --confirm cluster')
        old.wait_backed_up('orders')


class WithoutPrivateApis(unittest.TestCase):
    @pytest.mark.slow
    def test_commands_name_the_cause(self):
        with Mock() as mock, tempfile.TemporaryDirectory() as state:
            for line, status in [('backup list', 3), ('backup describe', 3), ('topic list --deleted', 3), ('backup restore a', 1),
                                 ('backup claim --borrowed a', 1), ('backup claim', 1), ('backup claim --fork', 1),
                                 ('topic undelete a', 1), ('topic purge a', 1),
                                 ('user block a', 1), ('user list --blocked', 3)]:
                done = subprocess.run([BARNABAS, '-b', mock.bootstrap, '--timeout', '30', *line.split()], capture_output=True, text=True,
                                      timeout=60, env=dict(os.environ, XDG_STATE_HOME=state))
                self.assertIn('Apache Kafka cannot', done.stdout + done.stderr, line)
                self.assertEqual(done.returncode, status, line)
            done = subprocess.run([BARNABAS, '-b', mock.bootstrap, '--timeout', '30', 'cluster', 'export'], capture_output=True, text=True, timeout=60)
            self.assertIn('the export has no tenant policies', done.stderr)
