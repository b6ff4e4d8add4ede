"""Runs seeded incidents, or a healthy cluster, and tests the console's verdicts. Needs root and nftables.

    python3 -m tests.incidents.run --seed 0 --count 150 --jobs 12    # tests/long.sh incidents
    python3 -m tests.incidents.run --healthy 3600                    # tests/long.sh healthy

Each seed starts a cluster in its own network namespaces, injects one or two faults, and takes two to three minutes.
It repeats the layout and the faults, but not their timing. A failed seed leaves its logs in
$BARNABAS_BUILD/incidents/SEED. A starved cluster has outages of its own, so run a seed that failed under load again
alone.

The console and the clients share a host, so no fault separates them. No data is lost for good, so advice with
--confirm runs with --dry-run.
"""
import argparse
import collections
import concurrent.futures
import itertools
import json
import logging
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from pathlib import Path

from tests.incidents.checks import OK, OUTAGE_S, Operator, Report, poll
from tests.incidents.clients import Clients
from tests.incidents.deployment import LAYOUTS, Deployment
from tests.incidents.faults import KINDS
from tests.support import resources
from tests.support.downloads import confluent_kafka
from tests.support.programs import BUILD, ROOT, need

SEED_TIMEOUT_S = 1200
MAX_LOAD_PER_CORE = 5
STARTING = threading.Lock()
FEW_PARTITIONS = 'offsets.topic.num.partitions=4', 'transaction.state.log.num.partitions=4'  # These save CPU time.
EXERCISES = 'incidents in which clients failed', 'restarts', 'restarts refused', 'advised changes that were applied'


def start(cluster, folder, orders='', payments=''):
    for node in cluster.nodes:
        node.log_dir = folder / ('node%d' % node.node_id)
        node.log_dir.mkdir()
    cluster.start()
    cluster.create_topic('orders', orders)
    cluster.create_topic('payments', payments)
    cluster.create_topic('profiles', 'cleanup.policy=compact segment.ms=20000')


def run_incident(seed, folder, report):
    rng = random.Random(seed)
    first = KINDS[seed % len(KINDS)]  # Consecutive seeds cover all kinds.
    layout = rng.choice(first.layouts)
    second = rng.choice([kind for kind in KINDS if layout in kind.layouts]) if rng.random() < 0.25 else None
    kinds = [kind for kind in KINDS if kind in (first, second)]
    is_secure = rng.random() < 0.15 or any(kind.needs_security for kind in kinds)
    report.description = layout + (', secure' if is_secure else '')
    cluster = Deployment(layout, *FEW_PARTITIONS, is_secure=is_secure, shares_listener=rng.random() < 0.3, own_clock=True, disk_bytes=512 << 20)
    start(cluster, folder)
    operator = Operator(cluster, Clients(cluster), report, knows_one_address=rng.random() < 0.3)
    operator.require_health('the start')

    # The active controller comes first, so that a seed picks the same roles whichever node was elected.
    leader = cluster.active_controller()
    cluster.nodes, cluster.voter_nodes, cluster.broker_nodes = (
        sorted(nodes, key=lambda node: node is not leader) for nodes in (cluster.nodes, cluster.voter_nodes, cluster.broker_nodes))
    injections = [kind.inject(cluster, rng) for kind in kinds]
    operator.faults = [next(injection) for injection in injections]
    report.description += ', controller %d: %s' % (leader.node_id, '; '.join(fault.description for fault in operator.faults))
    logging.info('injected: %s', report.description)
    time.sleep(OUTAGE_S)
    outputs = operator.examine()
    for output in outputs:
        report.require(output.status != OK or not any(fault.must_warn for fault in operator.faults), 'ok with a broken link', output)
    operator.ask_controllers()
    # The restart of a faulty node often ends the state under test, so the nodes that the console names come last.
    named = re.findall(r'(?:broker|node) (\d)', ''.join(output.stdout for output in outputs))
    for node in sorted(rng.sample(cluster.nodes, len(cluster.nodes)), key=lambda node: str(node.node_id) in named):
        operator.restart_if_safe(node)
    if report.counts['restarts']:
        operator.examine()

    logging.info('repairing')
    for injection in reversed(injections):
        next(injection, None)
    operator.faults = []
    for node in cluster.nodes:
        if not node.is_running():
            cluster.restart(node)
    operator.require_health('the repair')
    operator.require_records()


def run_healthy(seed, folder, report, seconds):
    layout = list(LAYOUTS)[seed % len(LAYOUTS)]
    report.description = layout + ', secure, healthy'
    store = folder / 'store'
    store.mkdir()
    resources.on_close(lambda: shutil.rmtree(store))
    cluster = Deployment(layout, 'remote.log.storage.system.enable=true', 'rsm.config.storage.root=%s' % store,
                         'rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
                         'remote.backup.target.min.ms=60000', is_secure=True)
    start(cluster, folder, orders='remote.storage.enable=true segment.bytes=2000000 local.retention.ms=30000',
          payments='remote.storage.enable=true remote.backup.target.ms=60000')
    cluster.change('cluster alter remote.backup.target.ms=-1 --confirm cluster')  # The other topics need no backup.
    clients = Clients(cluster, burst=50)
    operator = Operator(cluster, clients, report)
    operator.require_success(set(clients.successes), 'clients fail without a fault', 'the start', 60)
    end = time.monotonic() + seconds
    for turn in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count()):
        topic = 'scratch%d' % (turn // 6)
        if turn % 6 == 0:
            cluster.create_topic(topic)
            cluster.change('topic produce %s value' % topic)
        elif turn % 6 == 3:
            cluster.change('topic delete %s --confirm %s' % (topic, topic))
            report.counts['topics created and deleted'] += 1
        for output in operator.check_cluster():
            report.require(output.status == OK, 'a healthy cluster is not ok', output)
            report.counts['verdicts other than ok'] += output.status != OK
        failed = clients.failed(time.monotonic() - OUTAGE_S)
        report.require(not failed, 'clients fail without a fault', sorted(failed))
        time.sleep(3)
    report.counts['segments in the object store'] = len(list(store.rglob('*.log')))
    report.require(seconds < 120 or report.counts['segments in the object store'], 'nothing was tiered', store)
    operator.require_records()


def run_worker(options):
    """Runs one seed in this process, whose namespaces it changes, and prints the report as JSON."""
    logging.basicConfig(level=logging.DEBUG, format='%(asctime)s %(message)s')
    signal.signal(signal.SIGALRM, lambda *_: sys.exit('the seed did not end in time'))
    signal.alarm(SEED_TIMEOUT_S + options.healthy)
    report = Report()
    try:
        with resources.scope():
            if options.healthy:
                run_healthy(options.seed, options.output, report, options.healthy)
            else:
                run_incident(options.seed, options.output, report)
    except BaseException:
        report.require(False, 'the run did not finish', traceback.format_exc()[:1500])
    report.counts['CPU seconds'] = round(sum(os.times()[:4]))
    logging.info('%s', os.times())
    print(json.dumps(vars(report)), flush=True)
    os._exit(0)  # A client whose cluster is gone takes long to close.


def run_seed(options, seed):
    """Runs a worker, prints its result, and returns its counts."""
    with STARTING:  # Clusters that starve each other of CPU time have outages that no seed asked for.
        time.sleep(4)
        poll(lambda: options.count == 1 or os.getloadavg()[0] < MAX_LOAD_PER_CORE * os.cpu_count(), 40)
    folder, started = options.output.absolute() / (('healthy-%d' if options.healthy else '%d') % seed), time.monotonic()
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    with open(folder / 'transcript', 'w') as transcript, tempfile.TemporaryDirectory(prefix='barnabas-incident.') as scratch:
        done = subprocess.run([sys.executable, '-B', '-m', __spec__.name, '--worker', '--seed', str(seed), '--healthy', str(options.healthy),
                               '--output', folder], stdout=subprocess.PIPE, stderr=transcript, cwd=ROOT, env=dict(os.environ, TMPDIR=scratch))
    report = Report()
    vars(report).update(json.loads(done.stdout or '{}'))
    report.require(done.returncode == 0, 'the run did not finish', 'exit status %d' % done.returncode)
    result = 'failed' if report.violations else 'passed'
    print('seed %d %s in %d s (%s)' % (seed, result, time.monotonic() - started, report.description) +
          ''.join('\n  %s: %s' % pair for pair in report.violations.items()), flush=True)
    if not report.violations and not options.keep:
        shutil.rmtree(folder)
    return {**report.counts, 'seeds ' + result: 1, **{'violation: ' + rule: 1 for rule in report.violations}}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seed', type=int, default=0, help='the first seed')
    parser.add_argument('--count', type=int, default=1, help='the number of seeds')
    parser.add_argument('--jobs', type=int, default=12, help='the most clusters that run at once; fewer on a busy machine')
    parser.add_argument('--healthy', type=int, default=0, metavar='SECONDS', help='inject no fault, and fail on any warning')
    parser.add_argument('--output', type=Path, default=BUILD / 'incidents', help='the folder for the transcripts and logs of failed seeds')
    parser.add_argument('--keep', action='store_true', help='also keep those of the seeds that pass')
    parser.add_argument('--worker', action='store_true', help=argparse.SUPPRESS)
    options = parser.parse_args()
    need('openssl' if options.healthy else 'nft')
    confluent_kafka.libversion()  # This installs the client while the network is still reachable.
    if options.worker:
        run_worker(options)
    totals = collections.Counter(dict.fromkeys(() if options.healthy else EXERCISES, 0))
    seeds = list(range(options.seed, options.seed + options.count))
    random.Random(0).shuffle(seeds)  # The kinds that need TLS are adjacent, and take four times the CPU time.
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for counts in pool.map(lambda seed: run_seed(options, seed), seeds):
            totals.update(counts)
    for name, count in sorted(totals.items()):
        print('%8d  %s' % (count, name))
    if totals['seeds failed']:
        sys.exit('The transcripts and logs of the failed seeds are in %s' % options.output)
    if not options.healthy and options.count >= len(KINDS) and not all(totals[name] for name in EXERCISES):
        sys.exit('The seeds prove too little, because one of these counts is zero: ' + ', '.join(EXERCISES))


if __name__ == '__main__':
    main()
