"""Multi-node tests: forwarding to the active controller, node failures, dedicated roles and shutdown."""
import os
import signal
import subprocess
import time
import unittest

import pytest

from tests.support.admin_requests import create, metadata
from tests.support.cluster import Broker, Cluster, free_ports
from tests.support.programs import BARNABAS

pytestmark = pytest.mark.needs('kcat')
NONE, REQUEST_TIMED_OUT, EXISTS = 0, 7, 36


class Nodes(unittest.TestCase):
    servers = None

    def tearDown(self):
        if self.servers is not None:
            self.servers.close()

    def run_cluster(self, *settings):
        self.servers = Cluster(3, 'offsets.topic.num.partitions=3', *settings).start()
        return self.servers.brokers

    def wait_seen(self, brokers, ids, topics=()):
        """Waits until each broker's metadata lists exactly the brokers `ids` and includes `topics`."""
        for broker in brokers:
            def seen():
                broker_ids, known = metadata(broker)
                return broker_ids == ids and all(name in known for name in topics) and (known,)
            (known,) = self.servers.until('broker %d reports brokers %s, topics %s' % (broker.node_id, ids, topics), seen, 30)
        return known

    def create_at(self, brokers, prefix, replication_factor):
        """Creates one topic through each broker and checks that every broker sees all of them."""
        names = []
        for broker in brokers:
            name = '%s-%d' % (prefix, broker.node_id)
            names.append(name)
            self.assertEqual(create(broker, name, replication_factor), NONE, self.servers.logs())
            self.assertEqual(create(broker, name, replication_factor), EXISTS)
        known = self.wait_seen(brokers, sorted(b.node_id for b in brokers), names)
        for name in names:
            self.assertEqual([len(set(replicas)) for replicas in known[name]], [replication_factor])

    def stop_all(self, *brokers):
        """Sends SIGTERM to the brokers, and checks for a clean shutdown. test_controlled_shutdown.c checks its time limits."""
        for broker in brokers:
            broker.process.send_signal(signal.SIGTERM)
        for broker in brokers:
            self.assertEqual(broker.process.wait(60), 0, broker.log()[-3000:])
            self.assertTrue(os.path.exists(os.path.join(broker.data, '.kafka_cleanshutdown')), broker.log()[-3000:])


class Forwarding(Nodes):
    def test_every_broker_forwards_to_the_controller(self):
        brokers = self.run_cluster()
        self.wait_seen(brokers, [1, 2, 3])
        self.create_at(brokers, 'one', 1)
        self.create_at(brokers, 'three', 3)
        for broker in brokers:
            self.assertNotRegex(broker.log().split('address')[-1],
                                '(registration of|producer ids|log director).*; retrying')

    def test_offsets_topic_has_three_replicas(self):
        """The auto-created __consumer_offsets topic has replication factor 3 by default."""
        brokers = self.run_cluster()
        self.assertEqual(create(brokers[0], 't', 3), NONE)
        brokers[1].kcat('-P', '-t', 't', data=b'x\n')
        brokers[2].kcat('-G', 'g', '-e', '-c', '1', '-X', 'auto.offset.reset=earliest', 't')
        offsets = self.servers.until('broker 1 knows the topic', lambda: metadata(brokers[0])[1].get('__consumer_offsets'))
        self.assertEqual([sorted(replicas) for replicas in offsets], [[1, 2, 3]] * 3)

    def test_producer_ids_differ(self):
        """The controller allocates producer id blocks, so ids are unique across brokers."""
        brokers = self.run_cluster('default.replication.factor=3')
        self.assertEqual(create(brokers[0], 't', 3), NONE)
        for broker in brokers:
            broker.kcat('-P', '-t', 't', '-X', 'enable.idempotence=true', data=b'x\n')
        self.assertEqual(brokers[0].kcat('-C', '-t', 't', '-e', '-q').split(), [b'x'] * 3)

    def test_active_controller_dies(self):
        brokers = self.run_cluster()
        self.create_at(brokers, 'before', 1)
        victim = self.servers.active_controller()
        victim.kill9()
        rest = [broker for broker in brokers if broker is not victim]
        self.create_at(rest, 'without', 2)
        victim.start()
        self.create_at(brokers, 'after', 3)

    def test_another_broker_dies(self):
        brokers = self.run_cluster()
        active = self.servers.active_controller()
        victim = next(broker for broker in brokers if broker is not active)
        victim.kill9()
        self.create_at([broker for broker in brokers if broker is not victim], 'without', 2)
        victim.start()
        self.create_at(brokers, 'after', 3)

    def test_active_controller_hangs(self):
        """A paused controller keeps its connections open. Pending requests must move to its successor."""
        brokers = self.run_cluster()
        self.wait_seen(brokers, [1, 2, 3])
        victim = self.servers.active_controller()
        rest = [broker for broker in brokers if broker is not victim]
        victim.process.send_signal(signal.SIGSTOP)
        try:
            for broker in rest:
                self.assertEqual(create(broker, 'hung-%d' % broker.node_id, 1), NONE, self.servers.logs())
        finally:
            victim.process.send_signal(signal.SIGCONT)
        self.wait_seen(brokers, [1, 2, 3], ['hung-%d' % broker.node_id for broker in rest])
        self.create_at(brokers, 'after', 3)

    def test_no_controller(self):
        """Without a quorum, a broker returns REQUEST_TIMED_OUT and can still shut down."""
        brokers = self.run_cluster()
        self.wait_seen(brokers, [1, 2, 3])
        brokers[0].kill9()
        brokers[1].kill9()
        self.assertEqual(create(brokers[2], 'never', 1, timeout_ms=3000), REQUEST_TIMED_OUT)
        self.stop_all(brokers[2])


class Stopping(Nodes):
    def load(self):
        brokers = self.run_cluster('default.replication.factor=3', 'min.insync.replicas=1')
        self.assertEqual(create(brokers[0], 't', 3, partitions=6), NONE)
        self.servers.wait_in_sync('t', 6)
        return brokers

    def test_in_order(self):
        """Stops the brokers one after another. Each except the last must hand off its leaderships, and all
        replicas must recover after a restart.
        """
        brokers = self.load()
        for broker in brokers:
            self.stop_all(broker)
            if broker is not brokers[2]:
                self.assertIn('partition leaderships have moved to other brokers', broker.log())
                led = {row['leader'] for row in self.servers.partitions('t').values()}
                self.assertNotIn(broker.node_id, led)
                self.assertNotIn(None, led)
        for broker in brokers:
            broker.start(wait=False)
        for broker in brokers:
            broker.wait_ready()
        self.servers.wait_in_sync('t', 6)

    @pytest.mark.slow
    def test_all_at_once(self):
        brokers = self.load()
        for _ in range(2):
            self.stop_all(*brokers)
            for broker in brokers:
                broker.start(wait=False)
            for broker in brokers:
                broker.wait_ready()
            self.servers.wait_in_sync('t', 6)

    def test_second_signal_does_not_wait(self):
        brokers = self.load()
        brokers[0].kill9()
        brokers[1].kill9()
        brokers[2].process.send_signal(signal.SIGINT)  # Two equal signals could be delivered as one.
        self.stop_all(brokers[2])
        self.assertNotIn('controlled shutdown of broker 3 ended', brokers[2].log())


class GrowingCluster(unittest.TestCase):
    """A single node to which brokers are added."""

    @pytest.mark.slow
    def test_an_internal_topic_gets_a_replica_and_a_duplicate_exits(self):
        servers = Cluster(1, 'offsets.topic.num.partitions=2').start()
        self.addCleanup(servers.close)
        first, = servers.brokers

        def new_broker():
            broker = Broker('node.id=2', 'process.roles=broker', 'controller.listener.names=CONTROLLER', 'broker.heartbeat.interval.ms=300',
                            'controller.quorum.voters=1@' + first.controller_address)
            self.addCleanup(broker.close)
            return broker

        def check():
            return subprocess.run([BARNABAS, '-b', first.address, 'cluster', 'check', '--sample', '0'], capture_output=True, text=True)

        first.kcat('-P', '-t', 't', data=b'a\n')
        first.kcat('-G', 'g', '-X', 'auto.offset.reset=earliest', '-e', 't')
        new_broker().start()
        servers.wait_in_sync('__consumer_offsets', 2, replicas=2)
        servers.until('no warning', lambda: check().returncode == 0)

        duplicate = new_broker().start(wait=False)
        self.assertEqual(duplicate.process.wait(50), 3)
        self.assertIn('node.id 2 is in use by another broker', duplicate.log())


class DedicatedRoles(unittest.TestCase):
    """Three dedicated controllers and two dedicated brokers."""

    def setUp(self):
        ports = free_ports(5)
        voters = ','.join('%d@127.0.0.1:%d' % (i + 1, ports[i]) for i in range(3))
        common = ['controller.listener.names=CONTROLLER', 'controller.quorum.voters=' + voters]
        self.controllers = [Broker('node.id=%d' % (i + 1), 'process.roles=controller', 'listeners=CONTROLLER://127.0.0.1:%d' % ports[i],
                                   *common) for i in range(3)]
        self.brokers = []
        for i in (3, 4):
            broker = Broker('node.id=%d' % (i + 1), 'process.roles=broker', 'listeners=PLAINTEXT://127.0.0.1:%d' % ports[i], *common)
            broker.port = ports[i]
            broker.address = '127.0.0.1:%d' % ports[i]
            self.brokers.append(broker)
        for node in self.controllers + self.brokers:
            node.start(wait=False)
        for node in self.controllers + self.brokers:
            node.wait_ready()

    def tearDown(self):
        for node in self.controllers + self.brokers:
            node.close()

    def until_seen(self, names):
        end = time.monotonic() + 30
        for broker in self.brokers:
            while True:
                broker_ids, known = metadata(broker)
                if broker_ids == [4, 5] and all(name in known for name in names):
                    break
                self.assertLess(time.monotonic(), end, broker.log()[-3000:])
                time.sleep(0.05)
        return known

    def leader(self):
        return self.brokers[0].console('quorum')['leader']

    @pytest.mark.slow
    def test_dedicated_roles(self):
        for broker in self.brokers:
            self.assertEqual(create(broker, 'a-%d' % broker.node_id, 2), NONE, broker.log()[-3000:])
        known = self.until_seen(['a-4', 'a-5'])
        self.assertEqual(sorted(known['a-4'][0]), [4, 5])
        self.assertEqual(sorted(row['node'] for row in self.brokers[1].console('quorum')['voters']), [1, 2, 3])
        victim = self.controllers[self.leader() - 1]
        victim.kill9()
        for broker in self.brokers:
            self.assertEqual(create(broker, 'b-%d' % broker.node_id, 2), NONE, broker.log()[-3000:])
        victim.start()
        self.brokers[0].kill9()
        self.brokers[0].start()
        self.until_seen(['b-4', 'b-5'])
        for node in self.controllers + self.brokers:  # Stop all nodes at once, as a host shutdown does.
            node.process.send_signal(signal.SIGTERM)
        for node in self.controllers + self.brokers:
            self.assertEqual(node.process.wait(60), 0, node.log()[-3000:])
