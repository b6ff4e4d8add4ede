"""Follows common/docs/migration.md: replaces three Apache Kafka 4.4.0 nodes with barnabasd and back, under traffic.

The cluster has Kafka's default feature levels, TLS, SCRAM and ACLs, and no feature is disabled. A consumer group, a share group
and a streams group run throughout.
"""
import collections
import itertools
import json
import os
import re
import subprocess
import threading
import time
from pathlib import Path

import pytest

from tests.interop.consumer_history import RecordingConsumer
from tests.interop.mixed_cluster import SwitchedNode
from tests.support import guide_steps, resources
from tests.support.certificates import Authority
from tests.support.cluster import Cluster, wait_for
from tests.support.downloads import confluent_kafka
from tests.support.java import java_client
from tests.support.programs import BARNABAS, BARNABASD
from tests.support.secure_cluster_fixture import AUTHORIZER, MECHANISM, PASSWORD, jaas, log_in
from tests.support.software import CLUSTER_ID, KAFKA, THIS_BUILD

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]

PREPARE, REPLACE, RETURN = 'Prepare the cluster', 'Replace a node', 'Return a node to Kafka'
PARTITIONS = 3
TIMEOUT_S = 300


def log(message):
    print(time.strftime('%T'), message, flush=True)


class Node(SwitchedNode):
    """Runs either service on the same server.properties."""

    @property
    def service(self):
        return 'kafka' if self.software.is_kafka else 'barnabasd'


class Nodes(Cluster):
    broker_type = Node


class JavaClients:
    """A share consumer and a Kafka Streams application (MigrationClients.java)."""

    def __init__(self, properties):
        self.log = Path(properties).with_name('clients.log')
        with open(self.log, 'w') as errors:
            self.process = subprocess.Popen(java_client('MigrationClients', properties, log_level='warn'), stdout=subprocess.PIPE,
                                            stderr=errors, text=True)
        resources.register(self)
        self.received, self.accepted, self.unconfirmed, self.redelivered = set(), set(), set(), []
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for event, *fields in map(str.split, self.process.stdout):
            record = tuple(map(int, fields))
            if event == 'received' and record in self.accepted:
                self.redelivered.append(record)
            getattr(self, event).add(record)

    def have_accepted(self, number):
        """Returns True if the share group has accepted this number or a later one in every partition."""
        assert self.process.poll() is None, self.log.read_text()[-5000:]
        assert not self.redelivered, self.redelivered
        return len({partition for partition, value in self.accepted.copy() if value >= number}) == PARTITIONS

    def close(self):
        self.process.kill()
        self.process.wait()


class Traffic:
    """A producer writes each number to every partition in one transaction, and aborts every fifth. A group of each type reads them."""

    def __init__(self, config, properties):
        self.config, self.committed, self.stopping, self.failure = config, [], False, None
        self.java, self.sum_consumer = JavaClients(properties), self.join('sums', 'sums', 'classic')
        self.producer = confluent_kafka.Producer({**config, 'transactional.id': 'shop', 'transaction.timeout.ms': TIMEOUT_S * 1000})
        self.consumer = self.join('billing')
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()
        resources.register(self)

    def close(self):
        self.stopping = True

    def join(self, group, topic='orders', protocol='consumer'):
        return RecordingConsumer({**self.config, 'group.id': group, 'group.protocol': protocol, 'auto.offset.reset': 'earliest',
                                  'auto.commit.interval.ms': 500}, topic)

    def transact(self, number):
        self.producer.begin_transaction()
        try:
            for partition in range(PARTITIONS):
                self.producer.produce('orders', str(number), partition=partition)
            self.producer.flush(TIMEOUT_S)
            self.read(self.consumer)  # The wait keeps a transaction open at most times.
            if number % 5 != 0:
                self.producer.commit_transaction(TIMEOUT_S)
                self.committed.append(number)
                return
        except confluent_kafka.KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            log('Aborting transaction %d: %s' % (number, error))
        self.producer.abort_transaction(TIMEOUT_S)

    def read(self, consumer):
        """Returns the number of transactions that the consumer has received in every partition."""
        consumer.read()
        for partition in range(PARTITIONS):
            consumer.history.check_prefix(partition, self.committed)
        return self.count_transactions(consumer)

    @staticmethod
    def count_transactions(consumer):
        return min(len(consumer.history.values(partition)) for partition in range(PARTITIONS))

    def run(self):
        try:
            self.producer.init_transactions(TIMEOUT_S)
            for number in itertools.takewhile(lambda _: not self.stopping, itertools.count()):
                self.transact(number)
        except Exception as error:
            self.failure = error

    def check_thread(self):
        if self.failure:
            raise self.failure

    def count_sums(self):
        self.sum_consumer.read()
        return len(self.sum_consumer.history.records[0])

    def wait_for_progress(self):
        target = len(self.committed) + 2
        wait_for('new transactions are consumed', lambda: self.count_transactions(self.consumer) >= target or self.failure, TIMEOUT_S)
        self.check_thread()
        wait_for('the share group accepts them', lambda: self.java.have_accepted(self.committed[target - 2]), TIMEOUT_S)
        wait_for('the streams group adds them', lambda: self.java.have_accepted(0) and self.count_sums() >= target * PARTITIONS, TIMEOUT_S)

    def verify_share_group(self):
        """A record whose acknowledgement was not confirmed may be delivered again, but need not be."""
        expected = set(itertools.product(range(PARTITIONS), self.committed))
        wait_for('the share group has every record', lambda: self.java.have_accepted(0) and self.java.accepted | self.java.unconfirmed >= expected, TIMEOUT_S)
        assert self.java.received == expected and not self.java.redelivered, (self.java.received - expected, self.java.redelivered)

    def verify_streams_group(self):
        """The partitions are read in any order, so the steps of each running sum are compared as a sorted list."""
        wait_for('the last sum is written', lambda: self.count_sums() >= len(self.committed) * PARTITIONS, TIMEOUT_S)
        steps, sums = [], collections.Counter()
        for key, value in self.sum_consumer.history.records[0].values():
            steps.append(value - sums[key])
            sums[key] = value
        assert sorted(steps) == sorted(self.committed * PARTITIONS), '%s\n%s' % (self.committed, self.sum_consumer.history)
        self.sum_consumer.close()

    def verify(self):
        """Compares both what the groups received and what is stored now with the committed transactions."""
        self.wait_for_progress()
        self.stopping = True
        self.thread.join(TIMEOUT_S)
        self.check_thread()
        for consumer in self.consumer, self.join('audit'):
            wait_for('the last transaction is read', lambda: self.read(consumer) == len(self.committed), TIMEOUT_S)
            consumer.close()
        self.verify_share_group()
        self.verify_streams_group()


class Migration:
    def __init__(self, tools, quorum):
        self.tools, self.cluster, authority = tools, Nodes(3, software=KAFKA), Authority()
        self.nodes, self.mixed_controllers = self.cluster.brokers, set()
        log_in(self.cluster, authority, 'app')
        self.admin = self.cluster.console_options[1]
        with open(self.admin, 'a') as file:
            file.write('\nbootstrap.servers=%s\n' % self.cluster.bootstrap)
        self.at = ['--bootstrap-server', self.cluster.bootstrap, '--command-config', self.admin]
        self.client = {'bootstrap.servers': self.cluster.bootstrap, 'log_level': 0, 'reconnect.backoff.max.ms': 500,
                       **dict(setting.split('=', 1) for setting in self.cluster.client_settings)}
        for node in self.nodes:
            self.format(node, quorum, authority)

    def format(self, node, quorum, authority):
        settings = [setting.replace('PLAINTEXT', 'SASL_SSL') for setting in node.settings] + [
            'log.dirs=' + node.data, 'listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SSL', 'inter.broker.listener.name=SASL_SSL',
            *authority.settings(authority.issue('/CN=node')), 'listener.name.controller.ssl.client.auth=required',
            'sasl.enabled.mechanisms=' + MECHANISM, 'sasl.mechanism.inter.broker.protocol=' + MECHANISM,
            'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=\\\n    ' + jaas('node'),
            AUTHORIZER, 'super.users=User:CN=node;User:node;User:admin', 'default.replication.factor=3', 'min.insync.replicas=2',
            # The remaining settings save time and memory, and tolerate a busy machine.
            'offsets.topic.num.partitions=3', 'transaction.state.log.num.partitions=1', 'share.coordinator.state.topic.num.partitions=1',
            'log.cleaner.dedupe.buffer.size=2097152', 'group.initial.rebalance.delay.ms=0', 'group.streams.initial.rebalance.delay.ms=0',
            *('group.%s.%sheartbeat.interval.ms=500' % (kind, bound) for kind in ('consumer', 'share', 'streams') for bound in ('', 'min.')),
            'broker.heartbeat.interval.ms=500', 'initial.broker.registration.timeout.ms=300000', 'controller.quorum.fetch.timeout.ms=8000',
            'controller.quorum.request.timeout.ms=8000', 'metadata.log.max.record.bytes.between.snapshots=5000']
        options = ['--add-scram=%s=[name=%s,password=%s]' % (MECHANISM, user, PASSWORD) for user in ('node', 'admin', 'app')]
        if quorum == 'dynamic':
            settings = [re.sub(r'\d@', '', setting).replace('quorum.voters', 'quorum.bootstrap.servers') for setting in settings]
            options += ['--initial-controllers', ','.join('%d@%s:%sA' % (n.node_id, n.controller_address, str(n.node_id) * 21) for n in self.nodes)]
        node.config_file = node.root + '/server.properties'
        Path(node.config_file).write_text('\n'.join(settings) + '\n')
        self.tools('Formatting', 'kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', node.config_file, *options)

    def run(self, *args, status=0):
        done = subprocess.run(args, capture_output=True, text=True, timeout=TIMEOUT_S, env=dict(os.environ, XDG_STATE_HOME=self.cluster.root))
        assert status in (None, done.returncode), '%s: exit %d\n%s%s' % (' '.join(args), done.returncode, done.stdout, done.stderr)
        return done.stdout + done.stderr

    def console(self, line):
        return self.cluster.command('--timeout', '60', *line.split())

    def step(self, heading, number, node, status=0):
        for program, *args in guide_steps.commands('migration.md', heading, number, {
                'host1:9092': '%s --command-config %s' % (node.address, self.admin), '/etc/kafka': node.root, 'check 1': 'check %d' % node.node_id}):
            if program != 'systemctl':
                self.run(*{'barnabas': [BARNABAS, '--timeout', '60'], 'barnabasd': [BARNABASD]}[program], *args, status=status)
            elif args[0] == 'disable':
                assert node.service == args[-1] and node.stop(TIMEOUT_S) in (0, 143), node.log()[-3000:]
                node.check_log()
            else:
                node.software = {'kafka': KAFKA, 'barnabasd': THIS_BUILD}[args[-1]]
                node.start()

    def findings(self, *options):
        """Returns the findings of cluster check --migration as lines of text."""
        report = json.loads(self.run(BARNABAS, '-b', self.cluster.bootstrap, '--timeout', '60', 'cluster', 'check', '--migration', '--format', 'json',
                                     *(options or self.cluster.console_options), status=None))
        return ['%s %s: %s' % (finding['severity'], ', '.join(sorted(finding['objects'])), finding['problem']) for finding in report['findings']]

    def expect_findings(self, *patterns):
        deadline = time.monotonic() + 60
        while not (len(lines := self.findings()) == len(patterns) and all(any(re.match(p, line) for line in lines) for p in patterns)):
            assert time.monotonic() < deadline, lines
            time.sleep(0.5)

    def alter(self, *args):
        self.tools('Completed', 'ConfigCommand', *self.at, '--alter', *args)

    def populate(self):
        for line in ('topic create orders 3', 'topic create secrets 3', 'topic create sums 1', 'acl create app read,write topic:*',
                     'acl create app read group:*', 'acl create app write transactional-id:shop', 'acl create --deny app write topic:secrets'):
            self.console(line)
        self.alter('--group', 'workers', '--add-config', 'share.auto.offset.reset=earliest,share.isolation.level=read_committed')
        self.traffic = Traffic(self.client, self.admin)
        self.traffic.wait_for_progress()

    def prepare(self):
        node = self.nodes[0]
        self.alter('--ip', 'localhost', '--add-config', 'connection_creation_rate=1000')
        self.expect_findings('blocker ip localhost')
        self.step(PREPARE, 1, node, status=2)
        self.alter('--ip', 'localhost', '--delete-config', 'connection_creation_rate')
        self.expect_findings()
        self.step(PREPARE, 1, node)
        assert 'another process uses' in self.run(BARNABASD, '--config', node.config_file, status=3)
        unprivileged = Path(self.cluster.root, 'app.properties')
        unprivileged.touch(0o600)
        unprivileged.write_text(Path(self.admin).read_text().replace('"admin"', '"app"'))
        lines = self.findings('--command-config', str(unprivileged))
        for subject in 'configs', 'list of topics', 'list of controllers', 'quotas', 'ACLs':
            assert any(line.startswith('unchecked') and subject in line for line in lines), (subject, lines)
        self.console('topic create hidden 1')
        self.console('acl create --deny app describe topic:hidden')
        self.console('acl create app describe cluster --confirm cluster')
        wait_for('the hidden topic is noticed', lambda: any(
            'list of topics: TOPIC_AUTHORIZATION_FAILED' in line for line in self.findings('--command-config', str(unprivileged))))

    def check_acls(self):
        errors = []
        for partition in range(PARTITIONS):  # Each node leads one partition.
            producer = confluent_kafka.Producer(self.client)  # After one denial, librdkafka fails the topic's other records itself.
            producer.produce('secrets', 'x', partition=partition, on_delivery=lambda error, _: errors.append(error and error.code()))
            producer.flush(TIMEOUT_S)
        assert errors == [confluent_kafka.KafkaError.TOPIC_AUTHORIZATION_FAILED] * PARTITIONS, errors

    def roll(self, service, heading, stop_steps, start_steps):
        """Replaces the active controller last, so that the old implementation leads the mixed cluster."""
        while remaining := [node for node in self.nodes if node.service != service]:
            active = self.cluster.active_controller()
            node = min(remaining, key=lambda candidate: candidate is active)
            for steps in stop_steps, start_steps:
                for number in steps:
                    self.step(heading, number, node)
                self.traffic.wait_for_progress()
            self.check_acls()
            active = self.cluster.active_controller()
            if len(remaining) > 1:
                self.mixed_controllers.add(active.service)
            log('Node %d runs %s; the active controller is node %d (%s)' % (node.node_id, service, active.node_id, active.service))

    def describe(self, group):
        return json.loads(self.console('group describe --members %s --format json' % group))[0]

    def check_groups(self):
        """The console shows that each group has kept its type and its one member."""
        for name, kind, partitions in ('workers', 'share', PARTITIONS), ('adder', 'streams', 2 * PARTITIONS):
            def is_settled():
                group = self.describe(name)
                return (group['type'], [len(member['partitions']) for member in group['members'] or []]) == (kind, [partitions])
            wait_for('group %s has one member with all partitions' % name, is_settled, TIMEOUT_S)


@pytest.mark.parametrize('quorum', ['dynamic', 'static'])
def test_to_barnabas_and_back(tools, quorum):
    migration = Migration(tools, quorum)
    migration.cluster.start()
    log('Kafka is running with a %s quorum' % quorum)
    migration.populate()
    migration.prepare()
    log('The cluster is prepared')
    migration.roll('barnabasd', REPLACE, (2, 3), (4, 5))
    migration.check_groups()
    migration.console('group reset --create-share late 1 orders')
    migration.roll('kafka', RETURN, (1,), (2, 3))
    migration.traffic.verify()
    migration.check_groups()
    assert [offset['committed'] for offset in migration.describe('late')['offsets']] == [1] * PARTITIONS
    wait_for('the share group has no lag', lambda: [offset['lag'] for offset in migration.describe('workers')['offsets']] == [0] * PARTITIONS, TIMEOUT_S)
    migration.traffic.verify_share_group()
    migration.traffic.java.close()
    assert migration.mixed_controllers == {'kafka', 'barnabasd'}, migration.mixed_controllers
    for node in migration.nodes:
        node.check_log()
    migration.cluster.close()
    log('Each of %d committed transactions was stored once and read. The group lost its partitions %d times'
        % (len(migration.traffic.committed), migration.traffic.consumer.history.losses[0]))
