unit_test(test_replica SOURCES test_replica.c fixture.c ../metadata/record_builders.c
  USES group_coordinator coordinator_runtime replica log metadata simenv env wire base)
unit_test(test_throttle SOURCES test_throttle.c USES replica log metadata env wire base)
unit_test(test_follower_edge_cases SOURCES test_follower_edge_cases.c fixture.c ../metadata/record_builders.c
  USES group_coordinator coordinator_runtime replica log metadata simenv env wire base)
unit_test(test_replica_disk_full SOURCES test_replica_disk_full.c fixture.c ../metadata/record_builders.c
  USES group_coordinator coordinator_runtime replica log metadata simenv env wire base)
unit_test(test_isr SOURCES test_isr.c fixture.c ../metadata/record_builders.c
  USES group_coordinator coordinator_runtime replica log metadata simenv env wire base)
unit_test(test_replica_random_lifecycle SOURCES test_replica_random_lifecycle.c fixture.c ../metadata/record_builders.c
  USES group_coordinator coordinator_runtime replica log metadata simenv env wire base)
unit_test(test_leader_recovery SOURCES test_leader_recovery.c fixture.c ../metadata/record_builders.c
  USES group_coordinator coordinator_runtime replica log metadata simenv env wire base)
unit_test(test_role SOURCES test_role.c USES replica wire base)
unit_test(test_follower_pipeline SOURCES test_follower_pipeline.c fixture.c ../metadata/record_builders.c
  USES group_coordinator coordinator_runtime replica log metadata simenv env wire base)
unit_test(test_fetch_pacing SOURCES test_fetch_pacing.c USES replica base)
