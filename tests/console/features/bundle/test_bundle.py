"""`barnabas cluster bundle` on real nodes."""
import json
import os
import re
import signal
import subprocess
import tarfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.cluster import KAFKA_TIMEOUTS, Broker, Cluster, wait_for
from tests.support.metrics_fixture import Endpoint
from tests.support.mock_connect import SINK, MockConnect
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA


def console(address, *args, wrapper=()):
    return subprocess.run([*wrapper, BARNABAS, '-b', address, *args], capture_output=True, text=True, timeout=300)


def bundle(address, path, *options):
    """Returns the exit status, the files' texts, and the index entries of the files that are not complete."""
    done = console(address, 'cluster', 'bundle', path, *options)
    assert path.exists(), done.stderr
    assert path.stat().st_mode & 0o777 == 0o600
    with tarfile.open(path, 'r:gz' if path.suffix == '.gz' else 'r:') as archive:
        files = {entry.name.removeprefix('barnabas-bundle/'): archive.extractfile(entry).read().decode() for entry in archive}
    index = {name: json.loads(text) for name, text in files.items() if name.endswith('.json')}['index.json']
    assert index['complete'] == (done.returncode == 0)
    for name, entry in index['files'].items():
        assert (name in files) == (entry['state'] in ('complete', 'incomplete')), name
        assert '%s: %s' % (name, entry['state']) in done.stderr
    return done.returncode, files, {name: entry for name, entry in index['files'].items() if entry['state'] != 'complete'}


@pytest.mark.slow
def test_a_bundle_has_no_secrets_or_records(tmp_path, request):
    broker = Broker('sasl.enabled.mechanisms=PLAIN', 'sasl.mechanism.inter.broker.protocol=PLAIN', 'inter.broker.listener.name=PLAINTEXT',
                    'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
                    'listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required '
                    'username="admin" password="PLANTED1" user_admin="PLANTED1";',
                    'ssl.key.password=PLANTED2', 'delegation.token.secret.key=PLANTED3',
                    'rsm.config.storage.aws.access.key.id=PLANTED4', 'rsm.config.storage.aws.secret.access.key=PLANTED5',
                    *('rsm.config.storage.azure.%s=PLANTED24' % name for name in ('account.key', 'sas.token', 'connection.string')),
                    'sasl.oauthbearer.token.endpoint.url=https://me:PLANTED6@idp.invalid/token?client_secret=PLANTED7').start()
    connect = MockConnect()
    request.addfinalizer(connect.close)
    connect.add('archive', SINK, topics='orders', **{'connection.password': 'PLANTED8'})
    connect.fail('archive', trace='org.apache.kafka.connect.errors.DataException: cannot convert PLANTED9')
    (tmp_path / 'password').write_text('PLANTED1')
    (tmp_path / 'client').write_text('security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config='
                                     'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="PLANTED1";')
    login = ['--command-config', tmp_path / 'client', '--connect-url', connect.url, '--timeout', '30']

    def run(*args):
        done = console(broker.address, *login, *args)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    run('topic', 'create', 'orders', '1', '1', 'retention.ms=12345678')
    run('topic', 'produce', 'orders', '--key', 'PLANTED10', '--header', 'h=PLANTED11', 'PLANTED12')
    run('user', 'create', 'alice', '--new-password-file', tmp_path / 'password')
    run('quota', 'alter', 'client=https://me:PLANTED13@app.invalid', 'produce=1MB')
    run('group', 'reset', 'https://me:PLANTED14@group.invalid', 'latest', 'orders')
    run('broker', 'alter', '1', 'listener.name.plaintext.ssl.key.password=PLANTED15')
    # These reach the history and the list of failures.
    for message in b'\0PLANTED18\0admin', b'\0admin\0PLANTED19', b'PLANTED20':
        with broker.connect() as conn:
            conn.call('SaslHandshake', 1, Mechanism='PLAIN')
            assert conn.call('SaslAuthenticate', 1, AuthBytes=message)['ErrorCode']
    for setting in 'plain.sasl.jaas.config=Module required password PLANTED21', 'ssl.keystore.key=PLANTED22', 'ssl.key.pasword=PLANTED23':
        console(broker.address, *login, 'broker', 'alter', '1', 'listener.name.plaintext.' + setting)
    run('token', 'create')
    token_id = wait_for('the token', lambda: re.search(r'^(\S{22})\s', run('token', 'list'), re.M))[1]
    token = re.search(r'password="(.+?)"', run('token', 'export', '--', token_id))[1]
    status, files, gaps = bundle(broker.address, tmp_path / 'bundle.tar.gz', *login)
    for name, text in files.items():
        assert not re.findall('.*PLANTED.*', text) and token not in text, name
    assert 'me:[hidden]@idp.invalid' in files['nodes/1/settings.txt'] and 'me:[hidden]@group.invalid' in files['groups.json']
    assert '12345678' in files['export.yaml'] and 'barnabas_build_info{version="' in files['nodes/1/metrics.txt']
    assert (status, gaps) == (0, {})
    assert 'orders' in files['events.json'] and 'ssl.key.password' in files['events.json']


@pytest.mark.long
@pytest.mark.kills
@pytest.mark.parametrize('fault', [signal.SIGKILL, signal.SIGSTOP])
def test_a_bundle_without_a_quorum_has_the_remaining_controller(tmp_path, fault):
    cluster = Cluster(4, *KAFKA_TIMEOUTS, controllers=2)
    for node in cluster.brokers[:2]:
        node.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + node.controller_address]
    cluster.start()
    with cluster.broker(4).connect() as conn:
        wait_for('both brokers', lambda: len(conn.call('Metadata', 12)['Brokers']) == 2)
    for node_id in 2, 3:
        cluster.broker(node_id).process.send_signal(fault)
    status, files, gaps = bundle(cluster.broker(4).address, tmp_path / 'bundle.tar')
    assert status == 3 and gaps['brokers.json']['state'] == 'incomplete'
    assert {name for name in gaps if name.startswith('nodes/')} == {'nodes/%d/%s.txt' % (n, f) for n in (2, 3) for f in ('metrics', 'settings')}
    assert 'node 1 started' in files['events.json']
    assert gaps['nodes/2/metrics.txt']['messages']
    assert '\nprocess.roles=controller\n' in files['nodes/1/settings.txt'] and 'node_id="1"' in files['nodes/1/metrics.txt']


@pytest.mark.long
@pytest.mark.kills
def test_no_file_is_replaced_or_left_partial(broker, tmp_path):
    (tmp_path / 'old').write_text('kept')
    (tmp_path / 'link').symlink_to('target')
    for name in 'old', 'link':
        done = console(broker.address, 'cluster', 'bundle', tmp_path / name)
        assert done.returncode == 1 and 'File exists' in done.stderr
    assert console('127.0.0.1:1', 'cluster', 'bundle', tmp_path / 'new', '--timeout', '0.1').returncode == 1
    done = console(broker.address, 'cluster', 'bundle', tmp_path / 'new', wrapper=['env', '--ignore-signal=XFSZ', 'prlimit', '--fsize=4096'])
    assert done.returncode == 1 and 'File too large' in done.stderr
    assert sorted(os.listdir(tmp_path)) == ['link', 'old'] and (tmp_path / 'old').read_text() == 'kept'


@pytest.mark.long
@pytest.mark.kills
def test_metrics_requests_and_the_metrics_port_take_turns():
    endpoint = Endpoint()
    broker = Broker(endpoint.setting).start()
    with ThreadPoolExecutor() as pool:
        scrapes = pool.submit(lambda: [endpoint.scrape() for _ in range(3)])
        while not scrapes.done():
            with broker.connect() as conn:
                with broker.connect() as impatient:
                    impatient.send_call('DescribeStatistics', 0, Sections=256)
                assert b'barnabas_build_info' in conn.call('DescribeStatistics', 0, Sections=256)['Metrics']
        assert all(scrapes.result())
    assert broker.stop() == 0


@pytest.mark.interop
@pytest.mark.long
def test_what_kafka_lacks_is_not_missing(tmp_path):
    cluster = Cluster(1, software=KAFKA).start()
    cluster.command('topic', 'create', 'orders', '1', '1')
    cluster.wait_in_sync('orders', 1)
    status, files, gaps = bundle(cluster.bootstrap, tmp_path / 'bundle.tar', '--timeout', '30')
    assert {name: gap for name, gap in gaps.items() if gap['state'] != 'unsupported'} == {}
    assert status == 0 and 'nodes/1/metrics.txt' in gaps
    assert 'orders' in files['partitions.json'] and 'node.id=1' in files['nodes/1/settings.txt']
