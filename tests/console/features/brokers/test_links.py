"""Nodes probe their links, and the console's verdicts and previews use the results (broker/server/link_probes.c)."""
import os
import re
import signal
import subprocess
import threading
import time

import pytest

from tests.support.certificates import Authority
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster
from tests.support.hosts import DROP_TABLE
from tests.support.programs import BARNABAS
from tests.support.software import older_release

BROKER_PORT, CONTROLLER_PORT = 9092, 9093
WARNING, CRITICAL = 1, 2
LINK_UNKNOWN, LINK_OK = 0, 1


def on_own_hosts(test):
    return pytest.mark.root(pytest.mark.long(test))


def run(cluster, command, seconds=120):
    done = subprocess.run([BARNABAS, '-b', cluster.bootstrap, *command.split()], text=True, timeout=seconds, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=dict(os.environ, XDG_STATE_HOME=cluster.root))
    print('$ %s\n%s' % (command, done.stdout))
    return done.returncode, ' '.join(done.stdout.split())


def expect(cluster, command, pattern):
    """Waits until the command's output matches, and returns its exit status and output."""
    return cluster.until(pattern, lambda: re.search(pattern, (result := run(cluster, command))[1]) and result)


def wait_for_links(cluster, count, failures):
    """Waits for `count` links, which work except for {(from, to, listener): state}. Returns them by such keys."""
    def matches():
        links = {(row['from'], row['to'], row['listener']): row for row in cluster.console('cluster describe --links') or []}
        found = {key: row['state'] for key, row in links.items() if row['state'] != 'ok'}
        print(len(links), found)
        return len(links) == count and found == failures and links
    return cluster.until('the failed links are %s' % failures, matches)


def start_with_topic(cluster):
    cluster.start().command('topic', 'create', 'orders', '3', '3', 'min.insync.replicas=2')
    cluster.wait_in_sync('orders', 3, replicas=3)
    return cluster


def block(cluster, source, target, port):
    cluster.network.drop_outgoing(source, 'to', cluster.network.ip_address(target), 'dport', str(port))


def unblock(cluster, source):
    cluster.broker(source).host.run('ip', 'rule', 'del', 'table', DROP_TABLE)


def use_internal_listener(cluster, protocol, port=9094):
    for node in cluster.brokers:
        controller = ',CONTROLLER://' + node.controller_address if node.controller_address in cluster.voters else ''
        node.settings += ['listeners=PLAINTEXT://%s,INTERNAL://%s:%d%s' % (node.address, node.host.name, port, controller),
                          'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL:' + protocol,
                          'inter.broker.listener.name=INTERNAL']


def test_round_trips_and_clock_offsets():
    cluster = Cluster(3, own_clock=True)
    cluster.broker(3).clock.set_offset(30)
    links = wait_for_links(cluster.start(), 12, {})
    assert links[1, 3, 'controller']['address'] == cluster.broker(3).controller_address
    assert links[1, 3, 'broker']['round_trip_us'] > 0
    assert [round(links[key]['clock_offset_ms'], -4) for key in ((1, 3, 'broker'), (3, 1, 'broker'), (1, 2, 'broker'))] == [30000, -30000, 0]
    terminal = cluster.terminal(columns=80, rows=24)
    terminal.await_data()
    terminal.keys(':links', 'Enter')
    terminal.expect(r'from\\to +1 +2 +3 +ctl 1 +ctl 2 +ctl 3')


@on_own_hosts
def test_a_broker_that_no_follower_reaches():
    cluster = start_with_topic(Cluster(3, own_hosts=True))
    cluster.command('partition', 'elect', 'orders-0', '--to', '3')
    for source in 1, 2:
        block(cluster, source, 3, BROKER_PORT)
    wait_for_links(cluster, 12, {(1, 3, 'broker'): 'silent', (2, 3, 'broker'): 'silent'})
    status, text = expect(cluster, 'cluster check --sample 0', 'stays? away from broker 3.*wait, because broker 3 is unreachable for a follower')
    assert status == WARNING and 'partition elect' not in text
    assert 'nodes 1, 2 cannot reach broker 3 at 10.77.0.4:9092 (silent)' in text and 'firewall' in text
    for command in 'partition elect', 'partition elect orders-0', 'partition elect orders-0 --to 3':
        assert expect(cluster, command + ' --dry-run', 'Cannot move leadership: node . cannot reach broker 3')[0] != 0
    assert ', 0 eligible' in run(cluster, 'partition elect --dry-run')[1]
    assert expect(cluster, 'broker check 1', 'not safe.* while node 2 cannot reach broker 3')[0] == CRITICAL
    expect(cluster, 'cluster what-if --broker 1', 'repair the link from broker 2 to 3')
    expect(cluster, 'broker check 3', 'is safe to restart')
    assert 'cannot reach' not in run(cluster, 'broker evacuate 1 --dry-run')[1]
    terminal = cluster.terminal(columns=80, rows=24)
    terminal.select('cannot reach broker 3')
    terminal.keys('Enter')
    terminal.expect(r'from\\to +1 +2 +3')
    print(terminal.screen())

    for source in 1, 2:
        unblock(cluster, source)
    wait_for_links(cluster, 12, {})
    expect(cluster, 'cluster check --sample 0', '^ok')
    assert re.findall(r'link to broker 3 at \S+ (is down|works again)', cluster.broker(1).log()) == ['is down', 'works again']


@on_own_hosts
def test_a_link_explains_lag():
    cluster = start_with_topic(Cluster(3, own_hosts=True))
    block(cluster, 2, 1, BROKER_PORT)
    expect(cluster, 'cluster check --sample 0', 'broker 2 has lagging replicas[^;]*because node 2 cannot reach broker 1[^;]*; check [^;]*the firewall')


@on_own_hosts
def test_a_fenced_broker_names_its_link_to_the_controller():
    cluster = start_with_topic(Cluster(3, controllers=1, own_hosts=True))
    block(cluster, 3, 1, CONTROLLER_PORT)
    _, text = expect(cluster, 'cluster check', r'node 3 cannot reach controller 1 at \S+:9093')
    assert 'broker 3 is down' not in text
    expect(cluster, 'cluster check', 'broker 3 is running, but fenced')
    cluster.broker(3).process.send_signal(signal.SIGSTOP)  # It then responds after the console's first poll.
    threading.Timer(1, cluster.broker(3).process.send_signal, [signal.SIGCONT]).start()
    assert 'it could not rejoin' in run(cluster, 'broker check 3')[1]


@on_own_hosts
@pytest.mark.parametrize('are_dedicated', [False, True])
def test_following_voters_that_cannot_reach_each_other(are_dedicated):
    cluster = Cluster(4, *KAFKA_TIMEOUTS, controllers=3, own_hosts=True)
    for node in cluster.brokers[:3] if are_dedicated else []:
        node.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + node.controller_address]
    cluster.bootstrap = cluster.broker(4).address
    leader = cluster.start().active_controller().node_id
    first, second = {1, 2, 3} - {leader}
    what_if = 'cluster what-if --broker %d'
    block(cluster, first, second, CONTROLLER_PORT)
    time.sleep(1)  # A verdict accepts a probe from just before the command.
    assert run(cluster, what_if % leader)[0] != 0
    loss = 'lose its majority while node %d cannot reach controller %d' % (first, second)
    assert expect(cluster, what_if % leader, loss)[0] == CRITICAL
    assert expect(cluster, 'cluster restart --dry-run --broker %d' % leader, loss)[0] != 0
    expect(cluster, what_if % first, '^Safe')
    unblock(cluster, first)
    expect(cluster, what_if % leader, '^Safe')

    cluster.broker(first).stop()
    cluster.until('the probes fail', lambda: any(row['error'] for row in cluster.console('cluster describe --links')))
    status, text = expect(cluster, 'cluster check', '^warning')
    assert 'cannot reach' not in text
    cluster.broker(first).start()
    assert 'cannot reach' not in run(cluster, 'cluster check --sample 0')[1]


@on_own_hosts
def test_a_lost_name_does_not_prevent_a_failover():
    """Established connections keep the ISRs full, so only the probes fail."""
    cluster = Cluster(3, controllers=1, own_hosts=True)
    use_internal_listener(cluster, 'PLAINTEXT')
    start_with_topic(cluster)
    cluster.command('partition', 'reassign', 'orders-0', '2,3', '--confirm', 'orders')
    cluster.command('partition', 'elect', 'orders-0', '--to', '2')
    hosts = cluster.network.hosts_file
    hosts.write_text(hosts.read_text().replace('10.77.0.4 ', '10.77.0.2 '))
    wait_for_links(cluster, 8, {(1, 3, 'broker'): 'name', (2, 3, 'broker'): 'name'})
    cluster.broker(2).kill9()
    cluster.until('broker 3 leads', lambda: cluster.partitions('orders').get(0, {}).get('leader') == 3)


@on_own_hosts
@pytest.mark.parametrize('address, cause', [('nowhere.test:9094', 'name'), ('node2.test:9999', 'refused')])
def test_a_wrong_advertised_address(address, cause):
    cluster = Cluster(2, controllers=1, own_hosts=True)
    use_internal_listener(cluster, 'PLAINTEXT')
    cluster.broker(2).settings.append('advertised.listeners=PLAINTEXT://%s,INTERNAL://%s' % (cluster.broker(2).address, address))
    wait_for_links(cluster.start(), 3, {(1, 2, 'broker'): cause})


@on_own_hosts
def test_certificates_of_another_host_and_of_another_authority():
    cluster, authority, other = Cluster(3, 'ssl.client.auth=required', controllers=1, own_hosts=True), Authority(), Authority('Other')
    use_internal_listener(cluster, 'SSL')
    for node in cluster.brokers[:2]:
        node.settings += authority.settings(authority.issue(names='DNS:node1.test'))
    cluster.broker(3).settings += authority.settings(other.issue(names='DNS:node3.test'))
    wait_for_links(cluster.start(), 8, {(*ends, 'broker'): 'certificate' for ends in ((1, 2), (3, 2), (1, 3), (2, 3), (3, 1))})
    expect(cluster, 'cluster check --sample 0', r'nodes 1, 3 cannot reach broker 2 at node2.test:9094 \(certificate\).*TLS')


@on_own_hosts
def test_a_wrong_password():
    cluster = Cluster(2, 'sasl.enabled.mechanisms=PLAIN', 'sasl.mechanism.inter.broker.protocol=PLAIN', controllers=1, own_hosts=True)
    use_internal_listener(cluster, 'SASL_PLAINTEXT')
    for node, password in zip(cluster.brokers, ('right', 'wrong')):
        node.settings.append('listener.name.internal.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule '
                             'required username="node" password="%s" user_node="right";' % password)
    cluster.start().broker(2).wait_log('is down (login)')
    assert cluster.broker(1).log().count('authentication failed') <= 3
    wait_for_links(cluster, 3, {(2, 1, 'broker'): 'login'})
    assert 'cannot log in' not in cluster.broker(2).log()
    assert 'if that node is running, check that listener' not in expect(cluster, 'cluster describe --events', r'is down \(login\)')[1]


@pytest.mark.long
def test_a_node_of_the_previous_release():
    cluster = Cluster(3)
    cluster.broker(3).software = older_release()
    wait_for_links(start_with_topic(cluster), 12, {})
    assert expect(cluster, 'broker check 1', 'is safe to restart')[0] == 0


@pytest.mark.long
def test_a_node_with_over_fifty_links_repeats_its_probes_for_a_verdict():
    patience_s = 600  # The nodes share a few cores, and a round has 2,703 probes.
    cluster = Cluster(52, 'broker.session.timeout.ms=600000', 'initial.broker.registration.timeout.ms=600000', controllers=1)
    for node in cluster.brokers:
        node.start(wait=False)
    for node in cluster.brokers:
        node.wait_ready(patience_s)
    conn = cluster.broker(52).connect(seconds=patience_s)

    def read_links(max_age_ms):
        return conn.call('DescribeLinks', 0, IncludesWorking=True, MaxAgeMs=max_age_ms)['Links']
    cluster.until('all links work', lambda: [link['State'] for link in read_links(-1)] == [LINK_OK] * 52, patience_s)
    assert all(link['State'] == LINK_UNKNOWN or link['AgeMs'] == 0 for link in read_links(0))
    cluster.until('the verdict', lambda: 'is safe to restart' in run(cluster, 'broker check 2 --timeout 120', patience_s)[1], patience_s)
