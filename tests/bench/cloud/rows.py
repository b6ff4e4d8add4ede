"""The workloads and their targets. A row's function starts a cluster, and yields {figure: value} for each run.

- distance (3 nodes): The round trip between brokers is 30 ms, the clients are next to the leader, and
  `num.replica.fetchers` is 4. One producer pauses for 6 ms after each acknowledgement; 50 send 500 records/s in
  total; 24 send 100 kB batches at full speed.
- distance-packets (3 nodes): The same over delayed packets instead of a proxy.
- device-waits (3 nodes): Each device request takes 50 ms, so the median latency counts the requests that an
  acknowledgement waits for in sequence.
- cloud-disk (1 node): 16 kB batches go to 300 partitions, at 10, then 30, then 50 MB/s. The device has a latency of 1
  ms, and admits 3,000 requests/s and 125 MB/s.
- cloud-bandwidth (1 node): 16 kB batches go at full speed to 16, and to 300, partitions on the same device. The figure is
  the acknowledged bytes as a share of its bandwidth. Kafka's bytes are written back all the time, and count once they are.
- write-cpu (3 nodes): 300 producers send one 100 B record per request to 96 partitions. Then 300 groups commit four
  offsets per request.
- fetch-cpu (1 node): 200 consumers each follow four of 32 partitions, which receive 2,000 records/s.
- cold-reads (1 node): 16 consumers each read a partition that is not in the page cache. Each device request takes 20
  ms.

The proxy of `distance` hides TCP windows. In distance-packets, each node has a network namespace, the MTU is 9,000,
and the congestion control is the host's. A modelled disk takes requests of at most 256 KiB. The CPU rows keep their
data in $TMPDIR, use three network threads, and sum the times of the nodes. If a producer falls behind its rate, the
delay counts as latency.
"""
import concurrent.futures
import functools
import statistics
import time

from tests.bench.cloud.hardware import PacketLinks, ProxyLinks
from tests.bench.cloud.results import Figure, Row
from tests.bench.cloud.testbed import Testbed
from tests.bench.suite.systems import warm_free_memory
from tests.support import resources
from tests.support.cluster import ALWAYS_OFFLOAD

ROUND_TRIP_MS = 30
LARGE_MACHINE = ('num.network.threads=3', ALWAYS_OFFLOAD)  # As on a busy node with three or more cores.


def distance(links, system, runs):
    bed = Testbed(system, 3, 'num.replica.fetchers=4', links=links, round_trip_ms=ROUND_TRIP_MS)
    topic = bed.create_topic(1)
    bed.create_topic(48)  # Idle partitions keep every fetcher in use.
    steady = bed.producers(topic, 50, batches_per_s=500)
    paused = bed.producers(topic, 1, pause_ms=6)
    bulk = bed.producers(topic, 24, records=100, record_bytes=1000, max_in_flight=5, max_bytes=250_000_000)
    if bed.is_kafka:
        bed.links.set_round_trip(0)  # At 33 Fetch requests a second, the JVM would take minutes to compile their path.
        bed.run(0.1, bulk)
        bed.warm_up_jvm(bed.producers(topic, 4, records=4))
        bed.links.set_round_trip(ROUND_TRIP_MS)
    bed.run(2, steady)
    for _ in range(runs):
        latencies = dict(steady=bed.run(3, steady).p50_ms, paused=bed.run(2, paused).p50_ms)
        with warm_free_memory(1 << 30):
            bed.run(links.SLOW_START_S, bulk)
            yield dict(latencies, throughput=bed.run(3, bulk).mb_per_s)


def device_waits(system, runs):
    """Each device request takes so long that other costs vanish, and the JVM needs no long warm-up."""
    request_ms = 50
    bed = Testbed(system, 3, modelled_disks=True)
    small = bed.producers(bed.create_topic(1), 20, batches_per_s=16)
    large = bed.producers(bed.create_topic(3), 1, max_batches=3, records=200, record_bytes=1000, max_bytes=20_000_000)
    for _ in range(5 if bed.is_kafka else 1):
        bed.run(1, small, large)
    bed.wait_for_idle_disks()
    bed.set_disk_limits(latency_ms=request_ms)
    for _ in range(runs):
        yield dict(large=bed.run(3, large).p50_ms / request_ms, small=bed.run(3, small, large).p50_ms / request_ms)


def produce_to_cloud_disk(bed, topic, mb_per_s):
    """Without syncs, the writes include the write-back of the round's records, which the kernel would start only after the round."""
    disk = bed.disks[0]

    def count_writes():
        if not bed.system.syncs:
            disk.write_back()
        return disk.count('writes')

    # The batch size and the requests in flight are the Java producer's defaults.
    load = bed.producers(topic, 6, records=16, record_bytes=1000, max_in_flight=5, max_batches=60, batches_per_s=mb_per_s * 1000 // 16)
    bed.run(1, load)
    before = count_writes()
    result = bed.run(7, load)
    result.writes_per_s = (count_writes() - before) / result.seconds
    return result


def cloud_disk(system, runs):
    bed = Testbed(system, 1, modelled_disks=True)
    topic = bed.create_topic(300)
    bed.run(1, bed.producers(topic, 1, max_batches=300, max_bytes=60_000))
    if bed.is_kafka:
        bed.warm_up_jvm(bed.producers(topic, 6, records=16, record_bytes=100, max_in_flight=5, max_batches=2, batches_per_s=6000))
        bed.disks[0].write_back()
    bed.wait_for_idle_disks()
    bed.set_disk_limits(latency_ms=1, requests_per_s=3000, mb_per_s=125)
    for _ in range(runs):
        with warm_free_memory(1 << 30):
            light, _, heavy = (produce_to_cloud_disk(bed, topic, mb_per_s) for mb_per_s in (10, 30, 50))
        yield dict(p50=heavy.p50_ms, writes=heavy.writes_per_s, throughput=heavy.mb_per_s, p99=light.p99_ms)


def cloud_bandwidth(system, runs):
    mb_per_s = 125
    erases_at_once = 'log.segment.delete.delay.ms=0' if system.software.is_kafka else 'deleted.topic.retention.ms=0'
    bed = Testbed(system, 1, erases_at_once, modelled_disks=True)
    disk = bed.disks[0]

    def measure_share(partitions):
        topic = bed.create_topic(partitions)
        load = bed.producers(topic, 16, records=16, record_bytes=1000, max_in_flight=5, max_batches=16, max_bytes=1_000_000_000)
        bed.run(1, bed.producers(topic, 1, max_batches=partitions, max_bytes=60_000))
        bed.wait_for_idle_disks()
        bed.set_disk_limits(latency_ms=1, requests_per_s=3000, mb_per_s=mb_per_s)
        bed.run(2, load)
        disk.write_back()
        began_s = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            run = pool.submit(bed.run, 7, load)
            while bed.is_kafka and not run.done():
                disk.write_back()
            result = run.result()
        disk.write_back()
        share = result.bytes / (time.monotonic() - began_s) / (mb_per_s * 1e6)
        bed.set_disk_limits()
        bed.delete_topic(topic)
        return share

    for _ in range(runs):
        yield dict(few=measure_share(16), many=measure_share(300))


def cpu_per_request(bed, name, runs, *loads):
    """Returns each run's microseconds per successful request of the first load. They are the medians of three rounds."""
    bed.warm_up_jvm(*loads)
    bed.run(1.5, *loads)
    samples = []
    for _ in range(runs):
        rounds = [bed.run(1, *loads) for _ in range(3)]
        samples.append({name: statistics.median(1e6 * result.busiest_cpu_s / result.requests for result in rounds),
                        name + '_total': statistics.median(1e6 * result.total_cpu_s / result.requests for result in rounds)})
    resources.close_all(loads)
    return samples


def write_cpu(system, runs):
    bed = Testbed(system, 3, *LARGE_MACHINE)
    topic = bed.create_topic(96, leaders=3)
    produces = cpu_per_request(bed, 'produce', runs, bed.producers(topic, 300, max_in_flight=5))
    commits = cpu_per_request(bed, 'commit', runs, bed.committers(topic, 300, partitions_each=4))
    for produce, commit in zip(produces, commits):
        yield produce | commit


def fetch_cpu(system, runs):
    bed = Testbed(system, 1, *LARGE_MACHINE)
    topic = bed.create_topic(32)
    producers = bed.producers(topic, 4, record_bytes=1000, max_in_flight=5, max_batches=8, batches_per_s=2000)
    yield from cpu_per_request(bed, 'fetch', runs, bed.consumers(topic, 200, partitions_each=4), producers)


def cold_reads(system, runs):
    """By Little's law, the reads in flight are their rate times their duration."""
    request_ms = 20
    bed = Testbed(system, 1, *LARGE_MACHINE, modelled_disks=True)
    topic = bed.create_topic(16)
    bed.run(60, bed.producers(topic, 1, records=500, record_bytes=1000, max_in_flight=2, max_bytes=200_000_000))
    if bed.is_kafka:
        bed.run(3, bed.consumers(topic, 160, partitions_each=1, stops_at_end=True))
    for _ in range(runs):
        time.sleep(3)  # Barnabas assumes that the records of the last two seconds are cached.
        bed.evict(topic, tail_bytes=2 << 20)
        bed.set_disk_limits(latency_ms=request_ms)
        before = bed.disks[0].count('reads')
        result = bed.run(3, bed.consumers(topic, 16, partitions_each=1, stops_at_end=True))
        yield dict(reads=(bed.disks[0].count('reads') - before) / result.seconds * request_ms / 1000, throughput=result.mb_per_s)


def distance_figures(title):
    return dict(paused=Figure(title + ': after a pause', 'p50 ms', 0.6, kafka_target=1.1),
                steady=Figure(title + ': 500 records/s', 'p50 ms', 0.7, kafka_target=1),
                throughput=Figure(title + ': one partition', 'MB/s', 2, kafka_target=1, more_is_better=True))


def cpu_figures(name, title):
    return {name: Figure(title + ': busiest thread', 'CPU µs', 0.65), name + '_total': Figure(title + ': all threads', 'CPU µs', 1)}


ROWS = {
    'distance': Row(functools.partial(distance, ProxyLinks), distance_figures('30 ms apart')),
    'distance-packets': Row(functools.partial(distance, PacketLinks), distance_figures('30 ms apart, delayed packets'), is_default=False),
    'device-waits': Row(device_waits, has_modelled_disks=True, figures=dict(
        small=Figure("Small records beside another topic's large batches", 'device waits', 0.4),
        large=Figure('200 kB to each of three partitions', 'device waits', 0.45))),
    'cloud-disk': Row(cloud_disk, has_modelled_disks=True, figures=dict(
        p50=Figure('3,000 IOPS, 50 MB/s: latency', 'p50 ms', 0.3),
        writes=Figure('3,000 IOPS, 50 MB/s: device writes', 'per second', 0.6),
        throughput=Figure('3,000 IOPS, 50 MB/s: achieved rate', 'MB/s', more_is_better=True),
        p99=Figure('3,000 IOPS, 10 MB/s: latency', 'p99 ms', 0.25))),
    'cloud-bandwidth': Row(cloud_bandwidth, has_modelled_disks=True, figures=dict(
        few=Figure('125 MB/s, 16 partitions: records', 'of the bandwidth', more_is_better=True),
        many=Figure('125 MB/s, 300 partitions: records', 'of the bandwidth', more_is_better=True))),
    'write-cpu': Row(write_cpu, cpu_figures('produce', 'Produce') | cpu_figures('commit', 'Offset commit')),
    'fetch-cpu': Row(fetch_cpu, cpu_figures('fetch', 'Fetch')),
    'cold-reads': Row(cold_reads, has_modelled_disks=True, figures=dict(
        reads=Figure('16 cold consumers: device reads', 'in flight', 3, more_is_better=True),
        throughput=Figure('16 cold consumers: throughput', 'MB/s', more_is_better=True))),
}
