"""Counts the lost, duplicated and skipped records of one client, and decides which of them are faults of the broker.

A record may be lost only with acks=0 in a fault, and stored twice only in a fault. A group may receive a record
again, but never skip one. A program may report errors and exit, but must have finished two minutes after a step.
"""

import collections
import dataclasses
import enum


class Kind(enum.Enum):
    PLANNED = enum.auto()
    RECREATION = enum.auto()  # The step begins by deleting the topic, all of whose records have been consumed.
    FAULT = enum.auto()


@dataclasses.dataclass
class Observation:
    """What happened to one client and its topic in one step. A record is identified by its value."""

    acknowledged: set = dataclasses.field(default_factory=set)
    received: set = dataclasses.field(default_factory=set)
    stored: collections.Counter = dataclasses.field(default_factory=collections.Counter)  # The whole topic, afterwards.
    failed: int = 0  # The records for which the producer reported an error.
    restarts: int = 0
    stalls: int = 0  # The restarts of a program that had stopped working without a reason.


@dataclasses.dataclass(frozen=True)
class Counts:
    acknowledged: int = 0
    lost: int = 0
    duplicated: int = 0
    skipped: int = 0
    failed: int = 0
    restarts: int = 0
    stalls: int = 0

    def __add__(self, other):
        return Counts(*map(sum, zip(dataclasses.astuple(self), dataclasses.astuple(other), strict=True)))


def count_records(steps):
    """Returns the Counts for each (Kind, Observation) in the list `steps`.

    A record is lost in the first step after which the topic lacks it, even if an earlier step acknowledged it.
    It is skipped in the step that stored it, unless the consumer received it then or later.
    """
    ever_received = {value for _, observation in steps for value in observation.received}
    results, expected, stored_before = [], set(), collections.Counter()
    for kind, observation in steps:
        if kind is Kind.RECREATION:
            expected, stored_before = set(), collections.Counter()
        stored = observation.stored
        expected |= observation.acknowledged
        lost = expected - stored.keys()
        expected -= lost
        new_values = stored.keys() - stored_before.keys()
        results.append(
            Counts(
                acknowledged=len(observation.acknowledged),
                lost=len(lost),
                duplicated=(stored - stored_before).total() - len(new_values),
                skipped=len(new_values - ever_received),
                failed=observation.failed,
                restarts=observation.restarts,
                stalls=observation.stalls,
            )
        )
        stored_before = stored
    return results


def find_violations(kind, uses_acks_zero, counts):
    """Returns a sentence for each promise that the counts of one step break."""
    violations = []
    if counts.acknowledged == 0:
        violations.append('no record was acknowledged')
    # Without acknowledgements, a producer cannot notice that it writes to a dead broker.
    if counts.lost and (kind is not Kind.FAULT or not uses_acks_zero):
        violations.append(f'{counts.lost} acknowledged records were lost')
    # After a fault, a producer without idempotence cannot know whether its last batch was stored.
    if counts.duplicated and kind is not Kind.FAULT:
        violations.append(f'{counts.duplicated} records were stored again')
    if counts.skipped:
        violations.append(f'the group skipped {counts.skipped} records')
    if counts.stalls:
        violations.append('the client stopped working and had to be restarted')
    return violations
