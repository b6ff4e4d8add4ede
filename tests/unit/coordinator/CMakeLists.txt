unit_tests(coordinator_tests SOURCES request_helpers.c ../replica/fixture.c ../metadata/record_builders.c
  USES group_coordinator coordinator_runtime replica log metadata memory simenv env wire base)
target_compile_definitions(coordinator_tests PRIVATE KAFKA_RESULTS="${CMAKE_CURRENT_SOURCE_DIR}/uniform_assignments.txt")
unsanitized_test(test_group_memory) # It measures glibc's allocator.
slow_tests(test_group_chaos)
