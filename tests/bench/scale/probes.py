"""Context managers that watch a LargeCluster during an event. Most add their results to the dictionary `values`."""
import contextlib
import math
import re
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from tests.bench.scale.large_cluster import POLL_S, PROBE_TOPIC
from tests.bench.suite.workloads import percentile
from tests.support.record_batch_builder import batch

RECORDS_PER_S = 100


@contextlib.contextmanager
def cost(cluster, values, prefix=''):
    cpu_s, start = cluster.cpu_s(), time.monotonic()
    yield
    values.update({prefix + 'time_s': time.monotonic() - start, prefix + 'cpu_s': cluster.cpu_s() - cpu_s})


@contextlib.contextmanager
def other_producer(cluster, values):
    """Produces to a partition on each node. Latency counts from a record's scheduled time, so a stall counts for all that it delays."""
    def send_until_error(conn, index, latencies):
        while (due := start + len(latencies) * interval_s + index / RECORDS_PER_S) < end:
            time.sleep(max(0, due - time.monotonic()))
            count = 1 + max(0, int((min(time.monotonic(), end) - due) / interval_s))
            if conn.produce(PROBE_TOPIC, {index: record if count == 1 else batch(count, 10)})[index][0]:
                return False
            now = time.monotonic()
            latencies += [now - due - i * interval_s for i in range(count)]
        return True

    def produce(index):
        latencies = []
        while time.monotonic() < end + cluster.timeout_s:
            with contextlib.suppress(ConnectionError):
                with cluster.connect() as conn:
                    leader = conn.leaders(PROBE_TOPIC)[PROBE_TOPIC, index]
                if leader > 0:
                    with cluster.connect(cluster.fixture.broker(leader)) as conn:
                        if send_until_error(conn, index, latencies):
                            return latencies
            time.sleep(2 * POLL_S)
        raise TimeoutError("the other producer's records were not acknowledged")

    start, end, interval_s, record = time.monotonic(), math.inf, cluster.replicas / RECORDS_PER_S, batch(1, 10)
    with ThreadPoolExecutor() as pool:
        results = pool.map(produce, range(cluster.replicas))
        try:
            yield
            end = time.monotonic()
            values['p99_ms'] = 1000 * percentile(sorted(sum(results, [])), 99)
        finally:
            end = -math.inf


def read_turns(cluster, node):
    """Returns the longest turn of a node's event loop, and {bound: the number of longer turns}, in ms of CPU time."""
    body = cluster.scrape(node)
    buckets = re.findall(rb'barnabas_event_loop_turn_cpu_seconds_bucket\{le="(.*)"\} (\d+)', body)
    longest_s = float(re.search(rb'\nbarnabas_event_loop_longest_turn_cpu_seconds (\S+)', body)[1])
    return 1000 * longest_s, {1000 * float(bound): int(buckets[-1][1]) - int(count) for bound, count in buckets}


@contextlib.contextmanager
def longest_turn(cluster, values):
    """The result is exact if the turn was logged or is its node's longest so far, and otherwise the bound of a histogram bucket."""
    if cluster.is_kafka:
        yield
        return
    before = {node: read_turns(cluster, node)[1] for node in cluster.live}
    log_sizes = {node.log_path: len(node.log()) for node in cluster.nodes}
    yield
    turns_ms = [int(ms) for node in cluster.nodes
                for ms in re.findall(r'held the event loop for (\d+) ms', node.log()[log_sizes.get(node.log_path, 0):])]
    for node in [] if turns_ms else cluster.live:
        longest_ms, after = read_turns(cluster, node)
        turns_ms.append(min([longest_ms, *(bound for bound in after if after[bound] == before.get(node, {}).get(bound, 0))]))
    values['turn_ms'] = max(turns_ms)


@contextlib.contextmanager
def profile(path, processes):
    """Records the processes with perf, unless `path` is None."""
    if path is None:
        yield
        return
    pids = ','.join(str(process.pid) for process in processes)
    with subprocess.Popen(['perf', 'record', '--quiet', '--no-buildid', '--no-bpf-event', '-g', '-F', '999', '-o', path, '-p', pids]) as perf:
        try:
            yield
        finally:
            perf.send_signal(signal.SIGINT)
