"""Measures Barnabas beside Apache Kafka, a bare program (the floor) and an earlier build (the baseline)."""
import argparse
import contextlib
import dataclasses
import json
import os
import platform
import resource
import shutil
import signal
import subprocess
import sys

from tests.bench.suite import file_systems, report, scaling, systems
from tests.bench.suite.workloads import JVM_WARM_UP, LATENCY_PERCENTILES, PERCENTILES, WORKLOADS
from tests.support import disk_image_fixture
from tests.support.programs import BARNABASD


def parse_options():
    names = [*WORKLOADS, *scaling.BENCHMARKS]
    parser = argparse.ArgumentParser(prog='tests/bench/run.sh', description=__doc__)
    parser.add_argument('rows', nargs='*', metavar='ROW', help='the rows to run (default: all): ' + ', '.join(names))
    parser.add_argument('--pairs', type=int, default=5, help='the number of runs on each system (default: 5)')
    parser.add_argument('--scale', type=float, default=1, help='multiplies the size of each run (default: 1, at least 0.01)')
    parser.add_argument('--no-kafka', action='store_true', help="run the baseline in Kafka's place, to evaluate a change")
    parser.add_argument('--barnabasd', default=BARNABASD, metavar='FILE', help='the broker to measure')
    parser.add_argument('--baseline', metavar='FILE', help='the earlier barnabasd (default: a build of commit e036bfd)')
    parser.add_argument('--sync-baseline', metavar='FILE',
                        help='the earlier barnabasd in the rows that sync (default: --baseline if given, else a build of commit 048d64cc)')
    parser.add_argument('--file-system', action='append', choices=file_systems.NAMES,
                        help='where the rows that sync run: on a new image, or in $TMPDIR (host); may be repeated (default: ext4 and xfs)')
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


def measure_rows(options, workload, running):
    """Yields the row of a workload and, if it has a neighbour, the rows that compare it with the quiet case."""
    report.progress(workload.title)
    for name in ('Kafka', 'Kafka', 'Baseline', 'Barnabas'):
        if name in running:
            workload.measure(running[name], options.scale)
    alone = [name for name in ('Barnabas', 'Floor') if workload.neighbour]
    compared = {name: (workload, system) for name, system in running.items()}
    if workload.flush is systems.OWN_DEFAULT and 'Kafka' in running:
        compared['Barnabas, no syncs'] = dataclasses.replace(workload, flush=systems.NEVER), running['Barnabas']
    cases = [*compared.values(), *((dataclasses.replace(workload, neighbour=None), running[name]) for name in alone)]
    results = report.alternate(lambda case: case[0].measure(case[1], options.scale), cases, options.pairs)
    samples = dict(zip(compared, results))
    kind = dict(kind='latency', percentiles=LATENCY_PERCENTILES) if workload.unit == PERCENTILES else dict(kind='comparison')
    yield dict(kind, title=workload.title, unit=workload.unit, target=workload.target, baseline_target=workload.baseline_target, samples=samples)
    for name, reference in zip(alone, results[len(compared):]):
        yield report.ratio_row('%s, against alone (%s)' % (workload.title, name), workload.unit,
                               workload.neighbour_limit if name == 'Barnabas' else None, samples[name], reference)


def compare(options, workloads, nodes, file_system):
    """Yields the rows of workloads that either all sync or all do not. All systems keep running, and take turns."""
    syncs = workloads[0].syncs
    baseline = syncs and options.sync_baseline or options.baseline
    with contextlib.ExitStack() as stack:
        description = stack.enter_context(file_systems.use(file_system))
        running = {}
        if not options.no_kafka:
            report.progress('starting Kafka on %d node(s) and warming up the JVM' % nodes)
            running['Kafka'] = stack.enter_context(systems.Kafka(nodes))
            JVM_WARM_UP.measure(running['Kafka'], options.scale)
        if baseline and (options.no_kafka or syncs):
            running['Baseline'] = stack.enter_context(systems.Barnabas(baseline, nodes))
        running['Barnabas'] = stack.enter_context(systems.Barnabas(options.barnabasd, nodes, *options.set))
        running['Floor'] = stack.enter_context(systems.Floor(nodes))
        stack.enter_context(systems.warm_free_memory(int((5e8 if syncs else 4e9) * min(options.scale, 1))))
        for workload in workloads:
            for row in measure_rows(options, workload, running):
                yield dict(row, file_system=description)


def run(options, skipped):
    """Yields the rows, and appends to `skipped` a sentence for each part that cannot run here."""
    selected = {name: workload for name, workload in WORKLOADS.items() if name in options.rows}
    if 'java' in selected and not (shutil.which('javac') and shutil.which('mvn')):
        skipped.append('Skipped java: it needs a JDK and Maven. Run once without --no-kafka to install them.')
        del selected['java']
    for syncs, file_system in [(False, file_systems.HOST), *((True, name) for name in options.file_system or disk_image_fixture.MKFS)]:
        names = [name for name, workload in selected.items() if workload.syncs == syncs]
        if names and file_system != file_systems.HOST and (reason := disk_image_fixture.why_unavailable(file_system)):
            skipped.append('Skipped %s on %s: %s. Use --file-system host to run them in $TMPDIR.' % (', '.join(names), file_system, reason))
            continue
        for nodes in (1, 3):
            if workloads := [selected[name] for name in names if selected[name].nodes == nodes]:
                yield from compare(options, workloads, nodes, file_system)
    for name in filter(options.rows.__contains__, scaling.BENCHMARKS):
        if name in scaling.NEED_BASELINE and not options.baseline:
            skipped.append('Skipped %s: it needs --baseline.' % name)
        else:
            report.progress(name)
            with systems.warm_free_memory(int(4e9 * min(options.scale, 1))):
                yield from scaling.BENCHMARKS[name](options)


def main():
    options = parse_options()
    systems.PROGRAMS = options.programs
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
    file_system = file_systems.describe_host()
    results = dict(commit=subprocess.getoutput('git describe --always --dirty 2>/dev/null'), cores=len(os.sched_getaffinity(0)),
                   kernel=platform.release(), file_system=file_system, load_at_start=os.getloadavg()[0], options=vars(options), rows=[],
                   skipped=[])
    try:
        for row in run(options, results['skipped']):
            results['rows'].append({'file_system': file_system, **row})
    finally:  # An interrupted run keeps the rows that it has finished.
        tables = report.tables(results['rows']) + ''.join('\n%s\n' % sentence for sentence in results['skipped'])
        print(tables)
        if options.output:
            os.makedirs(options.output, exist_ok=True)
            for name, text in (('results.json', json.dumps(results, indent=1)), ('results.md', tables)):
                with open(os.path.join(options.output, name), 'w') as file:
                    file.write(text)
            subprocess.run([sys.executable, os.path.dirname(__file__) + '/plots.py', options.output + '/results.json'], check=True)
            report.progress('wrote the results to ' + options.output)


main()
