"""A user who lacks a right learns that before a preview, also in a dry run. A user who has it is not held up."""

import os
import pathlib
import shlex
import subprocess
import threading

import pytest

from tests.support.cluster import Broker, free_ports, wait_for
from tests.support.coordinator_calls import Transaction
from tests.support.programs import BARNABAS
from tests.support.retrying_client import Client
from tests.support.sasl_clients import PLAIN_MODULE, SCRAM_MODULE
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import Terminal
from tests.support.variants import Variant

pytestmark = pytest.mark.slow
SOFTWARE = THIS_BUILD
USERS = 'admin', 'viewer', 'owner'
kafka = Variant('long', 'interop', SOFTWARE=KAFKA)


class Site:
    """`viewer` may describe everything. `owner` may change what is named app-*, but has no right on the cluster."""

    def __init__(self):
        self.broker = Broker(software=SOFTWARE)
        internal, controller = free_ports(2)
        self.internal_address = f'127.0.0.1:{internal}'
        others = f'PLAINTEXT://{self.internal_address},CONTROLLER://127.0.0.1:{controller}'
        self.broker.settings += [
            'node.id=1',
            'process.roles=broker,controller',
            f'controller.quorum.voters=1@127.0.0.1:{controller}',
            f'listeners=SASL_PLAINTEXT://{self.broker.address},{others}',
            'listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
            'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512',
            'delegation.token.secret.key=key',
            'offsets.topic.replication.factor=1',
            'offsets.topic.num.partitions=1',
            'transaction.state.log.replication.factor=1',
            'transaction.state.log.min.isr=1',
            'transaction.state.log.num.partitions=1',
            'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
            'super.users=User:ANONYMOUS;User:admin',
            f'listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config={SCRAM_MODULE};',
            f'listener.name.sasl_plaintext.plain.sasl.jaas.config={PLAIN_MODULE} '
            + ' '.join(f'user_{user}=p' for user in USERS)
            + ';',
        ]
        self.broker.start()
        self.root = pathlib.Path(self.broker.root)
        for user in USERS:
            (self.root / user).touch(0o600)
            (self.root / user).write_text(
                'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n'
                f'sasl.jaas.config={PLAIN_MODULE} username={user} password=p;'
            )

    def arguments(self, user):
        return [BARNABAS, '-b', self.broker.address, '--timeout', '60', '--command-config', str(self.root / user)]

    def run(self, user, line, status=0):
        done = subprocess.run(
            [*self.arguments(user), *shlex.split(line)],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=180,
            cwd=self.root,
            env=dict(os.environ, XDG_STATE_HOME=str(self.root / 'state')),
            check=False,
        )
        assert status is None or done.returncode == status, done.stdout
        return ' '.join(done.stdout.split())


@pytest.fixture(scope='module')
def site():
    site = Site()
    for topic in 'app-orders', 'ledger':
        site.run('admin', f'topic create {topic} 1 1')
        site.run('admin', f'group reset {topic}-readers earliest {topic}')
    for rule in (
        'viewer describe,describeconfigs cluster',
        'viewer describe,describeconfigs topic:*',
        'viewer describe group:*',
        'viewer describe transactional-id:*',
        'owner createtokens user-principal:User:admin',
        'owner all topic:app-*',
        'owner all group:app-*',
        'owner describe,describeconfigs topic:ledger',
        'owner describe group:ledger-readers',
    ):
        site.run('admin', f'acl create {rule} --confirm cluster')
    for topic in 'app-orders', 'ledger':
        site.run('admin', f'topic produce {topic} record')
    (site.root / 'topics.yaml').write_text('topics:\n  - name: audit\n    partitions: 1\n')
    return site


@pytest.mark.parametrize(
    ('user', 'line', 'missing'),
    [
        ('viewer', 'quota alter user=ann produce=1MB', 'AlterConfigs on the cluster'),
        ('viewer', 'acl create ann read topic:ledger', 'Alter on the cluster'),
        ('viewer', 'cluster restart --allow-outage', 'Alter on the cluster'),
        ('viewer', 'topic create audit 1 1', 'Create on topic audit'),
        ('viewer', 'cluster apply topics.yaml', 'Create on topic audit'),
        ('viewer', 'token create owner=admin', 'CreateTokens on user User:admin'),
        ('viewer', 'group reset * latest', 'Read on group app-orders-readers, and 3 more rights'),
        ('owner', 'topic alter ledger retention.ms=30d', 'AlterConfigs on topic ledger'),
        ('owner', 'topic alter --filter . --partitions 2', 'Alter on topic ledger'),
        ('owner', 'topic truncate ledger', 'Delete on topic ledger'),
        ('owner', 'topic delete ledger', 'Delete on topic ledger'),
        ('owner', 'group delete ledger-readers', 'Delete on group ledger-readers'),
    ],
)
def test_a_dry_run_names_the_missing_right(site, user, line, missing):
    assert f'Not authorized: this user lacks {missing} (' in site.run(user, line + ' --dry-run', 1)


@pytest.mark.parametrize(
    'line',
    [
        'topic create app-new 1 1',
        'topic alter app-orders retention.ms=30d',
        'topic alter app-orders --partitions 2',
        'topic truncate app-orders',
        'group reset app-orders-readers latest',
        'group delete app-orders-readers',
    ],
)
def test_rights_on_the_object_suffice(site, line):
    assert 'Dry run' in site.run('owner', line + ' --dry-run')


def test_an_abort_needs_write_on_the_transactional_id(site):
    site.run('admin', 'topic create paid 1 1')
    site.run('admin', 'group reset payer earliest paid')
    client = Client({1: site.internal_address}, threading.Event(), threading.Event())
    transaction = Transaction(client, 'payer', ['paid'], 0)
    output = site.run('viewer', 'transaction abort payer --dry-run', 1)
    assert 'this user lacks Write on transactional id payer (' in output
    assert 'Dry run' in site.run('admin', 'transaction abort payer --dry-run')
    transaction.end(False)
    client.close()
    site.run('admin', 'group delete payer --confirm payer')
    site.run('admin', 'topic delete paid --confirm paid')


def test_an_export_needs_no_right_to_run_its_plan(site):
    output = site.run('viewer', 'group reset * latest --dry-run --format csv')
    assert 'ledger-readers,ledger,0,1' in output
    assert 'Not authorized' in output


def test_only_the_owner_and_the_renewers_may_change_a_token(site):
    token = site.run('admin', 'token create owner=owner').split('Created delegation token ')[1][:22]
    assert 'owner and its renewers' in site.run('admin', f'token renew --dry-run -- {token}', 1)
    wait_for('the owner may renew', lambda: 'Dry run' in site.run('owner', f'token renew --dry-run -- {token}', None))


@pytest.mark.needs('tmux')
def test_the_screen_offers_no_key_that_the_user_may_not_use(site):
    terminal = Terminal(shlex.join(site.arguments('viewer')), columns=80, rows=24)
    terminal.await_data()
    terminal.keys('2')
    terminal.expect('Broker 1 at')
    terminal.expect_gone('L evacuate')
    terminal.keys('L')
    terminal.expect('cannot evacuate: needs Alter on the cluster')
    terminal.keys(':', 'topic delete ledger', 'Enter')
    terminal.expect('lacks Delete on topic ledger')
    assert 'Press y' not in terminal.screen()
