add_subdirectory(env)

# The deterministic cluster simulator; see tests/README.md.
program(sim
  SOURCES main.c fixed_version.c simulation.c broker_node.c faults/faults.c faults/multi_node_faults.c faults/disk.c
    faults/bit_flip.c faults/derived_files.c faults/restarts.c faults/old_disks.c faults/fault_coverage.c result.c checkers/client_history.c
    checkers/offset_commits.c checkers/fencing.c checkers/replica_state.c checkers/replica_log_consistency.c
    checkers/erasure.c checkers/pipelining.c checkers/decisions.c checkers/metadata_responses.c
    checkers/idle_fetches.c checkers/fetch_paths.c ../broker/fetch_path_oracle.c checkers/remote_reads.c checkers/producer_expiry.c
    checkers/compaction.c workloads/undelete.c workloads/newborn.c workloads/group_reset.c workloads/key_deleter.c checkers/link_faults.c
    checkers/transactions.c workloads/txn_admin.c workloads/txn_producer.c workloads/txn_consumer.c
    checkers/capacity.c checkers/metadata.c checkers/isr.c checkers/strays.c workloads/client.c workloads/workload_process.c workloads/admin.c
    workloads/rebalancer.c workloads/rebalancer_classic.c workloads/rebalancer_streams.c checkers/partition_ownership.c
    workloads/preferred_election.c workloads/reassignment.c workloads/min_isr.c
    workloads/unclean_election.c workloads/voter_change.c workloads/producer.c workloads/consumer.c
    workloads/group_member.c workloads/offset_counter.c workloads/coordinator_lister.c workloads/log_dir_move.c checkers/full_follower.c
    checkers/exemptions.c checkers/disk_account.c checkers/hung_disk.c checkers/elections.c checkers/store_recovery.c workloads/offline_partitions.c
    checkers/share_delivery.c workloads/share_admin.c workloads/share_member.c
    workloads/tiering.c workloads/tiering_producer.c workloads/tiering_consumer.c
    checkers/lost_records.c checkers/excused_losses.c checkers/new_history.c workloads/loss_operator.c checkers/remote_loss.c checkers/remote_segments.c checkers/tiered_retention.c
    workloads/operator_mistakes.c workloads/backup_purge.c checkers/restore_points.c checkers/stored_points.c
    faults/segment_backup.c faults/segment_checkpoints.c checkers/segment_checkpoint_bytes.c faults/object_damage.c faults/object_store.c
    faults/metadata_damage.c faults/epoch_jumps.c faults/clocks.c faults/missing_disks.c checkers/quorum_memory.c checkers/statistics.c checkers/activity.c
    faults/disaster.c checkers/backup_history.c workloads/restore_operator.c workloads/restore_producer.c workloads/restore_consumer.c checkers/restored_offsets.c
    faults/store_scenario.c faults/revert.c faults/copy.c checkers/lease.c faults/full_disks.c workloads/stored_topics.c checkers/kept_backups.c
    faults/healing_scenario.c workloads/healing_operator.c checkers/healing_moves.c checkers/healing_convergence.c
    checkers/handover.c faults/handover.c faults/scripts.c workloads/leader_moves.c
    checkers/acks_zero.c workloads/acks_zero_producer.c
    checkers/growth.c checkers/evacuations.c workloads/evacuation_operator.c
    checkers/planned_outages.c workloads/outage_operator.c
    checkers/shared_entries.c workloads/entry_consoles.c
    checkers/mirror_topics.c workloads/mirror.c workloads/mirror_application.c workloads/mirror_consumer.c
    workloads/mirror_operator.c workloads/mirror_reporter.c workloads/mirror_share_groups.c workloads/mirror_source.c
  USES metadata_inspect server config client simenv wire env base)
target_link_options(sim PRIVATE -Wl,--wrap=version_release,--wrap=version_string
  -Wl,--wrap=fetch_progress_send,--wrap=follower_stop,--wrap=follower_handle_response
  -Wl,--wrap=request_respond,--wrap=metadata_cache_get,--wrap=fetch_sessionless_begin,--wrap=fetch_check_partition
  -Wl,--wrap=replica_classify_failure,--wrap=replica_begin_leading,--wrap=modern_heartbeat_respond,--wrap=replicas_send
  -Wl,--wrap=api_produce,--wrap=elect_leaders_handle,--wrap=followers_rebuild,--wrap=handover_advance,--wrap=handover_report
  -Wl,--wrap=isr_propose_removal,--wrap=isr_propose_unchanged,--wrap=partition_change_add,--wrap=replica_append
  -Wl,--wrap=replica_fail_appends,--wrap=replica_defer_write,--wrap=replica_reject_acks_all,--wrap=replica_reject_unwritten
  -Wl,--wrap=replica_watch_cancel,--wrap=replicas_apply_partition,--wrap=failover_start
  -Wl,--wrap=log_append_for_client,--wrap=request_close_connection,--wrap=rpc_send
  -Wl,--wrap=download_end,--wrap=reader_report_damage,--wrap=node_activity_add_write)

unit_tests(sim_tests SOURCES checkers/remote_loss.c checkers/client_history.c checkers/exemptions.c result.c USES base)

# run_seeds.sh runs many more seeds from the release build.
add_test(NAME sim_short COMMAND sim --seed 1 --count 4)
add_test(NAME sim_quorum_short COMMAND sim --quorum --seed 1 --count 25)
add_test(NAME sim_determinism COMMAND sim --seed 1001 --count 1 --twice)
add_test(NAME sim_full_follower COMMAND sim --full-follower --servers 3 --seed 1 --count 3)
add_test(NAME sim_link_faults COMMAND sim --link-faults --servers 3 --seed 0 --count 2)
add_test(NAME sim_disk_loss COMMAND sim --disk-loss --servers 4 --seed 1 --count 3)
add_test(NAME sim_undelete COMMAND sim --undelete --seed 4 --count 4)
set_tests_properties(sim_undelete PROPERTIES TIMEOUT 300)
add_test(NAME sim_hung_disk COMMAND sim --hung-disk --servers 3 --seed 1 --count 2)
add_test(NAME sim_group_resets COMMAND sim --group-resets --seed 1 --count 2)
add_test(NAME sim_producer_expiry COMMAND sim --producer-expiry --seed 1 --count 2)
set_tests_properties(sim_producer_expiry PROPERTIES TIMEOUT 300)
add_test(NAME sim_growth COMMAND sim --growth --seed 1 --count 2)
set_tests_properties(sim_growth PROPERTIES TIMEOUT 300)
add_test(NAME sim_old_disks COMMAND sim --old-disks --servers 4 --seed 7 --count 5)
add_test(NAME sim_disaster COMMAND sim --disaster --seed 1 --count 3)
add_test(NAME sim_revert COMMAND sim --revert --seed 1 --count 4)
add_test(NAME sim_copy COMMAND sim --copy --seed 1 --count 4)
add_test(NAME sim_full_disks COMMAND sim --full-disks --seed 1 --count 4)
add_test(NAME sim_healing COMMAND sim --healing --seed 19 --count 2)
add_test(NAME sim_handovers COMMAND sim --handovers --seed 1 --count 2)
add_test(NAME sim_mirrors COMMAND sim --mirrors --seed 3 --count 1)
add_test(NAME sim_evacuations COMMAND sim --evacuations --handovers --seed 1 --count 2)
add_test(NAME sim_shared_entries COMMAND sim --shared-entries --seed 1 --count 2)
foreach(script lost-start two-step-repair paused-controller)
  add_test(NAME sim_script_${script} COMMAND sim --script ${script} --seed 8)
  set_tests_properties(sim_script_${script} PROPERTIES TIMEOUT 300)
endforeach()
set_tests_properties(sim_short sim_shared_entries sim_mirrors sim_handovers sim_disaster sim_revert sim_copy sim_full_disks sim_healing sim_disk_loss sim_old_disks sim_link_faults sim_hung_disk sim_full_follower sim_quorum_short sim_determinism PROPERTIES TIMEOUT 300)

# The quick suite does not build the simulator.
get_directory_property(tests TESTS)
list(FILTER tests INCLUDE REGEX ^sim_)
slow_tests(${tests})
