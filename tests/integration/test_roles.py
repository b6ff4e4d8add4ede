"""The roles of `user provision`, in a cluster of `cluster init`. Source of the expected values: "People" in common/docs/setup.md."""
import json
import re
import shlex
from pathlib import Path

import pytest

from tests.integration.test_setup import Site
from tests.support import guide_steps
from tests.support.cluster import wait_for
from tests.support.programs import BARNABAS
from tests.support.sasl_clients import AUDIENCE, ISSUER, SigningKey, key_set
from tests.support.tmux_driver import Terminal

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat')]
HIDDEN = re.compile('hidden by ACLs|are hidden|not authorized|[Aa]uthorization failed|not checked|could not be checked|AUTHORIZATION_FAILED')
VIEWS = """cluster check, cluster describe, cluster describe --leaders, cluster describe --events, cluster describe --config, cluster describe --links,
    cluster describe --certificates, cluster describe --features, cluster export, topic list, topic list --deleted, topic describe orders,
    topic describe --flow orders, topic describe --config orders, group list, group describe billing, group describe --members billing,
    group describe --config billing, broker list, broker list --dirs, broker describe 1, broker describe --config 1, broker describe --loggers 1,
    partition list, partition list --reassignments, partition list --damage, client list, client list --failures, user list, user list --blocked,
    acl list, quota list, transaction list, transaction describe payments, backup describe, mirror list, healing describe, quorum describe,
    policy list, token list, set-aside list"""
CHANGES = """topic create other 1 1, topic alter orders retention.ms=7d, topic alter orders --partitions 2 --confirm orders, group alter billing consumer.session.timeout.ms=50000,
    group reset billing earliest, group delete billing, cluster alter log.retention.ms=30d, broker alter 1 num.io.threads=4, broker alter --loggers 1 DEBUG,
    healing pause, healing resume, quota alter user=shop produce=1MB, policy alter team- partitions=1..4, acl create shop read topic:orders,
    user block shop, user unblock shop, user alter shop, user delete shop, topic truncate orders, topic delete orders"""


def commands(text):
    return [line.split() for line in text.split(',')]


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    (tmp_path / 'store').mkdir()
    site.create(1, '--backup', 'file://%s/store' % tmp_path, '--config=deleted.topic.retention.ms=3600000',
                '--config=delegation.token.secret.key=secret', nodes=[1])
    site.console('topic', 'create', 'orders', '1')
    site.console('topic', 'produce', 'orders', data='confidential\n')
    site.run('kcat', '-F', 'prod/admin.kcat', '-q', '-e', '-Xauto.offset.reset=earliest', '-G', 'billing', 'orders')
    site.run('kcat', '-F', 'prod/admin.kcat', '-P', '-t', 'orders', '-m60', '-Xtransactional.id=payments', data='confidential\n')
    site.console('group', 'mute', 'billing')
    site.console('user', 'provision', 'shop', 'write=orders')
    return site


def attempt(site, user, words):
    """Returns both streams of the console, followed by its exit status."""
    if words[1] in ('delete', 'truncate', 'block', 'reset', 'purge'):
        words = [*words, '--confirm', words[2]]
    return site.run('sh', '-c', '"$@" 2>&1; echo $?', '-', BARNABAS, '--timeout', '60', '--command-config', user + '.properties', *words,
                    data='a long password\n').strip()


def audit_lines(site, user, verb):
    return re.findall(r'audit: User:%s at \S+ %s.*' % (user, verb), site.nodes[1].log())


def test_a_viewer_sees_everything_but_records_and_changes_nothing(site):
    site.console('user', 'provision', 'vera', 'role=viewer')
    for words in commands(VIEWS):
        output = attempt(site, 'vera', words)
        assert output.endswith('0') and not HIDDEN.search(output) and 'confidential' not in output, (words, output)
    terminal = Terminal(shlex.join(['env', *('%s=%s' % (key, site.environment[key]) for key in ('XDG_CONFIG_HOME', 'XDG_STATE_HOME')),
                                    BARNABAS, '--command-config', str(site.root / 'vera.properties')]), columns=160)
    terminal.await_data()
    for screen, row in [('topics', 'orders'), ('groups', 'billing'), ('clients', 'vera'), ('transactions', 'payments'), ('users', 'SHA-'),
                        ('log-dirs', 'node1'), ('configs', 'auto.create'), ('acls', 'DescribeConfigs')]:
        terminal.keys(':' + screen, 'Enter')
        terminal.expect(row)
        assert not HIDDEN.search(terminal.screen()), terminal.screen()
    terminal.quit()
    assert not audit_lines(site, 'vera', 'was denied')

    before = site.console('cluster', 'export')
    for words in commands(CHANGES + ', topic produce orders, topic consume orders'):
        output = attempt(site, 'vera', words)
        assert words[1] in ('resume', 'unblock') or re.search(r'(?is)(authoriz|require).*\n[13]$', output), (words, output)
        assert 'confidential' not in output
    assert site.console('cluster', 'export') == before
    assert audit_lines(site, 'vera', 'was denied') and not audit_lines(site, 'vera', '(?!was denied|logged in)')

    site.console('acl', 'create', '--deny', 'vera', 'describe', 'topic:private*')
    assert 'possibly some topics' in attempt(site, 'vera', ['topic', 'list'])
    site.console('acl', 'delete', 'vera', 'role=viewer')
    assert [acl['permission'].lower() for acl in json.loads(site.console('acl', 'list', 'vera', '--format', 'json'))] == ['deny']


def test_an_operator_follows_the_runbooks(site):
    site.console('user', 'provision', 'otto', 'role=operator')
    wait_for('a restore point', lambda: 'orders' in attempt(site, 'otto', ['backup', 'list']))
    for words in commands('cluster check, topic consume orders, backup list orders --points, backup restore orders --as restored --no-groups, '
                          'broker evacuate --mark-only 1, broker return-leaders --mark-only 1, cluster throttle 100MB, user provision billing read=orders, '
                          + CHANGES + ', topic undelete orders, topic delete other, topic purge other'):
        output = attempt(site, 'otto', words)
        assert output.endswith('\n0') and not HIDDEN.search(output), (words, output)
    assert not audit_lines(site, 'otto', 'was denied')
    assert 'authoriz' in attempt(site, 'otto', ['topic', 'produce', 'orders']).lower()


def test_the_guide_gives_a_person_and_a_group_access(tmp_path):
    site, key = Site(tmp_path), SigningKey('key')
    (tmp_path / 'keys.json').write_text(key_set(key))
    people = guide_steps.section('setup.md', 'People')
    settings = ['listener.name.clients.sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256,OAUTHBEARER', 'sasl.oauthbearer.expected.issuer=' + ISSUER,
                'sasl.oauthbearer.jwks.endpoint.url=file:%s/keys.json' % tmp_path, 'sasl.oauthbearer.expected.audience=' + AUDIENCE]
    site.create(1, *('--config=' + setting for setting in settings), nodes=[1])
    for block in reversed(re.findall('(?s)```sh\n(.*?)```', people)):  # The first ACL on the cluster needs the most care.
        site.run('bash', '-ec', 'PATH=%s:$PATH\n%s' % (Path(BARNABAS).parent, block))
    connection = re.sub(r'(?m)^sasl\..*', '', (tmp_path / 'vera.properties').read_text())
    for user, groups in ('sam', ['sre']), ('eve', ['sales']):
        (tmp_path / user).write_text(key.token(sub=user, groups=groups))
        (tmp_path / (user + '.properties')).write_text(
            connection + '\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=file:%s\n' % (tmp_path / user))
    assert 'authoriz' in attempt(site, 'eve', 'topic create orders 1 1'.split()).lower()
    for line in 'topic create orders 1 1', 'cluster check':
        output = attempt(site, 'sam', line.split())
        assert output.endswith('\n0') and not HIDDEN.search(output), output
    output = attempt(site, 'sam', 'acl delete Group:sre alter cluster --dry-run'.split())
    assert 'You may lock yourself out' in output, output
    assert 'lock yourself out' not in site.console('acl', 'delete', 'Group:sre', 'role=operator', '--dry-run')
