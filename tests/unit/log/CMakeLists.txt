unit_test(test_log_formats SOURCES test_log_formats.c USES log env wire base)
unit_test(test_batch_validator SOURCES test_batch_validator.c USES log env wire base)
unit_test(test_unset_max_timestamp SOURCES test_unset_max_timestamp.c keyed_log_fixture.c fixture.c USES log simenv env wire base)
unit_test(test_log_lifecycle SOURCES test_log_lifecycle.c fixture.c USES log simenv env wire base)
unit_test(test_log_offset_for_time SOURCES test_log_offset_for_time.c fixture.c USES log simenv env wire base)
unit_test(test_log_crash SOURCES test_log_crash.c fixture.c USES log simenv env wire base)
unit_test(test_log_crash_points SOURCES test_log_crash_points.c fixture.c file_format_checker.c compaction_checker.c
  USES log simenv env wire base)
unit_test(test_log_compact SOURCES test_log_compact.c fixture.c file_format_checker.c compaction_checker.c
  USES log simenv env wire base)
unit_test(test_offset_map SOURCES test_offset_map.c USES log test_rng wire base)
unit_test(test_log_cleaner_schedule SOURCES test_log_cleaner_schedule.c keyed_log_fixture.c fixture.c
  USES log simenv env wire base)
unit_test(test_log_compaction_rules SOURCES test_log_compaction_rules.c keyed_log_fixture.c fixture.c USES log simenv env wire base)
unit_test(test_log_held_tombstones SOURCES test_log_held_tombstones.c keyed_log_fixture.c fixture.c USES log simenv env wire base)
unit_test(test_log_epoch_checkpoint SOURCES test_log_epoch_checkpoint.c keyed_log_fixture.c fixture.c USES log simenv env wire base)
unit_test(test_log_low_space SOURCES test_log_low_space.c fixture.c USES log simenv env wire base)
unit_test(test_log_offset_gaps SOURCES test_log_offset_gaps.c keyed_log_fixture.c fixture.c USES log simenv env wire base)
unit_test(test_log_retention SOURCES test_log_retention.c keyed_log_fixture.c fixture.c USES log simenv env wire base)
unit_test(test_log_many_partitions SOURCES test_log_many_partitions.c fixture.c file_format_checker.c USES log simenv env wire base)
unit_test(test_log_corruption SOURCES test_log_corruption.c dir_save_restore.c fixture.c file_format_checker.c
  USES log simenv env wire base)
unit_test(test_log_derived_files SOURCES test_log_derived_files.c dir_save_restore.c fixture.c USES log simenv env wire base)
unit_test(test_log_damage SOURCES test_log_damage.c txn_batches.c keyed_log_fixture.c fixture.c file_format_checker.c
  USES log simenv env wire base)
unit_test(test_log_segment_manifest SOURCES test_log_segment_manifest.c fixture.c file_format_checker.c USES log simenv env wire base)
unit_test(test_log_reads SOURCES test_log_reads.c fixture.c USES log simenv env wire base)
unit_test(test_log_cached_reads SOURCES test_log_cached_reads.c fixture.c USES log simenv env wire base)
unit_test(test_log_scrubber SOURCES test_log_scrubber.c fixture.c USES log simenv env wire base)
unit_test(test_log_stray_partitions SOURCES test_log_stray_partitions.c fixture.c USES log simenv env wire base)
unit_test(test_log_disk_full SOURCES test_log_disk_full.c fixture.c USES log simenv env wire base)
unit_test(test_log_disk_full_metadata SOURCES test_log_disk_full_metadata.c fixture.c USES log simenv env wire base)
unit_test(test_log_io_errors SOURCES test_log_io_errors.c fixture.c USES log simenv env wire base)
unit_test(test_log_writeback SOURCES test_log_writeback.c fixture.c USES log simenv env wire base)
unit_test(test_log_journal SOURCES test_log_journal.c dir_save_restore.c fixture.c compaction_checker.c
  USES log simenv env wire base)
unit_test(test_log_flush SOURCES test_log_flush.c fixture.c USES log simenv env wire base)
unit_test(test_log_transactions SOURCES test_log_transactions.c txn_batches.c fixture.c USES log simenv env wire base)
unit_test(test_log_many_producers SOURCES test_log_many_producers.c txn_batches.c keyed_log_fixture.c fixture.c
  USES log memory simenv env wire base)
unit_test(test_log_tiering SOURCES test_log_tiering.c txn_batches.c fixture.c USES log simenv env wire base)
unit_test(test_log_write_batching SOURCES test_log_write_batching.c fixture.c USES log simenv env wire base)
unit_test(test_log_random_ops SOURCES test_log_random_ops.c random_ops_reads.c random_ops_compaction.c random_ops_idle_checks.c reference_model.c
  fixture.c USES log simenv env wire base)
program(write_log_for_kafka SOURCES write_log_for_kafka.c txn_batches.c fixture.c compaction_checker.c USES log simenv env wire base LINKS PkgConfig::CMOCKA)
program(read_log_from_kafka SOURCES read_log_from_kafka.c USES log simenv env wire base)
set_tests_properties(test_log_crash_points test_log_random_ops PROPERTIES TIMEOUT 900)
# See tests/exhaustive_tests.sh.
set_tests_properties(test_log_crash_points PROPERTIES LABELS slow)
