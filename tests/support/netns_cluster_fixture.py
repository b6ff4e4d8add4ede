"""Runs each node in a network namespace, connected by a switch (network_fault_injector.c) that can drop and delay frames.

enter() re-executes the script in private network and mount namespaces, so the kernel cleans up on exit.
"""
import ctypes
import fcntl
import os
import socket
import struct
import subprocess
import sys
import tempfile

import cluster_fixture

NETWORK = os.environ.get('NETWORK', 'build/debug/tests/integration/network_fault_injector')
INSIDE = 'BARNABAS_TEST_INSIDE'
DROP_TABLE = '100'  # A routing table that delivers nothing.
CLIENTS = 0  # The switch port of the clients. Node N uses switch port N.


def enter():
    """Re-executes the script in new namespaces, or skips it (exit code 77) if that is not permitted."""
    if INSIDE in os.environ:
        return
    cluster_fixture.need('unshare', 'nsenter', 'ip')
    args = ['unshare', '--net', '--mount'] + (['--user', '--map-root-user'] if os.geteuid() else [])
    # A private /run is needed because `ip netns` stores namespace names there.
    inside = 'mount -t tmpfs none /run && mkdir /run/netns && ip link set lo up'
    tried = subprocess.run(args + ['sh', '-c', inside + ' && ip netns add try && ip link add e0 type veth peer name p0'],
                           capture_output=True)
    if tried.returncode != 0:
        print('SKIPPED: no network namespaces here: ' + tried.stderr.decode().strip())
        sys.exit(77)
    os.environ[INSIDE] = '1'
    os.execvp(args[0], args + ['sh', '-c', 'mount -t tmpfs none /run && ip link set lo up && exec "$@"', 'sh',
                                 sys.executable, '-B'] + sys.argv)


def ip(*args):
    subprocess.run(['ip'] + list(args), check=True)


def disable_offload(name):
    """Disables segmentation and checksum offload, so that the switch sees complete, valid frames."""
    with socket.socket() as sock:
        # The ethtool commands ETHTOOL_STXCSUM, ETHTOOL_STSO, ETHTOOL_SGSO and ETHTOOL_SGRO each set one kind of
        # offload.
        for command in (0x17, 0x1f, 0x24, 0x2c):
            value = ctypes.create_string_buffer(struct.pack('II', command, 0))
            # 0x8946 is SIOCETHTOOL.
            fcntl.ioctl(sock, 0x8946, struct.pack('16sP8x', name.encode(), ctypes.addressof(value)))


class Network:
    """A switch with `count` ports: 0 for the clients and N for namespace nN. Port N has address 10.77.0.(N+1)."""

    def __init__(self, count):
        self.count = count
        ip('netns', 'add', 'switch')
        ports = []
        for port in range(count):
            ends = ['e%d' % port, 'p%d' % port]
            ip('link', 'add', ends[0], 'type', 'veth', 'peer', 'name', ends[1])
            for end in ends:
                disable_offload(end)
            ip('link', 'set', ends[1], 'netns', 'switch')
            ip('-n', 'switch', 'link', 'set', ends[1], 'up')
            ports.append(ends[1])
            at = []
            if port:
                ip('netns', 'add', 'n%d' % port)
                ip('link', 'set', ends[0], 'netns', 'n%d' % port)
                at = ['-n', 'n%d' % port]
                ip(*at, 'link', 'set', 'lo', 'up')
            ip(*at, 'address', 'add', self.host(port) + '/24', 'dev', ends[0])
            ip(*at, 'link', 'set', ends[0], 'up')
        self.switch = subprocess.Popen(['nsenter', '--net=/run/netns/switch', NETWORK] + ports, stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE, text=True, bufsize=1)
        assert self.switch.stdout.readline() == 'ready\n'

    @staticmethod
    def host(port):
        return '10.77.0.%d' % (port + 1)

    def set_link(self, source, target, loss=0, delay_ms=0, jitter_ms=0):
        line = '%d %d %g %g %g\n' % (source, target, loss, delay_ms, jitter_ms)
        self.switch.stdin.write(line)
        assert self.switch.stdout.readline() == line

    def block(self, source, target):
        """Drops all frames from `source` to `target`. The opposite direction is unaffected."""
        self.set_link(source, target, loss=100)

    def isolate(self, port, peers):
        """Drops all frames between `port` and `peers`, in both directions."""
        for other in peers:
            self.block(port, other)
            self.block(other, port)

    @staticmethod
    def drop_outgoing(source, *selector):
        """Silently drops the TCP packets from node `source` that match a selector of ip-rule(8), such as 'dport', '9092'."""
        at = ['-n', 'n%d' % source]
        ip(*at, 'route', 'replace', 'default', 'dev', 'lo', 'table', DROP_TABLE)
        ip(*at, 'rule', 'add', 'ipproto', 'tcp', *selector, 'table', DROP_TABLE)

    @staticmethod
    def sockets(node, condition, kill=False):
        """Returns the local ports of a node's connections that match a filter of ss(8), and optionally aborts them."""
        listing = subprocess.run(['ss', '-N', 'n%d' % node, '-HtnK' if kill else '-Htn', 'state', 'established', condition],
                                 check=True, capture_output=True, text=True).stdout
        return [line.split()[2].rpartition(':')[2] for line in listing.splitlines()]

    def set_all_links(self, **options):
        for source in range(self.count):
            for target in range(self.count):
                if source != target:
                    self.set_link(source, target, **options)

    def heal(self):
        self.set_all_links()

    def close(self):
        self.switch.stdin.close()
        self.switch.wait()
        self.switch.stdout.close()
        for name in ['switch'] + ['n%d' % port for port in range(1, self.count)]:
            ip('netns', 'delete', name)


class Broker(cluster_fixture.Broker):
    """A broker that runs in the network namespace of its node id."""

    def arguments(self):
        return ['nsenter', '--net=/run/netns/n%d' % self.node_id] + super().arguments()


class Cluster(cluster_fixture.Cluster):
    """A cluster of combined broker/controller nodes, each in its own network namespace."""

    def __init__(self, count, *settings):
        self.network = Network(count + 1)
        self.root = tempfile.mkdtemp(prefix='barnabas-test.')
        hosts = [Network.host(port) for port in range(1, count + 1)]
        voters = ','.join('%d@%s:9093' % (i + 1, host) for i, host in enumerate(hosts))
        self.brokers = []
        for i, host in enumerate(hosts):
            broker = Broker('node.id=%d' % (i + 1), 'process.roles=broker,controller',
                            'listeners=PLAINTEXT://%s:9092,CONTROLLER://%s:9093' % (host, host),
                            'controller.listener.names=CONTROLLER', 'controller.quorum.voters=' + voters, *settings)
            broker.address = host + ':9092'
            self.brokers.append(broker)
        self.bootstrap = ','.join(broker.address for broker in self.brokers)

    def close(self):
        super().close()
        self.network.close()
