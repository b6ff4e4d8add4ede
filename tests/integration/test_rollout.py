"""`cluster init --exec` and `--recover`, and what `cluster check` says of an unfinished revocation, on loopback addresses.

tests/service/test_rotation.py and the drill "Lost cluster directory" do the same with systemd and the packages.
"""
import base64
import json
import re
import shutil

import pytest

from tests.integration.test_credentials import ALL_PORTS, QUICK_REFUSAL, SecureSite
from tests.support.cluster import ANY_DISK_USAGE, Broker, wait_for
from tests.support.hosts import Clock
from tests.support.programs import BARNABAS, BARNABASD, CLOCK_SHIFTER
from tests.support.stolen_files import StolenFiles, open_sessions

pytestmark = pytest.mark.needs('kcat', 'openssl')
PAUSED = 3


class RolloutSite(SecureSite):
    def roll_out(self, *arguments, status=0, before='true'):
        """Runs `cluster init --exec`, and returns both streams. The shell command `before` precedes each host's setup."""
        for number, node in self.nodes.items():
            (self.root / ('pid.' + self.host(number))).write_text(str(node.process.pid))
        command = '%s && host={host} && %s setup prod/$host --prefix node${host##*.} && kill -HUP $(cat pid.$host)' % (before, BARNABASD)
        words = [self.host(word) if isinstance(word, int) else word for word in arguments]
        return self.run('sh', '-c', '"$@" 2>&1', '-', BARNABAS, 'cluster', 'init', *words, '--out', 'prod', '--exec', command, status=status)

    def check(self, is_in_directory=True):
        """Returns the output of `cluster check`, if wanted with a copy of the client file that is outside the cluster's directory."""
        client_file = self.root / 'prod/admin.properties'
        client_file = client_file if is_in_directory else shutil.copy(client_file, self.root)
        return self.output('--command-config', client_file, 'cluster', 'check', '--sample', '0')

    def copy_hosts(self, *numbers):
        for number in numbers:
            shutil.copytree(self.root / ('node%d' % number), self.root / 'copies' / self.host(number), ignore=shutil.ignore_patterns('data'))

    def swap_directory(self, other):
        for old, new in ('prod', 'swapped'), (other, 'prod'), ('swapped', other):
            (self.root / old).rename(self.root / new)


@pytest.fixture
def site(tmp_path):
    return RolloutSite(tmp_path)


@pytest.mark.slow
def test_one_command_rotates_everything_and_continues_after_each_interruption(site):
    site.create(1, 2, 3, QUICK_REFUSAL, nodes=[1, 2, 3])
    site.console('topic', 'create', 'orders', '3')
    stolen, sessions = StolenFiles(site.root / 'prod', site.folder(1)), open_sessions(site.root / 'prod', site.host(1), site.port)
    assert 'none is in progress' in site.roll_out('--rotate', 'all', '--confirm', 'clients', status=2)

    assert 'only 1 of 3 hosts' in site.roll_out('--rotate', 'all', before='[ {id} != 2 ]', status=1)
    output = site.check()
    assert 'is in an unfinished rotation' in output and 'revocation list' not in output
    assert 'is paused' in site.roll_out('--rotate', 'all', status=PAUSED)
    assert 'is paused' in site.roll_out('--rotate', 'all', status=PAUSED)
    assert 'at stage 1 of 3 of --rotate all' in site.check(is_in_directory=False)
    site.await_health()

    console = '$(ps -o ppid= -p $PPID)'
    for stage in 2, 3:
        kill = '''{ [ {id} != 2 ] || ! grep -q '"stage": %d' prod/cluster.json || ! kill -9 %s; }''' % (stage, console)
        site.roll_out('--rotate', 'all', '--confirm', 'clients', before=kill, status=137)
        assert site.layout()['credentials']['stage'] == stage and 'unfinished rotation' in site.check(is_in_directory=False)
    output = site.roll_out('--rotate', 'all', '--confirm', 'clients')
    assert 'is complete' in output and 'warning' not in output and 'Install' not in output
    site.await_health()
    warnings = [line for node in site.nodes.values() for line in node.log().splitlines() if 'revoked' in line]
    assert not warnings, '\n'.join(warnings)

    assert [site.open_ports(stolen, number) for number in site.nodes] == [set()] * 3
    for session in sessions:
        with pytest.raises(ConnectionError):
            session.receive(1)
    wait_for('a healthy cluster', lambda: site.check().startswith('ok'))


@pytest.mark.slow
def test_a_rotation_logs_no_warning(site, request):
    site.create(1, 2, 3, nodes=[1, 2, 3])
    load = site.start_transactions('orders', request)
    site.expect_health(load)
    sizes = {node: len(node.log()) for node in site.nodes.values()}
    site.roll_out('--rotate', 'nodes')
    site.expect_health(load)
    lines = [line for node, size in sizes.items() for line in node.log()[size:].splitlines()]
    about_connections = [line for line in lines if re.search('connection|certificate|log in|authenticat', line)]
    assert any('rotated or removed' in line for line in about_connections)
    assert not [line for line in about_connections if re.search('WARN|ERROR', line)]


@pytest.mark.slow
def test_a_command_that_sets_up_nothing_finishes_no_stage(site):
    site.create(1, nodes=[1])
    output = site.roll_out('--rotate', 'metrics', '--node-timeout', '1', before='exit 0', status=1)
    assert '(node 1) does not use its current files' in output and site.layout()['credentials']['stage'] == 1


@pytest.mark.slow
def test_a_command_that_sets_up_nothing_renews_nothing(site):
    site.create(1, nodes=[1])
    served = site.served_certificate(1)
    assert '(node 1) does not use its current files' in site.roll_out('--renew', '--node-timeout', '1', before='exit 0', status=1)
    site.roll_out('--renew')
    assert site.served_certificate(1) != served


@pytest.mark.slow
def test_an_application_of_a_rotated_cluster_gets_sha_512_and_no_denial(site):
    site.create(1, nodes=[1])
    site.console('topic', 'create', 'private', '1')
    assert 'is complete' in site.roll_out('--rotate', 'admin')
    site.console('user', 'provision', 'shop', 'write=orders')
    assert 'SCRAM-SHA-512' in (site.root / 'shop.kcat').read_text()
    assert not re.search('(?i)User:shop.*denied|denied.*User:shop', site.nodes[1].log())


@pytest.mark.slow
def test_a_retired_host_is_named_until_every_node_refuses_it(site):
    site.create(1, '--controllers', site.host(2), QUICK_REFUSAL, nodes=[1, 2])
    site.init(3)
    site.setup(3)
    site.start(3)
    stolen, named = StolenFiles(site.folder(3)), '%s (node 3) can log in' % site.host(3)
    assert site.nodes.pop(3).stop() == 0
    assert named not in site.check()  # A broker that is down is still in the cluster.
    assert '--remove-host {0} --confirm {0}'.format(site.host(3)) in site.console('broker', 'retire', '3', '--confirm', '3')
    wait_for("the directory's host", lambda: named in site.check())
    site.reload(1, 2)
    assert named in site.check(is_in_directory=False)

    assert 'only 1 of 2 hosts' in site.roll_out('--remove-host', 3, '--confirm', 3, before='[ {id} != 1 ]', status=1)
    assert named in site.check(is_in_directory=False)
    assert 'this one finishes it' in site.roll_out('--remove-host', 3, '--confirm', 3)
    assert not any(map(site.log_in_as_node, stolen.keystores))
    wait_for('a healthy cluster', lambda: site.check(is_in_directory=False).startswith('ok'))
    assert 'no such host' in site.roll_out('--remove-host', 3, '--confirm', 3, status=2)


def test_a_command_that_hangs_does_not_keep_a_revocation_from_the_other_hosts(site):
    site.init(1, 2, 3)
    hang = '{ [ {id} != 1 ] || { exec >/dev/null 2>&1; timeout 300 sh -c "until [ -e released ]; do sleep 0.1; done"; }; } && touch reached.{id}; exit'
    try:
        output = site.roll_out('--remove-host', 3, '--confirm', 3, '--node-timeout', '1', before=hang, status=1)
        assert '(node 1): gave up waiting' in output
        wait_for('the command of the second host', (site.root / 'reached.2').exists)
    finally:
        (site.root / 'released').touch()
    wait_for('the end of the first command', (site.root / 'reached.1').exists)


def test_a_repeated_replacement_keeps_the_successor(site):
    site.init(1, 2, 3)
    former = (site.folder(2) / 'node.pem').read_text()
    site.roll_out('--replace-host', 2, '--data-dirs', '/srv/new', before='false', status=1)
    written = site.files('prod')
    assert (site.folder(2) / 'node.pem').read_text() != former
    assert 'this one finishes it' in site.roll_out('--replace-host', 2, '--data-dirs', '/srv/new', before='false', status=1)
    assert site.files('prod') == written


@pytest.mark.slow
def test_only_one_of_two_copies_advances_a_rotation(site):
    site.create(1, nodes=[1])
    shutil.copytree(site.root / 'prod', site.root / 'other')
    for _ in range(2):  # The copies first differ in their passwords, and then only in their keys.
        assert 'Install' not in site.rotate('nodes')
        site.swap_directory('other')
        site.rotate('nodes')
        site.reload(1)
        site.swap_directory('other')
        assert 'from another copy' in site.setup(1, status=3)
        assert 'follow another copy' in site.rotate('nodes', status=1)
        assert 'from another copy' in site.check()
        shutil.rmtree(site.root / 'prod')
        shutil.copytree(site.root / 'other', site.root / 'prod')


@pytest.mark.parametrize('stages, revocations', [(1, 1), (3, 3)])
def test_revocations_do_not_let_an_old_copy_overtake_a_rotation(site, stages, revocations):
    """Each revocation raises the version of the next stage. The old copy's first stage accepts the old passwords."""
    site.create(1, nodes=[1])
    shutil.copytree(site.root / 'prod', site.root / 'other')
    for _ in range(stages):
        site.rotate('metrics')
        site.reload(1)
    site.swap_directory('other')
    for number in range(2, 2 + revocations):
        site.init(number)
        site.init('--remove-host', number, '--confirm', number)
    site.rotate('metrics')
    assert 'from another copy' in site.setup(1, status=3)
    assert 'follow another copy' in site.rotate('metrics', status=1)


@pytest.mark.slow
def test_hosts_that_follow_two_copies_can_return_to_one(site):
    site.create(1, '--controllers', site.host(2), nodes=[1, 2])
    shutil.copytree(site.root / 'prod', site.root / 'other')
    for number in 2, 1:
        site.swap_directory('other')
        site.rotate('nodes')
        site.reload(number)
    assert 'from another copy' in site.roll_out('--rotate', 'nodes', status=1)
    (site.root / 'node2/crl.pem').unlink()
    assert 'is complete' in site.roll_out('--rotate', 'nodes')
    site.await_health()


@pytest.mark.parametrize('stage', [
    pytest.param(0, marks=pytest.mark.slow), *(pytest.param(stage, marks=[pytest.mark.long, pytest.mark.hosts]) for stage in (2, 3))])
def test_a_lost_directory_is_rebuilt_from_the_hosts(site, stage):
    """The directory is lost when only node 1 has the stage, and the backup is from before the last rotation."""
    site.create(1, 2, 3, QUICK_REFUSAL, nodes=[1, 2, 3])
    shutil.copytree(site.root / 'prod', site.root / 'backup')
    stolen = StolenFiles(site.root / 'prod', site.folder(1))
    site.roll_out('--rotate', 'admin,nodes')
    for number in range(1, stage + 1):
        site.rotate()
        site.reload(*([1] if number == stage else site.nodes))
    for folder in site.root / 'prod', site.folder(1):
        stolen.add(folder)
    site.swap_directory('backup')
    assert 'An outdated directory' in site.setup(1, status=3)
    site.copy_hosts(1, 2, 3)
    assert 'move it away' in site.init('--recover', 'copies', status=2)
    shutil.rmtree(site.root / 'prod')

    for _ in range(2):
        output = site.roll_out('--recover', 'copies', status=PAUSED)
        assert 'warning' not in output and 'needs a restart' not in output
    assert site.open_ports(stolen) == ALL_PORTS
    site.console('--command-config', 'prod/node.properties', 'user', 'alter', 'admin', data=site.layout()['admin_password'] + '\n')
    site.await_health()
    assert 'is complete' in site.roll_out('--rotate', 'all', '--confirm', 'clients')
    assert site.open_ports(stolen) == set()
    assert site.open_ports(StolenFiles(site.root / 'prod', site.folder(1))) == ALL_PORTS
    wait_for('a healthy cluster', lambda: site.check().startswith('ok'))


@pytest.mark.slow
def test_a_lost_directory_is_rebuilt_after_the_certificates_have_expired(site):
    clock, environment = Clock(site.root), site.environment
    clock.set_offset(-731 * 86400)
    site.environment = dict(environment, LD_PRELOAD=CLOCK_SHIFTER, CLOCK_OFFSET_FILE=str(clock.file),
                            ASAN_OPTIONS=environment.get('ASAN_OPTIONS', '') + ':verify_asan_link_order=0')
    site.init(1, '--config', ANY_DISK_USAGE)
    site.setup(1)
    site.environment = environment
    node = site.nodes[1] = Broker()
    node.config_file = str(site.root / 'node1/broker.ini')
    node.start(wait=False)
    node.wait_log('expired')
    shutil.rmtree(site.root / 'prod')
    site.copy_hosts(1)
    site.init('--recover', 'copies')
    site.roll_out('--renew')
    assert 'is complete' in site.roll_out('--rotate', 'all', '--confirm', 'clients')
    site.await_health()


def without_secrets(layout):
    nodes = [dict(node, creates_cluster=None) for node in layout['nodes']]
    return {**{key: layout.get(key) for key in ('cluster_id', 'port', 'next_node_id', 'own_ca', 'settings', 'kubernetes')}, 'nodes': nodes}


def test_a_recovery_keeps_the_layout_the_edits_and_the_revocations(site):
    site.init(1, 2, 5, '--controllers', site.host(3), '--racks', 'a,b,c', '--config', 'num.partitions=7', '--config', 'min.insync.replicas=1',
              '--external', ','.join('%s:900%d' % (site.host(number), number) for number in (1, 2, 5)), *site.issue_for_hosts(1, 2, 3, 5))
    site.init(4, '--racks', 'd', '--external', site.host(4), *site.issue_for_hosts(1, 2, 3, 4, 5))
    site.setup(4)
    site.init('--remove-host', 4, '--confirm', 4)
    with open(site.folder(2) / 'broker.ini', 'a') as file:
        file.write('log.retention.hours = 5\n')
    for number in 1, 2, 3, 5:
        site.setup(number)
    (site.root / 'prod').rename(site.root / 'lost')
    assert 'Lost cluster directory' in site.init('--renew', status=2)

    site.copy_hosts(1, 2, 5)
    assert site.host(3) + ' are missing' in site.init('--recover', 'copies', status=2)
    site.copy_hosts(3, 4)
    assert 'has a revoked certificate' in site.init('--recover', 'copies', status=2)
    shutil.rmtree(site.root / 'copies' / site.host(4))
    assert 'stage 1 of 3' in site.init('--recover', 'copies')
    lost = json.loads((site.root / 'lost/cluster.json').read_text())
    assert without_secrets(site.layout()) == without_secrets(lost)
    assert site.setup(2) and 'log.retention.hours = 5' in (site.root / 'node2/broker.ini').read_text()

    def revoked(layout):
        return {record['id'] for record in layout['credentials']['certificates'] if record['state'] == 'revoked'}
    assert revoked(site.layout()) == revoked(lost) != set()
    site.init('--renew')  # The new CA can replace expired certificates at once.
    site.setup(1)

    shutil.rmtree(site.root / 'prod')
    shutil.rmtree(site.root / 'copies' / site.host(5))
    assert site.host(5) + ' is left out' in site.output('cluster', 'init', '--recover', 'copies', '--confirm', 'missing', '--out', 'prod')
    shutil.rmtree(site.root / 'prod')
    for name in 'crl.pem', 'peer-ca.pem', 'ca.pem', 'peer.pem', 'node.pem':
        path = site.root / 'copies' / site.host(1) / name
        path.write_text(path.read_text()[:300])
        assert '/%s is missing or damaged' % name in site.init('--recover', 'copies', status=2)
        assert not (site.root / 'prod').exists()


def test_kubernetes_has_no_exec_and_recovers_from_its_secret(site):
    site.init('--kubernetes', *('prod-%d.prod.kafka.svc' % number for number in range(3)))
    before, lost = site.files('prod'), site.layout()
    assert 'Kubernetes sets up the pods' in site.roll_out('--rotate', 'all', status=2)
    assert site.files('prod') == before
    for key, contents in json.loads((site.root / 'prod/secret.json').read_text())['data'].items():
        path = site.root / 'copies' / key.replace('.', '/', 1)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(base64.b64decode(contents))
    shutil.rmtree(site.root / 'prod')
    assert 'kubectl apply' in site.init('--recover', 'copies')
    assert without_secrets(site.layout()) == without_secrets(lost)


@pytest.mark.slow
def test_a_companys_ca_is_replaced_without_a_refused_client(site):
    """Source: "Replacing your own CA" in credentials.md."""
    def step(trusted):
        (site.root / 'company/ca.pem').write_text(trusted)
        assert 'warning' not in site.roll_out('--certificates', 'company')
        site.console('--command-config', 'shop.properties', 'topic', 'produce', 'orders', 'paid')
        site.console('user', 'provision', 'shop')
    site.create(1, *site.issue_for_hosts(1), nodes=[1])
    site.console('topic', 'create', 'orders', '1')
    site.console('user', 'provision', 'shop', 'write=orders')
    old, served = (site.root / 'company/ca.pem').read_text(), site.served_certificate(1)
    site.issue('next', 'Next')
    new = (site.root / 'company/next.pem').read_text()
    step(old + new)
    site.issue(site.host(1), site.host(1), 'company/next', ['subjectAltName=IP:' + site.host(1)])
    step(old + new)
    wait_for('the new certificate', lambda: site.served_certificate(1) != served)
    step(new)
