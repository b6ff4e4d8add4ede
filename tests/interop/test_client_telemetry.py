"""The Java client and librdkafka send their metrics (KIP-714), which reach /metrics and the console."""
import json
import subprocess
import urllib.request

import pytest

from tests.interop.mixed_cluster import stop_all
from tests.support.cluster import Cluster, free_ports, wait_for
from tests.support.downloads import confluent_kafka
from tests.support.java import java

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]


def test_reported_metrics(tools):
    metrics = '127.0.0.1:%d' % free_ports(1)[0]
    cluster = Cluster(1, 'metrics.listener=' + metrics).start()
    command = ['ClientMetricsCommand', '--bootstrap-server', cluster.bootstrap]
    tools('Altered', *command, '--alter', '--name', 'all', '--metrics', '*', '--interval', '500', '--match', 'client_id=app-.*')
    tools(r'interval.ms=500', *command, '--describe')
    assert json.loads(cluster.command('subscription', 'list', '--format', 'json')) == [
        {'name': 'all', 'settings': {'interval.ms': '500', 'match': 'client_id=app-.*', 'metrics': '*'}}]

    producers = [confluent_kafka.Producer({'bootstrap.servers': cluster.bootstrap, 'client.id': name}) for name in ('app-c', 'other')]
    java_producer = subprocess.Popen(java(
        'org.apache.kafka.tools.ProducerPerformance', '--topic', 't', '--num-records', '2000', '--record-size', '10', '--throughput', '10',
        '--bootstrap-server', cluster.bootstrap, '--command-property', 'client.id=app-java'), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def latencies():
        for producer in producers:
            producer.produce('t', 'x')
            producer.flush(10)
        clients = json.loads(cluster.command('client', 'list', '--format', 'json'))['clients']
        return {c['client_id'] for c in clients if c['reported'] and c['reported']['latency_avg_ms'] is not None}
    try:
        wait_for('both clients report a latency', lambda: latencies() == {'app-c', 'app-java'})
        assert 'latency ms' in cluster.command('client', 'list')
        with urllib.request.urlopen('http://%s/metrics' % metrics) as response:
            lines = response.read().decode().splitlines()
    finally:
        java_producer.kill()
        java_producer.wait()
    for parts in (('barnabas_client_reported_total{', 'app-java', 'producer.topic.record.send.total",topic="t"'),
                  ('barnabas_client_reported{', 'app-c', 'producer.node.request.latency.avg",node_id="1"'),
                  ('barnabas_telemetry_dropped_points_total 0',)):
        assert any(all(part in line for part in parts) for line in lines), (parts, [line for line in lines if 'telemetry' in line])
    assert not any('client_id="other"' in line for line in lines)
    producers.clear()
    stop_all(cluster)
