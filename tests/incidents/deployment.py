"""A cluster as an operator deploys it: separate hosts, advertised names and default timeouts."""
import concurrent.futures
import dataclasses
import logging
import os
import shlex
import shutil
import subprocess
import time

from tests.support.certificates import Authority
from tests.support.cluster import Cluster, wait_for
from tests.support.programs import BARNABAS
from tests.support.secure_cluster_fixture import AUTHORIZER, MECHANISM, PASSWORD, jaas, log_in, scram_settings

CLIENT_PORT, CONTROLLER_PORT, INTERNAL_PORT = 9092, 9093, 9094
# The ids of the voters, and those of the brokers.
LAYOUTS = {'combined': ((1, 2, 3), (1, 2, 3)), 'non-voter': ((1, 2, 3), (1, 2, 3, 4)), 'one voter': ((1,), (1, 2, 3)),
           'dedicated': ((1, 2, 3), (4, 5, 6))}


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


def internal_name(node):
    return 'node%d.internal' % node.node_id


class Deployment(Cluster):
    """`nodes` are all nodes, `voter_nodes` the controllers, and `broker_nodes` those that serve clients.

    Clients use the name nodeN.test, and other nodes nodeN.internal. With `shares_listener`, replication uses the clients' listener.
    With `is_secure`, all listeners use TLS, SCRAM and ACLs, and each node has its own certificate and user.
    """

    def __init__(self, layout, *settings, is_secure, shares_listener=False, **node_options):
        voters, brokers = LAYOUTS[layout]
        super().__init__(max(brokers), *settings, own_hosts=True, **node_options)
        self.nodes, self.voter_nodes, self.broker_nodes = self.brokers, list(map(self.broker, voters)), list(map(self.broker, brokers))
        self.authority = Authority() if is_secure else None
        self.admin_settings = ['sasl.username=admin'] if is_secure else []  # These follow client_settings.
        self.replication_port = CLIENT_PORT if shares_listener else INTERNAL_PORT
        self.addresses = ['%s:%d' % (node.host.name, CLIENT_PORT) for node in self.broker_nodes]
        self.bootstrap = ','.join(self.addresses)
        self.paused = set()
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

    def execute(self, line, data=''):
        """Runs the console through a shell, into which an operator would paste its advice."""
        started = time.monotonic()
        done = subprocess.run(['bash', '-c', 'exec "$0" ' + line, BARNABAS], input=data, capture_output=True, text=True, timeout=180,
                              env=dict(os.environ, XDG_STATE_HOME=self.root))
        output = Output(done.returncode, done.stdout, done.stderr, started, time.monotonic())
        logging.info('barnabas %s (%.1f s): %s', line, output.ended - started, output)
        assert output.status >= 0, 'the console crashed: %s' % output
        return output

    def ask(self, line, bootstrap, data=''):
        return self.execute(line + ' ' + shlex.join(['-b', bootstrap, *self.console_options]), data)

    def ask_each(self, line, bootstraps):
        """Runs a command through all bootstrap lists at the same time, so that the outputs describe the same state."""
        with concurrent.futures.ThreadPoolExecutor(len(bootstraps)) as pool:
            return list(pool.map(lambda bootstrap: self.ask(line, bootstrap), bootstraps))

    def change(self, line, data='', done_if=None):
        """Retries a change until it succeeds, or until its error contains `done_if`, which shows that an earlier attempt did."""
        def attempt(address):
            output = self.ask(line + ' --timeout 15', address, data)
            return output.status == 0 or (done_if and done_if in output.stdout + output.stderr)
        wait_for(line, lambda: any(map(attempt, self.addresses)), 90, max_pause_s=3)

    def create_topic(self, name, settings=''):
        """Every broker leads one partition."""
        self.change('topic create %s %d 3 min.insync.replicas=2 %s' % (name, len(self.broker_nodes), settings), done_if='already exists')

    def launch(self, node):
        """Starts a node. A fault may keep it from becoming ready, so the wait is short and may end without success."""
        logging.info('starting node %d', node.node_id)
        node.start(wait=False)
        end = time.monotonic() + 10
        while node.is_running() and not node.software.is_ready(node) and time.monotonic() < end:
            time.sleep(0.2)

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
