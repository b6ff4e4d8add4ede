unit_test(test_placement SOURCES test_placement.c cluster_fixture.c USES placement test_rng base)
