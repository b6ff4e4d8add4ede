"""Groups with auto.offset.reset=latest, the default, read all of a recreated topic and of an added partition.

With Apache Kafka 4.4.0 they skip what was written before they found the partition, or continue at their old position.
"""

import contextlib
import signal
import subprocess

import pytest

from tests.support import downloads
from tests.support.cluster import Cluster, wait_for
from tests.support.java import java_client

pytestmark = pytest.mark.interop
JAVA_SETTINGS = {
    'java': [],
    'java-cooperative': ['partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor'],
    'java-kip848': ['group.protocol=consumer'],
}
PYTHON_CLIENTS = 'librdkafka', 'librdkafka-cooperative', 'librdkafka-kip848', 'kafka-python', 'aiokafka'


@pytest.fixture(scope='module')
def node():
    return Cluster(1, 'auto.create.topics.enable=false', 'group.initial.rebalance.delay.ms=0').start()


@contextlib.contextmanager
def running(client, bootstrap, output):
    """Runs a consumer whose topic and group have the client's name, and closes it at the end."""
    if client in JAVA_SETTINGS:
        command = java_client('DefaultConsumer', bootstrap, client, *JAVA_SETTINGS[client])
    else:
        script = downloads.INTEROP / 'python/default_consumers.py'
        requirements = ('aiokafka==0.15.0',) if client == 'aiokafka' else downloads.PYTHON_CLIENTS
        command = downloads.python_command(script, client, bootstrap, client, requirements=requirements)
    with output.open('a') as file, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=file) as process:
        try:
            yield process
            process.stdin.close()
            assert process.wait(120) == 0
        finally:
            process.kill()


@pytest.mark.parametrize('client', [*PYTHON_CLIENTS, *JAVA_SETTINGS])
def test_a_group_skips_nothing(node, client, tmp_path):
    output = tmp_path / 'output'

    def write(prefix, count, partition=0):
        values = [f'{prefix}-{i}' for i in range(count)]
        node.kcat('-P', '-t', client, '-p', str(partition), data='\n'.join(values).encode())
        return values

    def has_read(values):
        return set(values) <= set(output.read_text().split())

    def await_read(values):
        wait_for(f'the records {values[0]} to {values[-1]}', lambda: has_read(values), 180)

    def recreate():
        with node.broker(1).connect() as conn:
            assert conn.delete_topic(client) == 0
            conn.create_topic(client, 1, 1)

    node.command('topic', 'create', client, '1')
    write('before', 10)
    with running(client, node.bootstrap, output) as process:
        wait_for('the first record', lambda: has_read(write('probe', 1)), 180)
        await_read(write('old', 100))
        process.send_signal(signal.SIGSTOP)  # The consumer is busy, and never sees the topic missing.
        recreate()
        written = write('recreated', 1000)
        process.send_signal(signal.SIGCONT)
        await_read(written)
    assert not has_read(['before-0']), 'a new group follows its own setting'

    node.command('topic', 'alter', client, '--partitions', '2', '--confirm', client)
    written = write('added', 100, partition=1)
    with running(client, node.bootstrap, output):
        await_read(written)

    recreate()
    written = write('between-runs', 100)
    with running(client, node.bootstrap, output):
        await_read(written)
