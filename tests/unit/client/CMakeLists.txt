unit_tests(client_tests SOURCES fake_broker.c conn_fixture.c cluster_fixture.c USES client sasl_client wire base)
