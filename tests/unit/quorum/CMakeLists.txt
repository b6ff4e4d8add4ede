unit_test(test_quorum_random_messages
  SOURCES test_quorum_random_messages.c fake_peers.c
  USES quorum log simenv env wire base)
unit_test(test_quorum_malformed_responses
  SOURCES test_quorum_malformed_responses.c fake_peers.c
  USES quorum log simenv env wire base)
unit_test(test_quorum_epoch_limit
  SOURCES test_quorum_epoch_limit.c fake_peers.c
  USES quorum log simenv env wire base)
unit_test(test_quorum_epoch_table SOURCES test_quorum_epoch_table.c USES quorum wire base)
