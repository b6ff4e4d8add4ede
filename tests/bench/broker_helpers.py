"""Helpers for single-broker benchmarks: start a broker and measure its resource use."""
import contextlib
import glob
import os
import statistics
import tempfile

from tests.support import cluster, resources
from tests.support.cluster import Broker, read
from tests.support.java import BENCHMARK_JVM_OPTIONS
from tests.support.software import Barnabas, Kafka

BENCHMARK_KAFKA = Kafka(jvm_options=BENCHMARK_JVM_OPTIONS)


def wait_for(description, condition, seconds=60):
    """Polls at a fixed rate, because some waits are timed."""
    return cluster.wait_for(description, condition, seconds, max_pause_s=0.02)


@contextlib.contextmanager
def broker(binary, *settings):
    """Runs a temporary broker with its data under the current directory. Yields (process, address, data
    directory).
    """
    with tempfile.TemporaryDirectory(prefix='barnabas-bench.', dir='.') as data, resources.scope():
        node = Broker(*settings, software=Barnabas(binary), data_dir=data).start()
        yield node.process, node.address, data


def cpu_us(broker):
    """Returns the CPU time of a cluster fixture's broker, without that of a JIT compiler."""
    return sum(int(read(task + '/schedstat').split()[0]) / 1000
               for task in glob.glob('/proc/%d/task/*' % broker.process.pid) if 'CompilerThre' not in read(task + '/comm'))


def report(name, unit, pairs, names=('Kafka', 'Barnabas')):
    """Prints the medians of pairs of measurements, and the ratio of the second to the first."""
    ratios = [ours / theirs for theirs, ours in pairs]
    theirs, ours = map(statistics.median, zip(*pairs))
    print('%-24s %s %7.1f %s  %s %7.1f %s  ratio %.2f (%.2f to %.2f)' % (
        name, names[0], theirs, unit, names[1], ours, unit, statistics.median(ratios), min(ratios), max(ratios)), flush=True)


class Usage:
    """Reads the CPU seconds and disk bytes read of the whole broker and of its event-loop thread."""

    def __init__(self, pid):
        self.pid = pid

    def cpu(self, path):
        """Returns a thread's CPU seconds. schedstat counts nanoseconds, whereas stat counts 10 ms ticks."""
        with open(path) as schedstat:
            return int(schedstat.read().split()[0]) / 1e9

    def read_bytes(self, path):
        with open(path) as io:
            return int([line for line in io if line.startswith('read_bytes')][0].split()[1])

    def now(self):
        whole = '/proc/%d/' % self.pid
        loop = whole + 'task/%d/' % self.pid
        tasks = whole + 'task/'
        return (sum(self.cpu(tasks + task + '/schedstat') for task in os.listdir(tasks)), self.cpu(loop + 'schedstat'),
                self.read_bytes(whole + 'io'), self.read_bytes(loop + 'io'))
