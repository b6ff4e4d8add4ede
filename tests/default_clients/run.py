"""Takes unconfigured clients on three unconfigured nodes through faults and planned changes, and counts their records.

Exits with 1 if Barnabas breaks a promise. Kafka makes no such promises, so its losses are only counted.

    python3 -m tests.default_clients.run --steps isolate --clients sarama aiokafka
    python3 -m tests.default_clients.run --kafka

It needs root for its network namespaces, kcat, Java, Maven, Go and npm, and takes about ten minutes. The logs stay in
build/default-clients.

Each library has a topic of three partitions, a producer that sends 20 records a second, and a group with one
consumer. The steps run in order on one cluster, and a fault lasts 15 seconds. After each step the traffic stops, the
groups read to the end, and kcat reads what the topics hold.

The test restarts a consumer that has not found added partitions after ten seconds, since some libraries look only
every ten minutes, and kafka-go never does. It also restarts a program that still reports errors 15 seconds after a
topic's recreation, as franz-go does on Kafka too. The group must still skip nothing.
"""

import argparse
import collections
import dataclasses
import signal
import sys
import time
from pathlib import Path

from tests.default_clients.clients import LIBRARIES, USES_ACKS_ZERO, command_of
from tests.default_clients.deployment import Deployment, progress
from tests.default_clients.judge import Counts, Kind, count_records, find_violations
from tests.default_clients.steps import STEPS
from tests.support import downloads, resources
from tests.support.cluster import Cluster
from tests.support.programs import ROOT
from tests.support.software import KAFKA_DEFAULTS, THIS_BUILD, Kafka

UNCONFIGURED_KAFKA = Kafka(defaults=tuple(setting for setting in KAFKA_DEFAULTS if 'listener' in setting))
LEAD_OUT_S = 7  # kafka-go refreshes its metadata every 6 s at the latest.


def parse_options(arguments):
    parser = argparse.ArgumentParser(
        prog='python3 -m tests.default_clients.run',
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument('--steps', nargs='+', choices=STEPS, default=STEPS, metavar='STEP', help=', '.join(STEPS))
    parser.add_argument(
        '--clients', nargs='+', choices=LIBRARIES, default=LIBRARIES, metavar='CLIENT', help=', '.join(LIBRARIES)
    )
    parser.add_argument('--kafka', action='store_true', help='run Apache Kafka instead of this build')
    parser.add_argument('--set', action='append', default=[], metavar='KEY=VALUE', help='a setting for all nodes')
    parser.add_argument('--rate', type=int, default=20, help='the records per second of each producer (default: 20)')
    parser.add_argument(
        '--output', type=Path, default=ROOT / 'build/default-clients', metavar='DIR', help='the folder for all logs'
    )
    return parser.parse_args(arguments)


def run_step(deployment, step):
    # A deletion would take the records with it that the consumers have not read yet.
    if step.kind is not Kind.RECREATION:
        deployment.start_traffic()
    step.run(deployment)
    deployment.traffic.is_on = True
    time.sleep(LEAD_OUT_S)
    deployment.drain(may_fail_loudly=step.kind is Kind.RECREATION)


def format_table(header, rows):
    lines = [header, ['---'] + ['--:'] * (len(header) - 1), *rows]
    return ''.join('| ' + ' | '.join(cells) + ' |\n' for cells in lines)


def format_cell(counts):
    harms = {'lost': counts.lost, 'twice': counts.duplicated, 'skipped': counts.skipped, 'stalled': counts.stalls}
    return ', '.join(f'{count:,} {harm}' for harm, count in harms.items() if count) or '0'


def format_report(step_names, results):
    """`results` is {library: its Counts in each step}. Returns all counts, and then the harm by step and client."""
    details, summary = [], []
    for name, *row in zip(step_names, *results.values(), strict=False):
        summary.append([name, f'{sum(row, Counts()).acknowledged:,}', *map(format_cell, row)])
        for library, counts in zip(results, row, strict=True):
            details.append([f'{name}, {library}', *(f'{count:,}' for count in dataclasses.astuple(counts))])
    columns = [field.name.capitalize() for field in dataclasses.fields(Counts)]
    return format_table(['Step', *columns], details) + '\n' + format_table(['Step', 'Acknowledged', *results], summary)


def list_violations(step_names, results):
    return [
        f'{name}, {library}: {violation}'
        for library, column in results.items()
        for name, counts in zip(step_names, column, strict=False)
        for violation in find_violations(STEPS[name].kind, library in USES_ACKS_ZERO, counts)
    ]


def run(options):
    """Prints the tables, and returns the violations."""
    commands = {library: command_of(library) for library in options.clients}
    if options.kafka:
        downloads.kafka_jars()
    observations, results = collections.defaultdict(list), {}
    with resources.scope():
        software = UNCONFIGURED_KAFKA if options.kafka else THIS_BUILD
        cluster = Cluster(3, *options.set, own_hosts=True, large_frames=True, software=software)
        deployment = Deployment(cluster, options.output)
        for library, command in commands.items():
            deployment.add_client(library, command, library)
        deployment.wait_for_clients(options.rate)
        try:
            for name in options.steps:
                progress(name)
                run_step(deployment, STEPS[name])
                for client in deployment.clients:
                    observations[client.library].append((STEPS[name].kind, deployment.observe(client)))
                results = {library: count_records(steps) for library, steps in observations.items()}
                progress('  ' + '; '.join(f'{key}: {format_cell(column[-1])}' for key, column in results.items()))
        finally:
            print(format_report(options.steps, results))
    return list_violations(options.steps, results)


def main():
    options = parse_options(sys.argv[1:])
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if (violations := run(options)) and not options.kafka:
        sys.exit('\n'.join([*violations, f'The logs are in {options.output}.']))


if __name__ == '__main__':
    main()
