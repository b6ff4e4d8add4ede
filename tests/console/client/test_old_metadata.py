"""The console's verdicts depend neither on its first bootstrap broker nor on what only the console cannot reach.

Source: common/docs/console.md, "Brokers", and KIP-919 for the addresses of controllers.
"""
import json
import os
import subprocess
import urllib.request

import pytest

from tests.support.cluster import Cluster, free_ports, wait_for
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD, older_release

CONTROLLERS = 2  # The EndpointType of DescribeCluster.


def run(cluster, bootstrap, command):
    done = subprocess.run([BARNABAS, '-b', bootstrap, *command.split()], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=120, env=dict(os.environ, XDG_STATE_HOME=cluster.root))
    return done.returncode, done.stdout


def wait_for_output(cluster, bootstrap, command, text):
    return wait_for(text, lambda: text in (result := run(cluster, bootstrap, command))[1] and result)


def live_brokers(node):
    return {broker['NodeId'] for broker in node.connect().call('Metadata', 12, Topics=[])['Brokers']}


def cut_off_broker_3(*settings, software=THIS_BUILD):
    cluster = Cluster(3, 'min.insync.replicas=2', *settings, controllers=1, own_hosts=True, software=software).start()
    cluster.command('topic', 'create', 'orders', '3', '3')
    wait_for('broker 3 has the topic', lambda: cluster.broker(3).connect().call('Metadata', 12, Topics=None)['Topics'])
    cluster.wait_in_sync('orders', 3)
    cluster.network.drop_outgoing(3, 'dport', '9093')
    return cluster


@pytest.mark.root
@pytest.mark.parametrize('software', [
    pytest.param(lambda: THIS_BUILD, id='barnabas', marks=pytest.mark.slow),
    pytest.param(older_release, id='older', marks=pytest.mark.long),
    pytest.param(lambda: KAFKA, id='kafka', marks=pytest.mark.long)])
def test_a_fenced_bootstrap_broker_is_avoided_and_reported(software):
    cluster = cut_off_broker_3('broker.session.timeout.ms=4000', 'broker.heartbeat.interval.ms=500', software=software())
    stale = cluster.broker(3).address
    wait_for('broker 3 is fenced', lambda: live_brokers(cluster.broker(1)) == {1, 2})
    assert live_brokers(cluster.broker(3)) == {1, 2, 3}
    # The first entries are refused and silent.
    rows = json.loads(run(cluster, '10.77.0.2:1,10.77.0.99:9092,' + stale, 'partition list orders --format json')[1])
    assert len(rows) == 3 and {row['leader'] for row in rows} <= {1, 2}
    status, output = run(cluster, stale, 'broker check 2 --standard-apis')
    assert status == 2 and 'not safe to restart' in output
    assert 'broker 3 is running, but fenced' in output and 'old metadata' in output and 'start the broker' not in output
    assert 'broker 3 is fenced' in run(cluster, stale, 'topic list')[1]
    assert run(cluster, stale, 'topic create later 1 2')[0] == 0


@pytest.mark.root
@pytest.mark.long
def test_only_the_stale_broker_is_reachable():
    cluster = cut_off_broker_3()
    wait_for('broker 3 is fenced', lambda: live_brokers(cluster.broker(1)) == {1, 2})
    cluster.network.isolate(0, [1, 2])
    for command in ('cluster check', 'broker check 2', 'broker check 3', 'quorum describe', 'partition list'):
        status, output = run(cluster, cluster.broker(3).address, command)
        assert status != 0 and not any(text in output for text in ('is down', 'are down', 'quorum lost', 'quorum is lost'))


@pytest.mark.root
@pytest.mark.long
def test_an_unfenced_broker_with_old_metadata_is_a_warning_until_it_catches_up():
    cluster = cut_off_broker_3('broker.session.timeout.ms=600000')
    run(cluster, cluster.broker(1).address, 'quota alter user=alice produce=10MB')
    assert 'alice' in run(cluster, cluster.broker(3).address, 'quota list')[1]
    status, output = run(cluster, cluster.broker(3).address, 'cluster check --sample 60')
    assert status == 1 and 'broker 3 outdated' in output
    cluster.broker(3).host.run('ip', 'rule', 'del', 'ipproto', 'tcp', 'dport', '9093')
    cluster.command('cluster', 'check', '--wait', '--timeout', '100')


@pytest.mark.root
@pytest.mark.long
def test_a_leader_that_only_the_console_cannot_reach_is_no_lost_quorum():
    cluster = Cluster(3, own_hosts=True).start()
    leader = cluster.active_controller().node_id
    cluster.network.isolate(0, [leader])
    for command in ('quorum describe', 'cluster check'):
        status, output = run(cluster, cluster.broker(leader % 3 + 1).controller_address, command)
        assert status == 3 and 'lost' not in output
        assert f'cannot connect to controller {leader}' in output or f'controller {leader} cannot be reached' in output


@pytest.mark.root
@pytest.mark.long
def test_a_refusal_that_only_the_console_meets_is_no_lost_quorum():
    cluster = Cluster(2, controllers=1, own_hosts=True)
    hidden, asked = cluster.brokers
    hidden.settings.append('advertised.listeners=PLAINTEXT://%s:1' % cluster.network.ip_address(1))
    cluster.start().network.isolate(2, [1])
    asked.wait_log('link to controller 1')
    asked.wait_log('still no leader')
    output = wait_for_output(cluster, asked.address, 'cluster check', 'no controller')[1]
    assert 'Connection refused' in output and 'is lost' not in output and 'barnabasd format' not in output
    assert 'barnabasd format' not in run(cluster, '10.77.0.2:1', 'cluster check --timeout 1')[1]


@pytest.mark.long
def test_the_last_voter_stops_naming_a_dead_leader():
    cluster = Cluster(2)
    ports = free_ports(2)
    for node, port in zip(cluster.brokers, ports):
        node.settings.append('metrics.listener=127.0.0.1:%d' % port)
    leader = cluster.start().active_controller()
    survivor = cluster.broker(3 - leader.node_id)

    def names_no_leader():
        with urllib.request.urlopen('http://127.0.0.1:%d/metrics' % ports[survivor.node_id - 1]) as response:
            return b'raft_metrics_current_leader -1' in response.read()
    leader.kill9()
    survivor.wait_log('still no leader')
    wait_for('the metric shows no leader', names_no_leader)
    wait_for_output(cluster, survivor.address, 'cluster check', 'the metadata quorum is lost')
    leader.start()
    wait_for('the metric shows a leader', lambda: not names_no_leader())


@pytest.mark.long
def test_an_election_leaves_no_lag():
    """The console expects each broker to reach the quorum's high watermark, which also counts control records."""
    cluster = Cluster(2, controllers=1)
    controller, broker = cluster.brokers
    controller.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + controller.controller_address]
    cluster.start()
    epoch = broker.console('quorum')['leader_epoch']
    controller.stop()
    controller.start()

    def has_caught_up():
        quorum = broker.console('quorum')
        versions = broker.connect().call('ApiVersions', 4, ClientSoftwareName='test', ClientSoftwareVersion='1')
        return quorum['leader_epoch'] not in (None, epoch) and versions['FinalizedFeaturesEpoch'] + 1 == quorum['high_watermark']
    wait_for('the broker reaches the high watermark', has_caught_up, 30)


@pytest.mark.slow
def test_a_certificate_for_another_host_is_named(tmp_path):
    cluster = Cluster(2, controllers=1)
    for node, name in zip(cluster.brokers, ('IP:127.0.0.1', 'DNS:other.test')):
        pem = subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-keyout', '-', '-days', '365', '-subj',
                              '/CN=node%d' % node.node_id, '-addext', 'subjectAltName=' + name],
                             check=True, capture_output=True, text=True).stdout
        (tmp_path / name).write_text(pem)
        with open(tmp_path / 'trusted.pem', 'a') as file:
            file.write(pem[pem.index('-----BEGIN CERTIFICATE'):])
        node.settings += ['listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT', 'inter.broker.listener.name=PLAINTEXT',
                          'ssl.keystore.type=PEM', f'ssl.keystore.location={tmp_path}/{name}', 'ssl.truststore.type=PEM',
                          f'ssl.truststore.location={tmp_path}/trusted.pem', 'ssl.endpoint.identification.algorithm=']
    cluster.start()
    (tmp_path / 'client').write_text(f'security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={tmp_path}/trusted.pem\n')
    command = f'cluster check --sample 0 --command-config {tmp_path}/client'
    for bootstrap in (cluster.broker(1).address, cluster.broker(2).address + ',' + cluster.broker(1).address):
        status, output = wait_for_output(cluster, bootstrap, command, 'broker 2 is not accessible to this console')
        assert status == 1 and 'a name in the certificate' in output and 'is down' not in output


def test_a_controller_on_every_interface_registers_its_advertised_address():
    node = Cluster(1).broker(1)
    node.settings += [f'listeners=PLAINTEXT://{node.address},CONTROLLER://:{node.controller_port}',
                      f'advertised.listeners=PLAINTEXT://{node.address},CONTROLLER://{node.controller_address}']
    node.start()
    controller = Conn(node.controller_address)
    listed = wait_for('the registration', lambda: controller.call('DescribeCluster', 1, EndpointType=CONTROLLERS)['Brokers'])
    assert listed[0]['Host'] == '127.0.0.1'
