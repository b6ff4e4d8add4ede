"""Repeatedly kills the active controller while topics are created and deleted. Each new controller must accept
CreateTopics, and all brokers must converge on the acknowledged topics.
"""
import time
import unittest

from tests.integration.test_network_faults import TopicCreator
from tests.support.cluster import Cluster
from tests.support.kafka_client import Conn
from tests.support.variants import Variant

KILLS = 3
VISIBLE_S = 2


class ControllerKills(unittest.TestCase):
    def setUp(self):
        self.servers = Cluster(3)
        self.addCleanup(self.servers.close)
        self.servers.start()
        self.creator = TopicCreator([broker.address for broker in self.servers.brokers])
        self.creator.start()
        self.addCleanup(self.creator.stopping.set)

    def topics(self, broker):
        with Conn(broker.address) as conn:
            return {topic for topic, _ in conn.leaders()}

    def create(self, broker, name):
        """Retries CreateTopics until the topic exists."""
        def created():
            try:
                with Conn(broker.address, seconds=5) as conn:
                    return conn.create_topic(name, 1, 2, timeout_ms=3000) in (0, 36)
            except OSError:
                return False
        self.servers.until('the topic is created', created)

    def test_topics_outlive_controllers(self):
        waits, seen = [], []
        for kill in range(KILLS):
            active = self.servers.active_controller()
            others = [broker for broker in self.servers.brokers if broker is not active]
            active.kill9()
            started = time.monotonic()
            name = 'k-%d' % kill
            self.create(others[kill % 2], name)
            created = time.monotonic()
            self.servers.until('the surviving brokers list the topic', lambda: all(name in self.topics(broker) for broker in others))
            waits.append(created - started)
            seen.append(time.monotonic() - created)
            active.start()
        self.creator.end()
        acknowledged = self.creator.retained | {'k-%d' % kill for kill in range(KILLS)}
        self.servers.until('all brokers agree on the acknowledged topics',
                           lambda: all(self.topics(broker) >= acknowledged for broker in self.servers.brokers) and
                           len({frozenset(self.topics(broker)) for broker in self.servers.brokers}) == 1)
        self.assertEqual(self.topics(self.servers.brokers[0]) & self.creator.deleted, set())
        waits.sort()
        print('%d kills: CreateTopics succeeded after %.2f s (median), %.2f s (max); on all brokers within %.2f s; '
              '%d topics requested meanwhile' % (KILLS, waits[KILLS // 2], waits[-1], max(seen), self.creator.requested), flush=True)
        if KILLS > 20:  # Check latency only in long runs, which have the machine to themselves.
            self.assertLessEqual(max(seen), VISIBLE_S)


long = Variant('long', 'restarts', KILLS=50)
