"""Each kind of file that the console reads gives the clean file's result, or a refusal that names the cause."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.console.login_stand_ins import Broker as LoginRecorder
from tests.console.login_stand_ins import TokenEndpoint, server_context
from tests.console.mock_registry import KARAPACE, MockRegistry
from tests.support.certificates import Authority
from tests.support.cluster import Broker, free_ports, read, wait_for
from tests.support.mock_connect import SINK, MockConnect
from tests.support.programs import BARNABAS
from tests.support.text_variants import (
    ASKS_FOR_UTF8,
    BLANK_LINES,
    TRAILING_SPACES,
    RefusedError,
    append,
    check_variants,
    insert_line,
    latin1,
    prepend,
    replace,
)

COMMENT = 'put the comment on its own line'
QUOTES = 'quotes around a value'
UNREAD_ADDRESS = 'may name the brokers'
PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule'
COMMENT_LINES = [insert_line('a comment', '# a note'), insert_line('Latin-1 in a comment', latin1('# café'))]
JSON_EDITS = [
    replace('tabs', '^ +', '\t'),
    BLANK_LINES,
    TRAILING_SPACES,
    replace('a trailing comma', r'\n}$', ',\n}', 'remove the comma'),
    replace('single quotes', '"', "'", 'straight double quotes'),
    replace('typographic quotes', r'"(\w+)":', '\u201c\\1\u201d:', 'straight double quotes'),
    replace('a no-break space', '^ ', '\u00a0', 'no-break space'),
    replace('a comment with #', '^{', '{ # a note', 'JSON has no comments'),
    prepend('a title', 'Proposed configuration\n', 'remove the text before it'),
    append('a second document', '{}\n', 'keep only one document'),
    replace('a missing bracket', '^}', '', 'ends before its last closing bracket'),
]


class Console:
    """Runs the console with its own files. Its default context is `decoy`, so a misread address reaches no stranger."""

    def __init__(self, folder, decoy):
        self.folder = folder
        self.errors = ''  # The standard error of the last command.
        self.environment = dict(os.environ, XDG_CONFIG_HOME=str(folder), XDG_STATE_HOME=str(folder), no_proxy='*')
        (folder / 'barnabas').mkdir()
        self.save('barnabas/console.ini', f'[default]\nbootstrap.servers = {decoy}\n')

    def save(self, name, data):
        path = self.folder / name
        path.touch(0o600)
        path.write_bytes(data if isinstance(data, bytes) else data.encode())
        return str(path)

    def run(self, *arguments, data=b'', wrapper=(), **variables):
        command = [*wrapper, BARNABAS, '--timeout', '60', *arguments]
        done = subprocess.run(command, input=data, capture_output=True, env=self.environment | variables, check=False)
        self.errors = done.stderr.decode(errors='replace')
        if done.returncode not in {0, 4}:  # A dry run of `cluster apply` reports drift with 4.
            assert done.returncode > 0, done.stderr
            raise RefusedError(self.errors)
        return done.stdout.decode()

    def log_in(self, name, data, *arguments, tls=None, sasl=True, **variables):
        """Saves a file with the address of a new LoginRecorder, and returns the login that the console presents."""
        recorder = LoginRecorder('127.0.0.1', tls, sasl)
        self.save(name, data.replace(b'@ADDRESS@', recorder.address.encode()))
        arguments = [each.replace('@ADDRESS@', recorder.address) for each in arguments]
        command = [BARNABAS, '--timeout', '60', *arguments, 'broker', 'list']
        options = {'stdout': subprocess.DEVNULL, 'stderr': subprocess.PIPE, 'start_new_session': True}
        with subprocess.Popen(command, env=self.environment | variables, cwd=self.folder, **options) as process:
            try:
                wait_for('a login', lambda: recorder.login or process.poll() in {0, 1, 2})
            finally:
                process.kill()
                recorder.close()
            self.errors = process.communicate()[1].decode(errors='replace')
        if recorder.login is None:
            raise RefusedError(self.errors)
        return recorder.login

    def log_in_with_properties(self, data, **options):
        data = data if isinstance(data, bytes) else data.encode()
        return self.log_in('client', data, '--command-config', 'client', **options)


@pytest.fixture(scope='module')
def node():
    """A node with the topics `orders` and `copies`, and with a SCRAM listener at `secured`."""
    node = Broker()
    node.secured = f'127.0.0.1:{free_ports(1)[0]}'
    node.settings += [
        'process.roles=broker,controller',
        'node.id=1',
        f'controller.quorum.voters=1@{node.controller_address}',
        f'listeners=PLAINTEXT://{node.address},SASL_PLAINTEXT://{node.secured},CONTROLLER://{node.controller_address}',
        'sasl.enabled.mechanisms=SCRAM-SHA-256',
        'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    ]
    node.start().kcat('-P', '-t', 'orders', data=b'a\nb\nc\n')
    node.kcat('-P', '-t', 'copies', data=b'a\n')
    return node


@pytest.fixture
def console(tmp_path, node):
    return Console(tmp_path, node.address)


@pytest.fixture(scope='module')
def authority():
    authority = Authority()
    authority.alice, authority.server = authority.issue('/CN=alice'), authority.issue()
    authority.tls = server_context(authority.server, authority)
    return authority


def test_console_ini(console):
    clean = (
        '[other]\nbootstrap.servers = 127.0.0.1:1\n[prod]\nbootstrap.servers = @ADDRESS@\nprotected = true\n'
        f'security.protocol = SASL_PLAINTEXT\nsasl.mechanism = PLAIN\nsasl.jaas.config = {PLAIN_MODULE} required '
        'username="alice" password="a #é";\n'
    )
    edits = [
        replace('no spaces', ' = ', '='),
        replace('colons', '^protected ?=', 'protected: '),
        replace('spaces in a header', r'\[prod\]', '[ prod ]'),
        replace('a comment after a header', r'\[other\]', '[other]  # staging'),
        replace('lower case', 'SASL_PLAINTEXT', 'sasl_plaintext'),
        *COMMENT_LINES,
        insert_line('a comment with ;', '; a note'),
        BLANK_LINES,
        TRAILING_SPACES,
        replace('CR', '\n', '\r'),
        replace('a comment after a value', '@$', '@  # the first', COMMENT),
        replace('a comment with ; after a value', '@$', '@ ; the first', COMMENT),
        replace('quotes', '@ADDRESS@', '"@ADDRESS@"', QUOTES),
        replace('an indented setting', '^protected = ', '  protected=', 'this setting is indented'),
        replace('an indented section', r'\[prod\]\n', '[prod]\n  ', 'unexpected indentation'),
        replace('a copied section', 'other', 'prod', 'given twice'),
        replace('an upper-case key', 'protected', 'Protected', "did you mean 'protected'"),
        prepend('a title', 'My clusters\n', 'a comment that starts with #'),
    ]
    login = check_variants(clean, edits, lambda data: console.log_in('barnabas/console.ini', data, '-c', 'prod'))
    assert login == 'PLAIN alice a #é'


def test_contexts_with_long_names_stay_apart(console):
    first, second = 'x' * 60 + '-a', 'x' * 60 + '-b'
    text = f'[{first}]\nbootstrap.servers = @ADDRESS@\n[{second}]\nbootstrap.servers = 127.0.0.1:1\n'
    assert console.log_in('barnabas/console.ini', text.encode(), '-c', first, sasl=False) == 'connected'
    with pytest.raises(RefusedError, match='longer than 63 bytes'):
        console.log_in('barnabas/console.ini', text.replace('x-', 'xxx-').encode(), '-c', first)


@pytest.mark.parametrize('encoding', ['utf-8', 'utf-16'])
def test_a_mistake_in_console_ini_does_not_lift_a_protection(console, node, encoding):
    text = f'[prod]\nbootstrap.servers = {node.address}\nprotected = true # always\n'
    console.save('barnabas/console.ini', text.encode(encoding))
    assert 'orders' in console.run('-b', node.address, 'topic', 'list')
    with pytest.raises(RefusedError, match=r'read-only until console\.ini is corrected'):
        console.run('-b', node.address, 'topic', 'create', 'never', '1')


def test_the_address_in_a_file_does_not_lift_a_protection(console, node):
    text = f'[default]\nbootstrap.servers = 127.0.0.1:1\n[prod]\nbootstrap.servers = {node.address}\nread.only = true\n'
    console.save('barnabas/console.ini', text)
    client = console.save('client', f'metadata.broker.list={node.address}\n')
    with pytest.raises(RefusedError, match='read-only'):
        console.run('--command-config', client, 'topic', 'create', 'never', '1')


def test_a_change_needs_a_choice_among_several_contexts(console, node):
    """Runs in its own network namespace, where nothing listens at the default address."""
    console.save('barnabas/console.ini', '[a]\nbootstrap.servers = a:1\n[b]\nbootstrap.servers = b:1\n')
    isolated = ['unshare', '--net', '--map-root-user']
    if subprocess.run([*isolated, 'true'], check=False).returncode != 0:
        pytest.skip('network namespaces are not available')
    for command in 'topic create never 1', 'topic produce orders a':
        with pytest.raises(RefusedError, match=r'several contexts and no \[default\].*-b 127\.0\.0\.1:9092'):
            console.run(*command.split(), wrapper=isolated)
    with pytest.raises(RefusedError, match=r'(?s)\A(?!.*several contexts).*127\.0\.0\.1:9092'):
        console.run('topic', 'list', '--timeout', '1', wrapper=isolated)
    for choice in ('-b', node.address), ('--command-config', console.save('c', f'bootstrap.servers={node.address}')):
        assert 'Produced 1' in console.run(*choice, 'topic', 'produce', 'copies', 'a')


def test_an_emptied_default_does_not_select_the_other_context(console, node):
    text = f'[default]\n# bootstrap.servers = a:1\n[prod]\nbootstrap.servers = {node.address}\n'
    console.save('barnabas/console.ini', text)
    with pytest.raises(RefusedError, match=r'\[default\] does not set bootstrap\.servers'):
        console.run('topic', 'create', 'never', '1')


def test_many_contexts_do_not_lift_a_protection(console, node):
    text = ''.join(f'[c{number}]\nbootstrap.servers = 127.0.0.1:1\n' for number in range(256))
    console.save('barnabas/console.ini', text + f'[prod]\nbootstrap.servers = {node.address}\nprotected = true\n')
    with pytest.raises(RefusedError, match='more than 256 contexts'):
        console.run('-b', node.address, 'topic', 'create', 'never', '1')
    assert 'Produced 1' in console.run('-c', 'prod', 'topic', 'produce', 'copies', 'a', '--confirm', 'prod')


ADDRESS_EDITS = [
    append('a protection', 'read.only=true\n', 'move it to a context'),
    append('a proxy', 'socks5=127.0.0.1:1\n', 'move it to a context'),
    append('no protection', 'protected=false\n'),
    replace('spaces', r'^([a-z.]+)=', '\\1 = '),
    replace('a scheme', '@ADDRESS@', 'SASL_PLAINTEXT://@ADDRESS@'),
    replace('indentation', '^(?=security)', '  '),
    append("a consumer's settings", 'session.timeout.ms=45000\nclient.id=shop\n'),
    *COMMENT_LINES,
    BLANK_LINES,
    TRAILING_SPACES,
    replace('a comment after a value', '@$', '@ # the first', COMMENT),
    replace('quotes', '@ADDRESS@', '"@ADDRESS@"', QUOTES),
    replace('an upper-case key', 'bootstrap.servers', 'BOOTSTRAP_SERVERS', UNREAD_ADDRESS),
    replace('a misspelled key', 'bootstrap.servers', 'bootsrap.servers', UNREAD_ADDRESS),
    replace("Spring's key", 'bootstrap.servers', 'spring.kafka.bootstrap-servers', UNREAD_ADDRESS),
    replace('a bare address', 'bootstrap.servers=', '', UNREAD_ADDRESS),
    prepend('a swallowed line', 'client.id=shop\\\n', UNREAD_ADDRESS),
    append('two sections', '[test]\nacks=1\n[prod]\nacks=all\n', 'has no sections'),
]


def test_java_properties(console):
    clean = (
        'bootstrap.servers=@ADDRESS@\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n'
        f'sasl.jaas.config={PLAIN_MODULE} required username="alice" password="a #\\u00e9";\n'
    )
    edits = [
        replace('typographic quotes', '"alice"', '\\\\u201calice\\\\u201d', 'typographic quotes'),
        replace('a comment after the login', ';$', '; # prod', 'starts with //'),
        append("librdkafka's login too", 'sasl.username=bob\nsasl.password=other\n'),
        *ADDRESS_EDITS,
    ]
    assert check_variants(clean, edits, console.log_in_with_properties) == 'PLAIN alice a #é'


def test_librdkafka_properties(console):
    password = 'é"\\u${a:b}+/\\'
    clean = (
        'bootstrap.servers=@ADDRESS@\nsecurity.protocol=sasl_plaintext\nsasl.mechanisms=PLAIN\n'
        f'sasl.username=$alice\nsasl.password={password}\n'
    )
    edits = [
        replace("kcat's key", 'bootstrap.servers', 'metadata.broker.list'),
        replace('the singular', 'mechanisms', 'mechanism'),
        append('another address', 'metadata.broker.list=127.0.0.1:1\n', 'differs from bootstrap.servers'),
        replace('a quoted user', r'\$alice', '"alice"', QUOTES),
        *ADDRESS_EDITS,
    ]
    assert check_variants(clean, edits, console.log_in_with_properties) == 'PLAIN $alice ' + password


def test_a_comment_after_a_secret_is_reported(console):
    text = 'bootstrap.servers=@ADDRESS@\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=a\n'
    assert console.log_in_with_properties(text + 'sasl.password=hush # prod\n') == 'PLAIN a hush # prod'
    assert 'client:5: sasl.password: a comment after a value' in console.errors
    assert 'hush' not in console.errors


def test_a_file_without_an_address_uses_the_chosen_cluster(console, node):
    harmless = console.save('harmless', 'acks=all\nrequest.timeout.ms=20000\n')
    assert 'orders' in console.run('--command-config', harmless, 'topic', 'list')
    unread = console.save('unread', 'brokers=127.0.0.1:1\n')
    for choice in ('-b', node.address), ('-c', 'default'):
        assert 'orders' in console.run(*choice, '--command-config', unread, 'topic', 'list')


def test_librdkafka_certificates(console, authority):
    def log_in(*lines):
        text = '\n'.join(['metadata.broker.list=@ADDRESS@', 'security.protocol=ssl', *lines])
        return console.log_in_with_properties(text, tls=authority.tls, sasl=False)

    def inline(path):
        return read(path).replace('\n', '\\n')

    alice, trust = authority.alice, 'ssl.ca.location=' + authority.certificate
    for lines in (
        [trust, 'ssl.key.location=' + alice.key, 'ssl.certificate.location=' + alice.certificate],
        [trust, 'ssl.key.location=' + alice.keystore, 'ssl.certificate.location=' + alice.keystore],
        [
            'ssl.ca.pem=' + inline(authority.certificate),
            'ssl.key.pem=' + inline(alice.key),
            'ssl.certificate.pem=' + inline(alice.certificate),
        ],
    ):
        assert log_in(*lines, 'ssl.endpoint.identification.algorithm=none') == 'TLSv1.3 alice'
        assert 'ignored' not in console.errors
    assert log_in(trust, 'enable.ssl.certificate.verification=true') == 'TLSv1.3 anonymous'
    revoked = console.save('crl.pem', authority.revocation_list(authority.server))
    assert log_in(trust, 'ssl.crl.location=' + revoked) == 'disconnected'
    with pytest.raises(RefusedError, match='is a directory: name a PEM file'):
        log_in('ssl.ca.location=' + authority.folder)


def test_librdkafka_oauth(console, authority, cleanup):
    endpoint = TokenEndpoint(authority.tls, {})
    cleanup.callback(endpoint.server_close)
    cleanup.callback(endpoint.shutdown)
    settings = f'method=oidc client.id=app client.secret=hush extensions=pool=p token.endpoint.url={endpoint.url}'
    text = 'bootstrap.servers=@ADDRESS@\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanisms=OAUTHBEARER\n'
    text += ''.join(f'sasl.oauthbearer.{setting}\n' for setting in settings.split())
    login = console.log_in_with_properties(text, KAFKA_OPTS='-Djavax.net.ssl.trustStore=' + authority.certificate)
    assert login == 'exp=600 sub=anonymous grant_type=client_credentials app:hush pool=p'


def test_pem(console, authority):
    console.save(
        'client', f'security.protocol=SSL\nssl.ca.location={authority.certificate}\nssl.keystore.location=alice.pem\n'
    )
    edits = [
        prepend("openssl's attributes", latin1('Bag Attributes\n    friendlyName: café\n')),
        replace('indentation', '^(?=.)', '  '),
        BLANK_LINES,
        TRAILING_SPACES,
    ]

    def log_in(data):
        arguments = '-b', '@ADDRESS@', '--command-config', 'client'
        return console.log_in('alice.pem', data, *arguments, tls=authority.tls, sasl=False)

    assert check_variants(read(authority.alice.keystore), edits, log_in) == 'TLSv1.3 alice'


def test_jaas_file(console):
    console.save('client', 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n')
    clean = f'KafkaClient {{\n  {PLAIN_MODULE} required\n  username="alice"\n  password="a #é";\n}};\n'
    edits = [
        replace('single quotes', '"', "'"),
        replace('spaces', '=', ' = '),
        replace('no last semicolon', '};', '}'),
        insert_line('a comment', latin1('// café')),
        replace('a comment after a value', '(?<=alice.)$', ' /* prod */'),
        BLANK_LINES,
        TRAILING_SPACES,
        replace('CR', '\n', '\r'),
        insert_line('a comment with #', "# alice's login", 'starts with //'),
        replace('backslashes', '(?<=required)$', ' \\\\', 'without a backslash'),
        replace('typographic quotes', '"alice"', '\u201calice\u201d', 'typographic quotes'),
        replace('a missing semicolon', '";', '"', 'a semicolon is missing'),
        replace('too many entries', '(?s)(?<={).*";', '\\g<0>' * 1001, 'more than 1000 entries'),
        replace('lower case', 'KafkaClient', 'kafkaclient', 'no KafkaClient section'),
    ]

    def log_in(data):
        options = '-Djava.security.auth.login.config=jaas'
        return console.log_in('jaas', data, '-b', '@ADDRESS@', '--command-config', 'client', KAFKA_OPTS=options)

    assert check_variants(clean, edits, log_in) == 'PLAIN alice a #é'


PASSWORD = 'correct #hörse'
PASSWORD_EDITS = [
    append('more lines', '\nuser: alice\n'),
    replace('a placeholder', '.+', '${PASSWORD}', 'placeholder'),
]


def test_password_file(console):
    console.save('client', 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=alice\n')

    def log_in(data):
        return console.log_in(
            'secret', data, '-b', '@ADDRESS@', '--command-config', 'client', '--password-file', 'secret'
        )

    edits = [*PASSWORD_EDITS, prepend('a blank line', '\n', 'starts with a blank line')]
    assert check_variants(PASSWORD + '\n', edits, log_in) == 'PLAIN alice ' + PASSWORD


@pytest.mark.parametrize('source', ['file', 'stdin'])
def test_new_password(console, node, source):
    users = []

    def create_and_log_in(data):
        users.append(f'{source}-{len(users)}')
        path = console.save('secret', data) if source == 'file' else '-'
        console.run('user', 'create', users[-1], '--new-password-file', path, data=data)
        login = f'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.username={users[-1]}\n'
        arguments = '-b', node.secured, '--command-config', console.save('client', login), 'topic', 'list'
        return 'orders' in console.run(*arguments, BARNABAS_PASSWORD=PASSWORD)

    edits = [
        *PASSWORD_EDITS,
        replace("cmd.exe's space", 'se$', 'se ', 'a space or a tab'),
        replace('Latin-1', 'ö', latin1('ö'), ASKS_FOR_UTF8),
        prepend('a comment', '# for alice\n', 'starts with a comment'),
    ]
    assert check_variants(PASSWORD + '\n', edits, create_and_log_in, is_slow=True)


def test_manifest(console):
    clean = 'topics:\n- name: fresh\n  partitions: 2\n  configs:\n    retention.ms: 60000\n- name: plain\n'
    edits = [
        prepend('a first separator', '---\n'),
        append('empty configs', '  configs:\n'),
        append('a last separator', '---\n'),
        replace('quotes', 'fresh', '"fresh"'),
        replace('a comment after a value', '60000', '60000 # a minute'),
        insert_line('a comment', '# a note'),
        BLANK_LINES,
        TRAILING_SPACES,
        insert_line('Latin-1 in a comment', latin1('# café'), ASKS_FOR_UTF8),
        replace('tabs', '^    ', '\t', 'not with tabs'),
        replace('an upper-case key', 'topics', 'Topics', 'unknown key Topics'),
        append('a second document', '---\nacls: []\n', 'only one YAML document'),
    ]

    def plan(data):
        return console.run('cluster', 'apply', console.save('manifest', data), '--dry-run')

    assert re.search('(?s)fresh.*plain', check_variants(clean, edits, plan, is_slow=True))


@pytest.mark.parametrize(
    ('command', 'entry', 'expected'),
    [('partition reassign', {'replicas': [1]}, 'Nothing to do'), ('topic truncate', {'offset': 2}, '2 records')],
)
def test_partition_json(console, command, entry, expected):
    clean = json.dumps({'version': 1, 'partitions': [{'topic': 'orders', 'partition': 0, **entry}]}, indent=2) + '\n'
    edits = [
        *JSON_EDITS,
        replace('a comment', '^{', '{ // a note', 'JSON has no comments'),
        replace('a quoted number', '"partition": 0', '"partition": "0"', 'without quotes'),
        replace('a repeated key', '"partition": 0', '"partition": 0, "partition": 1', 'duplicate'),
    ]

    def plan(data):
        return console.run(*command.split(), '@' + console.save('plan', data), '--dry-run')

    assert expected in check_variants(clean, edits, plan, is_slow=True)


@pytest.mark.parametrize('name', ['connector.json', 'connector.properties'])
def test_connector_file(console, node, cleanup, name):
    connect = MockConnect()
    cleanup.callback(connect.close)
    console.save(
        'barnabas/console.ini', f'[default]\nbootstrap.servers = {node.address}\nconnect.url = {connect.url}\n'
    )
    settings = {'name': 'archive', 'connector.class': SINK, 'topics': 'orders', 'connection.host': 'münchen'}
    edits = [replace('Latin-1', 'ü', latin1('ü'), ASKS_FOR_UTF8)]
    if name.endswith('.json'):
        clean = json.dumps(settings, indent=2, ensure_ascii=False) + '\n'
        edits += JSON_EDITS
    else:
        clean = ''.join(f'{key}={value}\n' for key, value in settings.items())
        edits += [
            replace('spaces', '=', ' = '),
            replace('an escape', 'ü', '\\\\u00fc'),
            *COMMENT_LINES,
            BLANK_LINES,
            replace('a comment after a value', 'orders', 'orders # all', COMMENT),
            replace('quotes', 'orders', '"orders"', QUOTES),
            prepend('a title', 'The archive\n', 'expected KEY=VALUE'),
        ]

    def validate(data):
        console.run('connector', 'create', '@' + console.save(name, data), '--dry-run')
        return [body for method, _, body in connect.requests if method == 'PUT'][-1]

    body = check_variants(clean, edits, validate, is_slow=True)
    assert (body if isinstance(body, dict) else json.loads(body)) == settings


@pytest.mark.parametrize('name', ['order.avsc', 'order.proto'])
def test_schema(console, cleanup, name):
    registry = MockRegistry(KARAPACE)
    cleanup.callback(registry.close)
    sent, find = [], registry.find
    registry.find = lambda subject, body: sent.append(body['schema']) or find(subject, body)
    if name.endswith('.avsc'):
        clean = json.dumps({'type': 'record', 'name': 'Order', 'doc': 'é', 'fields': []}, indent=2, ensure_ascii=False)
        edits = JSON_EDITS
    else:
        clean, edits = 'syntax = "proto3";\n// é\nmessage Order {\n  int64 cents = 1;\n}', [BLANK_LINES]
    registry.add('orders', {'schema': clean, 'schemaType': 'AVRO' if name.endswith('.avsc') else 'PROTOBUF'})

    def check(data):
        console.run('--schema-registry', registry.url, 'schema', 'check', 'orders', console.save(name, data))
        return sent.pop().split()

    edits = [*edits, replace('Latin-1', 'é', latin1('é'), ASKS_FOR_UTF8)]
    assert check_variants(clean + '\n', edits, check, is_slow=True) == clean.split()


def test_a_proto_file_in_utf16_is_refused(console):
    path = console.save('order.proto', 'syntax = "proto3";\nmessage Order {}\n'.encode('utf-16'))
    output = console.run('topic', 'consume', 'copies', '--proto-file', path, '--value-message', 'Order')
    assert ASKS_FOR_UTF8 in output + console.errors


@pytest.mark.unsanitized
@pytest.mark.needs('prlimit')
@pytest.mark.parametrize(
    ('arguments', 'line', 'cause'),
    [
        ('partition reassign @FILE', '{},', 'exceeds the limit of 750000 objects'),
        ('topic copy orders copies --continue FILE', '{},', 'exceeds the limit of 750000 objects'),
        ('topic copy orders copies --continue /dev/zero', '', 'larger than 16 MiB'),
        ('cluster apply FILE', '? \n', 'exceeds 2000000 keys and values'),
        ('cluster apply FILE', '%TAG !a! b\n', 'remove the %TAG directive'),
        ('--command-config FILE topic list', 'a\n', 'larger than 1 MiB'),
    ],
)
def test_a_large_file_is_refused_within_a_memory_cap(console, arguments, line, cause):
    path = console.save('large', '[' * line.startswith('{') + line * 1_400_000)
    with pytest.raises(RefusedError, match=cause):
        console.run(*arguments.replace('FILE', path).split(), wrapper=['prlimit', f'--data={200 << 20}'])
    Path(path).unlink()


@pytest.mark.unsanitized
@pytest.mark.needs('prlimit')
def test_large_records_are_refused_within_a_memory_cap(console, cleanup):
    registry = MockRegistry(KARAPACE)
    cleanup.callback(registry.close)
    registry.add('copies-value', {'schema': '{"type": "object"}', 'schemaType': 'JSON'})
    data = b'{"headers": [' + b'{},' * 1_400_000 + b'{}]}\n'
    for options in ['--input-format', 'json'], ['--schema-registry', registry.url, '--value-schema', 'latest']:
        with pytest.raises(RefusedError, match='exceeds the limit of 750000 objects'):
            console.run('topic', 'produce', 'copies', *options, data=data, wrapper=['prlimit', f'--data={200 << 20}'])


@pytest.mark.unsanitized
@pytest.mark.needs('prlimit')
def test_offsets_of_many_groups_fit_a_memory_cap(console):
    def preview(count):
        path = console.save('offsets', ''.join(f'g{number:06},orders,0,1\n' for number in range(count)))
        arguments = 'group', 'reset', '@' + path, '--dry-run', '--format', 'csv'
        return console.run(*arguments, wrapper=['prlimit', f'--data={200 << 20}'])

    assert len(preview(6000).splitlines()) == 6000
    with pytest.raises(RefusedError, match='more than 100000 groups; split it'):
        preview(100_001)
