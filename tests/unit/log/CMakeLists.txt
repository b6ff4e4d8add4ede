unit_tests(log_tests
  SOURCES fixture.c keyed_log_fixture.c txn_batches.c dir_save_restore.c file_format_checker.c compaction_checker.c
    random_ops_reads.c random_ops_compaction.c random_ops_idle_checks.c reference_model.c
  USES log memory simenv env wire base)
test_program(write_log_for_kafka SOURCES write_log_for_kafka.c txn_batches.c fixture.c compaction_checker.c USES log simenv env wire base LINKS PkgConfig::CMOCKA)
program(read_log_from_kafka SOURCES read_log_from_kafka.c USES log simenv env wire base)
if(NOT CMAKE_CROSSCOMPILING_EMULATOR)
  set_tests_properties(test_log_crash_points test_log_random_ops PROPERTIES TIMEOUT 900)
endif()
exhaustive_test(test_log_crash_points)
slow_tests(test_log_random_ops)
