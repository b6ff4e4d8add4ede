"""The console's shell commands against a real broker: listing, creating, validating and Tab completion."""
import os
import re
import shutil
import subprocess
import tempfile
import unittest

import pytest

from tests.support.cluster import Cluster, read, wait_for
from tests.support.programs import BARNABAS, BARNABASD, CONSOLE_DRIVER
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

SOFTWARE = THIS_BUILD


class CommandLine(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1, 'num.partitions=2', 'offsets.topic.replication.factor=1', 'offsets.topic.num.partitions=1',
                              'group.initial.rebalance.delay.ms=0', software=SOFTWARE).start()
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.kcat('-P', '-t', 'orders', '-p', '1', data=b'first\n')
        cls.cluster.kcat('-G', 'billing', '-X', 'auto.offset.reset=earliest', '-e', 'orders')

    def setUp(self):
        self.home = self.enterContext(tempfile.TemporaryDirectory())
        self.env = dict(os.environ, XDG_CONFIG_HOME=self.home, XDG_STATE_HOME=self.home)

    def barnabas(self, line, status=0, program=BARNABAS):
        done = subprocess.run([program, '-b', 'PLAINTEXT://' + self.cluster.bootstrap, '--timeout', '1m',
                               *line.split()], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self.env)
        self.assertEqual(done.returncode, status, line + '\n' + done.stdout)
        return done.stdout

    def test_commands_that_people_guess(self):
        for line, expected in (('topics', 'orders'), ('topic list', 'orders'), ('topic describe orders', 'leader'),
                               ('group list', 'billing'), ('group describe billing', 'orders'), ('broker list', '127.0.0.1'),
                               ('help', 'barnabas NOUN VERB'), ('broker drain --help', 'Usage: barnabas broker drain BROKER'),
                               ('help topic', '  delete TOPIC')):
            self.assertIn(expected, self.barnabas(line))

    def test_the_verbs_that_end_a_state_are_listed(self):
        manual = self.barnabas('--help=man')
        for noun, verb in ('healing', 'resume'), ('broker', 'uncordon'), ('group', 'unmute'), ('user', 'unblock'):
            self.assertIn('\n  ' + verb, self.barnabas(noun + ' --help'))
            self.assertIn(f'{noun} {verb}', manual)
            self.assertIn(verb, self.complete(noun + ' ').split())

    def test_a_preview_has_real_values_and_no_noise(self):
        preview = self.barnabas('topic create planned --dry-run')
        self.assertRegex(preview, r'\npartitions 2 \(the default\)\nreplicas +1 per partition \(the default\)\n')
        self.assertRegex(preview, r'\ncluster +PLAINTEXT://\S+\n')
        self.assertNotIn('kafka-topics.sh', preview)
        self.assertIn('kafka-topics.sh', self.barnabas('topic create planned --dry-run --kafka-command'))
        self.assertNotIn('planned', self.barnabas('topic list'))

    def test_group_list_does_not_wait_for_a_status(self):
        self.cluster.kcat('-P', '-t', 'backlog', '-p', '0', data=b'read\n')
        self.cluster.kcat('-G', 'idle', '-X', 'auto.offset.reset=earliest', '-e', 'backlog')
        self.cluster.kcat('-P', '-t', 'backlog', '-p', '0', data=b'unread\n' * 5)
        member = self.enterContext(subprocess.Popen(['kcat', '-b', self.cluster.bootstrap, '-G', 'idle', '-u', '-q',
                                                     '-X', 'enable.auto.offset.store=false', 'backlog'], stdout=subprocess.PIPE))
        self.addCleanup(member.kill)
        self.assertEqual(member.stdout.readline(), b'unread\n')
        self.assertRegex(self.barnabas('group list --standard-apis'), '(?s)idle +Stable.*the status of 1 group with lag takes 10 s to observe; add --sample 15')

    def test_create_with_settings_and_units(self):
        self.barnabas('topic create compacted 3 1 cleanup.policy=compact retention.ms=14d --config retention.bytes=10GiB')
        configs = self.barnabas('topic describe --config compacted --format csv')
        for setting in ('cleanup.policy,compact', 'retention.ms,1209600000', 'retention.bytes,10737418240'):
            self.assertIn(setting, configs)
        self.assertIn('2 partitions', self.barnabas('topic create defaults'))
        self.assertIn('4 partitions', self.barnabas('topic create options --partitions 4 --replication-factor 1'))

    def test_configs_have_units_and_their_true_fallback(self):
        """The defaults are those of Apache Kafka 4.4.0, whose DescribeConfigs lists no synonyms for the two durations."""
        self.barnabas('topic create units 1 1 retention.ms=14d segment.ms=90m segment.bytes=64MiB max.message.bytes=1000001')
        configs = self.barnabas('topic describe --config units')
        for row in ('retention.ms +14d +7d', 'segment.ms +1h30m +7d', 'segment.bytes +64MiB +1GiB', 'max.message.bytes +1000001 +1048588'):
            self.assertRegex(configs, '\n%s +topic' % row)
        self.assertIn('604800000 (inherited) = 7d', self.barnabas('topic alter units retention.ms --dry-run'))

    def test_only_the_broker_decides_which_topics_are_internal(self):
        """Apache Kafka 4.4.0 reports IsInternal=false for this name, and kafka-topics deletes the topic."""
        self.barnabas('topic create __heartbeat 1')
        self.barnabas('topic delete __heartbeat --confirm __heartbeat')
        self.assertIn('Cannot delete an internal topic', self.barnabas('topic delete __consumer_offsets --confirm __consumer_offsets', 1))

    def test_the_broker_validates_a_dry_run(self):
        for line in ('topic alter orders cleanup.policy=banana', 'topic create new cleanup.policy=banana'):
            self.assertIn('INVALID_CONFIG', self.barnabas(line + ' --dry-run', 1))
        for line in ('topic alter orders retention.ms=14d', 'topic create new', 'topic alter orders --partitions 5'):
            output = self.barnabas(line + ' --dry-run --read-only')
            self.assertIn('The broker validated the request.', output)
            self.assertNotIn('delete existing records', output)
        self.barnabas('topic describe new', 3)
        self.assertEqual(len(self.cluster.partitions('orders')), 2)
        self.assertNotIn('1209600000', self.barnabas('topic describe --config orders --format csv'))
        self.assertIn('1 of 1 in sync at worst (orders-0), min ISR 5', self.barnabas('topic alter orders min.insync.replicas=5 --dry-run'))
        self.assertIn('a duration such as', self.barnabas('topic alter orders retention.ms=6M', 2))

    def test_cluster_wide_default_and_undo(self):
        self.assertIn('--entity-default', self.barnabas('cluster alter message.max.bytes=3MiB --kafka-command'))
        self.assertRegex(self.barnabas('broker describe --config 1 --format csv'), r'message.max.bytes,3145728,.*cluster')
        self.barnabas('change undo last')
        self.assertNotIn('3145728', self.barnabas('broker describe --config 1 --format csv'))
        self.assertIn('--confirm cluster', self.barnabas('cluster alter log.retention.ms=1h', 1))

    def test_settings_that_are_listed_only_when_set(self):
        self.assertIn('1000000', self.barnabas('broker alter 1 follower.replication.throttled.rate=1MB --dry-run'))

    @pytest.mark.not_in_variants('Apache Kafka lacks the settings of barnabasd')
    def test_every_dynamic_setting_of_barnabasd_is_known(self):
        """DescribeConfigs omits barnabasd's own settings until they are set, so the console has a list of them."""
        settings = subprocess.check_output([BARNABASD, '--help=settings'], text=True).split('TOPIC SETTINGS')[0]
        dynamic = re.findall(r'(?m)^(\S+) = (\S+) .*(?:\n +[^\s[].*)*\n +\[implemented, (?:cluster-wide|per-broker)', settings)
        listed = self.barnabas('broker describe --config 1 --format csv')
        unlisted = ['%s=%s' % setting for setting in dynamic if setting[0] + ',' not in listed]
        self.assertIn('network.threads.min.load.percent=80', unlisted)
        for first in range(0, len(unlisted), 16):  # A command has at most 23 words.
            self.assertIn('Only barnabasd has', self.barnabas('cluster alter %s --dry-run' % ' '.join(unlisted[first:first + 16])))

    def test_csv_has_the_json_names(self):
        self.assertIn(',progress,', self.barnabas('group describe billing --format csv'))

    def test_partition_names_with_a_dash(self):
        for line in ('partition elect orders-1 --to 1', 'partition elect orders-1', 'group reset billing earliest orders-1'):
            output = self.barnabas(line + ' --dry-run')
            self.assertIn('orders-1', output)
            self.assertNotIn('orders-0', output)

    def test_records_of_a_partition_named_with_a_dash(self):
        self.barnabas('topic create events -p 3 -r 1')
        self.barnabas('topic create events-1 1')
        self.barnabas('topic produce events-2 for-partition')
        self.barnabas('topic produce events-1 for-topic')
        self.assertIn('for-partition', self.barnabas('topic consume events -p 2'))
        self.assertNotIn('for-topic', self.barnabas('topic consume events'))
        for command in 'topic consume', 'topic tail':
            self.assertIn('for-partition', self.barnabas(command + ' events-2'))
            self.assertIn('for-topic', self.barnabas(command + ' events-1'))
            self.assertIn('topic missing-1: not found', self.barnabas(command + ' missing-1', 3))

    def test_printed_commands_keep_connection_options(self):
        self.assertRegex(self.barnabas('topic alter orders segment.ms=1d --map far=near'), 'To undo: .* --map far=near\n')

    def test_an_address_does_not_bypass_its_context(self):
        os.mkdir(self.home + '/barnabas')
        for setting, expected in (('read.only', 'is read-only'), ('protected', 'requires --confirm prod')):
            with open(self.home + '/barnabas/console.ini', 'w') as file:
                file.write('[other]\nbootstrap.servers = other\nread.only = true\n[prod]\nbootstrap.servers = a:1, %s\n%s = true\n'
                           % (self.cluster.bootstrap.replace('127.0.0.1', 'localhost'), setting))
            self.assertIn(expected, self.barnabas('topic delete orders --confirm orders', 1))

    def test_a_context_is_recognized_by_its_cluster_id(self):
        os.mkdir(self.home + '/barnabas')
        cluster_id = re.search(r'cluster\.id=(.*)', read(self.cluster.brokers[0].data + '/meta.properties')).group(1)

        def configure(*lines):
            with open(self.home + '/barnabas/console.ini', 'w') as file:
                file.write('\n'.join(['[prod]', *lines, '']))

        with open(self.home + '/script', 'w') as file:
            file.write('type :topic create never 1\nkeys Enter\nsave-screen %s/screen\n' % self.home)
        unreachable = 'bootstrap.servers = prod.invalid:9092'
        other_address = unreachable, 'map = prod.invalid:9092=' + self.cluster.bootstrap
        for identity in other_address, (unreachable, 'cluster.id = ' + cluster_id):
            for setting, expected in (('read.only', 'is read-only'), ('protected', 'requires --confirm prod')):
                configure(*identity, setting + ' = true')
                for command in 'topic create never 1', 'topic produce orders never':
                    self.assertIn(expected, self.barnabas(command, 1))
        configure(*other_address, 'read.only = true')
        self.barnabas('--script %s/script' % self.home, program=CONSOLE_DRIVER)
        self.assertIn('this console is read-only', read(self.home + '/screen'))
        self.assertNotIn('never', self.barnabas('topic list') + self.barnabas('topic consume orders'))
        configure(unreachable, 'cluster.id = another', 'read.only = true')
        self.assertNotIn('cannot check', self.barnabas('topic create allowed 1'))
        configure('bootstrap.servers = 127.0.0.1:1', 'read.only = true')
        self.assertIn('cannot check whether this is the cluster of context prod', self.barnabas('topic create never 1', 1))

        # Any use of the context stores its id, which then decides while the context is unreachable.
        configure(*other_address, 'read.only = true')
        shutil.rmtree(self.home + '/barnabas/cluster-ids')
        subprocess.run([BARNABAS, '-c', 'prod', '--timeout', '1m', 'topic', 'list'], env=self.env, check=True, capture_output=True)
        configure(unreachable, 'map = prod.invalid:9092=127.0.0.1:1', 'read.only = true')
        self.assertRegex(self.barnabas('topic create never 1', 1), '(?s)its last known id is used.*is read-only')
        with open(self.home + '/barnabas/cluster-ids/prod', 'w') as file:
            file.write('prod.invalid:9092\nanother')
        self.assertIn('its last known id is used', self.barnabas('topic create elsewhere 1'))

    def complete(self, line):
        script = 'source <("$0" completion bash); COMP_LINE=$1 COMP_POINT=${#1}; _barnabas "$0"; echo "${COMPREPLY[*]}"'
        return subprocess.check_output(['bash', '-c', script, BARNABAS,
                                        'barnabas -b %s %s' % (self.cluster.bootstrap, line)], text=True, env=self.env).strip()

    @pytest.mark.slow
    @pytest.mark.needs('zsh')
    def test_zsh_completion_loads_in_an_unconfigured_shell(self):
        script = 'source <("$0" completion zsh); echo $_comps[barnabas]'
        self.assertEqual(subprocess.check_output(['zsh', '-fc', script, BARNABAS], text=True,
                                                 env=dict(self.env, ZDOTDIR=self.home)), '_barnabas\n')

    def test_bash_completion(self):
        for line, expected in (('to', 'topic token'), ('topic del', 'delete'), ('change co', 'continue'), ('broker re', 'return-leaders retire'), ('topic create t --replic', '--replication-factor'),
                               ('broker drain --replic', ''), ('--format j', 'json'), ('group reset billing e', 'earliest')):
            self.assertEqual(self.complete(line), expected)
        self.cluster.kcat('-G', 'team:audit', '-X', 'auto.offset.reset=earliest', '-e', 'orders')
        # Completion gives the cluster only a second, which a busy machine can miss.
        for line, expected in (('group describe ', 'billing team:audit'), ('group describe team:a', 'audit'),
                               ('partition describe ord', 'orders-0 orders-1'), ('broker drain ', '1')):
            wait_for('completion of "%s"' % line, lambda: self.complete(line) == expected)


kafka = Variant('long', 'manual', SOFTWARE=KAFKA)
