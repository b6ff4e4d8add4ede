"""The workloads that run on Barnabas, Apache Kafka and the floor, with librdkafka as the client unless stated.

The commit-* rows use a bare client, which sends librdkafka's requests, encoded in advance, from one thread. The java
row uses Kafka's producer with random keys, and its latency includes the default linger.ms of 5. The other program in
commit-16-busy never syncs; in commit-16-write-back it starts the write-back itself.
"""
import contextlib
import dataclasses
import os

from tests.bench.suite.file_systems import other_writer
from tests.bench.suite.systems import ALWAYS, NEVER, OWN_DEFAULT, run_bare_client, run_client, run_java_client

CPU_PER_GB, CPU_PER_REQUEST, P50, P99, PERCENTILES = 'CPU s/GB', 'CPU µs', 'p50 µs', 'p99 µs', 'µs'
LATENCY_PERCENTILES = (50, 75, 90, 95, 99, 99.5, 99.9)
NO_LINGER = ('linger.ms=0',)


def percentile(ordered, percent):
    return ordered[int(len(ordered) * percent / 100)]


@dataclasses.dataclass
class Workload:
    title: str
    unit: str
    target: float  # The least acceptable ratio of Kafka's cost to ours, or None.
    mode: str  # The mode of bench_client, or 'bare' or 'java=RATE' for the other clients.
    count: int
    record_bytes: int = 1000
    settings: tuple = ()  # For librdkafka.
    partitions: int = 1
    nodes: int = 1
    flush: str = NEVER
    baseline_target: float = None  # The least acceptable ratio of the baseline's cost to ours.
    neighbour: object = None  # Returns a context manager that runs another program during the measurement.
    neighbour_limit: float = None  # The greatest acceptable ratio of our cost with the neighbour to that without it.

    @property
    def syncs(self):
        return self.flush != NEVER

    def run_client(self, address, topic, partitions, count, record_bytes):
        if self.mode == 'bare':
            return run_bare_client(address, topic, partitions, count, record_bytes)
        if self.mode.startswith('java='):
            return run_java_client(address, topic, count, record_bytes, self.mode.removeprefix('java='))
        return run_client(address, self.mode, topic, partitions, count, record_bytes, *self.settings)

    def measure(self, system, scale):
        """Runs the workload once, with `scale` times its usual count, and returns the cost in self.unit."""
        count = max(1, int(self.count * scale))
        with system.topic(self.partitions, self.flush) as topic:
            arguments = (topic, self.partitions, count, self.record_bytes)
            os.sync()  # Otherwise this run would pay for writing back the previous one.
            if self.mode == 'consume':
                run_client(system.address, 'produce', *arguments)
            before = system.cpu_s()
            with (self.neighbour or contextlib.nullcontext)():
                latencies = self.run_client(system.address, *arguments)
            cpu_s = system.cpu_s() - before
        if self.unit == PERCENTILES:
            return [percentile(latencies, percent) for percent in LATENCY_PERCENTILES]
        if self.unit in (P50, P99):
            return percentile(latencies, 50 if self.unit == P50 else 99)
        return cpu_s / count * (1e6 if self.unit == CPU_PER_REQUEST else 1e9 / self.record_bytes)


WORKLOADS = {
    'one': Workload('One record per request', CPU_PER_REQUEST, 5, 'rounds', 8000, settings=NO_LINGER),
    'one-durable': Workload('One record, both fsync', P50, 2.5, 'rounds', 1500, settings=NO_LINGER, flush=ALWAYS),
    'one-defaults': Workload('One record, only Barnabas fsyncs', P50, None, 'rounds', 1500, settings=NO_LINGER, flush=OWN_DEFAULT),
    'large-durable': Workload('One record of 200 KB, both fsync', P50, None, 'rounds', 500, settings=NO_LINGER, record_bytes=200_000, flush=ALWAYS),
    '1kb-durable': Workload('Produce 1 KB records, both fsync', CPU_PER_GB, None, 'produce', 300_000, flush=ALWAYS),
    'wide-durable': Workload('One record to each of 64 partitions, both fsync', P50, 12, 'rounds', 40, settings=NO_LINGER,
                             partitions=64, flush=ALWAYS),
    'commit-one': Workload('One record, bare client, only Barnabas fsyncs', P50, None, 'bare', 500, flush=OWN_DEFAULT, baseline_target=2),
    'commit-16': Workload('One record to each of 16 partitions, bare client, only Barnabas fsyncs', P50, None, 'bare', 300,
                          partitions=16, flush=OWN_DEFAULT, baseline_target=2),
    'commit-16-busy': Workload('16 partitions while another program writes 40 MB/s', P99, None, 'bare', 1000, partitions=16,
                               flush=OWN_DEFAULT, neighbour=lambda: other_writer(starts_write_back=False), neighbour_limit=1.5),
    'commit-16-write-back': Workload('16 partitions while the disk writes back 40 MB/s of another program', P99, None, 'bare', 1000,
                                     partitions=16, flush=OWN_DEFAULT, neighbour=lambda: other_writer(starts_write_back=True)),
    'java': Workload('Java producer on its defaults, 5,000 records/s to 100 partitions, only Barnabas fsyncs', P99, 1, 'java=5000', 30_000,
                     partitions=100, flush=OWN_DEFAULT),
    '16k': Workload('Produce in 16 KiB batches', CPU_PER_GB, 5, 'produce', 300_000, settings=('batch.size=16384',)),
    '1kb': Workload('Produce 1 KB records', CPU_PER_GB, 4, 'produce', 500_000),
    '100b': Workload('Produce 100 B records', CPU_PER_GB, 5, 'produce', 2_000_000, record_bytes=100),
    'lz4': Workload('Produce with lz4', CPU_PER_GB, 2.5, 'produce', 400_000, settings=('compression.type=lz4',)),
    # With its default queue limits, librdkafka stops fetching for a second whenever the queue fills.
    'consume': Workload('Consume from the page cache', CPU_PER_GB, 4, 'consume', 500_000,
                        settings=('queued.min.messages=10000000', 'queued.max.messages.kbytes=2000000')),
    'rate': Workload('2,000 records/s, neither fsyncs', PERCENTILES, None, 'rate=2000', 3000, settings=NO_LINGER),
    # At a higher rate, Kafka's queue may grow for as long as the run lasts.
    'rate-durable': Workload('500 records/s, both fsync', PERCENTILES, None, 'rate=500', 2000, settings=NO_LINGER, flush=ALWAYS),
    'rf3-one': Workload('Three replicas, one record, only Barnabas fsyncs', P50, 1.5, 'rounds', 3000, settings=NO_LINGER,
                        nodes=3, flush=OWN_DEFAULT),
    'rf3-1kb': Workload('Three replicas, produce 1 KB records', CPU_PER_GB, 4, 'produce', 300_000, nodes=3),
}
# The JIT compiler optimizes a method after about 15,000 calls.
JVM_WARM_UP = Workload('', P50, None, 'rounds', 20_000, settings=NO_LINGER)
