unit_tests(controller_tests
  SOURCES fixture.c elr_fixture.c durability_checker.c ../metadata/record_builders.c ../metadata/broker_index_checker.c
  USES controller metadata_inspect metadata simenv wire base)
slow_tests(test_controller_chaos)
