"""Adds and removes metadata quorum voters with Kafka's tools (KIP-853), and checks the resulting logs."""
import os
import re
import shutil
import signal

import pytest

from tests.interop.mixed_cluster import cluster_id_of, kafka_errors, kafka_node
from tests.support.admin_requests import create
from tests.support.cluster import Broker, Cluster, free_ports, read

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]

KRAFT_VERSION = r'kraft.version\s+SupportedMinVersion: 0\s+SupportedMaxVersion: 1\s+FinalizedVersionLevel: %d'


class Node(Broker):
    """A combined node that discovers the quorum through controller.quorum.bootstrap.servers."""

    def __init__(self, node_id, ports, bootstrap, *settings):
        super().__init__('node.id=%d' % node_id, 'process.roles=broker,controller', 'controller.listener.names=CONTROLLER',
                         'listeners=PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d' % ports,
                         'controller.quorum.bootstrap.servers=' + bootstrap, *settings)
        self.address = '127.0.0.1:%d' % ports[0]
        self.controller_address = '127.0.0.1:%d' % ports[1]
        self.properties = os.path.join(self.root, 'server.properties')
        with open(self.properties, 'w') as file:
            file.write('\n'.join(self.settings + ['log.dirs=' + self.data, '']))

    def directory(self):
        return re.search(r'^directory\.id=(.+)$', read(os.path.join(self.data, 'meta.properties')), re.M).group(1)


def voters(output):
    return sorted(int(n) for n in re.findall(r'"id": (\d+)', re.search('CurrentVoters:.*', output).group()))


def dump(tools, *files):
    return tools('', 'DumpLogSegments', '--cluster-metadata-decoder', '--files', ','.join(files))


def metadata_files(data, suffix):
    root = os.path.join(data, '__cluster_metadata-0')
    return sorted(os.path.join(root, name) for name in os.listdir(root) if name.endswith(suffix))


def add_and_remove_voters(tools):
    ports = free_ports(6)
    bootstrap = ','.join('127.0.0.1:%d' % port for port in ports[3:])
    nodes = [Node(i + 1, (ports[i], ports[3 + i]), bootstrap) for i in range(3)]
    nodes[0].format('--standalone')
    for node in nodes[1:]:
        node.format('--no-initial-controllers')
    for node in nodes:
        node.start()
    first = dump(tools, *metadata_files(nodes[0].data, '0' * 20 + '-0000000000.checkpoint'))
    assert 'KRaftVersion' in first and 'KRaftVoters' in first and '"voterId":1' in first, first

    status = ['MetadataQuorumCommand', '--bootstrap-server', nodes[1].address, 'describe', '--status']
    assert voters(tools(r'LeaderId: +1\b', *status)) == [1]
    tools(KRAFT_VERSION % 1, 'FeatureCommand',
          '--bootstrap-controller', nodes[0].controller_address, 'describe')
    # Add one voter directly at a controller, and one through a forwarding broker.
    tools('Added controller 2', 'MetadataQuorumCommand', '--bootstrap-controller', nodes[0].controller_address, '--command-config',
          nodes[1].properties, 'add-controller')
    tools('Added controller 3', 'MetadataQuorumCommand', '--bootstrap-server', nodes[1].address, '--command-config', nodes[2].properties,
          'add-controller')
    output = tools.until(r'CurrentVoters:.*"id": 3', *status)
    assert voters(output) == [1, 2, 3] and all(node.directory() in output and node.controller_address in output for node in nodes), output
    tools('is already a voter', 'MetadataQuorumCommand', '--bootstrap-controller', nodes[0].controller_address, '--command-config',
          nodes[1].properties, 'add-controller', code=1)

    # With three voters, the quorum survives the loss of its leader.
    nodes[0].kill9()
    output = tools.until(r'LeaderId: +[23]\b', *status)
    leader = int(re.search(r'LeaderId: +(\d)', output).group(1))
    nodes[0].start()
    tools.until('CurrentVoters', *status)

    # After losing its disk, a node has a new directory id. Auto-join replaces its old voter entry.
    lost = nodes[5 - leader - 1]
    before = lost.directory()
    lost.kill9()
    shutil.rmtree(lost.data)
    lost.settings.append('controller.quorum.auto.join.enable=true')
    lost.format('--no-initial-controllers').start()
    status[2] = nodes[leader - 1].address
    output = tools.until('CurrentVoters:.*' + lost.directory(), *status)
    assert voters(output) == [1, 2, 3] and before not in output, output

    # Remove the quorum leader from the voters. It must resign once the removal is committed.
    tools('Removed', 'MetadataQuorumCommand', '--bootstrap-server', nodes[0].address, 'remove-controller', '--controller-id', str(leader),
          '--controller-directory-id', nodes[leader - 1].directory())
    output = tools.until(r'LeaderId: +[^%d]\b(?s:.*)CurrentObservers:.*"id": %d\b' % (leader, leader), *status)
    assert voters(output) == sorted({1, 2, 3} - {leader}), output
    tools('is not a voter', 'MetadataQuorumCommand', '--bootstrap-server', nodes[0].address, 'remove-controller', '--controller-id', str(leader),
          '--controller-directory-id', nodes[leader - 1].directory(), code=1)
    log = dump(tools, *metadata_files(nodes[0].data, '.log'))
    assert log.count('KRaftVoters') >= 5 and 'KRaftVersion' in log and nodes[0].directory() in log, log[:3000]
    return nodes, status


def add_kafka_voter(tools, nodes, status):
    """Adds a Kafka controller as a voter, and checks that it sustains the quorum when the leader is killed."""
    bootstrap = next(s for s in nodes[0].settings if s.startswith('controller.quorum.bootstrap.servers='))
    apache = kafka_node(9, 'controller', bootstrap).format('--no-initial-controllers').start()
    tools.until(r'CurrentObservers:.*"id": 9\b', *status)
    # Retry add-controller, which is rejected until the new controller has caught up.
    tools.until('Added controller 9', 'MetadataQuorumCommand', '--bootstrap-server', nodes[0].address, '--command-config',
                apache.software.write_properties(apache), 'add-controller')
    output = tools.until(r'CurrentVoters:.*"id": 9\b', *status)
    assert len(voters(output)) == 3, output
    gone = nodes[int(re.search(r'LeaderId: +(\d)', output).group(1)) - 1]
    left = next(node for node in nodes if node is not gone and node.node_id in voters(output))
    gone.kill9()
    status[2] = left.address
    tools.until(r'LeaderId: +(9|%d)\b' % left.node_id, *status)
    assert create(left, 'without-%d' % gone.node_id, 1, 1) == 0
    gone.start()
    output = tools.until(r'LeaderId: +(9|%d)\b' % left.node_id, *status)
    directory = re.search('"id": 9, "directoryId": "([^"]+)"', output).group(1)
    tools.until('Removed|is not a voter|not part of|VoterNotFound', 'MetadataQuorumCommand', '--bootstrap-server', left.address, 'remove-controller',
                '--controller-id', '9', '--controller-directory-id', directory)
    tools.until(r'LeaderId: +[123]\b(?s:.*)CurrentObservers:.*"id": 9\b', *status)
    assert not [line for line in kafka_errors(apache) if 'Fatal' in line], kafka_errors(apache)[:10]
    apache.close()


def test_upgrade_from_static(tools):
    """Upgrades a static quorum to kraft.version 1 and adds a voter."""
    servers = Cluster(3).start()
    at = ['--bootstrap-server', servers.bootstrap]
    tools(KRAFT_VERSION % 0, 'FeatureCommand', *at, 'describe')
    tools.until('upgraded to 1|was upgraded', 'FeatureCommand', *at, 'upgrade', '--feature', 'kraft.version=1')
    tools.until(KRAFT_VERSION % 1, 'FeatureCommand', *at, 'describe')
    servers.broker(2).kill9()
    servers.broker(2).start()
    ports = tuple(free_ports(2))
    fourth = Node(4, ports, ','.join(b.controller_address for b in servers.brokers))
    fourth.cluster_id = cluster_id_of(servers.brokers[0])
    fourth.format('--no-initial-controllers').start()
    tools.until('Added controller 4', 'MetadataQuorumCommand', *at, '--command-config', fourth.properties, 'add-controller')
    output = tools('CurrentVoters', 'MetadataQuorumCommand', *at, 'describe', '--status')
    assert voters(output) == [1, 2, 3, 4], output
    for broker in [fourth] + servers.brokers:
        broker.kill9()
    servers.close()


def test_dynamic_quorum(tools):
    nodes, status = add_and_remove_voters(tools)
    add_kafka_voter(tools, nodes, status)
    for node in nodes:
        node.process.send_signal(signal.SIGTERM)
    for node in nodes:
        node.process.wait(60)
        assert 'runtime error' not in node.log() and 'AddressSanitizer' not in node.log(), node.log()[-3000:]
