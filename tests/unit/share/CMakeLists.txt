unit_test(test_in_flight SOURCES test_in_flight.c USES share test_rng)
