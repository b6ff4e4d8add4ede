"""Tests failover when the controllers cannot reach the brokers at their first advertised address, as with
container port mapping.

Broker sessions last an hour here, so a broker can be fenced only by the liveness probe, in which the controller
connects to the broker to see whether its process has died. A running broker must not be fenced. Apache Kafka
has no such probe and fences only on session expiry (KIP-631).
"""
import re
import unittest

from tests.support.cluster import Broker, Cluster, free_ports, wait_for

SESSION = 'broker.session.timeout.ms=3600000'


def fenced_by(controllers):
    return sorted({int(n) for node in controllers for n in re.findall(r'controller: fenced broker (\d+)', node.log())})


def wait_verified(controllers, brokers):
    for controller in controllers:
        for broker in brokers:
            if broker is not controller:
                controller.wait_log('broker %d is reachable at %s ' % (broker.node_id, broker.address))


def active_of(controllers):
    epochs = {int(epoch): node for node in controllers for epoch in re.findall(r'is now the active controller \(epoch (\d+)', node.log())}
    return epochs[max(epochs)]


class PortMapping(unittest.TestCase):
    def test_dedicated_controllers(self):
        ports = free_ports(12)
        common = [SESSION, 'controller.listener.names=CONTROLLER',
                  'listener.security.protocol.map=CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT,PLAINTEXT:PLAINTEXT',
                  'controller.quorum.voters=' + ','.join('%d@127.0.0.1:%d' % (i + 1, ports[i]) for i in range(3))]
        controllers = [Broker('node.id=%d' % (i + 1), 'process.roles=controller',
                              'listeners=CONTROLLER://127.0.0.1:%d' % ports[i], *common) for i in range(3)]
        brokers = []
        # Brokers 4 to 6 advertise an EXTERNAL port on which nothing listens. Broker 7 advertises broker 4's port.
        for i, mapped in enumerate([ports[11], ports[11], ports[11], ports[7]]):
            internal = '127.0.0.1:%d' % ports[3 + i]
            brokers.append(Broker('node.id=%d' % (4 + i), 'process.roles=broker',
                                  'listeners=EXTERNAL://127.0.0.1:%d,PLAINTEXT://%s' % (ports[7 + i], internal),
                                  'advertised.listeners=EXTERNAL://127.0.0.1:%d,PLAINTEXT://%s' % (mapped, internal), *common))
            brokers[-1].address = internal
        for node in controllers + brokers:
            node.start(wait=False)
        wait_verified(controllers, brokers)

        brokers[0].kill9()
        self.assertEqual(wait_for('a broker is fenced', lambda: fenced_by(controllers)), [4])

        active_of(controllers).kill9()
        brokers[1].kill9()
        wait_for('broker 5 is fenced', lambda: 5 in fenced_by(controllers))
        for broker in brokers[2:]:
            active_of(controllers).wait_log('broker %d still accepts connections at %s' % (broker.node_id, broker.address))
        self.assertEqual(fenced_by(controllers), [4, 5])

    def test_killed_node_was_broker_and_active_controller(self):
        servers = Cluster(3, SESSION).start()
        self.addCleanup(servers.close)
        wait_verified(servers.brokers, servers.brokers)
        active = active_of(servers.brokers)
        active.kill9()
        self.assertEqual(wait_for('a broker is fenced', lambda: fenced_by(servers.brokers)), [active.node_id])
