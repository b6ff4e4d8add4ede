unit_test(test_node SOURCES test_node.c test_node_fetch.c test_node_topics.c test_node_delete.c test_node_configs.c requests.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_replica_link SOURCES test_replica_link.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_node_follower SOURCES test_node_follower.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_fetch_session SOURCES test_fetch_session.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_vigil SOURCES test_vigil.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_controller_listener SOURCES test_controller_listener.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_controller_link SOURCES test_controller_link.c troupe.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_registration SOURCES test_registration.c troupe.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_leaving SOURCES test_leaving.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_bootstrap SOURCES test_bootstrap.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_unsupported_metadata SOURCES test_unsupported_metadata.c trio.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_cluster_id SOURCES test_cluster_id.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_assignments SOURCES test_assignments.c troupe.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_damage SOURCES test_damage.c trio.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_offline_dirs SOURCES test_offline_dirs.c trio.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_full_disks SOURCES test_full_disks.c trio.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_deaf SOURCES test_deaf.c trio.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_node_files SOURCES test_node_files.c desk.c ../log/images.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_node_produce SOURCES test_node_produce.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_recovery SOURCES test_recovery.c trio.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_clocks SOURCES test_clocks.c trio.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_cut_off SOURCES test_cut_off.c trio.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_unclean SOURCES test_unclean.c trio.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_isolation SOURCES test_isolation.c desk.c ../log/txns.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_log_dirs SOURCES test_log_dirs.c trio.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
unit_test(test_not_served SOURCES test_not_served.c desk.c
  USES node api group replica controller quorum log metadata settings simenv env wire base)
