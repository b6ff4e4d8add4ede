"""`cluster check` and `broker check` cover a node's next start, and the addresses that clients use."""
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.console.features.overview.test_node_conditions import await_cause, causes
from tests.integration.test_setup import Site
from tests.support.certificates import Authority
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, free_ports, wait_for
from tests.support.programs import BARNABAS
from tests.support.sasl_clients import AUDIENCE, ISSUER, OAUTH_MODULE, Provider, SigningKey


def console(cluster, *arguments):
    return subprocess.run([BARNABAS, '-b', cluster.bootstrap, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout


def check_config(node, *settings):
    done = subprocess.run([*node.arguments(), *('--set=' + setting for setting in settings), '--check-config'], capture_output=True, text=True)
    return done.returncode, done.stderr


def new_cluster(protocol, *settings):
    """Node 1 is the controller. Both brokers have a further listener, BROKERS."""
    cluster = Cluster(2, *KAFKA_TIMEOUTS, controllers=1)
    for node, port in zip(cluster.brokers, free_ports(2)):
        node.settings = [s + ',BROKERS://127.0.0.1:%d' % port if s.startswith('listeners=') else s for s in node.settings]
        node.settings += ['listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,BROKERS:' + protocol,
                          'inter.broker.listener.name=BROKERS', *settings]
    return cluster


def test_swapped_addresses():
    """Source: KIP-1242."""
    cluster = Cluster(3, *KAFKA_TIMEOUTS).start()
    cluster.command('cluster', 'check', '--wait', '--timeout', '60')
    cluster.bootstrap = cluster.broker(1).address
    swap = '--map', '{0}={1},{1}={0}'.format(cluster.broker(2).address, cluster.broker(3).address), '--timeout', '60'
    cause = causes(cluster, *swap)['broker_unresponsive']
    assert cause['description'] == 'brokers 2, 3 are not at their advertised addresses' and 'leads to another node' in cause['symptoms']
    listing = console(cluster, 'broker', 'list', '--dirs', *swap)
    assert [node.data in listing for node in cluster.brokers] == [True, False, False]


@pytest.mark.slow
def test_a_shared_address_of_another_listener():
    cluster = new_cluster('PLAINTEXT', 'inter.broker.listener.name=PLAINTEXT')
    for node in cluster.brokers:
        node.settings.append('advertised.listeners=PLAINTEXT://%s,BROKERS://balancer.invalid:9092' % node.address)
    assert 'also advertises BROKERS://balancer.invalid:9092' in await_cause(cluster.start(), 'address_shared')['symptoms']


def test_two_voters_among_three_nodes():
    assert await_cause(Cluster(3, controllers=2).start(), 'two_voters')['severity'] == 'warning'


def new_dynamic_quorum(count):
    cluster = Cluster(count, *KAFKA_TIMEOUTS)
    for node in cluster.brokers:
        node.settings = [re.sub(r'\d@', '', setting).replace('quorum.voters', 'quorum.bootstrap.servers') for setting in node.settings]
    cluster.bootstrap = cluster.broker(1).address
    return cluster


@pytest.mark.long
def test_a_standalone_controller_warns_until_another_joins():
    cluster = new_dynamic_quorum(3)
    cluster.broker(1).format('--standalone').start()
    assert 'it is the only voter' in await_cause(cluster, 'second_cluster')['symptoms']
    cluster.broker(2).format('--no-initial-controllers').start()
    wait_for('the end of the warning', lambda: 'second_cluster' not in causes(cluster))
    assert cluster.broker(1).stop() == 0


@pytest.mark.long
def test_a_single_node_that_cannot_reach_its_own_bootstrap_address():
    cluster = new_dynamic_quorum(1)
    cluster.broker(1).settings.append('controller.quorum.bootstrap.servers=127.0.0.1:%d' % free_ports(1)[0])
    cluster.broker(1).format('--standalone').start()
    output = console(cluster, 'cluster', 'check', '--sample', '12')  # The node checks itself every five seconds.
    assert re.match('ok|warning', output) and 'second cluster' not in output


@pytest.mark.long
@pytest.mark.parametrize('cluster_id, finding', [(None, 'has another leader, node 2'), ('b3RoZXItY2x1c3Rlci1pZA', 'belongs to cluster b3Ro')])
def test_two_standalone_controllers(cluster_id, finding):
    cluster = new_dynamic_quorum(2)
    first, second = cluster.brokers
    second.cluster_id = cluster_id or first.cluster_id
    first.format('--standalone')
    second.format('--standalone').start()
    first.start()
    assert '%s %s' % (second.controller_address, finding) in await_cause(cluster, 'second_cluster')['symptoms']


@pytest.mark.long
def test_a_second_cluster_with_three_voters():
    cluster = new_dynamic_quorum(4)
    *members, other = cluster.brokers
    other.cluster_id = 'b3RoZXItY2x1c3Rlci1pZA'
    members[0].format('--standalone')
    other.format('--standalone')
    members[0].start()
    for node in members[1:]:
        node.settings.append('controller.quorum.auto.join.enable=true')
        node.format('--no-initial-controllers').start()
    wait_for('three voters', lambda: console(cluster, 'quorum', 'describe').count(' voter ') == 2)
    wait_for('the end of the first warning', lambda: 'second_cluster' not in causes(cluster))
    other.start()
    assert '%s belongs to cluster b3Ro' % other.controller_address in await_cause(cluster, 'second_cluster')['symptoms']


def test_check_config_refuses_credentials_that_other_nodes_would():
    authority = Authority()
    node = new_cluster('SSL', *authority.settings(authority.issue(days=7, lifetime_days=7, usages='serverAuth'))).broker(2)
    status, errors = check_config(node)
    assert status == 0 and 'expires' not in errors
    for setting in 'ssl.client.auth=required', 'ssl.truststore.location=' + Authority('Other CA').certificate:
        status, errors = check_config(node, setting)
        assert status == 2 and 'would reject the certificate' in errors
    node = new_cluster('SASL_PLAINTEXT', 'sasl.enabled.mechanisms=PLAIN', 'sasl.mechanism.inter.broker.protocol=PLAIN').broker(2)
    login = ('listener.name.brokers.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required '
             'username="node" password="%s" user_node="new";')
    assert [check_config(node, login % password)[0] for password in ('new', 'old')] == [0, 2]


@pytest.mark.long
def test_a_refused_renewal():
    authority = Authority()
    first, second = (authority.issue(days=7, lifetime_days=7) for _ in range(2))
    cluster = new_cluster('SSL', 'ssl.client.auth=required', *authority.settings(first))
    cluster.broker(2).settings += authority.settings(second)
    cluster.start()
    shutil.copy(authority.issue(usages='serverAuth').keystore, second.keystore)
    assert 'extended key usage' in await_cause(cluster, 'restart_would_fail')['symptoms']
    assert 'certificate_expiring' not in causes(cluster)
    assert 'not safe to restart: it would fail' in console(cluster, 'broker', 'check', '2')
    assert 'it would fail' in console(cluster, 'cluster', 'restart', '--broker', '2', '--exec', 'false {id}', '--dry-run')

    shutil.copy(authority.issue('/CN=renamed').keystore, second.keystore)
    await_cause(cluster, 'certificate_not_loaded')
    wait_for('a safe restart', lambda: 'is safe to restart' in console(cluster, 'broker', 'check', '2'))
    shutil.copy(first.keystore, second.keystore)
    wait_for('the end of the warning', lambda: 'certificate_not_loaded' not in causes(cluster))


@pytest.mark.long
def test_an_outdated_password_and_a_missing_file(tmp_path):
    secrets = tmp_path / 'secrets'
    secrets.write_text('password=first\n')
    cluster = new_cluster('SASL_PLAINTEXT', 'sasl.enabled.mechanisms=SCRAM-SHA-256', 'sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256',
                          'config.providers=file', 'config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider',
                          'listener.name.brokers.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule '
                          'required username="node" password="${file:%s:password}";' % secrets)
    cluster.broker(1).format_args = ['--add-scram', 'SCRAM-SHA-256=[name=node,password=second]']
    cluster.start()

    def await_verdict(text):
        wait_for(text, lambda: text in console(cluster, 'broker', 'check', '2'))
    await_verdict('the cluster has no SCRAM-SHA-256 user with the name and the password')
    assert 'has no SCRAM-SHA-256 user' in check_config(cluster.broker(2))[1]
    secrets.unlink()
    await_verdict('its settings are invalid')
    secrets.write_text('password=second\n')
    await_verdict('is safe to restart')  # Its links still fail, and the restart repairs them.
    assert 'has no SCRAM-SHA-256 user' not in check_config(cluster.broker(2))[1]
    assert cluster.broker(2).stop() == 0


def check_refused_secret(tmp_path, listener, protocol, settings, accepted, refused, cause):
    """Node 2 reads SECRET in `settings` from a file, which changes while the node runs."""
    secrets = tmp_path / 'secrets'
    secrets.write_text('value=%s\n' % accepted)
    protocols = {'PLAINTEXT': 'PLAINTEXT', 'CONTROLLER': 'PLAINTEXT', 'BROKERS': 'PLAINTEXT', listener: protocol}
    cluster = new_cluster(protocol, 'listener.security.protocol.map=' + ','.join(map(':'.join, protocols.items())), 'config.providers=file',
                          'config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider')
    for node, value in zip(cluster.brokers, (str(accepted), '${file:%s:value}' % secrets)):
        node.settings += [setting.replace('SECRET', value) for setting in settings]
    cluster.start()

    def await_verdict(text):
        return wait_for(text, lambda: text in (verdict := console(cluster, 'broker', 'check', '2')) and verdict)
    await_verdict('is safe to restart')
    secrets.write_text('value=%s\n' % refused)
    assert check_config(cluster.broker(2))[0] == 0
    verdict = await_verdict('is not safe to restart')
    assert re.search('listener %s: the credentials on disk fail with .* 1: .*%s' % (listener, cause), verdict)
    assert [key for key, found in causes(cluster).items() if found['severity'] == 'warning'] == ['restart_would_fail']
    assert [row['state'] for row in cluster.console('cluster describe --links')] == ['ok'] * 3
    secrets.write_text('value=%s\n' % accepted)
    await_verdict('is safe to restart')
    assert cluster.broker(2).stop() == 0


@pytest.mark.long
def test_a_plain_password_that_only_other_nodes_refuse(tmp_path):
    settings = ('sasl.enabled.mechanisms=PLAIN', 'sasl.mechanism.inter.broker.protocol=PLAIN',
                'listener.name.brokers.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required '
                'username="node" password="SECRET" user_node="SECRET";')
    check_refused_secret(tmp_path, 'BROKERS', 'SASL_PLAINTEXT', settings, 'first', 'second', 'invalid credentials')


@pytest.mark.long
def test_an_oauth_secret_that_the_provider_refuses(tmp_path, request):
    authority = Authority()
    provider = Provider(authority.issue().keystore, [SigningKey('key')])
    request.addfinalizer(provider.close)
    settings = ('sasl.enabled.mechanisms=OAUTHBEARER', 'sasl.mechanism.controller.protocol=OAUTHBEARER', 'sasl.oauthbearer.scope=kafka',
                'sasl.oauthbearer.jwks.endpoint.url=' + provider.url, 'sasl.oauthbearer.token.endpoint.url=' + provider.url,
                'sasl.oauthbearer.expected.issuer=' + ISSUER, 'sasl.oauthbearer.expected.audience=' + AUDIENCE,
                'listener.name.controller.oauthbearer.sasl.jaas.config=%s clientId="node" clientSecret="SECRET" ssl.truststore.location="%s";'
                % (OAUTH_MODULE, authority.certificate))
    check_refused_secret(tmp_path, 'CONTROLLER', 'SASL_PLAINTEXT', settings, 'hush', 'wrong', 'HTTP 401')


@pytest.mark.long
@pytest.mark.parametrize('listener, trusts_old_ca', [('CONTROLLER', False), ('BROKERS', True)])
def test_a_ca_that_other_nodes_lack(tmp_path, listener, trusts_old_ca):
    old, new = Authority(), Authority('New CA')
    for name, issuers in ('old', [old]), ('new', [new] + [old] * trusts_old_ca):
        shutil.copy(issuers[0].issue().keystore, tmp_path / (name + '.pem'))
        (tmp_path / (name + '-ca.pem')).write_text(''.join(Path(issuer.certificate).read_text() for issuer in issuers))
    settings = 'ssl.client.auth=required', 'ssl.keystore.location=SECRET.pem', 'ssl.truststore.location=SECRET-ca.pem'
    check_refused_secret(tmp_path, listener, 'SSL', settings, tmp_path / 'old', tmp_path / 'new', 'certificate')


@pytest.mark.long
def test_a_closed_port_is_not_blamed_on_sasl(tmp_path):
    site = Site(tmp_path)
    site.init(1, 2, '--controllers', site.host(3), '--promote', 1)
    config = Path(tmp_path, 'prod', site.host(2), 'broker.ini')
    config.write_text(re.sub(r'(?m)^(advertised.listeners = \w+://[\d.]+):\d+', r'\1:1', config.read_text()))
    site.await_health = lambda: None
    for number in 1, 2, 3:
        site.setup(number)
    site.start(1, 2, 3)
    for number in 1, 3:
        site.nodes[number].wait_log('this controller cannot reach broker 2')
    assert not re.search('SASL settings|failed .* listener CLIENTS', ''.join(node.log() for node in site.nodes.values()))
