"""Runs the image's start script without an engine. tests/service/image_checks.sh and testcontainers.sh run the image itself.

Source of the conventions: confluentinc/kafka-images at f8e3015a9, wurstmeister/kafka-docker for Kafka 2.8.1, and libkafka.sh of
bitnami/kafka 3.7. Each kind of settings stands for public compose files of that kind.
Source of the settings for Testcontainers: KafkaBuilder and ApacheConfiguration of the module for .NET, at commit 1717807a. Source of
the messages: the Kafka modules for Java 2.0.5, Rust 0.16.0 and Python 4.15.0.
"""
import json
import os

import pytest

from tests.support.certificates import PASSWORD, Authority
from tests.support.cluster import Broker, free_ports, read
from tests.support.container_fixture import Container, Volume
from tests.support.programs import BARNABAS, BARNABASD, ROOT
from tests.support.software import Barnabas

root, slow = pytest.mark.root, pytest.mark.slow

ZOOKEEPER = {'KAFKA_ZOOKEEPER_CONNECT': 'zookeeper:2181'}
CONFLUENT = {**ZOOKEEPER, 'KAFKA_BROKER_ID': 1, 'KAFKA_ADVERTISED_LISTENERS': 'PLAINTEXT://kafka:9093,PLAINTEXT_HOST://localhost:9092',
             'KAFKA_LISTENER_SECURITY_PROTOCOL_MAP': 'PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT'}
WURSTMEISTER = {**ZOOKEEPER, 'KAFKA_ADVERTISED_HOST_NAME': 'kafka'}
KRAFT = {'KAFKA_NODE_ID': 1, 'KAFKA_PROCESS_ROLES': 'broker,controller', 'KAFKA_CONTROLLER_QUORUM_VOTERS': '1@kafka:9093',
         'KAFKA_LISTENERS': 'PLAINTEXT://:9092,CONTROLLER://:9093', 'KAFKA_CONTROLLER_LISTENER_NAMES': 'CONTROLLER'}
BITNAMI = {name.replace('KAFKA_', 'KAFKA_CFG_'): value for name, value in KRAFT.items()}
BITNAMI_SASL = {**BITNAMI, 'KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT'}
BITNAMI_TLS = {**BITNAMI, 'KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP': 'PLAINTEXT:SSL,CONTROLLER:PLAINTEXT',
               'KAFKA_CFG_ADVERTISED_LISTENERS': 'PLAINTEXT://localhost:9092'}
PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
SHA_256, SHA_512 = 'SCRAM-SHA-256', 'SCRAM-SHA-512'


def login(user, password, mechanism='PLAIN'):
    return ['-Xsecurity.protocol=SASL_PLAINTEXT', '-Xsasl.mechanism=' + mechanism, '-Xsasl.username=' + user, '-Xsasl.password=' + password]


def change_users(container, *arguments, login, data=None):
    path = container.root / 'admin.properties'
    path.write_text(f'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={PLAIN_MODULE} username="%s" password="%s";\n' % login)
    container.output(BARNABAS, '-b', 'localhost:9092', '--command-config', path, 'user', *arguments, data=data)


def meta_properties(version=1, node_id=1):
    return f'version={version}\ncluster.id=q1Sh-9_ISia_zwGINzRvyQ\n{"node" if version else "broker"}.id={node_id}\n'


class StartScript(Barnabas):
    def command(self, node):
        return ['bash', str(ROOT / 'conf/container/run.sh')]

    def is_ready(self, node):
        return 'Transitioning from RECOVERY to RUNNING' in node.out()


@pytest.mark.parametrize('log_format', ['auto', 'json'])
def test_prints_the_messages_that_testcontainers_awaits(log_format):
    node = Broker(software=StartScript())
    listeners = 'PLAINTEXT://%s,BROKER://127.0.0.1:%d,' % (node.address, *free_ports(1))
    os.symlink(BARNABASD, node.root + '/barnabasd')
    node.environment = {
        'PATH': node.root + ':' + os.environ['PATH'],
        'CLUSTER_ID': '4L6g3nShT-eMCtK--X86sw',
        'KAFKA_BROKER_ID': 1,
        'KAFKA_NODE_ID': 1,
        'KAFKA_PROCESS_ROLES': 'broker,controller',
        'KAFKA_CONTROLLER_QUORUM_VOTERS': '1@' + node.controller_address,
        'KAFKA_LISTENERS': listeners + 'CONTROLLER://' + node.controller_address,
        'KAFKA_ADVERTISED_LISTENERS': listeners,  # The module ends the list with a comma.
        'KAFKA_LISTENER_SECURITY_PROTOCOL_MAP': 'BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
        'KAFKA_INTER_BROKER_LISTENER_NAME': 'BROKER',
        'KAFKA_CONTROLLER_LISTENER_NAMES': 'CONTROLLER',
        'KAFKA_LOG_DIRS': node.data,
        'KAFKA_LOGGER_LEVEL': 'ERROR',
        'KAFKA_LOGGER_FORMAT': log_format,
    }
    with node.start().connect() as connection:
        assert connection.create_topic('orders', 1, 1) == 0
    output = json.loads(node.out())['message'] if log_format == 'json' else node.out()
    assert 'Kafka Server started' in output
    assert '[KafkaServer id=1] started' in output


@root
@slow
@pytest.mark.parametrize('variables, listeners, advertised', [
    ({}, 'PLAINTEXT://:9092', 'PLAINTEXT://localhost:9092'),
    ({'KAFKA_ADVERTISED_LISTENERS': 'PLAINTEXT://localhost:19092'}, 'PLAINTEXT://:9092', 'PLAINTEXT://localhost:19092'),
    ({**ZOOKEEPER, 'KAFKA_ADVERTISED_LISTENERS': 'PLAINTEXT://kafka:19092'}, 'PLAINTEXT://:19092', 'PLAINTEXT://kafka:19092'),
    ({**ZOOKEEPER, 'KAFKA_CFG_ADVERTISED_LISTENERS': 'PLAINTEXT://localhost:19092'}, 'PLAINTEXT://:9092', 'PLAINTEXT://localhost:19092'),
    ({**ZOOKEEPER, 'ALLOW_PLAINTEXT_LISTENER': 'yes', 'KAFKA_ENABLE_KRAFT': 'no'}, 'PLAINTEXT://:9092', 'PLAINTEXT://kafka:9092'),
    ({**WURSTMEISTER, 'KAFKA_BROKER_ID': -1, 'KAFKA_ADVERTISED_PORT': 19092}, 'PLAINTEXT://:9092', 'PLAINTEXT://kafka:19092'),
    ({**WURSTMEISTER, 'KAFKA_BROKER_ID': 1001, 'KAFKA_PORT': 9094}, 'PLAINTEXT://:9094', 'PLAINTEXT://kafka:9094'),
    ({**WURSTMEISTER, 'KAFKA_PORT': 'tcp://10.0.0.1:9092', 'KAFKA_BROKER_ID': ''}, 'PLAINTEXT://:9092', 'PLAINTEXT://kafka:9092'),
    ({**ZOOKEEPER, 'HOSTNAME_COMMAND': 'echo outside'}, 'PLAINTEXT://:9092', 'PLAINTEXT://outside:9092'),
    ({**ZOOKEEPER, 'HOSTNAME_COMMAND': 'echo outside', 'PORT_COMMAND': 'echo 7', 'KAFKA_LISTENERS': 'PLAINTEXT://:9092',
      'KAFKA_ADVERTISED_LISTENERS': 'PLAINTEXT://_{HOSTNAME_COMMAND}:_{PORT_COMMAND}'}, 'PLAINTEXT://:9092', 'PLAINTEXT://outside:7'),
    ({'KAFKA_ADVERTISED_LISTENERS': 'PLAINTEXT://kafka:29092, PLAINTEXT_HOST://localhost:9092', 'KAFKA_CONTROLLER_QUORUM_VOTERS': '1@localhost:29093'},
     'PLAINTEXT://:29092,PLAINTEXT_HOST://:9092,CONTROLLER://localhost:29093',
     'PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092,CONTROLLER://localhost:29093'),
], ids=['none', 'advertised', 'confluent', 'bitnami', 'bitnami-defaults', 'advertised-port', 'port', 'kubernetes', 'command', 'placeholders',
        'confluent-local'])
def test_listeners_are_those_of_the_replaced_image(variables, listeners, advertised):
    settings = Container(variables).settings()
    assert (settings['listeners'], settings['advertised.listeners']) == (listeners, advertised)


@root
@slow
@pytest.mark.parametrize('variables, volumes, expected', [
    (BITNAMI, ['/bitnami'], '/bitnami/kafka/data'),
    (BITNAMI, ['/bitnami/kafka'], '/bitnami/kafka/data'),
    (BITNAMI, ['/bitnami', '/bitnami/kafka/data'], '/bitnami/kafka/data'),
    (WURSTMEISTER, ['/kafka'], '/kafka/kafka-logs'),
    (CONFLUENT, [], '/var/lib/kafka/data'),
    (CONFLUENT, ['/var/lib/kafka'], '/var/lib/kafka/kafka-logs'),
    (CONFLUENT, ['/var/lib/kafka', '/var/lib/kafka/data'], '/var/lib/kafka/data'),
    (KRAFT, ['/tmp/kraft-combined-logs'], '/tmp/kraft-combined-logs'),
    (KRAFT, ['/opt/kafka/data', '/opt/kafka/logs'], '/opt/kafka/data/kafka-logs'),
    ({**KRAFT, 'KAFKA_LOG_DIRS': '/tmp/kraft-combined-logs'}, ['/var/lib/kafka/data'], '/var/lib/kafka/data'),
    ({**KRAFT, 'KAFKA_LOG_DIRS': '/var/lib/kafka/data'}, ['/var/lib/kafka'], '/var/lib/kafka/kafka-logs'),
    ({**KRAFT, 'KAFKA_LOG_DIRS': '/kafka/mine'}, ['/kafka'], '/kafka/mine'),
    ({**KRAFT, 'KAFKA_LOG_DIRS': '/disk', 'KAFKA_METADATA_LOG_DIR': '/tmp/metadata'}, ['/disk', '/kafka'], '/disk'),
])
def test_data_is_in_the_mounted_volume(variables, volumes, expected):
    settings = Container(variables, {target: Volume() for target in volumes}).settings()
    assert (settings['log.dirs'], settings['metadata.log.dir']) == (expected, expected)


@root
@slow
@pytest.mark.parametrize('variables, words', [
    ({**CONFLUENT, 'KAFKA_BROKER_ID': 2}, 'KAFKA_BROKER_ID is 2, so this seems to be one of several brokers'),
    ({**CONFLUENT, 'KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR': 3}, 'KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR is 3'),
    ({**CONFLUENT, 'KAFKA_CFG_MIN_INSYNC_REPLICAS': 2}, 'KAFKA_CFG_MIN_INSYNC_REPLICAS is 2'),
    ({**WURSTMEISTER, 'BROKER_ID_COMMAND': 'echo 7'}, 'BROKER_ID_COMMAND is 7'),
    ({**WURSTMEISTER, 'KAFKA_CREATE_TOPICS': 'a:1:1,b:1:3'}, 'KAFKA_CREATE_TOPICS gives b 3 replicas'),
    ({**WURSTMEISTER, 'KAFKA_CREATE_TOPICS': 'a:one:1'}, "KAFKA_CREATE_TOPICS: 'a:one:1'"),
    ({**KRAFT, 'KAFKA_CONTROLLER_QUORUM_VOTERS': '1@kafka:9093,2@other:9093', 'KAFKA_CREATE_TOPICS': 'a:1:1,b:1:2:compact'}, 'b would not be compacted'),
    ({**KRAFT, 'KAFKA_BROKER_RACK': 'east # by the door'}, 'KAFKA_BROKER_RACK: broker.rack: a comment after a value'),
    ({**KRAFT, 'KAFKA_LOG_DIRS': '/kafka/data # the fast disk'}, 'KAFKA_LOG_DIRS: log.dirs: a comment after a value'),
    ({**ZOOKEEPER, 'HOSTNAME_COMMAND': 'false | cat'}, 'HOSTNAME_COMMAND has failed or printed nothing'),
    ({**ZOOKEEPER, 'KAFKA_ADVERTISED_HOST_NAME': '0.0.0.0'}, 'ERROR KAFKA_ADVERTISED_HOST_NAME: advertised.listeners'),
    ({**ZOOKEEPER, 'KAFKA_ADVERTISED_LISTENERS': 'INSIDE://kafka:9092'}, 'ERROR KAFKA_ADVERTISED_LISTENERS: listeners'),
    ({**CONFLUENT, 'KAFKA_AUTHORIZER_CLASS_NAME': 'io.confluent.kafka.security.authorizer.ConfluentServerAuthorizer'}, 'KAFKA_AUTHORIZER_CLASS_NAME'),
    ({**KRAFT, 'KAFKA_LOG_DIRS': '/kafka/a,/tmp/b'}, '/tmp/b is lost with the container'),
    ({**BITNAMI, 'ALLOW_PLAINTEXT_LISTENER': 'no'}, 'ALLOW_PLAINTEXT_LISTENER forbids'),
    (BITNAMI_SASL, 'set KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS'),
    ({**BITNAMI_SASL, 'KAFKA_CLIENT_USERS': 'a,b', 'KAFKA_CLIENT_PASSWORDS': 'x'}, 'the same number of entries'),
    ({**BITNAMI_SASL, 'KAFKA_CLIENT_PASSWORDS_FILE': '/run/missing'}, 'KAFKA_CLIENT_PASSWORDS_FILE: cannot read /run/missing'),
    ({**BITNAMI_SASL, 'KAFKA_CLIENT_USERS': 'a', 'KAFKA_CLIENT_PASSWORDS': 'x', 'KAFKA_CFG_CONTROLLER_QUORUM_VOTERS': '1@kafka:9093,2@other:9093'},
     'set KAFKA_INTER_BROKER_USER and KAFKA_INTER_BROKER_PASSWORD'),
    ({**BITNAMI_SASL, 'KAFKA_CLIENT_USERS': 'a', 'KAFKA_CLIENT_PASSWORDS': '"x"'}, 'the password of a cannot be used with SCRAM'),
    ({**CONFLUENT, 'KAFKA_ADVERTISED_LISTENERS': 'A://kafka:1,B://kafka:2', 'KAFKA_LISTENER_SECURITY_PROTOCOL_MAP': 'A:PLAINTEXT,B:PLAINTEXT'},
     'KAFKA_ADVERTISED_LISTENERS has no listener named PLAINTEXT: set KAFKA_INTER_BROKER_LISTENER_NAME to'),
    ({**BITNAMI, 'KAFKA_CFG_LISTENERS': 'PLAINTEXT://:9092'}, 'add CONTROLLER://HOST:PORT to KAFKA_CFG_LISTENERS'),
    ({**KRAFT, 'KAFKA_LISTENERS': 'PLAINTEXT://0.0.0.0:9092,CONTROLLER://:9093'}, 'set KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://HOST:9092'),
    ({**CONFLUENT, 'KAFKA_ADVERTISED_LISTENERS': 'A://kafka:1', 'KAFKA_LISTENER_SECURITY_PROTOCOL_MAP': 'A:SASL_PLAINTEXT',
      'KAFKA_SASL_ENABLED_MECHANISMS': 'PLAIN'}, 'set KAFKA_LISTENER_NAME_A_PLAIN_SASL_JAAS_CONFIG = org.apache'),
    (BITNAMI_TLS, 'kafka.keystore.jks cannot be read'),
    ({**BITNAMI, 'KAFKA_CLIENT_USERS': 'a', 'KAFKA_CLIENT_PASSWORDS': 'x'}, 'no client would need a password'),
    ({**BITNAMI, 'KAFKA_TLS_CLIENT_AUTH': 'required'}, 'no client would need a certificate'),
    ({**KRAFT, 'KAFKA_SUPER_USERS': 'User:admin'}, 'set KAFKA_AUTHORIZER_CLASS_NAME='),
    ({**BITNAMI, 'KAFKA_TLS_MISSPELLED_CLIENT_AUTH': 'required'}, 'KAFKA_TLS_MISSPELLED_CLIENT_AUTH'),
], ids=lambda value: value[:40] if isinstance(value, str) else '')
def test_refusal_names_what_to_change(variables, words):
    volume = Volume()
    assert words in Container(variables, {'/kafka': volume}).refusal()
    assert volume.contents() == {}


@root
@pytest.mark.parametrize('target, files, words', [
    ('/kafka', {'kafka-logs-3f2a/meta.properties': meta_properties(version=0)}, 'see mirror.md'),
    ('/bitnami/kafka', {'data/meta.properties': meta_properties(version=0)}, 'used ZooKeeper'),
    ('/kafka', {'kafka-logs-a/meta.properties': meta_properties(), 'kafka-logs-b/meta.properties': meta_properties()}, 'set KAFKA_LOG_DIRS'),
    ('/var/lib/kafka/data', {'data/meta.properties': meta_properties()}, '/var/lib/kafka/data/data has data: set KAFKA_LOG_DIRS'),
    ('/bitnami/kafka', {'kafka-logs-a/meta.properties': meta_properties(version=0)}, 'used ZooKeeper'),
])
def test_data_that_cannot_be_used_is_untouched(target, files, words):
    volume = Volume(files)
    assert words in Container(WURSTMEISTER, {target: volume}).refusal()
    assert volume.contents() == files


@root
def test_node_does_not_start_empty_beside_its_data():
    volumes = {'/var/lib/kafka/data': Volume({'meta.properties': meta_properties()}), '/var/log/kafka': Volume()}
    assert 'KAFKA_LOG_DIR names an empty directory' in Container({**KRAFT, 'KAFKA_LOG_DIR': '/var/log/kafka'}, volumes).refusal()


@root
@slow
@pytest.mark.parametrize('target', ['/mnt/shared/config', '/bitnami/kafka/config', '/opt/kafka/config', '/opt/kafka_2.13-2.8.1/config', '/etc/kafka/kraft'])
def test_mounted_file_is_used(target):
    text = 'zookeeper.connect = zookeeper:2181\nlisteners = PLAINTEXT://:1\\\n  9092\nbroker.id: %d\n'
    assert Container({}, {target: Volume({'server.properties': text % 0})}).settings()['listeners'] == 'PLAINTEXT://:19092'
    assert f'broker.id in {target}/server.properties is 2' in Container({}, {target: Volume({'server.properties': text % 2})}).refusal()


@root
def test_bitnami_variables_become_settings():
    settings = Container({'KAFKA_CFG_PROCESS_ROLES': 'broker', 'KAFKA_NODE_ID_COMMAND': 'echo 5', 'KAFKA_MAX_MESSAGE_BYTES': 2000000,
                          'KAFKA_CFG_CONTROLLER_QUORUM_VOTERS': '1@controller:9093', 'KAFKA_KRAFT_CLUSTER_ID': 'mine',
                          'KAFKA_EXTRA_FLAGS': '--override num.partitions=7'}).settings()
    expected = {'node.id': '5', 'message.max.bytes': '2000000', 'cluster.id': 'mine', 'num.partitions': '7', 'listeners': 'PLAINTEXT://:9092'}
    assert {name: settings[name] for name in expected} == expected


@root
def test_bitnami_variables_leave_the_replication_to_the_broker():
    variables = {'KAFKA_CFG_PROCESS_ROLES': 'broker', 'KAFKA_CFG_NODE_ID': 5, 'KAFKA_CFG_CONTROLLER_QUORUM_VOTERS': '1@controller:9093'}
    settings = Container(variables).settings()
    assert all(settings.get(name) != '1' for name in ('offsets.topic.replication.factor', 'transaction.state.log.replication.factor',
                                                      'transaction.state.log.min.isr', 'share.coordinator.state.topic.replication.factor'))
    settings = Container({**variables, 'KAFKA_CFG_TRANSACTION_STATE_LOG_REPLICATION_FACTOR': 2}).settings()
    assert settings['transaction.state.log.min.isr'] == '1'


@root
def test_zookeeper_is_replaced_by_a_controller_without_a_port():
    container = Container(CONFLUENT).start()
    assert 'KAFKA_ZOOKEEPER_CONNECT is not used' in container.log()
    assert container.public_ports() == {9092, 9093}
    assert (container.user(), container.groups()) == (1000, {1000})
    assert 'the data in /var/lib/kafka/data is lost with the container' in container.log()


@root
@slow
def test_groups_and_transactions_work_without_replication_settings():
    container = Container({**CONFLUENT, 'KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS': 0}).start()
    container.kcat('-P', '-t', 'orders', '-m60', '-Xtransactional.id=shop', data='paid\n')
    assert container.kcat('-G', 'billing', '-Xauto.offset.reset=earliest', '-c1', 'orders') == 'paid\n'


@root
@slow
@pytest.mark.parametrize('owner', [0, 1001])
def test_existing_data_keeps_its_ids_and_its_owner(owner):
    volume = Volume(owner=owner)
    first = Container({**BITNAMI, 'KAFKA_KRAFT_CLUSTER_ID': 'generated', 'KAFKA_CFG_NODE_ID': 0, 'KAFKA_CFG_CONTROLLER_QUORUM_VOTERS': '0@kafka:9093'},
                      {'/bitnami/kafka': volume}).start()
    first.kcat('-P', '-t', 'orders', data='paid\n')
    first.stop()
    second = Container({}, {'/bitnami/kafka': volume}).start()
    assert second.kcat('-C', '-t', 'orders', '-c1') == 'paid\n'
    assert second.user() == owner
    assert second.groups() == ({1000} if owner else {0, 1000})
    assert ('user: "1001:1000"' if owner else 'user: "root"') in Container({}, {'/bitnami/kafka': volume}, user='4711:4711').refusal()


@root
@slow
def test_node_has_the_group_of_the_data_only_if_it_needs_that():
    volume = Volume(owner=0)
    volume.path.chmod(0o775)
    container = Container(BITNAMI, {'/bitnami/kafka': volume}).start()
    assert (container.user(), container.groups()) == (1000, {0, 1000})


@root
@slow
def test_files_that_the_node_can_create_do_not_make_it_root():
    volumes = {'/bitnami/kafka': Volume({'config/server.properties': 'log.dirs=/other'}), '/other': Volume(owner=0)}
    assert 'user 1000 cannot write to /other' in Container({}, volumes).refusal()
    volume = Volume()
    (volume.path / 'kafka').symlink_to('/other')
    assert 'user 1000 cannot write' in Container({}, {'/bitnami': volume, '/other': Volume({'data/file': ''}, owner=0)}).refusal()


@root
def test_root_does_not_follow_a_link_of_the_node():
    private = Volume({'note': 'text'}, owner=0)
    private.path.chmod(0o700)
    volume = Volume({'config/empty': ''})
    (volume.path / 'config/certs').mkdir()
    (volume.path / 'config/certs/kafka.keystore.key').symlink_to('/private/note')
    container = Container({**BITNAMI_TLS, 'KAFKA_TLS_TYPE': 'PEM'}, {'/bitnami/kafka': volume, '/private': private})
    assert 'kafka.keystore.key cannot be read' in container.refusal()


@root
@slow
@pytest.mark.parametrize('variables', [WURSTMEISTER, KRAFT], ids=['zookeeper', 'kraft'])
def test_topics_exist_when_the_node_is_ready(variables):
    volumes = {'/kafka': Volume()}
    variables = {**variables, 'KAFKA_CREATE_TOPICS': 'orders:3:1\n prices:1:1:compact,delete\nplain\n', 'KAFKA_CREATE_TOPICS_SEPARATOR': '\n'}
    container = Container(variables, volumes).start()
    topics = json.loads(container.kcat('-L', '-J'))['topics']
    assert {topic['topic']: len(topic['partitions']) for topic in topics} == {'orders': 3, 'prices': 1, 'plain': 1}
    assert 'compact,delete' in container.console('topic', 'describe', 'prices', '--config')
    container.stop()
    Container(variables, volumes).start().stop()  # The topics are empty, so they have no directories yet.
    variables['KAFKA_CREATE_TOPICS'] += 'wrong:1:1:shred'
    assert 'KAFKA_CREATE_TOPICS: cannot create wrong:1:1:shred' in Container(variables, volumes).refusal()


@root
@slow
def test_authorizer_of_zookeeper_is_enforced():
    jaas = f'KafkaServer {{ {PLAIN_MODULE} username="admin" password="a" user_admin="a" user_guest="g"; }};'
    container = Container({
        **ZOOKEEPER, 'KAFKA_ADVERTISED_LISTENERS': 'SASL_PLAINTEXT://kafka:9092', 'KAFKA_SECURITY_INTER_BROKER_PROTOCOL': 'SASL_PLAINTEXT',
        'KAFKA_SASL_ENABLED_MECHANISMS': 'PLAIN', 'KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL': 'PLAIN', 'KAFKA_CREATE_TOPICS': 'orders:1:1',
        'KAFKA_OPTS': '-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf', 'KAFKA_SUPER_USERS': 'User:admin',
        'KAFKA_AUTHORIZER_CLASS_NAME': 'kafka.security.authorizer.AclAuthorizer'}, {'/etc/kafka/secrets': Volume({'jaas.conf': jaas})}).start()
    container.kcat('-P', '-t', 'orders', '-m60', '-Xtransactional.id=shop', *login('admin', 'a'), data='paid\n')
    assert 'authorization failed' in container.kcat('-L', '-t', 'orders', *login('guest', 'g'))


@root
@slow
def test_bitnami_users_log_in():
    password = 'p"a\\ss'
    container = Container({**BITNAMI_SASL, 'KAFKA_CLIENT_USERS': 'ann,bob', 'KAFKA_CLIENT_PASSWORDS_FILE': '/run/secrets/passwords',
                           'KAFKA_CONTROLLER_PASSWORD': 'c', 'KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL': 'PLAIN'},
                          {'/run/secrets': Volume({'passwords': f'first,{password}\n'})}).start()
    for mechanism in ('PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'):
        container.kcat('-P', '-t', 'orders', *login('bob', password, mechanism), data='paid\n')
    assert not container.accepts(*login('ann', password))
    assert not container.accepts(*login('user', 'bitnami'))


@root
@slow
def test_a_replaced_or_removed_password_stops_working():
    def start(users, passwords, node_password):
        variables = {'KAFKA_CLIENT_USERS': users, 'KAFKA_CLIENT_PASSWORDS': passwords, 'KAFKA_INTER_BROKER_PASSWORD': node_password}
        return Container({**BITNAMI_SASL, **variables}, {'/bitnami/kafka': volume}).start()

    def accepted(*logins):
        return [container.accepts(*login(*words)) for words in logins]
    first, second, volume = 'a, b],iterations=8192', 'c\\d, e', Volume()
    container = start('ann,bob', 'leaked,gone', first)
    assert accepted(('user', first, SHA_256)) == [True]
    container.stop()
    container = start('ann,cid', 'replaced,added', second)
    assert accepted(('ann', 'leaked', SHA_256), ('ann', 'leaked', SHA_512), ('bob', 'gone', SHA_256), ('user', first, SHA_512)) == [False] * 4
    assert accepted(('ann', 'replaced', SHA_512), ('cid', 'added', SHA_256), ('user', second, SHA_256)) == [True] * 3

    change_users(container, 'alter', 'ann', data='by-hand\n', login=('cid', 'added'))
    container.stop()
    container = start('ann,cid', 'replaced,added', second)
    assert accepted(('ann', 'replaced', SHA_256), ('ann', 'by-hand', SHA_256)) == [False, True]
    container.stop()
    (volume.path / 'data/.barnabas-scram-users').unlink()  # As in a volume of release 0.13.0, or of Bitnami's image.
    container = start('ann', 'third', second)
    assert accepted(('ann', 'by-hand', SHA_256), ('ann', 'third', SHA_256)) == [False, True]


@root
@slow
def test_one_of_several_nodes_refuses_a_password_that_the_cluster_lacks():
    def container(users, passwords):
        variables = {**BITNAMI_SASL, 'KAFKA_CLIENT_USERS': users, 'KAFKA_CLIENT_PASSWORDS': passwords, 'KAFKA_INTER_BROKER_PASSWORD': 'n',
                     'KAFKA_CONTROLLER_PASSWORD': 'c', 'KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS': 'kafka:9093,localhost:9093'}
        return Container(variables, {'/bitnami/kafka': volume})  # The second bootstrap server stands for another node.
    volume = Volume()
    container('ann,bob', 'leaked,gone').start().stop()
    errors = container('ann', 'replaced').refusal()
    assert "user 'ann' has another SCRAM-SHA-256 password" in errors and "user 'bob'" in errors and 'barnabas user alter' in errors
    running = container('ann,bob', 'leaked,gone').start()
    change_users(running, 'alter', 'ann', data='replaced\n', login=('user', 'n'))
    change_users(running, 'delete', 'bob', '--confirm', 'bob', login=('user', 'n'))
    running.stop()
    assert container('ann', 'replaced').start().accepts(*login('ann', 'replaced', SHA_512))


@root
@slow
@pytest.mark.needs('strace')
def test_no_password_is_an_argument():
    volume = Volume()
    for password in 'hush-first', 'hush-second':
        container = Container({**BITNAMI_SASL, 'KAFKA_CLIENT_USERS': 'ann', 'KAFKA_CLIENT_PASSWORDS': password, 'CUSTOM_INIT_SCRIPT': ': hush',
                               'KAFKA_EXTRA_FLAGS': '--set delegation.token.secret.key=hush',
                               'ASAN_OPTIONS': 'detect_leaks=0'},  # LeakSanitizer does not work under strace.
                              {'/bitnami/kafka': volume})
        calls = container.root / 'calls'
        container.command[:0] = ['strace', '--daemonize', '-f', '--seccomp-bpf', '-qq', '-e', 'execve', '-s', '9999', '-o', str(calls)]
        container.start().stop()
        inside = calls.read_text().partition('["bash", "/etc/kafka/docker/run.sh"]')[2]
        assert ('--add-scram' if password == 'hush-first' else '"alter"') in inside and 'hush' not in inside


@root
def test_a_mounted_file_drops_no_protection_of_a_variable():
    volumes = {'/bitnami/kafka/config': Volume({'server.properties': 'listeners=PLAINTEXT://:9092\nlog.retention.hours = 720\n'})}
    variables = {'KAFKA_CFG_NUM_PARTITIONS': 7, 'KAFKA_CFG_LOG_RETENTION_HOURS': 720}
    assert Container(variables, volumes).settings()['num.partitions'] == '1'
    for name, value in ('KAFKA_CFG_AUTHORIZER_CLASS_NAME', 'a.StandardAuthorizer'), ('KAFKA_CFG_LOG_RETENTION_HOURS', 20):
        assert name + ' would have no effect' in Container({**variables, name: value}, volumes).refusal()


@root
@slow
def test_bitnami_jaas_file_replaces_the_users():
    jaas = f'KafkaServer {{ {PLAIN_MODULE} username="node" password="n" user_node="n" user_ann="a"; }};'
    container = Container(BITNAMI_SASL, {'/opt/bitnami/kafka/config': Volume({'kafka_jaas.conf': jaas})}).start()
    assert container.accepts(*login('ann', 'a'))


@root
@slow
@pytest.mark.parametrize('store_type, variables, needs_certificate', [
    ('PEM', {}, True), ('JKS', {'KAFKA_TLS_CLIENT_AUTH': 'none'}, False),
    ('PEM', {'KAFKA_TLS_CLIENT_AUTH': 'none', 'KAFKA_TLS_PLAINTEXT_CLIENT_AUTH': 'required'}, True)])
def test_bitnami_certificates(store_type, variables, needs_certificate):
    authority = Authority()
    node = authority.issue()
    volume = Volume({'kafka.keystore.key': read(node.key), 'kafka.keystore.pem': read(node.certificate),
                     'kafka.truststore.pem': read(authority.certificate)})
    if store_type == 'JKS':  # Java also opens a PKCS 12 file as JKS.
        volume.copy(node.pkcs12(), 'kafka.keystore.jks')
        variables = {**variables, 'KAFKA_CERTIFICATE_PASSWORD': PASSWORD, 'KAFKA_CFG_SSL_TRUSTSTORE_TYPE': 'PEM', 'KAFKA_CFG_SSL_TRUSTSTORE_LOCATION':
                     '/opt/bitnami/kafka/config/certs/kafka.truststore.pem'}
    container = Container({**BITNAMI_TLS, 'KAFKA_TLS_TYPE': store_type, 'KAFKA_CREATE_TOPICS': 'probe', **variables},
                          {'/bitnami/kafka/config/certs': volume}).start()
    assert container.accepts(*authority.kcat_args(authority.issue('/CN=client')))
    assert container.accepts(*authority.kcat_args()) != needs_certificate


@root
@slow
def test_controller_that_bootstraps_from_itself_forms_a_quorum():
    variables = {**BITNAMI, 'KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS': 'kafka:9093'}
    del variables['KAFKA_CFG_CONTROLLER_QUORUM_VOTERS']
    assert Container(variables).start().accepts()
