"""Classifies the differences between Kafka's and Barnabas's responses as intended or unexplained, tracks which API
versions were covered, and prints the report.
"""
import collections
import os
import re

from .compare_responses import outcomes

PAGES = ['../../../common/docs/compatibility.md', 'corner-cases.md']
EXAMPLE_CHARS = 700


def compile_pattern(pattern):
    """Compiles a glob pattern to a regular expression: * matches any text, and {a,b} matches a or b."""
    text = re.escape(pattern).replace(r'\*', '.*')
    return re.compile(re.sub(r'\\{(.*?)\\}', lambda match: '(%s)' % match[1].replace(',', '|'), text))


def read_patterns():
    """Reads the patterns that describe intended differences from the HTML comments in PAGES.
    Returns {pattern: regular expression}.
    """
    rows = []
    for name in PAGES:
        with open(os.path.join(os.path.dirname(__file__), name)) as page:
            rows += [line for line in page if line.startswith('|')]
    return {pattern: compile_pattern(pattern) for row in rows for pattern in re.findall('<!-- (.*?) -->', row)}


def show(value, limit=None):
    """Formats a message on one line, with long runs of one character abbreviated."""
    text = re.sub(r'(.)\1{40,}', lambda run: '%s{%d}' % (run[1], len(run[0])), repr(value))
    text = re.sub(r"'(\w+)': ", r'\1=', text)
    return text if limit is None or len(text) <= limit else text[:limit] + ' ...'


class Report:
    def __init__(self, verbose):
        self.verbose = verbose
        self.patterns = read_patterns()
        self.requests = 0
        self.versions = collections.defaultdict(collections.Counter)
        self.errors = collections.defaultdict(set)
        self.successes = collections.Counter()
        self.intended = collections.Counter()
        self.unexplained = collections.defaultdict(list)

    def add(self, exchange, differences):
        """Records one request and both brokers' responses. Returns the differences that PAGES do not
        list.
        """
        if not exchange.is_probe:
            errors = outcomes(exchange.responses[0]) - {'NONE'}
            self.requests += 1
            self.versions[exchange.api][exchange.version] += 1
            self.errors[exchange.api] |= errors
            self.successes[exchange.api] += not errors
        unexplained = []
        for difference in differences:
            line = '%s%s' % (difference, ' [%s]' % exchange.case if exchange.case else '')
            pattern = next((pattern for pattern, regex in self.patterns.items() if regex.fullmatch(line)), None)
            if pattern:
                self.intended[pattern] += 1
            else:
                unexplained.append(difference)
                group = line if difference.path.endswith(('ErrorCode', 'Failure')) else re.sub(r'\(.*\)', '', difference.path)
                self.unexplained[group].append((line, exchange))
        if self.verbose:
            print('%s %s v%d' % (exchange.origin, exchange.api, exchange.version))
            self._print_exchange(exchange, None)
            print(''.join('    DIFFERENCE %s\n' % (difference,) for difference in unexplained), end='')
        return unexplained

    @staticmethod
    def _print_exchange(exchange, limit):
        kafka, barnabas = exchange.responses
        print('    request   %s\n    Kafka     %s\n    Barnabas  %s' % (
            show(exchange.body, limit), show(kafka, limit), 'the same' if kafka == barnabas else show(barnabas, limit)))

    def uncovered(self, advertised):
        return ['%s v%d' % (api, version) for api, versions in advertised.items() for version in versions if not self.versions[api][version]]

    def print_coverage(self):
        print("\n%-28s %8s %10s  Kafka's errors" % ('API', 'requests', 'successful'))
        for api, errors in sorted(self.errors.items()):
            print('%-28s %8d %10d  %s' % (api, self.versions[api].total(), self.successes[api], ' '.join(sorted(map(str, errors)))))
        print('\nIntended differences:')
        for pattern in self.patterns:
            print('%8d  %s' % (self.intended[pattern], pattern))

    def print_differences(self):
        for _, found in sorted(self.unexplained.items()):
            line, example = min(found, key=lambda item: len(show(item[1].body)))
            versions = ' '.join('v%d' % version for version in sorted({exchange.version for _, exchange in found}))
            print('\n%s  (Kafka / Barnabas; %d times; %s)' % (line, len(found), versions))
            for other in sorted({other for other, _ in found} - {line})[:8]:
                print('    also      ' + other)
            print('    reproduce --verbose --scenario %s, v%d' % (example.origin, example.version))
            self._print_exchange(example, EXAMPLE_CHARS)
