"""A testbed whose clients use TLS 1.3, SCRAM-SHA-512 and an ACL, and whose nodes replicate over TLS."""
import contextlib
import hashlib
import os
import re
import time
from pathlib import Path

from tests.bench.broker_helpers import wait_for
from tests.bench.cloud.testbed import CpuTimes, Load, Testbed
from tests.support import resources
from tests.support.certificates import Authority
from tests.support.cluster import free_ports, read
from tests.support.sasl_clients import PLAIN_MODULE, SCRAM_MODULE, SaslConn, scram_final

USER, PASSWORD = 'app', 'secret'  # As in cloud/load_connection.c.
START_TIMEOUT_S = 900
TOPIC, GROUP, TRANSACTIONAL_ID = 2, 3, 5
PREFIXED, ALL_OPERATIONS, ALLOW, SCRAM_SHA_512 = 4, 2, 3, 2
SETTINGS = (
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:SASL_SSL,BROKERS:SASL_SSL,CONTROLLER:PLAINTEXT',
    'sasl.enabled.mechanisms=SCRAM-SHA-512',
    f'listener.name.clients.scram-sha-512.sasl.jaas.config={SCRAM_MODULE};',
    'inter.broker.listener.name=BROKERS',
    'sasl.mechanism.inter.broker.protocol=PLAIN',
    'listener.name.brokers.sasl.enabled.mechanisms=PLAIN',
    f'listener.name.brokers.plain.sasl.jaas.config={PLAIN_MODULE} username="node" password="node" user_node="node";',
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:node;User:ANONYMOUS',
    'log.scrubber.io.max.bytes.per.second=0',  # The scrubber's constant reads would be counted with every workload.
)


def disk_bytes_read(node):
    return int(re.search(r'read_bytes: (\d+)', read('/proc/%d/io' % node.process.pid))[1])


def evict_files(node, pattern):
    """Drops the matching files of the node's log directory from the page cache."""
    for path in filter(Path.is_file, Path(node.data).glob(pattern)):
        with open(path, 'rb') as file:
            os.fdatasync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class SecuredTestbed(Testbed):
    """The user has all rights on names that start with "t". The controllers and the preparation of a row use plaintext listeners."""

    def __init__(self, system, count, *settings, **options):
        authority = Authority()
        self.tls, self.client_addresses = authority.context(), {}
        super().__init__(system, count, *SETTINGS, *authority.settings(authority.issue()), *settings, **options)
        self.create_user()

    def configure_nodes(self):
        for node in self.nodes:
            self.client_addresses[node], peer_address = ('127.0.0.1:%d' % port for port in free_ports(2))
            listeners = f'BROKERS://{peer_address},CLIENTS://{self.client_addresses[node]},PLAINTEXT://{node.address}'
            node.settings += [f'listeners={listeners},CONTROLLER://{node.controller_address}', 'advertised.listeners=' + listeners]

    def create_user(self):
        """The ACLs come first, so a node that accepts the login has them too."""
        acls = [dict(ResourceType=kind, ResourceName='t', ResourcePatternType=PREFIXED, Principal='User:' + USER, Host='*',
                     Operation=ALL_OPERATIONS, PermissionType=ALLOW) for kind in (TOPIC, GROUP, TRANSACTIONAL_ID)]
        salt, iterations = b'benchmark', 4096
        user = dict(Name=USER, Mechanism=SCRAM_SHA_512, Iterations=iterations, Salt=salt,
                    SaltedPassword=hashlib.pbkdf2_hmac('sha512', PASSWORD.encode(), salt, iterations))
        for response in self.admin.call('CreateAcls', 1, Creations=acls), self.admin.call('AlterUserScramCredentials', 0, Upsertions=[user]):
            assert not any(result['ErrorCode'] for result in response['Results']), response
        for node in self.nodes:
            self.log_in(node).sock.close()

    def log_in(self, node):
        """Returns a connection of the user, as soon as the node accepts one."""
        def attempt():
            assert node.is_running(), '%s:\n%s' % node.log_section()
            with contextlib.suppress(OSError):
                conn, first = SaslConn(self.client_addresses[node], 'SCRAM-SHA-512', tls=self.tls), b'n=%s,r=nonce' % USER.encode()
                conn.authenticate(scram_final(first, conn.authenticate(b'n,,' + first), PASSWORD, digest='sha512')[0])
                return conn
        return wait_for('a login on node %d' % node.node_id, attempt, START_TIMEOUT_S)

    def load(self, api, topic, clients, is_secured=True, **options):
        if not is_secured:
            return super().load(api, topic, clients, **options)
        return Load(api, topic, [(self.client_addresses[node], *rest) for node, *rest in clients], is_secured=True, **options)

    def cpu_s(self):
        return sum(CpuTimes(node).total for node in self.nodes)

    def settle(self):
        """Waits until the nodes use less than a tenth of a core each, or for ten seconds."""
        for _ in range(20):
            before = self.cpu_s()
            time.sleep(0.5)
            if self.cpu_s() - before < 0.05 * len(self.nodes):
                return

    def create_written_topic(self, partitions):
        """Writes to each partition, because Barnabas creates a partition's files only then. All nodes lead."""
        topic = self.create_topic(partitions, leaders=len(self.nodes))
        with resources.scope():
            load = self.producers(topic, len(self.nodes), max_batches=partitions, max_bytes=1)
            for _ in range(2):
                self.run(1, load)
        self.settle()
        return topic
