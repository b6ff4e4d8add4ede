unit_tests(history_tests USES history simenv env wire base)
