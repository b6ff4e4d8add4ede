"""A scenario is a seeded sequence of requests on its own topics and groups, so it can be replayed alone.

It has 100 steps, and is named by a family and a seed. Seed 0 sends every version of every API of the family. A
scenario ends early when the brokers' states may have diverged.

Scenarios do not compare message texts, sizes on disk, the order of unordered results, or a partial batch at the end
of a fetch. They exercise no timers, restarts or replication. The families of --tiered are a separate run, because
they need the retention timer.
"""
import collections
import enum
import random

from .normalize_ids import Aliases
from .compare_responses import compare, outcomes
from .broker_fixtures import BARRIER, TIMEOUT_MS

STEPS = 100
# With this seed, a scenario sends every version of each of its APIs once, instead of a random selection.
SWEEP_SEED = 0
PERMANENT_TOPICS = (BARRIER, '__consumer_offsets', '__transaction_state', '__share_group_state', '__remote_log_metadata')


class Changes(enum.Enum):
    """The kind of broker state that a request may change. It determines what the test waits for before the next
    request.
    """
    NOTHING = enum.auto()
    # Partition logs, fetch sessions or producer ids. These changes are complete when the response arrives.
    LOGS = enum.auto()
    METADATA = enum.auto()
    GROUPS = enum.auto()
    TRANSACTIONS = enum.auto()


Generator = collections.namedtuple('Generator', 'function changes weights')
Topic = collections.namedtuple('Topic', 'name id partitions')
GENERATORS = {}  # Maps an API name to the Generators of its requests, which serve different families.
FAMILIES = {}  # Maps each kind of scenario, such as 'logs' or 'groups', to its setup function.


def generator(api, changes=Changes.NOTHING, **weights):
    """A decorator that registers a function as the request generator for `api`. `weights` gives the API's relative
    frequency in each kind of scenario, for example logs=16.
    """
    def register(function):
        GENERATORS.setdefault(api, []).append(Generator(function, changes, weights))
        return function
    return register


def family(setup):
    """A decorator that registers a kind of scenario, such as 'logs', under the name of its `setup` function."""
    FAMILIES[setup.__name__] = setup
    return setup


class Diverged(Exception):
    """Raised to end a scenario when Kafka and Barnabas may hold different state, which makes further comparisons
    meaningless.
    """


class Exchange:
    """One request that is sent to both brokers. `connections` and `responses` are in the order [Kafka, Barnabas]."""

    def __init__(self, origin, api, version, body, case, is_probe):
        self.origin, self.api, self.version, self.body, self.case, self.is_probe = origin, api, version, body, case, is_probe
        self.connections, self.responses = [], []
        self.sent = [None, None]  # Each connection's `last_sent`, if a later request shares the connections.


class Scenario(random.Random):
    def __init__(self, name, nodes, advertised, report):
        super().__init__(name)
        self.name, self.nodes, self.advertised, self.report = name, nodes, advertised, report
        self.family, seed = name.split(':')
        self.generators = {api: next((entry for entry in entries if self.family in entry.weights), entries[0])
                           for api, entries in GENERATORS.items()}
        self.is_sweep = int(seed) == SWEEP_SEED
        self.prefix = '%s%s-' % (self.family, seed)
        self.aliases = [Aliases(node) for node in nodes]
        self.step = 0
        self.api = self.version = None  # The API and version of the request that is being generated.
        self.topics = []
        self.deleted_topics = []
        self.state = None  # State shared by the request generators, as returned by the scenario's setup function.
        self.delayed = []  # The (Exchange, callback) pairs of requests that still await both brokers' responses.
        self.cleanups = []  # Functions that are called with each broker's Node when the scenario ends.

    def chance(self, probability):
        return self.random() < probability

    def pick(self, *values):
        return self.choice(values)

    def usually(self, value, *unusual):
        return self.choice(unusual) if self.chance(0.08) else value

    def some(self, make, key=repr):
        """Returns up to three results of make(), with distinct keys; occasionally none."""
        count = 0 if self.chance(0.02) else self.pick(1, 1, 1, 2, 3)
        return list({key(item): item for item in [make() for _ in range(count)]}.values())

    def send(self, case=None, **body):
        """Sends the generated request to both brokers, compares their responses and returns Kafka's response.

        `case` is an optional label, such as 'repeated', that identifies the kind of request in reported
        differences.
        """
        return self.request(self.api, self.version, body, case)

    def request(self, api, version, body, case=None):
        response = self._finish(self._start(api, version, body, case))
        if self.generators[api].changes == Changes.METADATA and 'NONE' in outcomes(response):
            self.await_metadata()
        elif self.generators[api].changes == Changes.GROUPS:
            self._await_groups()
        elif self.generators[api].changes == Changes.TRANSACTIONS:
            for node in self.nodes:
                node.await_transactions()
        return response

    def probe(self, api, **body):
        """Sends a request with which the test itself reads broker state. The two responses are compared, but the
        request is left out of the coverage statistics.
        """
        return self._finish(self._start(api, self.advertised[api][-1], body, is_probe=True))

    def send_delayed(self, callback, client_id='differential', **body):
        """Sends a JoinGroup or SyncGroup request, which the coordinator may delay until other members send theirs.
        callback() receives Kafka's response.
        """
        self.delayed.append((self._start(self.api, self.version, body, client_id=client_id), callback))
        self._await_groups()

    def send_unacknowledged(self, case=None, **body):
        """Sends a request that has no response (Produce with acks=0), and then another request to find out whether
        the broker closed the connection.
        """
        exchange = self._start(self.api, self.version, body, case)
        for connection in exchange.connections:
            connection.send('ListConfigResources', 0, {})
        self._finish(exchange)

    def send_pipelined(self, first, second, meanwhile=lambda: None):
        """Sends two requests, each an (API, version, body), on one connection. Calls meanwhile(), and then compares
        the responses. The first request may be a Produce with acks=0.
        """
        earlier = self._start(*first)
        earlier.sent = [connection.last_sent for connection in earlier.connections]
        later = self._start(*second, connections=earlier.connections)
        meanwhile()
        if earlier.body.get('Acks') != 0:
            self._finish(earlier)
        self._finish(later)

    def await_metadata(self):
        for node in self.nodes:
            node.await_metadata()
        topics = sorted(Topic(topic['Name'], topic['TopicId'], len(topic['Partitions']))
                        for topic in self.probe('Metadata', Topics=None)['Topics'] if topic['Name'] not in PERMANENT_TOPICS)
        self.deleted_topics += [old for old in self.topics if all(old.id != topic.id for topic in topics)]
        self.topics = topics

    def _await_groups(self):
        for node in self.nodes:
            node.await_groups()
        # Once one broker has answered a delayed request, the other must answer it too.
        due = [entry for entry in self.delayed if any(connection.is_readable() for connection in entry[0].connections)]
        for exchange, callback in due:
            self.delayed.remove((exchange, callback))
            callback(self._finish(exchange))

    def _start(self, api, version, body, case=None, client_id='differential', is_probe=False, connections=(None, None)):
        exchange = Exchange('%s  # step %d' % (self.name, self.step), api, version, body, case, is_probe)
        for node, aliases, connection in zip(self.nodes, self.aliases, connections):
            exchange.connections.append(connection or node.take_connection())
            exchange.connections[-1].send(api, version, aliases.resolve(body), client_id)
        return exchange

    def _finish(self, exchange):
        for node, aliases, connection, sent in zip(self.nodes, self.aliases, exchange.connections, exchange.sent):
            response = connection.receive(sent)
            if 'Failure' in response:
                connection.socket.close()
            else:
                if not sent:
                    node.idle.append(connection)
                if exchange.api == 'ListGroups':  # Ignore the groups that previous scenarios left behind.
                    response['Groups'] = [group for group in response['Groups'] if group['GroupId'].startswith(self.prefix)]
                if exchange.api == 'ListTransactions':
                    response['TransactionStates'] = [one for one in response['TransactionStates'] if one['TransactionalId'].startswith(self.prefix)]
            exchange.responses.append(aliases.normalize(exchange.api, response))
        differences = list(compare(exchange.api, *exchange.responses))
        unexplained = self.report.add(exchange, differences)
        if exchange.is_probe and unexplained:
            raise Diverged
        if self.generators[exchange.api].changes != Changes.NOTHING and not exchange.body.get('ValidateOnly'):
            # End the scenario if the brokers' states may now differ: after an unexplained difference, or if the
            # request succeeded on only one of them.
            if any('.Configs(' not in difference.path for difference in unexplained) or any(
                    'NONE' in (difference.kafka, difference.barnabas) for difference in differences):
                raise Diverged
        return exchange.responses[0]

    def _plan(self):
        """Returns the (API, version) of each request that this scenario will send."""
        weights = {api: entry.weights[self.family] for api, entry in self.generators.items() if self.family in entry.weights}
        if self.is_sweep:
            steps = [(api, version) for api in weights for version in self.advertised[api]]
            return self.sample(steps, len(steps))
        return [(api, self.pick_version(api)) for api in self.choices(list(weights), list(weights.values()), k=STEPS)]

    def pick_version(self, api):
        versions = self.advertised[api]
        return self.pick(versions[0], versions[-1], *self.choices(versions, k=2))

    def run_step(self, api, version):
        self.step += 1
        self.api, self.version = api, version
        self.generators[api].function(self)

    def run(self):
        """Returns False if the scenario ended early because the brokers diverged."""
        completed = True
        try:
            self.state = FAMILIES[self.family](self)
            for api, version in self._plan():
                self.run_step(api, version)
        except Diverged:
            completed = False
        self._clean_up()
        return completed

    def _clean_up(self):
        for exchange, _ in self.delayed:
            for connection in exchange.connections:
                connection.socket.close()
        for node in self.nodes:
            for cleanup in self.cleanups:
                cleanup(node)
            node.await_metadata()
            node.call('DeleteTopics', 5, TopicNames=[name for name in node.topics() if name not in PERMANENT_TOPICS], TimeoutMs=TIMEOUT_MS)
            node.await_metadata()
