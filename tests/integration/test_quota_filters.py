"""Tests that DescribeClientQuotas returns exactly the entities that match each possible filter (KIP-546)."""

import itertools

from tests.support.cluster import Cluster, wait_for

BY_NAME, DEFAULT, ANY = range(3)
NAMES = {'user': ['a', 'ab', 'b'], 'client-id': ['a', 'ab', 'b'], 'ip': ['10.0.0.1', '10.0.0.10', '10.0.0.2']}


def combinations(choices_of):
    """Returns each valid {entity type: choice}, in which a type may be absent."""
    return [
        dict(zip(kinds, chosen, strict=True))
        for kinds in (['user'], ['client-id'], ['user', 'client-id'], ['ip'])
        for chosen in itertools.product(*map(choices_of, kinds))
    ]


def matches(entity, components, is_strict):
    return (not is_strict or entity.keys() == components.keys()) and all(
        kind in entity and (match == ANY or entity[kind] == name) for kind, (match, name) in components.items()
    )


def describe(connection, components, is_strict):
    fields = [{'EntityType': kind, 'MatchType': match, 'Match': name} for kind, (match, name) in components.items()]
    response = connection.call('DescribeClientQuotas', 1, Components=fields, Strict=is_strict)
    assert response['ErrorCode'] == 0, response
    return [{part['EntityType']: part['EntityName'] for part in entry['Entity']} for entry in response['Entries']]


def quota_of(entity):
    key = 'connection_creation_rate' if 'ip' in entity else 'producer_byte_rate'
    return {
        'Entity': [{'EntityType': kind, 'EntityName': name} for kind, name in entity.items()],
        'Ops': [{'Key': key, 'Value': 1e6}],
    }


def test_every_filter():
    entities = combinations(lambda kind: [None, *NAMES[kind][:2]])  # The third name has no quota.
    filters = combinations(lambda kind: [(DEFAULT, None), (ANY, None), *((BY_NAME, name) for name in NAMES[kind])])
    with Cluster(1).start().broker(1).connect() as connection:
        connection.call('AlterClientQuotas', 1, Entries=list(map(quota_of, entities)))
        wait_for('the quotas', lambda: len(describe(connection, {}, is_strict=False)) == len(entities))
        for components, is_strict in itertools.product([{}, *filters], (False, True)):
            found = describe(connection, components, is_strict)
            expected = [entity for entity in entities if matches(entity, components, is_strict)]
            assert len(found) == len(expected), (components, is_strict)
            assert all(entity in found for entity in expected), (components, is_strict)
