"""The workloads of a secured cluster, and their targets. The functions have the form of those in cloud/rows.py.

- crash (1 node): A node with 1 GB in eight partitions is killed 8 s after its last write, and starts without its
  segments in the page cache. It saves restore points every 2 s.
- restart (1 node): A node with 10 GB in 20 active segments is killed after 6 s at 100 MB/s. Its log directory, but
  not its program, is dropped from the page cache. It is timed from its start until each partition has acknowledged
  and returned a new record.
- metadata (1 node): Eight clients list 50 topics of 100 partitions.
- quiet-partitions (1 node): Each of 2,000 partitions gets a 200 B record every 2 s, on the device of `cloud-disk`.
- idle-fetch (1 node): 800 consumers log in one by one. Each then waits on 20 idle partitions, for 500 ms per request
  and without a fetch session.
- small-batches (3 nodes): 210 producers put one 200 B record for each of ten of 600 partitions into a request.
- replay (1 node): Three consumers repeatedly read 200 MB from the page cache.
- rebuild (2 nodes): A reassignment copies 600 MB, which are not in the page cache, to the second node. Kafka's warm-up is one whole copy.
- cloud-cpu (1 node): 50 MB/s go to 300 partitions, on the device of `cloud-disk`.
- bulk (3 nodes): 24 producers write to 48 partitions at full speed.

Batches have 16 kB unless the row says otherwise. The certificate has a P-256 key, the controllers use plaintext, and
the scrubber is off. Kafka's JVM is new after each kill, as in production. quiet-partitions counts for 120 s, which is
a multiple of every checkpoint period.
"""
import os
import signal
import statistics
import time
from pathlib import Path

from tests.bench.broker_helpers import wait_for
from tests.bench.cloud.results import Figure, Row, Schedule
from tests.bench.cloud.rows import LARGE_MACHINE
from tests.bench.cloud.testbed import CpuTimes
from tests.bench.secured.testbed import START_TIMEOUT_S, SecuredTestbed, disk_bytes_read, evict_files
from tests.bench.suite.report import progress
from tests.bench.suite.systems import warm_free_memory
from tests.support import resources
from tests.support.record_batch_builder import batch_of

BULK = dict(records=16, record_bytes=1000, max_in_flight=5)  # The Java producer's default batch size and requests in flight.
BULK_BATCH_BYTES = BULK['records'] * BULK['record_bytes']
SMALL_RECORD_BYTES = 200
CLOUD_DISK = dict(latency_ms=1, requests_per_s=3000, mb_per_s=125)
# This is a multiple of the periods of the journal's checkpoints, the high watermark checkpoints and the kernel's write-back.
QUIET_WINDOW_S = 120


def fill(bed, topic, producer_count, size):
    """Writes at least `size` bytes of values, times the scale, and returns their number. Plaintext is faster, and stores the same."""
    size, stored = bed.system.scaled(size), 0
    with resources.scope():
        load = bed.producers(topic, producer_count, 4, max_batches=4, max_bytes=min(size, 100_000_000), is_secured=False, **BULK)
        while stored < size:
            stored += bed.run(60, load).bytes
    return stored


def cpu_per_unit(bed, load, runs, count_units, seconds=2, rounds=3):
    """Yields each run's CPU seconds per unit, as the medians of its rounds."""
    bed.warm_up_jvm(load)
    bed.run(bed.system.scale, load)
    for _ in range(runs):
        results = [bed.run(seconds * bed.system.scale, load) for _ in range(rounds)]
        yield dict(busiest=statistics.median(result.busiest_cpu_s / count_units(result) for result in results),
                   all=statistics.median(result.total_cpu_s / count_units(result) for result in results))


def million_requests(result):
    return result.requests / 1e6


def gigabytes(result):
    return result.bytes / 1e9


def crash(system, runs):
    for _ in range(runs):
        with resources.scope():
            bed = SecuredTestbed(system, 1, 'log.flush.offset.checkpoint.interval.ms=2000')
            node, topic = bed.nodes[0], bed.create_topic(8)
            stored, ends = fill(bed, topic, 8, 1e9), bed.end_offsets(topic)
            time.sleep(8)
            node.kill9()
            evict_files(node, topic.name + '-*/*.log')
            node.start()
            wait_for('the recovery', lambda: bed.end_offsets(topic) == ends, START_TIMEOUT_S)
            yield dict(reads=disk_bytes_read(node) / stored)


def kill_under_load(bed, topic, bytes_per_s, seconds):
    """Returns the high watermarks shortly before the kill."""
    with resources.scope():
        load = bed.producers(topic, 5, 4, max_batches=4, batches_per_s=bed.system.scaled(bytes_per_s / BULK_BATCH_BYTES), **BULK)
        bed.run(seconds - 1, load)
        load.send(60)
        time.sleep(1)
        ends = bed.end_offsets(topic)
        load.process.send_signal(signal.SIGSTOP)  # Its requests stay in flight, but it does not report the closed connections.
        bed.nodes[0].kill9()
    return ends


def wait_until_served(conn, topic, ends):
    """Waits until each partition has acknowledged a new record, and has returned it to a consumer."""
    value, offsets = os.urandom(100), {}

    def produce():
        results = conn.produce(topic.name, dict.fromkeys(ends.keys() - offsets.keys(), batch_of([value])))
        offsets.update((partition, offset) for partition, (error, offset) in results.items() if error == 0)
        return len(offsets) == len(ends)

    conn.sock.settimeout(START_TIMEOUT_S)
    wait_for('an acknowledgement from each partition', produce, START_TIMEOUT_S)
    for partition, offset in offsets.items():
        assert offset >= ends[partition], 'partition %d ended at %d before the kill, and at %d after it' % (partition, ends[partition], offset)
        wait_for('the new record of partition %d' % partition, lambda: value in conn.fetch(topic.name, partition, offset, 1000))


def restart(system, runs):
    bytes_per_s, seconds = 100e6, 6
    bed = SecuredTestbed(system, 1)
    node, topic = bed.nodes[0], bed.create_topic(20)
    fill(bed, topic, 5, 10e9 - bytes_per_s * seconds)
    for _ in range(runs):
        ends = kill_under_load(bed, topic, bytes_per_s, seconds)
        active_bytes = sum(max(folder.glob('*.log')).stat().st_size for folder in Path(node.data).glob(topic.name + '-*'))
        evict_files(node, '**/*')
        start = time.monotonic()
        with bed.log_in(node.start(wait=False)) as conn:
            wait_until_served(conn, topic, ends)
        yield dict(seconds=time.monotonic() - start, read=disk_bytes_read(node) / 1e9, active=active_bytes / 1e9)
        bed.connect_admin()


def metadata(system, runs):
    bed = SecuredTestbed(system, 1)
    topics = [bed.create_topic(100) for _ in range(system.scaled(50))]
    bed.settle()
    load = bed.load('metadata', topics[0], 8 * [(bed.nodes[0], '-', -1, {0: 0})])
    yield from cpu_per_unit(bed, load, runs, million_requests, seconds=1)


def idle_fetch(system, runs):
    bed = SecuredTestbed(system, 1, *LARGE_MACHINE)
    topic, count = bed.create_topic(200), system.scaled(800)
    if bed.is_kafka:
        with resources.scope():
            bed.run(1, bed.consumers(topic, count, 20))
    bed.settle()
    before = bed.cpu_s()
    load = bed.consumers(topic, count, 20, max_wait_ms=500)
    login_us = 1e6 * (bed.cpu_s() - before) / count
    for sample in cpu_per_unit(bed, load, runs, million_requests):
        yield dict(sample, login=login_us)


def prepare_quiet_partitions(system):
    """Returns a node's disk and its producers."""
    bed, count = SecuredTestbed(system, 1, modelled_disks=True), system.scaled(20)
    topic = bed.create_written_topic(100 * count)
    bed.disks[0].write_back()
    bed.set_disk_limits(**CLOUD_DISK)
    return bed.disks[0], bed.producers(topic, count, 100, max_batches=20, fills_requests=True, record_bytes=SMALL_RECORD_BYTES,
                                       batches_per_s=50 * count)


def quiet_partitions(systems):
    """All runs share one window, because it is long, the load is light, and each node has a device of its own."""
    disks, loads = zip(*map(prepare_quiet_partitions, systems))
    stagger_s, warm_up_s, step_s = 5, 2, 10
    steps = systems[0].scaled(QUIET_WINDOW_S / step_s)
    for load in loads:
        load.send(stagger_s + warm_up_s + steps * step_s + 1)
        time.sleep(stagger_s / len(loads))  # The checkpoints of the nodes should not coincide.
    time.sleep(warm_up_s)
    start, counts = time.monotonic(), [[disk.count('writes') for disk in disks]]
    for step in range(1, steps + 1):
        time.sleep(max(0, start + step * step_s - time.monotonic()))
        counts.append([disk.count('writes') for disk in disks])
        progress('  device writes:' + ''.join('%7d' % (after - before) for before, after in zip(*counts[-2:])))
    seconds = time.monotonic() - start
    return [dict(writes=(after - before) / seconds, rate=load.result().mb_per_s * 1e6 / SMALL_RECORD_BYTES)
            for before, after, load in zip(counts[0], counts[-1], loads)]


def small_batches(system, runs):
    bed = SecuredTestbed(system, 3, *LARGE_MACHINE)
    load = bed.producers(bed.create_written_topic(3 * system.scaled(200)), system.scaled(210), max_batches=10, record_bytes=SMALL_RECORD_BYTES)
    yield from cpu_per_unit(bed, load, runs, lambda result: result.bytes / SMALL_RECORD_BYTES / 1e6, seconds=5, rounds=2)


def replay(system, runs):
    bed = SecuredTestbed(system, 1)
    topic = bed.create_topic(12)
    fill(bed, topic, 3, 2e8)
    time.sleep(3)  # Barnabas does not check the CRC of the records of the last two seconds.
    yield from cpu_per_unit(bed, bed.consumers(topic, 3, 4, rewinds_at_end=True), runs, gigabytes)


def copy_new_topic(bed):
    """Returns the CPU seconds per GB that the leader and the new follower take."""
    topic = bed.create_topic(12, replicas=1, configs=[('min.insync.replicas', '1')])
    stored = fill(bed, topic, 3, 6e8)
    time.sleep(3)
    evict_files(bed.nodes[0], topic.name + '-*/*.log')
    bed.settle()
    with warm_free_memory(2 * stored):
        before = list(map(CpuTimes, bed.nodes))
        moves = [dict(PartitionIndex=index, Replicas=[1, 2]) for index in range(12)]
        bed.call_until_success('AlterPartitionReassignments', 0, TimeoutMs=30000, Topics=[dict(Name=topic.name, Partitions=moves)])
        wait_for('the copy', lambda: all(len(isr) == 2 for _, isr in bed.admin.partitions(topic.name).values()), 300)
        leader, follower = (1e9 * (CpuTimes(node).total - start.total) / stored for node, start in zip(bed.nodes, before))
    return dict(leader=leader, follower=follower)


def rebuild(system, runs):
    bed = SecuredTestbed(system, 2)
    if bed.is_kafka:
        copy_new_topic(bed)
    for _ in range(runs):
        yield copy_new_topic(bed)


def cloud_cpu(system, runs):
    bed = SecuredTestbed(system, 1, modelled_disks=True)
    topic = bed.create_written_topic(system.scaled(300))
    bed.set_disk_limits(**CLOUD_DISK)
    load = bed.producers(topic, 6, max_batches=60, batches_per_s=system.scaled(50e6 / BULK_BATCH_BYTES), **BULK)
    bed.warm_up_jvm(load)
    for _ in range(runs):
        with warm_free_memory(system.scaled(1 << 30)):
            bed.run(2, load)
            result = bed.run(8 * system.scale, load)
        yield dict(all=result.total_cpu_s / gigabytes(result), p50=result.p50_ms, throughput=result.mb_per_s)


def bulk(system, runs):
    bed = SecuredTestbed(system, 3, *LARGE_MACHINE)
    load = bed.producers(bed.create_topic(48, leaders=3), 24, max_batches=4, max_bytes=system.scaled(100e6), **BULK)
    with warm_free_memory(system.scaled(1 << 30)):
        yield from cpu_per_unit(bed, load, runs, gigabytes)


def cpu_figures(title, busiest_target=None, all_target=None):
    return dict(busiest=Figure(title + ': busiest thread', 'CPU µs', busiest_target), all=Figure(title + ': all threads', 'CPU µs', all_target))


ROWS = {
    'crash': Row(crash, dict(reads=Figure('Start after a crash: disk reads', 'per stored byte', 0.15))),
    'restart': Row(restart, schedule=Schedule.ONE_CLUSTER, figures=dict(
        seconds=Figure('Killed under load: until all partitions serve', 's', kafka_target=0.1),
        read=Figure('Killed under load: disk reads', 'GB'),
        active=Figure('Killed under load: size of the active segments', 'GB'))),
    'metadata': Row(metadata, cpu_figures('Metadata of 5,000 partitions', busiest_target=0.2)),
    'quiet-partitions': Row(quiet_partitions, has_modelled_disks=True, schedule=Schedule.CONCURRENT, figures=dict(
        writes=Figure('2,000 quiet partitions: device writes', 'per second', 0.45),
        rate=Figure('2,000 quiet partitions: achieved rate', 'records/s', more_is_better=True))),
    'idle-fetch': Row(idle_fetch, dict(cpu_figures('Idle Fetch of 20 partitions', busiest_target=0.5),
                                       login=Figure('TLS and SCRAM login', 'CPU µs', 1.05))),
    'small-batches': Row(small_batches, cpu_figures('One-record batch, three replicas', all_target=0.8)),
    'replay': Row(replay, dict(all=Figure('Replay of cached records', 'CPU s/GB', 0.8))),
    'rebuild': Row(rebuild, dict(leader=Figure('Rebuilding a replica: leader', 'CPU s/GB', 0.8),
                                 follower=Figure('Rebuilding a replica: follower', 'CPU s/GB'))),
    'cloud-cpu': Row(cloud_cpu, has_modelled_disks=True, figures=dict(
        all=Figure('3,000 IOPS, 50 MB/s: all threads', 'CPU s/GB', 0.8),
        p50=Figure('3,000 IOPS, 50 MB/s: latency', 'p50 ms'),
        throughput=Figure('3,000 IOPS, 50 MB/s: achieved rate', 'MB/s', more_is_better=True))),
    'bulk': Row(bulk, dict(all=Figure('16 kB batches, three replicas', 'CPU s/GB', 1.05)), is_default=False),
}
