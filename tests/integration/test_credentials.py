"""Revocation and rotation in a cluster of `cluster init` (common/docs/credentials.md), on loopback addresses.

tests/service/test_rotation.py does the same with systemd and the packages.
"""
import base64
import hashlib
import json
import shutil
import signal
from pathlib import Path

import pytest

from tests.integration.test_setup import Site
from tests.support import guide_steps
from tests.support.certificates import Authority
from tests.support.cluster import ANY_DISK_USAGE, Broker, Cluster, wait_for
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA
from tests.support.stolen_files import BROKERS, CLIENTS, CONTROLLER, METRICS, NODE_USER, StolenFiles, log_in
from tests.support.transactional_load import TransactionalLoad

pytestmark = pytest.mark.needs('kcat', 'openssl')
QUICK_REFUSAL = '--config=connection.failed.authentication.delay.ms=0'
ALL_PORTS = {CLIENTS, CONTROLLER, BROKERS, METRICS}


class SecureSite(Site):
    def folder(self, number):
        return self.root / 'prod' / self.host(number)

    def layout(self):
        return json.loads((self.root / 'prod/cluster.json').read_text())

    def output(self, *arguments):
        """Returns both streams of the console, whatever its exit status."""
        return self.run('sh', '-c', '"$@" 2>&1 || true', '-', BARNABAS, *arguments)

    def await_list(self):
        def is_current():
            output = self.output('cluster', 'check', '--sample', '0')
            return self.layout()['cluster_id'] in output and 'revocation list' not in output and 'newest stage' not in output
        wait_for('the newest list on every node', is_current)

    def rotate(self, kinds='all', status=0):
        return self.init('--rotate', kinds, '--confirm', 'clients', status=status)

    def complete_rotation(self, kinds):
        """Takes node 1 through all stages, and returns both streams of the last command."""
        for _ in range(3):
            self.rotate(kinds)
            self.reload(1)
        return self.output('cluster', 'init', '--rotate', kinds, '--out', 'prod')

    def follow(self, runbook, step):
        block = guide_steps.block('runbooks.md', runbook, step).replace('in 1 2 3', 'in 1')
        return self.run('bash', '-ec', 'PATH=%s:$PATH\n%s' % (Path(BARNABAS).parent, block))

    def open_ports(self, stolen, number=1):
        return stolen.open_ports(self.host(number), self.port)

    def log_in_as_node(self, keystore):
        return log_in(self.host(1), self.port + BROKERS, NODE_USER, self.layout()['node_password'], keystore)

    def issue(self, name, subject, ca=None, extensions=()):
        """Writes company/NAME.key and NAME.pem, and returns both as one text."""
        (self.root / 'company').mkdir(exist_ok=True)
        signed = ['-CA', ca + '.pem', '-CAkey', ca + '.key', '-addext', 'basicConstraints=CA:FALSE'] if ca else []
        key, certificate = (self.root / 'company' / (name + suffix) for suffix in ('.key', '.pem'))
        self.run('openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-noenc', '-days', '400',
                 '-subj', '/CN=' + subject, '-keyout', key, '-out', certificate, *signed, *('-addext=' + text for text in extensions))
        return key.read_text() + certificate.read_text()

    def issue_for_hosts(self, *numbers, usage='serverAuth'):
        self.issue('ca', 'Company')
        for host in map(self.host, numbers):
            self.issue(host, host, 'company/ca', ['subjectAltName=IP:' + host, 'extendedKeyUsage=' + usage])
        return '--certificates', 'company'


@pytest.fixture
def site(tmp_path):
    return SecureSite(tmp_path)


def test_a_removed_host_opens_no_port(site):
    site.create(1, QUICK_REFUSAL, nodes=[1])
    site.init(2)
    stolen = StolenFiles(site.folder(2))
    session = site.log_in_as_node((site.folder(2) / 'node.pem').read_text())
    site.init('--renew')
    stolen.add(site.folder(2))
    assert len(stolen.keystores) == 3 and site.open_ports(stolen) == {CONTROLLER, BROKERS}
    older_list = (site.root / 'prod/crl.pem').read_text()

    assert 'without --wait' in site.init('--remove-host', 2, '--confirm', 2)
    assert 'node 1 lacks the newest revocation list' in site.output('cluster', 'check', '--sample', '0')
    assert not site.reload(1)
    site.await_list()
    assert site.open_ports(stolen) == set()
    with pytest.raises(ConnectionError):
        session.receive(1)

    (site.root / 'node1/crl.pem').write_text(older_list)
    site.nodes[1].process.send_signal(signal.SIGHUP)
    site.nodes[1].wait_log('has revocation list 1, but list 2')
    assert site.open_ports(stolen) == set()
    assert site.open_ports(StolenFiles(site.folder(1))) == {CONTROLLER, BROKERS}


def test_only_a_nodes_certificate_makes_a_node(site):
    site.create(1, *site.issue_for_hosts(1, usage='serverAuth,clientAuth'), QUICK_REFUSAL,
                '--config=listener.name.clients.ssl.client.auth=requested', '--config=delegation.token.secret.key=secret', nodes=[1])
    assert site.log_in_as_node(site.issue('genuine', 'node 1', 'prod/peer-ca'))
    impostor = site.issue('impostor', 'node 1', 'company/ca')
    for keystore in None, impostor, site.issue('application', 'billing', 'prod/peer-ca'), (site.folder(1) / 'node.pem').read_text():
        assert not site.log_in_as_node(keystore)

    def scram(user, keystore=None, listener=CLIENTS):
        return log_in(site.host(1), site.port + listener, user, 'long password', keystore, 'SCRAM-SHA-512')
    for user in NODE_USER, 'billing':
        site.console('user', 'create', user, data='long password\n')
    wait_for('the users', lambda: scram('billing'))
    assert not (scram(NODE_USER) or scram(NODE_USER, impostor) or scram(NODE_USER, listener=CONTROLLER))
    as_node = site.log_in_as_node((site.folder(1) / 'peer.pem').read_text())
    token = as_node.call('CreateDelegationToken', 2, Renewers=[], MaxLifetimeMs=-1)['TokenId']
    (site.root / 'token.properties').write_text((site.root / 'prod/admin.properties').read_text() + site.console('token', 'export', '--', token))
    assert 'invalid credentials' in site.output('--command-config', 'token.properties', 'topic', 'list')

    removed = site.issue(site.host(2), 'second', 'company/ca', ['subjectAltName=IP:' + site.host(2)])
    site.init(2, '--certificates', 'company')
    assert scram('billing', removed)
    site.init('--remove-host', 2, '--confirm', 2)
    site.reload(1)
    wait_for("the revocation of the company's certificate", lambda: not scram('billing', removed))
    assert scram('billing', impostor)
    assert 'is revoked' in site.init(2, '--certificates', 'company', status=2)


def test_a_shared_certificate_is_revoked_once_no_host_needs_it(site):
    site.issue('ca', 'Company')
    shared = site.issue('shared', 'kafka', 'company/ca', ['subjectAltName=IP:%s,IP:%s' % (site.host(1), site.host(2))])
    serial = site.run('openssl', 'x509', '-noout', '-serial', data=shared).strip().split('=')[1]
    for number in 1, 2:
        (site.root / 'company' / (site.host(number) + '.pem')).write_text(shared)
    site.init(1, 2, '--certificates', 'company')
    site.init('--remove-host', 2, '--confirm', 2)
    site.setup(1)
    assert 'is not revoked until' in site.output('cluster', 'init', '--out', 'prod')
    site.issue(site.host(1), 'kafka', 'company/ca', ['subjectAltName=IP:' + site.host(1)])
    site.init('--certificates', 'company')
    assert serial in site.run('openssl', 'crl', '-in', 'prod/crl.pem', '-CAfile', 'prod/peer-ca.pem', '-text')


def test_a_host_has_no_secret_of_the_administrator(site):
    site.init(1)
    layout = site.layout()
    salted = hashlib.pbkdf2_hmac('sha512', layout['admin_password'].encode(), layout['cluster_id'].encode(), 4096)
    assert base64.b64encode(salted) not in (site.folder(1) / 'initial-admin').read_bytes()
    assert StolenFiles(site.folder(1)).passwords == {layout['node_password']}


def test_setup_never_undoes_a_revocation(site):
    site.init(1, 2, 3)
    shutil.copytree(site.root / 'prod', site.root / 'backup')
    site.init('--replace-host', 2)
    site.setup(1)
    shutil.rmtree(site.root / 'prod')
    shutil.move(site.root / 'backup', site.root / 'prod')
    for _ in range(3):  # The list's number is lower, equal and higher.
        assert 'older than the revocation list' in site.setup(1, status=3)
        site.init('--replace-host', 3)
    (site.root / 'node1/crl.pem').unlink()
    site.setup(1)

    config = site.root / 'node1/broker.ini'
    config.write_text(config.read_text().replace('credentials.version', '#'))
    assert 'would replace your own' in site.setup(1, status=3)
    (site.folder(1) / 'peer-ca.pem').unlink()
    assert 'peer-ca.pem does not exist' in site.setup(1, status=2)


def test_an_interrupted_stage_is_completed_with_the_same_secrets(site):
    site.init(1, 2)
    obstacle = site.folder(2) / 'initial-admin'
    obstacle.unlink()
    obstacle.mkdir()
    site.rotate(status=1)
    written = site.files('prod/' + site.host(1))
    assert site.layout()['credentials']['stage'] == 0 and 'sha256_barnabas-node' in (site.folder(1) / 'broker.ini').read_text()
    obstacle.rmdir()
    assert 'stage 1 of 3' in site.init()
    assert site.files('prod/' + site.host(1)) == written
    assert 'finish it with --rotate all' in site.rotate('admin', status=2)
    assert 'add --confirm clients' in site.init('--rotate', 'all', status=2)


@pytest.mark.parametrize('kinds, unchanged_ports', [
    pytest.param('admin,nodes', {METRICS}, marks=pytest.mark.slow),
    pytest.param('metrics', ALL_PORTS - {METRICS}, marks=[pytest.mark.long, pytest.mark.hosts]),
    pytest.param('all', set(), marks=[pytest.mark.long, pytest.mark.hosts])])
def test_each_stage_accepts_the_right_secrets(site, kinds, unchanged_ports):
    site.create(1, QUICK_REFUSAL, nodes=[1])
    for _ in range(2 if kinds == 'all' else 1):
        old = StolenFiles(site.root / 'prod', site.folder(1))
        if kinds == 'all':
            (site.root / 'prod/ca.key').unlink()
        for stage in 1, 2, 3:
            assert site.open_ports(old) == ALL_PORTS
            assert 'stage %d of 3' % stage in site.rotate(kinds)
            assert not site.reload(1)
            site.await_list()
        assert 'is complete' in site.rotate(kinds)
        wait_for('the end of the old secrets', lambda: site.open_ports(old) == unchanged_ports)
        new = StolenFiles(site.root / 'prod', site.folder(1))
        assert site.open_ports(new) == ALL_PORTS
        assert kinds == 'metrics' or not any(map(site.log_in_as_node, old.keystores))
        old.keystores = new.keystores
        assert site.open_ports(old) == unchanged_ports
    site.console('--command-config', 'prod/node.properties', 'topic', 'list')


@pytest.mark.slow
def test_a_rotation_ends_exactly_the_sessions_of_the_old_passwords(site):
    def open_sessions():
        layout = site.layout()
        return [log_in(site.host(1), site.port, 'admin', layout['admin_password'], mechanism=layout['credentials']['admin_mechanism']),
                log_in(site.host(1), site.port + BROKERS, NODE_USER, layout['recovery_password'])]
    site.create(1, nodes=[1])
    site.console('user', 'create', 'shop', data='long password\n')
    others = [wait_for('the user', lambda: log_in(site.host(1), site.port, 'shop', 'long password', mechanism='SCRAM-SHA-512')),
              site.log_in_as_node((site.folder(1) / 'node.pem').read_text())]
    site.console('user', 'alter', 'shop', data='another password\n')
    old = open_sessions()
    for _ in range(2):
        site.rotate('admin')
        site.reload(1)
    site.await_list()
    new = open_sessions()
    for session in old:
        session.call('ApiVersions', 0)
    site.rotate('admin')
    site.reload(1)
    assert 'is complete' in site.rotate('admin')
    for session in old:
        with pytest.raises(ConnectionError):
            session.receive(1)
    for session in new + others:
        session.call('ApiVersions', 0)
    site.console('user', 'delete', 'shop', '--confirm', 'shop')
    with pytest.raises(ConnectionError):
        others[0].receive(1)


@pytest.mark.slow
def test_nobody_connects_to_a_revoked_host(site):
    site.create(1, '--controllers', site.host(2), nodes=[1, 2])
    site.init('--replace-host', 2)
    site.reload(1)
    site.nodes[1].wait_log('node 2 opened the connection with a certificate that ssl.crl.location now lists')
    site.nodes[1].wait_log('the certificate of node 2 was rejected: certificate revoked')
    assert 'revoked' in site.output('--command-config', 'prod/node.properties', '-b', '%s:%d' % (site.host(2), site.port + 1), 'quorum', 'describe')


@pytest.mark.slow
def test_a_rotation_reaches_a_dedicated_controller_while_the_administrator_is_blocked(site):
    site.create(1, '--controllers', site.host(2), nodes=[1, 2])
    site.console('--command-config', 'prod/node.properties', 'user', 'block', 'admin', '--confirm', 'admin')
    site.rotate('admin')
    site.reload(1)
    assert '(node 2) does not use its current files' in site.rotate('admin', status=1)
    for _ in range(3):
        site.reload(1, 2)
        output = site.rotate('admin')
    assert 'is complete' in output
    site.console('--command-config', 'prod/node.properties', 'user', 'unblock', 'admin')
    site.await_health()


@pytest.mark.long
def test_files_from_before_a_rotation_do_not_undo_it(site):
    site.create(1, QUICK_REFUSAL, nodes=[1])
    node, prefix = site.nodes[1], site.root / 'node1'
    stolen = StolenFiles(site.root / 'prod', site.folder(1))
    old_files = {path: path.read_text() for path in (prefix / 'broker.ini', *prefix.glob('*.pem'))}
    output = site.complete_rotation('all')
    assert 'is complete' in output and 'warning' not in output
    for path, text in old_files.items():
        path.write_text(text)
    node.process.send_signal(signal.SIGHUP)
    node.wait_log('has revocation list 1, but list')
    wait_for('the warning', lambda: 'from before a rotation' in site.output('cluster', 'check', '--sample', '0'))
    assert site.open_ports(stolen) == set()

    site.reload(1)
    assert node.stop() == 0
    site.start(1)
    assert site.open_ports(stolen) == set()


@pytest.mark.slow
def test_the_logins_that_an_intruder_has_stored_are_found(site):
    site.create(1, QUICK_REFUSAL, '--config=delegation.token.secret.key=secret', nodes=[1])
    setting = 'listener.name.clients.plain.sasl.jaas.config'
    site.console('token', 'create')
    site.console('broker', 'alter', '1', setting + '=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="x";')
    output = site.complete_rotation('admin')
    assert 'is complete' in output and 'token list' in output and setting in output

    def intruder_logs_in():
        return log_in(site.host(1), site.port, 'admin', 'long password', mechanism='SCRAM-SHA-512')
    site.console('user', 'alter', 'admin', 'scram-sha-512', data='long password\n')
    wait_for("the intruder's password", intruder_logs_in)
    assert setting in site.follow('A credential has leaked', 6)
    assert not intruder_logs_in()

    site.console('--command-config', 'prod/node.properties', 'user', 'delete', 'admin', '--confirm', 'admin')
    site.follow('Locked-out administrator', 1)
    site.await_health()


def test_the_warning_of_a_kept_certificate_follows_its_lifetime(site):
    authority = Authority()
    (site.root / 'company').mkdir()
    shutil.copy(authority.certificate, site.root / 'company/ca.pem')
    for lifetime_days, warns in (7, False), (90, True):
        shutil.copy(authority.issue(days=6, lifetime_days=lifetime_days).keystore, site.root / 'company/127.0.0.1.pem')
        site.init('127.0.0.1', '--certificates', 'company')
        assert ('certificate expires' in site.output('cluster', 'init', '--out', 'prod')) == warns


def start_application(site, request):
    site.console('topic', 'create', 'payments', '3')
    site.console('user', 'provision', 'shop', 'write=payments', 'read=payments', 'group=*', 'transactional-id=*')
    clients = Cluster(0)
    clients.bootstrap = '%s:%d' % (site.host(1), site.port)
    clients.client_settings = (site.root / 'shop.kcat').read_text().splitlines()
    load = TransactionalLoad(clients, 'payments', 3)
    request.addfinalizer(load.close)
    load.start()
    return load


@pytest.mark.long
@pytest.mark.hosts
def test_a_host_dies_and_is_replaced_during_a_rotation(site, request):
    site.create(1, 2, 3, QUICK_REFUSAL, '--config=transaction.state.log.num.partitions=1', nodes=[1, 2, 3])
    load = start_application(site, request)
    stolen = StolenFiles(site.root / 'prod', site.folder(3))
    site.rotate()
    site.reload(1, 2, 3)
    site.console('user', 'provision', 'shop')
    load.stop_and_verify()
    load.start()

    site.rotate()
    stolen.add(site.folder(3))
    site.nodes[3].kill9()
    site.reload(1, 2)
    assert '(node 3) does not report' in site.rotate(status=1)
    site.init(13, '--replace-host', 3)
    site.setup(13)
    site.start(13)
    assert 'node 1 lacks the newest' in site.output('--command-config', shutil.copy(site.root / 'prod/admin.properties', site.root), 'cluster', 'check')
    site.reload(1, 2)
    site.rotate()
    site.reload(1, 2, 13)
    assert 'is complete' in site.rotate()
    site.expect_health(load)
    load.stop_and_verify()
    site.console('--command-config', 'shop.properties', 'topic', 'produce', 'payments', 'last')
    assert [site.open_ports(stolen, number) for number in (1, 2, 13)] == [set()] * 3


@pytest.mark.slow
@pytest.mark.parametrize('has_company_ca', [False, True])
def test_a_cluster_of_0_11_gets_node_certificates(site, request, has_company_ca):
    """Source: the members of cluster.json that 0.11.0 wrote. tests/stored checks that the generated settings are that release's."""
    certificates = site.issue_for_hosts(1, 2, 3) if has_company_ca else ()
    site.init(1, 2, 3, *certificates, QUICK_REFUSAL, '--config=' + ANY_DISK_USAGE, '--config=transaction.state.log.num.partitions=1')
    layout = {key: value for key, value in site.layout().items() if key not in ('credentials', 'recovery_password', 'metrics_password')}
    (site.root / 'prod').rename(site.root / 'later')
    (site.root / 'prod').mkdir(0o700)
    (site.root / 'prod/cluster.json').write_text(json.dumps(dict(layout, version=1)))
    for name in () if has_company_ca else ('ca.pem', 'ca.key'):
        shutil.copy(site.root / 'later' / name, site.root / 'prod')
    site.create(*certificates, nodes=[1, 2, 3])
    stolen = StolenFiles(site.root / 'prod', site.folder(3))
    assert site.log_in_as_node(None) and not (site.root / 'prod/prometheus.yml').exists()
    assert 'must be --rotate all' in site.rotate('nodes', status=2)
    assert 'after this cluster\'s first rotation' in site.init('--rotate', 'all', '--exec', 'true {host}', status=2)
    for stage in 1, 2, 3:
        needs_restart = 'cluster restart' in site.rotate()
        if stage == 1:
            load = start_application(site, request)  # Its files now have both CAs.
        assert bool(site.reload(1, 2, 3)) == needs_restart
        if needs_restart:
            assert 'needs a restart' in site.rotate(status=1)
            for number in 1, 2, 3:
                assert site.nodes[number].stop() == 0
                site.start(number)
    assert 'is complete' in site.rotate()
    load.stop_and_verify()
    assert site.open_ports(stolen) == set()
    assert not site.log_in_as_node(None)
    assert site.open_ports(StolenFiles(site.root / 'prod', site.folder(3))) == ALL_PORTS


@pytest.mark.interop
@pytest.mark.needs('java')
def test_a_kafka_node_joins(site):
    site.create(1, '--controllers', site.host(2), nodes=[1, 2])
    site.init(3, '--data-dirs', site.root / 'kafka')
    site.run('bash', '-ec', guide_steps.block('credentials.md', 'Apache Kafka nodes', 1).replace('host4', site.host(3)))
    kafka = Broker(software=KAFKA)
    kafka.config_file = site.root / 'server.properties'
    kafka.config_file.write_text(kafka.config_file.read_text().replace('/etc/barnabas', str(site.folder(3))))
    kafka.format_args = ['--cluster-id', site.layout()['cluster_id']]
    kafka.start()
    site.console('topic', 'create', 'orders', '2', '2', 'min.insync.replicas=2')
    for partition in 0, 1:  # Each broker leads one. Kafka 4 refuses the SCRAM nonce of Debian's kcat.
        site.console('topic', 'produce', 'orders:%d' % partition, 'paid')
    assert site.console('topic', 'consume', 'orders').count('paid') == 2
    assert not log_in(site.host(3), site.port + BROKERS, NODE_USER, site.layout()['node_password'])
