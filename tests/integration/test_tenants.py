"""For each row of the table of shared limits, alice exhausts the limit on three nodes and bob is still served: at once, after each of
two restarts of the cluster, and after the loss of a node.

The rows come from the broker's metrics, and each needs a scenario here. Except in the variant `long`, only the quick scenarios run, with
one restart. LIMITS=NAME,... selects rows."""
import contextlib
import itertools
import os
import re
import resource
import socket
import time
import unittest
import zlib
from struct import pack

import pytest

from tests.integration.tenant_fixture import SUBSCRIPTION_CONFIG, TenantCluster, array, compacts, unique, word
from tests.support.cluster import Broker, wait_for
from tests.support.kafka_client import text
from tests.support.metrics_fixture import Endpoint
from tests.support.share_consumer import take_bytes
from tests.support.variants import Variant

ALL_SCENARIOS = False
REACHED = 'barnabas_shared_limit_reached_total{limit="%s"}'
PRODUCE, FETCH, METADATA, SASL_AUTHENTICATE = 0, 1, 3, 36
POLICY_VIOLATION, THROTTLING_QUOTA_EXCEEDED, SHARE_SESSION_LIMIT_REACHED = 44, 89, 133
RESET = 'share.auto.offset.reset'
WIDE = 24
SCENARIOS = []


def metadata_request(size):
    """The response repeats the names."""
    return METADATA, 4, array([text('%30000d' % i) for i in range(size // 30000)]) + b'\0'


class Scenario:
    """exhaust() acts as alice until she is refused. If what she takes is stored, it returns the amount. serve() acts as bob."""
    limit = None
    settings = ()
    is_quick = False
    tolerance = 0  # The part of her first amount that alice may add later.

    def __init_subclass__(cls):
        SCENARIOS.append(cls)

    def __init__(self):
        self.cluster = TenantCluster(3, *self.settings)
        self.baseline = 0

    def prepare(self):
        pass

    def finish(self):
        pass

    def reset_count(self):
        self.baseline = self.cluster.total(REACHED % self.limit)

    def is_reached(self):
        return self.cluster.total(REACHED % self.limit) > self.baseline

    def until_reached(self):
        for attempt in range(300):
            if self.is_reached():
                return
            yield attempt

    def serve(self):
        self.cluster.user('bob').append('bob-jobs', size=90000)

    def reject_records(self, tenant, topic, partitions, group):
        """A new share group receives records from each partition, and rejects them in one request."""
        topic_id = self.cluster.at_coordinator(tenant).join_share_group(group, topic)
        conn, epochs, acquired = self.cluster.user(tenant), itertools.count(), {}

        def acquire():
            conn.append(topic, partitions)
            error, more = conn.share_fetch(group, next(epochs), topic_id, dict.fromkeys(range(partitions), ()))
            assert error == 0, error
            acquired.update(more)
            return len(acquired) == partitions
        wait_for('records for the share group of ' + tenant, acquire)
        assert conn.share_fetch(group, next(epochs), topic_id, acquired)[0] == 0


class ProduceRequests(Scenario):
    """alice sends requests without their last byte."""
    limit, settings = 'produce_requests', ('queued.max.request.bytes=32000000',)
    key, size, users = PRODUCE, 2000000, ('alice',)

    def open(self, name):
        return self.cluster.user(name)

    def send_unfinished(self):
        for name in self.users:
            sock = self.open(name).sock
            sock.settimeout(0.05)
            with contextlib.suppress(OSError):
                sock.sendall(pack('>ih', self.size, self.key) + bytes(self.size - 3))

    def exhaust(self):
        # Three times what reaches her share would fill the pool.
        for _ in range(2 * len([self.send_unfinished() for _ in self.until_reached()])):
            self.send_unfinished()


class Overdrafts(ProduceRequests):
    """The first overdraft is always admitted, so it takes two tenants to reach this limit."""
    limit, users = 'overdrafts', ('alice', 'carol')


class OtherRequests(ProduceRequests):
    limit, key, size = 'other_requests', METADATA, 300000
    victim = 'bob'

    def serve(self):
        assert len(self.cluster.user(self.victim).request(*metadata_request(self.size)).data) > self.size


class LargeRequests(OtherRequests):
    limit, settings, size = 'large_requests', ('queued.max.request.bytes=160000000', 'client.memory.max.bytes=1000000000'), 9000000


class NodeRequests(OtherRequests):
    limit, users, victim = 'node_requests', ('peer',), 'admin'


class LoginRequests(ProduceRequests):
    limit, key, size = 'login_requests', SASL_AUTHENTICATE, 100000

    def open(self, name):
        return self.cluster.connect(name)

    def serve(self):
        bob = self.cluster.connect('bob')
        bob.client_id = 'x' * 32000
        bob.log_in().append('bob-jobs')


class Backlog(OtherRequests):
    limit = 'backlog'

    def exhaust(self):
        for _ in self.until_reached():
            alice = self.cluster.user('alice')
            alice.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
            with contextlib.suppress(ConnectionError):
                alice.send(*metadata_request(8000000))
                alice.receive(4)


class ConnectionMemory(Scenario):
    limit, settings = 'connections', ('client.memory.max.bytes=33554432',)

    def exhaust(self):
        with contextlib.suppress(ConnectionError):
            for _ in range(3000):
                self.cluster.user('alice')


class ConnectionSlots(ConnectionMemory):
    limit, settings = 'connection_slots', ('max.connections=40',)


class ConnectionRate(Scenario):
    """bob's connection would time out if it had to wait behind alice's."""
    limit, settings = 'connection_rate', ('max.connection.creation.rate=4',)

    def exhaust(self):
        for _ in range(400):
            self.cluster.connect('alice')


class ShareGroups(Scenario):
    limit, settings, is_quick = 'state', ('client.memory.max.bytes=33554432',), True
    tolerance = 0.02  # A loaded group is a little smaller.

    def exhaust(self):
        alice, taken = self.cluster.at_coordinator('alice'), 0
        for topic, partitions, length in ('alice-wide', WIDE, 30000), ('alice-narrow', 1, 30000), ('alice-narrow', 1, 3000):
            self.reset_count()
            for _ in range(300):
                group = unique('alice', length)
                is_assigned = alice.join_share_group(group, topic, self.is_reached)
                alice.share_heartbeat(group, -1, topic)
                if not is_assigned:
                    break
                taken += partitions * length
        return taken

    def serve(self):
        self.reject_records('bob', 'bob-jobs', 1, unique('bob'))
        # This is more than an allowance, so it shows that alice has not taken more than her share.
        assert self.cluster.at_coordinator('bob').join_share_group(unique('bob', 10000), 'bob-wide')


class TransactionalIds(Scenario):
    limit, settings, id_bytes = 'state', ('client.memory.max.bytes=8388608',), 20000

    def prepare(self):
        self.producers = []

    def new_producer(self, conn, length):
        """Returns the encoded transactional id, producer id and epoch, or None if it is refused."""
        name = text(unique(conn.name, length))

        def attempt():
            result = conn.request(22, 0, name + pack('>i', 900000)).take('4xh10s')
            return result[0] in (0, THROTTLING_QUOTA_EXCEEDED) and result
        error, producer = wait_for('the transaction coordinator', attempt)
        return None if error else name + producer

    def begin(self, conn, producer):
        topics = array([text(conn.name + '-wide') + array([pack('>i', i) for i in range(WIDE)])])
        return conn.request(24, 0, producer + topics).data[-2:] == b'\0\0'

    def exhaust(self):
        self.alice, before = self.cluster.at_coordinator('alice', 1), len(self.producers)
        self.producers += itertools.islice(iter(lambda: self.new_producer(self.alice, self.id_bytes), None), 2000)
        return len(self.producers) - before

    def serve(self):
        bob = self.cluster.at_coordinator('bob', 1)
        assert self.begin(bob, self.new_producer(bob, 0))


class StateGrowth(TransactionalIds):
    """Growth loads as state, so each round needs new transactions to reach this limit again."""
    limit, id_bytes = 'state_growth', 5000

    def exhaust(self):
        super().exhaust()
        while self.begin(self.alice, self.producers.pop()):
            pass


class FetchSessions(Scenario):
    limit, settings = 'fetch_sessions', ('max.incremental.fetch.session.cache.slots=100',)

    def open_session(self, conn):
        topics = array([text(conn.name + '-wide') + array([pack('>iqqi', 0, 0, 0, 1000)])])
        return conn.request(FETCH, 7, pack('>iiiibii', -1, 0, 1, 1000, 0, 0, 0) + topics + array([])).take('6xi') != 0

    def exhaust(self):
        alice = self.cluster.user('alice')
        assert not all(self.open_session(alice) for _ in range(200))

    def serve(self):
        assert self.open_session(self.cluster.user('bob'))


class ShareSessions(FetchSessions):
    limit, settings = 'share_sessions', ('group.share.max.share.sessions=100', 'group.share.max.size=100')

    def open_session(self, conn):
        return conn.share_fetch(unique(conn.name), 0, b'', {})[0] != SHARE_SESSION_LIMIT_REACHED

    def serve(self):
        self.reject_records('bob', 'bob-jobs', 1, unique('bob'))


class DeadLetters(Scenario):
    """The slots are soon free again. test_dead_letters.c checks that bob does not wait."""
    limit, settings = 'dead_letters', ('errors.deadletterqueue.topic.name.prefix=',)

    def prepare(self):
        for tenant in 'alice', 'bob':
            self.cluster.create_topic(tenant + '-dead', 1, ('errors.deadletterqueue.group.enable', 'true'))

    def send_dead_letters(self, tenant, topic, partitions):
        group = unique(tenant)
        assert self.cluster.user(tenant).set_configs([group], 'errors.deadletterqueue.topic.name', tenant + '-dead') == [0]
        self.reject_records(tenant, topic, partitions, group)
        return group.encode()

    def exhaust(self):
        for _ in self.until_reached():
            self.send_dead_letters('alice', 'alice-wide', WIDE)

    def serve(self):
        bob, group = self.cluster.user('bob'), self.send_dead_letters('bob', 'bob-jobs', 1)
        wait_for("bob's dead letter", lambda: group in bob.fetch('bob-dead', 0, 0, 1 << 20))


class GroupConfigs(Scenario):
    limit = 'group_configs'

    def prepare(self):
        self.first_groups = [unique('alice', 30000) for _ in range(20)]
        self.cluster.user('admin').set_configs(self.first_groups, RESET, 'earliest')

    def finish(self):
        """A deletion by anybody that frees the reserve also renews alice's allowance, which covers four of these groups."""
        self.cluster.user('admin').set_configs(self.first_groups, RESET, None)
        assert self.cluster.user('alice').set_configs(self.first_groups, RESET, 'earliest').count(0) >= 19

    def exhaust(self):
        alice, taken = self.cluster.user('alice'), 0
        for length in 30000, 0:
            for _ in range(50):
                errors = alice.set_configs([unique('alice', length) for _ in range(100)], RESET, 'earliest')
                taken += errors.count(0)
                if POLICY_VIOLATION in errors:
                    break
        return taken

    def serve(self):
        assert self.cluster.user('bob').set_configs([unique('bob', 1000)], RESET, 'earliest') == [0]


class AuditBacklog(GroupConfigs):
    """Nobody reads the nodes' logs."""
    limit = 'audit_backlog'
    prepare, finish = Scenario.prepare, Scenario.finish

    def __init__(self):
        super().__init__()
        for node in self.cluster.brokers:
            node.is_log_blocked = True

    def exhaust(self):
        alice = self.cluster.user('alice')
        for groups in [unique('alice', 30000) for _ in range(30)], [unique('alice', 500)]:
            assert any(POLICY_VIOLATION in alice.set_configs(groups, RESET, value) for value in ('earliest', 'latest') * 500)


class Telemetry(Scenario):
    limit = 'telemetry'

    def prepare(self):
        assert self.cluster.user('admin').set_configs(['all'], 'metrics', '*', SUBSCRIPTION_CONFIG) == [0]

    def subscribe(self, name, count):
        conn = self.cluster.user(name)
        conn.client_id = 'x' * 30000
        return [conn.flexible(71, 0, bytes(16))[0] for _ in range(count)]

    def exhaust(self):
        for _ in self.until_reached():
            self.subscribe('alice', 300)

    def serve(self):
        self.reset_count()
        assert self.subscribe('bob', 2) == [0, 0] and not self.is_reached()


class Tenants(unittest.TestCase):
    def start(self, cluster):
        cluster.start().grant_rights()
        for name, partitions in ('alice-wide', WIDE), ('alice-narrow', 1), ('bob-wide', WIDE), ('bob-jobs', 1):
            cluster.create_topic(name, partitions)

    def play_round(self, scenario):
        scenario.cluster.settle()
        scenario.reset_count()
        taken = scenario.exhaust()
        wait_for('alice reaches the limit', scenario.is_reached)
        scenario.serve()
        scenario.cluster.disconnect()
        return taken or 0

    def play(self, scenario):
        cluster = scenario.cluster
        self.start(cluster)
        scenario.prepare()
        first, later = self.play_round(scenario), 0
        for _ in range(2 if ALL_SCENARIOS else 1):
            for node in cluster.brokers:
                self.assertIsNone(node.process.poll(), node.log()[-3000:])
                node.kill9()
            cluster.start()
            later += self.play_round(scenario)
        if ALL_SCENARIOS:
            self.assertEqual(cluster.broker(1).stop(), 0)
            later += self.play_round(scenario)
        self.assertLessEqual(later, first * scenario.tolerance, "a restart or a failover has renewed alice's share")
        scenario.finish()

    @pytest.mark.slow
    def test_each_limit_has_a_scenario_and_leaves_room_for_others(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        endpoint = Endpoint()
        with contextlib.closing(Broker(endpoint.setting)) as node:
            node.start()
            limits = re.findall(REACHED % r'(\w+)', endpoint.get('/metrics')[1])
        self.assertEqual(set(limits), {scenario.limit for scenario in SCENARIOS})
        wanted = os.environ['LIMITS'].split(',') if 'LIMITS' in os.environ else limits
        for kind in (kind for limit in wanted for kind in SCENARIOS if kind.limit == limit and (kind.is_quick or ALL_SCENARIOS)):
            scenario, started = kind(), time.monotonic()
            with self.subTest(kind.__name__), contextlib.closing(scenario.cluster):
                self.play(scenario)
                print('%s passed in %.0f s' % (kind.__name__, time.monotonic() - started), flush=True)

    def test_the_responses_of_a_large_streams_group_share_one_list_of_endpoints(self):
        cluster = self.enterContext(contextlib.closing(TenantCluster(1, 'group.streams.initial.rebalance.delay.ms=0')))
        self.start(cluster)
        topic = unique('alice', 200)
        cluster.create_topic(topic, 2)
        alice, epoch = cluster.at_coordinator('alice'), 0
        subtopologies = compacts([word(str(i)) + compacts([word(topic)]) + b'\1' * 5 + b'\0' for i in range(2000)])
        join = b'\1' + bytes(4) + subtopologies + b'\0\1\1\1' + word('process') + b'\1' + word('host') + pack('>Hx', 80) + b'\1'

        def list_endpoints():
            nonlocal epoch
            error, response = alice.flexible(88, 0, word('alice-app') + word('member') + pack('>ii2xi', epoch, -1, 60000) +
                                             (b'\xff\0\0\0\0\xff\0' if epoch else join) + bytes(3))
            take_bytes(response), take_bytes(response)
            epoch = 0 if error else response.take('i')
            # The fields before the list, such as the member's tasks, differ between responses.
            return response.data.count(topic.encode()) == 2000 and zlib.crc32(response.data.partition(topic.encode())[2])
        first = wait_for('the list of endpoints', list_endpoints)
        charge = 'barnabas_client_memory_bytes{pool="state",use="members"}'
        before = cluster.total(charge)
        self.assertEqual([list_endpoints() for _ in range(3)], [first] * 3)
        self.assertEqual(cluster.total(charge), before)
        self.assertEqual(cluster.broker(1).stop(), 0, cluster.logs())


long = Variant('long', 'tenants', ALL_SCENARIOS=True)
