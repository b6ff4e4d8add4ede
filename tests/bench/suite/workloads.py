"""The workloads that run on Barnabas, Apache Kafka and the floor, with librdkafka as the client."""
import dataclasses
import os

from systems import ALWAYS, NEVER, OWN_DEFAULT, run_client

CPU_PER_GB, CPU_PER_REQUEST, P50, PERCENTILES = 'CPU s/GB', 'CPU µs', 'p50 µs', 'µs'
LATENCY_PERCENTILES = (50, 75, 90, 95, 99, 99.5, 99.9)
NO_LINGER = ('linger.ms=0',)


def percentile(ordered, percent):
    return ordered[int(len(ordered) * percent / 100)]


@dataclasses.dataclass
class Workload:
    title: str
    unit: str
    target: float  # The least acceptable ratio of Kafka's cost to ours, or None.
    mode: str  # The mode of bench_client.
    count: int
    record_bytes: int = 1000
    settings: tuple = ()  # For librdkafka.
    partitions: int = 1
    nodes: int = 1
    flush: str = NEVER

    def measure(self, system, scale):
        """Runs the workload once, with `scale` times its usual count, and returns the cost in self.unit."""
        count = max(1, int(self.count * scale))
        with system.topic(self.partitions, self.flush) as topic:
            arguments = (topic, self.partitions, count, self.record_bytes)
            os.sync()  # Otherwise this run would pay for writing back the previous one.
            if self.mode == 'consume':
                run_client(system.address, 'produce', *arguments)
            before = system.cpu_s()
            latencies = run_client(system.address, self.mode, *arguments, *self.settings)
            cpu_s = system.cpu_s() - before
        if self.unit == PERCENTILES:
            return [percentile(latencies, percent) for percent in LATENCY_PERCENTILES]
        if self.unit == P50:
            return percentile(latencies, 50)
        return cpu_s / count * (1e6 if self.unit == CPU_PER_REQUEST else 1e9 / self.record_bytes)


WORKLOADS = {
    'one': Workload('One record per request', CPU_PER_REQUEST, 5, 'rounds', 8000, settings=NO_LINGER),
    'one-durable': Workload('One record, both fsync', P50, 2.5, 'rounds', 1500, settings=NO_LINGER, flush=ALWAYS),
    'one-defaults': Workload('One record, only Barnabas fsyncs', P50, None, 'rounds', 1500, settings=NO_LINGER, flush=OWN_DEFAULT),
    'wide-durable': Workload('One record to each of 64 partitions, both fsync', P50, 12, 'rounds', 40, settings=NO_LINGER,
                             partitions=64, flush=ALWAYS),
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
