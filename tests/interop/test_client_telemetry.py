#!/usr/bin/env python3
"""The Java client and librdkafka send their metrics (KIP-714), which reach /metrics and the console. run.sh sets the environment."""
import json
import os
import subprocess
import urllib.request

from confluent_kafka import Producer

from tests.interop.three_broker_compatibility import Tools, stop_all
from tests.support.cluster import Cluster, free_ports, wait_for


def main():
    metrics = '127.0.0.1:%d' % free_ports(1)[0]
    cluster = Cluster(1, 'metrics.listener=' + metrics).start()
    tools = Tools()
    command = ['ClientMetricsCommand', '--bootstrap-server', cluster.bootstrap]
    tools('Altered', *command, '--alter', '--name', 'all', '--metrics', '*', '--interval', '500', '--match', 'client_id=app-.*')
    tools(r'interval.ms=500', *command, '--describe')
    assert json.loads(cluster.command('subscription', 'list', '--format', 'json')) == [
        {'name': 'all', 'settings': {'interval.ms': '500', 'match': 'client_id=app-.*', 'metrics': '*'}}]

    producers = [Producer({'bootstrap.servers': cluster.bootstrap, 'client.id': name}) for name in ('app-c', 'other')]
    java = subprocess.Popen(['java', '-cp', os.environ['JARS'] + '/*', 'org.apache.kafka.tools.ProducerPerformance', '--topic', 't',
                             '--num-records', '2000', '--record-size', '10', '--throughput', '10', '--bootstrap-server',
                             cluster.bootstrap, '--command-property', 'client.id=app-java'], stdout=subprocess.DEVNULL,
                            stderr=subprocess.DEVNULL)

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
        java.kill()
    for parts in (('barnabas_client_reported_total{', 'app-java', 'producer.topic.record.send.total",topic="t"'),
                  ('barnabas_client_reported{', 'app-c', 'producer.node.request.latency.avg",node_id="1"'),
                  ('barnabas_telemetry_dropped_points_total 0',)):
        assert any(all(part in line for part in parts) for line in lines), (parts, [line for line in lines if 'telemetry' in line])
    assert not any('client_id="other"' in line for line in lines)
    producers.clear()
    tools.close()
    stop_all(cluster)


if __name__ == '__main__':
    main()
