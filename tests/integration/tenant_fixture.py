"""A cluster with tenants, each of which has its own address and may use only names that start with its own."""
import itertools
import socket
import subprocess
import time
import uuid
from struct import pack

from tests.support import record_batch_builder
from tests.support.cluster import Broker, Cluster, free_ports, wait_for
from tests.support.kafka_client import Conn, text
from tests.support.metrics_fixture import Endpoint, find_coordinator
from tests.support.sasl_clients import PLAIN_MODULE, SaslConn
from tests.support.secure_cluster_fixture import AUTHORIZER
from tests.support.share_consumer import compact, take_bytes, take_length

TENANTS = 'alice', 'bob', 'carol'
USERS = ('admin', 'peer') + TENANTS
TOPIC, GROUP, TRANSACTIONAL_ID, PREFIXED, ALL, ALLOW = 2, 3, 5, 4, 2, 3
SUBSCRIPTION_CONFIG, GROUP_CONFIG = 16, 32
REJECT = 3


def array(items):
    return pack('>i', len(items)) + b''.join(items)


def compacts(items):
    return compact(b''.join(items), len(items))


def word(value):
    return compact(value.encode())


def unique(tenant, length=0):
    return ('%s-%s' % (tenant, uuid.uuid4().hex)).ljust(length, 'x')


class User(Conn):
    def __init__(self, node, name):
        super().__init__(node.address, source='127.0.0.%d' % (USERS.index(name) + 2))
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.name = name

    def log_in(self):
        assert self.request(17, 1, text('PLAIN')).take('h') == 0
        SaslConn.authenticate(self, ('\0%s\0secret' % self.name).encode())
        return self

    def flexible(self, key, version, body):
        """Returns the error code that follows the throttle time, and the rest of the response."""
        response = self.request(key, version, b'\0' + body + b'\0')
        return response.take('5xh'), response

    def set_configs(self, names, key, value, kind=GROUP_CONFIG):
        """Deletes the config if `value` is None. Returns an error code for each name."""
        config = array([text(key) + (b'\1\xff\xff' if value is None else b'\0' + text(value))])
        response = self.request(44, 0, array([bytes([kind]) + text(name) + config for name in names]) + b'\0')
        response.take('i')
        return response.array(lambda: (response.take('h'), response.text(), response.take('b'), response.text())[0])

    def append(self, topic, partitions=1, size=10):
        batch = record_batch_builder.batch(1, size)
        wait_for('an append to ' + topic, lambda: not any(error for error, _ in self.produce(topic, dict.fromkeys(range(partitions), batch)).values()))

    def share_heartbeat(self, group, epoch, topic):
        """Returns the member's epoch, and the id of the topic if it is assigned."""
        error, response = self.flexible(76, 1, word(group) + word('member') + pack('>ix', epoch) + compacts([word(topic)]))
        take_bytes(response), take_bytes(response)
        epoch, has_assignment = response.take('i4xb')
        return 0 if error else epoch, has_assignment > 0 and take_length(response) > 0 and response.take('16s')

    def join_share_group(self, group, topic, gives_up=lambda: False):
        """Returns the id of the topic, or None after giving up."""
        epoch, end = 0, time.monotonic() + 60
        for attempt in itertools.count(1):
            epoch, topic_id = self.share_heartbeat(group, epoch, topic)
            if topic_id or (attempt % 5 == 0 and gives_up()):
                return topic_id or None
            assert time.monotonic() < end, 'the share group of %s gets no partition' % self.name
            time.sleep(0.01)

    def share_fetch(self, group, epoch, topic_id, rejected):
        """`rejected` has a list of (first, last) offsets for each partition. Returns the error code, and the acquired ones likewise."""
        partitions = [pack('>i', index) + compacts([pack('>qqBBx', *pair, 2, REJECT) for pair in pairs]) + b'\0' for index, pairs in rejected.items()]
        error, response = self.flexible(78, 1, word(group) + word('member') + pack('>6i', epoch, 0, 1, 1 << 20, 5000, 5000) +
                                        compacts([topic_id + compacts(partitions) + b'\0'] if partitions else []) + b'\1')
        take_bytes(response), response.take('i')
        acquired = {}
        if take_length(response):
            response.take('16s')
            for _ in range(take_length(response)):
                index = response.take('i2x')
                take_bytes(response), response.take('h'), take_bytes(response), response.take('iix'), take_bytes(response)
                acquired[index] = [response.take('qq3x') for _ in range(take_length(response))]
                response.take('x')
        return error, {index: pairs for index, pairs in acquired.items() if pairs}


class TenantBroker(Broker):
    is_log_blocked = False

    def start(self, wait=True):
        if not self.is_log_blocked:
            return super().start(wait)
        self.out_path = self.log_path = self.root + '/out'
        if self.process:
            self.process.stderr.close()
        with open(self.out_path, 'w') as out:
            self.process = subprocess.Popen(self.arguments(), stdout=out, stderr=subprocess.PIPE, stdin=subprocess.DEVNULL)
        return self


class TenantCluster(Cluster):
    """All tenants share one coordinator of each kind, and all their partitions prefer the same leader."""
    broker_type = TenantBroker

    def __init__(self, count, *settings):
        super().__init__(
            count, AUTHORIZER, 'super.users=User:admin;User:peer;User:ANONYMOUS', 'inter.broker.listener.name=NODES', 'sasl.enabled.mechanisms=PLAIN',
            'listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT', 'group.share.assignment.interval.ms=0',
            'listener.name.clients.plain.sasl.jaas.config=%s %s;' % (PLAIN_MODULE, ' '.join('user_%s="secret"' % user for user in USERS)),
            'auto.leader.rebalance.enable=false', 'transaction.state.log.min.isr=1', 'share.coordinator.state.topic.min.isr=1',
            *('%s.%s' % (topic, value) for topic in ('offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic')
              for value in ('num.partitions=1', 'replication.factor=%d' % count)), *settings)
        self.conns = []
        for node, port in zip(self.brokers, free_ports(count)):
            node.metrics, node.nodes_address = Endpoint(), '127.0.0.1:%d' % port
            node.settings += [node.metrics.setting,
                              'listeners=CLIENTS://%s,NODES://%s,CONTROLLER://%s' % (node.address, node.nodes_address, node.controller_address)]

    def running(self):
        return [node for node in self.brokers if node.process.poll() is None]

    def operator(self):
        """Returns a connection to which no limit of the clients' listener applies."""
        return Conn(self.running()[0].nodes_address)

    def grant_rights(self):
        with self.operator() as conn:
            conn.request(30, 1, array([bytes([kind]) + text(name + '-') + bytes([PREFIXED]) + text('User:' + name) + text('*') + bytes([ALL, ALLOW])
                                       for name in TENANTS for kind in (TOPIC, GROUP, TRANSACTIONAL_ID)]))

    def create_topic(self, name, partitions, *configs):
        replicas = array([pack('>i', node.node_id) for node in self.brokers])
        topic = (text(name) + pack('>ih', -1, -1) + array([pack('>i', i) + replicas for i in range(partitions)]) +
                 array([text(key) + text(value) for key, value in configs]))
        with self.operator() as conn:
            wait_for('topic ' + name, lambda: conn.request(19, 4, array([topic]) + pack('>i?', 30000, False)) and conn.leaders(name))

    def settle(self):
        """Waits until the running nodes are in sync, and the first of them leads the tenants' partitions."""
        ids = [node.node_id for node in self.running()]

        def is_settled():
            conn.elect_preferred()
            return all(sorted(isr) == ids and (leader == replicas[0] or replicas[0] not in ids) for leader, replicas, isr in conn.metadata().values())
        with self.operator() as conn:
            wait_for('all replicas are in sync', is_settled)

    def connect(self, name, node=None):
        self.conns.append(User(node or self.running()[0], name))
        return self.conns[-1]

    def user(self, name, node=None):
        return self.connect(name, node).log_in()

    def at_coordinator(self, name, key_type=0):
        with self.operator() as conn:
            return self.user(name, self.broker(wait_for('a coordinator', lambda: find_coordinator(conn, name, key_type))[0]))

    def disconnect(self):
        while self.conns:
            self.conns.pop().sock.close()

    def total(self, series):
        return sum(int(node.metrics.get('/metrics')[1].split(series)[1].split(None, 1)[0]) for node in self.running())

    def close(self):
        self.disconnect()
        super().close()
        for node in self.brokers:
            if node.process and node.process.stderr:
                node.process.stderr.close()
