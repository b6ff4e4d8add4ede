"""Measures Barnabas beside Apache Kafka, a bare program (the floor) and an earlier build (the baseline)."""
import argparse
import contextlib
import json
import os
import platform
import resource
import signal
import subprocess
import sys
import tempfile

import report
import scaling
import systems
from workloads import JVM_WARM_UP, LATENCY_PERCENTILES, PERCENTILES, WORKLOADS


def parse_options():
    names = [*WORKLOADS, *scaling.BENCHMARKS]
    parser = argparse.ArgumentParser(prog='tests/bench/run.sh', description=__doc__)
    parser.add_argument('rows', nargs='*', metavar='ROW', help='the rows to run (default: all): ' + ', '.join(names))
    parser.add_argument('--pairs', type=int, default=5, help='the number of runs on each system (default: 5)')
    parser.add_argument('--scale', type=float, default=1, help='multiplies the size of each run (default: 1, at least 0.01)')
    parser.add_argument('--no-kafka', action='store_true', help="run the baseline in Kafka's place, to evaluate a change")
    parser.add_argument('--barnabasd', default='build/release/broker/barnabasd', metavar='FILE', help='the broker to measure')
    parser.add_argument('--baseline', metavar='FILE', help='the earlier barnabasd (default: a build of commit e036bfd)')
    parser.add_argument('--set', action='append', default=[], metavar='KEY=VALUE', help='a setting for Barnabas in the rows that have a floor')
    parser.add_argument('--programs', default=systems.PROGRAMS, metavar='DIR', help='the location of bench_client and bench_floor')
    parser.add_argument('--output', metavar='DIR', help='where to write JSON, tables and plots (default: build/bench)')
    options = parser.parse_args()
    options.rows = options.rows or names
    if set(options.rows) - set(names):
        parser.error('unknown row; choose from ' + ', '.join(names))
    if options.pairs < 1 or options.scale < 0.01:
        parser.error('--pairs must be at least 1, and --scale at least 0.01')
    return options


def compare(options, workloads, nodes):
    """Yields a row for each workload. All systems keep running, and take turns."""
    with contextlib.ExitStack() as stack:
        running = {}
        if not options.no_kafka:
            report.progress('starting Kafka on %d node(s) and warming up the JVM' % nodes)
            running['Kafka'] = stack.enter_context(systems.Kafka(nodes))
            JVM_WARM_UP.measure(running['Kafka'], options.scale)
        elif options.baseline:
            running['Baseline'] = stack.enter_context(systems.Barnabas(options.baseline, nodes))
        running['Barnabas'] = stack.enter_context(systems.Barnabas(options.barnabasd, nodes, *options.set))
        running['Floor'] = stack.enter_context(systems.Floor(nodes))
        stack.enter_context(systems.warm_free_memory(int(4e9 * min(options.scale, 1))))
        for workload in workloads:
            report.progress(workload.title)
            for name in ('Kafka', 'Kafka', 'Baseline', 'Barnabas'):
                if name in running:
                    workload.measure(running[name], options.scale)
            samples = report.alternate(lambda system: workload.measure(system, options.scale), list(running.values()), options.pairs)
            kind = dict(kind='latency', percentiles=LATENCY_PERCENTILES) if workload.unit == PERCENTILES else dict(kind='comparison')
            yield dict(kind, title=workload.title, unit=workload.unit, target=workload.target, samples=dict(zip(running, samples)))


def run(options):
    for nodes in (1, 3):
        workloads = [workload for name, workload in WORKLOADS.items() if name in options.rows and workload.nodes == nodes]
        if workloads:
            yield from compare(options, workloads, nodes)
    for name in filter(options.rows.__contains__, scaling.BENCHMARKS):
        if name in scaling.NEED_BASELINE and not options.baseline:
            report.progress('skipping %s, which needs --baseline' % name)
        else:
            report.progress(name)
            with systems.warm_free_memory(int(4e9 * min(options.scale, 1))):
                yield from scaling.BENCHMARKS[name](options)


def main():
    options = parse_options()
    systems.PROGRAMS = options.programs
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
    file_system = subprocess.check_output(['df', '--output=fstype', tempfile.gettempdir()], text=True).split()[1]
    results = dict(commit=subprocess.getoutput('git describe --always --dirty 2>/dev/null'), cores=len(os.sched_getaffinity(0)),
                   kernel=platform.release(), file_system=file_system, load_at_start=os.getloadavg()[0], options=vars(options), rows=[])
    try:
        for row in run(options):
            results['rows'].append(row)
    finally:  # An interrupted run keeps the rows that it has finished.
        tables = report.tables(results['rows'])
        print(tables)
        if options.output:
            os.makedirs(options.output, exist_ok=True)
            for name, text in (('results.json', json.dumps(results, indent=1)), ('results.md', tables)):
                with open(os.path.join(options.output, name), 'w') as file:
                    file.write(text)
            subprocess.run([sys.executable, os.path.dirname(__file__) + '/plots.py', options.output + '/results.json'], check=True)
            report.progress('wrote the results to ' + options.output)


main()
