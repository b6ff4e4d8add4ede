"""A stateful mock of Kafka Connect's REST API. Comments that start with a version mark surprising behaviour of that version.
tests/interop/test_connect_contract.py runs the same checks against this mock and a real worker.

    connect = MockConnect()                       # connect.url, connect.close()
    connect.add('numbers', SOURCE, topic='t')
    connect.add('archive', SINK, topics='t', **BROKEN)

The plug-ins are those of conf/demo/connectors. To try the console by hand: mock_connect.py [NUMBER_OF_CONNECTORS]
"""
import base64
import copy
import http.server
import json
import os
import re
import ssl
import sys
import threading
import urllib.parse

SOURCE, SINK = 'shop.TableSource', 'shop.ArchiveSink'
VERSION, PLUGIN_VERSION = '4.4.0', '1.0.0'
# With these settings, a connector passes validation and its tasks fail.
BROKEN = {'connection.host': 'db.invalid'}
ROOT_CAUSE = 'java.net.UnknownHostException: db.invalid'
TRACE = '''org.apache.kafka.connect.errors.ConnectException: Cannot start the task
\tat shop.Database.connect(Database.java:30)
\tat org.apache.kafka.connect.runtime.WorkerTask.run(WorkerTask.java:298)
\tat java.base/java.lang.Thread.run(Thread.java:840)
Caused by: java.io.IOException: The connection attempt failed
\t... 3 more
Caused by: java.net.UnknownHostException: %s
\t... 3 more
'''
CONFIG_TRACE = 'org.apache.kafka.common.config.ConfigException: %s\n\tat java.base/java.lang.Thread.run(Thread.java:840)\n'
HTML = '<html>\n<head>\n<title>Error %d</title>\n</head>\n<body>\n<h2>HTTP ERROR</h2>\n</body>\n</html>\n'
INSERT_FIELD = 'org.apache.kafka.connect.transforms.InsertField$Value'

# The type and default of each setting. Only its type shows that `unlock.phrase` is a secret.
REQUIRED = object()
COMMON = {'name': ('STRING', REQUIRED), 'connector.class': ('STRING', REQUIRED), 'tasks.max': ('INT', '1'), 'transforms': ('LIST', ''),
          'key.converter': ('CLASS', None), 'value.converter': ('CLASS', None), 'connection.host': ('STRING', 'localhost'),
          'connection.password': ('PASSWORD', None), 'unlock.phrase': ('PASSWORD', None)}
PLUGINS = {
    SINK: ('sink', {**COMMON, 'topics': ('LIST', ''), 'topics.regex': ('STRING', '')}),
    SOURCE: ('source', {**COMMON, 'topic': ('STRING', REQUIRED), 'rows': ('LONG', '10'), 'interval.ms': ('INT', '0'),
                        'partition.keys': ('LIST', 'database,table')}),
    'org.apache.kafka.connect.storage.StringConverter': ('converter', {'converter.encoding': ('STRING', 'UTF-8')}),
    INSERT_FIELD: ('transformation', {'static.field': ('STRING', None), 'static.value': ('STRING', None)}),
    'shop.Sign': ('transformation', {'salt': ('PASSWORD', None)}),
}


class Refusal(Exception):
    """Arguments: the HTTP status and the message."""


def java_order(keys):
    """Sorts strings as a small java.util.HashMap does."""
    def bucket(key):
        code = sum(ord(letter) * 31**power for power, letter in enumerate(reversed(key))) % 2**32
        return (code ^ code >> 16) % 16
    return sorted(keys, key=bucket)


def partition_key(partition):
    return json.dumps(partition and {key: partition[key] for key in java_order(partition)})


def find_plugin(name):
    return next((plugin for plugin in PLUGINS if name in (plugin, plugin.rsplit('.', 1)[1])), None)


def parse_settings(body):
    # 4.4.0: an array as a value gives 500; numbers and booleans become strings.
    if not isinstance(body, dict) or any(isinstance(value, (list, dict)) for value in body.values()):
        raise Refusal(500, 'Cannot deserialize value of type `java.lang.String` from Array value')
    return {key: value if value is None or isinstance(value, str) else json.dumps(value) for key, value in body.items()}


def define(name, kind, default):
    return {'name': name, 'type': kind, 'required': default is REQUIRED, 'default_value': None if default is REQUIRED else default,
            'importance': 'HIGH', 'documentation': 'Sets %s.' % name, 'group': None, 'width': 'NONE', 'display_name': name,
            'dependents': [], 'order_in_group': -1}


def split_list(text):
    return [item.strip() for item in (text or '').split(',') if item.strip()]


def validate(config, class_status=400):
    if not config.get('connector.class'):
        raise Refusal(class_status, 'Connector config contains no connector type')
    plugin = find_plugin(config['connector.class'])
    if not plugin:
        raise Refusal(class_status, 'Failed to find any class that implements Connector and which name matches %s, available connectors are: %s' %
                      (config['connector.class'], ', '.join('PluginDesc{klass=class %s}' % name for name in (SINK, SOURCE))))
    # 4.4.0: a missing file behind a placeholder gives 500.
    for path in re.findall(r'\$\{file:([^:]*):', str(config)):
        if not os.path.exists(path):
            raise Refusal(500, 'Could not read properties from file ' + path)
    known, entries = dict(PLUGINS[plugin][1]), []
    for alias in split_list(config.get('transforms')):
        settings = PLUGINS.get(config.get('transforms.%s.type' % alias), (None, {}))[1]
        known.update({'transforms.%s.%s' % (alias, key): value for key, value in dict(settings, type=('CLASS', REQUIRED)).items()})
    for name in [*known, *(key for key in config if config[key] is None and key not in known)]:
        kind, default = known.get(name, (None, None))
        value, errors = config.get(name, default), []
        if not kind:  # 4.4.0: null is refused for an unknown key only.
            errors = ['Null value can not be supplied as the configuration value.']
        elif value is REQUIRED:
            errors = ['Missing required configuration "%s" which has no default value.' % name]
        elif kind in ('INT', 'LONG') and value and not re.fullmatch(r'-?\d+|\$\{.*', value):
            errors = ['Invalid value %s for configuration %s: Not a number of type %s' % (value, name, kind)]
            if name == 'tasks.max':  # 4.4.0: one mistake counts as two errors.
                errors.append('Invalid value null for configuration tasks.max: Value must be non-null')
        elif name.startswith('topics') and not config.get('topics') and not config.get('topics.regex'):
            errors = ['Must configure one of topics or topics.regex']
        # 4.4.0: only this response hides passwords.
        value = None if errors else '[hidden]' if kind == 'PASSWORD' and value else value
        entries.append({'definition': kind and define(name, kind, default),
                        'value': {'name': name, 'value': value, 'recommended_values': [], 'errors': errors, 'visible': True}})
    return {'name': config['connector.class'], 'error_count': sum(len(entry['value']['errors']) for entry in entries),
            'groups': ['Common'], 'configs': entries}


class Connector:
    """`state` is the target state. `trace`, and each task's entry in `traces`, is None or the stack trace of a failure."""

    def __init__(self, name, config, state):
        self.name, self.config, self.state = name, config, state
        self.trace, self.traces, self.topics, self.restarts = None, [], [], 0
        self.orphaned = False  # Its worker was killed, and the other workers have not taken over yet.

    @property
    def kind(self):
        return PLUGINS[find_plugin(self.config['connector.class'])][0]

    def task_failure(self):
        # 4.4.0: InsertField without a field passes validation.
        if INSERT_FIELD in self.config.values() and not any(key.endswith('.field') for key in self.config):
            return CONFIG_TRACE % 'No field insertion configured'
        host = self.config.get('connection.host', '')
        return TRACE % host if host.endswith('.invalid') else None

    def start(self):
        config, self.trace, self.traces = self.config, None, []
        if None in config.values():  # 4.4.0: these two mistakes pass validation, and a stop leaves the state FAILED.
            self.trace = 'java.lang.NullPointerException\n\tat java.base/java.lang.Thread.run(Thread.java:840)\n'
        elif 'topic.creation.default.partitions' in config and 'topic.creation.default.replication.factor' not in config:
            self.trace = CONFIG_TRACE % 'Missing required configuration "topic.creation.default.replication.factor" which has no default value.'
        elif self.state != 'STOPPED':  # 4.4.0: a stopped connector has no tasks, also after a restart or a change.
            self.traces = [self.task_failure()] * int(config.get('tasks.max', 1))
        # A topic is listed after its first record, so a sink that failed at its start has none.
        if None in self.traces and self.state == 'RUNNING':
            self.topics = sorted({*self.topics, *split_list(config.get('topics') or config.get('topic'))})

    def info(self):
        # 4.4.0: passwords are in clear text, and placeholders are unresolved.
        return {'name': self.name, 'config': self.config, 'type': self.kind,
                'tasks': [{'connector': self.name, 'task': task} for task in range(len(self.traces))]}

    def status(self, worker):
        # 4.4.0: the connector stays RUNNING when its tasks fail, and `version` can be null.
        def describe(trace):
            return {'state': 'FAILED' if trace else self.state, **({'trace': trace} if trace else {}), 'worker_id': worker,
                    'version': None if trace else PLUGIN_VERSION}
        return {'name': self.name, 'connector': describe(self.trace), 'type': self.kind,
                'tasks': [{'id': task, **describe(trace)} for task, trace in enumerate(self.traces)]}


class Handler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        mock = self.server
        data = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        body = json.loads(data) if data else None
        mock.requests.append((self.command, self.path, body))
        if mock.closed.wait(mock.delay_s) or mock.down:
            return
        with mock.lock:
            try:
                status, reply = mock.answer(self.command, self.path, self.headers, body)
            except Refusal as refusal:
                status, reply = refusal.args[0], dict(zip(('error_code', 'message'), refusal.args))
            data = ('' if reply is None else reply if isinstance(reply, str) else json.dumps(reply)).encode()
        self.send_response(status)
        if data:
            self.send_header('Content-Type', 'text/html' if data.startswith(b'<') else 'application/json')
        if status == 201:  # 4.4.0: the location is wrong for a name with a slash or a semicolon.
            self.send_header('Location', mock.url + '/connectors/' + urllib.parse.quote(reply['name'], safe='/;%'))
        self.send_header('Content-Length', len(data))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = serve

    def log_message(self, *unused):
        pass


class MockConnect(http.server.ThreadingHTTPServer):
    """`tls` is a PEM file with a key and a certificate for localhost, `basic` is 'USER:PASSWORD', and `bearer` is a token."""
    request_queue_size = 128

    def __init__(self, tls=None, basic=None, bearer=None, cluster_id='5L6g3nShT-eMCtK--X86sw'):
        super().__init__(('127.0.0.1', 0), Handler)
        self.down = False  # Closes each connection without a response. After close(), connections are refused.
        self.delay_s = 0
        self.html = None  # A status, which every request gets with an HTML page, as from a proxy.
        self.failures = []  # Each (pattern, status, message) refuses the next request whose 'METHOD PATH' matches.
        self.partitions = None  # {topic: count}: the partitions for which a sink's offsets can be set. None allows all.
        self.topic_tracking = True
        self.stale_reads = 0  # 4.4.0: for a short time after a change, /status has the old state, or 404 for a new connector.
        self.stale = []  # One element for each such read that is still to come: {name: status}.
        self.requests = []  # (method, path, body)
        self.connectors = {}
        self.offsets = {}  # {connector: {partition as JSON text: offset}}. 4.4.0: they survive the connector's deletion.
        self.cluster_id = cluster_id
        self.authorization = 'Basic ' + base64.b64encode(basic.encode()).decode() if basic else bearer and 'Bearer ' + bearer
        self.worker = '127.0.0.1:%d' % self.server_port
        self.url = 'https://localhost:%d' % self.server_port if tls else 'http://' + self.worker
        self.lock, self.closed = threading.RLock(), threading.Event()
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(tls)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def close(self):
        self.closed.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, *request):
        if not isinstance(sys.exc_info()[1], OSError):  # Clients time out and reject certificates on purpose.
            super().handle_error(*request)

    def add(self, connector, plugin, state='RUNNING', **settings):
        """Adds a connector without validation. A running source has written its `rows`; see commit() for a sink."""
        with self.lock:
            added = self.connectors[connector] = Connector(connector, {'connector.class': plugin, **settings, 'name': connector}, state)
            added.start()
            if added.kind == 'source' and added.topics:
                for task in range(len(added.traces)):
                    self.offsets.setdefault(connector, {}).setdefault(self.task_key(connector, task), {'row': int(settings.get('rows', 10))})
            return added

    def add_many(self, count=500):
        """Adds sinks and sources in turn, with three tasks each. Every 50th connector has failed."""
        for n in range(count):
            plugin, key = (SOURCE, 'topic') if n % 2 else (SINK, 'topics')
            self.add('connector-%03d' % n, plugin, **{key: 'topic-%d' % (n // 2), 'tasks.max': '3'}, **({} if n % 50 else BROKEN))

    def fail(self, name, task=0, trace=TRACE % 'db.invalid'):
        """Fails a task until it is restarted."""
        self.connectors[name].traces[task] = trace

    def commit(self, name, topic, partition, offset):
        self.offsets.setdefault(name, {})[json.dumps({'kafka_partition': partition, 'kafka_topic': topic})] = {'kafka_offset': offset}

    def task_key(self, name, task=0):
        keys = split_list(self.connectors[name].config.get('partition.keys', 'database,table'))
        return json.dumps({key: '%s-%d' % (key, task) for key in keys})

    def task_offset(self, name, task=0):
        """Returns the offset at which a source task would resume. With partition.keys=table,database, GET shows another."""
        return self.offsets.get(name, {}).get(self.task_key(name, task))

    def changes(self):
        """Returns the requests that could have changed something."""
        return [request for request in self.requests if request[0] != 'GET' and not request[1].endswith('/validate')]

    def answer(self, method, target, headers, body):
        if self.html:
            return self.html, HTML % self.html
        if self.authorization and headers.get('Authorization') != self.authorization:
            return 401, 'User cannot access the resource.'  # 4.3.1's extension: plain text that is labelled as JSON.
        for failure in self.failures:
            if re.search(failure[0], method + ' ' + target):
                self.failures.remove(failure)
                raise Refusal(*failure[1:])
        path, _, query = target.partition('?')
        # 4.4.0: a name with one of / % \ can be created, but no path reaches it.
        if re.search('%2F|%25|%5C|//', path.upper()):
            return 400, None if method == 'DELETE' else HTML % 400
        if body is not None and not headers.get('Content-Type', '').startswith('application/json'):
            raise Refusal(415, 'HTTP 415 Unsupported Media Type')
        parts = [urllib.parse.unquote(part.split(';')[0]) for part in path.split('/') if part]
        if self.stale_reads and method != 'GET' and parts[:1] == ['connectors']:
            self.stale = [{name: found.status(self.worker) for name, found in self.connectors.items()}] * self.stale_reads
        return self.route([method, *parts], urllib.parse.parse_qs(query), body)

    def route(self, request, query, body):
        match request:
            case ['GET']:
                return 200, {'version': VERSION, 'commit': '0123456789abcdef', 'kafka_cluster_id': self.cluster_id}
            case ['GET', 'health']:
                return 200, {'status': 'healthy', 'message': 'Worker has completed startup and is ready to handle requests.'}
            case ['GET', 'connector-plugins']:
                return 200, [{'class': name, 'type': kind, 'version': PLUGIN_VERSION if name.startswith('shop') else VERSION}
                             for name, (kind, _) in PLUGINS.items() if kind in ('sink', 'source') or query.get('connectorsOnly') == ['false']]
            case ['GET', 'connector-plugins', name, 'config']:
                if not find_plugin(name):
                    raise Refusal(404, 'Unknown plugin %s.' % name)
                return 200, [define(key, *value) for key, value in PLUGINS[find_plugin(name)][1].items()]
            case ['PUT', 'connector-plugins', name, 'config', 'validate']:
                if not body.get('connector.class', name).endswith(name):
                    raise Refusal(400, 'Included connector type %s does not match request type %s' % (body['connector.class'], name))
                return 200, validate(parse_settings(body), 500)  # 4.4.0: a missing or unknown connector.class gives 500 here.
            case ['GET', 'connectors']:
                # 4.4.0: the names are unsorted, and expand=status,info gives empty objects.
                names, views = java_order(self.connectors), {'info': Connector.info, 'status': lambda found: found.status(self.worker)}
                if 'expand' not in query:
                    return 200, names
                return 200, {name: {view: views[view](self.connectors[name]) for view in query['expand'] if view in views} for name in names}
            case ['POST', 'connectors']:  # 4.4.0: POST trims the name, and PUT does not.
                return self.store(body['name'].strip(), parse_settings(body['config']), body.get('initial_state', 'RUNNING'), False)
            case ['PUT', 'connectors', name, 'config']:
                return self.store(name, parse_settings(body))
            case ['GET', 'connectors', name, 'topics']:  # 4.4.0: 200 for a missing connector.
                if not self.topic_tracking:
                    raise Refusal(403, 'Topic tracking is disabled.')
                return 200, {name: {'topics': self.connectors[name].topics if name in self.connectors else []}}
            case [method, 'connectors', name, *rest]:
                if name not in self.connectors:
                    raise Refusal(404, ('No status found for connector %s' if rest == ['status'] else 'Connector %s not found') % name)
                return self.route_connector(self.connectors[name], [method, *rest], query, body)
        raise Refusal(404, 'HTTP 404 Not Found')

    def route_connector(self, connector, request, query, body):
        name = connector.name
        match request:
            # 4.4.0: a killed worker's connector stays RUNNING, although a restart and a stop are accepted.
            case ['POST', 'tasks', _, 'restart'] if connector.orphaned:
                raise Refusal(409, 'Cannot complete request momentarily due to no known leader URL')
            case ['POST', 'restart'] if connector.orphaned:
                return self.restart(copy.copy(connector), True, False)
            case ['PUT', 'stop'] if connector.orphaned:
                connector.traces = []
                return 204, None
            case ['GET']:
                return 200, connector.info()
            case ['GET', 'config']:
                return 200, connector.config
            case ['GET', 'status']:
                status = self.stale.pop().get(name) if self.stale else connector.status(self.worker)
                if not status:
                    raise Refusal(404, 'No status found for connector ' + name)
                return 200, status
            case ['GET', 'tasks']:
                return 200, [{'id': task, 'config': connector.config} for task in connector.info()['tasks']]
            case ['GET', 'tasks', task, 'status'] if int(task) < len(connector.traces):
                return 200, connector.status(self.worker)['tasks'][int(task)]
            case ['POST', 'tasks', task, 'restart'] if int(task) < len(connector.traces):
                connector.traces[int(task)] = connector.task_failure()
                return 204, None
            case ['POST', 'restart']:
                return self.restart(connector, query.get('includeTasks') == ['true'], query.get('onlyFailed') == ['true'])
            case ['PUT', 'stop' | 'pause' | 'resume' as action]:
                connector.state = {'stop': 'STOPPED', 'pause': 'PAUSED', 'resume': 'RUNNING'}[action]
                # 4.4.0: a failed task stays failed, and pausing a stopped connector creates no tasks.
                if action == 'stop' or action == 'resume' and not connector.traces:
                    connector.start()
                return 204 if action == 'stop' else 202, None
            case ['PATCH', 'config']:
                return self.store(name, {key: value for key, value in {**connector.config, **parse_settings(body)}.items() if value is not None})
            case ['DELETE']:
                del self.connectors[name]
                return 204, None
            case ['PUT', 'topics', 'reset']:
                connector.topics = []
                return 202, None
            case ['GET', 'offsets']:
                return 200, {'offsets': self.read_offsets(name)}
            case ['PATCH', 'offsets']:
                if not body.get('offsets'):
                    raise Refusal(400, 'Partitions / offsets need to be provided for an alter offsets request')
                return self.write_offsets(connector, body['offsets'], 'altered')
            case ['DELETE', 'offsets']:
                return self.write_offsets(connector, [dict(entry, offset=None) for entry in self.read_offsets(name)], 'reset')
        raise Refusal(404, 'HTTP 404 Not Found')  # 4.4.0: also for /tasks-config.

    def store(self, name, config, state='RUNNING', may_replace=True):
        if config.setdefault('name', name) != name:
            raise Refusal(400, "Connector name configuration (%s) doesn't match connector name in the URL (%s)" % (config['name'], name))
        errors = [error for entry in validate(config)['configs'] for error in entry['value']['errors']]
        if errors:
            raise Refusal(400, 'Connector configuration is invalid and contains the following %d error(s):\n%s' % (len(errors), '\n'.join(errors)))
        if name not in self.connectors:
            created = self.add(name, config['connector.class'], state, **config)
            if re.search(r'\{.+\}', name):  # 4.4.0: the connector exists despite the error.
                raise Refusal(500, 'The template variable has no value')
            return 201, dict(created.info(), tasks=[])
        if not may_replace:
            raise Refusal(409, 'Connector %s already exists' % name)
        connector = self.connectors[name]
        if config != connector.config:
            connector.config = config
            connector.start()
        return 200, connector.info()

    def restart(self, connector, include_tasks, only_failed):
        connector.restarts += 1
        if not include_tasks and not only_failed:  # 4.4.0: failed tasks stay failed.
            return 204, None
        status = connector.status(self.worker)
        for part in [status['connector'], *(status['tasks'] if include_tasks else [])]:
            if part.pop('trace', None) or not only_failed:
                part['state'] = 'RESTARTING'
        if include_tasks:
            connector.start()
        return 202, status

    def read_offsets(self, name):
        # 4.4.0: a task stores a partition in its own key order, but the API uses that of a HashMap, in which only
        # colliding keys keep their order.
        stored = self.offsets.get(name, {})
        keys = {frozenset(partition.items()): partition_key(partition) for partition in map(json.loads, reversed(stored))
                if partition is not None}  # 4.4.0: a null partition is neither listed nor reset.
        keys = sorted(keys.values())
        return [{'partition': json.loads(key), 'offset': stored.get(key)} for key in keys if stored.get(key, True) is not None]

    def write_offsets(self, connector, entries, verb):
        if connector.state != 'STOPPED':
            raise Refusal(400, 'Connectors must be in the STOPPED state before their offsets can be modified.')
        stored = self.offsets.setdefault(connector.name, {})
        stored.update([self.check_sink_offset(connector.name, entry) if connector.kind == 'sink' else
                       self.check_source_offset(entry) for entry in entries])
        if connector.kind == 'sink' and verb == 'reset':
            stored.clear()
        return 200, {'message': 'The Connect framework-managed offsets for this connector have been %s successfully.' % verb}

    def check_source_offset(self, entry):
        # 4.4.0: a nested value, or an integer of more than 64 bits, gives 500.
        for value in (entry['offset'] or {}).values():
            if isinstance(value, (dict, list)) or isinstance(value, int) and not -2**63 <= value < 2**63:
                raise Refusal(500, 'Offsets may only contain primitive types as values')
        return partition_key(entry['partition']), entry['offset']

    def check_sink_offset(self, name, entry):
        """4.4.0: checks neither the log's end nor the connector's topics. A missing partition or group gives 500 without the cause."""
        try:
            topic, partition = entry['partition']['kafka_topic'], int(entry['partition']['kafka_partition'])
            offset = entry['offset'] and {'kafka_offset': int(entry['offset']['kafka_offset'])}
        except (KeyError, TypeError, ValueError):
            raise Refusal(400, "A sink's offset needs 'kafka_topic', 'kafka_partition' and 'kafka_offset'") from None
        if (self.partitions is not None and partition >= self.partitions.get(topic, 0)) or not (offset or self.offsets[name]):
            raise Refusal(500, 'Failed to %s consumer group offsets for connector %s' % ('alter' if offset else 'delete', name))
        return json.dumps({'kafka_partition': partition, 'kafka_topic': topic}), offset


if __name__ == '__main__':
    connect = MockConnect()
    connect.add_many(int(sys.argv[1]) if sys.argv[1:] else 4)
    print(connect.url, flush=True)
    connect.closed.wait()


def undeclared_secrets(word):
    """Returns settings that no plug-in declares as passwords. Their secrets are WORD-0 to WORD-7."""
    forms = {'tls.client.key': '-----BEGIN PRIVATE KEY-----\n%s\n-----END PRIVATE KEY-----', 'eventhubs.sas.key': '%s',
             'header.a': 'Bearer %s', 'header.b': 'Cookie: %s', 'header.c': 'Ocp-Apim-Subscription-Key: %s',
             'url.a': 'https://h/a?key=%s', 'url.b': 'https://h/a?code=%s', 'url.c': 'https://hooks.example/%s'}
    return {key: form % f'{word}-{i}' for i, (key, form) in enumerate(forms.items())}
