"""The audit of access on real nodes, and the console's `--user`. tests/broker/test_access_audit.c covers folding and the limits."""
import json
import signal
import ssl
from pathlib import Path

import pytest

from tests.integration.test_setup import Site
from tests.support import certificates
from tests.support.cluster import Broker, wait_for
from tests.support.kafka_client import Conn
from tests.support.sasl_clients import PLAIN_MODULE, SaslConn

pytestmark = pytest.mark.needs('kcat', 'openssl')


def audit_lines(node):
    return [line for line in node.log().splitlines() if ' audit: ' in line]


@pytest.mark.slow
def test_a_cluster_from_init_says_who_has_read_a_topic(tmp_path):
    site = Site(tmp_path)
    site.init(1, 2, 3)
    for number in 1, 2, 3:
        site.setup(number)
    site.start(1, 2, 3)
    site.console('topic', 'create', 'payroll', '1', '3')
    site.console('topic', 'create', 'other', '1', '3')
    site.console('topic', 'produce', 'payroll', 'salary')
    site.console('user', 'provision', 'carol', 'read=payroll')
    assert 'salary' in site.run('kcat', '-F', 'carol.kcat', '-C', '-t', 'payroll', '-c', '1')
    site.run('kcat', '-F', 'carol.kcat', '-L', '-t', 'other')

    def events(*options, status=0):
        return site.console('cluster', 'describe', '--events', *options, status=status)

    shown = events('--user', 'carol')
    print(shown)
    for text in 'logged in on listener CLIENTS with SCRAM-SHA-', 'read topic payroll', 'was denied Describe on Topic:other', 'nodes 1, 2, 3 reaches back to':
        assert text in shown
    assert 'read topic payroll' in events('--user', 'User:carol', '--from', '0s')  # A later read would have no line of its own.
    assert 'User:admin' not in shown and 'read topic' not in events()
    rows = json.loads(events('--user', '*', '--topic', 'payroll', '--format', 'json'))
    assert {row['kind'] for row in rows} >= {'change', 'write', 'read'} and all(row['object'] == 'payroll' for row in rows)
    assert not any('User:barnabas-node' in line and 'topic' in line and 'any topic' not in line for node in site.nodes.values() for line in audit_lines(node))

    # Two of the brokers forward their change to the active controller.
    password = json.loads((tmp_path / 'prod/cluster.json').read_text())
    password = next(value for key, value in {**password, **password.get('credentials', {})}.items() if key == 'recovery_password')
    for number, node in site.nodes.items():
        with SaslConn('%s:%d' % (site.host(number), site.port + 2), 'PLAIN', tls=ssl.create_default_context(cafile=tmp_path / 'prod/ca.pem')) as conn:
            conn.authenticate(b'\0barnabas-node\0' + password.encode())
            conn.create_topic('recovered%d' % number, 1, 1)
        wait_for('the warning', lambda: any('WARN' in line and 'with the recovery login' in line for line in audit_lines(node)))
    rows = json.loads(events('--format', 'json'))
    assert [row['severity'] for row in rows if row['kind'] == 'recovery_login'] == ['warning'] * 3
    assert sum('(recovery login) created topic' in row['description'] for row in rows) == 3

    site.nodes[3].kill9()
    shown = events('--user', 'carol', '--from', '7d', status=3)
    print(shown)
    assert 'the history is missing from node 3' in shown and 'may be missing from nodes 1, 2' in shown


def test_certificate_logins_and_changed_files(tmp_path):
    ca = certificates.Authority()
    crl = tmp_path / 'crl.pem'
    crl.write_text(ca.revocation_list())
    login = f'listener.name.plaintext.plain.sasl.jaas.config={PLAIN_MODULE} username=a password=%s user_a=%s;'
    node = Broker()
    settings = [*node.settings, f'log.dirs={node.data}', f'listeners=PLAINTEXT://{node.address},TLS://{node.controller_address}',
                'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,TLS:SSL,CONTROLLER:PLAINTEXT', 'inter.broker.listener.name=PLAINTEXT',
                'sasl.enabled.mechanisms=PLAIN', 'sasl.mechanism.inter.broker.protocol=PLAIN', 'ssl.client.auth=required', f'ssl.crl.location={crl}',
                *ca.settings(ca.issue())]
    config = tmp_path / 'server.properties'
    config.write_text('\n'.join([*settings, login % ('first', 'first')]))
    node.config_file = config
    node.start()
    eve = ca.issue('/CN=eve')
    with Conn(node.controller_address, tls=ca.context(eve)) as conn:
        conn.metadata()
    node.wait_log('audit: User:CN=eve at 127.0.0.1 logged in on listener TLS with a certificate')
    node.process.send_signal(signal.SIGHUP)
    node.wait_log('reloaded the TLS certificates')

    crl.write_text(ca.revocation_list(eve))
    config.write_text('\n'.join([*settings, login % ('second', 'second'), 'kafka.authorizer.logger=DEBUG']))
    node.process.send_signal(signal.SIGHUP)
    node.wait_log(f'audit: barnabasd at localhost loaded the changed revocation list {crl} for listener TLS')
    node.wait_log('reloaded a changed value of listener.name.plaintext.plain.sasl.jaas.config')
    node.wait_log('reloaded kafka.authorizer.logger, which is now DEBUG')
    assert sum('changed' in line for line in audit_lines(node)) == 2 and 'second' not in node.log()
    with pytest.raises((OSError, EOFError)), Conn(node.controller_address, tls=ca.context(eve)) as conn:
        conn.metadata()
    node.wait_log('audit: an unknown user at 127.0.0.1 failed to log in on listener TLS with TLS')


def test_changed_keystore_and_truststore(tmp_path):
    ca = certificates.Authority()
    keystore, truststore = tmp_path / 'keystore.pem', tmp_path / 'truststore.pem'
    keystore.write_text(Path(ca.issue().keystore).read_text())
    truststore.write_text(Path(ca.certificate).read_text())
    node = Broker()
    node.settings += [f'listeners=PLAINTEXT://{node.address},SSL://{node.controller_address}', 'ssl.keystore.type=PEM',
                      f'ssl.keystore.location={keystore}', 'ssl.truststore.type=PEM', f'ssl.truststore.location={truststore}']
    node.start()

    def replace(path, text, expected):
        (tmp_path / 'new').write_text(text)
        (tmp_path / 'new').rename(path)
        node.process.send_signal(signal.SIGHUP)
        node.wait_log(expected)

    replace(keystore, 'no key', 'keeping the previous TLS certificates')
    replace(keystore, Path(ca.issue().keystore).read_text(), f'loaded the changed keystore {keystore} for listener SSL; ')
    replace(truststore, truststore.read_text() + Path(certificates.Authority('Second CA').certificate).read_text(),
            f'loaded the changed truststore {truststore} for listener SSL')
    assert len(audit_lines(node)) == 2


def test_only_a_new_cluster_gets_the_setting(tmp_path):
    """A rotation or a further host must not change what an existing cluster logs."""
    site = Site(tmp_path)
    site.init(1, 2, 3)

    def has_setting(number):
        return any('kafka.authorizer.logger = debug' in path.read_text(errors='replace') for path in (tmp_path / 'prod' / site.host(number)).iterdir())

    assert has_setting(1)
    layout = tmp_path / 'prod/cluster.json'
    layout.write_text(json.dumps({**json.loads(layout.read_text()), 'settings': []}))
    site.init(1, 2, 3, 4)
    assert not has_setting(4)
