unit_tests(acl_tests USES acl)
