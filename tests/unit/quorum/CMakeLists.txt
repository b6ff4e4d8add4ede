unit_test(test_quorum_lifecycle
  SOURCES test_quorum_lifecycle.c node_fixture.c
  USES quorum controller metadata_inspect metadata log simenv env wire base)
# The cluster fixture sends its requests through the real quorum client.
set(cluster cluster_fixture.c cluster_fixture_listener.c cluster_fixture_snapshots.c cluster_fixture_voters.c)
unit_test(test_quorum_multi_voter
  SOURCES test_quorum_multi_voter.c ${cluster}
  USES rpc quorum log config simenv env sasl wire base)
unit_test(test_quorum_handlers
  SOURCES test_quorum_handlers.c ${cluster}
  USES rpc quorum log config simenv env sasl wire base)
unit_test(test_quorum_random_faults
  SOURCES test_quorum_random_faults.c ${cluster}
  USES rpc quorum log config simenv env sasl wire base)
unit_test(test_quorum_wiped_disk
  SOURCES test_quorum_wiped_disk.c ${cluster}
  USES rpc quorum log config simenv env sasl wire base)
unit_test(test_quorum_snapshot
  SOURCES test_quorum_snapshot.c ${cluster}
  USES rpc quorum log config simenv env sasl wire base)
unit_test(test_quorum_damage
  SOURCES test_quorum_damage.c ${cluster}
  USES rpc quorum log config simenv env sasl wire base)
unit_test(test_quorum_voter_changes
  SOURCES test_quorum_voter_changes.c ${cluster}
  USES rpc quorum log config simenv env sasl wire base)
unit_test(test_quorum_random_voter_changes
  SOURCES test_quorum_random_voter_changes.c ${cluster}
  USES rpc quorum log config simenv env sasl wire base)
unit_test(test_quorum_random_messages
  SOURCES test_quorum_random_messages.c fake_peers.c
  USES quorum log simenv env wire base)
unit_test(test_quorum_malformed_responses
  SOURCES test_quorum_malformed_responses.c fake_peers.c
  USES quorum log simenv env wire base)
unit_test(test_quorum_epoch_limit
  SOURCES test_quorum_epoch_limit.c fake_peers.c
  USES quorum log simenv env wire base)
