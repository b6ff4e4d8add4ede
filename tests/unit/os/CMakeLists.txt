unit_tests(test_os_lost_wakeup TESTS test_os_lost_wakeup USES os env base LINKS -Wl,--wrap=pthread_cond_signal)
unit_tests(test_os_huge_pages TESTS test_os_huge_pages USES os env base LINKS -Wl,--wrap=madvise)
unit_tests(test_os_sync TESTS test_os_sync USES os env base
  LINKS -Wl,--wrap=fdatasync,--wrap=fsync,--wrap=syncfs,--wrap=sync_file_range,--wrap=uname,--wrap=pthread_cond_wait)
unit_tests(os_tests SOURCES thread_count.c USES os s3 azure config net simenv env base LINKS PkgConfig::LIBUV)
