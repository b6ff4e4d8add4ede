"""Follows setup-by-hand.md, operations.md, upgrading.md and the runbooks on nodes that are configured by hand, with those pages' commands."""
import os
import re
import shutil
import subprocess
import threading
import unittest
from pathlib import Path

import pytest

from tests.integration.test_failover import PARTITIONS, Load
from tests.support import guide_steps
from tests.support.cluster import Cluster, free_ports
from tests.support.programs import BARNABAS, BARNABASD
from tests.support.transactional_load import TransactionalLoad

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat')]
PAGE, CREATE, RECOVER, REPLACE = 'setup-by-hand.md', 'A three-node cluster', 'Lost quorum', 'Missing disk'
OTHER_PAGES = {RECOVER: 'runbooks.md', REPLACE: 'runbooks.md', 'Removing a broker': 'operations.md', 'Rolling upgrade': 'upgrading.md'}
METADATA = '__cluster_metadata-0'
SHORT_TIMEOUTS = {'broker.session.timeout.ms': '4000', 'broker.heartbeat.interval.ms': '300', 'controller.quorum.fetch.timeout.ms': '1000'}


def files_of(directory):
    return {path.name: path.read_bytes() for path in Path(directory).iterdir()}


class Guide(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(4)
        self.addCleanup(self.cluster.close)
        self.nodes = self.cluster.brokers
        for node in self.nodes:
            node.config_file = node.root + '/broker.ini'
        self.cluster.bootstrap = self.nodes[0].address
        self.overrides = {node: {} for node in self.nodes}
        self.cluster_id = '5L6g3nShT-eMCtK--X86sw'

    def configure(self, static=False):
        for node in self.nodes:
            text = guide_steps.block(PAGE, CREATE, 1)
            if node.node_id == 4:
                text = re.sub('.*auto.join.*', '', text) + guide_steps.block(PAGE, 'Adding a broker', 1)
            if static:
                text = re.sub('controller.quorum.*', '', text) + 'cluster.id = %s\n' % self.cluster_id
                text += 'controller.quorum.voters = 1@host1:9093,2@host2:9093,3@host3:9093\n'
            text = re.sub('//(host1)?:', '//host%d:' % node.node_id, text)
            for other in self.nodes:
                text = text.replace('host%d:9092' % other.node_id, other.address).replace('host%d:9093' % other.node_id, other.controller_address)
            settings = {**dict(re.findall('(.*) = (.*)', text)), 'node.id': node.node_id, 'log.dirs': ','.join([node.data, *node.more_dirs]), **SHORT_TIMEOUTS}
            settings.update(self.overrides[node])
            Path(node.root, 'broker.ini').write_text('[broker]\n' + ''.join('%s = %s\n' % item for item in settings.items()))

    def step(self, heading, number, node, changes=(), status=0, start=True):
        """Runs a step on a node, and returns the output."""
        output = ''
        for program, *args in guide_steps.commands(OTHER_PAGES.get(heading, PAGE), heading, number, {
                **dict(changes), 'ssh host1 ': '', ' -c prod': '', '/var/tmp': self.cluster.root, '/etc/barnabas': node.root, '$CLUSTER_ID': self.cluster_id}):
            if program == 'install':
                os.makedirs(node.data)
            elif program == 'systemctl':
                if args[0] in ('stop', 'disable', 'restart'):
                    self.assertEqual(node.stop(), 0, node.log())
                if args[0] in ('start', 'enable', 'restart') and start:
                    node.start()
            elif program == 'barnabasd':
                done = subprocess.run([BARNABASD, *args], capture_output=True, text=True, timeout=60)
                output += done.stdout + done.stderr
                self.assertEqual(done.returncode, status, output)
            else:
                self.assertEqual(program, 'barnabas')
                output += self.cluster.command(*args)
        return output

    def wait_for_voters(self):
        def complete():
            quorum = self.cluster.console('quorum')
            return quorum and len(quorum['voters']) == 3 and all(observer['node'] == 4 for observer in quorum['observers'])
        self.cluster.until('nodes 1 to 3 are voters', complete)

    def create_cluster(self):
        self.configure()
        self.cluster_id = re.search(r'formatted for cluster (\S+):', self.step(CREATE, 2, self.nodes[0]))[1]
        for node in self.nodes[1:3]:
            self.step(CREATE, 3, node)
        self.step(CREATE, 4, self.nodes[0])
        self.assertEqual(len(self.cluster.console('quorum')['voters']), 3, 'cluster check --wait must wait for the voters')

    def brokers_of(self, topic):
        return {replica['broker'] for row in self.cluster.partitions(topic).values() for replica in row['replicas']}

    def restart_all(self):
        """In place of ssh, the console's command writes the node's id to a pipe."""
        pipe, restarted = Path(self.cluster.root, 'restart'), []
        os.mkfifo(pipe)

        def serve():
            for _ in range(3):
                node = self.cluster.broker(int(pipe.read_text()))
                restarted.append((node.node_id, node.stop()))
                node.start(wait=False)
        threading.Thread(target=serve, daemon=True).start()
        self.step('Rolling upgrade', 4, self.nodes[0], {'ssh {host} systemctl restart barnabasd': 'echo {id} >%s' % pipe})
        self.assertEqual(sorted(restarted), [(1, 0), (2, 0), (3, 0)])

    def start_transactions(self):
        self.cluster.command('topic', 'create', 'payments', str(PARTITIONS))
        self.transactions = TransactionalLoad(self.cluster, 'payments', PARTITIONS)
        self.addCleanup(self.transactions.close)
        self.transactions.start()

    def expect_health(self):
        """`cluster check --wait` would ignore a loss that awaits an acknowledgement."""
        def is_healthy():
            done = subprocess.run([BARNABAS, '-b', self.cluster.bootstrap, 'cluster', 'check'], capture_output=True, text=True, timeout=60)
            self.assertNotIn('loss of records', done.stdout)
            return done.returncode == 0
        self.transactions.wait_more()
        self.cluster.until('the check passes', is_healthy, 90)

    def stop_together(self, nodes):
        for node in nodes:
            node.process.terminate()
        for node in nodes:
            self.assertEqual(node.process.wait(60), 0, node.log())

    def restart_with_new_settings(self, nodes, static=False):
        self.stop_together(nodes)
        self.configure(static)
        for node in nodes:
            node.start(wait=False)
        for node in nodes:
            node.wait_ready()

    def choose_new_ports(self, nodes):
        for node in nodes:
            node.port, node.controller_port = free_ports(2)
            node.address, node.controller_address = ('127.0.0.1:%d' % port for port in (node.port, node.controller_port))
        self.cluster.bootstrap = nodes[0].address

    def test_disks_cold_start_and_new_addresses(self):
        """In 0.11.0, each change of the directories reported a loss for the sole replica, and the last step left no quorum."""
        voters, second = self.nodes[:3], self.nodes[1]
        self.create_cluster()
        self.start_transactions()
        self.cluster.command('topic', 'create', 'sole', '3', '1')
        for partition in '012':
            self.cluster.kcat('-P', '-t', 'sole', '-p', partition, data=b'kept\n')

        disk = second.root + '/disk2'
        second.more_dirs = [disk]
        self.restart_with_new_settings([second])
        self.expect_health()
        sole, = (number for number, row in self.cluster.partitions('sole').items() if row['leader'] == 2)
        for partition in 'payments-0', 'sole-%d' % sole:
            self.cluster.command('partition', 'reassign', partition, '2', '--dir', disk)
        self.expect_health()

        commands = re.search(r'(?s)```sh\n(.*?)```', guide_steps.section('operations.md', 'Emptying a disk'))[1]
        for line in commands.replace('/disk2/kafka', disk).splitlines():
            self.cluster.command(*line.split('#')[0].split()[1:])
        second.more_dirs = []
        self.restart_with_new_settings([second])
        self.expect_health()

        self.restart_with_new_settings(voters)
        self.expect_health()

        self.transactions.stop_and_verify()
        self.choose_new_ports(voters)
        self.restart_with_new_settings(voters)
        self.transactions.start()
        self.expect_health()
        self.transactions.stop_and_verify()
        self.assertEqual(self.cluster.kcat('-C', '-t', 'sole', '-e', '-q'), b'kept\n' * 3)

    def test_moving_the_metadata_log_and_changing_the_voters(self):
        first, second, _, added = self.nodes
        self.create_cluster()
        self.start_transactions()
        second.more_dirs = [second.root + '/disk2']
        self.restart_with_new_settings([second])
        self.expect_health()
        self.cluster.command('broker', 'drain', '2', '--dir', second.data)
        self.stop_together([second])
        metadata = Path(second.root, 'metadata')
        metadata.mkdir()
        names = re.search(r'(?s)copy its (.*?) to a new directory', guide_steps.section('operations.md', 'Emptying a disk'))[1]
        subprocess.run('cp -a %s %s' % (' '.join(re.findall('`(.*?)`', names)), metadata), shell=True, cwd=second.data, check=True)
        self.assertLessEqual({'.barnabas-clock', '.barnabas-history'}, set(os.listdir(metadata)))
        shutil.rmtree(second.data)
        second.data = second.more_dirs.pop()
        self.overrides[second] = {'metadata.log.dir': metadata}
        self.restart_with_new_settings([second])
        self.expect_health()

        endpoint = 'CONTROLLER://' + added.controller_address
        listeners = 'PLAINTEXT://%s,%s' % (added.address, endpoint)
        self.overrides[added] = {'process.roles': 'broker,controller', 'listeners': listeners, 'advertised.listeners': listeners}
        self.configure()
        self.step(CREATE, 3, added)
        self.cluster.command('quorum', 'add-voter', '4', endpoint)
        self.expect_health()
        self.cluster.bootstrap = second.address
        self.cluster.command('broker', 'retire', '1', '--confirm', '1', '--exec', 'kill %d # {id}' % first.process.pid)
        self.assertEqual({voter['node'] for voter in self.cluster.console('quorum')['voters']}, {2, 3, 4})
        self.expect_health()
        self.transactions.stop_and_verify()

    def test_restored_disk_late_node_and_new_addresses_with_fixed_voters(self):
        third = self.nodes[2]
        self.configure(static=True)
        self.cluster.start()
        self.start_transactions()
        self.stop_together([third])
        copy = shutil.copytree(third.data, third.root + '/copy', ignore=shutil.ignore_patterns(METADATA))
        third.start()
        self.expect_health()
        self.stop_together([third])
        shutil.rmtree(third.data)
        os.rename(copy, third.data)
        third.start()
        self.expect_health()

        self.transactions.stop_and_verify()
        self.choose_new_ports(self.nodes)
        self.stop_together(self.nodes)
        self.restart_with_new_settings([node for node in self.nodes if node is not third], static=True)
        self.transactions.start()
        third.start()
        self.expect_health()
        self.transactions.stop_and_verify()

    def test_moved_voter_names_a_surplus_bootstrap_server(self):
        first = self.nodes[0]
        self.create_cluster()
        self.stop_together(self.nodes[:3])
        self.choose_new_ports(self.nodes)
        self.overrides[first] = {'controller.quorum.bootstrap.servers': ','.join(node.controller_address for node in self.nodes)}
        self.configure()
        first.start(wait=False).wait_log('still no leader')
        self.assertIn('controller.quorum.bootstrap.servers has 4 addresses for 3 voters', first.log())

    def test_routine_procedures(self):
        first, second, _, added = self.nodes
        self.create_cluster()
        self.cluster.command('topic', 'create', 'orders', str(PARTITIONS))
        load = Load(self.cluster, 'orders', self.cluster.root)
        self.addCleanup(load.close)
        self.start_transactions()
        self.step(CREATE, 3, added)
        self.step('Adding a broker', 3, added)
        self.assertIn(4, self.brokers_of('orders'))
        self.expect_health()
        self.step('Removing a broker', 1, first, {'ssh {host} systemctl disable --now barnabasd': 'kill %d # {id}' % added.process.pid})
        self.assertEqual(added.process.wait(60), 0)
        self.assertEqual(self.brokers_of('orders'), {1, 2, 3})
        self.expect_health()

        self.assertEqual(second.stop(), 0)
        shutil.rmtree(second.data)
        self.step(CREATE, 3, second)
        self.step(REPLACE, 3, second)
        self.wait_for_voters()
        self.expect_health()
        self.step('Rolling upgrade', 3, first)
        self.restart_all()
        self.expect_health()
        load.wait_more()
        load.verify()
        self.transactions.stop_and_verify()
        self.assertIn('ready to migrate', self.cluster.command('cluster', 'check', '--migration'))

    def produce(self, topic, data):
        self.cluster.kcat('-P', '-t', topic, '-X', 'enable.idempotence=true', data=data)

    def create_replicated_topic(self):
        self.create_cluster()
        self.step(CREATE, 3, self.nodes[3])
        self.cluster.command('topic', 'create', 'orders', '1', '4')
        self.produce('orders', b'before\n')

    def lose_nodes(self, lost):
        """Ends with all nodes stopped, and with a copy of broker 4's metadata."""
        for node in self.nodes:
            node.process.kill()
        for node in self.nodes:
            node.process.wait()
        for node in lost:
            shutil.rmtree(node.data)
        copy = Path(self.cluster.root, 'survivors/4')
        shutil.copytree(Path(self.nodes[3].data, METADATA), copy / METADATA)
        shutil.copy(Path(self.nodes[3].data, 'meta.properties'), copy)

    def restart_and_verify(self, replicas):
        first, second, third, broker = self.nodes
        for node in first, broker, second, third:
            if os.path.exists(node.data):
                node.start()
            else:
                self.step(CREATE, 3, node)
        self.wait_for_voters()
        for topic, count in replicas.items():
            self.cluster.wait_in_sync(topic, 1, count)
        first.kill9()  # The new voters must be able to take over.
        self.cluster.bootstrap = broker.address
        for topic in replicas:
            self.produce(topic, b'after\n')
            self.assertEqual(self.cluster.kcat('-C', '-t', topic, '-e', '-q'), b'before\nafter\n')

    def test_recovery_when_a_broker_has_the_newest_metadata(self):
        first, second, third, broker = self.nodes
        self.configure(static=True)
        self.cluster.start()
        self.cluster.command('topic', 'create', 'early', '1', '4')
        self.produce('early', b'before\n')
        self.assertIn('replace controller.quorum.voters', self.step(RECOVER, 3, first, status=3))
        self.configure()
        self.assertIn('stop every node', self.step(RECOVER, 3, first, status=3))
        self.assertEqual(first.stop(), 0)
        self.cluster.bootstrap = broker.address
        self.cluster.command('topic', 'create', 'late', '1', '3')
        self.cluster.command('topic', 'create', 'unreplicated', '3', '1')
        self.cluster.wait_in_sync('unreplicated', 3, 1)
        self.produce('late', b'before\n')
        self.lose_nodes([second, third])

        before = files_of(Path(first.data, METADATA))
        self.assertIn('node 4 may have newer', self.step(RECOVER, 4, first, {'--survivors /var/tmp/survivors': ''}, status=3))
        self.assertIn('remove it from --lost', self.step(RECOVER, 4, first, {'2,3': '2,3,4'}, status=3))
        self.assertIn('must name a new directory', self.step(RECOVER, 4, first, {'/metadata-backup': ''}, status=3))
        segment, = Path(self.cluster.root, 'survivors/4', METADATA).glob('*.log')
        intact = segment.read_bytes()
        first_batch_size = 12 + int.from_bytes(intact[8:12], 'big')
        for damaged in intact[:-1], intact.replace(b'late', b'lost'), intact[first_batch_size:]:
            segment.write_bytes(damaged)
            self.assertIn('log of node 4 is incomplete', self.step(RECOVER, 4, first, status=3))
        segment.write_bytes(intact)
        preview = self.step(RECOVER, 3, first)
        self.assertIn('with the metadata of node 4', preview)
        self.assertEqual(re.findall(r'Partition (\w+)-', preview), ['unreplicated'] * 2)
        self.assertEqual(files_of(Path(first.data, METADATA)), before)
        self.step(RECOVER, 4, first)
        self.assertEqual(files_of(Path(self.cluster.root, 'metadata-backup')), before)
        shutil.rmtree(Path(first.data, METADATA))
        shutil.move(Path(self.cluster.root, 'metadata-backup'), Path(first.data, METADATA))
        self.assertEqual(self.step(RECOVER, 3, first), preview)
        self.step(RECOVER, 4, first)
        self.restart_and_verify({'early': 4, 'late': 3})

    def test_recovery_after_the_controllers_ran_without_their_disks(self):
        first, second, third, broker = self.nodes
        self.configure(static=True)
        self.cluster.start()
        self.cluster.command('topic', 'create', 'orders', '1', '4')
        self.produce('orders', b'before\n')
        self.lose_nodes([first, second, third])
        for node in first, second, third:
            node.start(wait=False)
        self.cluster.until('the empty nodes have formed a quorum', lambda: self.cluster.console('quorum'))
        self.cluster.command('topic', 'create', 'other', '1', '1')
        broker.start(wait=False).wait_log('diverged metadata')
        self.assertEqual(first.stop(), 0)  # Its checkpoints and manifest now describe the diverged log.
        shutil.rmtree(Path(self.cluster.root, 'survivors'))
        self.lose_nodes([second, third])
        self.configure()
        self.assertIn('diverged metadata', self.step(RECOVER, 4, first, status=3))
        shutil.move(Path(first.data, METADATA), self.cluster.root)
        self.assertIn('with the metadata of node 4', self.step(RECOVER, 3, first, {'2,3': '1,2,3'}))
        self.step(RECOVER, 4, first, {'2,3': '1,2,3'})
        self.restart_and_verify({'orders': 4})

    @pytest.mark.long
    @pytest.mark.manual
    def test_voter_without_its_metadata_segments(self):
        first, _, third, broker = self.nodes
        self.create_replicated_topic()
        self.assertEqual(third.stop(), 0)
        for path in Path(third.data, METADATA).iterdir():
            if path.suffix in ('.log', '.index', '.timeindex'):
                path.unlink()
        self.assertNotEqual(third.start(wait=False).process.wait(60), 0)
        self.assertRegex(third.log(), r'lacks the offsets [^;]*; see "Damaged metadata"')
        shutil.move(Path(third.data, METADATA), self.cluster.root)
        third.start()
        self.cluster.wait_in_sync('orders', 1, 4)
        first.kill9()  # The repaired voter is needed for a majority.
        self.cluster.bootstrap = broker.address
        self.produce('orders', b'after\n')

    def test_recovery_after_truncating_the_damaged_log_of_the_controller(self):
        first, second, third, _ = self.nodes
        self.create_replicated_topic()
        self.lose_nodes([second, third])
        segment, = Path(first.data, METADATA).glob('*.log')
        intact = segment.read_bytes()
        segment.write_bytes(intact[:12 + int.from_bytes(intact[8:12], 'big')])
        self.step(RECOVER, 4, first)
        self.restart_and_verify({'orders': 4})

    def test_replacing_one_of_two_disks(self):
        self.create_cluster()
        node = self.nodes[1]
        disks = [node.data, node.data + '2']
        config = Path(node.root, 'broker.ini')
        config.write_text(config.read_text().replace(node.data, ','.join(disks)))
        node.stop()
        node.start()
        self.start_transactions()
        self.expect_health()
        for disk in disks:
            self.assertTrue(list(Path(disk).glob('payments-*')))
            self.assertEqual(node.stop(), 0)
            shutil.rmtree(disk)
            node.start()
            self.step(REPLACE, 3, node)
            self.wait_for_voters()
            self.expect_health()
        self.transactions.stop_and_verify()

    @pytest.mark.long
    @pytest.mark.manual
    def test_recovery_with_another_surviving_voter(self):
        self.create_replicated_topic()
        self.lose_nodes(self.nodes[2:3])
        os.symlink(self.nodes[1].data, Path(self.cluster.root, 'survivors/2'))
        self.step(RECOVER, 4, self.nodes[0], {'2,3': '3'})
        self.restart_and_verify({'orders': 4})

    @pytest.mark.long
    @pytest.mark.manual
    def test_recovery_with_only_an_out_of_sync_replica(self):
        first, second, third, broker = self.nodes
        self.create_replicated_topic()
        self.cluster.command('partition', 'reassign', 'orders-0', '2,3,4')
        broker.stop()
        self.produce('orders', b'lost\n')
        self.lose_nodes([second, third])
        self.assertIn('orders-0 has only out-of-sync replicas', self.step(RECOVER, 4, first))
        for node in first, broker:
            node.start()
        self.cluster.until('the partition is offline', lambda: self.cluster.partitions('orders')[0]['leader'] in (None, -1))
        self.cluster.command('partition', 'elect', '--unclean', 'orders-0', '--confirm', 'orders-0')
        for node in second, third:
            self.step(CREATE, 3, node)
        self.cluster.wait_in_sync('orders', 1, 3)
        self.assertEqual(self.cluster.kcat('-C', '-t', 'orders', '-e', '-q'), b'before\n')

    @pytest.mark.long
    @pytest.mark.manual
    def test_recovery_without_any_controller(self):
        self.create_replicated_topic()
        self.lose_nodes(self.nodes[:3])
        self.step(CREATE, 3, self.nodes[0], start=False)
        self.step(RECOVER, 4, self.nodes[0], {'2,3': '1,2,3'})
        self.restart_and_verify({'orders': 4})


def test_cluster_check_names_diverged_metadata():
    cluster = Cluster(2, *('%s=%s' % item for item in SHORT_TIMEOUTS.items()), controllers=1).start()
    controller, broker = cluster.brokers
    cluster.command('topic', 'create', 'orders', '2', '1')
    controller.stop()
    shutil.copytree(controller.data, controller.root + '/old')
    controller.start()
    cluster.command('topic', 'create', 'late', '2', '2')
    cluster.wait_in_sync('late', 2, 2)
    controller.stop()
    shutil.rmtree(controller.data)
    os.rename(controller.root + '/old', controller.data)
    controller.start()

    def check(node):
        return subprocess.run([BARNABAS, '-b', node.address, 'cluster', 'check'], capture_output=True, text=True, timeout=60).stdout
    for node in controller, broker:
        cluster.until('the check names the cause', lambda: 'diverged metadata' in check(node))
        assert '--unclean' not in check(node)
