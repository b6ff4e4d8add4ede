unit_tests(share_tests USES share)
