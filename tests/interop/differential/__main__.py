"""Sends the same seeded requests to Apache Kafka and barnabasd and compares the responses.

Exits with 1 on an unexplained difference, an API version that was not covered, or a failure of either broker.
"""
import argparse
import itertools
import signal
import sys
import time

from . import generators  # noqa: F401  (registers the generators)
from .broker_fixtures import TIMEOUT_MS, NodeError, start_nodes
from .report import Report
from .scenario import FAMILIES, SWEEP_SEED, Scenario
from .tiered_fixture import Store

PROGRESS_INTERVAL_S = 10


def parse_arguments(argv):
    parser = argparse.ArgumentParser(prog='python3 -m tests.interop.differential', description=__doc__)
    parser.add_argument('--verbose', action='store_true', help='print every request and response')
    parser.add_argument('--requests', type=int, default=20000, help='compare at least this many; default: %(default)s')
    parser.add_argument('--seed', type=int, default=1, help='the first seed; default: %(default)s')
    parser.add_argument('--family', action='append', choices=FAMILIES, help='run only this family (repeatable)')
    parser.add_argument('--scenario', action='append', metavar='FAMILY:SEED', help='run only this scenario (repeatable)')
    parser.add_argument('--tiered', action='store_true', help='enable tiered storage, and run the tiered families in place of the others')
    parser.add_argument('--coverage', action='store_true', help='print the outcomes per API and the intended differences seen')
    arguments = parser.parse_args(argv)
    if arguments.seed <= SWEEP_SEED:
        parser.error('--seed must be positive')
    for name in arguments.scenario or []:
        family, _, seed = name.partition(':')
        if family not in FAMILIES or not seed.isdigit():
            parser.error('scenario %s is not FAMILY:SEED; the families are %s' % (name, ', '.join(FAMILIES)))
    if not arguments.tiered and any(name.startswith('tiered') for name in arguments.scenario or arguments.family or []):
        parser.error('the tiered families need --tiered')
    return arguments


def advertised_versions(apis, response):
    """Returns {API name: versions}. Produce 0 to 2 are left out: both brokers advertise them, but they have no schema (KIP-896)."""
    by_key = {api.key: api for api in apis.values()}
    return {by_key[row['ApiKey']].name: range(max(row['MinVersion'], by_key[row['ApiKey']].versions[0]), row['MaxVersion'] + 1)
            for row in response['ApiKeys']}


def scenario_names(arguments, report):
    families = arguments.family or [family for family in FAMILIES if family.startswith('tiered') == arguments.tiered]
    for seed in itertools.chain([SWEEP_SEED], itertools.count(arguments.seed)):
        before = report.requests
        yield from ('%s:%d' % (family, seed) for family in families)
        if report.requests >= arguments.requests or report.requests == before:
            return


def run_scenarios(arguments, nodes, report):
    """Runs the scenarios and adds response differences to `report`. Returns the other failures, such as a broker
    crash.
    """
    advertised = advertised_versions(nodes[1].apis, nodes[1].call('ApiVersions', 0))
    advertised.update(GetTelemetrySubscriptions=range(1), PushTelemetry=range(1))  # Only while a subscription exists.
    started = reported = time.monotonic()
    completed = []
    for name in arguments.scenario or scenario_names(arguments, report):
        try:
            completed.append(Scenario(name, nodes, advertised, report).run())
        except (NodeError, ConnectionError) as error:
            logs = ''.join('End of the log of %s:\n%s\n' % (node.name, node.process.log()[-2500:]) for node in nodes)
            return ['%sScenario %s: %s' % (logs, name, error)]
        if time.monotonic() - reported >= PROGRESS_INTERVAL_S:
            reported = time.monotonic()
            print('%4d s  %6d requests  %d unexplained differences' % (reported - started, report.requests, len(report.unexplained)), flush=True)
    print('%d scenarios in %d s; %d ended early at a difference' % (len(completed), time.monotonic() - started, completed.count(False)))
    uncovered = [] if arguments.scenario or arguments.family or arguments.tiered else report.uncovered(advertised)
    return ['Advertised but not covered: ' + ', '.join(uncovered)] if uncovered else []


def start_tiered_nodes():
    nodes = start_nodes(lambda process: process.settings.extend(Store().settings))
    # A broker may create the metadata topic only when it has a tiered partition.
    for node in nodes:
        node.call('CreateTopics', 7, Topics=[dict(Name='first', NumPartitions=1, ReplicationFactor=1, Configs=[
            dict(Name='remote.storage.enable', Value='true')])])
        node.wait('the remote log metadata topic', lambda: '__remote_log_metadata' in node.topics())
        node.call('DeleteTopics', 5, TopicNames=['first'], TimeoutMs=TIMEOUT_MS)
        node.await_metadata()
    return nodes


def main(argv):
    arguments = parse_arguments(argv)
    report = Report(arguments.verbose)
    print('Starting barnabasd and Apache Kafka', flush=True)
    nodes = (start_tiered_nodes if arguments.tiered else start_nodes)()
    failures = run_scenarios(arguments, nodes, report)
    if status := nodes[1].process.stop():
        failures.append('%s\nbarnabasd exited with %d' % (nodes[1].process.log()[-4000:], status))
    if arguments.coverage:
        report.print_coverage()
    report.print_differences()
    print('', *failures, sep='\n')
    print('%d requests compared (%d without any error), %d unexplained differences' % (
        report.requests, report.successes.total(), len(report.unexplained)))
    return 1 if failures or report.unexplained else 0


if __name__ == '__main__':
    # Turn SIGTERM into a normal exit, which stops the brokers.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.exit(main(sys.argv[1:]))
