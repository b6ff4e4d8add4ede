"""Creates the demo's connectors and schemas, and then breaks one sink.

Usage: connect.py CONNECT_URL REGISTRY_URL PID...

It waits for the servers to start, and gives up if one of their processes exits.
"""
import json
import os
import signal
import sys
import time
import urllib.request

CONNECT, REGISTRY, *PIDS = sys.argv[1:]
TIMEOUT_S = 300
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
CONNECTORS = {
    'customers-import': {'connector.class': 'shop.TableSource', 'topic': 'customers', 'rows': 10**9, 'interval.ms': 200},
    'payments-archive': {'connector.class': 'shop.ArchiveSink', 'topics': 'payments', 'tasks.max': 2},
    'orders-archive': {'connector.class': 'shop.ArchiveSink', 'topics': 'orders'},
}


def record(name, *more_fields, **fields):
    return {'type': 'record', 'name': name, 'fields': [*({'name': field, 'type': kind} for field, kind in fields.items()), *more_fields]}


SCHEMAS = [('orders-value', record('Order', order='long', total='double')),
           ('orders-value', record('Order', {'name': 'currency', 'type': 'string', 'default': 'EUR'}, order='long', total='double')),
           ('payments-value', record('Payment', amount='double', method='string', status='string')),
           ('stock-value', record('Stock', warehouse='string', available='int'))]


def call(method, url, body=None, until=lambda reply: True):
    """Repeats a request until it succeeds and its response meets the condition."""
    request = urllib.request.Request(url, body and json.dumps(body).encode(), {'Content-Type': 'application/json'}, method=method)
    end = time.monotonic() + TIMEOUT_S
    while all(os.path.exists('/proc/%s/exe' % pid) for pid in PIDS):
        try:
            with OPENER.open(request, timeout=60) as response:
                result = json.load(response)
            if until(result):
                return
        except OSError as error:
            result = error
        if time.monotonic() > end:
            sys.exit('%s %s did not give the expected response within %d seconds: %s' % (method, url, TIMEOUT_S, result))
        time.sleep(0.5)
    sys.exit('Kafka Connect or the registry has exited. Their logs follow.')


def main():
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    call('GET', CONNECT + '/health')
    for name, config in CONNECTORS.items():
        call('PUT', '%s/connectors/%s/config' % (CONNECT, name), config | {'connection.host': 'localhost', 'connection.password': 'demo-password'})
    # A group has a lag only after it has committed offsets.
    sink = CONNECT + '/connectors/orders-archive'
    call('GET', sink + '/offsets', until=lambda reply: len(reply['offsets']) == 6)
    call('PATCH', sink + '/config', {'connection.host': 'archive.invalid'})
    call('GET', sink + '/status', until=lambda reply: any(task['state'] == 'FAILED' for task in reply['tasks']))
    for subject, schema in SCHEMAS:
        call('POST', '%s/subjects/%s/versions' % (REGISTRY, subject), {'schema': json.dumps(schema)})
    call('PUT', REGISTRY + '/config/orders-value', {'compatibility': 'BACKWARD'})


main()
