unit_tests(metrics_tests USES os metrics wire base)
