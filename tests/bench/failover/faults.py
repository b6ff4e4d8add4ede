"""Measures the seconds without acknowledgements that each fault in FAULTS costs. See tests/bench/README.md.

Each trial starts three combined nodes with default settings and min.insync.replicas=2. Every node leads one partition of each
client's topic. The fault lasts until all partitions have been served for SETTLE_S without interruption, or for --limit seconds.
"""
import argparse
import collections
import contextlib
import functools
import os
import signal
import statistics
import sys
import time

from tests.bench.broker_helpers import wait_for
from tests.support import disk_image_fixture, hosts, resources
from tests.support.cluster import Cluster
from tests.support.kafka_client import Conn
from tests.support.light_traffic import Traffic
from tests.support.programs import BARNABASD
from tests.support.software import Barnabas

NODES = 3
CLIENTS = ('watching', 'waiting')
SETTLE_S = 3


def peers_of(cluster, victim):
    return [broker.node_id for broker in cluster.brokers if broker is not victim]


@contextlib.contextmanager
def kill(cluster, victim):
    victim.kill9()
    yield


@contextlib.contextmanager
def freeze(cluster, victim):
    victim.process.send_signal(signal.SIGSTOP)
    yield


@contextlib.contextmanager
def power_off(cluster, victim):
    cluster.network.isolate(victim.node_id, [hosts.CLIENTS] + peers_of(cluster, victim))
    victim.kill9()
    yield


@contextlib.contextmanager
def partition(cluster, victim):
    cluster.network.isolate(victim.node_id, peers_of(cluster, victim))
    yield


@contextlib.contextmanager
def block_broker_port(cluster, victim):
    for peer in peers_of(cluster, victim):
        cluster.network.drop_outgoing(peer, 'to', cluster.network.ip_address(victim.node_id), 'dport', '9092')
    yield


@contextlib.contextmanager
def cut_link(cluster, victim):
    """The other end is never the active controller."""
    with Conn(victim.address) as conn:
        controller, _ = conn.quorum_leader()
    cluster.network.isolate(victim.node_id, [next(peer for peer in peers_of(cluster, victim) if peer != controller)])
    yield


@contextlib.contextmanager
def block_connections(cluster, victim):
    cluster.network.drop_outgoing(victim.node_id, 'dport', '9092-9093')
    yield


def half_open(noticed_by):
    """Returns a fault that ends one follower's connections to the victim. Only the 'leader', the 'follower' or neither notices."""
    @contextlib.contextmanager
    def inject(cluster, victim):
        network, leader, follower = cluster.network, victim.node_id, peers_of(cluster, victim)[0]
        to_leader = 'dst %s:9092' % network.ip_address(leader)
        ports = network.sockets(follower, to_leader)
        assert ports, 'node %d has no connection to node %d' % (follower, leader)
        for port in ports:
            network.drop_outgoing(follower, 'sport', port)
            network.drop_outgoing(leader, 'to', network.ip_address(follower), 'dport', port)
        if noticed_by == 'leader':
            assert network.sockets(leader, 'sport = :9092 and dst %s' % network.ip_address(follower), kill=True), 'ss -K is not supported'
        elif noticed_by == 'follower':
            assert network.sockets(follower, to_leader, kill=True), 'ss -K is not supported'
        yield
    return inject


@contextlib.contextmanager
def own_disks(cluster, holds_metadata):
    """Gives each node an ext4 image for its partitions and its log messages, and optionally for its metadata log."""
    with contextlib.ExitStack() as images:
        for broker in cluster.brokers:
            broker.disk = images.enter_context(disk_image_fixture.DiskImage('ext4'))
            if not holds_metadata:
                broker.settings.append('metadata.log.dir=' + broker.data)
            broker.data, broker.log_dir = broker.disk.path + '/data', broker.disk.path
        yield


def hang_disk(cluster, victim):
    return victim.disk.frozen()


# inject(cluster, victim) is a context manager that holds the fault. It undoes only what would keep the nodes from being killed.
# prepare(cluster) is a context manager that is entered before the nodes start, and left after they have been killed.
Fault = collections.namedtuple('Fault', 'description target_s inject prepare', defaults=[contextlib.nullcontext])
FAULTS = {
    'killed': Fault('the process is killed', 3, kill),
    'frozen': Fault('the process is frozen', 3, freeze),
    'powered-off': Fault('the host is powered off', 3, power_off),
    'partitioned': Fault('the node is cut off from the others', 3, partition),
    'unreachable': Fault('the followers cannot reach the leader', 6, block_broker_port),
    'link-cut': Fault('one link between two nodes is cut', 6, cut_link),
    'no-connections': Fault('the node cannot open connections', 6, block_connections),
    'half-open-leader': Fault('a fetch connection ends, and only the leader notices', 3, half_open('leader')),
    'half-open-follower': Fault('a fetch connection ends, and only the follower notices', 3, half_open('follower')),
    'half-open': Fault('a fetch connection ends, and neither side notices', 3, half_open(None)),
    'disk-hung': Fault('its only disk hangs', 10, hang_disk, functools.partial(own_disks, holds_metadata=True)),
    'data-disk-hung': Fault('its data disk hangs', 10, hang_disk, functools.partial(own_disks, holds_metadata=False)),
}


def start_traffic(cluster, cleanup, idle_partitions):
    with Conn(cluster.brokers[0].address) as conn:
        for first in range(0, idle_partitions, 1000):
            assert conn.create_topic('idle-%d' % first, min(1000, idle_partitions - first), NODES) == 0
        for name in CLIENTS:
            assert conn.create_topic(name, NODES, NODES) == 0
    clients = [cleanup.enter_context(contextlib.closing(Traffic(cluster, name, NODES, name == 'watching'))) for name in CLIENTS]
    start = time.monotonic()
    wait_for('steady traffic', lambda: all(client.is_served_since(start + 2) for client in clients))
    return clients


def choose_victim(cluster, on_controller):
    with Conn(cluster.brokers[0].address) as conn:
        controller, _ = conn.quorum_leader()
        assert all(len(isr) == NODES for _, isr in conn.partitions(*CLIENTS).values()), 'a replica left the ISR before the fault'
    return next(broker for broker in cluster.brokers if (broker.node_id == controller) == on_controller)


def run_trial(fault, on_controller, program, options):
    """Returns the longest gap of each client in seconds. A gap that had not ended is about options.limit."""
    with resources.scope(), contextlib.ExitStack() as cleanup:
        cluster = Cluster(NODES, 'min.insync.replicas=2', *options.set, own_hosts=True, software=Barnabas(program))
        cleanup.enter_context(fault.prepare(cluster))
        for broker in cluster.brokers:
            cleanup.callback(lambda broker=broker: broker.process and broker.kill9())
        clients = start_traffic(cluster.start(), cleanup, options.idle_partitions)
        victim = choose_victim(cluster, on_controller)
        start = time.monotonic()
        with fault.inject(cluster, victim):
            while (end := time.monotonic()) < start + options.limit:
                if end > start + SETTLE_S and all(client.longest_gap(end - SETTLE_S, end) < 0.5 for client in clients):
                    break
                time.sleep(0.2)
            if options.verbose:
                print('The fault was on node %d, at %s.\n%s' % (victim.node_id, time.strftime(
                    '%T', time.gmtime(time.time() - time.monotonic() + start)), cluster.logs()))
        return [client.longest_gap(start, end) for client in clients]


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('faults', nargs='*', metavar='FAULT', help='default: all of ' + ', '.join(FAULTS))
    parser.add_argument('--broker', default=BARNABASD, metavar='BARNABASD', help='default: %(default)s')
    parser.add_argument('--baseline', metavar='BARNABASD', help='another build to measure')
    parser.add_argument('--runs', type=int, default=3, help='trials for each row (default: %(default)s)')
    parser.add_argument('--limit', type=float, default=40, metavar='SECONDS', help='the longest fault (default: %(default)s)')
    parser.add_argument('--node', choices=('broker', 'controller'), help='inject faults only on this kind of node')
    parser.add_argument('--idle-partitions', type=int, default=0, metavar='COUNT', help='further partitions, each on every node')
    parser.add_argument('--set', action='append', default=[], metavar='KEY=VALUE', help='a setting for every node')
    parser.add_argument('--verbose', action='store_true', help="print the end of each node's log")
    options = parser.parse_args()
    for name in options.faults:
        if name not in FAULTS:
            parser.error('unknown fault %s; expected one of %s' % (name, ', '.join(FAULTS)))
    return options


def measure_row(fault, node, program, options):
    """Returns the table's cells, and the longest gap of the watching client."""
    gaps = list(zip(*(run_trial(fault, node == 'controller', program, options) for _ in range(options.runs))))
    return ['%.1f (%.1f)' % (statistics.median(client), max(client)) for client in gaps], max(gaps[0])


def main():
    options = parse_options()
    print('Seconds without acknowledgements: median (maximum) of %d trials; load average %.1f\n' % (options.runs, os.getloadavg()[0]))
    columns = ['fault', 'node', 'target', *CLIENTS] + ['baseline, ' + name for name in CLIENTS if options.baseline]
    print('| %s |\n%s|' % (' | '.join(columns), '|---' * len(columns)), flush=True)
    missed = False
    for fault in (FAULTS[name] for name in options.faults or FAULTS):
        for node in [options.node] if options.node else ['broker', 'controller']:
            cells, longest = measure_row(fault, node, options.broker, options)
            if options.baseline:
                cells += measure_row(fault, node, options.baseline, options)[0]
            missed |= longest > fault.target_s
            target = '%g%s' % (fault.target_s, ', MISSED' if longest > fault.target_s else '')
            print('| %s |' % ' | '.join([fault.description, node, target] + cells), flush=True)
    return int(missed)


if __name__ == '__main__':
    sys.exit(main())
