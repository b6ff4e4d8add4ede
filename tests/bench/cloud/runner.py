"""Parses the options of `cloud`, `secured` and `capacity`, and runs their rows on each system.

Barnabas and the baseline take turns, each time on a new cluster. Kafka runs afterwards. Its warm-up lasts until its
compilers take less than a tenth of the CPU time, or reaches --warm-up. The other systems are:

- barnabas-nosync, which has Kafka's flush.messages, and runs and counts like Kafka;
- kafka-sync, which syncs every write;
- kafka-autotuned, which leaves the sizes of the socket buffers to the kernel, as Barnabas does.

A failed run sets the exit status to 1, and a missed target does not. A --baseline program needs its console in
../console, as in a build directory.
"""
import argparse
import os
import platform
import resource
import signal
import subprocess
import sys
import traceback
from pathlib import Path

from tests.bench.broker_helpers import BENCHMARK_KAFKA
from tests.bench.cloud.hardware import ModelledDisk
from tests.bench.cloud.results import TITLES, Results, Schedule
from tests.bench.cloud.testbed import System
from tests.bench.suite.file_systems import describe_host
from tests.bench.suite.report import progress
from tests.support import resources
from tests.support.cluster import read
from tests.support.programs import BARNABASD, ROOT
from tests.support.software import Barnabas, older_release

KAFKA_SETTINGS = {
    'kafka': (),
    'kafka-autotuned': ('socket.send.buffer.bytes=-1', 'socket.receive.buffer.bytes=-1', 'replica.socket.receive.buffer.bytes=-1'),
    'kafka-sync': ('log.flush.interval.messages=1',),
}
NO_SYNC = 'log.flush.interval.messages=%d' % (2 ** 63 - 1)  # Kafka's default.
# These systems run after the pairs, and --no-kafka leaves them out.
REFERENCES = (*KAFKA_SETTINGS, 'barnabas-nosync')


def make_parser(name, description, rows, baseline, warm_up_s=45):
    parser = argparse.ArgumentParser(prog='tests/bench/run.sh ' + name, description=description)
    optional = ', '.join(key for key, row in rows.items() if not row.is_default)
    parser.add_argument('rows', nargs='*', metavar='ROW', help='the rows to run (default: all but %s): %s' % (optional, ', '.join(rows)))
    parser.add_argument('--systems', default='baseline,barnabas,barnabas-nosync,kafka', metavar='LIST', type=lambda text: text.split(','),
                        help='some of %s (default: %%(default)s)' % ', '.join(TITLES))
    parser.add_argument('--no-kafka', action='store_true', help='leave Kafka and barnabas-nosync out of the systems')
    parser.add_argument('--pairs', type=int, default=3, metavar='N', help='the runs of Barnabas and of the baseline (default: 3)')
    parser.add_argument('--kafka-runs', type=int, default=1, metavar='N',
                        help='the runs of Kafka and of barnabas-nosync, which share one warm cluster each (default: 1)')
    parser.add_argument('--warm-up', type=float, default=warm_up_s, metavar='SECONDS', help="the limit on each of Kafka's warm-ups (default: %(default)s)")
    parser.add_argument('--barnabasd', default=BARNABASD, metavar='FILE', help='the broker to measure')
    parser.add_argument('--baseline', default=baseline, metavar='FILE', help='the earlier barnabasd (default: a build of commit %(default)s)')
    parser.add_argument('--set', action='append', default=[], metavar='KEY=VALUE', help='a setting for Barnabas, but not for the baseline')
    parser.add_argument('--file-system', default='xfs', choices=ModelledDisk.FILE_SYSTEMS, help='on the modelled disks (default: xfs)')
    parser.add_argument('--output', type=Path, default=ROOT / 'build/bench' / name, metavar='DIR',
                        help='where to write results.json and results.md (default: build/bench/%s)' % name)
    parser.add_argument('--keep', action='store_true', help='keep the stored results of the rows and systems that do not run now')
    parser.set_defaults(scale=1, baseline_targets=('barnabasd',))
    return parser


def add_scale_option(parser):
    parser.add_argument('--scale', type=float, metavar='FACTOR', help='shrinks the rows for a trial, to which the targets do not apply (default: 1)')


def parse_options(parser, rows):
    options = parser.parse_intermixed_args()
    options.rows = options.rows or [name for name, row in rows.items() if row.is_default]
    for kind, chosen, known in ('row', options.rows, rows), ('system', options.systems, TITLES):
        if set(chosen) - set(known):
            parser.error('unknown %s; choose from %s' % (kind, ', '.join(known)))
    if min(options.pairs, options.kafka_runs) < 1:
        parser.error('--pairs and --kafka-runs must be at least 1')
    return options


def make_system(options, name):
    if name == 'barnabas':
        software, settings = Barnabas(os.path.abspath(options.barnabasd)), options.set
    elif name == 'barnabas-nosync':
        software, settings = Barnabas(os.path.abspath(options.barnabasd)), (*options.set, NO_SYNC)
    elif name == 'baseline':
        software, settings = older_release(options.baseline, options.baseline_targets), ()
    else:
        software, settings = BENCHMARK_KAFKA, KAFKA_SETTINGS[name]
    syncs = name not in REFERENCES or name == 'kafka-sync'
    return System(software, settings, syncs, options.file_system, options.warm_up, options.scale)


def plan(options, rows):
    """Returns the steps, each a row and the system of each of its runs. The order within a pair alternates, and the references come last."""
    paired = [name for name in options.systems if name not in REFERENCES]
    references = [name for name in options.systems if name in REFERENCES and not options.no_kafka]
    turns = [name for pair in range(options.pairs) for name in (reversed(paired) if pair % 2 else paired)]
    steps, reference_steps = [], []
    for row in options.rows:
        if rows[row].schedule is Schedule.CONCURRENT:
            steps.append((row, references * options.kafka_runs + turns))
        elif rows[row].schedule is Schedule.ONE_CLUSTER:
            steps += [(row, [name] * options.pairs) for name in paired + references]
        else:
            steps += [(row, [name]) for name in turns]
            reference_steps += [(row, [name] * options.kafka_runs) for name in references]
    return steps + reference_steps


def measure(row, systems):
    return row.measure(systems) if row.schedule is Schedule.CONCURRENT else row.measure(systems[0], len(systems))


def main(parser, rows):
    options = parse_options(parser, rows)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
    systems = {name: make_system(options, name) for name in options.systems}
    conditions = dict(commit=subprocess.getoutput('git describe --always --dirty 2>/dev/null'), cores=len(os.sched_getaffinity(0)),
                      kernel=platform.release(), congestion_control=read('/proc/sys/net/ipv4/tcp_congestion_control').strip(),
                      load_at_start=round(os.getloadavg()[0], 1), arguments=' '.join(sys.argv[1:]))
    progress(', '.join('%s %s' % pair for pair in conditions.items()))
    results, steps, failures = Results(rows, options.output, options.keep), plan(options, rows), []
    try:
        for number, (row, names) in enumerate(steps, 1):
            step = '%s on %s' % (row, ', '.join(dict.fromkeys(names)))
            progress('%d of %d: %s' % (number, len(steps), step))
            file_system = options.file_system + ', modelled disk' if rows[row].has_modelled_disks else describe_host()
            try:
                with resources.scope():
                    for sample, name in zip(measure(rows[row], [systems[name] for name in names]), names):
                        progress('  %s: ' % name + ', '.join('%s %.4g' % pair for pair in sample.items()))
                        results.add(row, file_system, name, dict(sample, conditions=conditions))
            except (AssertionError, OSError, ZeroDivisionError):  # The remaining runs are still of use.
                traceback.print_exc()
                failures.append(step)
    finally:
        print(results.table())
    if failures:
        sys.exit('These runs failed and are missing from the table: ' + ', '.join(failures))
