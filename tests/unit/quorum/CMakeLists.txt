unit_test(test_quorum_life
  SOURCES test_quorum_life.c house.c
  USES quorum controller metadata_inspect metadata log simenv env wire base)
# The crew's requests go through the server's own links.
set(crew crew.c crew_net.c crew_snapshot.c crew_voters.c
  ${PROJECT_SOURCE_DIR}/broker/server/quorum_client.c
  ${PROJECT_SOURCE_DIR}/broker/server/node_client.c)
unit_test(test_quorum_three
  SOURCES test_quorum_three.c ${crew}
  USES quorum client log simenv env wire base)
unit_test(test_quorum_served
  SOURCES test_quorum_served.c ${crew}
  USES quorum client log simenv env wire base)
unit_test(test_quorum_three_chaos
  SOURCES test_quorum_three_chaos.c ${crew}
  USES quorum client log simenv env wire base)
unit_test(test_quorum_wiped
  SOURCES test_quorum_wiped.c ${crew}
  USES quorum client log simenv env wire base)
unit_test(test_quorum_snapshot
  SOURCES test_quorum_snapshot.c ${crew}
  USES quorum client log simenv env wire base)
unit_test(test_quorum_voters
  SOURCES test_quorum_voters.c ${crew}
  USES quorum client log simenv env wire base)
unit_test(test_quorum_voters_chaos
  SOURCES test_quorum_voters_chaos.c ${crew}
  USES quorum client log simenv env wire base)
unit_test(test_quorum_odd_chaos
  SOURCES test_quorum_odd_chaos.c lone.c
  USES quorum log simenv env wire base)
unit_test(test_quorum_odd
  SOURCES test_quorum_odd.c lone.c
  USES quorum log simenv env wire base)
