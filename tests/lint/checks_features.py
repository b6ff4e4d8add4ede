"""Checks the boundaries between the console's core, its client and its features."""

import re

from checks_layering import includes
from source_tree import Finding

FEATURES = 'console/features/'
BELOW_FEATURES = ('console/base/', 'console/client/', 'console/core/')
# tests/lint/without_features.sh builds the console without these.
REMOVABLE = ('backups', 'connect', 'mirror')
STORED_VALUES = 'common/wire/messages/stored_values.h'  # It has no request or response.
WIRE_USERS = re.compile(
    r'console/(client/|core/poller/|features/\w+/poll\w*\.[ch]'  # The client, the poller, and its parts in features.
    r'|features/\w+/client\.[ch]'  # The client's part for a removable feature's private APIs.
    r'|features/(records/scan|mirror/copy)/)'  # The paths that move records.
)


def feature_of(path):
    """Returns the name of the feature whose folder holds the file, or None."""
    folder, separator, _ = path.removeprefix(FEATURES).partition('/')
    return folder if path.startswith(FEATURES) and separator else None


def check_core_names_no_feature(tree):
    tables = {'feature_' + name for name in map(feature_of, tree.files) if name}
    remedy = 'let the feature register what is needed through struct feature'
    for path in tree.c_files():
        if path.startswith(BELOW_FEATURES):
            for number, included in includes(tree, path):
                if included.startswith(FEATURES):
                    yield Finding('core-feature', path, number, f'"{included}" belongs to a feature', remedy)
            for number, line in tree.code_lines(path):
                for table in tables.intersection(re.findall(r'\bfeature_\w+', line)):
                    yield Finding('core-feature', path, number, f'{table} is the table of a feature', remedy)


def check_public_headers(tree):
    for path in tree.c_files():
        if path.startswith('console/') and not path.startswith(BELOW_FEATURES):
            for number, included in includes(tree, path):
                other = feature_of(included)
                if other in (None, feature_of(path)):
                    continue
                if other in REMOVABLE:
                    problem = f'"{included}": the console must build without the feature {other}'
                    yield Finding('feature-header', path, number, problem, 'move what is shared to the core')
                elif included != (public := f'{FEATURES}{other}/{other}.h'):
                    problem = f'"{included}" is private to its feature'
                    yield Finding('feature-header', path, number, problem, f'include {public}')


def check_wire_messages(tree):
    for path in tree.c_files():
        if path.startswith('console/') and not WIRE_USERS.match(path):
            for number, included in includes(tree, path):
                if included.startswith('common/wire/messages/') and included != STORED_VALUES:
                    remedy = 'call a function of console/client, or add one'
                    yield Finding('wire-message', path, number, f'"{included}" is a wire message', remedy)


CHECKS = [check_core_names_no_feature, check_public_headers, check_wire_messages]
