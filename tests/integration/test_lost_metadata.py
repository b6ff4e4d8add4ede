"""Nodes lose every copy of the metadata, and an operator follows the programs' advice (common/docs/runbooks.md)."""
import os
import re
import shlex
import shutil
import subprocess
import time
import uuid
from pathlib import Path

import pytest

from tests.support.cluster import Broker, Cluster, wait_for
from tests.support.coordinator_calls import Transaction, commit, committed, connect
from tests.support.java import java
from tests.support.programs import BARNABAS, DISK_FAILURE_INJECTOR
from tests.support.record_batch_builder import batch_of
from tests.support.retrying_client import split_batches
from tests.support.software import KAFKA, THIS_BUILD

pytestmark = pytest.mark.needs('kcat')
SETTINGS = ('offsets.topic.num.partitions=5', 'transaction.state.log.num.partitions=3', 'log.cleaner.backoff.ms=100')
# Under these defaults, an adopted topic would lose its records at once.
EXPIRING = ['log.retention.ms=1', 'log.retention.bytes=1', 'log.cleanup.policy=compact,delete', 'log.retention.check.interval.ms=100',
            'log.initial.task.delay.ms=0']
LONG_NAME = 'long-' + 'n' * 100
ATTRIBUTES_LOW_BYTE, CONTROL_FLAG = 22, 0x20


def produce(client, topic, value, partition=0):
    client.produce(topic, {partition: batch_of([value.encode()], keys=[b'key'])}, lambda *_: None)


def console(node, *words):
    done = subprocess.run([BARNABAS, '-b', node.address, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=120, env=dict(os.environ, XDG_STATE_HOME=node.root))
    print(done.stdout)
    return done.returncode, ' '.join(done.stdout.split())


def run(node, *words):
    status, output = console(node, *words)
    assert status == 0, output
    return output


def refusal(node, *words):
    status, output = console(node, *words)
    assert status != 0, output
    return output


def await_values(node, topic, values, partition=0):
    def read():
        found = node.kcat('-C', '-e', '-t', topic, '-p', str(partition), '-Xisolation.level=read_committed').decode().split()
        assert found == values[:len(found)]
        return found == values
    wait_for(f'{topic} has {values}', read)


def lose_metadata(*nodes):
    for node in nodes:
        node.kill9()
    for node in nodes:
        shutil.rmtree(Path(node.data, '__cluster_metadata-0'))


def keep_partitions(node, *options):
    done = subprocess.run([*node.software.format_command(node), '--keep-partitions', *options], capture_output=True, text=True)
    return done.stdout + done.stderr


def recreate(node):
    lose_metadata(node)
    assert "`barnabas topic undelete --strays '*'`" in keep_partitions(node)
    node.start()


def cut_markers(node, partition, count):
    """Removes the last `count` batches of a stopped node's partition, which must be transaction markers."""
    segment, = Path(node.data, partition).glob('*.log')
    batches = list(split_batches(segment.read_bytes()))
    assert all(batch[ATTRIBUTES_LOW_BYTE] & CONTROL_FLAG for batch in batches[-count:])
    os.truncate(segment, sum(map(len, batches[:-count])))
    # These files show that the log was longer, so the broker would report the missing batches as damage.
    for pattern in '*-offset-checkpoint*', '.kafka_cleanshutdown', partition + '/*.snapshot', partition + '/*index':
        for path in Path(node.data).glob(pattern):
            path.unlink()


def write_history(cluster):
    """Leaves node 3 behind, with a partition that has lost the markers of three completed transactions."""
    client = connect(*cluster.brokers)
    cluster.command('topic', 'create', 'orders', '3', '3')
    cluster.command('topic', 'create', LONG_NAME, '1', '3')
    single = dict(Name='single', NumPartitions=-1, ReplicationFactor=-1, Assignments=[dict(PartitionIndex=0, BrokerIds=[3])])
    assert client.conn().call('CreateTopics', 4, Topics=[single], TimeoutMs=30000)['Topics'][0]['ErrorCode'] == 0
    produce(client, 'orders', 'first')
    produce(client, 'orders', 'other', partition=2)
    produce(client, LONG_NAME, 'long')
    for group in 'plain', 'aborted', 'open':
        commit(client, group, 'orders', 1)
    Transaction(client, 'committed', ['orders'], 2).end(True)
    Transaction(client, 'aborted', ['orders'], 3).end(False)
    late = [Transaction(client, name, ['orders', 'single'], 4) for name in ('open', 'late1', 'late2', 'late-abort')]
    produce(client, 'single', 'last')
    late[1].end(True)
    late[2].end(True, version=5)
    late[3].end(False)
    cluster.broker(3).stop()
    cut_markers(cluster.broker(3), 'single-0', 3)
    produce(client, 'orders', 'last')
    commit(client, 'plain', 'orders', 5)
    return max(transaction.producer['ProducerId'] for transaction in late)


@pytest.mark.parametrize('writer', [pytest.param(THIS_BUILD, id='barnabas', marks=pytest.mark.slow),
                                    pytest.param(KAFKA, id='kafka', marks=[pytest.mark.long, pytest.mark.interop, pytest.mark.timeout(900)])])
def test_three_nodes_recover_by_following_the_advice(writer):
    cluster = Cluster(3, *SETTINGS, software=writer)
    first = cluster.broker(1)
    first.more_dirs = [first.root + '/second']
    old_producer_id = write_history(cluster.start())
    lose_metadata(*cluster.brokers)
    for node in cluster.brokers:
        node.software = THIS_BUILD
        node.settings += EXPIRING
        node.start(wait=False)
    assert 'their logs give the remedy' in refusal(first, 'cluster', 'check', '--timeout', '1')
    first.wait_log('"Lost metadata" in runbooks.md')
    for node in cluster.brokers:
        node.stop()
    assert 'their logs give the remedy' in refusal(first, 'cluster', 'check', '--timeout', '0.2')
    for node in cluster.brokers:
        assert "`barnabas topic undelete --strays '*'`" in keep_partitions(node)
    cluster.start()

    # Clients that have kept running must take neither the names nor the producer ids.
    with first.connect() as early:
        early.call('Metadata', 4, Topics=[dict(Name='orders')], AllowAutoTopicCreation=True)
        early.find_coordinator('plain')
        assert early.call('InitProducerId', 1, TransactionalId=None)['ProducerId'] > old_producer_id

    def advice(command):
        return wait_for('the advice to run ' + command,
                        lambda: re.search(rf'barnabas ({command} \S+?)(;|\s|$)', console(first, 'cluster', 'check', '--sample', '0')[1]))[1]
    adopt = shlex.split(advice('topic undelete --strays'))
    preview = run(first, *adopt, '--dry-run')
    for expected in ('the ACLs are lost', 'nothing expires or is compacted', 'orders-0 abort transaction open', 'no outcome was recorded',
                     'single-0 commit transaction late1', 'single-0 commit transaction late2', 'single-0 abort transaction late-abort'):
        assert expected in preview
    assert 'damage' not in preview
    assert cluster.partitions('orders') == {}
    run(first, *adopt)

    cluster.wait_in_sync('orders', 3)
    client = connect(*cluster.brokers)
    for group, offset in dict(plain=5, committed=2, aborted=1, open=1, late1=4, late2=4).items():
        wait_for(f'group {group} has offset {offset}', lambda: committed(client, group, 'orders') == offset)
    Transaction(client, 'open', ['orders'], 6).end(True)
    await_values(first, 'orders', ['first', 'committed', 'late1', 'late2', 'last', 'open'])
    await_values(first, 'orders', ['other'], partition=2)
    await_values(first, 'single', ['late1', 'late2', 'last'])
    await_values(first, LONG_NAME, ['long'])
    assert 'Nothing to do' in run(first, *adopt)

    purge = shlex.split(advice('set-aside purge'))
    assert purge[-1] == 'topic=__transaction_state'
    run(first, *purge, '--confirm', '__transaction_state')
    assert not [path for node in cluster.brokers for path in Path(node.root).glob('*/*-stray')]


@pytest.mark.slow
def test_topics_are_adopted_in_several_commands():
    node = Broker(*SETTINGS).start()
    client = connect(node)
    for topic in 'early', 'later':
        run(node, 'topic', 'create', topic, '1', '1')
        produce(client, topic, 'old')
        commit(client, 'group', topic, 1)
    Transaction(client, 'open', ['early', 'later'], 2)
    produce(client, 'later', 'last')
    node.stop()
    assert 'still has metadata' in keep_partitions(node)
    # Kafka 4.4.0 gives a partition this name when it starts with other metadata (UnifiedLog.logStrayDirName).
    Path(node.data, 'later-0').rename(Path(node.data, f'later-0.{uuid.uuid4().hex}-stray'))
    recreate(node)
    assert 'no broker has a stray of missing' in refusal(node, 'topic', 'undelete', '--strays', 'missing')
    assert 'more topics can be adopted' in run(node, 'topic', 'undelete', '--strays', 'ear*')
    assert 'cannot be undone' in refusal(node, 'change', 'undo', 'last')
    assert 'Nothing to do' in run(node, 'topic', 'undelete', '--strays', 'early')
    node.kcat('-P', '-t', 'later', data=b'new\n')
    assert 'is never replaced' in refusal(node, 'topic', 'undelete', '--strays', 'later')
    run(node, 'topic', 'delete', 'later', '--confirm', 'later')
    node.kill9()
    node.start()
    assert 'later-0 abort transaction open' in run(node, 'topic', 'undelete', '--strays', 'later')
    await_values(node, 'later', ['old', 'last'])
    assert committed(client, 'group', 'later') == 1


@pytest.mark.long
def test_an_ambiguous_name_needs_its_id():
    node = Broker(*SETTINGS).start()
    ids = {}
    for value in 'older', 'newer':
        run(node, 'topic', 'create', 'orders', '1', '1')
        produce(connect(node), 'orders', value)
        recreate(node)
        preview = console(node, 'topic', 'undelete', '--strays', '*', '--dry-run')[1]
        ids[value], = set(re.findall(r'orders id (\S+),', preview)) - set(ids.values())
    assert 'Add the id of one of them' in refusal(node, 'topic', 'undelete', '--strays', 'orders')
    run(node, 'topic', 'undelete', '--strays', '*', ids['older'])
    await_values(node, 'orders', ['older'])


@pytest.mark.long
def test_a_dynamic_quorum_keeps_a_compacted_log():
    cluster = Cluster(1, *SETTINGS)
    node = cluster.broker(1)
    node.settings.remove('controller.quorum.voters=' + cluster.voters)
    node.settings.append('controller.quorum.bootstrap.servers=' + node.controller_address)
    node.format('--standalone').start()
    run(node, 'topic', 'create', 'table', '1', '1', 'cleanup.policy=compact', 'segment.ms=1', 'min.cleanable.dirty.ratio=0')
    node.kcat('-P', '-t', 'table', '-k', 'kept', data=b'kept\n')
    for value in b'a', b'b', b'c':
        node.kcat('-P', '-t', 'table', '-k', 'key', data=value)
    node.kcat('-P', '-t', 'table', '-k', 'last', data=b'last\n')
    wait_for('the compaction', lambda: node.kcat('-C', '-e', '-t', 'table') == b'kept\nc\nlast\n')
    node.stop()
    lose_metadata(node)
    assert 'add --standalone on one controller' in keep_partitions(node)
    assert 'keeps its directory id' in keep_partitions(node, '--initial-controllers', f'1@{node.controller_address}:{node.cluster_id}')
    steps = keep_partitions(node, '--standalone')
    for expected in 'repeat this command with --add-scram', 'others with --no-initial-controllers', 'quorum add-voter':
        assert expected in steps
    assert '--add-scram' not in keep_partitions(node, '--standalone', '--add-scram=SCRAM-SHA-256=[name=alice,password=secret]')
    node.start()
    assert 'alice' in run(node, 'user', 'list')
    assert 'damage' not in run(node, 'topic', 'undelete', '--strays', '*')
    await_values(node, 'table', ['kept', 'c', 'last'])


@pytest.mark.long
def test_a_broker_that_is_down_may_have_the_best_copy():
    cluster = Cluster(3, *SETTINGS, controllers=1).start()
    first, last = cluster.broker(1), cluster.broker(3)
    run(first, 'topic', 'create', 'orders', '1', '3')
    produce(connect(*cluster.brokers), 'orders', 'first')
    lose_metadata(*cluster.brokers)
    for node in cluster.brokers:
        assert 'topic undelete --strays' in keep_partitions(node)
    cluster.start()
    last.stop()
    wait_for('the refusal', lambda: 'Broker 3 is down' in refusal(first, 'topic', 'undelete', '--strays', '*'))
    assert 'replication factor 2' in run(first, 'topic', 'undelete', '--strays', '*', '--allow-loss')
    await_values(first, 'orders', ['first'])
    last.start().wait_log('the topic was adopted without this replica')


@pytest.mark.long
def test_the_objects_of_a_tiered_topic_stay(tmp_path):
    node = Broker(*SETTINGS, 'remote.log.storage.system.enable=true', 'remote.backup.interval.ms=2000',
                  f'rsm.config.storage.root={tmp_path}', 'log.initial.task.delay.ms=0',
                  'remote.log.manager.task.interval.ms=100', 'log.retention.check.interval.ms=100').start()

    def create_tiered(topic):
        run(node, 'topic', 'create', topic, '1', '1', 'remote.storage.enable=true', 'local.retention.ms=1')
        produce(connect(node), topic, 'remote')
        wait_for('the local deletion', lambda: not Path(node.data, topic + '-0', '0' * 20 + '.log').exists())
    create_tiered('tiered')
    run(node, 'topic', 'alter', 'tiered', 'local.retention.ms=3600000')
    produce(connect(node), 'tiered', 'local')
    objects = set(tmp_path.rglob('*.log'))
    node.stop()
    recreate(node)
    assert 'only local records are adopted' in run(node, 'topic', 'undelete', '--strays', '*')
    await_values(node, 'tiered', ['local'])
    run(node, 'topic', 'delete', 'tiered', '--confirm', 'tiered')
    create_tiered('other')
    assert objects and objects < set(tmp_path.rglob('*.log'))


@pytest.mark.long
def test_separate_metadata_disks_are_replaced():
    cluster = Cluster(2, *SETTINGS, controllers=1)
    controller, broker = cluster.brokers
    controller.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + controller.controller_address]
    broker.settings += [f'metadata.log.dir={broker.root}/meta', f'log.dirs.state.file={broker.root}/state']
    cluster.start()
    run(broker, 'topic', 'create', 'wide', '2000', '1')
    connect(broker).produce('wide', dict.fromkeys(range(2000), batch_of([b'old'])), lambda *_: None)
    for node, disk in (broker, broker.root + '/meta'), (controller, controller.data):
        node.kill9()
        shutil.rmtree(disk)
    broker.start(wait=False).process.wait(60)
    assert '"Lost quorum" in runbooks.md' in broker.log()
    cluster_id = re.search(r'new cluster with id (\S+);', keep_partitions(broker))[1]
    assert 'add --cluster-id' in keep_partitions(controller)
    assert 'topic undelete --strays' in keep_partitions(controller, '--cluster-id', cluster_id)
    cluster.start()
    assert '2000 of 2000 partitions online' in run(broker, 'topic', 'undelete', '--strays', '*')
    await_values(broker, 'wide', ['old'], partition=1999)


@pytest.mark.long
def test_the_advice_for_a_lost_quorum_names_the_runbook():
    cluster = Cluster(2, controllers=1).start()
    lose_metadata(cluster.broker(1))
    wait_for('the advice', lambda: '"Lost quorum" in runbooks.md'
             in console(cluster.broker(2), 'cluster', 'check')[1])


@pytest.mark.long
@pytest.mark.interop
def test_a_share_group_keeps_its_position():
    node = Broker(*SETTINGS).start()

    def consume_one():
        command = java('org.apache.kafka.tools.consumer.ConsoleShareConsumer', '--bootstrap-server', node.address, '--topic', 'jobs',
                       '--group', 'workers', '--max-messages', 1, log_level='off')
        return subprocess.check_output(command, text=True, timeout=60).strip()
    run(node, 'topic', 'create', 'jobs', '1', '1')
    run(node, 'group', 'alter', 'workers', 'share.auto.offset.reset=earliest')
    produce(connect(node), 'jobs', 'done')
    assert consume_one() == 'done'
    produce(connect(node), 'jobs', 'waiting')
    recreate(node)
    assert '__share_group_state' in run(node, 'topic', 'undelete', '--strays', '*')
    assert consume_one() == 'waiting'


@pytest.mark.long
@pytest.mark.timeout(900)
@pytest.mark.interop
def test_a_mixed_cluster_refuses():
    cluster = Cluster(2, *SETTINGS, controllers=1)
    first, second = cluster.brokers
    first.format().start()
    run(first, 'topic', 'create', 'orders', '1', '1')
    produce(connect(first), 'orders', 'first')
    recreate(first)
    second.software = KAFKA
    second.format().start()
    wait_for('the second broker', lambda: len(first.console('brokers')) == 2)
    assert 'cannot adopt topics; upgrade that broker' in refusal(first, 'topic', 'undelete', '--strays', '*')
    second.stop()
    wait_for('the refusal', lambda: 'start, upgrade or unregister it' in refusal(first, 'topic', 'undelete', '--strays', '*', '--allow-loss'))
    second.software = THIS_BUILD
    second.start()
    wait_for('the adoption', lambda: console(first, 'topic', 'undelete', '--strays', '*')[0] == 0)
    await_values(first, 'orders', ['first'])


@pytest.mark.long
def test_a_slow_inspection_shows_progress_and_outlasts_the_timeout():
    node = Broker('log.dir.hang.timeout.ms=600000', 'log.dir.failure.timeout.ms=600000').start()
    for topic in 'fast', 'slow':
        node.kcat('-P', '-t', topic, data=b'old')
    control = Path(node.root, 'hung')
    node.preload, node.environment = [DISK_FAILURE_INJECTOR], dict(BROKEN_DISK=control, BROKEN_DISK_HANGS=1)
    recreate(node)
    run(node, 'topic', 'undelete', '--strays', '*', '--dry-run')
    stray, = Path(node.data).glob('slow-0.*')
    control.write_text(str(stray))
    with subprocess.Popen([BARNABAS, '-b', node.address, 'topic', 'undelete', '--strays', '*'], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          text=True, env=dict(os.environ, XDG_STATE_HOME=node.root)) as command:
        assert '1 of 2 strays inspected' in command.stderr.readline()
        control.unlink()
        assert 'Adopt topics' in command.stdout.readline()
        control.write_text(str(stray))  # The console inspects the strays again after it has printed the plan.
        time.sleep(60)  # The command's timeout is 55 s.
        control.unlink()
        assert '2 of 2 partitions online' in command.stdout.read()


@pytest.mark.slow
def test_a_stray_that_ends_below_its_recovery_point_is_damaged():
    node = Broker(*SETTINGS).start()
    client = connect(node)
    run(node, 'topic', 'create', 'orders', '1', '1')
    Transaction(client, 'cut', ['orders'], 1).end(True)
    node.stop()
    for topic in 'orders', '__transaction_state':
        segment, = Path(node.data).glob(topic + '-*/*.log')
        os.truncate(segment, len(next(split_batches(segment.read_bytes()))))
    recreate(node)
    preview = refusal(node, 'topic', 'undelete', '--strays', '*')
    assert 'end offset 1, and damage' in preview and 'The old __transaction_state is damaged' in preview
