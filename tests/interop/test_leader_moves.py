"""Planned changes of leader lose and duplicate no record of the Java client or of librdkafka. Apache Kafka 4.4.0 does both."""
import pytest

from tests.support.leader_moves import SCENARIOS, LeaderMoves

pytestmark = pytest.mark.interop


@pytest.mark.parametrize('scenario', SCENARIOS)
def test_moves_and_a_rolling_restart(scenario):
    moves = LeaderMoves(scenario)
    results = moves.run(30, restarts=1)
    assert all(sent > 0 and lost == duplicated == 0 for sent, lost, duplicated in results.values()), results
    assert moves.refusals < moves.moves / 2
