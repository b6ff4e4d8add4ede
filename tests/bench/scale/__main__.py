"""Measures how the cost of creating topics, failing over, restarting and monitoring grows with the number of partitions.

Each run adds to samples.jsonl in build/bench/scale, and the tables show the medians of all its samples. Remove that
directory after changing the code.
"""
import argparse
import contextlib
import json
import os
import resource
import shutil
import signal
import sys
import tempfile
import traceback

from tests.bench.scale import probes, rows, summary
from tests.bench.scale.large_cluster import TOPIC_PARTITIONS, LargeCluster
from tests.bench.suite import file_systems, systems
from tests.bench.suite.report import alternate, progress
from tests.support.programs import BARNABAS, BARNABASD

KAFKA_MAX_SIZE = 10_000
CONTROLLER_ROW_NODES, CONTROLLER_ROW_SIZE = 30, 10_000
# With this setting, a few idle seconds stand for the minutes in which a real log has been idle.
FREQUENT_CHECKPOINTS = 'log.flush.offset.checkpoint.interval.ms=2000'


def parse_options():
    parser = argparse.ArgumentParser(prog='tests/bench/run.sh scale', description=__doc__)
    add = parser.add_argument
    add('rows', nargs='*', metavar='ROW', help='the rows to run (default: all): ' + ', '.join(rows.ALL))
    add('--sizes', type=lambda value: [int(size) for size in value.split(',')], default='3000,10000,30000,100000', metavar='N,...',
        help='the numbers of partitions (default: %(default)s)')
    add('--written', type=int, default=0, metavar='PERCENT', help='the share of the partitions that get a record after creation (default: 0)')
    add('--pairs', type=int, default=1, help='the number of runs on each system; 0 only reports earlier results (default: 1)')
    add('--no-kafka', action='store_true', help='leave out Apache Kafka, which otherwise runs up to %d partitions' % KAFKA_MAX_SIZE)
    add('--only', choices=summary.SYSTEMS, help='run only this system')
    add('--barnabasd', default=BARNABASD, metavar='FILE', help='the broker to measure')
    add('--console', default=BARNABAS, metavar='FILE', help='the console to measure')
    add('--baseline', metavar='FILE', help='the earlier barnabasd (run.sh builds commit 62735d98)')
    add('--baseline-console', metavar='FILE', help='the earlier console (default: the one in the build tree of --baseline)')
    add('--set', action='append', default=[], metavar='KEY=VALUE', help='a setting for the broker to measure')
    add('--data', default='/dev/shm', metavar='DIR', help="where to keep the nodes' data (default: %(default)s)")
    add('--disk', default='/var/tmp', metavar='DIR', help='the same for a recovering node and for old-data (default: %(default)s)')
    add('--idle-seconds', type=float, default=6, metavar='S', help='how long most logs are idle before a recovery (default: %(default)s)')
    add('--timeout', type=int, default=300, metavar='S', help='the longest wait for one step (default: %(default)s)')
    add('--programs', default=systems.PROGRAMS, metavar='DIR', help='the location of bench_client, which old-data needs')
    add('--output', metavar='DIR', help="adds the results to those in DIR, and keeps the tables, the plot and the nodes' messages there")
    add('--perf', action='store_true', help='records a profile of each row in --output')
    options = parser.parse_intermixed_args()
    options.rows = options.rows or list(rows.ALL)
    if set(options.rows) - set(rows.ALL):
        parser.error('unknown row; choose from ' + ', '.join(rows.ALL))
    if any(size <= 0 or size % TOPIC_PARTITIONS for size in options.sizes) or not 0 <= options.written <= 100:
        parser.error('--sizes must be positive multiples of %d, and --written from 0 to 100' % TOPIC_PARTITIONS)
    if options.perf and not options.output:
        parser.error('--perf needs --output')
    options.systems = {'Barnabas': (options.barnabasd, options.console)}
    if options.baseline:
        options.systems['Baseline'] = options.baseline, options.baseline_console or os.path.dirname(options.baseline) + '/../console/barnabas'
    if not options.no_kafka:
        options.systems['Kafka'] = None, None
    if options.only and options.only not in options.systems:
        parser.error('--only Baseline needs --baseline, and --only Kafka excludes --no-kafka')
    options.systems = {name: programs for name, programs in options.systems.items() if options.only in (None, name)}
    return options


class Run:
    """Runs rows that share a cluster, on one system and at one size, and appends a sample for each to `samples`."""

    def __init__(self, options, samples, system, size):
        self.options, self.samples, self.system, self.size = options, samples, system, size
        self.binary, self.console = options.systems[system]
        self.settings = options.set if system == 'Barnabas' else []
        self.row = self.file_system = None

    def output_path(self, suffix):
        return os.path.join(self.options.output, '%s-%s-%d.%s' % (self.system, self.row, self.size, suffix))

    def profile(self, processes):
        return probes.profile(self.output_path('perf') if self.options.perf else None, processes)

    def keep_messages(self, nodes):
        for node in nodes if self.options.output else ():
            for start in range(1, node.starts + 1):
                shutil.copy('%s/log.%d' % (node.log_dir, start), self.output_path('node%d.start%d.log' % (node.node_id, start)))

    def start_cluster(self, stack):
        """Returns a cluster that is ready for the current row."""
        options, recovers = self.options, rows.ALL[self.row] is rows.recovery
        tempfile.tempdir = options.disk if recovers or self.row == 'old-data' else options.data
        self.file_system = file_systems.describe_host()
        if self.row == 'old-data':
            return stack.enter_context(systems.Barnabas(self.binary, 1, *self.settings) if self.binary else systems.Kafka(1))
        last_node_data = stack.enter_context(tempfile.TemporaryDirectory(prefix='barnabas-bench.'))
        tempfile.tempdir = options.data
        node_count = {'controller': CONTROLLER_ROW_NODES, 'recovery-alone': 1}.get(self.row, 3)
        settings = [FREQUENT_CHECKPOINTS] if recovers else []
        cluster = stack.enter_context(LargeCluster(self.binary, node_count, options.timeout, *settings, *self.settings))
        stack.callback(self.keep_messages, cluster.nodes)
        cluster.nodes[-1].data = last_node_data
        cluster.start()
        if self.row != 'create':
            cluster.create_topics(self.size)
            self.write_share(cluster)
        return cluster

    def write_share(self, cluster):
        cluster.write(cluster.partitions(self.options.written))
        cluster.wait_until_quiet()

    def record(self, values, error):
        sample = dict(system=self.system, row=self.row, size=self.size, written=self.options.written, file_system=self.file_system,
                      values=values, error=error, binary=self.binary, settings=self.settings, load=os.getloadavg()[0])
        self.samples.append(sample)
        progress('%s, %s, %d: %s' % (self.system, self.row, self.size, error or ' '.join('%s=%.4g' % item for item in values.items())))
        if self.options.output:
            with open(os.path.join(self.options.output, summary.SAMPLES_FILE), 'a') as file:
                print(json.dumps(sample), file=file)

    def measure(self, names):
        """A row that fails keeps the values that it has measured, and the next row gets a new cluster."""
        if self.system == 'Kafka':
            names = [name for name in names if name in rows.ON_KAFKA and self.size <= KAFKA_MAX_SIZE]
        with contextlib.ExitStack() as stack:
            cluster = None
            for self.row in names:
                values = {}
                try:
                    cluster = cluster or self.start_cluster(stack)
                    rows.ALL[self.row](self, cluster, values)
                    if self.row == 'create':
                        self.write_share(cluster)
                    self.record(values, None)
                except Exception as error:
                    traceback.print_exc()
                    self.record(values, repr(error)[:200])
                    stack.close()
                    cluster = None


def main():
    options, samples = parse_options(), []
    systems.PROGRAMS = options.programs
    sys.setswitchinterval(0.001)  # The other producer's threads must not wait long for the interpreter.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
    if options.output:
        os.makedirs(options.output, exist_ok=True)
    groups = [(size, names) for size in options.sizes for names in (rows.SHARED, ['recovery'], ['recovery-alone'])]
    try:
        for size, names in groups + [(CONTROLLER_ROW_SIZE, ['controller']), (1, ['old-data'])]:
            selected = [name for name in names if name in options.rows]
            alternate(lambda system: Run(options, samples, system, size).measure(selected), list(options.systems), options.pairs)
    finally:
        print(summary.update(options.output) if options.output else summary.tables(samples))
    sys.exit(any(sample['error'] for sample in samples if sample['system'] == 'Barnabas'))


main()
