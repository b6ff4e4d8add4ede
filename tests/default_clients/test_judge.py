"""The judge of run.py counts each kind of harm in the right step, and excuses only what no broker can prevent."""

import collections

import pytest

from tests.default_clients.judge import Counts, Kind, Observation, count_records, find_violations


def step(acknowledged, stored, received, kind=Kind.FAULT):
    """Each letter is a record."""
    return kind, Observation(set(acknowledged), set(received), collections.Counter(stored))


@pytest.mark.parametrize(
    'steps, expected',
    [
        pytest.param([step('ab', 'ab', 'ab'), step('c', 'abc', 'c')], [Counts(2), Counts(1)], id='no harm'),
        pytest.param([step('a', 'ab', 'ab')], [Counts(1)], id='a failed record may be stored'),
        pytest.param([step('ab', 'a', 'ab')], [Counts(2, lost=1)], id='lost, although it was consumed'),
        pytest.param([step('ab', 'a', 'a'), step('c', 'ac', 'c')], [Counts(2, lost=1), Counts(1)], id='lost once'),
        pytest.param([step('ab', 'ab', 'ab'), step('c', 'c', 'c')], [Counts(2), Counts(1, lost=2)], id='lost later'),
        pytest.param(
            [step('ab', 'aaab', 'ab'), step('c', 'aaabbcc', 'c')],
            [Counts(2, duplicated=2), Counts(1, duplicated=2)],
            id='each further copy counts once',
        ),
        pytest.param(
            [step('ab', 'abc', 'b'), step('d', 'abcd', 'd')], [Counts(2, skipped=2), Counts(1)], id='skipped once'
        ),
        pytest.param([step('ab', 'ab', 'a'), step('c', 'abc', 'bc')], [Counts(2), Counts(1)], id='received late'),
        pytest.param(
            [step('ab', 'aab', 'ab'), step('cde', 'cdd', 'd', Kind.RECREATION)],
            [Counts(2, duplicated=1), Counts(3, lost=1, duplicated=1, skipped=1)],
            id='a recreated topic counts from its beginning',
        ),
    ],
)
def test_counts(steps, expected):
    assert count_records(steps) == expected


@pytest.mark.parametrize(
    'counts, uses_acks_zero, forbidden_in',
    [
        (Counts(5), False, set()),
        (Counts(5, failed=3, restarts=1), False, set()),
        (Counts(0), False, set(Kind)),
        (Counts(5, lost=1), False, set(Kind)),
        (Counts(5, lost=1), True, {Kind.PLANNED, Kind.RECREATION}),
        (Counts(5, duplicated=1), False, {Kind.PLANNED, Kind.RECREATION}),
        (Counts(5, skipped=1), True, set(Kind)),
        (Counts(5, restarts=1, stalls=1), False, set(Kind)),
    ],
)
def test_violations(counts, uses_acks_zero, forbidden_in):
    assert {kind for kind in Kind if find_violations(kind, uses_acks_zero, counts)} == forbidden_in
