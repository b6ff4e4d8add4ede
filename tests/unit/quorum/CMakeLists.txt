unit_tests(quorum_tests SOURCES fake_peers.c USES quorum log simenv env wire base)
slow_tests(test_quorum_random_messages)
