"""A scenario is a seeded sequence of requests on its own topics and groups, so it can be replayed alone."""
import collections
import enum
import random

from .id_aliases import Aliases
from .comparison import compare, outcomes
from .nodes import BARRIER, TIMEOUT_MS

STEPS = 100
SWEEP_SEED = 0  # The scenario with this seed sends every version of every API in its family.
PERMANENT_TOPICS = (BARRIER, '__consumer_offsets')


class Changes(enum.Enum):
    """The broker state that a request may change. It selects the barrier that follows the request."""
    NOTHING = enum.auto()
    LOGS = enum.auto()  # Also fetch sessions and producer ids. The change is complete when the response arrives.
    METADATA = enum.auto()
    GROUPS = enum.auto()


Generator = collections.namedtuple('Generator', 'function changes weights')
Topic = collections.namedtuple('Topic', 'name id partitions')
GENERATORS = {}  # by API name
FAMILIES = {}  # setup functions, by family name


def generator(api, changes=Changes.NOTHING, **weights):
    """Registers function(scenario) as the generator of `api`. `weights` is its relative frequency in each family."""
    def register(function):
        GENERATORS[api] = Generator(function, changes, weights)
        return function
    return register


def family(setup):
    """Registers a family of scenarios under the name of its setup function."""
    FAMILIES[setup.__name__] = setup
    return setup


class Diverged(Exception):
    """The brokers may now hold different state, so further differences in this scenario would only be consequences."""


class Exchange:
    """One request to both brokers. `connections` and `responses` hold Kafka's first."""

    def __init__(self, origin, api, version, body, case, is_probe):
        self.origin, self.api, self.version, self.body, self.case, self.is_probe = origin, api, version, body, case, is_probe
        self.connections, self.responses = [], []


class Scenario(random.Random):
    def __init__(self, name, nodes, advertised, report):
        super().__init__(name)
        self.name, self.nodes, self.advertised, self.report = name, nodes, advertised, report
        self.family, seed = name.split(':')
        self.is_sweep = int(seed) == SWEEP_SEED
        self.prefix = '%s%s-' % (self.family, seed)
        self.aliases = [Aliases(node) for node in nodes]
        self.step = 0
        self.api = self.version = None  # of the current step
        self.topics = []
        self.deleted_topics = []
        self.state = None  # what the family's setup function returned
        self.delayed = []  # (exchange, callback) for requests that neither broker has answered
        self.cleanups = []  # functions of a Node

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
        """Sends this step's request to both brokers, compares the responses and returns Kafka's.

        `case` names what is special about the request, for the report and the compatibility table."""
        return self.request(self.api, self.version, body, case)

    def request(self, api, version, body, case=None):
        response = self._finish(self._start(api, version, body, case))
        if GENERATORS[api].changes == Changes.METADATA and 'NONE' in outcomes(response):
            self.await_metadata()
        elif GENERATORS[api].changes == Changes.GROUPS:
            self._await_groups()
        return response

    def probe(self, api, **body):
        """Reads state for the generators. The responses are compared, but do not count as requests or coverage."""
        return self._finish(self._start(api, self.advertised[api][-1], body, is_probe=True))

    def send_delayed(self, callback, client_id='differential', **body):
        """Sends a group request whose response may wait for later requests. callback() receives Kafka's response."""
        self.delayed.append((self._start(self.api, self.version, body, client_id=client_id), callback))
        self._await_groups()

    def send_unacknowledged(self, case=None, **body):
        """Sends a request that has no response. A second request shows whether the broker closed the connection."""
        exchange = self._start(self.api, self.version, body, case)
        for connection in exchange.connections:
            connection.send('ListConfigResources', 0, {})
        self._finish(exchange)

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

    def _start(self, api, version, body, case=None, client_id='differential', is_probe=False):
        exchange = Exchange('%s  # step %d' % (self.name, self.step), api, version, body, case, is_probe)
        for node, aliases in zip(self.nodes, self.aliases):
            exchange.connections.append(node.take_connection())
            exchange.connections[-1].send(api, version, aliases.resolve(body), client_id)
        return exchange

    def _finish(self, exchange):
        for node, aliases, connection in zip(self.nodes, self.aliases, exchange.connections):
            response = connection.receive()
            if 'Failure' in response:
                connection.socket.close()
            else:
                node.idle.append(connection)
                if exchange.api == 'ListGroups':  # The groups of earlier scenarios still exist.
                    response['Groups'] = [group for group in response['Groups'] if group['GroupId'].startswith(self.prefix)]
            exchange.responses.append(aliases.normalize(exchange.api, response))
        differences = list(compare(exchange.api, *exchange.responses))
        unexplained = self.report.add(exchange, differences)
        if exchange.is_probe and unexplained:
            raise Diverged
        if GENERATORS[exchange.api].changes != Changes.NOTHING and not exchange.body.get('ValidateOnly'):
            # An intended difference also ends the scenario if only one broker carried out the request.
            if any('.Configs(' not in difference.path for difference in unexplained) or any(
                    'NONE' in (difference.kafka, difference.barnabas) for difference in differences):
                raise Diverged
        return exchange.responses[0]

    def _plan(self):
        """Returns the (API, version) of each step."""
        weights = {api: entry.weights[self.family] for api, entry in GENERATORS.items() if self.family in entry.weights}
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
        GENERATORS[api].function(self)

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
