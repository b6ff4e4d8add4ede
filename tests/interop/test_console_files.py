"""Passes files in both directions between the console and Kafka's tools."""
import json

import pytest

from tests.console.features.partitions import test_kafka_files
from tests.console.features.partitions.test_kafka_files import Fixture, entry
from tests.support.java import Tools
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]

SOFTWARE = THIS_BUILD
REASSIGN, GROUPS = 'reassign.ReassignPartitionsCommand', 'consumer.group.ConsumerGroupCommand'


class Exchange(Fixture):
    @classmethod
    def setUpClass(cls):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(test_kafka_files, 'SOFTWARE', SOFTWARE)
            super().setUpClass()
        cls.tools = Tools()
        cls.addClassCleanup(cls.tools.close)

    def tool(self, name, *args, expected=''):
        return self.tools(expected, name, '--bootstrap-server', self.servers.bootstrap, *args)

    def reassign(self, mode, name, expected=''):
        return self.tool(REASSIGN, mode, '--reassignment-json-file', self.path(name), expected=expected)

    def test_reassignment(self):
        self.create('moved', [1, 2], [2, 1], records=b'x\n')
        topics = self.file('{"topics": [{"topic": "moved"}]}', 'topics')
        output = self.tool(REASSIGN, '--generate', '--topics-to-move-json-file', topics[1:], '--broker-list', '2,3')
        current, proposed = [line for line in output.splitlines() if line.startswith('{')]
        for text in (proposed, current):  # The current assignment names log directories.
            self.console('partition', 'reassign', self.file(text))
            self.expect_replicas('moved', *[p['replicas'] for p in json.loads(text)['partitions']])
            self.assertNotRegex(self.reassign('--verify', 'input', 'moved-1 is completed'), 'rather than|instead of|in progress')
        other_dir = self.file([entry('moved', 0, replicas=[1, 2], log_dirs=[*self.dirs(1, 'moved-0', holding=False), 'any'])])
        commands = [('partition', 'reassign', other_dir), ('partition', 'reassign', topics, '2,3'), ('topic', 'alter', 'moved', '--replication-factor', '3')]
        for number, command in enumerate(commands):
            back = 'back%d' % number
            self.console(*command, '--dry-run', '--save-plan', self.path('plan'), '--save-rollback', self.path(back))
            for name in ('plan', back):
                verify = ('partition', 'reassign', '@' + self.path(name), 'verify')
                self.console(*verify, status=1)
                self.reassign('--execute', name, 'Successfully started')
                self.expect(lambda: self.attempt(*verify).returncode, 0)
            self.expect_replicas('moved', [1, 2], [2, 1])

    def test_cancellation(self):
        self.create('slow', [1], [1], records=(b'x' * 999 + b'\n') * 8000)
        file = self.file([entry('slow', 0, replicas=[2]), entry('slow', 1, replicas=[3])])
        for cancel in (lambda: self.console('partition', 'reassign', file, 'cancel'), lambda: self.reassign('--cancel', 'input')):
            self.console('partition', 'reassign', file, '--no-wait', '--throttle', '1000')
            self.reassign('--verify', 'input', 'slow-1 is still in progress')
            self.assertIn('slow-1  is still in progress', self.console('partition', 'reassign', file, 'verify', status=1))
            cancel()
            self.expect_replicas('slow', [1], [1])
        # Another file takes over one reassignment, and replaces the other.
        self.console('partition', 'reassign', file, '--no-wait', '--throttle', '1000')
        self.console('partition', 'reassign', self.file([entry('slow', i, replicas=[2]) for i in (0, 1)]), '--throttle', '1MB')
        self.expect_replicas('slow', [2], [2])
        self.console('partition', 'reassign', file, 'verify')

    def test_election_and_deletion(self):
        self.create('led', [1], records=b'x\n' * 10)
        self.console('partition', 'reassign', self.file([entry('led', 0, replicas=[2, 1])]))
        self.console('partition', 'elect', 'led', '--dry-run', '--save-plan', self.path('plan'))
        self.tool('LeaderElectionCommand', '--election-type', 'preferred', '--path-to-json-file', self.path('plan'))
        self.expect_leaders('led', 2)
        self.console('topic', 'truncate', 'led', '4', '--dry-run', '--save-plan', self.path('plan'))
        self.tool('DeleteRecordsCommand', '--offset-json-file', self.path('plan'), expected='low_watermark: 4')

    def test_offsets(self):
        topic = 'a-name-that-is-long-enough-for-quotes'
        self.create(topic, [1], records=b'x\n' * 10)
        self.console('group', 'reset', '--create-share', 'workers', '1', topic)
        for tool, pattern, groups in [(GROUPS, 'one', ['one']), (GROUPS, 'g*', ['g 1', 'g,"2"']),
                                      ('consumer.group.ShareGroupCommand', 'workers', ['workers'])]:
            reset = (tool, '--reset-offsets', *[word for group in groups for word in ('--group', group)])
            exported = self.tool(*reset, '--topic', topic, '--to-offset', '3', '--dry-run', '--export')
            self.console('group', 'reset', pattern, self.file(exported))
            for group in groups:
                self.expect_offsets(group, topic + ',0,3\n')
            self.console('group', 'reset', pattern, '7', '--dry-run', '--save-plan', self.path('plan'))
            self.tool(*reset, '--from-file', self.path('plan'), '--execute')
            for group in groups:
                self.expect_offsets(group, topic + ',0,7\n')

    def test_unclean_election(self):
        self.create('lost', [2, 3], [2, 3], [2, 3])

        def leaders():
            rows = json.loads(self.attempt('partition', 'list', 'lost', '--format', 'json').stdout or '[]')
            return [row['leader'] for row in rows]
        self.servers.broker(3).stop()
        self.servers.kcat('-P', '-t', 'lost', data=b'x\n')
        self.servers.wait_in_sync('lost', 3, replicas=1)
        self.servers.broker(2).process.kill()
        self.servers.broker(2).process.wait()
        self.servers.broker(3).start()
        self.addCleanup(self.servers.broker(2).start)
        self.expect(leaders, [None] * 3)
        self.console('partition', 'elect', '--unclean', self.file([entry('lost', 0)]), '--confirm', 'cluster')
        self.console('partition', 'elect', '--unclean', 'lost-1', '--dry-run', '--save-plan', self.path('plan'))
        self.tool('LeaderElectionCommand', '--election-type', 'unclean', '--path-to-json-file', self.path('plan'))
        self.expect(leaders, [3, 3, None])


kafka = Variant('long', 'manual', SOFTWARE=KAFKA)
