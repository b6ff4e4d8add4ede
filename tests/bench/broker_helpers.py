"""Helpers for single-broker benchmarks: start a broker, measure its resource use and build record batches."""
import contextlib
import glob
import os
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time

from tests.support import kafka_client as admin
from tests.support.cluster import read
from tests.support.record_batch_builder import batch


def free_port():
    with socket.socket() as sock:
        sock.bind(('127.0.0.1', 0))
        return sock.getsockname()[1]


@contextlib.contextmanager
def broker(binary, *settings):
    """Runs a temporary broker with its data under the current directory. Yields (process, address, data
    directory).
    """
    data = tempfile.mkdtemp(prefix='barnabas-bench.', dir='.')
    address = '127.0.0.1:%d' % free_port()
    command = [binary, '--data-dir', data]
    for setting in ('listeners=PLAINTEXT://' + address,) + settings:
        command += ['--set', setting]
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        end = time.monotonic() + 30
        while True:
            try:
                admin.Conn(address).sock.close()
                break
            except OSError:
                if time.monotonic() > end or process.poll() is not None:
                    sys.exit('the broker did not start')
                time.sleep(0.05)
        yield process, address, data
    finally:
        process.kill()
        process.wait()
        shutil.rmtree(data)


def cpu_us(broker):
    """Returns the CPU time of a cluster fixture's broker, without that of a JIT compiler."""
    return sum(int(read(task + '/schedstat').split()[0]) / 1000
               for task in glob.glob('/proc/%d/task/*' % broker.process.pid) if 'CompilerThre' not in read(task + '/comm'))


def report(name, unit, pairs):
    """Prints the medians of (Kafka's, Barnabas's) measurements."""
    ratios = [ours / theirs for theirs, ours in pairs]
    theirs, ours = map(statistics.median, zip(*pairs))
    print('%-24s Kafka %7.1f %s  Barnabas %7.1f %s  ratio %.2f (%.2f to %.2f)' % (
        name, theirs, unit, ours, unit, statistics.median(ratios), min(ratios), max(ratios)), flush=True)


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
