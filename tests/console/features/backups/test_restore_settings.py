"""A restore keeps the settings and the access rules that were in effect, and its preview names what changes."""
import re
import tempfile
import time
import unittest

import pytest

from tests.console.features.backups.test_backup import AUTHORIZER
from tests.support.backup_fixture import TARGET, TIERED, BackupCluster
from tests.support.kafka_client import Conn
from tests.support.record_batch_builder import batch_of

pytestmark = pytest.mark.needs('kcat')
DAY_MS, DESCRIBE_RESTORES = 86400000, 20007
RESTORE = 'backup restore ledger --source old/ --no-groups '


def grants(output):
    return re.findall(r'grants (.*)', output)


class RestoreSettings(unittest.TestCase):
    def setUp(self):
        self.store = self.enterContext(tempfile.TemporaryDirectory())

    def start(self, prefix, *settings):
        return BackupCluster(self, 1, {'rsm.config.storage.root': self.store}, prefix, *settings)

    def fill(self, old, settings, *ages_in_days):
        """Also waits until the cluster's description has all earlier changes."""
        old.run('topic create ledger 1 1 ' + settings)
        for days in ages_in_days:
            batch = batch_of([b'paid'] * 10, timestamp_ms=int(time.time() * 1000) - days * DAY_MS)
            old.client.produce('ledger', {0: batch}, lambda *_: None, None)
            old.wait_backed_up('ledger')
        old.run('topic create empty 1 1 retention.ms=1d')
        old.until('a description', lambda: 'empty' in old.attempt('backup list').stdout)

    @pytest.mark.slow
    def test_inherited_settings_and_retention(self):
        old = self.start('old/', 'message.max.bytes=2000000')
        old.run('cluster alter log.retention.ms=-1 --confirm cluster')
        self.fill(old, TIERED, 30, 1)
        old.close()
        new = self.start('new/', 'log.retention.bytes=1')
        output = new.run("backup restore '*' --source old/ --no-groups")
        kept = ['max.message.bytes=2000000', 'retention.bytes=-1', 'retention.ms=-1']
        for topic, expected in ('ledger', kept), ('empty', kept[:2]):
            self.assertEqual(re.findall(topic + r'  keeps the inherited (\S+);', output), expected)
            description = new.run('topic describe ' + topic)
            self.assertEqual([setting for setting in kept if setting in description], expected)
        self.assertRegex(output, r'take-over +copies \d+ B')

        for limit in 'retention.ms=7d', 'retention.bytes=1':
            self.assertRegex(new.run(RESTORE + '--as short ' + limit, 1), '(?s)up to 10 restored records.*--allow-expiry')
        self.assertEqual(new.partitions('short'), {})
        new.run(RESTORE + '--as short retention.ms=7d --allow-expiry')
        new.until('the expiry', lambda: len(new.read('short')) == 10)
        new.until('the take-over', lambda: new.status('ledger')['restore']['borrowed_segments'] == 0)
        self.assertEqual(len(new.read('ledger')), 20)

        new.run('policy alter team. retention.ms=..60d')
        self.assertIn('requires retention.ms', new.run(RESTORE + '--as team.ledger', 1))
        new.run(RESTORE + '--as team.ledger retention.ms=60d --dry-run')

    def test_defaults_and_policies(self):
        old = self.start('old/')
        old.run('cluster alter log.retention.ms=-1 message.max.bytes=2000000 --confirm cluster')
        old.run('topic create legacy 2 1')
        old.run('policy alter le partitions=1 total.topics=5')
        self.fill(old, TARGET, 30)
        old.close()
        new = self.start('new/')
        new.run('cluster alter message.max.bytes=3000000 --confirm cluster')
        new.run('policy alter le total.topics=9')
        self.assertNotRegex(new.run(RESTORE + '--dry-run'), 'policy|default log')
        restore = RESTORE + 'legacy --defaults --policies'
        self.assertIn('The broker validated', new.run(restore + ' --dry-run --read-only', 1))
        self.assertIn('--confirm cluster', new.run(restore, 1))
        output = new.run(restore + ' --confirm cluster', 1)
        self.assertRegex(output, '(?s)default log.retention.ms.*already set to 3000000.*already set to 9.*Partly done')
        self.assertEqual(re.findall(r'ledger  keeps the inherited (\S+);', output), ['max.message.bytes=2000000'])
        self.assertEqual((len(new.read('ledger')), len(new.partitions('legacy'))), (10, 2))
        self.assertEqual(sorted(row['allowed'] for row in new.rows('policy list')), ['1', '9'])
        self.assertNotIn('retention.ms', new.run(RESTORE + '--as copy --dry-run'))

    @pytest.mark.slow
    def test_exceptions_are_exported_and_restored(self):
        old = self.start('old/')
        old.run('policy alter team. cleanup.policy=delete retention.ms=1h..30d')
        streams = 'policy alter team.app- cleanup.policy=compact,delete retention.ms=1h..'
        self.assertIn('exception=true', old.run(streams, 1))
        old.run(streams + ' exception=true')
        rules = old.rows('policy list')
        with tempfile.NamedTemporaryFile('w') as file:
            print(old.attempt('cluster export').stdout, file=file, flush=True)
            old.run('policy delete team.app-')
            old.run('cluster apply ' + file.name)
        self.assertEqual(old.rows('policy list'), rules)
        self.fill(old, TARGET)
        old.close()
        new = self.start('new/')
        new.run(RESTORE + '--policies')
        self.assertEqual(new.rows('policy list'), rules)
        # Kafka Streams 4.4.0 gives its internal topics these configs.
        new.run('topic create team.app-counts-changelog 1 1 cleanup.policy=compact')
        new.run('topic create team.app-counts-repartition 1 1 retention.ms=-1')
        new.run('topic create team.table 1 1 cleanup.policy=compact', 1)

    @pytest.mark.slow
    def test_blocks_and_new_access(self):
        old = self.start('old/', *AUTHORIZER)
        for line in ('acl create carol read topic:ledger', "acl create bob read 'topic:*'", 'acl create --deny bob all topic:ledger',
                     "acl create dave write 'topic:*'", "acl create --deny '*' write topic:ledger host=10.0.0.1", 'user block carol'):
            old.run(line)
        self.fill(old, TARGET, 0)
        self.assertEqual(grants(old.run(RESTORE + '--as rehearsal --dry-run')), ['Read to User:bob', 'Write to User:dave'])
        old.run('topic delete empty --confirm empty')
        self.assertIn('by the current ACLs: User:bob\n', old.run('topic undelete empty --dry-run'))
        old.run('acl create erin read topic:public')
        self.assertIn('grants Read to User:erin.', old.run('topic undelete empty --as public --dry-run'))
        self.assertIn('requires --confirm access', old.run('topic undelete empty --as public', 1))
        old.run('acl delete erin')
        old.close()

        new = self.start('new/', *AUTHORIZER, 'allow.everyone.if.no.acl.found=true')
        self.assertIn('grants Read to everyone', new.run(RESTORE + '--dry-run'))
        self.assertIn('requires --confirm access', new.run(RESTORE + '--confirm cluster', 1))
        new.run('acl create carol read topic:ledger')
        self.assertEqual(grants(new.run(RESTORE + '--dry-run')), ['Read to User:carol'])
        output = new.run(RESTORE + '--acls')
        self.assertLess(output.index('block User:carol'), output.index('acl allow'))
        self.assertEqual(grants(output), [])
        self.assertIn('carol', new.run('user list --blocked'))
        self.assertNotIn('block User:carol', new.run(RESTORE + '--acls --dry-run'))

    @pytest.mark.slow
    def test_restores_of_other_tenants_are_hidden(self):
        cluster = self.start('old/', *AUTHORIZER, 'super.users=User:nobody', 'allow.everyone.if.no.acl.found=true')
        self.fill(cluster, TARGET)
        for source, name in ('ledger', 'visible'), ('ledger', 'secret'), ('empty', 'derived'):
            cluster.run('backup restore %s --as %s --no-groups --no-wait' % (source, name))
        for topic in 'ledger', 'empty':
            cluster.run('topic delete %s --confirm %s' % (topic, topic))
        cluster.run('acl create --deny ANONYMOUS all topic:secret topic:empty')
        with Conn(cluster.brokers[0].address) as conn:
            def names():
                return set(re.findall(b'visible|secret|empty', conn.request(DESCRIBE_RESTORES, 0, bytes(18)).data))
            self.assertEqual(len(names()), 3)
            cluster.run('acl create ANONYMOUS describe,clusteraction cluster --confirm cluster')
            self.assertEqual(names(), {b'visible'})
        self.assertEqual([row['topic'] for row in cluster.rows('topic list --deleted')], ['ledger'])
