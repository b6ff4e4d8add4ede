"""Tests that every change is in the change journal, and what an undo cannot restore."""
import json
import re

import pytest

from tests.console.records_fixture import RecordsTest
from tests.console.command_rows import command_rows
from tests.support.cluster import Cluster, read, wait_for

pytestmark = pytest.mark.needs('kcat')

# The executor journals each command that has an action. Every command that runs a function instead must be listed here.
WRITES = {'topic produce': ('{topic} --key private private', 'Produce records to'),
          'topic copy': ('{topic} {topic} --key private --confirm {topic}', 'Produce records to .* from'),
          'group mute': ('g', 'Mute group g'),
          'group unmute': ('g', 'Unmute group g'),
          'topic mute': ('{topic}', 'Mute topic'),
          'topic unmute': ('{topic}', 'Unmute topic'),
          'note add': ('group=g private', 'Add a note on group g'),
          'cluster restart': ('--exec no-such-program-{{id}} --allow-outage --confirm cluster', 'Rolling restart')}
# These run actions, each of which is journaled (app/action_steps.h), or write only local files.
OTHERS = {'broker retire', 'user provision', 'cluster init', 'mirror promote'}
# test_planned_outages.py checks the entries of these two, which need another operator's mark.
OTHERS |= {'cluster continue-restart', 'cluster end-outage'}
# A service has no operator's journal. The destination's audit log has its changes.
OTHERS |= {'mirror run'}
# It needs the id of a note, and is journaled as `note add` is.
OTHERS |= {'note delete'}
READS = r'(\S+ (list|describe|check|export|consume|tail|what-if|bundle)( --\S+)?|change forget|help|completion)'


def test_every_command_is_known_to_read_or_to_write():
    rows = re.findall(r'\{"([a-z -]+)",((?:(?!\{").)*)', command_rows(), re.DOTALL)
    assert set(WRITES) | OTHERS == {name for name, row in rows if not name.endswith(' --off') and '.run =' in row and '.action =' not in row and
                                    ('COMMAND_WRITES' in row or not re.fullmatch(READS, name))}


class Journal(RecordsTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(1, 'offsets.topic.num.partitions=1', 'allow.everyone.if.no.acl.found=true',
                              'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer').start()
        cls.addClassCleanup(cls.servers.close)

    def last(self):
        return json.loads(self.barnabas('change', 'describe', 'last', '--format', 'json'))

    def assert_undo_stops_at(self, title):
        self.barnabas('change', 'undo', 'last', status=1)
        self.assertRegex(self.stderr, title + '.* cannot be undone: .*barnabas change list')

    @pytest.mark.slow
    def test_undo_last_stops_at_each_write(self):
        self.create()
        self.barnabas('group', 'reset', 'g', 'earliest', self.topic)
        for i, (name, (arguments, title)) in enumerate(WRITES.items()):
            self.barnabas('topic', 'alter', self.topic, 'segment.jitter.ms=%d' % (i + 1))
            earlier = self.last()['id']
            self.barnabas(*name.split(), *arguments.format(topic=self.topic).split(), status=int(name == 'cluster restart'))
            self.assert_undo_stops_at(title)
            self.assertNotIn('private', read('%s/barnabas/plans/%s.jsonl' % (self.home, self.last()['id'])))
        self.barnabas('change', 'undo', earlier)

    def test_running_producer(self):
        self.create()
        producer = self.start('produce')
        print('one', file=producer.stdin, flush=True)
        wait_for('the record', self.values)
        self.assertEqual(self.last()['status'], 'running')
        self.assert_undo_stops_at('Produce records')
        producer.communicate()
        self.assertEqual(self.last()['status'], 'done')

    def assert_not_undone(self, what):
        self.assertRegex(self.barnabas('change', 'undo', 'last', '--dry-run'), 'not undone.*' + what)
        self.assertRegex(self.barnabas('change', 'undo', 'last'), 'Not undone: .*' + what)

    @pytest.mark.slow
    def test_lasting_effects(self):
        self.create()
        self.produce('a', 'b', 'c')
        self.barnabas('group', 'reset', 'readers', 'latest', self.topic)
        self.assert_not_undone('processing of records')
        self.barnabas('topic', 'alter', self.topic, 'retention.ms=1', '--confirm', self.topic)
        self.assert_not_undone('deletion.* 3 records')

    def test_producer_without_read_access(self):
        self.create(2)
        self.produce('--key', 'k', 'v')
        self.barnabas('acl', 'create', 'ANONYMOUS', 'write', 'topic:' + self.topic)
        self.addCleanup(self.barnabas, 'change', 'undo', self.last()['id'])
        self.produce('--key', 'k', 'v')
        self.assertRegex(self.stderr, 'partitioner is a guess.*TOPIC_AUTHORIZATION_FAILED')
        self.assert_undo_stops_at('Produce records')
