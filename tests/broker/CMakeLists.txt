# This test also links a part of the console, which has some function names in common with the broker.
unit_tests(test_store_recovery TESTS test_store_recovery
  SOURCES tiered_fixture.c transaction_fixture.c three_broker_fixture.c single_broker_fixture.c USES server simenv console_poller)

# This test runs its own program under Valgrind, which cannot run a sanitizer build. tests/long.sh exhaustive runs it.
if(NOT BARNABAS_SANITIZE)
  unit_tests(test_request_work TESTS test_request_work
    SOURCES generated_requests.c populated_broker_fixture.c share_consumer_fixture.c single_broker_fixture.c
      three_broker_fixture.c transaction_fixture.c waiting_requests.c USES server simenv)
  slow_tests(test_request_work)
endif()

file(GLOB fixtures CONFIGURE_DEPENDS *_fixture.c *_tests.c)
unit_tests(broker_tests EXCEPT test_request_work
  SOURCES ${fixtures} fake_voters.c fetch_path_oracle.c generated_requests.c sample_requests.c ../unit/log/dir_save_restore.c ../unit/log/txn_batches.c
    ../unit/metadata/record_builders.c ../unit/wire/hex.c
  USES metadata_inspect server simenv)
target_link_options(broker_tests PRIVATE -Wl,--wrap=fetch_check_partition)
exhaustive_test(test_alter_replica_log_dirs)
exhaustive_test(test_metadata_disk_full)
# This test simulates ten hours, which takes minutes under sanitizers, so it starts first.
set_tests_properties(test_metadata_disk_full PROPERTIES TIMEOUT 900 COST 100)
slow_tests(test_corrupt_startup_files test_request_sequences)
