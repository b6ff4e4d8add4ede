"""A one-shot `cluster check` reports failing clients, as "Failing clients" in common/docs/console.md defines it."""
import contextlib
import itertools
import os
import ssl
import subprocess
import threading

import pytest

from tests.support.cluster import Broker, Cluster, free_ports, wait_for
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch, batch_of


def console(broker, *args):
    return subprocess.run([BARNABAS, '-b', broker.address, *args], capture_output=True, text=True, timeout=120,
                          env=dict(os.environ, XDG_STATE_HOME=broker.root))


def check_until(broker, *texts):
    def check():
        done = console(broker, 'cluster', 'check')
        print(done.stdout)
        return all(text in done.stdout for text in texts) and done
    return wait_for(f'a check with {texts}', check, 120, max_pause_s=2)


@contextlib.contextmanager
def repeating(*attempts):
    stop = threading.Event()

    def repeat(attempt):
        while not stop.wait(0.3):
            with contextlib.suppress(OSError):
                attempt()
    threads = [threading.Thread(target=repeat, args=[attempt]) for attempt in attempts]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def producer(broker, client_id, topic, records, **fields):
    def attempt():
        with broker.connect(client_id=client_id, seconds=3) as conn:
            conn.produce(topic, {0: records}, **fields)
    return attempt


def start_with_listener(protocol, *settings):
    """Returns a broker, and the address of its second listener, APPS."""
    broker = Broker()
    address = '127.0.0.1:%d' % free_ports(1)[0]
    broker.settings += [f'listeners=PLAINTEXT://{broker.address},APPS://{address},CONTROLLER://{broker.controller_address}',
                        f'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,APPS:{protocol}', *settings]
    broker.start()
    return broker, address


def test_mistakes_of_clients_are_notices():
    broker, apps = start_with_listener(
        'SASL_PLAINTEXT', 'sasl.enabled.mechanisms=PLAIN', 'super.users=User:ANONYMOUS', 'auto.create.topics.enable=false',
        'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'listener.name.apps.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="hush";')
    with broker.connect() as admin:
        assert admin.create_topic('orders', 1, 1, [('max.message.bytes', '500')]) == admin.create_topic('logs', 1, 1) == 0
        quotas = [dict(Entity=[dict(EntityType='client-id', EntityName=name)], Ops=[dict(Key='producer_byte_rate', Value=rate)])
                  for name, rate in (('starved', 100.0), ('paced', 4000.0))]
        admin.call('AlterClientQuotas', 0, Entries=quotas)

    def reader(user, password):
        def attempt():
            with Conn(apps, client_id='reader') as conn:
                conn.call('SaslHandshake', 1, Mechanism='PLAIN')
                conn.call('SaslAuthenticate', 1, AuthBytes=f'\0{user}\0{password}'.encode())
                conn.fetch('orders', 0, 0, 100)
        return attempt

    def old_client():
        with broker.connect(client_id='old\x1b: barnabas topic delete logs') as conn:
            conn.request(18, 99, b'')  # A client may try any version of ApiVersions.
            conn.request(1, 0, b'')

    with broker.connect() as conn:
        for name, is_producer in ('mistyped', True), ('described', False):
            conn.call('Metadata', 9, Topics=[dict(Name=name)], AllowAutoTopicCreation=is_producer)
    with repeating(producer(broker, 'shop', 'orders', batch(1, 1000), Acks=0), producer(broker, 'starved', 'logs', batch(1, 8000)),
                   lambda: producer(broker, 'paced', 'logs', batch(1, 8000))(), reader('alice', 'hush'), reader('alice', 'wrong'),
                   reader('hush', 'alice'), old_client, lambda: Conn(apps, tls=ssl.create_default_context())):
        done = check_until(broker, 'client shop', 'MESSAGE_TOO_LARGE for orders', 'max.message.bytes', 'client starved', 'wrong password',
                           'TOPIC_AUTHORIZATION_FAILED for orders', 'UNSUPPORTED_VERSION for Fetch')
    assert all('notice' in line for line in done.stdout.splitlines() if 'for client' in line)
    assert ': barnabas topic delete' not in done.stdout and '\x1b' not in done.stdout
    listing = console(broker, 'client', 'list', '--failures').stdout
    print(listing)
    assert 'mistyped' in listing and 'described' not in listing
    assert 'TLS' in listing and 'paced' not in listing and 'ApiVersions' not in listing
    assert 'hush' not in console(broker, 'client', 'list', '--failures', '--format', 'json').stdout + broker.log()


@pytest.mark.long
@pytest.mark.tenants
def test_producer_leak_is_a_warning():
    broker = Broker('client.memory.max.bytes.per.principal=262144').start()
    with broker.connect() as conn:
        assert conn.create_topic('orders', 1, 1) == 0
        for producer_id in itertools.count():
            records = batch_of([b'x'], idempotent_producer=(producer_id, 0))
            if conn.produce('orders', {0: records})[0][0] == 89:  # THROTTLING_QUOTA_EXCEEDED
                break
    assert 'requests failed recently' in console(broker, 'cluster', 'check').stdout
    with repeating(producer(broker, 'shop', 'orders', records)):
        done = check_until(broker, 'shared limit exhausted', 'client.memory.max.bytes.per.principal', 'client shop', 'reuse its producers')
    assert done.returncode == 1
    wait_for('the end of the warning', lambda: console(broker, 'cluster', 'check').returncode == 0, max_pause_s=2)


@pytest.mark.long
@pytest.mark.tenants
def test_full_listener_is_a_warning():
    broker, apps = start_with_listener('PLAINTEXT', 'listener.name.apps.max.connections=1')
    with Conn(apps), Conn(apps):
        assert check_until(broker, 'shared limit exhausted', 'listener.name.apps.max.connections').returncode == 1


@pytest.mark.long
@pytest.mark.tenants
def test_failing_writes_are_a_warning():
    cluster = Cluster(2, controllers=1).start()
    cluster.command('topic', 'create', 'orders', '1', '2', 'min.insync.replicas=2')
    cluster.wait_in_sync('orders', 1, replicas=2)
    cluster.broker(2).stop()
    with repeating(producer(cluster.broker(1), 'shop', 'orders', batch(1, 10))):
        check_until(cluster.broker(1), 'writes failing for client shop', 'NOT_ENOUGH_REPLICAS for orders')


@pytest.mark.slow
def test_writes_that_time_out_are_not_called_rejected():
    """Release 0.12.0 said "writes rejected" while it stored every retry."""
    cluster = Cluster(2, controllers=1)
    cluster.broker(2).settings += ['replica.fetch.min.bytes=50000000', 'replica.fetch.wait.max.ms=5000']
    cluster.start()
    with cluster.broker(1).connect() as admin:
        admin.call('CreateTopics', 5, TimeoutMs=30000, Topics=[dict(Name='meters', NumPartitions=-1, ReplicationFactor=-1,
                                                                    Assignments=[dict(PartitionIndex=0, BrokerIds=[1, 2])])])
    cluster.wait_in_sync('meters', 1, replicas=2)
    ids = itertools.count(1)

    def write():  # A batch without a producer id would wait past its timeout.
        producer(cluster.broker(1), 'gateway', 'meters', batch_of([b'x'], idempotent_producer=(next(ids), 0)), timeout_ms=1)()

    with repeating(write):
        # The line begins with other words once the check has put it below the slow follower.
        done = check_until(cluster.broker(1), 'gateway', 'REQUEST_TIMED_OUT for meters', 'may be stored', 'duplicates')
    assert 'rejected' not in done.stdout
    assert 'timed-out write' in console(cluster.broker(1), 'client', 'list', '--failures').stdout
    assert cluster.kcat('-C', '-t', 'meters', '-c', '2', '-f', '%o ') == b'0 1 '


@pytest.mark.long
@pytest.mark.tenants
def test_quota_starves_pipelined_requests(broker):
    """librdkafka sends many small requests, of which none is throttled for long."""
    with broker.connect() as admin:
        assert admin.create_topic('logs', 1, 1) == 0
        admin.call('AlterClientQuotas', 0, Entries=[dict(Entity=[dict(EntityType='client-id', EntityName='shop')],
                                                         Ops=[dict(Key='producer_byte_rate', Value=1024.0)])])
    with subprocess.Popen(['kcat', '-b', broker.address, '-P', '-t', 'logs', '-Xclient.id=shop'], stdin=subprocess.PIPE, bufsize=0) as kcat:
        try:
            with repeating(lambda: kcat.stdin.write(b'x' * 2047 + b'\n')):
                check_until(broker, 'quota far exceeded for client shop')
        finally:
            kcat.kill()
