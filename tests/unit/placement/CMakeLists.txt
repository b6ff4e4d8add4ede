unit_tests(placement_tests SOURCES cluster_fixture.c USES placement base)
