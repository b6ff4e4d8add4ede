"""Models of what a cloud puts beneath and between brokers: a block device with limits, and distance."""
import contextlib
import json
import math
import os
import subprocess
import tempfile
from pathlib import Path

from tests.support import resources
from tests.support.cluster import free_ports
from tests.support.disk_image_fixture import enter_mount_namespace, run
from tests.support.programs import built


class Program:
    """One of this folder's C programs, which answer lines on stdin and exit when it closes."""

    def __init__(self, name, *arguments):
        self.name = name
        self.process = subprocess.Popen([built('tests/bench/cloud/' + name), *map(str, arguments)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        resources.register(self)

    def send(self, *words):
        print(*words, file=self.process.stdin)

    def receive(self):
        line = self.process.stdout.readline()
        assert line, '%s exited with status %d' % (self.name, self.process.wait())
        return line

    def call(self, *words):
        self.send(*words)
        return self.receive()

    def close(self):
        self.process.communicate()


class ModelledDisk:
    """A real file system at `path`, on device_model.c. It has no limits at first. Needs root."""
    BYTES = 8 << 30
    QUEUE_SETTINGS = dict(max_sectors_kb='256', read_ahead_kb='128', nomerges='0')
    # The options of mkfs and of mount. They avoid zeroing a device that is already empty.
    FILE_SYSTEMS = dict(xfs=(['-K'], 'defaults'), ext4=(['-E', 'nodiscard,lazy_journal_init'], 'noinit_itable'))

    def __init__(self, file_system):
        enter_mount_namespace()
        root = tempfile.TemporaryDirectory(prefix='barnabas-device.')
        resources.on_close(root.cleanup)
        image, self.path = root.name + '/image', root.name + '/mount'
        Path(image).touch()
        os.mkdir(self.path)
        self.model = Program('bench_device_model', image, self.BYTES)
        self.set_limits()
        cleanup = resources.register(contextlib.ExitStack())
        device = run('losetup', '--find', '--show', '--direct-io=on', image)
        cleanup.enter_context(open(device, 'rb'))
        run('losetup', '--detach', device)  # The kernel defers this until the device is closed.
        for name, value in self.QUEUE_SETTINGS.items():
            setting = Path('/sys/block', os.path.basename(device), 'queue', name)
            cleanup.callback(setting.write_text, setting.read_text())
            setting.write_text(value)
        mkfs_options, mount_options = self.FILE_SYSTEMS[file_system]
        run('mkfs.' + file_system, '-q', *mkfs_options, device)
        run('mount', '-o', mount_options, device, self.path)
        cleanup.callback(run, 'umount', self.path)

    def set_limits(self, latency_ms=0, requests_per_s=math.inf, mb_per_s=math.inf):
        self.model.call(latency_ms, requests_per_s, mb_per_s)

    def count(self, name):
        """Returns the device's `reads`, `writes` or `written_bytes` so far."""
        return json.loads(self.model.call())[name]

    def write_back(self):
        run('sync', '--file-system', self.path)


class ProxyLinks:
    """Gives each node of a cluster that has not started an inter-broker listener behind delay_proxy.c."""
    CLUSTER_OPTIONS = {}
    SLOW_START_S = 0.1  # The time that a connection needs to reach its full rate.

    def __init__(self, cluster):
        self.proxies = []
        for node in cluster.brokers:
            port, proxy_port = free_ports(2)
            self.proxies.append(Program('bench_delay_proxy', proxy_port, port))
            node.settings += [f'listeners=PLAINTEXT://{node.address},PEERS://127.0.0.1:{port},CONTROLLER://{node.controller_address}',
                              f'advertised.listeners=PLAINTEXT://{node.address},PEERS://127.0.0.1:{proxy_port}',
                              'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,PEERS:PLAINTEXT,CONTROLLER:PLAINTEXT',
                              'inter.broker.listener.name=PEERS']

    def set_round_trip(self, ms):
        for proxy in self.proxies:
            proxy.call(ms / 2)


class PacketLinks:
    """Delays the packets between nodes in their own network namespaces, so that TCP windows count. Needs root."""
    CLUSTER_OPTIONS = dict(own_hosts=True, large_frames=True)
    SLOW_START_S = 1

    def __init__(self, cluster):
        self.network, self.nodes = cluster.network, cluster.brokers
        for node in self.nodes:
            node.host.run('sysctl', 'net.ipv4.tcp_no_metrics_save=1')

    def set_round_trip(self, ms):
        """Also aborts the inter-broker connections, whose congestion control has adapted to the previous delay."""
        for node in self.nodes:
            for peer in self.nodes:
                self.network.set_link(node.node_id, peer.node_id, delay_ms=ms / 2)
        for node in self.nodes:
            to_brokers = 'dport = :%d' % node.port
            before = set(self.network.sockets(node.node_id, to_brokers))
            self.network.sockets(node.node_id, to_brokers, kill=True)
            assert before.isdisjoint(self.network.sockets(node.node_id, to_brokers)), 'ss -K needs a kernel with CONFIG_INET_DIAG_DESTROY'
