unit_tests(replica_tests SOURCES fixture.c ../metadata/record_builders.c
  USES group_coordinator coordinator_runtime replica log metadata simenv env wire base)
slow_tests(test_replica_random_lifecycle)
