"""Runs the files in conf/monitoring on Debian's Prometheus against three brokers."""
import contextlib
import functools
import glob
import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.parse
import urllib.request
from pathlib import Path

import pytest

from tests.integration.test_setup import Site
from tests.support.certificates import Authority
from tests.support.cluster import Broker, Cluster, free_ports, read, wait_for
from tests.support.kafka_client import Conn
from tests.support.metrics_fixture import Endpoint, commit, set_quota, users_setting
from tests.support.programs import BARNABAS, BARNABASD, need
from tests.support.record_batch_builder import batch

pytestmark = pytest.mark.slow
ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))
ALERTS, ALIASES, DASHBOARD = (ROOT + '/conf/monitoring/' + name for name in ('alerts.yml', 'aliases.yml', 'dashboard.json'))
ALERT_NAMES = re.findall(r'alert: Barnabas(\w+)', read(ALERTS))
PUBLIC_SELECTORS = re.findall(r'(?m)^\w.*', read(ROOT + '/tests/integration/public_metric_selectors.txt'))
AFTER_A_CRASH = {'NodeDown', 'BrokerFenced', 'UnderReplicated', 'UnderMinIsr', 'OfflinePartitions'}
DEPENDING_ON_THE_HOST = {'DiskSpaceLow', 'SlowFsync', 'EventLoopDelayed'}
SHARE_RECORDS = 'barnabas_share_group_records_total{group="g",event="%s"}'
# For each alert that a crash does not cause: {series: (healthy values, faulty values)}, as START+STEP per minute.
FAULTS = {
    'ClusterDown': {'up{job="barnabas"}': ('1+0', '0+0')},
    'DiskFull': {'barnabas_log_dir_free_bytes': ('5+0', '0+0')},
    'DamageRepairing': {'barnabas_damaged_ranges{state="repairing"}': ('0+0', '1+0')},
    'VoterLagging': {'kafka_server_raft_metrics_high_watermark': ('9+120', '9+120'), 'kafka_server_raft_metrics_log_end_offset': ('0+120', '0+0')},
    'LeadersNotPreferred': {'kafka_controller_kafkacontroller_preferredreplicaimbalancecount': ('0+0', '1+0')},
    'ReassignmentRunning': {'kafka_server_replicamanager_reassigningpartitions': ('0+0', '1+0')},
    'NodeNotReady': {'barnabas_ready': ('1+0', '0+0')},
    'DeadLettersDropped': {'barnabas_share_dead_letters_dropped_total': ('5+0', '5+1')},
    'AuditLinesLost': {'barnabas_audit_lost_lines_total': ('5+0', '5+1')},
    'NoActiveController': {'kafka_controller_kafkacontroller_activecontrollercount': ('1+0', '0+0')},
    'MetadataLagging': {'kafka_server_raft_metrics_high_watermark': ('9+120', '9+120'),
                        'kafka_server_broker_metadata_metrics_last_applied_record_offset': ('0+120', '0+0')},
    'ClockInDoubt': {'barnabas_clock_in_doubt': ('0+0', '1+0')},
    'ClockUnconfirmed': {'barnabas_clock_unconfirmed': ('0+0', '1+0')},
    'RecordsLost': {'barnabas_unacknowledged_losses': ('0+0', '1+0')},
    'UncleanElection': {'kafka_controller_controllerstats_uncleanleaderelections_total': ('1+0', '0+1')},
    'CompactionWaiting': {'barnabas_compaction_waiting_partitions': ('0+0', '1+0')},
    'CompactionStalled': {'barnabas_compaction_stalled_partitions': ('0+0', '1+0')},
    'MirrorSilent': {'barnabas_mirror_topics{state="silent"}': ('0+0', '3+0')},
    'MirrorStopped': {'barnabas_mirror_topics{state="stopped"}': ('0+0', '3+0')},
    'MirrorRetrying': {'barnabas_mirror_topics{state="retrying"}': ('0+0', '3+0')},
    'MirrorIncomplete': {'barnabas_mirror_topics{state="incomplete"}': ('0+0', '3+0')},
    'MirrorBehind': {'barnabas_mirror_topics{state="behind"}': ('0+0', '3+0')},
    'UnexplainedData': {'barnabas_set_aside_unexplained_items': ('0+0', '1+0')},
    'ReplicaConflict': {'barnabas_conflicting_replicas': ('0+0', '1+0')},
    'LeaderRecoveryStalled': {'barnabas_recovering_leaders': ('0+0', '1+0')},
    'ReplicationLinkDown': {'barnabas_replication_link_down{direction="inbound",peer="2"}': ('0+0', '1+0')},
    'LinkDown': {'barnabas_link_down{role="broker",peer="2"}': ('0+0', '1+0')},
    'StorageOffline': {'kafka_log_logmanager_offlinelogdirectorycount': ('0+0', '1+0')},
    'UnrepairableDamage': {'barnabas_damaged_range_bytes{state="no_copy"}': ('_', '900+0')},
    'DamageFound': {'barnabas_damage_found_total': ('1+0', '0+1')},
    'EventLoopFull': {'barnabas_event_loop_full': ('0+0', '1+0')},
    'DiskAtLimit': {'barnabas_log_dir_at_limit': ('0+0', '1+0')},
    'ScrubStalled': {'barnabas_scrub_running': ('1+0', '1+0'), 'barnabas_scrub_checked_bytes': ('0+5', '5+0')},
    'RemoteStorageFailing': {'barnabas_remote_storage_failing_seconds{component="object_store"}': ('9+0', '0+60')},
    'TieringFailing': {'barnabas_tiering_failing_partitions{topic="t"}': ('0+0', '1+0'), 'barnabas_remote_storage_failing_seconds': ('0+0', '0+0')},
    'BackupUnverified': {'barnabas_backup_unverified_partitions{topic="t"}': ('_', '1+0')},
    'BackupHasLostRecords': {'barnabas_backup_loss_partitions{topic="t"}': ('_', '1+0')},
    'BackupOverdue': {'barnabas_backup_overdue_partitions{topic="t"}': ('_', '1+0')},
    'RemoteReadsFailing': {'kafka_server_brokertopicmetrics_remotefetcherrors_total': ('5+0', '5+1')},
    'LeaderCannotWrite': {'barnabas_log_dir_hung': ('1+0', '1+0'), 'kafka_server_replicamanager_leadercount': ('0+0', '1+0')},
    'DiskHung': {'barnabas_log_dir_hung': ('0+0', '1+0')},
    'WaitingForDiskSpace': {'barnabas_log_dir_waiting_bytes': ('0+0', '5+0')},
    'DiskSpaceLow': {'barnabas_log_dir_free_bytes': ('5+0', '5+0'), 'barnabas_log_dir_reclaimable_bytes': ('15+0', '0+0'),
                     'barnabas_log_dir_size_bytes': ('100+0', '100+0')},
    'SelfHealingBlocked': {'barnabas_self_healing_goals{trigger="drain",state="blocked"}': ('0+0', '1+0')},
    'RebuildProposed': {'barnabas_self_healing_goals{trigger="rebuild",state="proposed"}': ('0+0', '1+0')},
    **{alert: {'barnabas_%s_seconds_bucket{le="%s"}' % (metric, le): ('0+100', '0+90' if le == '0.1' else '0+100')
               for le in ('0.1', '1', '+Inf')} for alert, metric in (('SlowFsync', 'fsync_duration'), ('EventLoopDelayed', 'event_loop_delay'))},
    'TopicMemoryLow': {'barnabas_topic_memory_bytes': ('70+0', '90+0'), 'barnabas_topic_memory_limit_bytes': ('100+0', '100+0')},
    'FileDescriptorsLow': {'process_open_fds': ('30+0', '70+0'), 'process_max_fds': ('100+0', '100+0'), 'barnabas_ready': ('1+0', '1+0')},
    'ClientMemoryExhausted': {'barnabas_client_memory_refusals_total{pool="state",use="groups"}': ('1+0', '0+1')},
    'SharedLimitExhausted': {'barnabas_continuous_client_failures{kind="exhausted limit"}': ('0+0', '1+0')},
    'WritesFailing': {'barnabas_continuous_client_failures{kind="failed write"}': ('0+0', '1+0')},
    'GroupStalled': {'kafka_consumergroup_lag': ('1+0', '1+5'), 'kafka_consumergroup_current_offset': ('7+0', '7+0')},
    'ShareGroupDiscards': {SHARE_RECORDS % 'discarded': ('5+0', '5+2')},
    'ShareGroupRejects': {SHARE_RECORDS % 'rejected': ('0+10', '0+100'), SHARE_RECORDS % 'accepted': ('0+90', '0+0')},
    'ShareLocksExpire': {SHARE_RECORDS % 'expired': ('0+2', '0+50'), SHARE_RECORDS % 'delivered': ('0+100', '0+100')},
    'HangingTransaction': {'kafka_topic_partition_current_offset': ('9+5', '9+5'), 'kafka_cluster_partition_laststableoffsetlag': ('3+0', '3+5')},
    'AuthenticationFailures': {'kafka_server_socket_server_metrics_failed_authentication_total': ('0+1', '0+60')},
    'CertificateExpiring': {'barnabas_certificate_expiry_timestamp_seconds': ('500000+0', '90000+0'),
                            'barnabas_certificate_lifetime_seconds': ('604800+0', '604800+0')},
    'SecondCluster': {'barnabas_configuration_problem{problem="second_cluster"}': ('0+0', '1+0')},
    'AddressShared': {'barnabas_configuration_problem{problem="address_shared"}': ('0+0', '1+0')},
    'RestartWouldFail': {'barnabas_configuration_problem{problem="restart_would_fail"}': ('0+0', '1+0')},
    'CertificateNotLoaded': {'barnabas_configuration_problem{problem="certificate_not_loaded"}': ('0+0', '1+0')},
    'TwoVoters': {'kafka_server_raft_metrics_number_of_voters{instance="%d"}' % node: ('3+0', '2+0') for node in range(3)},
}
# Below full detail, these series replace those of FAULTS. broker/test_scrape.c and test_tiered_statistics.c produce them.
REDUCED_FAULTS = {
    'GroupStalled': {'barnabas_consumergroup_stalled_partitions{topic="(others)"}': ('_', '9+0')},
    'HangingTransaction': {'barnabas_partition_hanging_transaction{topic="t",partition="0"}': ('_', '1+0')},
    'TieringFailing': {'barnabas_tiering_failing_partitions{topic="(others)"}': ('_', '9+0')},
}


@functools.cache
def read_documented():
    """Returns the labels of each metric in the reference."""
    page = subprocess.check_output([BARNABASD, '--help=metrics'], text=True)
    return {name: set(re.findall(r'\w+', labels)) for name, labels in re.findall(r'(?m)^\| `(\w+)` \| \w+ \|(.*?)\|', page)}


def setUpModule():
    """Unpacks Debian 12's package into a cache if necessary. Installing it would start a service."""
    cache = os.path.join(os.environ.get('XDG_CACHE_HOME') or os.path.expanduser('~/.cache'), 'barnabas-prometheus')
    os.environ['PATH'] += os.pathsep + cache + '/usr/bin'
    if not (shutil.which('prometheus') and shutil.which('promtool')):
        need('apt-get')
        with tempfile.TemporaryDirectory() as folder:
            if subprocess.run(['apt-get', '-qq', 'download', 'prometheus'], cwd=folder).returncode != 0:
                pytest.fail('cannot download Prometheus: run apt-get update, or put prometheus and promtool on PATH')
            os.makedirs(cache, exist_ok=True)
            for package in sorted(glob.glob(folder + '/*.deb')):
                subprocess.run(['dpkg-deb', '-x', package, cache], check=True)


class Prometheus(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def write(self, name, content):
        with open(os.path.join(self.folder, name), 'w') as file:
            file.write(content)
        return file.name

    def query(self, expression):
        url = 'http://%s/api/v1/query?query=%s' % (self.address, urllib.parse.quote(expression))
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as response:
            return json.load(response)['data']['result']

    def expect_alerts(self, expected):
        deadline = time.monotonic() + 90
        while True:
            firing = {row['metric']['alertname'].removeprefix('Barnabas') for row in self.query('ALERTS{alertstate="firing"}')}
            firing.discard('LeadersNotPreferred')  # Leaders return up to five minutes after their broker.
            if firing - DEPENDING_ON_THE_HOST == expected or time.monotonic() > deadline:
                return self.assertEqual(firing - DEPENDING_ON_THE_HOST, expected)
            time.sleep(0.2)

    def start_prometheus(self, endpoints, **job):
        config = {'global': {'scrape_interval': '1s', 'evaluation_interval': '1s'},
                  'rule_files': [self.write('alerts.yml', re.sub(r'for: \w+', 'for: 0s', read(ALERTS))), ALIASES],
                  'scrape_configs': [{'job_name': 'barnabas', **job, 'static_configs': [{'targets': [e.address for e in endpoints]}]}]}
        self.run_prometheus(self.write('prometheus.yml', json.dumps(config)))

    def run_prometheus(self, config_file):
        server = Endpoint()
        self.address = server.address
        process = self.enterContext(subprocess.Popen([
            'prometheus', '--config.file', config_file, '--log.level=error',
            '--storage.tsdb.path', self.folder + '/data', '--web.listen-address', self.address]))
        self.addCleanup(process.kill)
        wait_for('Prometheus', lambda: server.get('/-/ready')[0] == 200)

    def start_cluster(self, endpoints):
        authority = Authority()
        tiering = ['remote.log.storage.system.enable=true', 'rsm.config.storage.root=' + self.folder, 'remote.log.manager.task.interval.ms=500',
                   'rlmm.config.remote.log.metadata.topic.num.partitions=1']
        cluster = Cluster(3, 'offsets.topic.num.partitions=1', *tiering, *authority.settings(authority.issue()))
        self.addCleanup(cluster.close)
        for broker, endpoint, port in zip(cluster.brokers, endpoints, free_ports(3)):
            broker.tls_address = '127.0.0.1:%d' % port
            broker.settings = [s + ',SSL://' + broker.tls_address if s.startswith('listeners=') else s for s in broker.settings]
            broker.settings += [endpoint.setting, 'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL']
        return cluster.start()

    def exceed_quotas(self, cluster, conn):
        """Until the test ends, three clients are each throttled by one quota."""
        address = cluster.broker(1).address
        partition = wait_for('a leader', lambda: [number for (_, number), leader in conn.leaders('single').items() if leader == 1])[0]
        stopped = threading.Event()

        def run(client_id, request):
            with contextlib.suppress(OSError), Conn(address, client_id=client_id) as client:
                while not stopped.wait(0.2):
                    request(client)
        for quota, value, request in (('producer_byte_rate', 2000, lambda client: client.produce('single', {partition: batch(1, 5000)})),
                                      ('consumer_byte_rate', 1000, lambda client: client.fetch('single', partition, 0, 10000)),
                                      ('request_percentage', 0.001, lambda client: client.leaders())):
            set_quota(conn, {'user': 'ANONYMOUS', 'client-id': quota}, **{quota: value})
            threading.Thread(target=run, args=(quota, request), daemon=True).start()
        self.addCleanup(stopped.set)

    def check_dashboard(self, produce):
        def has_data(query):
            return any(row['value'][1] != 'NaN' for row in self.query(query))
        dashboard = json.loads(read(DASHBOARD))
        queries = [target['expr'] for panel in dashboard['panels'] for target in panel.get('targets', [])]
        queries += [re.fullmatch(r'label_values\((.*), \w+\)', v['query'])[1] for v in dashboard['templating']['list'] if v['type'] == 'query']
        self.assertGreater(len(queries), 25)
        for query in queries + re.findall(r'record: ([\w:]+)', read(ALIASES)) + PUBLIC_SELECTORS:
            query = query.replace('$job', 'barnabas').replace('$instance', '.*').replace('$__rate_interval', '1m')
            if not has_data(query):
                wait_for('data for ' + query, lambda: produce() and has_data(query))

    def check_names(self):
        observed = read(ROOT + '/tests/integration/kafka_metric_names.txt').split('\n')
        served = {}
        for row in self.query('{__name__=~"(kafka|process|barnabas)_.*"}'):
            name, labels = row['metric']['__name__'], set(row['metric']) - {'__name__', 'job', 'instance', 'le'}
            if name.startswith('barnabas_'):
                name = re.sub('_(bucket|sum|count)$', '', name)
            else:
                self.assertIn('%s{%s}' % (name, ','.join(sorted(labels))), observed)
            served.setdefault(name, set()).update(labels - {'clientid'})  # An alias adds that label.
        # See test_damage.py, console/test_disk_limit.py, console/test_unconfirmed_offsets.py, interop/test_client_telemetry.py, broker/test_scrape.c,
        # broker/test_mirror_reports.c, broker/test_share_deliveries.c and broker/test_tiered_statistics.c.
        for name in ('barnabas_damaged_range_bytes', 'barnabas_client_reported', 'barnabas_client_reported_total', 'barnabas_share_group_lag',
                     'barnabas_share_group_records_total', 'barnabas_share_group_oldest_unfinished_seconds', 'barnabas_consumergroup_rebalances_total',
                     'barnabas_consumergroup_stalled_partitions', 'barnabas_partition_hanging_transaction', 'barnabas_backup_overdue_partitions',
                     'barnabas_backup_unverified_partitions', 'barnabas_backup_loss_partitions', 'barnabas_log_dir_at_limit',
                     'barnabas_consumergroup_offsets_unconfirmed',
                     *(name for name in read_documented() if name.startswith('barnabas_mirror_'))):
            served[name] = read_documented()[name]
        self.assertEqual({name: served.get(name) for name in read_documented()}, read_documented())

    def check_levels(self, conn, endpoint):
        """During a failure, each level keeps the series that the rules read, and `reduced` those of the dashboard."""
        def series_in(text):
            names = set(re.findall(r'\w+', text))
            return {series for series in endpoint.scrape() if series.split('{')[0] in names}

        def names_on_dashboard():
            return {(series.split('{')[0], 'topic=' in series) for series in series_in(read(DASHBOARD))}
        rules = re.sub(r'(?s)alert: Barnabas(%s)\n.*?runbook' % '|'.join(REDUCED_FAULTS), '', read(ALERTS))
        needed, shown = {series for series in series_in(rules) if 'topic=' not in series}, names_on_dashboard()
        for level, detail in ('reduced', {1}), ('minimal', set()), ('full', {0, 1}):
            self.assertEqual(conn.set_broker_config('', 'metrics.detail', level), 0)
            wait_for(level, lambda: detail == {value for series, value in endpoint.scrape().items()
                                               if series.startswith('kafka_cluster_partition_underreplicated')})
            self.assertEqual(needed - series_in(rules), set())
            self.assertEqual({name for name, by_topic in shown - names_on_dashboard() if level != 'minimal' or not by_topic}, set())
            self.check_exposition(endpoint)

    def check_exposition(self, endpoint):
        """Kafka's names break some of the naming conventions. Anything else that promtool reports is a failure."""
        done = subprocess.run(['promtool', 'check', 'metrics'], input=endpoint.get('/metrics')[1], capture_output=True, text=True)
        self.assertIn(done.returncode, (0, 3), done.stderr)
        for line in done.stderr.splitlines():
            self.assertRegex(line, r'^kafka_\w+ .*(camelCase|abbreviated units|"_count" suffix|"_sum" suffix|"quantile" label)')

    def test_three_brokers(self):
        endpoints = [Endpoint() for _ in range(3)]
        self.start_prometheus(endpoints)
        cluster = self.start_cluster(endpoints)
        conn = self.enterContext(Conn(cluster.broker(1).address))
        for topic, replicas, min_isr in ('t', 3, '2'), ('strict', 3, '3'), ('single', 1, '1'):
            self.assertEqual(conn.create_topic(topic, 3, replicas, [('min.insync.replicas', min_isr)]), 0)
        self.assertEqual(conn.create_topic('tiered', 1, 3, [('remote.storage.enable', 'true'), ('segment.bytes', '1048576')]), 0)
        cluster.kcat('-P', '-t', 'tiered', data=(b'x' * 100000 + b'\n') * 25)
        wait_for('the commit', lambda: commit(conn, 'a "quoted"\\\ngroup', 't', {0: 0, 1: 0, 2: 0}))
        with Conn(cluster.broker(1).tls_address) as plaintext, self.assertRaises(OSError):
            plaintext.leaders()

        self.exceed_quotas(cluster, conn)

        def produce():
            return conn.produce('t', dict.fromkeys(range(3), batch(1, 10)))
        self.check_dashboard(produce)
        for query in ('sum(barnabas_ready) == 3', 'count(kafka_broker_info) == 3', 'count(kafka_topic_partitions{topic="t"} == 3) == 1',
                      'max(kafka_controller_kafkacontroller_lastappliedrecordlagms) == 0',
                      'count(count by (instance, request) (kafka_network_RequestMetrics_Max)) == 9',  # Cruise Control needs all.
                      'sum(kafka_server_socket_server_metrics_failed_authentication_total) == 1',
                      'round((barnabas_certificate_expiry_timestamp_seconds - time()) / 86400) == 365',
                      'kafka_server_brokertopicmetrics_replicationbytesin_total > 0',
                      'kafka_server_brokertopicmetrics_replicationbytesout_total > 0',
                      'kafka_server_brokertopicmetrics_remotecopybytes_total{topic="tiered"} > 0',
                      'sum(kafka_consumergroup_lag) == sum(kafka_topic_partition_current_offset{topic="t"})'):
            wait_for(query, lambda: self.query(query))
        self.check_names()
        for endpoint in endpoints:
            self.check_exposition(endpoint)
        self.expect_alerts(set())

        cluster.broker(2).kill9()
        self.expect_alerts(AFTER_A_CRASH)
        wait_for('follower lag', lambda: produce() and self.query('barnabas_partition_follower_lag > 2'))
        self.check_levels(conn, endpoints[0])
        cluster.broker(2).start()
        self.expect_alerts(set())
        wait_for('ISR expansions', lambda: self.query('kafka_server_replicamanager_isrexpands_total > 0'))

    def test_tls_and_authentication(self):
        authority, endpoint = Authority(), Endpoint()
        client = authority.issue('/CN=prometheus')
        broker = Broker(endpoint.setting, 'metrics.security.protocol=SASL_SSL', 'listener.name.metrics.ssl.client.auth=required',
                        users_setting(prometheus='secret'), *authority.settings(authority.issue())).start()
        self.addCleanup(broker.close)
        self.start_prometheus([endpoint], scheme='https', basic_auth={'username': 'prometheus', 'password': 'secret'},
                              tls_config={'ca_file': authority.certificate, 'cert_file': client.certificate, 'key_file': client.key})
        wait_for('a scrape', lambda: self.query('barnabas_ready == 1'))

    @pytest.mark.long
    def test_the_file_of_cluster_init(self):
        site = Site(Path(self.folder))
        site.create(1, 2, '--controllers', site.host(3), nodes=[1, 2, 3])
        self.run_prometheus(self.folder + '/prod/prometheus.yml')
        wait_for('a scrape of each node', lambda: self.query('sum(barnabas_ready{job=~"barnabas.*"}) == 3'))

    def test_rules(self):
        subprocess.run(['promtool', 'check', 'rules', ALERTS, ALIASES], check=True)
        self.assertEqual(set(FAULTS) | AFTER_A_CRASH, set(ALERT_NAMES))
        for name in re.findall(r'\b(?:kafka|process|barnabas)_\w+', read(ALERTS)):
            self.assertIn(name.removesuffix('_bucket'), read_documented())
        causes = {'LeaderCannotWrite': 'DiskHung'}
        tests = [{'name': alert, 'interval': '1m',
                  'input_series': [{'series': name, 'values': values[faulty] + 'x30'} for name, values in series.items()],
                  'promql_expr_test': [{'expr': 'count by (alertname) (ALERTS{alertstate="firing", alertname!="Barnabas%s"})' % causes.get(alert, 'NodeDown'),
                                        'eval_time': '30m',
                                        'exp_samples': [{'labels': '{alertname="Barnabas%s"}' % alert, 'value': 1}] * faulty}]}
                 for alert, series in [*FAULTS.items(), *REDUCED_FAULTS.items()] for faulty in (0, 1)]
        # A new group discards all of its records between two scrapes. After a gap in the scrapes, the same total is old.
        tests += [{'name': 'a burst of discards', 'interval': '1m',
                   'input_series': [{'series': 'barnabas_share_group_records_total{event="discarded", group="g"}', 'values': '_x10 200x10'},
                                    {'series': 'barnabas_ready', 'values': ready}],
                   'promql_expr_test': [{'expr': 'count(ALERTS{alertstate="firing", alertname="BarnabasShareGroupDiscards"})', 'eval_time': '13m',
                                         'exp_samples': [{'labels': '{}', 'value': 1}] * fires}]}
                  for ready, fires in (('1x20', 1), ('_x10 1x10', 0))]
        subprocess.run(['promtool', 'test', 'rules', self.write('tests.yml', json.dumps({'rule_files': [ALERTS], 'tests': tests}))], check=True)

    def test_runbook(self):
        runbook = subprocess.check_output([BARNABAS, '--help=alerts'], text=True)
        self.assertEqual(re.findall(r'### Barnabas(\w+)', runbook), ALERT_NAMES)
        self.assertEqual(re.findall(r'alerts\.md#barnabas(\w+)', read(ALERTS)), [name.lower() for name in ALERT_NAMES])
        for noun, verb in re.findall(r'`barnabas ([a-z-]+) ([a-z-]+)', runbook):
            usage = subprocess.run([BARNABAS, noun, '--help'], capture_output=True, text=True, check=True).stdout
            self.assertRegex(usage, r'(?m)^  (%s )?%s\s' % (noun, verb))
