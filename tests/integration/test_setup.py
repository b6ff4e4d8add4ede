"""`barnabas cluster init`, `barnabasd setup --prefix` and the later life of such a cluster, on loopback addresses.

tests/service/test_cluster_of_hosts.py does the same with systemd and the packages.
"""
import base64
import http.client
import json
import os
import random
import re
import shutil
import signal
import socket
import ssl
import stat
import subprocess
from pathlib import Path

import pytest

from tests.support.cluster import ANY_DISK_USAGE, KAFKA_TIMEOUTS, Broker, Cluster, free_port_range, wait_for
from tests.support.programs import BARNABAS, BARNABASD
from tests.support.transactional_load import TransactionalLoad

pytestmark = pytest.mark.needs('kcat', 'openssl')


class Site:
    """A working directory with the cluster's directory `prod`, and one prefix for each host."""

    def __init__(self, root):
        self.root, self.nodes = root, {}
        self.network = '127.%d.%d.' % (random.randrange(1, 255), random.randrange(255))
        self.port = free_port_range(5)
        self.environment = dict(os.environ, XDG_CONFIG_HOME=str(root / 'config'), XDG_STATE_HOME=str(root / 'state'))

    def host(self, number):
        return self.network + str(number)

    def run(self, *command, status=0, data=''):
        done = subprocess.run([str(word) for word in command], cwd=self.root, env=self.environment, input=data, capture_output=True,
                              text=True, timeout=300)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + (done.stderr if status != 0 else '')

    def init(self, *arguments, status=0):
        """A number among the arguments stands for that host."""
        words = [self.host(word) if isinstance(word, int) else word for word in arguments]
        return self.run(BARNABAS, 'cluster', 'init', *words, '--out', 'prod', '--port', self.port, status=status)

    def setup(self, number, *options, prefix=None, status=0):
        return self.run(BARNABASD, 'setup', 'prod/' + self.host(number), '--prefix', prefix or 'node%d' % number, *options, status=status)

    def console(self, *arguments, **options):
        return self.run(BARNABAS, '--timeout', '60', *arguments, **options)

    def start(self, *numbers):
        for number in numbers:
            node = self.nodes[number] = Broker()
            node.config_file = str(self.root / ('node%d/broker.ini' % number))
            node.start(wait=False)
        for number in numbers:
            self.nodes[number].wait_ready()
        self.await_health()

    def reload(self, *numbers):
        """Gives running nodes their current files, and returns whether `setup` has asked for a restart."""
        output = ''
        for number in numbers:
            output += self.setup(number)
            node = self.nodes[number]
            reloads = node.log().count('reloaded the configuration')
            node.process.send_signal(signal.SIGHUP)
            wait_for('the reload', lambda: node.log().count('reloaded the configuration') > reloads)
        return 'needs a restart' in output

    def await_health(self):
        self.console('cluster', 'check', '--wait')

    def create(self, *arguments, nodes):
        settings = *KAFKA_TIMEOUTS, ANY_DISK_USAGE, 'offsets.topic.num.partitions=1', 'group.initial.rebalance.delay.ms=0'
        self.init(*arguments, *('--config=' + setting for setting in settings))
        for number in nodes:
            self.setup(number)
        self.start(*nodes)

    def start_transactions(self, topic, request):
        self.console('topic', 'create', topic, '3')
        clients = Cluster(0)
        clients.bootstrap = '%s:%d' % (self.host(1), self.port)
        clients.client_settings = (self.root / 'prod/admin.kcat').read_text().splitlines()
        load = TransactionalLoad(clients, topic, 3)
        request.addfinalizer(load.close)
        load.start()
        return load

    def expect_health(self, load):
        load.wait_more()
        self.await_health()
        self.console('cluster', 'check')  # Unlike --wait, this fails for a loss.

    def voters(self):
        return sorted(voter['node'] for voter in json.loads(self.console('quorum', 'describe', '--format', 'json'))['voters'])

    def read(self, user='admin'):
        return self.run('kcat', '-F', 'prod/admin.kcat' if user == 'admin' else user + '.kcat', '-C', '-t', 'orders', '-e', '-q',
                        '-Xfetch.wait.max.ms=50')

    def files(self, *folders):
        return {path: (path.read_bytes(), path.stat().st_mtime_ns) for folder in folders for path in (self.root / folder).rglob('*')
                if path.is_file()}

    def served_certificate(self, number):
        return ssl.get_server_certificate((self.host(number), self.port))


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_both_commands_can_be_repeated_and_keep_edits(site):
    assert 'Open TCP port %d for clients' % site.port in site.init(1, 2, 3)
    site.setup(1)
    for path in site.root / 'prod' / site.host(1) / 'broker.ini', site.root / 'node1/broker.ini':
        path.write_text(path.read_text() + 'log.retention.%s = 5\n' % ('hours' if 'prod' in path.parts else 'bytes'))
    site.setup(1)
    before = site.files('prod', 'node1', 'config')
    assert 'nothing was changed' in site.init(1, 2, 3)
    assert 'nothing was changed' in site.setup(1)
    assert site.files('prod', 'node1', 'config') == before

    site.init('--config', 'num.partitions=7')
    site.setup(1)
    lines = (site.root / 'node1/broker.ini').read_text().splitlines()
    assert {'log.retention.hours = 5', 'log.retention.bytes = 5', 'num.partitions = 7', 'min.insync.replicas = 2'} <= set(lines)
    site.init('--config', 'num.partitions=')
    site.setup(1)
    assert 'num.partitions' not in (site.root / 'node1/broker.ini').read_text()


def test_files_that_are_not_from_setup_are_kept(site):
    site.init(1)
    (site.root / 'node1').mkdir()
    for name in 'broker.ini', 'node.pem':
        (site.root / 'node1' / name).write_text('mine')
    site.setup(1)
    assert {path.name for path in (site.root / 'node1').glob('*.before-setup') if path.read_text() == 'mine'} == {
        'broker.ini.before-setup', 'node.pem.before-setup'}


def test_a_controller_that_the_quorum_needs_is_replaced_with_a_warning(site):
    site.init(1)
    assert 'no other node to join' in site.init('--replace-host', 1, status=2)
    site.init(2)
    assert 'do not form a majority' in site.run('sh', '-c', '"$@" 2>&1', '-', BARNABAS, 'cluster', 'init', '--replace-host', site.host(1), '--out', 'prod')


def test_secrets_are_private_and_the_key_of_the_ca_stays_behind(site):
    output = site.init(1) + site.setup(1)
    layout = json.loads((site.root / 'prod/cluster.json').read_text())
    secrets = [layout['admin_password'].encode(), layout['node_password'].encode(), layout['metrics_password'].encode(), b'PRIVATE KEY']
    ca_key = (site.root / 'prod/ca.key').read_bytes()
    assert not any(secret in output.encode() for secret in secrets)
    for path, (contents, _) in site.files('.').items():
        assert not any(secret in contents for secret in secrets) or stat.S_IMODE(path.stat().st_mode) == 0o600, path
        assert path.name == 'ca.key' or ca_key not in contents
    assert secrets[0] not in b''.join(contents for contents, _ in site.files('node1').values())


@pytest.mark.parametrize('arguments, message', [
    ([1, 1], 'given twice'),
    ([1, 'example.org'], 'cannot reach each other'),
    (['../etc'], '../etc'),
    ([1, 2, '--racks', 'a'], 'has none for'),
    ([1, '--racks', 'a,b'], 'more racks'),
    ([1, '--data-dirs', 'data'], 'absolute path'),
    ([1, '--data-dirs', '/srv/a,/srv/a/b'], 'overlap'),
    ([1, '--config', 'node.id=7'], 'follows from the hosts'),
    ([1, '--certificates', 'missing'], 'missing'),
    ([1, '--promote', 2], 'no such host'),
    ([1, 2, '--external', 'a.example'], 'one address for each HOST'),
    ([1, 2, '--external', 'a.example,a.example'], 'no external address of its own'),
    ([1, '--external', 'a.example:0'], 'NAME:PORT'),
    *(([1, '--backup', url], '--backup: expected') for url in
      ('s3://bucket', 's3://key:secret@bucket?region=r', 's3://bucket?region=r&typo=1', 'file://host/path', 'file:///a?region=r', 'gs://bucket',
       'azure://logs', 'azure://logs?account=a&region=r', 'azure://logs?account=a&sig=secret', 's3://bucket?account=a')),
    (['--renew'], 'has no cluster to change'),
])
def test_a_wrong_argument_writes_nothing(site, arguments, message):
    assert message in site.init(*arguments, status=2)
    assert site.files('.') == {}


def test_setup_refuses_what_is_not_this_node(site):
    site.init(1, 2)
    site.setup(1)
    before = site.files('node1')
    assert 'holds the data of node 1, but these are the files of node 2' in site.setup(2, prefix='node1', status=3)
    with socket.create_server((site.host(1), site.port + 1)):
        assert 'is in use' in site.setup(1, status=3)
    shutil.copy(site.root / 'prod' / site.host(2) / 'node.pem', site.root / 'prod' / site.host(1))
    assert site.host(1) in site.setup(1, status=2)
    shutil.move(site.root / 'prod', site.root / 'former')
    site.init(1)
    assert 'holds the data of cluster' in site.setup(1, status=3)
    assert site.files('node1') == before


def test_a_missing_disk_is_not_formatted(site):
    first, second = site.root / 'disk1', site.root / 'disk2'
    first.mkdir()
    site.init(1, '--data-dirs', '%s/logs,%s/logs' % (first, second))
    assert 'parent directory of %s/logs does not exist' % second in site.setup(1, status=1)
    assert not (site.root / 'node1').exists()
    second.mkdir()
    site.setup(1)
    shutil.rmtree(second / 'logs')
    assert '--new-disk %s/logs' % second in site.setup(1, status=1)
    assert not (second / 'logs').exists()
    assert 'formatted %s/logs' % second in site.setup(1, '--new-disk', second / 'logs')
    config = site.root / 'prod' / site.host(1) / 'broker.ini'
    current = config.read_text()
    config.write_text(current.replace(',%s/logs' % second, ''))
    assert 'has data in %s/logs, which these settings omit' % second in site.setup(1, status=3)
    config.write_text(current)
    shutil.rmtree(site.root / 'node1/data')
    assert 'nothing was changed' in site.setup(1, status=1)


def test_a_company_certificate_must_name_its_host(site):
    def issue(name, *options):
        site.run('openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-noenc', '-subj', '/CN=' + name,
                 '-keyout', 'company/%s.key' % name, '-out', 'company/%s.%s' % (name, 'crt' if options else 'pem'), *options)
    (site.root / 'company').mkdir()
    issue('ca')
    signed = '-CA', 'company/ca.pem', '-CAkey', 'company/ca.key', '-addext', 'basicConstraints=CA:FALSE', '-addext'
    issue(site.host(1), *signed, 'subjectAltName=IP:' + site.host(2))
    assert site.host(1) in site.init(1, '--certificates', 'company', status=2)
    issue(site.host(1), *signed, 'subjectAltName=IP:' + site.host(1))
    site.create(1, '--certificates', 'company', nodes=[1])
    assert not (site.root / 'prod/ca.key').exists()
    assert site.served_certificate(1) == (site.root / 'company' / (site.host(1) + '.crt')).read_text()


def test_a_new_cluster_has_metrics_a_backup_and_an_external_address(site):
    (site.root / 'store').mkdir()
    site.create(1, '--backup', 'file://%s/store?prefix=first' % site.root, '--external', 'kafka.example:443',
                '--config=rlmm.config.remote.log.metadata.topic.num.partitions=1', nodes=[1])
    context = ssl.create_default_context(cafile=site.root / 'prod/ca.pem')

    def scrape(password):
        connection = http.client.HTTPSConnection(site.host(1), site.port + 3, context=context)
        connection.request('GET', '/metrics', headers={'Authorization': b'Basic ' + base64.b64encode(b'prometheus:' + password.encode())})
        return connection.getresponse().status
    password = re.search(r'password: "(\w+)"', (site.root / 'prod/prometheus.yml').read_text())[1]
    settings = (site.root / 'node1/broker.ini').read_text()
    assert password not in settings
    assert [scrape(password), scrape(re.search(r'sha256_prometheus="(\w+)"', settings)[1])] == [200, 401]

    context.wrap_socket(socket.create_connection((site.host(1), site.port + 4)), server_hostname='kafka.example').close()
    assert 'at kafka.example:443' in site.run('kcat', '-F', 'prod/admin.kcat', '-L', '-m', '60', '-b', '%s:%d' % (site.host(1), site.port + 4))
    assert 'no external address of its own' in site.init(2, status=2)

    site.console('topic', 'create', 'orders')
    wait_for('the backup of the topic', lambda: re.search(r'orders .*15m', site.console('backup', 'describe')))
    wait_for('an object', (site.root / 'store/first').exists)
    assert 'already has a store' in site.init('--backup', 'file:///elsewhere', status=2)


def test_a_backup_to_azure(site):
    site.init(1, '--backup', 'azure://logs/a?account=acme&endpoint=https://store.example')
    site.setup(1)
    settings = (site.root / 'node1/broker.ini').read_text()
    for text in 'azure.container.name = logs', 'prefix = a/', 'azure.account.name = acme', 'azure.endpoint.url = https://store.example':
        assert text + '\n' in settings
    assert 'already has a store' in site.init('--backup', 'azure://logs/a?account=other&endpoint=https://store.example', status=2)


def test_a_bucket_and_an_external_address_are_added_later(site):
    assert 'has no backup' in site.init(1)
    arguments = 1, '--external', '[2001:db8::1]', '--backup', 's3://bucket/a/b?endpoint=https://store.example:9000&region=r'
    output = site.init(*arguments)
    assert 'new settings and certificates' in output and 'remote.backup.target.ms=15m' in output
    assert 'nothing was changed' in site.init(*arguments)
    site.setup(1)
    settings = (site.root / 'node1/broker.ini').read_text()
    for text in 'bucket.name = bucket', 'prefix = a/b/', 'url = https://store.example:9000', 'region = r', '[2001:db8::1]:%d' % (site.port + 4):
        assert text + '\n' in settings


@pytest.mark.slow
def test_users_and_certificates_of_a_running_cluster(site):
    site.create(1, '--controllers', site.host(2), nodes=[1, 2])
    site.console('topic', 'create', 'orders')
    site.console('user', 'provision', 'shop', 'write=orders')
    site.console('user', 'provision', 'billing', 'read=orders')
    site.run('kcat', '-F', 'shop.kcat', '-P', '-t', 'orders', data='one\n')
    assert 'authorization failed' in site.run('kcat', '-F', 'billing.kcat', '-P', '-t', 'orders', data='two\n', status=1)
    assert site.read('billing') == 'one\n'
    password_file = (site.root / 'billing.properties').read_text()
    site.console('user', 'provision', 'billing', 'write=orders')
    assert (site.root / 'billing.properties').read_text() == password_file
    assert not any('log in' in node.log() or 'authentication failed' in node.log() for node in site.nodes.values())
    (site.root / 'other.properties').write_text(password_file.replace('billing', 'other').replace('the cluster ', 'the cluster x'))
    assert 'not written for this cluster' in site.console('user', 'provision', 'other', status=1)
    (site.root / 'shop.properties').unlink()
    assert 'the user shop exists' in site.console('user', 'provision', 'shop', status=1)

    before = site.served_certificate(1)
    site.init('--renew')
    assert 'restart' not in site.setup(1)
    site.nodes[1].process.send_signal(signal.SIGHUP)
    wait_for('the new certificate', lambda: site.served_certificate(1) != before)

    password = json.loads((site.root / 'prod/cluster.json').read_text())['admin_password']
    as_node = '--command-config', 'prod/node.properties'
    site.console(*as_node, 'user', 'delete', 'admin', '--confirm', 'admin')
    site.console(*as_node, 'user', 'create', 'admin', 'scram-sha-512', data=password + '\n')
    site.await_health()
    assert site.read() == 'one\n'


@pytest.mark.slow
def test_nodes_are_added_replaced_and_retired(site, request):
    site.create(1, 2, 3, '--config=transaction.state.log.num.partitions=1', nodes=[1, 2, 3])
    assert site.voters() == [1, 2, 3]
    site.console('topic', 'create', 'orders')
    site.run('kcat', '-F', 'prod/admin.kcat', '-P', '-t', 'orders', data='one\n')
    load = site.start_transactions('payments', request)

    site.nodes[2].kill9()
    site.init(12, '--replace-host', 2)
    site.setup(12)
    site.start(12)
    site.reload(1, 3)
    assert site.host(12) in site.console('quorum', 'describe', '--format', 'json')
    site.expect_health(load)
    site.init(4)
    site.setup(4)
    site.start(4)
    site.expect_health(load)

    for command in ('broker', 'retire'), ('quorum', 'remove-voter'):
        assert '--allow-two-voters' in site.run(BARNABAS, *command, '3', '--confirm', '3', status=1)
        site.console(*command, '3', '--allow-two-voters', '--dry-run')
    site.init('--promote', 4)
    assert 'needs a restart' in site.setup(4)
    assert site.nodes[4].stop() == 0
    site.start(4)
    wait_for('the fourth voter', lambda: site.voters() == [1, 2, 3, 4])
    assert 'requires --confirm 3' in site.console('broker', 'retire', '3', status=1)
    site.console('broker', 'retire', '3', '--confirm', '3', '--exec', 'kill %d # {id}' % site.nodes[3].process.pid)
    assert site.nodes[3].process.wait(60) == 0
    assert site.voters() == [1, 2, 4]
    assert [row['broker'] for row in json.loads(site.console('broker', 'list', '--sample', '0', '--format', 'json'))] == [1, 2, 4]
    assert 'not registered' in site.console('broker', 'unregister', '--controller', '3', '--confirm', '3', status=1).lower().replace('_', ' ')
    assert 'cannot be undone' in site.console('change', 'undo', 'last', status=1)
    assert 'add --confirm' in site.init('--remove-host', 3, status=2)
    site.init('--remove-host', 3, '--confirm', 3)
    assert not Path(site.root, 'prod', site.host(3)).exists()
    site.reload(1, 12, 4)
    site.expect_health(load)
    load.stop_and_verify()
    assert site.read() == 'one\n'


@pytest.mark.slow
def test_a_host_gets_a_disk_two_neighbours_and_new_certificates_under_transactions(site, request):
    site.create(1, '--data-dirs', site.root / 'disk1', '--config=transaction.state.log.num.partitions=1', nodes=[1])
    load = site.start_transactions('orders', request)

    site.init(1, '--data-dirs', '%s,%s' % (site.root / 'disk1', site.root / 'disk2'))
    assert site.nodes[1].stop() == 0
    site.setup(1)
    site.start(1)
    load.wait_more()

    site.init(2, '--data-dirs', site.root / 'disk3')
    steps = site.init(3, '--data-dirs', site.root / 'disk4')
    for number in 1, 2, 3:
        site.setup(number)
    site.start(2, 3)

    def has_grown(topic):
        rows = json.loads(site.console('topic', 'describe', topic, '--format', 'json'))
        return all([replica['in_sync'] for replica in row['replicas']] == [True] * 3 for row in rows)
    wait_for('the controller has added replicas', lambda: has_grown('__transaction_state') and has_grown('orders'), 120)
    for step in re.findall(r'(?m)^  barnabas ([^#\n]*)', steps):
        site.console(*step.replace('TOPIC', 'orders').split())
    assert site.voters() == [1, 2, 3]
    assert {len(row['replicas']) for row in json.loads(site.console('partition', 'list', '--format', 'json'))} == {3}

    site.init('--renew')
    for number, node in site.nodes.items():
        before = site.served_certificate(number)
        site.setup(number)
        node.process.send_signal(signal.SIGHUP)
        wait_for('the new certificate', lambda: site.served_certificate(number) != before)
    site.expect_health(load)
    load.stop_and_verify()


@pytest.mark.slow
def test_a_controller_with_a_new_disk_is_not_ready_without_its_vote(site):
    def readiness():
        return site.run('curl', '--silent', '--noproxy', '*', '--cacert', 'prod/ca.pem', 'https://%s:%d/readyz' % (site.host(3), site.port + 3))
    site.create(1, 2, 3, nodes=(1, 2, 3))
    node = site.nodes[3]
    node.stop()
    shutil.rmtree(site.root / 'node3')
    site.setup(3)
    config = site.root / 'node3/broker.ini'
    settings = config.read_text()
    # The node waits for this time between removing its former vote and asking for a new one.
    config.write_text(settings + 'controller.quorum.fetch.timeout.ms = 600000\n')
    node.start()
    wait_for('the reason', lambda: readiness() == 'serving; waiting to become a voter\n')
    node.stop()
    config.write_text(settings)
    node.start()
    wait_for('readiness', lambda: readiness() == 'ok\n')
    assert site.voters() == [1, 2, 3]
