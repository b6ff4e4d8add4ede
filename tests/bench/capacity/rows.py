"""The shapes of traffic in common/docs/sizing.md, and their targets. The functions have the form of those in cloud/rows.py.

- waiting-consumers (1 node): 1,000 one-record batches a second go to 200 partitions. At first no consumer reads them;
  then five consumers each follow all partitions; then they do so with `fetch.min.bytes` of 1 MiB and a wait of 500
  ms.
- small-batches (3 nodes): As in `secured`.
- single-records (3 nodes): 300 producers send one record per request to 96 partitions, first alone and then with five
  groups that follow.
- large-batches (3 nodes): 12 producers write batches of 16 kB, and then of 256 kB, to 48 partitions, each first alone
  and then with five groups.
- share-queue (1 node): 20, 200 and 1,000 share consumers of one partition each acquire and accept one record at a
  time. They ask for at most 4 KiB: with the default of 50 MiB, Kafka took 0.25 s of CPU time per record.
- export (1 node): The console and kcat print 300,000 records, without TLS. The CPU time is the client's.
- backlog (1 node): kcat reads 300 MB in 16 kB batches from six partitions without TLS, 2.5 s after they were written,
  and then twice more.
- many-connections (3 nodes): As `single-records` without groups, with 6,000 producers.
- many-partitions (3 nodes): 60 producers put one record for each of ten of 6,000 partitions into a request.
- idle-consumers (1 node): 2,000 consumers log in one by one. Each then waits on four idle partitions, for 500 ms per
  request.
- commits (3 nodes): 1,000 groups commit four offsets per request.
- transactions (1 node): 200 producers commit transactions of one record to each of two partitions.

Small records have 200 B, and consumers that follow a log use fetch sessions. The rate that fills the event loop is
the units of work per CPU second of the loops, with three network threads. With three nodes, it is what each node
leads while it follows twice as much.
"""
# More clients can raise a rate, because the loop then handles more requests each time that it wakes. Idle partitions cost little:
# 50,000 take about 2 % of the loop. The guide's 6,000 transactions a second with three replicas assume about eight batches for each,
# with the markers and the coordinator's records.
import base64
import os
import random
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from tests.bench.broker_helpers import wait_for
from tests.bench.cloud.results import Figure, Row
from tests.bench.cloud.rows import LARGE_MACHINE
from tests.bench.cloud.testbed import CpuTimes, Testbed, Topic
from tests.bench.secured.rows import BULK, SMALL_RECORD_BYTES
from tests.bench.secured.testbed import SecuredTestbed
from tests.bench.suite.systems import NEVER, warm_free_memory
from tests.support import resources
from tests.support.programs import BARNABAS

SMALL = dict(record_bytes=SMALL_RECORD_BYTES)
FAN_OUT_GROUPS = 5
SHARE_CONSUMERS = (20, 200, 1000)
ONE_NODE_COORDINATORS = ('share.coordinator.state.topic.num.partitions=1', 'share.coordinator.state.topic.replication.factor=1',
                         'share.coordinator.state.topic.min.isr=1', 'transaction.state.log.replication.factor=1', 'transaction.state.log.min.isr=1')
TRANSACTION_COORDINATOR, SHARE_COORDINATOR = 1, 2


def batches(result):
    return result.bytes / SMALL_RECORD_BYTES


def megabytes(result):
    return result.bytes / 1e6


def requests(result):
    return result.requests


def measure(bed, name, runs, count_units, *loads, seconds=1, rounds=3, warms_up_jvm=True):
    """Returns a sample for each run, with the medians of its rounds, and closes the loads. The first load counts the units.

    NAME_all, NAME_busiest  CPU microseconds per unit.
    NAME_ceiling            The units per second that would fill one event loop. Kafka has no such thread.
    NAME_cores              The cores that a node would then use.
    """
    def figures(result):
        units = count_units(result)
        values = dict(all=1e6 * result.total_cpu_s / units, busiest=1e6 * result.busiest_cpu_s / units)
        return values if bed.is_kafka else dict(values, ceiling=units / result.loop_cpu_s, cores=result.total_cpu_s / result.loop_cpu_s)

    if warms_up_jvm:
        bed.warm_up_jvm(*loads)
    bed.run(1, *loads)
    samples = []
    for _ in range(runs):
        measured = [figures(bed.run(seconds, *loads)) for _ in range(rounds)]
        samples.append({name + '_' + key: statistics.median(one[key] for one in measured) for key in measured[0]})
    resources.close_all(loads)
    return samples


def merged(cases):
    """Joins the samples of each run. Each case is a result of measure()."""
    return [{key: value for sample in run for key, value in sample.items()} for run in zip(*cases)]


def followers_of(bed, topic, count, partitions_each, **options):
    """Returns consumers with fetch sessions that start at the end of the log."""
    ends = bed.end_offsets(topic)
    clients = [(node, '-', -1, {index: ends[index] for index in partitions}) for node, partitions in topic.assign(count, partitions_each)]
    return bed.load('fetch', topic, clients, uses_session=True, **options)


def waiting_consumers(system, runs):
    bed = SecuredTestbed(system, 1)
    topic, cases = bed.create_written_topic(200), []
    for name, min_bytes in ('alone', None), ('eager', 1), ('waiting', 1 << 20):
        loads = [bed.producers(topic, 10, max_in_flight=5, batches_per_s=system.scaled(1000), **SMALL)]
        if min_bytes:
            loads.append(followers_of(bed, topic, 5, 200, min_bytes=min_bytes, max_wait_ms=500))
        cases.append(measure(bed, name, runs, batches, *loads, seconds=2, rounds=1))
    return merged(cases)


def small_batches(system, runs):
    bed = SecuredTestbed(system, 3, *LARGE_MACHINE)
    load = bed.producers(bed.create_written_topic(3 * system.scaled(200)), system.scaled(210), max_batches=10, **SMALL)
    return measure(bed, 'small', runs, batches, load, seconds=2)


def large_batches(system, runs):
    bed = SecuredTestbed(system, 3, *LARGE_MACHINE)
    topic, cases = bed.create_written_topic(48), []

    def loads(groups, **batch):
        producers = bed.producers(topic, 12, max_batches=4, max_in_flight=2, max_bytes=system.scaled(100e6), **batch)
        return [producers, followers_of(bed, topic, 3 * groups, 16)] if groups else [producers]

    if bed.is_kafka:
        with resources.scope():  # Small records warm up the same code, and do not fill the disk.
            bed.warm_up_jvm(*loads(1, records=16, record_bytes=50))
    for kb in 16, 256:
        for name, groups in (f'kb{kb}', 0), (f'kb{kb}_fan_out', FAN_OUT_GROUPS):
            with warm_free_memory(system.scaled(1 << 30)):
                cases.append(measure(bed, name, runs, megabytes, *loads(groups, records=kb, record_bytes=1000), rounds=2, warms_up_jvm=False))
    return merged(cases)


def single_records(system, runs):
    bed = SecuredTestbed(system, 3, *LARGE_MACHINE)
    topic, count = bed.create_written_topic(96), system.scaled(300)
    return merged([measure(bed, 'single', runs, batches, bed.producers(topic, count, 4, **SMALL), rounds=2),
                   measure(bed, 'fan_out', runs, batches, bed.producers(topic, count, 4, **SMALL),
                           followers_of(bed, topic, 12 * FAN_OUT_GROUPS, 8), rounds=2)])


def many_connections(system, runs):
    bed = SecuredTestbed(system, 3, *LARGE_MACHINE)
    return measure(bed, 'connections', runs, batches, bed.producers(bed.create_written_topic(96), system.scaled(6000), 4, **SMALL), seconds=2)


def many_partitions(system, runs):
    bed = SecuredTestbed(system, 3, *LARGE_MACHINE)
    each = system.scaled(100)
    load = bed.producers(bed.create_written_topic(60 * each), 60, each, max_batches=10, **SMALL)
    return measure(bed, 'partitions', runs, batches, load, seconds=2)


def fill(bed, topic, size, producer_count, **options):
    """Writes at least `size` bytes of values in plaintext, and returns their number."""
    stored = 0
    with resources.scope():
        load = bed.producers(topic, producer_count, max_bytes=size, is_secured=False, **options)
        while stored < size:
            stored += bed.run(60, load).bytes
    return stored


def find_coordinator(bed, key_type, key):
    wait_for('a coordinator', lambda: bed.admin.call('FindCoordinator', 6, KeyType=key_type, CoordinatorKeys=[key])['Coordinators'][0]['ErrorCode'] == 0)


def share_consumers(bed, topic, group, count):
    """Returns the consumers of a new group, which starts at offset 0. They send no heartbeats."""
    topic_id = bed.admin.call('Metadata', 12, Topics=[dict(Name=topic.name)])['Topics'][0]['TopicId']
    by_id = Topic(base64.urlsafe_b64encode(topic_id.bytes).decode().rstrip('='), topic.led_by)
    find_coordinator(bed, SHARE_COORDINATOR, f'{group}:{by_id.name}:0')
    state = [dict(TopicId=topic_id, Partitions=[dict(StartOffset=0)])]
    wait_for('the state of ' + group,
             lambda: bed.admin.call('InitializeShareGroupState', 0, GroupId=group, Topics=state)['Results'][0]['Partitions'][0]['ErrorCode'] == 0)
    return bed.load('share', by_id, [(bed.nodes[0], group, member, {0: 0}) for member in range(count)], **SMALL)


def share_queue(system, runs):
    bed = SecuredTestbed(system, 1, *LARGE_MACHINE, *ONE_NODE_COORDINATORS)
    topic, cases = bed.create_topic(1, configs=[('flush.messages', NEVER)]), []  # The state of the groups is still synced.
    fill(bed, topic, 400_000 * SMALL_RECORD_BYTES, 8, max_in_flight=20, **SMALL)
    if bed.is_kafka:
        with resources.scope():
            bed.warm_up_jvm(share_consumers(bed, topic, 't-warm-up', 20))
    for count in SHARE_CONSUMERS:
        load = share_consumers(bed, topic, f't-{count}', system.scaled(count))
        cases.append(measure(bed, f'share{count}', runs, batches, load, seconds=1.5, rounds=1, warms_up_jvm=False))
    return merged(cases)


def idle_consumers(system, runs):
    bed = SecuredTestbed(system, 1, *LARGE_MACHINE)
    topic, count = bed.create_topic(200), system.scaled(2000)
    bed.settle()
    before = CpuTimes(bed.nodes[0])
    load = followers_of(bed, topic, count, 4, max_wait_ms=500)
    after = CpuTimes(bed.nodes[0])
    login = dict(login_all=1e6 * (after.total - before.total) / count)
    if not bed.is_kafka:
        loop_s = after.loop - before.loop
        login.update(login_ceiling=count / loop_s, login_cores=(after.total - before.total) / loop_s)
    return [sample | login for sample in measure(bed, 'idle', runs, requests, load, seconds=2, rounds=2)]


def commits(system, runs):
    bed = SecuredTestbed(system, 3, *LARGE_MACHINE)
    return measure(bed, 'commit', runs, requests, bed.committers(bed.create_topic(96, leaders=3), system.scaled(1000), partitions_each=4))


def transactions(system, runs):
    bed = SecuredTestbed(system, 1, *LARGE_MACHINE, *ONE_NODE_COORDINATORS)
    topic, clients = bed.create_written_topic(200), []
    for number, (node, partitions) in enumerate(topic.assign(system.scaled(200), 2)):
        name = f'{topic.name}-{number}'
        find_coordinator(bed, TRANSACTION_COORDINATOR, name)
        producer = bed.call_until_success('InitProducerId', 1, TransactionalId=name, TransactionTimeoutMs=60000)
        clients.append((node, name, producer['ProducerId'], dict.fromkeys(partitions, 0)))
    load = bed.load('transact', topic, clients, max_batches=2, **SMALL)
    return measure(bed, 'transaction', runs, lambda result: batches(result) / 2, load)


def run_reader(*command):
    """Runs a program that prints a topic, and returns its CPU seconds."""
    with tempfile.TemporaryDirectory() as home:
        process = subprocess.Popen(command, stdout=subprocess.DEVNULL, env=dict(os.environ, XDG_STATE_HOME=home, XDG_CONFIG_HOME=home))
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    assert process.returncode == 0, '%s has ended with %d' % (' '.join(command), process.returncode)
    return usage.ru_utime + usage.ru_stime


def kcat(bed, topic):
    return 'kcat', '-C', '-b', bed.nodes[0].address, '-t', topic.name, '-e', '-q'


def export(system, runs):
    """Each Barnabas is read by the console of its own build, and Kafka by that of this build."""
    bed = Testbed(system, 1)
    topic, address, count, rng = bed.create_topic(6), bed.nodes[0].address, system.scaled(300_000), random.Random(1)
    lines = ''.join('%d:%s\n' % (rng.randrange(10 ** 6), rng.randbytes(SMALL_RECORD_BYTES // 2).hex()) for _ in range(count))
    subprocess.run(['kcat', '-P', '-b', address, '-t', topic.name, '-K:', '-X', 'batch.num.messages=100'], input=lines, text=True, check=True)
    assert sum(bed.end_offsets(topic).values()) == count
    program = BARNABAS if bed.is_kafka else str(Path(system.software.program).parents[1] / 'console/barnabas')
    console = program, '-b', address, 'topic', 'consume', topic.name
    commands = dict(json=(*console, '--format', 'json'), kcat_json=(*kcat(bed, topic), '-J'), text=console, kcat_text=kcat(bed, topic))
    return [{name: 1e6 * run_reader(*command) / count for name, command in commands.items()} for _ in range(runs)]


def backlog(system, runs):
    bed = Testbed(system, 1)

    def write_topic():
        topic = bed.create_topic(6)
        with resources.scope():
            return topic, bed.run(60, bed.producers(topic, 1, max_batches=4, max_bytes=system.scaled(300e6), **BULK)).bytes

    def read(topic, size):
        before = CpuTimes(bed.nodes[0])
        run_reader(*kcat(bed, topic))
        return 1e9 * (CpuTimes(bed.nodes[0]).total - before.total) / size

    if bed.is_kafka:
        with resources.scope():
            bed.warm_up_jvm(bed.consumers(write_topic()[0], 3, 2, rewinds_at_end=True))
    for _ in range(runs):
        written = write_topic()
        time.sleep(2.5)  # Release 0.12.0 does not check the records of the last two seconds.
        yield dict(first=read(*written), again=statistics.median(read(*written) for _ in range(2)))


def shape_figures(name, title, unit, per, ceiling_target=None, busiest_target=None):
    """Describes the figures of measure(). `unit` is that of the ceiling, and `per` names what the CPU time is counted for."""
    return {name + '_ceiling': Figure(title + ': fills the event loop at', unit, ceiling_target, more_is_better=True),
            name + '_cores': Figure(title + ': cores then in use', 'cores'),
            name + '_busiest': Figure(title + ': busiest thread', 'CPU µs per ' + per, busiest_target),
            name + '_all': Figure(title + ': all threads', 'CPU µs per ' + per)}


def batch_figures(name, title, **targets):
    return shape_figures(name, title, 'batches/s', 'batch', **targets)


ROWS = {
    'waiting-consumers': Row(waiting_consumers, dict(
        alone_all=Figure('1,000 batches/s without consumers', 'CPU µs per batch'),
        eager_all=Figure('The same with five consumers, fetch.min.bytes=1', 'CPU µs per batch'),
        waiting_all=Figure('The same with fetch.min.bytes=1 MiB', 'CPU µs per batch', 0.4))),
    'small-batches': Row(small_batches, batch_figures('small', 'One-record batches, ten per request', busiest_target=0.7)),
    'single-records': Row(single_records, batch_figures('single', 'One record per request') |
                          batch_figures('fan_out', 'One record per request, five groups')),
    'large-batches': Row(large_batches, shape_figures('kb16', '16 kB batches', 'MB/s', 'MB', ceiling_target=1.3) |
                         shape_figures('kb16_fan_out', '16 kB batches, five groups', 'MB/s', 'MB') |
                         shape_figures('kb256', '256 kB batches', 'MB/s', 'MB') |
                         shape_figures('kb256_fan_out', '256 kB batches, five groups', 'MB/s', 'MB')),
    'share-queue': Row(share_queue, {key: figure for count in SHARE_CONSUMERS for key, figure in shape_figures(
        f'share{count}', f'{count:,} share consumers', 'records/s', 'record', busiest_target=0.6 if count == 1000 else None).items()}),
    'export': Row(export, dict(json=Figure('Export as JSON: console', 'CPU µs per record', 0.35),
                               kcat_json=Figure('Export as JSON: kcat', 'CPU µs per record'),
                               text=Figure('Export as text: console', 'CPU µs per record'),
                               kcat_text=Figure('Export as text: kcat', 'CPU µs per record'))),
    'backlog': Row(backlog, dict(first=Figure('Cached backlog without TLS: first read', 'CPU s/GB', 0.75, kafka_target=1),
                                 again=Figure('Cached backlog without TLS: later reads', 'CPU s/GB', 0.75, kafka_target=1))),
    'many-connections': Row(many_connections, batch_figures('connections', 'One record per request, 6,000 producers'), is_default=False),
    'many-partitions': Row(many_partitions, batch_figures('partitions', 'One-record batches, 6,000 partitions'), is_default=False),
    'idle-consumers': Row(idle_consumers, shape_figures('idle', 'Idle Fetch', 'requests/s', 'request') |
                          shape_figures('login', 'TLS and SCRAM login', 'logins/s', 'login'), is_default=False),
    'commits': Row(commits, shape_figures('commit', 'Commit of four offsets', 'commits/s', 'commit'), is_default=False),
    'transactions': Row(transactions, shape_figures('transaction', 'Transaction of two partitions', 'transactions/s', 'transaction'), is_default=False),
}
