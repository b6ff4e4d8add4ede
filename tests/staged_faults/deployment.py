"""The cluster on which faults are staged, and the ways in which a test asks and changes it."""
import concurrent.futures
import contextlib
import dataclasses
import json
import logging
import os
import select
import shlex
import shutil
import subprocess
import time

from tests.support import resources
from tests.support.certificates import Authority
from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS
from tests.support.secure_cluster_fixture import AUTHORIZER, MECHANISM, PASSWORD, jaas, log_in, scram_settings

CLIENT_PORT, CONTROLLER_PORT, INTERNAL_PORT = 9092, 9093, 9094
# The ids of the voters, and those of the brokers.
LAYOUTS = {'combined': ((1, 2, 3), (1, 2, 3)), 'non-voter': ((1, 2, 3), (1, 2, 3, 4)), 'one voter': ((1,), (1, 2, 3)),
           'dedicated': ((1, 2, 3), (4, 5, 6)), 'small': ((1,), (1, 2, 3, 4)), 'large': ((1, 2, 3), (1, 2, 3, 4, 5))}
TOPIC_RESOURCE, BROKER_RESOURCE, GROUP_RESOURCE = 2, 4, 32
WORDS = 'audit billing clicks dispatch export fraud invoices ledger mail orders pricing refunds search tracking visits warehouse'.split()


def poll(condition, seconds, pause_s=0.25):
    """Returns whether the condition became true in time. Unlike wait_for(), this polls rarely, because many runs share the machine."""
    end = time.monotonic() + seconds
    while not (is_true := condition()) and time.monotonic() < end:
        time.sleep(pause_s)
    return is_true


def wait_until(description, condition, seconds=120, pause_s=0.25):
    assert poll(condition, seconds, pause_s), 'timed out after %d s waiting until %s' % (seconds, description)


@dataclasses.dataclass
class Output:
    """The result of a console command. The times are monotonic."""
    status: int
    stdout: str
    stderr: str
    started: float
    ended: float

    def __str__(self):
        return '\n    '.join(['exit status %d' % self.status, *(self.stdout + self.stderr).splitlines()])


def is_readable(sock):
    poller = select.poll()
    poller.register(sock, select.POLLIN)
    return bool(poller.poll(0))


def internal_name(node):
    return 'node%d.internal' % node.node_id


class Deployment(Cluster):
    """`nodes` are all nodes, `voter_nodes` the controllers, and `broker_nodes` those that serve clients.

    With `own_hosts`, clients use the name nodeN.test, and other nodes nodeN.internal. With `shares_listener`, replication then uses
    the clients' listener. With `is_secure`, all listeners use TLS, SCRAM and ACLs, and each node has its own certificate and user.
    """
    followers = ()  # The nodes that have a replica of each partition, unless a fault chooses others.
    topic_prefix = ''
    _conn = None

    def __init__(self, random, layout, *settings, is_secure=False, shares_listener=False, **options):
        voters, brokers = LAYOUTS[layout]
        super().__init__(max(brokers), *settings, controllers=len(voters), **options)
        self.nodes, self.voter_nodes, self.broker_nodes = self.brokers, list(map(self.broker, voters)), list(map(self.broker, brokers))
        self.layout, self.random, self.paused, self.names, self.client_processes = layout, random, set(), set(), {}
        self.authority = Authority() if is_secure else None
        self.admin_settings = ['sasl.username=admin'] if is_secure else []  # These follow client_settings.
        self.replication_port = CLIENT_PORT if shares_listener else INTERNAL_PORT
        if self.network:
            with open(self.network.hosts_file, 'a') as file:
                file.writelines('%s %s\n' % (node.host.ip_address, internal_name(node)) for node in self.nodes)
            for node in self.nodes:
                self._configure(node, shares_listener)
                node.format()
        if is_secure:
            log_in(self, self.authority, 'app')

    def _configure(self, node, shares_listener):
        roles, listeners = [], {}
        if node in self.broker_nodes:
            roles.append('broker')
            listeners['CLIENT'] = node.host.name, CLIENT_PORT
            if not shares_listener:
                listeners['INTERNAL'] = internal_name(node), INTERNAL_PORT
            node.settings.append('inter.broker.listener.name=' + list(listeners)[-1])
        if node in self.voter_nodes:
            roles.append('controller')
            listeners['CONTROLLER'] = internal_name(node), CONTROLLER_PORT
        node.settings += [
            'process.roles=' + ','.join(roles),
            'listeners=' + ','.join('%s://:%d' % (name, port) for name, (_, port) in listeners.items()),
            'advertised.listeners=' + ','.join('%s://%s:%d' % (name, *address) for name, address in listeners.items()),
            'listener.security.protocol.map=CLIENT:{0},INTERNAL:{0},CONTROLLER:{0}'.format('SASL_SSL' if self.authority else 'PLAINTEXT'),
            'controller.quorum.voters=' + ','.join('%d@%s:%d' % (v.node_id, internal_name(v), CONTROLLER_PORT) for v in self.voter_nodes)]
        if self.authority:
            users = ['admin', *('node%d' % other.node_id for other in self.nodes)]
            node.format_args = ['--add-scram=%s=[name=%s,password=%s]' % (MECHANISM, user, PASSWORD) for user in ('app', *users)]
            node.settings += [
                *self.authority.settings(), 'ssl.keystore.type=PEM', 'ssl.keystore.location=' + self.install_certificate(node),
                AUTHORIZER, 'allow.everyone.if.no.acl.found=true', 'super.users=' + ';'.join('User:' + user for user in users),
                *(setting.replace(jaas('node'), jaas('node%d' % node.node_id))
                  for setting in scram_settings(*map(str.lower, {*listeners, 'CONTROLLER'})))]

    def install_certificate(self, node, issued_to=None, days=365):
        """Replaces the node's keystore, and returns its path."""
        owner = issued_to or node
        identity = self.authority.issue('/CN=' + owner.host.name, 'DNS:%s,DNS:%s' % (owner.host.name, internal_name(owner)), days)
        os.chmod(identity.keystore, 0o600)
        return shutil.move(identity.keystore, node.root + '/keystore.pem')

    def start_nodes(self, count=None):
        """Starts the first nodes, unless they run. Those of the first call are the bootstrap brokers."""
        if not any(node.starts for node in self.nodes):
            self.addresses = ['%s:%d' % (node.host.name, CLIENT_PORT) if node.host else node.address for node in self.broker_nodes[:count]]
            self.bootstrap = ','.join(self.addresses)
        for node in [node.start(wait=False) for node in self.nodes[:count] if not node.is_running()]:
            node.wait_ready()

    @property
    def conn(self):
        """A connection to node 1. It is replaced once the node has closed it, by a restart or after connections.max.idle.ms."""
        if not self._conn or is_readable(self._conn.sock):
            self._conn = resources.register(contextlib.ExitStack()).enter_context(self.broker(1).connect())
        return self._conn

    def execute(self, line, data=''):
        """Runs the console through a shell, into which an operator would paste its advice."""
        started = time.monotonic()
        done = subprocess.run(['bash', '-c', 'exec "$0" ' + line, BARNABAS], input=data, capture_output=True, text=True, timeout=180,
                              env=dict(os.environ, XDG_STATE_HOME=self.root))
        output = Output(done.returncode, done.stdout, done.stderr, started, time.monotonic())
        if '--format json' not in line:
            logging.info('barnabas %s (%.1f s): %.4000s', line, output.ended - started, output)
        assert output.status >= 0, 'the console crashed: %s' % output
        return output

    def ask(self, line, bootstrap=None, data=''):
        source = [] if '--replay' in line else ['-b', bootstrap or self.bootstrap, *self.console_options]
        return self.execute(line + ' ' + shlex.join(source), data)

    def read_json(self, line):
        output = self.ask(line + ' --format json')
        assert output.stdout and output.status <= 3, 'barnabas %s: %s' % (line, output)
        return json.loads(output.stdout)

    def ask_each(self, line, bootstraps):
        """Runs a command through all bootstrap lists at the same time, so that the outputs describe the same state."""
        with concurrent.futures.ThreadPoolExecutor(len(bootstraps)) as pool:
            return list(pool.map(lambda bootstrap: self.ask(line, bootstrap), bootstraps))

    def change(self, line, data='', done_if=None):
        """Retries a change until it succeeds, or until its error contains `done_if`, which shows that an earlier attempt did."""
        def attempt(address):
            output = self.ask(line + ' --timeout 15', address, data)
            return output.status == 0 or (done_if and done_if in output.stdout + output.stderr)
        wait_until(line + ' succeeds', lambda: any(map(attempt, self.addresses)), 90, 1)

    def create_topic(self, name, settings=''):
        """Every broker leads one partition."""
        self.change('topic create %s %d 3 min.insync.replicas=2 %s' % (name, len(self.broker_nodes), settings), done_if='already exists')

    def assign_topic(self, name, replicas, configs=()):
        """Creates a topic whose partition P has replicas[P], and waits until those nodes know it."""
        assignments = [dict(PartitionIndex=number, BrokerIds=ids) for number, ids in enumerate(replicas)]
        created = self.conn.call('CreateTopics', 4, TimeoutMs=60000, Topics=[dict(
            Name=name, NumPartitions=-1, ReplicationFactor=-1, Assignments=assignments, Configs=[dict(Name=k, Value=v) for k, v in configs])])
        assert created['Topics'][0]['ErrorCode'] == 0, created
        for node_id in set().union(*replicas):
            with self.broker(node_id).connect() as conn:
                wait_until('node %d knows the topic' % node_id, lambda: conn.leaders(name))

    def launch(self, node):
        """Starts a node. A fault may keep it from becoming ready, so the wait is short and may end without success."""
        logging.info('starting node %d', node.node_id)
        node.start(wait=False)
        poll(lambda: not node.is_running() or node.software.is_ready(node), 10)

    def halt(self, node):
        """Stops a node as a service manager does. A controlled shutdown cannot finish without a controller."""
        logging.info('stopping node %d', node.node_id)
        try:
            status = node.stop(1 if node in self.paused else 30)
            assert status >= 0 or status in (-9, -15), 'node %d crashed with signal %d' % (node.node_id, -status)
        except subprocess.TimeoutExpired:
            node.kill9()
        self.paused.discard(node)

    def restart(self, node):
        self.halt(node)
        self.launch(node)

    def set_config(self, resource_type, name, key, value):
        resource = dict(ResourceType=resource_type, ResourceName=name, Configs=[dict(Name=key, Value=value)])
        response, = self.conn.call('IncrementalAlterConfigs', 0, Resources=[resource])['Responses']
        assert response['ErrorCode'] == 0, response

    def read_config(self, resource_type, name, key):
        result, = self.conn.call('DescribeConfigs', 1, Resources=[dict(ResourceType=resource_type, ResourceName=name, ConfigurationKeys=[key])])['Results']
        assert result['ErrorCode'] == 0, result
        return next((config['Value'] for config in result['Configs']), None)

    def committed_offsets(self, group):
        """Returns {(topic, partition): offset}."""
        with self.broker(self.conn.find_coordinator(group)[1]).connect() as conn:
            topics = conn.call('OffsetFetch', 3, GroupId=group, Topics=None)['Topics']
        return {(topic['Name'], row['PartitionIndex']): row['CommittedOffset'] for topic in topics for row in topic['Partitions']}

    def is_in_sync(self, node_id=1):
        """Returns true if a node sees every replica in its ISR."""
        with self.broker(node_id).connect() as conn:
            return all(set(replicas) == set(isr) for _, replicas, isr in conn.metadata().values())

    def new_name(self):
        """No name contains another."""
        while (name := '%s-%04x' % (self.random.choice(WORDS), self.random.getrandbits(16))) in self.names:
            pass
        self.names.add(name)
        return name

    def add_idle_groups(self, topic_name, partitions, count, end_offset=10):
        names = [self.new_name() for _ in range(count)]
        for name in names:
            offsets = {number: self.random.randint(0, end_offset) for number in partitions}
            wait_until('an idle group commits', lambda: self.commit(name, topic_name, offsets))
        return names

    def commit(self, group, topic_name, offsets):
        error, node_id = self.conn.find_coordinator(group)
        if error:
            return False
        with self.broker(node_id).connect() as conn:
            return not any(conn.commit_offsets(group, topic_name, offsets).values())
