unit_test(test_acl SOURCES test_acl.c USES acl)
