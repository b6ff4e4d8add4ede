unit_test(test_replica SOURCES test_replica.c world.c ../metadata/records.c
  USES coordinator replica log metadata simenv env wire base)
set(CLUSTER cluster.c cluster_wire.c cluster_serve.c cluster_control.c cluster_check.c
  ../metadata/records.c)
unit_test(test_replication_chaos SOURCES test_replication_chaos.c ${CLUSTER}
  USES replica log metadata simenv env wire base)
unit_test(test_replication SOURCES test_replication.c ${CLUSTER}
  USES replica log metadata simenv env wire base)
unit_test(test_throttle SOURCES test_throttle.c USES replica log metadata env wire base)
unit_test(test_follower_odd SOURCES test_follower_odd.c world.c ../metadata/records.c
  USES coordinator replica log metadata simenv env wire base)
unit_test(test_replica_full SOURCES test_replica_full.c world.c ../metadata/records.c
  USES coordinator replica log metadata simenv env wire base)
unit_test(test_isr SOURCES test_isr.c world.c ../metadata/records.c
  USES coordinator replica log metadata simenv env wire base)
unit_test(test_replica_lives SOURCES test_replica_lives.c world.c ../metadata/records.c
  USES coordinator replica log metadata simenv env wire base)
